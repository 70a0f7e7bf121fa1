//! The hook of the old leader hears `follower` before that of the new one hears `leader`.

use std::{fs, os::unix::fs::PermissionsExt as _};

use symphony_test_support::wait_until;
use symphony_tests::{
    nodes::{IDS, NodeCluster},
    symphony::Symphony,
};

use crate::PROGRAM;

pub(super) const TESTS: [(&str, fn()); 3] = [
    ("a planned successor waits for the old leader's hook", successor_waits),
    ("a lost lease ends the running hook with its children", lost_lease_ends_the_hook),
    ("one that cannot run is refused", unusable_hook_is_refused),
];

fn successor_waits() {
    // The demotion is slow, and the first steps of a follower are not.
    let cluster = start(
        "if [ $SYMPHONY_ROLE = leader ]; then touch led-$SYMPHONY_ID; echo $SYMPHONY_ID >> changes\n\
         elif [ -e led-$SYMPHONY_ID ]; then sleep 2; rm led-$SYMPHONY_ID; echo demoted >> changes; fi",
    );
    let old = first_leader(&cluster);
    let _ = cluster.ask(old, &["switchover"]);
    assert!(wait_until(|| changes(&cluster).len() >= 3));
    assert_eq!(changes(&cluster)[1], "demoted");
}

fn lost_lease_ends_the_hook() {
    let mut cluster = start(
        "if [ $SYMPHONY_ROLE = leader ]; then exec 9> lock; flock 9; (setsid sleep 300 &)\n\
         echo $SYMPHONY_ID >> changes; sleep 300\n\
         elif [ -s changes ] && flock -n lock true; then echo demoted >> changes; fi",
    );
    let old = first_leader(&cluster);
    IDS.into_iter().filter(|id| *id != old).for_each(|id| cluster.process(id).kill());
    assert!(wait_until(|| changes(&cluster).contains(&"demoted".to_owned())), "{}", cluster.log(old));
    assert!(!cluster.log(old).contains("ran too long"));
}

fn unusable_hook_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    for (script, mode, code) in [("#!/bin/sh\n", 0o755, 0), ("#!/bin/sh\n", 0o644, 78), ("#!/bin/sh\r\n", 0o755, 78)] {
        let hook = folder.path().join("hook");
        fs::write(&hook, script).unwrap();
        fs::set_permissions(&hook, fs::Permissions::from_mode(mode)).unwrap();
        let command = ["config", "check", "node", "--set", "node.hook=./hook"];
        assert_eq!(Symphony::start(PROGRAM, folder.path(), "check", command, &[]).wait(), Some(code), "{script:?}");
    }
}

fn start(script: &str) -> NodeCluster {
    let mut cluster = NodeCluster::new(PROGRAM);
    fs::write(cluster.path("hook"), format!("#!/bin/sh\n{script}\n")).unwrap();
    IDS.into_iter().for_each(|id| cluster.start(id));
    cluster
}

fn changes(cluster: &NodeCluster) -> Vec<String> {
    fs::read_to_string(cluster.path("changes")).unwrap_or_default().lines().map(str::to_owned).collect()
}

fn first_leader(cluster: &NodeCluster) -> u16 {
    assert!(wait_until(|| !changes(cluster).is_empty()));
    changes(cluster)[0].parse().unwrap()
}
