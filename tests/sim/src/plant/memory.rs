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
            part("node/receive.rs", "receive_from_stranger", "has_leader: true,", ""),
            part("secure/stranger.rs", "handle_stranger_reply", "&& !local.state.peers.is_full()", ""),
        ],
    )
    .found_by(Finder::Memory),
    plant(
        "old-machine-retires-cluster",
        "A machine of an earlier founding retires several voters, although it has no leader.",
        &[part(
            "secure/retirement.rs",
            "decide",
            "if node.has_only_vote",
            "if node.has_only_vote || remembers == Memory::OtherDevice",
        )],
    )
    .found_by(Finder::Memory),
    plant(
        "old-observer-retires-cluster",
        "A peer of an earlier founding is believed, although it has no vote.",
        &[body("secure/handshake.rs", "is_familiar", "true")],
    )
    .found_by(Finder::Memory),
    plant(
        "snapshot-retires",
        "A machine that has resumed from a snapshot retires, although it has forgotten no vote.",
        &[part("secure/retirement.rs", "decide", "Decision::NewIncarnation", "retire")],
    )
    .found_by(Finder::Memory),
    plant(
        "snapshot-unnoticed",
        "A machine that has resumed from a snapshot goes on with its used counters.",
        &[part("secure/retirement.rs", "from_request", "request.highest_counter > sent", "false")],
    )
    .found_by(Finder::Memory),
    plant(
        "snapshot-of-earlier-run-unnoticed",
        "A machine that has resumed from the snapshot of an earlier run does not ask the peers that refuse it.",
        &[part("secure/handshake.rs", "handle_request", "|| remembers.is_some()", "")],
    )
    .found_by(Finder::Memory),
    plant(
        "resets-forgotten",
        "A preferred node that keeps resetting gets the leadership back every time.",
        &[body("election/resets.rs", "wait", "Duration::ZERO")],
    )
    .found_by(Finder::Memory),
];
