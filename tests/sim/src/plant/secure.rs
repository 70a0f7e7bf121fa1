//! Mistakes in the authentication of datagrams.

use super::{Change, Finder, Plant, body, part, plant};

/// Only the reply to the latest handshake request counts.
const LATEST_REQUEST_ONLY: [Change; 2] = [
    body("secure/connection.rs", "record_request", "self.first_request = counter;"),
    body("secure/connection.rs", "has_requested", "counter != 0 && self.first_request == counter"),
];

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "window-before-tag",
        "A forged counter moves the replay window, so authentic datagrams are refused.",
        &[part(
            "secure.rs",
            "decrypt",
            "let settings = local.settings;",
            "if is_known { connection.received.insert(header.counter); } let settings = local.settings;",
        )],
    ),
    plant(
        "replays-accepted",
        "A datagram counts as often as it arrives.",
        &[body("secure/replay.rs", "is_new", "counter > 0")],
    ),
    plant(
        "receiver-not-authenticated",
        "The tag does not cover the receiver's boot.",
        &[part("secure/datagram.rs", "associated", "&receiver.boot.0.to_le_bytes()", "&[0; 4]")],
    ),
    plant(
        "cluster-not-authenticated",
        "The tag does not cover the cluster's id.",
        &[part("secure/datagram.rs", "associated", "&cluster.0", "&[0; 16]")],
    ),
    plant(
        "nonce-without-receiver",
        "Datagrams to two receivers have the same nonce.",
        &[part("secure/datagram.rs", "nonce", "&to.0.to_le_bytes()", "&[0; 2]")],
    ),
    plant(
        "counter-not-raised",
        "All datagrams have the same counter.",
        &[part("secure/connection.rs", "next_counter", "self.sent.checked_add(1)?", "self.sent.max(1)")],
    ),
    plant(
        "old-reply-accepted",
        "A reply to an earlier handshake request is accepted.",
        &[body("secure/connection.rs", "has_requested", "counter != 0")],
    ),
    plant(
        "request-believed",
        "An incarnation is accepted from a handshake request, which may be a replay.",
        &[part(
            "node/receive.rs",
            "receive_from_peer",
            "false",
            "self.election.set_incarnation(from, source.sender); self.note_lease_kind(from, source); false",
        )],
    ),
    plant(
        "earlier-incarnation-accepted",
        "An earlier incarnation of a peer replaces the known one.",
        &[part("secure/claim.rs", "check_claim", "claimed.boot <= known.boot", "claimed.boot.0 == 0")],
    )
    .found_by(Finder::Seeds { skip: 346 }),
    plant(
        "session-not-checked",
        "A message for another incarnation with the same boot is accepted.",
        &[part(
            "secure.rs",
            "is_for_session",
            "Kind::Message | Kind::Document => to_session == own && from_session == known.session",
            "Kind::Message | Kind::Document => true",
        )],
    )
    .found_by(Finder::Attack("old-state-with-old-messages")),
    plant(
        "outdated-node-continues",
        "A node that learns that its state is outdated does not retire.",
        &[body("secure/retirement.rs", "from_reply", "None")],
    )
    .found_by(Finder::Attack("copy-started-first")),
    plant(
        "messages-rate-limited",
        "The rate limit for handshakes applies to messages, too.",
        &[part(
            "secure/connection.rs",
            "check_rate",
            "has_own_session || self.looks_for_peer() || self.stranger_limit.allow(now)",
            "self.stranger_limit.allow(now)",
        )],
    ),
    plant(
        "copy-accepted",
        "Another device with the id of a peer replaces it.",
        &[part("secure/claim.rs", "check_claim", "known.is_known() && claimed.salt != known.salt", "false")],
    )
    .found_by(Finder::Attack("copy-without-answers")),
    plant(
        "latest-request-only",
        "A peer whose replies take longer than the interval of requests is never known.",
        &LATEST_REQUEST_ONLY,
    ),
    plant(
        "one-timer-for-all-requests",
        "Repeated requests of a near peer make a node restart its requests to all.",
        &[
            LATEST_REQUEST_ONLY[0],
            LATEST_REQUEST_ONLY[1],
            part(
                "secure/handshake.rs",
                "handle_request",
                "connection.look_for_peer(now, local.settings.timing.heartbeat_interval);",
                "let is_news = !connection.looks_for_peer(); \
             connection.look_for_peer(now, local.settings.timing.heartbeat_interval); \
             for other in self.connections.iter_mut().filter(|other| is_news && other.looks_for_peer()) { \
             other.look_for_peer(now, local.settings.timing.heartbeat_interval); }",
            ),
        ],
    )
    .found_by(Finder::Attack("repeated-request-of-near-peer")),
    plant(
        "newcomer-ignored",
        "A node that has looked for a peer for long does not ask it sooner when it appears.",
        &[
            part(
                "secure/handshake.rs",
                "poll_handshake",
                "source.is_request && connection.looks_for_peer()",
                "source.is_request && !connection.has_requested(counter)",
            ),
            part(
                "secure/connection.rs",
                "look_for_peer",
                "self.request_at = self.request_at.min(now + heartbeat_interval);",
                "if !self.looks_for_peer() { self.request_at = now + heartbeat_interval; }",
            ),
        ],
    ),
];
