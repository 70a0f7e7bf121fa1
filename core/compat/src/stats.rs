//! Counters, and the reasons for a node's role.

use embassy_time::Instant;
use symphony_raft::{self as raft, NodeId, Term};

use crate::{message::Verdict, time};

/// Why a node has its present role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Reason {
    /// It has just started.
    Started,
    /// It heard this leader.
    LeaderHeard {
        /// Who leads.
        leader: NodeId,
    },
    /// It heard no leader for an election timeout.
    LeaderSilent {
        /// Milliseconds since it heard one; the largest number if it never has.
        ago_ms: u32,
    },
    /// Its pre-vote was refused.
    PreVoteRefused {
        /// By whom.
        by: NodeId,
        /// Why.
        verdict: Verdict,
    },
    /// It asked for votes.
    Campaigned {
        /// Term whose leader handed over to it; 0 if none did.
        released: Term,
    },
    /// Its request for a vote was refused.
    VoteRefused {
        /// By whom.
        by: NodeId,
        /// Why.
        verdict: Verdict,
    },
    /// Its election ended without a winner that it heard of.
    ElectionUndecided {
        /// Votes it got.
        votes: u32,
    },
    /// It gave its vote.
    VotedFor {
        /// To whom.
        candidate: NodeId,
    },
    /// It won an election.
    Elected {
        /// Votes that had been counted then.
        votes: u32,
    },
    /// It heard of a later term.
    HigherTerm {
        /// From whom.
        from: NodeId,
        /// The term.
        term: Term,
    },
    /// It was told of a later term from outside the cluster.
    TermRaised {
        /// The term.
        term: Term,
    },
    /// It led, and has not heard from a quorum for an election timeout.
    QuorumLost,
    /// It is handing its leadership over.
    HandingOver {
        /// To whom.
        to: NodeId,
    },
    /// The successor did not take over in time.
    HandoverFailed,
    /// It was told not to campaign.
    Paused,
    /// Its state is not the latest, so it shut itself out permanently.
    Retired,
}

impl core::fmt::Display for Reason {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Started => f.write_str("just started"),
            Self::LeaderHeard { leader } => write!(f, "heard leader {}", leader.0),
            Self::LeaderSilent { ago_ms: u32::MAX } => f.write_str("no leader heard since the start"),
            Self::LeaderSilent { ago_ms } => write!(f, "no leader heard for {ago_ms} ms"),
            Self::PreVoteRefused { by, verdict } => write!(f, "pre-vote refused by {}: {verdict}", by.0),
            Self::Campaigned { released: Term(0) } => f.write_str("asked for votes"),
            Self::Campaigned { released } => write!(f, "asked for votes, as the leader of term {} let go", released.0),
            Self::VoteRefused { by, verdict } => write!(f, "vote refused by {}: {verdict}", by.0),
            Self::ElectionUndecided { votes } => write!(f, "election undecided, votes: {votes}"),
            Self::VotedFor { candidate } => write!(f, "voted for {}", candidate.0),
            Self::Elected { votes } => write!(f, "elected, votes: {votes}"),
            Self::HigherTerm { from, term } => write!(f, "heard of term {} from {}", term.0, from.0),
            Self::TermRaised { term } => write!(f, "told of term {} from outside", term.0),
            Self::QuorumLost => f.write_str("lost contact with a quorum"),
            Self::HandingOver { to } => write!(f, "handing over to {}", to.0),
            Self::HandoverFailed => f.write_str("the successor did not take over in time"),
            Self::Paused => f.write_str("told not to campaign"),
            Self::Retired => f.write_str("retired"),
        }
    }
}

impl Reason {
    fn of(reason: raft::Reason) -> Self {
        use raft::Reason as New;
        match reason {
            New::LeaderHeard { leader } => Self::LeaderHeard { leader },
            New::LeaderSilent { ago } => Self::LeaderSilent { ago_ms: ago.map_or(u32::MAX, time::millis) },
            New::PreVoteRefused { by, verdict } => Self::PreVoteRefused { by, verdict: Verdict::of(verdict) },
            New::Campaigned { released_term } => Self::Campaigned { released: released_term.unwrap_or_default() },
            New::VoteRefused { by, verdict } => Self::VoteRefused { by, verdict: Verdict::of(verdict) },
            New::ElectionUndecided { votes } => Self::ElectionUndecided { votes },
            New::VotedFor { candidate } => Self::VotedFor { candidate },
            New::Elected { votes } => Self::Elected { votes },
            New::HigherTerm { from, term } => Self::HigherTerm { from, term },
            New::TermRaised { term } => Self::TermRaised { term },
            New::QuorumLost => Self::QuorumLost,
            New::HandingOver { to } => Self::HandingOver { to },
            New::HandoverFailed => Self::HandoverFailed,
            New::Paused => Self::Paused,
            New::Retired => Self::Retired,
            // The node of an endpoint gets neither a document nor a clock that goes back.
            _ => Self::Started,
        }
    }
}

/// Counters since the start, and the reasons for the node's role. Counters stop at their maximum.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Stats {
    /// The latest change of role, and its time.
    pub change: (Instant, Reason),
    /// The latest change of role or refusal, and its time.
    pub latest: (Instant, Reason),
    /// Rounds of pre-votes started.
    pub pre_votes: u32,
    /// Elections started.
    pub elections: u32,
    /// Datagrams accepted.
    pub datagrams_accepted: u32,
    /// Datagrams refused.
    pub datagrams_refused: u32,
    /// Messages that no correct peer sends.
    pub impossible: u32,
}

impl Stats {
    pub(crate) fn of(stats: &raft::Stats) -> Self {
        let convert = |(at, reason)| (time::from_instant(at), Reason::of(reason));
        Self {
            change: convert(stats.change),
            latest: convert(stats.latest),
            pre_votes: stats.pre_votes,
            elections: stats.elections,
            datagrams_accepted: stats.datagrams_accepted,
            datagrams_refused: stats.datagrams_refused,
            impossible: stats.impossible_messages,
        }
    }
}
