//! The messages of the election, in the types of release 0.0.

use embassy_time::Instant;
use serde::{Deserialize, Serialize};
use symphony_raft::{self as raft, Term};

use crate::time;

/// A time on the clock of one node, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Stamp(pub u64);

impl Stamp {
    /// Returns the stamp of `instant`, rounded down.
    #[must_use]
    pub fn of(instant: Instant) -> Self {
        stamp(time::to_instant(instant))
    }
}

/// A message from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Message {
    /// The sender's current term.
    pub term: Term,
    /// What the message is about.
    pub body: Body,
}

/// The kinds of message: see [`symphony_raft::Body`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Body {
    /// Sent by a leader at every heartbeat interval.
    Heartbeat {
        /// Time on the leader's clock.
        sent: Stamp,
        /// The latest time that the leader received from this follower.
        echo: Stamp,
    },
    /// The answer to [`Body::Heartbeat`].
    HeartbeatReply {
        /// The heartbeat's `sent`.
        echo: Stamp,
        /// Time on the follower's clock.
        sent: Stamp,
        /// For how many milliseconds the follower votes for nobody else.
        promise_ms: u32,
        /// Whether the follower could take over the leadership.
        available: bool,
    },
    /// Asks whether the receiver would vote for the sender in the next term.
    PreVote {
        /// Time on the sender's clock when this round began.
        round: Stamp,
    },
    /// The answer to [`Body::PreVote`].
    PreVoteReply {
        /// The request's `round`.
        round: Stamp,
        /// Whether the vote would be granted.
        verdict: Verdict,
        /// Time on the voter's clock.
        sent: Stamp,
    },
    /// Asks for the receiver's vote in this term.
    Vote {
        /// The term of a leader that has handed over to this candidate, or 0.
        released: Term,
    },
    /// The answer to [`Body::Vote`].
    VoteReply {
        /// Whether the vote is granted.
        verdict: Verdict,
        /// Time on the voter's clock.
        sent: Stamp,
    },
    /// Sent by a leader that hands its leadership over.
    TimeoutNow {
        /// The latest time that the leader received from this node.
        echo: Stamp,
    },
}

impl Message {
    /// Returns none for a kind of message that release 0.0 does not have.
    pub(crate) fn of(message: raft::Message) -> Option<Self> {
        let echoed = |echo: Option<raft::Instant>| echo.map(stamp).unwrap_or_default();
        let body = match message.body {
            raft::Body::Heartbeat { sent, echo } => Body::Heartbeat { sent: stamp(sent), echo: echoed(echo) },
            raft::Body::HeartbeatReply { echo, sent, promise, available } => {
                let promise_ms = time::millis(promise);
                Body::HeartbeatReply { echo: echoed(echo), sent: stamp(sent), promise_ms, available }
            }
            raft::Body::RequestPreVote { round } => Body::PreVote { round: stamp(round) },
            raft::Body::RequestPreVoteReply { round, verdict, sent } => {
                Body::PreVoteReply { round: stamp(round), verdict: Verdict::of(verdict), sent: stamp(sent) }
            }
            raft::Body::RequestVote { released_term } => Body::Vote { released: released_term.unwrap_or_default() },
            raft::Body::RequestVoteReply { verdict, sent } => {
                Body::VoteReply { verdict: Verdict::of(verdict), sent: stamp(sent) }
            }
            raft::Body::TimeoutNow { echo } => Body::TimeoutNow { echo: echoed(echo) },
            raft::Body::CompareDocuments => return None,
        };
        Some(Self { term: message.term, body })
    }
}

/// The answer to a request for a vote or a pre-vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Verdict {
    /// The vote is granted.
    Granted,
    /// Refused: the voter has recently heard a leader.
    HeardLeader {
        /// How many milliseconds ago; `u32::MAX` if the voter has just started.
        ago_ms: u32,
    },
    /// Refused: the candidate's term is over.
    StaleTerm,
    /// Refused: the voter has voted for another candidate in this term.
    AlreadyVoted,
    /// Refused: the candidate may not lead, because the voter has a newer list of members.
    NotEligible,
}

impl Verdict {
    pub(crate) fn of(verdict: raft::Verdict) -> Self {
        match verdict {
            raft::Verdict::Granted => Self::Granted,
            raft::Verdict::LeaderHeard { ago } => Self::HeardLeader { ago_ms: time::millis(ago) },
            raft::Verdict::JustStarted => Self::HeardLeader { ago_ms: u32::MAX },
            raft::Verdict::StaleTerm => Self::StaleTerm,
            raft::Verdict::AlreadyVoted => Self::AlreadyVoted,
            raft::Verdict::OldDocument => Self::NotEligible,
        }
    }
}

impl core::fmt::Display for Verdict {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Granted => f.write_str("granted"),
            Self::HeardLeader { ago_ms: u32::MAX } => {
                f.write_str("may have promised to follow another before its start")
            }
            Self::HeardLeader { ago_ms } => write!(f, "heard leader {ago_ms} ms ago"),
            Self::StaleTerm => f.write_str("that term is over"),
            Self::AlreadyVoted => f.write_str("voted for another"),
            Self::NotEligible => f.write_str("has no vote, or the candidate may not lead"),
        }
    }
}

fn stamp(instant: raft::Instant) -> Stamp {
    Stamp(instant.as_micros() / 1_000)
}
