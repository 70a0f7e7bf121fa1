//! Mistakes in the choice of a successor, and in handing over to it while the value is written.

use super::{CHANGES, Finder, Plant, body, part, plant};

const SUCCESSION: &str = "election/succession.rs";

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "successors-not-ranked",
        "Followers wait for a random time when the leader falls silent.",
        &[body(SUCCESSION, "ranked_timeout", "self.draw_election_timeout()")],
    )
    .found_by(Finder::Scenario("failover")),
    plant(
        "refused-successor-waits",
        "A successor asks again only a heartbeat interval after a voter has refused.",
        &[body(SUCCESSION, "ask_again_after_protection", "")],
    )
    .found_by(Finder::Scenario("failover-with-late-heartbeat")),
    plant(
        "reluctant-node-goes-first",
        "A reluctant node campaigns like the others.",
        &[body(SUCCESSION, "must_let_others_go_first", "false")],
    )
    .found_by(CHANGES),
    plant(
        "reluctant-leader-stays",
        "A reluctant leader does not hand over.",
        &[part("election/transfer.rs", "prefer_better_leader", "is_reluctant ||", "")],
    )
    .found_by(CHANGES),
    plant(
        "write-defeats-hand-over",
        "A leader finds no successor just after a write.",
        &[part(
            "election/transfer.rs",
            "best_successor",
            "|| self.has_kept_up(peer, self.settings.timing.election_timeout_min)",
            "",
        )],
    )
    .found_by(CHANGES),
    plant(
        "successor-without-document",
        "A successor is told to campaign before it has the latest document.",
        &[part("election/outgoing.rs", "build", "!peer.has_document", "false")],
    )
    .found_by(CHANGES),
];
