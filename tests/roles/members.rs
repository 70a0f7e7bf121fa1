//! Adds and removes members of a running cluster of processes.

mod addresses;
mod one_cluster;
mod small_member;
mod waiting;
mod web;

use std::fs;

use symphony_test_support::until;
use symphony_tests::nodes::{IDS, NodeCluster};

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_grows_and_loses_a_dead_member_and_its_leader_stays() {
    let mut cluster = NodeCluster::running(PROGRAM).await;
    let leader = cluster.leader(&IDS).await;
    let [dead, follower] = [1, 2].map(|step| (leader.1 + step - 1) % 3 + 1);

    // Any member takes the command, and the new node knows only one of them.
    cluster.join(4, follower);
    let (address, url) = (format!("127.0.0.1:{}", cluster.port(4)), cluster.url(4));
    let members = cluster.ask(follower, &["member", "add", "4", &address, "--http", &url]);
    let line = members.lines().find(|line| line.trim_start().starts_with("4 ")).expect("a line for node 4");
    assert!(line.contains("voter") && line.contains(&address) && !line.contains("joins"), "{members}");
    assert_eq!(cluster.leader(&[1, 2, 3, 4]).await, leader, "the leader changed");

    assert_eq!(cluster.ask(follower, &["value", "set", "set-point 42"]), "");
    assert_eq!(cluster.ask(4, &["value", "get"]), "set-point 42\n");

    // Node 4 takes the place of a dead one. After that, two of three are a majority.
    cluster.process(dead).signal("KILL");
    let members = cluster.ask(4, &["member", "remove", &dead.to_string()]);
    assert_eq!(members.lines().count(), 4, "{members}");
    cluster.process(leader.1).stop();
    let rest = [follower, 4];
    let next = until("the next leader", async || {
        let next = cluster.leader(&rest).await;
        (next.0 > leader.0 && rest.contains(&next.1)).then_some(next)
    })
    .await;
    assert_eq!(cluster.ask(next.1, &["value", "get"]), "set-point 42\n");
    let told = || fs::read_to_string(cluster.path(&format!("value-{}", next.1))).ok();
    until("the value in the hook", async || told().filter(|value| value == "set-point 42")).await;
    for id in rest {
        cluster.process(id).stop();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_say_why_they_refuse_and_what_they_wait_for() {
    let mut cluster = NodeCluster::running(PROGRAM).await;
    let (_, leader) = cluster.leader(&IDS).await;
    for (command, reason) in [
        ("member remove 9".to_owned(), "9 is not a member"),
        ("member replace 8 4 127.0.0.1:9".into(), "8 is not a member"),
        ("member replace 2 3 127.0.0.1:9".into(), "give the new member the id 4"),
        (format!("member add 4 127.0.0.1:{}", cluster.port(2)), "node 2 has this address"),
        (format!("member add {leader} 127.0.0.1:9"), "stop it before you move it"),
        (format!("value set {}", "x".repeat(129)), "at most 128"),
        ("value set late --term 0".into(), ", not 0"),
    ] {
        let mut process = cluster.command(1, &command.split(' ').collect::<Vec<_>>());
        assert_eq!(process.wait(), Some(1), "{command}");
        assert!(process.log().contains(reason), "{command}: {}", process.log());
    }
    assert_eq!(cluster.ask(1, &["member", "ls"]).lines().count(), 4);
    assert_eq!(cluster.ask(1, &["value", "get"]), "\n");

    let adding = cluster.command(1, &["member", "add", "5", "127.0.0.1:9"]);
    until("the reason to wait", async || adding.log().find("waiting: node 5 gets its vote when it answers")).await;
    println!("{}", adding.log());

    // A node that has not been added logs the command that adds it, and can be stopped.
    cluster.join(4, 1);
    until("the advice", async || cluster.log(4).find("symphony member add 4 127.0.0.1:")).await;
    assert_eq!(cluster.get(4, "/readyz").await.unwrap().0, 503);
    cluster.process(4).stop();
}
