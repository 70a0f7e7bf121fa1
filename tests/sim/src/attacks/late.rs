//! Attacks with late datagrams: requests that were never delivered, and replies that take longer than a heartbeat
//! interval.

use symphony_raft::{Duration, Member, Timing, secure::Kind};

use super::{
    AttackResult, TIMEOUT_US, elect, elected, expect, expect_no_violation, expect_same, is_request, kind, leadership,
    recorded,
};
use crate::{attacker::Attacker, clock::RATE_TRUE_PPM, network::Datagram, plan::Plan, world::World};

/// Delivers the pre-vote requests that a follower sent while it was cut off, one by one, when the lease depends on that
/// follower alone. Each has an old timestamp of its clock.
pub(super) fn late_pre_votes() -> AttackResult {
    let (mut world, leader) = elected()?;
    let [follower, other] = [0, 1].map(|index| world.others(leader)[index]);
    world.cut_off(follower);
    let known = recorded(&world).len();
    world.run(TIMEOUT_US * 5);
    let is_late = |sent: &Datagram| (sent.from, sent.to, kind(sent)) == (follower, leader, Some(Kind::Message));
    let late: Vec<_> = recorded(&world).into_iter().skip(known).filter(is_late).collect();
    expect(late.len() >= 8, "there are too few requests")?;
    world.network.repair();
    elect(&mut world)?;
    world.crash(other);
    world.run(TIMEOUT_US);
    let before = leadership(&world, leader);
    for request in late {
        world.inject(Datagram { injected: true, ..request });
        // Less than a heartbeat interval.
        let is_lost = world.run_until(40_000, |world| !world.has_lease(leader));
        expect(!is_lost, "the leader has lost its lease")?;
    }
    expect_same(&mut world, before)
}

/// Repeats the first handshake request of a near peer 40 times a second while a distant one restarts, whose replies
/// take longer than a heartbeat interval.
pub(super) fn repeated_request_of_near_peer() -> AttackResult {
    let timing = Timing {
        heartbeat_interval: Duration::from_millis(50),
        election_timeout_min: Duration::from_millis(300),
        election_timeout_max: Duration::from_millis(600),
        ..Timing::LOCAL
    };
    let [node, near, distant] = [0, 1, 2];
    let plan = Plan::calm(1, &[1, 2, 3].map(Member::voter), timing);
    let mut world = World::new(Plan { distances_us: vec![(0, 0), (0, 0), (40_000, 40_000)], ..plan }, false);
    world.attacker = Some(Attacker::new(1, &[], TIMEOUT_US));
    elect(&mut world)?;
    world.restart(near, 10);
    world.run(TIMEOUT_US * 4);
    let is_from_near = |sent: &Datagram| (sent.from, sent.to) == (near, node) && is_request(sent);
    let request = recorded(&world).into_iter().find(is_from_near).ok_or("the near peer has sent no request")?;
    world.restart(distant, 10);
    for _ in 0..400 {
        world.inject(Datagram { injected: true, ..request.clone() });
        world.run(25_000);
    }
    expect(world.is_known(node, distant) && world.is_known(distant, node), "the distant peer is not known")?;
    elect(&mut world).map(|_| ())
}

/// Cuts off a leader whose clock is as slow as the configuration allows, while those of the others are as fast. Its
/// lease must have ended when another node is elected.
pub(super) fn slow_leader_cut_off() -> AttackResult {
    let drift_percent = 10_u8;
    let timing = Timing { clock_drift_max_percent: drift_percent, ..Timing::LOCAL };
    let drift_ppm = RATE_TRUE_PPM / 100 * u64::from(drift_percent);
    let [slow, fast] = [RATE_TRUE_PPM - drift_ppm, RATE_TRUE_PPM + drift_ppm];
    // The first leader and the timeouts of the others depend on the seed.
    for seed in 0..100 {
        let plan = Plan::calm(seed, &[1, 2, 3].map(Member::voter), timing);
        let mut world = World::new(Plan { rates_ppm: vec![slow, fast, fast], ..plan }, false);
        if elect(&mut world)? != 0 {
            continue;
        }
        world.cut_off(0);
        world.run(TIMEOUT_US * 4);
        expect_no_violation(&world)?;
    }
    Ok(())
}
