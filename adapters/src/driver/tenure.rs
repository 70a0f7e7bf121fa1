//! Notes who has led, and why each leadership began and ended.
//!
//! A *tenure* is the leadership of one node in one term. The election knows that a leader hands over, but not what the
//! program meant by it. So the driver notes a *motive*. Of several, the first in this list counts:
//!
//! 1. What was passed to `explain`, such as "was stopped by an operator".
//! 2. The node is no longer a voter.
//! 3. The node cannot work (`rest`).
//! 4. The node is reluctant to lead (`reluctance`).
//! 5. Otherwise: another node has a higher priority.
//!
//! A tenure that ends without a hand-over or a pause gets the election's reason, such as a lost quorum. But if the time
//! between two polls (`standstill`) was longer than any lease, the node counts as frozen, because that explains the lost
//! quorum.

use std::collections::VecDeque;

use symphony_raft::{Duration, Instant, MemberKind, Node, NodeId, Reason, Role, Verdict};

use super::{EndCode, PEERS_MAX, VALUE_MAX};
use crate::unix_time::now_ms;

/// How many tenures the driver remembers. The program fetches them after every change.
const TENURES_MAX: usize = 32;

/// Why a leadership ends, as a code and in words.
type Motive = (EndCode, &'static str);

/// The motive of a reluctant node that has named none.
pub(super) const UNHEALTHY: Motive = (EndCode::Unhealthy, "handed over, because it was unhealthy");

/// The motives of a node that cannot work.
pub(super) const WORK_FAILED: Motive = (EndCode::ProgramFailed, "handed over, because its work failed");
pub(super) const NOT_BEGUN: Motive =
    (EndCode::ProgramRequest, "handed over, because its program had not begun the work");

/// The leadership of one node in one term.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "http", derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema))]
#[cfg_attr(feature = "http", schemars(rename = "Tenure"))]
#[non_exhaustive]
pub struct TenureReport {
    /// The term.
    pub term: u64,
    /// The leader.
    pub leader: u16,
    /// When the leader became known, in milliseconds since the Unix epoch.
    pub began_ms: i64,
    /// How it began. Only the leader knows.
    pub takeover: Option<Takeover>,
    /// How it ended. Only the leader knows, and not after a crash.
    pub end: Option<TenureEnd>,
    /// The reason of `end` as a code.
    #[cfg_attr(feature = "http", serde(default, skip_serializing_if = "Option::is_none"))]
    pub end_code: Option<EndCode>,
}

/// How a node became leader. Its own monotonic clock measures the times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "http", derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema))]
pub struct Takeover {
    /// The term of the previous leader; none if the node has known none since its start.
    pub previous_term: Option<u64>,
    /// How long that leader was silent before the election; none if it handed over.
    pub silent_ms: Option<u64>,
    /// The time from the last sign of that leader to the won election.
    pub gap_ms: Option<u64>,
}

/// How a leadership ended.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "http", derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema))]
pub struct TenureEnd {
    /// When, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// Why, in words that follow the name of the node: "was stopped by an operator".
    pub reason: String,
}

/// Watches a node after every poll.
#[derive(Debug, Default)]
pub(super) struct Tenures {
    latest: VecDeque<TenureReport>,
    /// Why the program ends the present leadership.
    motive: Option<Motive>,
    /// Why the node is reluctant.
    pub(super) reluctance: Option<Motive>,
    /// Why the node cannot work, and leaves the leadership to others.
    pub(super) rest: Option<Motive>,
    /// A hand-over waits for the release of the lease.
    awaits_release: bool,
    /// The last sign of the previous leader.
    led_at: Option<Instant>,
    /// See [`Takeover::silent_ms`].
    silence: Option<Duration>,
    observed_at: Instant,
    /// The longest rest of a lease that was seen at any poll.
    longest_lease: Duration,
    /// The longest time between two polls since this node last had a lease.
    standstill: Duration,
}

impl Tenures {
    pub(super) fn latest(&self) -> Vec<TenureReport> {
        self.latest.iter().cloned().collect()
    }

    /// Notes why the program ends the present leadership. The first reason counts.
    pub(super) fn explain(&mut self, code: EndCode, motive: &'static str) {
        self.motive.get_or_insert((code, motive));
    }

    /// Notes the cause of a hand-over now, because others may arise while the program stops.
    pub(super) fn release_requested(&mut self, node: &Node<PEERS_MAX, VALUE_MAX>) {
        self.motive = Some(self.motive_of_handover(node));
        self.awaits_release = true;
    }

    /// Forgets the motive of a hand-over that was given up.
    pub(super) fn lease_acquired(&mut self) {
        if std::mem::take(&mut self.awaits_release) {
            self.motive = None;
        }
    }

    /// Forgets the motive of a hand-over that has not begun.
    pub(super) fn transfer_refused(&mut self) {
        self.motive.take_if(|_| !self.awaits_release);
    }

    pub(super) fn observe(&mut self, now: Instant, node: &Node<PEERS_MAX, VALUE_MAX>) {
        self.standstill = self.standstill.max(now - std::mem::replace(&mut self.observed_at, now));
        self.note_campaign(node);
        self.note_end(node);
        self.note_leader(now, node);
        if let Some(lease) = node.lease(now) {
            self.led_at = Some(now);
            self.standstill = Duration::ZERO;
            self.longest_lease = self.longest_lease.max(lease);
        }
    }

    /// Returns the program's motive, or else the reason for which the election hands over by itself.
    fn motive_of_handover(&self, node: &Node<PEERS_MAX, VALUE_MAX>) -> Motive {
        let is_voter =
            node.document().members().any(|member| (member.id, member.kind) == (node.id(), MemberKind::Voter));
        let not_voter = (!is_voter).then_some((EndCode::NotVoter, "handed over, because it is no longer a voter"));
        let priority = (EndCode::Priority, "handed over, because another node has a higher priority");
        self.motive.or(not_voter).or(self.rest).or(self.reluctance).unwrap_or(priority)
    }

    /// Updates `led_at` and `silence`, from which the `Takeover` of the next tenure is made.
    fn note_campaign(&mut self, node: &Node<PEERS_MAX, VALUE_MAX>) {
        let has_led = self.latest.back().is_some_and(|last| last.leader == node.id().0);
        let (at, reason) = node.stats().latest;
        match reason {
            // A voter may hear a leader from which this node is cut off.
            Reason::LeaderSilent { ago: Some(ago) }
            | Reason::PreVoteRefused { verdict: Verdict::LeaderHeard { ago }, .. } => {
                self.led_at = self.led_at.max(Some(at - ago));
            }
            Reason::Campaigned { released_term: None } => self.silence = self.led_at.map(|led_at| at - led_at),
            // Another leader has handed over to this node: it has led until now, and was never silent.
            Reason::Campaigned { released_term: Some(_) } if !has_led => (self.led_at, self.silence) = (Some(at), None),
            _ => {}
        }
    }

    fn note_end(&mut self, node: &Node<PEERS_MAX, VALUE_MAX>) {
        let motive = self.motive_of_handover(node);
        let own = self.latest.back_mut().filter(|last| last.leader == node.id().0 && last.end.is_none());
        let Some(own) = own else { return };
        let (_, change) = node.stats().change;
        if node.role() == Role::Leader && node.term().0 == own.term && !matches!(change, Reason::HandingOver { .. }) {
            return;
        }
        let (code, reason) = match (motive, change) {
            ((EndCode::Priority, _), Reason::HandingOver { to }) => {
                (EndCode::Priority, format!("handed over, because node {} has a higher priority", to.0))
            }
            ((code, motive), Reason::HandingOver { .. } | Reason::Paused) => (code, motive.to_owned()),
            _ if self.longest_lease > Duration::ZERO && self.standstill > self.longest_lease => {
                (EndCode::Frozen, format!("was frozen or overloaded for {} ms", self.standstill.as_millis()))
            }
            (_, Reason::QuorumLost) => (EndCode::QuorumLost, "lost contact with a quorum".to_owned()),
            (_, Reason::LeaderHeard { .. } | Reason::VotedFor { .. } | Reason::Campaigned { .. }) => {
                (EndCode::LaterTerm, "learned of a later term".to_owned())
            }
            (_, other) => (EndCode::Other, format!("stepped down ({other})")),
        };
        own.end = Some(TenureEnd { at_ms: now_ms(), reason });
        own.end_code = Some(code);
    }

    fn note_leader(&mut self, now: Instant, node: &Node<PEERS_MAX, VALUE_MAX>) {
        let term = node.term().0;
        let previous_term = self.latest.back().map(|last| last.term);
        let Some(NodeId(leader)) = node.leader().filter(|_| previous_term != Some(term)) else { return };
        let takeover = Takeover {
            previous_term,
            silent_ms: self.silence.take().map(Duration::as_millis),
            gap_ms: self.led_at.take().map(|led_at| (now - led_at).as_millis()),
        };
        self.motive = None;
        self.awaits_release = false;
        self.standstill = Duration::ZERO;
        if self.latest.len() == TENURES_MAX {
            self.latest.pop_front();
        }
        let takeover = (leader == node.id().0).then_some(takeover);
        self.latest.push_back(TenureReport { term, leader, began_ms: now_ms(), takeover, end: None, end_code: None });
    }
}
