//! Members with IPv6 addresses, and a client in Python.

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
};

use libtest_mimic::Trial;
use symphony_test_support::until;
use symphony_tests::{
    machines::Machines,
    runtime::block_on,
    servers::{programs, trial, trial_at},
};

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial_at("::1", "members::ipv4_and_ipv6_members_elect_and_reach_each_other_over_http", &[], || {
            block_on(both_families());
        }),
        trial("members::the_python_program_of_the_manual_works_on_the_leader", &["python3"], || {
            block_on(python_client());
        }),
    ]
}

async fn both_families() {
    let mut machines = Machines::new(PROGRAM);
    machines.hosts = ["127.0.0.1", "[::1]", "localhost"];
    let _nodes: Vec<_> = (1..)
        .zip(machines.ports)
        .map(|(id, port)| {
            machines.start(id, &[&format!("node.listen=[::]:{port}"), &format!("node.operations=[::]:{port}")])
        })
        .collect();
    for id in 1..=3 {
        machines.ready(id).await;
    }
    until("all members over HTTP", async || {
        let report: serde_json::Value = serde_json::from_str(&machines.ask(1, "history --json")).unwrap();
        report["missing"].as_array().unwrap().is_empty().then_some(())
    })
    .await;
}

async fn python_client() {
    let page = include_str!("../../../docs/exec.md");
    let program = page.split_once("```python\n").unwrap().1.split_once("```").unwrap().0;
    assert!(program.lines().count() <= 10, "{program}");
    let machines = Machines::new(PROGRAM);
    let _node = machines.start(1, &["node.members=[]"]);
    let term = machines.ready(1).await.term;

    let mut python = programs::command("python3");
    python.args(["-c", program, &machines.url(1)]).env("no_proxy", "127.0.0.1").stdout(Stdio::piped());
    let mut python = python.spawn().unwrap();
    let mut line = String::new();
    let read = BufReader::new(python.stdout.take().unwrap()).read_line(&mut line);
    python.kill().unwrap();
    python.wait().unwrap();
    read.unwrap();
    let token: u64 = line.trim().strip_prefix("working with fencing token ").unwrap().parse().unwrap();
    assert!(token >= term);
}
