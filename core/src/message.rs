//! The messages of the election, encoded with postcard.

use serde::{Deserialize, Serialize};

use crate::{
    document::DocumentVersion,
    time::{Duration, Instant},
    types::Term,
};

/// A message from one node to another (thesis, figure 3.1).
///
/// Nodes measure round trips as TCP does with its timestamps (RFC 7323): a message carries the time on its sender's
/// clock (`sent`), and the answer returns it (`echo`). Nobody compares the clocks of two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Message {
    /// The sender's current term.
    pub term: Term,
    /// The document that the sender has saved. A receiver with a newer one sends it in return.
    pub document: DocumentVersion,
    /// What the message is about.
    pub body: Body,
}

/// The kinds of message. Their order is part of the encoding: add new kinds at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Body {
    /// Sent by a leader at every heartbeat interval.
    Heartbeat {
        /// Time on the leader's clock.
        sent: Instant,
        /// The latest time that the leader received from this follower. A recent one proves that the heartbeat is.
        echo: Option<Instant>,
    },
    /// A follower's answer to [`Body::Heartbeat`].
    HeartbeatReply {
        /// The `sent` of the leader's latest heartbeat, whether it counted or not.
        echo: Option<Instant>,
        /// Time on the follower's clock.
        sent: Instant,
        /// How long after the heartbeat's arrival the follower votes for nobody else; zero if it promises nothing.
        promise: Duration,
        /// Whether the follower could take over the leadership.
        available: bool,
    },
    /// Asks whether the receiver would vote for the sender in the next term (thesis, section 9.6).
    RequestPreVote {
        /// Time on the sender's clock when this round of pre-votes began.
        round: Instant,
    },
    /// The answer to [`Body::RequestPreVote`].
    RequestPreVoteReply {
        /// The request's `round`.
        round: Instant,
        /// Whether the vote would be granted.
        verdict: Verdict,
        /// Time on the voter's clock. The new leader's first heartbeat echoes it.
        sent: Instant,
    },
    /// Asks for the receiver's vote in this term.
    RequestVote {
        /// The term of a leader that has given up its leadership in favour of this candidate. Voters need not be loyal
        /// to a leader of that term or an earlier one (thesis, section 4.2.3).
        released_term: Option<Term>,
    },
    /// The answer to [`Body::RequestVote`].
    RequestVoteReply {
        /// Whether the vote is granted.
        verdict: Verdict,
        /// Time on the voter's clock. The new leader's first heartbeat echoes it.
        sent: Instant,
    },
    /// Sent by a leader that hands its leadership over: the receiver is to campaign at once (thesis, section 3.10).
    TimeoutNow {
        /// The latest time that the leader received from this node.
        echo: Option<Instant>,
    },
    /// Sent by a node that hears no leader and cannot campaign, so that both get the newer document. A receiver with an
    /// older one answers in the same way.
    CompareDocuments,
}

impl Body {
    pub(crate) const fn grants_vote(&self) -> bool {
        matches!(self, Self::RequestVoteReply { verdict: Verdict::Granted, .. })
    }

    pub(crate) const fn is_reply(&self) -> bool {
        matches!(self, Self::HeartbeatReply { .. } | Self::RequestPreVoteReply { .. } | Self::RequestVoteReply { .. })
    }
}

/// The answer to a request for a vote or a pre-vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Verdict {
    /// The vote is granted.
    Granted,
    /// Refused: the voter has recently heard a leader.
    LeaderHeard {
        /// How long ago.
        ago: Duration,
    },
    /// Refused: the voter has just started, and may have promised its loyalty to a leader before.
    JustStarted,
    /// Refused: the candidate's term is over.
    StaleTerm,
    /// Refused: the voter has voted for another candidate in this term.
    AlreadyVoted,
    /// Refused: the candidate has an older list of members.
    OldDocument,
}

impl core::fmt::Display for Verdict {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Granted => f.write_str("granted"),
            Self::LeaderHeard { ago } => write!(f, "it heard a leader {} ms ago", ago.as_millis()),
            Self::JustStarted => f.write_str("it has just started"),
            Self::StaleTerm => f.write_str("the term is over"),
            Self::AlreadyVoted => f.write_str("it voted for another candidate"),
            Self::OldDocument => f.write_str("it has a newer list of members"),
        }
    }
}

#[cfg(feature = "messages")]
/// Encodes a message into `buffer` and returns the number of bytes used; none if the buffer is too small.
pub fn encode(message: &Message, buffer: &mut [u8]) -> Option<usize> {
    postcard::to_slice(message, buffer).ok().map(|used| used.len())
}

/// Decodes a message that takes up all of `bytes`.
pub fn decode(bytes: &[u8]) -> Option<Message> {
    match postcard::take_from_bytes(bytes) {
        Ok((message, [])) => Some(message),
        _ => None,
    }
}
