//! Clocks that start at zero, stand near their end, wrap, or step back.

use crate::common::{
    Cluster, HEARTBEAT, TICK, TIMEOUT_MAX, TIMEOUT_MIN, ms,
    peer::{MESSAGE, Peer, acquainted_host, host_with_peers},
    solo::{REQUEST, Solo},
};
use symphony_raft::{Alarm, Body, Boot, DATAGRAM_SIZE_MAX, Duration, Event, Instant, Output, Role, Verdict};

#[test]
fn durations_and_instants_saturate() {
    let second = Duration::from_secs(1);
    assert_eq!(Instant::from_secs(1) - Instant::from_secs(2), Duration::ZERO, "a deadline has passed");
    assert_eq!((Instant::MIN - second, Instant::MAX + second), (Instant::MIN, Instant::MAX));
    assert_eq!((Duration::ZERO - second, Duration::MAX + second), (Duration::ZERO, Duration::MAX));
    assert_eq!((Duration::MAX * 2, Duration::from_secs(u64::MAX)), (Duration::MAX, Duration::MAX));
    assert_eq!(core::time::Duration::from(Duration::from(core::time::Duration::MAX)).as_micros(), u64::MAX.into());
}

/// A wait must not be shortened, or a program would poll too early, again and again.
#[cfg(feature = "embassy-time")]
#[test]
fn times_of_embassy_are_converted_at_32768_ticks_a_second() {
    let ticks = |duration: Duration| embassy_time::Duration::from(duration).as_ticks();
    assert_eq!([ticks(TICK), ticks(ms(1)), ticks(ms(1000)), ticks(Duration::MAX)], [1, 33, 32_768, u64::MAX]);
    let instant = |ticks| Instant::from(embassy_time::Instant::from_ticks(ticks)).as_micros();
    assert_eq!([instant(0), instant(1), instant(32_768 * 86_400)], [0, 30, 86_400_000_000]);
}

/// A microcontroller counts from zero at every start, and the other members' clocks have nothing to do with its own.
#[test]
fn nodes_whose_clocks_start_at_zero_elect_a_leader_and_keep_it() {
    let mut cluster = Cluster::voters(3);
    cluster.run(Duration::from_secs(100));
    for id in 1..=3 {
        cluster.behind.insert(id, cluster.now - Instant::MIN);
        cluster.start(id);
        cluster.run(ms(20));
    }
    let leader = cluster.elect();
    let term = cluster.node(leader).term();
    cluster.run(Duration::from_secs(10));
    assert_eq!((cluster.lease_holders(), cluster.node(leader).term()), (vec![leader], term));
}

/// After 584,542 years, or with a broken clock.
#[test]
fn a_node_at_the_end_of_its_clock_does_not_panic() {
    let (mut host, mut two, now) = (acquainted_host(), Peer::new(2), Instant::MAX);
    let heartbeat = two.message(&host, 3, Body::Heartbeat { sent: now, echo: Some(now) });
    for message in [two.question(&host), heartbeat] {
        assert_eq!(host.node.handle_datagram(now, &mut message.clone()), Ok(()));
        for _ in 0..100 {
            if let Output::Save(state) = host.node.poll(now, &mut [0; DATAGRAM_SIZE_MAX]) {
                host.node.handle_saved(now, &state);
            }
        }
    }
    assert_eq!((host.node.leader(), host.node.lease(now)), (Some(two.id), None));
}

/// A program may read the clock in one place and use the time in another.
#[test]
fn a_small_step_back_changes_nothing() {
    let mut solo = Solo::leading(3);
    solo.answer(2, 0);
    solo.wait(100);
    let earlier = solo.now - ms(HEARTBEAT);
    assert_eq!(solo.election.lease(earlier), solo.lease());
    assert!(solo.election.peers(earlier).eq(solo.election.peers(solo.now)));

    let (mut cluster, leader) = Cluster::elected(3);
    cluster.run(Duration::from_secs(1));
    let host = cluster.hosts.get_mut(&leader).unwrap();
    let (lease, now) = (host.node.lease(host.now), host.now);
    host.now = now - ms(HEARTBEAT);
    host.poll();
    assert_eq!((host.node.lease(host.now), host.node.role()), (lease, Role::Leader));
    host.now = now - ms(HEARTBEAT) - TICK;
    assert_eq!(host.node.lease(host.now), None, "before it is polled");
    host.poll();
    assert_eq!((host.node.role(), host.node.leader()), (Role::Follower, None));
}

/// A 32-bit counter of milliseconds wraps after 49.7 days.
#[test]
fn a_leader_whose_clock_wraps_while_it_is_cut_off_loses_its_lease() {
    let (mut cluster, first) = Cluster::elected(3);
    cluster.run(Duration::from_secs(1));
    assert_eq!(cluster.lease_holders(), [first]);
    cluster.cut_off(first);
    cluster.behind.insert(first, cluster.now - Instant::from_millis(5));
    for _ in 0..300 {
        assert!(!cluster.lease_holders().contains(&first));
        cluster.run(ms(10));
    }
    assert_eq!(cluster.lease_holders().len(), 1, "another node leads");
    let events = &cluster.hosts[&first].events;
    assert!(events.contains(&Event::LeaseLost) && events.contains(&Event::Alarm(Alarm::ClockWentBack)), "{events:?}");

    cluster.heal();
    let second = cluster.elect();
    cluster.stop(second);
    cluster.run_until(|cluster| cluster.lease_holders().len() == 1);
    assert!(cluster.node(first).alarms().eq([Alarm::ClockWentBack]), "until the program restarts");
}

/// Nobody knows how much time has really passed, so a voter waits as long as after a restart. Limits and timers of the old
/// clock lie far in the future.
#[test]
fn a_voter_whose_clock_wraps_keeps_its_promise_and_then_votes_and_campaigns_again() {
    let (mut host, mut two, mut three) = host_with_peers();
    host.pass(TIMEOUT_MIN);
    let heartbeat = two.message(&host, 3, Body::Heartbeat { sent: host.now, echo: Some(host.now) });
    host.receive(&heartbeat).unwrap();
    for _ in 0..30 {
        let _ = host.receive(&two.request());
    }
    assert_eq!((host.node.leader(), host.saved.boot()), (Some(two.id), Boot(1)));

    host.now = Instant::from_millis(5);
    host.poll();
    assert_eq!((host.node.leader(), host.saved.boot()), (None, Boot(2)));
    assert!(host.wake_at <= host.now + ms(HEARTBEAT), "it looks for its peers");
    host.receive(&two.request()).unwrap();
    for (wait, verdict) in [(TIMEOUT_MIN - 1, Verdict::JustStarted), (1, Verdict::Granted)] {
        host.pass(wait);
        let request = three.message(&host, 4, REQUEST);
        host.receive(&request).unwrap();
        let reply = three.take_latest(&mut host, MESSAGE).message().body;
        assert_eq!(reply, Body::RequestVoteReply { verdict, sent: host.now });
    }
    for _ in 0..2 * TIMEOUT_MAX {
        host.pass(1);
    }
    assert_eq!(host.node.role(), Role::PreCandidate);
}
