//! The rules that the replay of an old recording switches off.

/// The rules of an election. A running node follows all of them, so the code reads as if each were true.
///
/// A replay must decide as the recorded node did. The module `recorded` says which rules each format lacks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// Followers campaign in the order of their rank, and not after a random wait.
    pub(super) ranked_succession: bool,
    /// A peer that catches up with frequent writes can take over, or get its vote. Without this rule, it needs the very
    /// latest document.
    pub(super) tolerates_lag: bool,
    /// A successor is asked to campaign only when it has the latest document.
    pub(super) successor_needs_document: bool,
    /// A document that cannot be committed may be replaced by a smaller one.
    pub(super) shrinks_stuck_documents: bool,
    /// A removed member gets the document after its commit, if the others could elect nobody before.
    pub(super) withholds_removals: bool,
    /// A leader that is no longer a voter hands over to a reluctant peer if there is no other.
    pub(super) leaves_to_any_voter: bool,
    /// A leader that is no longer a voter writes only a document for which its successors have room.
    pub(super) checks_room: bool,
    /// A preferred peer that keeps resetting waits for a multiple of the time that it has led.
    pub(super) waits_after_resets: bool,
    /// When one voter is left, a joiner must answer again before it gets its vote.
    pub(super) joiners_answer_only_voter: bool,
    /// When one voter is left, only that voter gives a joiner its vote.
    pub(super) only_voter_shares_vote: bool,
}

impl Rules {
    pub(super) const ALL: Self = Self {
        ranked_succession: true,
        tolerates_lag: true,
        successor_needs_document: true,
        shrinks_stuck_documents: true,
        withholds_removals: true,
        leaves_to_any_voter: true,
        checks_room: true,
        waits_after_resets: true,
        joiners_answer_only_voter: true,
        only_voter_shares_vote: true,
    };
}
