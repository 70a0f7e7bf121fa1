//! Mistakes that show only when a node has lost a part of its memory.

use super::{Finder, Plant, body, part, plant};

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "lone-leader-refuses-strangers",
        "A first node without its state elects itself, and then refuses the members that have joined it.",
        &[body("secure/stranger.rs", "ask_stranger", "")],
    )
    .found_by(Finder::Memory),
    plant(
        "boots-not-skipped",
        "The backup of a node from when it had the only vote passes for a restart.",
        &[body("node/receive.rs", "must_skip_boots_for", "false")],
    )
    .found_by(Finder::Memory),
    plant(
        "former-member-retires-survivor",
        "A node retires as soon as a stranger remembers it.",
        &[
            part("secure/stranger.rs", "decrypt_from_stranger", "leads ||", "true ||"),
            part(
                "secure/stranger.rs",
                "handle_stranger_reply",
                "has_lease && leads && has_forgotten_stranger",
                "reply.known.is_known()",
            ),
        ],
    )
    .found_by(Finder::Memory),
    plant(
        "snapshot-unnoticed",
        "A machine that has resumed from a snapshot goes on with its used counters.",
        &[part("secure/handshake.rs", "handle_request", "request.highest_counter > connection.sent", "false")],
    )
    .found_by(Finder::Memory),
    plant(
        "snapshot-of-earlier-run-unnoticed",
        "A machine that has resumed from the snapshot of an earlier run does not ask the peers that refuse it.",
        &[part("secure/handshake.rs", "handle_request", "|| !own_claim.is_accepted()", "")],
    )
    .found_by(Finder::Memory),
    plant(
        "resets-forgotten",
        "A preferred node that keeps resetting gets the leadership back every time.",
        &[body("election/resets.rs", "wait", "Duration::ZERO")],
    )
    .found_by(Finder::Memory),
];
