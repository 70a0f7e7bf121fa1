//! Mistakes in the rules for exclusive leases.

use super::{CHANGES, Finder, Plant, body, part, plant};

const EXCLUSIVE: &str = "election/exclusive.rs";
const EARLIER_PROMISE: &str = "election/earlier_promise.rs";

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "transfer-while-held",
        "A leader hands over while its program holds the lease.",
        &[part("election/transfer.rs", "begin_transfer", "self.bars_successor()", "false")],
    )
    .found_by(Finder::LeaseModel),
    plant(
        "vote-while-held",
        "A former leader votes for another node while its program holds the lease.",
        &[part("election.rs", "protects_leader", "self.bars_successor()", "false")],
    )
    .found_by(Finder::Scenario("deposed-leader-is-asked-for-its-vote")),
    plant(
        "voters-change-while-held",
        "A leader changes the voters although only earlier ones back its lease.",
        &[body(EXCLUSIVE, "may_change_votes", "true")],
    )
    .found_by(Finder::Scenario("voters-added-within-a-lease")),
    plant(
        "hold-outlasts-restart-wait",
        "A held lease is as long as the promises, although its node votes sooner after a restart.",
        &[body(
            EXCLUSIVE,
            "backed_until",
            "self.lease_end().min(self.now + self.settings.timing.election_timeout_max * 2)",
        )],
    )
    .found_by(CHANGES),
    plant(
        "earlier-promise-ignored",
        "A node that restarts with shorter timeouts waits only for those.",
        &[body(EARLIER_PROMISE, "keeps_earlier_promise", "false")],
    )
    .found_by(CHANGES),
    plant(
        "earlier-promise-overwritten",
        "A node forgets a longer promise when the restart wait ends.",
        &[part(EARLIER_PROMISE, "forget_earlier_promise", "&& !self.keeps_earlier_promise()", "")],
    )
    .found_by(CHANGES),
    plant(
        "unrecorded-promise-ignored",
        "A node with the state of an earlier release assumes that nobody relies on it.",
        &[part(EARLIER_PROMISE, "keeps_earlier_promise", "!peer.has_timed_out", "false")],
    )
    .found_by(Finder::Scenario("followers-are-upgraded-with-shorter-timeouts")),
    plant(
        "lone-lease-not-recorded",
        "A node that leads alone does not record the length of its lease.",
        &[part("persistence.rs", "enter_next_term", ".covering(lease)", "")],
    )
    .found_by(Finder::Scenario("lone-leader-restarts-with-shorter-timeouts")),
    plant(
        "removed-leader-stays",
        "A removed leader waits for a successor that is not reluctant.",
        &[part("election/transfer.rs", "best_successor", "|| must_go", "")],
    )
    .found_by(Finder::Scenario("removed-leader-has-reluctant-followers")),
    plant(
        "hold-shrinks",
        "A held lease follows the plain one when that gets shorter.",
        &[part(EXCLUSIVE, "renew_hold", "self.exclusive.until.max(self.backed_until())", "self.backed_until()")],
    )
    .found_by(CHANGES),
    plant(
        "hold-not-renewed",
        "The lease of a program that is asked to stop is not renewed.",
        &[part(EXCLUSIVE, "renew_hold", "self.holds_lease()", "self.holds_lease() && !self.exclusive.has_asked")],
    )
    .found_by(CHANGES),
    plant(
        "released-hold-renewed",
        "A lease is held again although it was not reported.",
        &[part(EXCLUSIVE, "renew_hold", "self.holds_lease()", "self.exclusive.is_enabled")],
    )
    .found_by(CHANGES),
    plant(
        "release-not-requested",
        "The program is not asked to stop for a hand-over.",
        &[part(EXCLUSIVE, "must_ask_for_release", "self.wants_to_hand_over() ||", "")],
    )
    .found_by(CHANGES),
    plant(
        "hold-of-earlier-term-kept",
        "The program is not asked to stop when the term of its lease has ended.",
        &[part(EXCLUSIVE, "must_ask_for_release", "|| !is_of_this_leadership", "")],
    )
    .found_by(CHANGES),
    plant(
        "release-without-transfer",
        "The transfer that has waited for a release is forgotten.",
        &[part(EXCLUSIVE, "continue_handover", "self.transfer(to).is_err()", "to.is_some()")],
    )
    .found_by(CHANGES),
    plant(
        "lease-reported-while-paused",
        "A leader that wants to hand over lets its program begin.",
        &[part(EXCLUSIVE, "may_report_lease", "!self.wants_to_hand_over() &&", "")],
    )
    .found_by(CHANGES),
    plant(
        "pause-ends-heartbeats",
        "A paused leader without a successor steps down while its program stops.",
        &[part("election/transfer.rs", "pause", "&& !self.bars_successor()", "")],
    )
    .found_by(CHANGES),
    plant(
        "raised-term-ends-heartbeats",
        "A leader whose term is raised does not campaign, so its program has no time to stop.",
        &[part("election/transfer.rs", "raise_term", "keeps_leading &&", "false &&")],
    )
    .found_by(CHANGES),
    plant(
        "inherited-lease-ignored",
        "A leader reports its lease before the inherited one has ended.",
        &[part(EXCLUSIVE, "may_report_lease", "&& self.now >= self.exclusive.inherited_until", "")],
    )
    .found_by(Finder::LeaseModel),
    plant(
        "inherited-lease-handed-on",
        "A leader hands over before the inherited lease has ended.",
        &[body(EXCLUSIVE, "bars_successor", "self.holds_lease()")],
    )
    .found_by(Finder::Changes { skip: 1847 }),
    plant(
        "plain-voter-ignored",
        "A new leader inherits nothing from a voter with plain leases.",
        &[part(EXCLUSIVE, "inherit_from_voters", "peer.lease_kind == LeaseKind::Plain", "false")],
    )
    .found_by(Finder::Scenario("one-voter-has-plain-leases")),
    plant(
        "plain-leader-forgotten",
        "A new leader inherits nothing from a leader with plain leases that has been upgraded since.",
        &[body(EXCLUSIVE, "note_leader", "")],
    )
    .found_by(Finder::Scenario("plain-leader-is-upgraded")),
    plant(
        "plain-supporter-ignored",
        "A candidate inherits nothing from a former leader that votes for it.",
        &[part("election/candidate.rs", "handle_vote_reply", "self.inherit_from_supporter(from.index);", "")],
    )
    .found_by(Finder::Scenario("plain-leader-becomes-witness")),
    plant(
        "longer-promise-ignored",
        "An inherited lease is as long as the node's own, although the others have longer timeouts.",
        &[body(EXCLUSIVE, "inherit_promise", "")],
    )
    .found_by(Finder::Scenario("plain-leader-with-long-timeouts")),
    plant(
        "inherited-lease-ignores-drift",
        "The wait for an inherited lease assumes that all clocks run at the same speed.",
        &[part(EXCLUSIVE, "inherit", "from + longest", "from + lease")],
    )
    .found_by(Finder::Scenario("plain-leader-with-slow-clock")),
    plant(
        "all-leases-taken-as-exclusive",
        "A node believes that every peer has exclusive leases.",
        &[body("secure/handshake.rs", "is_exclusive", "true")],
    )
    .found_by(CHANGES),
    plant(
        "exclusive-leases-not-announced",
        "A node does not say that it has exclusive leases, so its successors wait.",
        &[part(
            "secure/handshake.rs",
            "poll_handshake",
            "has_exclusive_leases: self.has_exclusive_leases",
            "has_exclusive_leases: false",
        )],
    )
    .found_by(CHANGES),
    plant(
        "exclusive-leases-announced-once",
        "A peer that had no place for a node never learns that it has exclusive leases.",
        &[part("secure/handshake.rs", "handle_request", "!source.knows_receiver", "false")],
    )
    .found_by(Finder::Scenario("visitor-hands-over")),
];
