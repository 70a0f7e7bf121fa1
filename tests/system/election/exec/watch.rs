//! The job is watched: it moves away from failures, and the commands report on it.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    process::{Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use serde_json::Value;
use symphony_test_support::wait_until;
use symphony_tests::nodes::{IDS, NodeCluster};

use super::{Copies, WORK};
use crate::PROGRAM;

pub(super) const TESTS: [(&str, fn()); 8] = [
    ("a switchover waits for a program that takes longer than a lease to stop", switchover_waits),
    ("a failing program reaches the one good node, and a repaired node again", failure_finds_the_good_node),
    ("a program that hangs moves, if only its node checks it", || hanging_program_moves("program")),
    ("a program that hangs moves, if all nodes check it", || hanging_program_moves("node")),
    ("an unhealthy node hands over to the healthy one", unhealthy_node_hands_over),
    ("a check can be a URL", check_can_be_a_url),
    ("a full log blocks no failover", full_log_blocks_nothing),
    ("the status knows that the leader is dead", status_knows_of_a_dead_leader),
];

pub(super) const QUICK_CHECK: [&str; 4] = ["--set", "node.check_interval=100ms", "--set", "node.check_timeout=60s"];

fn switchover_waits() {
    let prelude = "trap 'until [ -e may-stop ]; do sleep 0.1; done; touch finished; exit' TERM";
    let copies = Copies::start(&["--set", "node.stop_timeout=10min"], prelude, WORK);
    let old = copies.wait_for(|_| true);
    let to = old.node % 3 + 1;
    let mut switchover = copies.cluster.command(to, &["switchover", "--json", "--to", &to.to_string()]);
    // It says so when its first request has run out of time.
    assert!(wait_until(|| switchover.log().contains("waiting:")), "{}", switchover.log());
    fs::write(copies.cluster.path("may-stop"), "").unwrap();
    switchover.succeed();
    let done: Value = serde_json::from_str(&switchover.output()).unwrap();
    assert!(done["program"] == "running" && done["stop_ms"].as_u64() > Some(30_000), "{done}");
    assert!(copies.cluster.path("finished").exists());
    assert_eq!(copies.wait_for(|new| new.term > old.term).node, to);
}

fn failure_finds_the_good_node() {
    assert!(wait_until(failures_go_round), "members keep answering too late");

    // With a check, the program counts as started only when it passes, however long it takes to fail.
    let check = ["--set", "node.check=test -e good-$SYMPHONY_ID", "--set", "node.check_scope=program"];
    let copies = Copies::start(&[&QUICK_CHECK[..], &check].concat(), ":", &failing_work());
    copies.wait_for(|_| true);
    fs::write(copies.cluster.path("good-3"), "").unwrap();
    let is_tried = wait_until(|| {
        status_with(&copies, 3, |status| status["members"][2]["program"]["state"] == "running");
        let (code, output) = copies.run(3, &["switchover", "--to", "1"]);
        assert_eq!(code, 1, "{output}");
        // If node 1 answers too late, it does not get the leadership.
        let has_taken_over = output.contains("node 1 took over") || output.contains("node 1 was elected, but");
        assert!(!has_taken_over || output.contains("exit status: 3"), "{output}");
        has_taken_over
    });
    assert!(is_tried, "{}", copies.cluster.log(3));

    fs::write(copies.cluster.path("good-1"), "").unwrap();
    assert!(wait_until(|| copies.run(3, &["switchover", "--to", "1"]).0 == 0));
    assert_eq!(copies.wait_for(|_| true).node, 1);
    let history: Value = serde_json::from_str(&copies.run(2, &["history", "--json"]).1).unwrap();
    let events = history["events"].as_array().unwrap();
    assert!(events.iter().any(|event| event["node"] == 1 && event["kind"] == "program_failed"), "{history}");
}

fn failing_work() -> String {
    format!("[ -e good-$SYMPHONY_ID ] || exit 3; {WORK}")
}

/// Asserts that a program that fails everywhere visits the nodes in turn. Returns false if a leader has had to choose its
/// successor without the answer of a member.
fn failures_go_round() -> bool {
    let copies = Copies::start(&["--set", "log.filter=info,symphony_cluster::operate=debug"], ":", &failing_work());
    let starts = || fs::read_to_string(copies.cluster.path("starts")).unwrap_or_default();
    let first_nodes = |count| starts().lines().take(count).map(|line| line[..1].parse().unwrap()).collect::<Vec<u16>>();
    assert!(wait_until(|| first_nodes(6).len() == 6), "{}", starts());

    let order = first_nodes(6);
    let goes_round = IDS.iter().all(|id| order[..3].contains(id)) && order[..3] == order[3..];
    let lacked_an_answer = IDS.iter().any(|id| copies.cluster.log(*id).contains("has not answered in time"));
    assert!(goes_round || lacked_an_answer, "{order:?}");
    goes_round
}

fn hanging_program_moves(scope: &str) {
    let scope = format!("node.check_scope={scope}");
    let flags = [&QUICK_CHECK[..], &["--set", &scope, "--set", "node.check=test -e works-$SYMPHONY_ID"]].concat();
    let copies = Copies::start(&flags, "trap 'rm -f works-$SYMPHONY_ID; exit' TERM; touch works-$SYMPHONY_ID", WORK);
    let old = copies.wait_for(|_| true);
    assert!(wait_until(|| copies.run(old.node, &["status"]).0 == 0));
    fs::remove_file(copies.cluster.path(&format!("works-{}", old.node))).unwrap();
    let new = copies.wait_for(|new| new.guard != old.guard);
    assert_ne!(new.node, old.node);
    assert!(wait_until(|| copies.run(new.node, &["status"]).0 == 0));
    let (code, output) = copies.run(new.node, &["switchover"]);
    assert_eq!(code, 0, "{output}");
    copies.wait_for(|next| next.node != new.node);
}

fn unhealthy_node_hands_over() {
    let command = [&["node", "--set", "node.check=! test -e sick-$SYMPHONY_ID"][..], &QUICK_CHECK].concat();
    let mut nodes = Copies { cluster: NodeCluster::new(PROGRAM).with_command(&command) };
    IDS.into_iter().for_each(|id| nodes.cluster.start(id));
    let old = leader(&status_with(&nodes, 1, |status| status["leader"]["accepts_writes"] == true)).unwrap();
    let (sick, healthy) = (old % 3 + 1, (old + 1) % 3 + 1);
    fs::write(nodes.cluster.path(&format!("sick-{sick}")), "").unwrap();
    status_with(&nodes, 1, |status| status["members"][usize::from(sick) - 1]["check"]["state"] == "failing");
    assert_eq!(nodes.run(1, &["switchover", "--to", &sick.to_string()]).0, 1);

    fs::write(nodes.cluster.path(&format!("sick-{old}")), "").unwrap();
    status_with(&nodes, 1, |status| leader(status) == Some(healthy) && status["leader"]["end_code"] == "unhealthy");
    // An unhealthy leader is better than none.
    nodes.cluster.process(healthy).kill();
    assert!(wait_until(|| nodes.run(old, &["status"]).0 == 4));
}

fn check_can_be_a_url() {
    let (server, is_well) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(AtomicBool::new(true)));
    let check = format!("node.check=http://{}/health", server.local_addr().unwrap());
    let answer = Arc::clone(&is_well);
    thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            let code = if answer.load(Ordering::Relaxed) { 200 } else { 500 };
            let _ = write!(stream, "HTTP/1.1 {code} X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
        }
    });
    let command = [&["node", "--set", &check][..], &QUICK_CHECK].concat();
    let mut nodes = Copies { cluster: NodeCluster::new(PROGRAM).with_command(&command) };
    nodes.cluster.start(1);
    for (value, state) in [(true, "passing"), (false, "failing"), (true, "passing")] {
        is_well.store(value, Ordering::Relaxed);
        status_with(&nodes, 1, |status| status["members"][0]["check"]["state"] == state);
    }
}

fn full_log_blocks_nothing() {
    // The program fills the pipe that it shares with its node, and nobody reads it.
    let program = "echo >> starts; timeout 1 cat /dev/zero >&2; exit 1";
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &[&str]| {
        let mut command = Command::new(PROGRAM);
        command.current_dir(folder.path()).args(arguments).stdout(Stdio::null()).stderr(Stdio::piped());
        command.spawn().unwrap()
    };
    assert!(run(&["key", "gen", "symphony-data/cluster.keys"]).wait().unwrap().success());
    let mut node =
        run(&["exec", "--listen", "127.0.0.1:0", "--set", "node.operations=127.0.0.1:0", "--", "sh", "-c", program]);
    let has_restarted = wait_until(|| fs::read(folder.path().join("starts")).is_ok_and(|all| all.len() >= 3));
    Command::new("sh").args(["-c", &format!("kill {}", node.id())]).status().unwrap();
    let has_ended = wait_until(|| node.try_wait().unwrap().is_some());
    node.kill().unwrap();
    assert!(has_restarted && has_ended && node.wait().unwrap().success());
}

fn status_knows_of_a_dead_leader() {
    let mut copies = Copies::start(&[], ":", WORK);
    let old = copies.wait_for(|_| true).node;
    let other = old % 3 + 1;
    status_with(&copies, other, |status| leader(status) == Some(old));
    copies.cluster.process(old).kill();
    let status = status_with(&copies, other, |_| true);
    assert_ne!(leader(&status), Some(old), "{status}");
}

fn leader(status: &Value) -> Option<u16> {
    status["leader"]["id"].as_u64()?.try_into().ok()
}

pub(super) fn status_with(copies: &Copies, id: u16, is_wanted: impl Fn(&Value) -> bool) -> Value {
    let mut status = Value::Null;
    let is_found = wait_until(|| {
        status = serde_json::from_str(&copies.run(id, &["status", "--json"]).1).unwrap_or_default();
        status.is_object() && is_wanted(&status)
    });
    assert!(is_found, "{status}\n{}", copies.cluster.log(id));
    status
}
