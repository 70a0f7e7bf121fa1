//! Programs change their members, addresses and keys without the command `symphony`.

use std::{env, fs};

use symphony_adapters::{
    driver::DriverError,
    keys::{self, RotationStep},
};
use symphony_raft::{Alarm, Member, MemberError, NodeId, Retirement};
use symphony_test_support::{in_time, until};
use tokio::task::{JoinSet, LocalSet};

use crate::cluster::{Cluster, Fault, SPARE, TIMEOUT};

/// `SEEDS=24` runs every combination of choices.
#[tokio::test]
async fn the_work_goes_on_through_a_failure_an_erase_a_replacement_a_new_key_and_a_death() {
    let local = LocalSet::new();
    let mut stories = JoinSet::new();
    for seed in 0..env::var("SEEDS").map_or(4, |seeds| seeds.parse().unwrap()) {
        let task = stories.spawn_local_on(story(seed), &local);
        println!("task {} has seed {seed}", task.id());
    }
    while let Some(result) = local.run_until(stories.join_next()).await {
        result.unwrap();
    }
}

#[tokio::test]
async fn a_member_is_added_and_the_leader_is_removed() {
    let mut cluster = Cluster::new(1, TIMEOUT).await;
    let address = cluster.new_address();
    start_spare(&mut cluster, &address).await;

    let leader = cluster.drivers[&1].commander();
    let result = leader.add_member(Member::voter(SPARE), "localhost").await;
    assert!(matches!(result, Err(DriverError::Address(NodeId(SPARE)))), "{result:?}");
    leader.add_member(Member::voter(SPARE), &address).await.unwrap();
    assert_eq!(cluster.status(1).members, [1, SPARE].map(Member::voter));

    until("the removal", async || {
        let leader = cluster.drivers[&cluster.worker().await].commander();
        is_done(leader.remove_member(NodeId(1)).await)
    })
    .await;
    until("the successor", async || cluster.worker().await == SPARE).await;
    assert_eq!(cluster.status(SPARE).members, [Member::voter(SPARE)]);
}

#[tokio::test]
async fn a_changed_address_raises_an_alarm_until_the_members_are_given_it() {
    let mut cluster = Cluster::new(3, TIMEOUT / 5).await;
    let address = cluster.new_address();
    cluster.kill(3).await;
    cluster.addresses.insert(3, address.clone());
    cluster.start(3).await;

    let alarms = || [1, 2].map(|id| cluster.status(id).alarms).concat();
    until("the alarm", async || alarms().contains(&Alarm::AddressChanged { node: NodeId(3) })).await;
    for driver in cluster.drivers.values() {
        is_done(driver.commander().add_member(Member::voter(3), &address).await);
    }
    until("its end", async || alarms().is_empty() && cluster.status(3).leader.is_some()).await;
}

async fn story(seed: u16) {
    // The factor has no divisor in common with 24, and lets the first four seeds both erase and kill a leader.
    let mut choices = seed * 7;
    let mut choose = |count: u16| {
        let choice = choices % count;
        choices /= count;
        choice
    };

    let mut cluster = Cluster::new(3, TIMEOUT).await;
    let failing = cluster.worker().await;
    cluster.oracle().faults.insert(failing, if choose(2) == 0 { Fault::Error } else { Fault::Panic });
    let successor = cluster.worker().await;
    cluster.oracle().faults.clear();

    let keeps_address = choose(2) == 0;
    let distance = choose(2);
    let erased = (successor + choose(3)) % 3 + 1;
    erase(&mut cluster, erased).await;

    let old_address = cluster.addresses.remove(&erased).unwrap();
    let address = if keeps_address { old_address } else { cluster.new_address() };
    replace(&mut cluster, erased, &address).await;
    change_key(&mut cluster).await;

    cluster.kill((erased + distance) % 3 + 1).await;
    let worker = cluster.worker().await;
    // Work after this lease needs the vote of the spare.
    let lease = cluster.status(worker).lease;
    until("a whole lease", async || lease.is_none_or(|lease| lease.remaining().is_none())).await;
    cluster.worker().await;

    let gap = cluster.oracle().gap;
    println!("seed {seed}: no work for {gap:?}");
    assert!(gap < 6 * TIMEOUT);
}

async fn erase(cluster: &mut Cluster, id: u16) {
    cluster.kill(id).await;
    fs::remove_file(cluster.file(id)).unwrap();
    cluster.start(id).await;

    let of_task = in_time(cluster.calls.remove(&id).unwrap()).await.unwrap().unwrap();
    let of_plain_call = in_time(cluster.drivers[&id].while_leading(async |_| {})).await.unwrap().unwrap_err();
    for error in [of_task, of_plain_call] {
        assert!(matches!(error, DriverError::Retired(Retirement::IdTaken { .. })), "{error}");
    }
    cluster.kill(id).await;
}

async fn replace(cluster: &mut Cluster, old: u16, address: &str) {
    start_spare(cluster, address).await;
    until("the replacement", async || {
        let mut is_replaced = false;
        for driver in cluster.drivers.values() {
            is_replaced |= is_done(driver.commander().replace_member(NodeId(old), Member::voter(SPARE), address).await);
        }
        is_replaced
    })
    .await;

    let mut members = cluster.status(cluster.worker().await).members;
    members.sort_by_key(|member| member.id);
    assert!(members.into_iter().eq(cluster.drivers.keys().copied().map(Member::voter)));
}

async fn change_key(cluster: &mut Cluster) {
    let file = cluster.file("keys");
    for step in [RotationStep::Add { from: None }, RotationStep::Switch, RotationStep::Drop] {
        keys::rotate(&file, &step).unwrap();
        for driver in cluster.drivers.values() {
            driver.commander().set_keys(keys::load(&file).unwrap()).await.unwrap();
            cluster.worker().await;
        }
    }

    // After a restart, the spare knows only the new key.
    cluster.kill(SPARE).await;
    cluster.start(SPARE).await;
    until("a leader with the new key", async || cluster.status(SPARE).leader.is_some()).await;
}

async fn start_spare(cluster: &mut Cluster, address: &str) {
    cluster.addresses.insert(SPARE, address.to_owned());
    cluster.join = true;
    cluster.start(SPARE).await;
}

/// Returns whether a node has made a change. It may refuse only because it does not lead.
fn is_done(result: Result<(), DriverError>) -> bool {
    assert!(matches!(result, Ok(()) | Err(DriverError::Member(MemberError::NotLeader))), "{result:?}");
    result.is_ok()
}
