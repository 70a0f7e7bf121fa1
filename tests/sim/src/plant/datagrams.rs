//! Mistakes that only long datagrams or full documents show. The fuzz tests of the core must find them.

use super::{Finder, Plant, part, plant};

const FORGED: Finder = Finder::CoreTest("fuzz::forgeries_of_every_length_are_refused");
const NOISE: Finder = Finder::CoreTest("fuzz::sealed_noise_of_every_length_does_no_harm");
const DOCUMENTS: Finder = Finder::CoreTest("fuzz::documents_of_every_length_are_taken_if_they_fit");

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "long-datagram-panics",
        "A node panics at a datagram of 601 to 1,199 bytes.",
        &[part(
            "node/receive.rs",
            "receive",
            "self.advance(now);",
            "self.advance(now); assert!(!(601..1200).contains(&datagram.len()));",
        )],
    )
    .found_by(FORGED),
    plant(
        "candidate-panics-at-one-length",
        "A candidate panics at an authentic document of exactly 1,024 bytes.",
        &[part(
            "node/receive.rs",
            "receive_document",
            "let is_newer",
            "assert!(bytes.len() != 1024 || self.role() != crate::Role::Candidate); let is_newer",
        )],
    )
    .found_by(NOISE),
    plant(
        "limit-one-too-high",
        "A datagram may be one byte longer than the limit.",
        &[part("secure/datagram.rs", "read", "DATAGRAM_SIZE_MAX", "DATAGRAM_SIZE_MAX + 1")],
    )
    .found_by(NOISE),
    plant(
        "long-forgery-accepted",
        "The tag of a long datagram does not count.",
        &[part(
            "secure/datagram.rs",
            "decrypt",
            ".ok_or(DatagramError::Forged)",
            ".or((text.len() > 512).then_some(())).ok_or(DatagramError::Forged)",
        )],
    )
    .found_by(FORGED),
    plant(
        "surplus-member-dropped",
        "A node takes a document with one member too many, and leaves that member out.",
        &[part("document.rs", "members_for", "others.push(sender).ok()?", "others.push(sender).ok()")],
    )
    .found_by(DOCUMENTS),
];
