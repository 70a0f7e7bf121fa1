//! The state of the connection to one peer.

use super::{claim::Claim, replay::Window};
use crate::{
    alarm::{Alarm, AlarmState},
    capacity::Capacity,
    error::DatagramError,
    time::{Duration, Instant},
    types::{Incarnation, NodeId, Session, Term},
};

/// Where a handshake came from, as needed to answer it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    pub(crate) sender: Incarnation,
    pub(crate) counter: u32,
    /// It is a request, not a reply.
    pub(crate) is_request: bool,
    /// Its sender knows the present session of this node.
    pub(crate) knows_receiver: bool,
}

/// The next handshake to send.
pub(super) enum NextHandshake {
    Request,
    Reply(Source),
}

#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) peer: NodeId,
    /// The counters received from the known incarnation of the peer.
    pub(super) received: Window,
    /// The counter of the latest datagram sent.
    pub(super) sent: u32,
    /// The counter of the first handshake request since the peer's last reply; 0 if there is none.
    first_request: u32,
    /// Messages sent since the peer was last heard.
    pub(super) unanswered: u16,
    /// A handshake request is due now.
    request_due: bool,
    /// When the next handshake request is due; [`Instant::MAX`] unless this node looks for the peer, that is, unless
    /// the peer may have another incarnation than the known one.
    pub(super) request_at: Instant,
    request_interval: Duration,
    /// The handshake to answer.
    reply_to: Option<Source>,
    /// For requests that do not carry this node's session.
    stranger_limit: RateLimit,
    /// For incarnations that are not accepted.
    rejected_limit: RateLimit,
    /// The latest term in which the peer voted for this node.
    pub(super) voted_term: Term,
    /// The latest incarnation of the peer that has said that it has exclusive leases; zero if none has.
    pub(super) exclusive_session: Session,
    /// The capacity that the known incarnation of the peer has declared.
    pub(super) capacity: Capacity,
    /// Whether requests to the peer declare this node's capacity. It ends with either node's incarnation.
    pub(super) declares_capacity: bool,
    pub(super) impostor: AlarmState,
    pub(super) rolled_back: AlarmState,
    pub(super) members_differ: AlarmState,
}

impl Connection {
    /// Returns the connection to a peer that this node looks for.
    pub(super) fn new(peer: NodeId, sent: u32, now: Instant, heartbeat_interval: Duration) -> Self {
        Self {
            peer,
            received: Window::default(),
            sent,
            first_request: 0,
            unanswered: 0,
            request_due: false,
            request_at: now,
            request_interval: heartbeat_interval,
            reply_to: None,
            stranger_limit: RateLimit::new(now),
            rejected_limit: RateLimit::new(now),
            voted_term: Term(0),
            exclusive_session: Session(0),
            capacity: Capacity::UNKNOWN,
            declares_capacity: false,
            impostor: AlarmState::Clear,
            rolled_back: AlarmState::Clear,
            members_differ: AlarmState::Clear,
        }
    }

    /// Starts over for a new incarnation of this node.
    pub(super) fn restart(&mut self, now: Instant, heartbeat_interval: Duration) {
        self.sent = 0;
        self.declares_capacity = false;
        self.first_request = 0;
        self.request_at = now;
        self.request_interval = heartbeat_interval;
        self.stranger_limit = RateLimit::new(now);
        self.rejected_limit = RateLimit::new(now);
    }

    pub(super) fn looks_for_peer(&self) -> bool {
        self.request_at != Instant::MAX
    }

    /// Looks for the peer, because a request has come from an unknown incarnation. The answer to that request will ask
    /// the peer; after `heartbeat_interval` a request follows, in case the answer is lost.
    pub(super) fn look_for_peer(&mut self, now: Instant, heartbeat_interval: Duration) {
        if !self.looks_for_peer() {
            // Forget earlier requests: the peer's previous incarnation may have answered them.
            self.first_request = 0;
        }
        self.request_at = self.request_at.min(now + heartbeat_interval);
        self.request_interval = heartbeat_interval;
    }

    /// Sends a request with this node's capacity now, unless that has happened. It is repeated until the peer answers.
    pub(super) fn declare_capacity(&mut self, now: Instant, heartbeat_interval: Duration) {
        if !self.declares_capacity {
            self.declares_capacity = true;
            self.first_request = 0;
            self.request_at = now;
            self.request_interval = heartbeat_interval;
        }
    }

    /// Sends one request now. A peer answers it in any role.
    pub(super) const fn probe(&mut self) {
        self.request_due = true;
    }

    /// The peer has replied, so its incarnation is known.
    pub(super) fn peer_found(&mut self) {
        self.first_request = 0;
        self.request_at = Instant::MAX;
    }

    /// Records that the datagram with this counter asks the peer for a reply.
    pub(super) fn record_request(&mut self, counter: u32) {
        if self.first_request == 0 {
            self.first_request = counter;
        }
    }

    /// Returns whether a reply to the datagram with this counter is acceptable. Any datagram since the first request
    /// without a reply counts, because the peer answers nothing but requests.
    pub(super) fn has_requested(&self, counter: u32) -> bool {
        self.first_request != 0 && (self.first_request..=self.sent).contains(&counter)
    }

    /// Answers a handshake. If several wait, only one is answered: first by having the peer's known salt, then by the
    /// latest boot, then by the highest counter.
    ///
    /// So replayed requests cannot displace a genuine one.
    pub(super) fn reply_to(&mut self, source: Source, known: &Incarnation) {
        let rank = |source: &Source| (source.sender.salt == known.salt, source.sender.boot, source.counter);
        if self.reply_to.is_none_or(|waiting| rank(&waiting) <= rank(&source)) {
            self.reply_to = Some(source);
        }
    }

    /// Returns the next handshake to send, if one is due. The interval between requests doubles up to `interval_max`.
    pub(super) fn next_handshake(&mut self, now: Instant, interval_max: Duration) -> Option<NextHandshake> {
        if self.looks_for_peer() && now >= self.request_at {
            self.request_due = true;
            self.request_at = now + self.request_interval;
            self.request_interval = (self.request_interval * 2).min(interval_max);
        }
        if let Some(source) = self.reply_to.take() {
            return Some(NextHandshake::Reply(source));
        }
        let is_due = self.request_due;
        self.request_due = false;
        is_due.then_some(NextHandshake::Request)
    }

    /// Records that a message was sent. After `unanswered_max` without an answer, the peer may have restarted.
    pub(super) fn record_message(&mut self, unanswered_max: u16) {
        self.unanswered = self.unanswered.saturating_add(1);
        if self.unanswered >= unanswered_max {
            self.unanswered = 0;
            self.request_due = true;
        }
    }

    /// Returns the counter of the next datagram; none when they are used up.
    pub(super) fn next_counter(&mut self) -> Option<u32> {
        self.sent = self.sent.checked_add(1)?;
        Some(self.sent)
    }

    #[cfg(test)]
    pub(super) fn wear_out(&mut self) {
        self.sent = u32::MAX - 1;
    }

    /// Refuses a datagram if anybody could have forged or replayed it so far, and too many of that kind have come.
    pub(super) fn check_rate(
        &mut self,
        now: Instant,
        claim: Claim,
        has_own_session: bool,
    ) -> Result<(), DatagramError> {
        let is_allowed = if !claim.is_accepted() {
            // A copy of the peer gets answers, so that it can retire, but only a few.
            self.rejected_limit.allow(now)
        } else {
            // An attacker who does not see the traffic cannot know this node's session. After a restart of both nodes,
            // the peer does not know it either, and a flood must not keep the two apart.
            has_own_session || self.looks_for_peer() || self.stranger_limit.allow(now)
        };
        if is_allowed { Ok(()) } else { Err(DatagramError::Flood) }
    }

    /// Returns the state of every alarm about this peer.
    pub(super) fn alarms_mut(&mut self, peer: NodeId) -> [(&mut AlarmState, Alarm); 3] {
        [
            (&mut self.impostor, Alarm::Impostor { peer }),
            (&mut self.rolled_back, Alarm::PeerRolledBack { peer }),
            (&mut self.members_differ, Alarm::MembersDiffer { peer }),
        ]
    }

    /// Returns the alarms about this peer that go on.
    pub(super) fn alarms(&self, peer: NodeId) -> impl Iterator<Item = Alarm> {
        let alarms = [
            (self.impostor, Alarm::Impostor { peer }),
            (self.rolled_back, Alarm::PeerRolledBack { peer }),
            (self.members_differ, Alarm::MembersDiffer { peer }),
        ];
        alarms.into_iter().filter_map(|(state, alarm)| state.exists().then_some(alarm))
    }
}

/// A token bucket: it allows [`Self::BURST_HANDSHAKES`] handshakes at once, and one more every [`Self::INTERVAL`].
#[derive(Clone, Copy, Debug)]
pub(super) struct RateLimit {
    /// When the bucket is full again.
    full_at: Instant,
}

impl RateLimit {
    const BURST_HANDSHAKES: u32 = 16;
    const INTERVAL: Duration = Duration::from_millis(10);

    pub(super) const fn new(now: Instant) -> Self {
        Self { full_at: now }
    }

    pub(super) fn allow(&mut self, now: Instant) -> bool {
        let full_at = self.full_at.max(now) + Self::INTERVAL;
        let is_allowed = full_at - now <= Self::INTERVAL * Self::BURST_HANDSHAKES;
        if is_allowed {
            self.full_at = full_at;
        }
        is_allowed
    }
}
