//! What nodes have committed themselves to, and the messages that the network can deliver because of it.

use std::fmt;

use super::NODES;

/// The irrevocable actions of a node that other nodes can observe.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Commitments {
    /// The latest term that it has saved.
    pub(super) term: u8,
    /// For each term, the candidates that got its vote: a bit for each node.
    pub(super) votes: [u8; TERMS_MAX + 1],
    /// The terms that it has led: a bit for each.
    pub(super) led: u8,
}

/// The latest term that can be checked.
pub(super) const TERMS_MAX: usize = 6;

/// A step of a node that others can notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Visible {
    /// A term, and a vote for the node with this index, are on its disk.
    Saved { term: u8, vote: Option<u8> },
    /// It becomes leader.
    Leads { term: u8 },
    /// It violates these properties: see [`super::violation`].
    Violates(u8),
}

impl fmt::Display for Visible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Saved { term, vote: None } => write!(f, "saves term {term}"),
            Self::Saved { term, vote: Some(index) } => {
                write!(f, "saves its vote for node {} in term {term}", index + 1)
            }
            Self::Leads { term } => write!(f, "leads term {term}"),
            Self::Violates(_) => f.write_str("violates a property"),
        }
    }
}

/// A message that arrives, reduced to what matters to its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Arrival {
    /// The index of the sender.
    pub(super) from: usize,
    pub(super) term: u8,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Heartbeat { is_recent: bool },
    HeartbeatReply { steps_ago: u8, promises: bool, available: bool },
    RequestPreVote,
    PreVoteGranted,
    RequestVote { released_term: Option<u8> },
    VoteGranted,
    VoteRefused,
    TimeoutNow { is_recent: bool },
}

impl Arrival {
    /// Returns all messages that can arrive at a node, in terms up to `term_max`.
    pub(super) fn all(to: usize, term_max: u8) -> Vec<Self> {
        let mut all = Vec::new();
        for from in (0..NODES).filter(|from| *from != to) {
            for term in 0..=term_max {
                all.extend(kinds(term).into_iter().map(|kind| Self { from, term, kind }));
            }
        }
        all
    }

    /// Returns whether the network can deliver this message.
    ///
    /// Messages without a commitment (requests for pre-votes, their replies, and refusals) can arrive as soon as the
    /// sender has saved their term, whether it has sent them or not. The others need a saved vote, or a term that the
    /// sender has led.
    pub(super) const fn is_possible(&self, to: usize, commitments: &[Commitments; NODES]) -> bool {
        let Commitments { term, votes, led } = commitments[self.from];
        let vote = votes[self.term as usize];
        self.term <= term
            && match self.kind {
                Kind::Heartbeat { .. } | Kind::TimeoutNow { .. } => led & (1 << self.term) != 0,
                Kind::RequestVote { .. } => vote & (1 << self.from) != 0,
                Kind::VoteGranted => vote & (1 << to) != 0,
                Kind::HeartbeatReply { .. } | Kind::RequestPreVote | Kind::PreVoteGranted | Kind::VoteRefused => true,
            }
    }
}

fn kinds(term: u8) -> Vec<Kind> {
    let mut kinds = vec![Kind::RequestPreVote, Kind::PreVoteGranted, Kind::VoteRefused, Kind::VoteGranted];
    for yes in [false, true] {
        kinds.extend([Kind::Heartbeat { is_recent: yes }, Kind::TimeoutNow { is_recent: yes }]);
        for promises in [false, true] {
            kinds.extend([0, 1].map(|steps_ago| Kind::HeartbeatReply { steps_ago, promises, available: yes }));
        }
    }
    // A candidate is in term 1 at least, and a term is released by a leader of an earlier one.
    kinds.extend((0..term).map(|released| Kind::RequestVote { released_term: (released > 0).then_some(released) }));
    kinds
}
