//! `node.floating` in network namespaces. The tests are in `tests/floating/check.py`.

use libtest_mimic::Trial;
use symphony_tests::servers::{namespaces, programs};

use crate::PROGRAM;

const PROGRAMS: [&str; 3] = ["python3", "ip", "setpriv"];

const TESTS: [(&str, &str); 13] = [
    ("faults", "an address is never on two hosts, through kills, freezes, cuts and switchovers"),
    ("announcements", "the leader announces its addresses several times, and again after a change"),
    ("series", "a host that is reconfigured has the routes of its twin, and the address stays reachable"),
    ("series_on_loopback", "with the address only on lo, a host also loses its old routes as its twin does"),
    ("busy_host", "changes among thousands of other addresses cause no failover"),
    ("dead_network", "a holder hands over if only another node reaches the neighbours"),
    ("duplicates", "an address that a member has is not added, and one that a stranger has raises an alarm"),
    ("other_settings", "a voter without the addresses raises an alarm, and gets no switchover"),
    ("program", "the addresses come before the program, and go after it"),
    ("web_nodes", "the addresses follow the leader of the web nodes"),
    ("link_down", "a node whose link is down hands over, and says why"),
    ("foreign_address", "an address that somebody else has configured stays"),
    ("missing_rights", "a node without rights hands over, and the check of its configuration fails"),
];

pub(crate) fn trials() -> Vec<Trial> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/floating/check.py");
    let trial = |(test, name)| {
        namespaces::trial(&format!("floating: {name}"), &PROGRAMS, move || {
            let output = programs::command("python3").args(["-B", script, PROGRAM, test]).output().unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        })
    };
    TESTS.map(trial).into()
}
