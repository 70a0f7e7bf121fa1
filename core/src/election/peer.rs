//! The state that an election keeps about each peer.

use super::LeaseKind;
use crate::{config::Member, document::DocumentVersion, time::Instant, types::Term};

/// A message that waits to be sent to a peer. Earlier ones are sent first: replies, then what a leader or a candidate
/// starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pending {
    HeartbeatReply,
    RequestVoteReply,
    RequestPreVoteReply,
    TimeoutNow,
    Heartbeat,
    RequestVote,
    RequestPreVote,
    CompareDocuments,
    Document,
}

impl Pending {
    /// In the order of their bits.
    const ALL: [Self; 9] = [
        Self::HeartbeatReply,
        Self::RequestVoteReply,
        Self::RequestPreVoteReply,
        Self::TimeoutNow,
        Self::Heartbeat,
        Self::RequestVote,
        Self::RequestPreVote,
        Self::CompareDocuments,
        Self::Document,
    ];

    const fn bit(self) -> u16 {
        1 << self as u16
    }
}

/// Recordings have the fields in this order: see the module `recorded`.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Peer {
    pub(super) member: Member,
    /// A set of [`Pending`] messages. Only their kind is stored. The content is built when they are sent, so it is
    /// never out of date.
    pub(super) pending: u16,
    /// The latest time on the peer's clock that it has sent, in any message. It is echoed, to prove to the peer that
    /// messages are recent.
    pub(super) timestamp: Option<Instant>,
    /// The time on the peer's clock when it sent its latest heartbeat, which the next reply answers.
    pub(super) heartbeat_sent: Option<Instant>,
    /// When the peer's latest round of pre-votes began, on its clock.
    pub(super) round: Option<Instant>,
    /// The peer's term when it last asked for a vote or a pre-vote.
    pub(super) asked_term: Term,
    /// The document that the peer has saved, from its latest message.
    pub(super) document: DocumentVersion,
    /// The peer has confirmed this leader's document in this term.
    pub(super) has_document: bool,
    /// Heartbeat intervals since the peer showed that it has this leader's document, or that it catches up; the maximum
    /// if it never did. Frequent writes can keep `has_document` false for a peer with slow storage.
    pub(super) lag: u16,
    /// The peer's latest heartbeat counted (see `Election::handle_heartbeat`), so the reply may promise something.
    pub(super) heartbeat_counted: bool,
    /// When this node sent the latest heartbeat that the peer has answered.
    pub(super) answered_heartbeat_at: Instant,
    /// Until when, on this node's clock, the peer votes for nobody else.
    pub(super) promised_until: Instant,
    /// Since when the peer has answered without a gap, or, if it leads, since when it has been heard without one.
    pub(super) healthy_since: Instant,
    /// The peer could take over the leadership.
    pub(super) available: bool,
    /// The peer has got an extra heartbeat in this leadership: see `Election::handle_heartbeat_reply`.
    pub(super) got_extra_heartbeat: bool,
    pub(super) lease_kind: LeaseKind,
    /// The peer's election timer has ended since this node started. So the peer has no lease that rests on a promise
    /// from before the restart.
    #[cfg_attr(feature = "record", serde(skip))]
    pub(super) has_timed_out: bool,
    /// The peer has shown in this leadership that it has room for a document as large as the present one.
    #[cfg_attr(feature = "record", serde(skip))]
    pub(super) has_room: bool,
}

impl Peer {
    #[inline(never)] // Saves 200 bytes on a Cortex-M0+.
    pub(super) const fn new(member: Member, now: Instant) -> Self {
        Self {
            member,
            pending: 0,
            timestamp: None,
            heartbeat_sent: None,
            round: None,
            asked_term: Term(0),
            document: DocumentVersion::NONE,
            has_document: false,
            lag: u16::MAX,
            heartbeat_counted: false,
            answered_heartbeat_at: now,
            promised_until: Instant::MIN,
            healthy_since: now,
            available: false,
            got_extra_heartbeat: false,
            lease_kind: LeaseKind::Unknown,
            has_timed_out: false,
            has_room: false,
        }
    }

    /// Sends a message as soon as possible. Several of one kind become one.
    pub(super) fn send(&mut self, message: Pending) {
        self.pending |= message.bit();
    }

    pub(super) fn take_pending(&mut self) -> Option<Pending> {
        let next = *Pending::ALL.get(self.pending.trailing_zeros() as usize)?;
        self.pending &= !next.bit();
        Some(next)
    }

    /// Records a time on the peer's clock, unless a later one is known.
    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 260 bytes on a Cortex-M3.
    pub(super) fn record_timestamp(&mut self, sent: Instant) {
        self.timestamp = self.timestamp.max(Some(sent));
    }

    pub(super) fn forget_timestamps(&mut self) {
        self.timestamp = None;
        self.heartbeat_sent = None;
        self.round = None;
        self.heartbeat_counted = false;
    }

    pub(super) fn begin_leadership(&mut self, now: Instant) {
        self.answered_heartbeat_at = now;
        self.promised_until = Instant::MIN;
        self.healthy_since = now;
        self.available = false;
        self.has_document = false;
        self.has_room = false;
        self.lag = u16::MAX;
        self.got_extra_heartbeat = false;
    }
}
