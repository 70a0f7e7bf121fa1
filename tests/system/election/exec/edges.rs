//! Stops, restarts and slow members: a program ends in peace, and the commands tell the truth.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    thread,
};

use serde_json::Value;
use symphony_test_support::wait_until;
use symphony_tests::{
    nodes::{IDS, NodeCluster},
    servers::{namespaces::FIRST_PROCESS, programs},
    symphony::Symphony,
};

use super::{
    Copies, WORK,
    watch::{QUICK_CHECK, status_with},
};
use crate::PROGRAM;

pub(super) const TESTS: [(&str, fn()); 5] = [
    ("a program gets its time to stop when all nodes stop at once", all_nodes_stop),
    ("a check notices a server that accepts no new connections", check_connects_anew),
    ("a switchover to the leader starts a program that has ended", switchover_restarts),
    ("a switchover to a slow successor succeeds", slow_switchover_succeeds),
    ("a removed leader hands over to reluctant nodes", removed_leader_hands_over),
];

pub(super) fn first_process_reaps() {
    let folder = tempfile::tempdir().unwrap();
    Symphony::start(PROGRAM, folder.path(), "key", ["key", "gen", "symphony-data/cluster.keys"], &[]).succeed();
    // Each check leaves an orphan, and notes whether the first one is gone from the table of processes.
    let check = "node.check=sleep 1 & echo $! >> orphans; test -e /proc/$(head -n 1 orphans) || touch reaped";
    let node = [PROGRAM, "node", "--listen", "127.0.0.1:0", "--set", "node.operations=127.0.0.1:0", "--set", check];
    let unshare = programs::path("unshare").display().to_string();
    let node =
        Symphony::start(&unshare, folder.path(), "node", [&FIRST_PROCESS[..], &node, &QUICK_CHECK].concat(), &[]);
    assert!(wait_until(|| folder.path().join("reaped").exists()), "{}", node.log());
}

fn all_nodes_stop() {
    // That is twice the lease.
    let prelude = "trap 'sleep 8; touch finished; exit' TERM";
    let mut copies = Copies::start(&["--set", "node.stop_timeout=10min"], prelude, WORK);
    let leader = copies.wait_for(|_| true).node;
    status_with(&copies, leader, |status| status["members"][usize::from(leader) - 1]["program"]["state"] == "running");
    IDS.into_iter().for_each(|id| copies.cluster.process(id).signal("TERM"));
    IDS.into_iter().for_each(|id| copies.cluster.process(id).succeed());
    assert!(copies.cluster.path("finished").exists(), "{}", copies.cluster.log(leader));
}

fn check_connects_anew() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let check = format!("node.check=http://{}/health", server.local_addr().unwrap());
    let command = [&["node", "--set", &check][..], &QUICK_CHECK].concat();
    let mut nodes = Copies { cluster: NodeCluster::new(PROGRAM).with_command(&command) };
    thread::spawn(move || {
        let (stream, _) = server.accept().unwrap();
        drop(server);
        for _ in BufReader::new(&stream).lines().map_while(Result::ok).filter(String::is_empty) {
            let _ = write!(&stream, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
        }
    });
    nodes.cluster.start(1);
    status_with(&nodes, 1, |status| status["members"][0]["check"]["state"] == "failing");
}

fn switchover_restarts() {
    let copies = Copies::start(&[], ":", &format!("[ -e stays ] || exit 0; {WORK}"));
    let old = copies.wait_for(|_| true);
    let member = usize::from(old.node) - 1;
    status_with(&copies, old.node, |status| status["members"][member]["program"]["state"] == "finished");
    fs::write(copies.cluster.path("stays"), "").unwrap();
    let (code, output) = copies.run(old.node, &["switchover", "--json", "--to", &old.node.to_string()]);
    assert_eq!(code, 0, "{output}");
    assert_eq!(serde_json::from_str::<Value>(&output).unwrap()["program"], "running");
    assert_eq!(copies.wait_for(|new| new.guard != old.guard).node, old.node);
}

fn slow_switchover_succeeds() {
    let prelude = "trap 'touch asked; until [ -e may-stop ]; do sleep 0.1; done; exit' TERM";
    // A hand-over may take the longest timeout, which outlasts the command's first request.
    let times = ["--set", "node.stop_timeout=10min", "--set", "node.election_timeout_max=60s"];
    let mut copies = Copies::start(&times, prelude, WORK);
    let old = copies.wait_for(|_| true).node;
    let to = old % 3 + 1;
    let mut switchover = copies.cluster.command(old, &["switchover", "--to", &to.to_string()]);
    assert!(wait_until(|| copies.cluster.path("asked").exists()), "{}", switchover.log());
    copies.cluster.process(to).signal("STOP");
    fs::write(copies.cluster.path("may-stop"), "").unwrap();
    assert!(wait_until(|| switchover.log().contains("waiting:")), "{}", switchover.log());
    copies.cluster.process(to).signal("CONT");
    switchover.succeed();
    assert_eq!(copies.wait_for(|new| new.node != old).node, to);
}

fn removed_leader_hands_over() {
    let command = [&["node", "--set", "node.check=! test -e sick-$SYMPHONY_ID"][..], &QUICK_CHECK].concat();
    let mut nodes = Copies { cluster: NodeCluster::new(PROGRAM).with_command(&command) };
    IDS.into_iter().for_each(|id| nodes.cluster.start(id));
    let status = status_with(&nodes, 1, |status| status["leader"]["accepts_writes"] == true);
    let old = u16::try_from(status["leader"]["id"].as_u64().unwrap()).unwrap();
    for id in IDS.into_iter().filter(|id| *id != old) {
        fs::write(nodes.cluster.path(&format!("sick-{id}")), "").unwrap();
        status_with(&nodes, id, |status| status["members"][usize::from(id) - 1]["check"]["state"] == "failing");
    }
    let (code, output) = nodes.run(old, &["member", "remove", &old.to_string()]);
    assert_eq!(code, 0, "{output}");
    let status = status_with(&nodes, old % 3 + 1, |status| {
        status["leader"]["id"].as_u64().is_some_and(|id| id != u64::from(old))
    });
    assert_eq!(status["leader"]["reason_code"], "stepped_down", "{status}");
}
