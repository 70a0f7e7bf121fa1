//! Mistakes in the reading of reports, in the end of the work, and after a successor has fallen silent. The fuzz tests of
//! supervised nodes must find them.

use super::{Finder, Plant, body, part, plant};

const CLUSTER: Finder = Finder::CoreTest("fuzz::supervised::one_node_works_at_a_time_and_hand_overs_are_final");
const EVERY_REPORT: Finder = Finder::CoreTest("fuzz::supervised::no_report_does_harm");

const REPORT: &str = "supervisor/redundancy/report.rs";
const TRANSFER: &str = "election/transfer.rs";

/// All of them.
pub(super) const PLANTS: &[Plant] = &[
    plant(
        "unknown-finding-panics",
        "A node panics at a finding of a later release.",
        &[part(REPORT, "finding", "_ => return None,", "0 => return None, _ => unreachable!(),")],
    )
    .found_by(CLUSTER),
    plant(
        "one-report-panics",
        "A node panics at one of the 16,384 reports.",
        &[part(REPORT, "finding", "let kind =", "assert!(self.0 != 0x2b67); let kind =")],
    )
    .found_by(EVERY_REPORT),
    plant(
        "report-of-former-member-panics",
        "A node panics at a report that names no member of its document.",
        &[part(REPORT, "finding", "?;", ".unwrap();")],
    )
    .found_by(CLUSTER),
    plant(
        "silent-successor-forgotten",
        "A leader whose successor is silent goes back to work in the same term.",
        &[body(TRANSFER, "handle_transfer_timeout", "self.leadership_mut().unwrap().successor = None;")],
    )
    .found_by(CLUSTER),
    plant(
        "silent-successor-replaced",
        "A leader whose successor is silent names another in the same term.",
        &[part(
            TRANSFER,
            "handle_transfer_timeout",
            "let own_term =",
            "self.leadership_mut().unwrap().successor = None; if self.transfer(None).is_ok() { return; } let own_term =",
        )],
    )
    .found_by(CLUSTER),
    plant(
        "next-term-released",
        "A leader whose successor is silent also releases the term in which that may lead.",
        &[part(TRANSFER, "handle_transfer_timeout", "Some(own_term)", "Some(Term(own_term.0 + 1))")],
    )
    .found_by(CLUSTER),
    plant(
        "write-after-timeout-now",
        "A leader changes the document while it waits for its successor.",
        &[part("election/document.rs", "propose", "return Err(ChangeError::HandingOver { to });", "")],
    )
    .found_by(CLUSTER),
    plant(
        "release-before-output-is-off",
        "A supervisor releases the lease while a timer still drives the output.",
        &[part("supervisor.rs", "release_lease", "now < deadline.until()", "false")],
    )
    .found_by(CLUSTER),
];
