//! Mistakes that only authentic traffic shows: replays, earlier runs and broken promises. The fuzz tests of the core
//! must find them.

use super::{Change, Finder, Plant, part, plant};

const fn fuzzed(name: &'static str, mistake: &'static str, changes: &'static [Change]) -> Plant {
    plant(name, mistake, changes)
        .found_by(Finder::CoreTest("fuzz::authentic_traffic_counts_once_and_breaks_no_promise"))
}

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    fuzzed(
        "only-messages-count-once",
        "Documents and handshakes count as often as they arrive.",
        &[part(
            "secure.rs",
            "decrypt",
            "is_known && !connection",
            "is_known && header.kind == Kind::Message && !connection",
        )],
    ),
    fuzzed(
        "capacity-kept",
        "The capacity of a peer outlasts its restart.",
        &[part("secure/handshake.rs", "handle_reply", "connection.capacity = Capacity::UNKNOWN;", "")],
    ),
    fuzzed(
        "capacity-of-any-run",
        "A capacity counts whichever run of the peer has declared it.",
        &[part("secure/handshake.rs", "handle_request", "source.sender == peer.incarnation &&", "")],
    ),
    fuzzed(
        "vote-within-promise",
        "A node votes in its present term although it has promised a leader not to.",
        &[part("election/follower.rs", "handle_request_vote", "&& !self.protects_leader(released_term)", "")],
    ),
    fuzzed(
        "window-reset-by-any-reply",
        "Every handshake reply empties the replay window.",
        &[part(
            "secure/handshake.rs",
            "handle_reply",
            "connection.peer_found();",
            "connection.peer_found(); connection.received = replay::Window::starting_with(source.counter);",
        )],
    ),
    fuzzed(
        "window-kept",
        "The replay window of a peer outlasts its restart, so the new run is not heard.",
        &[part(
            "secure/handshake.rs",
            "handle_reply",
            "connection.received = replay::Window::starting_with(source.counter);",
            "connection.received.insert(source.counter);",
        )],
    ),
    fuzzed(
        "recorded-request-fresh",
        "A request of the known run of a peer is fresh, although it may be a recording.",
        &[part("node/receive.rs", "receive_from_peer", "false", "source.sender == peer.incarnation")],
    ),
    fuzzed(
        "lease-kind-kept",
        "A peer counts as exclusive if any of its runs was.",
        &[part(
            "secure/handshake.rs",
            "is_exclusive",
            "connection.exclusive_session == incarnation.session",
            "connection.exclusive_session.0 != 0",
        )],
    ),
    plant(
        "visitor-outlasts-its-visit",
        "A visitor that becomes a peer gets two datagrams with one nonce.",
        &[part("secure.rs", "update", "self.end_visit(peer.id);", "")],
    )
    // Random traffic finds it too rarely.
    .found_by(Finder::CoreTest("datagrams::a_visitor_that_becomes_a_peer_gets_no_counter_twice")),
    fuzzed(
        "vote-within-earlier-promise",
        "A node that has heard no leader yet votes within the longer promise of an earlier run.",
        &[part("election.rs", "protects_leader", "return is_bound", "return false")],
    ),
    fuzzed(
        "any-peer-releases",
        "A node campaigns at the request of a peer that is not its leader.",
        &[part("election/follower.rs", "handle_timeout_now", "&& self.leader == Some(from.member.id)", "")],
    ),
];
