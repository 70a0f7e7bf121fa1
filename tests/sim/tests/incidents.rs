//! Incidents and bugs of other systems, repeated here. All invariants of the simulator hold throughout.
//!
//! | where | what | test |
//! |---|---|---|
//! | Cloudflare 2020-11-02 | a switch cut one pair of three | `a_partial_switch_failure_between_one_pair_of_three_deposes_nobody` |
//! | etcd#4765 | term or vote not saved before the reply | `a_crash_between_a_vote_and_its_reply_makes_no_second_vote` |
//! | PostgreSQL 2018 | a failed sync, later reported as a success | `a_failed_sync_that_later_succeeds_violates_no_invariant` |
//! | hashicorp/raft#503 | a leader with a dead disk that still heartbeats | `a_node_with_a_dead_disk_neither_votes_nor_leads_again`; on a real disk `servers/dead_disk.rs` |
//! | etcd#20418 | a leader paused for ten timeouts | `a_leader_has_no_lease_after_a_pause_of_ten_timeouts` |
//! | many | clocks that jump by an hour | `clocks_that_jump_by_an_hour_elect_no_two_leaders` |
//! | etcd#8243, #9586 | pre-vote deadlock with a low-term node | `two_nodes_of_different_terms_elect_a_leader_with_pre_vote` |
//! | etcd#8501 | a rolling change of settings | `leases_hold_while_the_settings_are_changed_node_by_node` |
//! | thesis 9.6 | an isolated minority rejoins | `an_isolated_minority_that_rejoins_changes_nothing` |
//! | many | two machines with the same id | `one_of_two_machines_with_the_same_id_retires` |
//! | hashicorp/raft#643 | two clusters on one network | `two_clusters_on_one_network_do_not_mix` |
//! | sliding windows | a forged high counter | `a_forged_high_counter_excludes_no_member` |
//! | replay attacks | held heartbeats, released one by one | `held_heartbeats_of_a_dead_leader_delay_no_election` |
//! | a no_std peer | duplicated vote replies | `repeated_vote_replies_of_two_nodes_of_five_make_no_leader` |
//! | raft-rs#234 | a late TimeoutNow breaks a lease | `a_late_timeout_now_ends_no_lease` |
//! | openraft#1838 | a timeout drawn once: split votes for ever | `votes_are_not_split_for_ever` |
//! | Omni-Paxos, EuroSys 2023 | quorum loss | `a_hub_takes_over_when_the_leader_has_lost_its_quorum` |
//! | the same | constrained election | `a_hub_takes_over_when_the_leader_is_cut_off_altogether` |
//! | the same | chained cuts | `the_far_end_of_a_chain_does_not_depose_the_leader` |

use symphony_raft::{Command, Duration, Member, Node, NodeId, Role, Timing};
use symphony_sim::{
    attacks::ATTACKS,
    disk::SaveOutcome,
    network::Quality,
    plan::Plan,
    run::{leader_of_all, leader_of_majority},
    world::World,
};

/// The longest election timeout of [`Timing::LOCAL`], microseconds.
const TIMEOUT_US: u64 = 300_000;

fn voters(count: u16) -> Vec<Member> {
    (1..=count).map(Member::voter).collect()
}

fn world_of(seed: u64, members: &[Member], change: impl FnOnce(&mut Plan)) -> World {
    let mut plan = Plan::calm(seed, members, Timing::LOCAL);
    change(&mut plan);
    World::new(plan, false)
}

/// Returns voters that follow one leader, and that leader.
#[track_caller]
fn elected(seed: u64, count: u16) -> (World, usize) {
    let mut world = world_of(seed, &voters(count), |_| {});
    let leader = elect(&mut world);
    (world, leader)
}

/// Waits until all nodes follow one leader with a lease.
#[track_caller]
fn elect(world: &mut World) -> usize {
    let settled = |world: &World| leader_of_all(world).filter(|leader| world.has_lease(*leader));
    assert!(world.run_until(TIMEOUT_US * 10, |world| settled(world).is_some()), "no leader: {:?}", violation(world));
    leader_of_all(world).expect("there was one")
}

/// Waits until a majority follows another leader than `old`.
#[track_caller]
fn elect_another(world: &mut World, old: usize) -> usize {
    let another = |world: &World| leader_of_majority(world).filter(|leader| *leader != old);
    assert!(world.run_until(TIMEOUT_US * 10, |world| another(world).is_some()), "no leader: {:?}", violation(world));
    leader_of_majority(world).expect("there was one")
}

fn violation(world: &World) -> Option<String> {
    world.checker.violation().map(|violation| format!("{violation:?}"))
}

#[track_caller]
fn assert_no_violation(world: &World) {
    assert_eq!(violation(world), None);
}

fn term(world: &World, node: usize) -> u64 {
    world.node(node).map_or(0, |node| node.term().0)
}

/// Returns how many datagrams a node has accepted.
fn accepted(world: &World, node: usize) -> u32 {
    world.node(node).map_or(0, |node| node.stats().datagrams_accepted)
}

fn role(world: &World, node: usize) -> Option<Role> {
    world.node(node).map(Node::role)
}

/// Cloudflare, 2020-11-02, "A Byzantine failure in the real world": a switch failed in part, so two of three etcd nodes
/// did not hear each other. The third heard both, and took part in one election after another for six minutes.
#[test]
fn a_partial_switch_failure_between_one_pair_of_three_deposes_nobody() {
    let (mut world, leader) = elected(1, 3);
    let (before, follower) = (term(&world, leader), world.others(leader)[0]);
    world.cut(leader, follower);
    world.run(TIMEOUT_US * 100);
    assert_eq!((role(&world, leader), term(&world, leader)), (Some(Role::Leader), before));
    world.network.repair();
    assert_eq!((elect(&mut world), term(&world, leader)), (leader, before));
    assert_no_violation(&world);
}

/// A node that votes, crashes and forgets could vote twice in a term (thesis, section 3.8; etcd#4765). Here it crashes
/// at each point between the decision and the reply.
#[test]
fn a_crash_between_a_vote_and_its_reply_makes_no_second_vote() {
    for (seed, outcome) in (0..20).flat_map(|seed| SaveOutcome::CRASHES.map(|outcome| (seed, outcome))) {
        let (mut world, leader) = elected(seed, 3);
        world.run(TIMEOUT_US);
        world.crash(leader);
        world.others(leader).into_iter().for_each(|node| world.set_next_save(node, outcome));
        elect(&mut world);
        assert_no_violation(&world);
    }
}

/// "PostgreSQL's fsync() surprise" (LWN, 2018-04-18): after a failed sync, the next one reports success, though the
/// pages are lost. A node returns its state again after a failure, and sends nothing before the write has succeeded.
#[test]
fn a_failed_sync_that_later_succeeds_violates_no_invariant() {
    for (seed, written) in (0..20).flat_map(|seed| [(seed, false), (seed, true)]) {
        let (mut world, leader) = elected(seed, 3);
        world.crash(leader);
        for node in world.others(leader) {
            world.set_next_save(node, SaveOutcome::SyncFailed { written });
        }
        elect(&mut world);
        assert_no_violation(&world);
    }
}

/// hashicorp/raft#503: a leader with a dead disk kept sending heartbeats. A leader needs no disk to go on. But once it
/// has lost its leadership, it neither votes nor leads until a save succeeds.
#[test]
fn a_node_with_a_dead_disk_neither_votes_nor_leads_again() {
    let mut world = world_of(1, &voters(3), |plan| plan.disk_blocks = false);
    let leader = elect(&mut world);
    world.set_disk_dead(leader, true);
    world.cut_off(leader);
    let next = elect_another(&mut world, leader);
    world.network.repair();
    world.run(TIMEOUT_US * 5);
    let third = 3 - leader - next;
    world.crash(next);
    world.run(TIMEOUT_US * 20);
    assert_eq!((role(&world, leader) == Some(Role::Leader), role(&world, third) == Some(Role::Leader)), (false, false));
    world.set_disk_dead(leader, false);
    elect(&mut world);
    assert_no_violation(&world);
}

/// etcd#20418: after a long pause, a leader acted as if it still led.
#[test]
fn a_leader_has_no_lease_after_a_pause_of_ten_timeouts() {
    let (mut world, old) = elected(1, 5);
    world.pause(old, u64::from(u32::MAX));
    let new = elect_another(&mut world, old);
    world.run(TIMEOUT_US * 10);
    assert!(world.has_lease(new));
    world.unpause(old);
    assert!(!world.has_lease(old));
    assert_ne!(role(&world, old), Some(Role::Leader));
    assert_eq!(elect(&mut world), new);
    assert_no_violation(&world);
}

/// Clocks that are set by an hour, forwards or back. Only leases depend on clocks, elections do not.
#[test]
fn clocks_that_jump_by_an_hour_elect_no_two_leaders() {
    const HOUR_US: u64 = 3_600_000_000;
    for node in 0..3 {
        let (mut world, _) = elected(1, 3);
        world.disturb_clock(node, |clock, now_us| clock.jump(now_us, HOUR_US));
        world.run(TIMEOUT_US * 2);
        assert!(world.run_until(TIMEOUT_US * 10, |world| leader_of_all(world).is_some()));
        world.disturb_clock(node, |clock, now_us| clock.fall_back(now_us, HOUR_US));
        world.run(TIMEOUT_US * 2);
        assert!(world.run_until(TIMEOUT_US * 10, |world| leader_of_majority(world).is_some()));
        assert_no_violation(&world);
    }
}

/// etcd#8243 and #9586: with pre-vote, a node in a later term and one in an earlier term ignored each other for ever.
#[test]
fn two_nodes_of_different_terms_elect_a_leader_with_pre_vote() {
    for seed in 0..20 {
        let (mut world, leader) = elected(seed, 3);
        world.crash(leader);
        // Only one: two that campaign at the same time are in the same term.
        let campaigns = |world: &World| {
            let alone = |node: &usize| role(world, 3 - leader - node) == Some(Role::Follower);
            (0..3).find(|node| role(world, *node) == Some(Role::Candidate) && alone(node))
        };
        assert!(world.run_until(TIMEOUT_US * 10, |world| campaigns(world).is_some()));
        let high = campaigns(&world).expect("there was one");
        let low = 3 - leader - high;
        world.cut(high, low);
        world.run(TIMEOUT_US * 5);
        assert!(term(&world, high) > term(&world, low));
        world.network.repair();
        elect(&mut world);
        assert_no_violation(&world);
    }
}

/// etcd#8501: the timeouts of the members were changed one after another. Each follower promises its own timeout, so
/// leases hold while the timeouts differ.
#[test]
fn leases_hold_while_the_settings_are_changed_node_by_node() {
    for seed in 0..20 {
        let (mut world, _) = elected(seed, 3);
        for node in [0, 1, 2, 2, 1, 0] {
            let slow = world.plan.timings[node] == Timing::LOCAL;
            world.plan.timings[node] = if slow { slower(3) } else { Timing::LOCAL };
            let promise_us = slower(3).election_timeout_min.as_micros();
            world.restart(node, promise_us);
            world.run(promise_us + TIMEOUT_US);
            let leader = elect(&mut world);
            world.cut_off(leader);
            elect_another(&mut world, leader);
            world.network.repair();
            elect(&mut world);
        }
        assert_no_violation(&world);
    }
}

fn slower(times: u32) -> Timing {
    let Timing { election_timeout_min, election_timeout_max, .. } = Timing::LOCAL;
    Timing {
        election_timeout_min: election_timeout_min * times,
        election_timeout_max: election_timeout_max * times,
        ..Timing::LOCAL
    }
}

/// Thesis, section 9.6: without pre-vote, a node that comes back after a partition deposes a healthy leader.
#[test]
fn an_isolated_minority_that_rejoins_changes_nothing() {
    let (mut world, leader) = elected(1, 5);
    let (before, minority) = (term(&world, leader), world.others(leader)[..2].to_vec());
    world.cut_if(|from, to| minority.contains(&from) != minority.contains(&to));
    world.run(TIMEOUT_US * 50);
    world.network.repair();
    world.run(TIMEOUT_US * 10);
    assert_eq!((elect(&mut world), term(&world, leader)), (leader, before));
    assert_no_violation(&world);
}

/// Another library for microcontrollers counted vote replies, not voters, so two of five nodes elected a leader with
/// repeated replies. Here replies take longer than the interval of requests, so the only voter sends several replies.
#[test]
fn repeated_vote_replies_of_two_nodes_of_five_make_no_leader() {
    for seed in 0..20 {
        let mut world = world_of(seed, &voters(5), |plan| {
            plan.healthy = Quality { duplicate_percent: 100, ..Quality::clean((30_000, 32_000)) };
            for timing in &mut plan.timings {
                timing.heartbeat_interval = Duration::from_millis(10);
            }
        });
        let leader = elect(&mut world);
        world.crash(leader);
        let campaigns = |world: &World| (0..5).find(|node| role(world, *node) == Some(Role::Candidate));
        assert!(world.run_until(TIMEOUT_US * 10, |world| campaigns(world).is_some()));
        let candidate = campaigns(&world).expect("there was one");
        let others: Vec<_> = world.others(candidate).into_iter().filter(|node| *node != leader).collect();
        others[1..].iter().for_each(|node| world.crash(*node));
        // Replies to earlier requests have arrived by then.
        world.run(35_000);
        let (before, terms) = (accepted(&world, candidate), world.checker.leaders().len());
        world.run(100_000);
        assert!(accepted(&world, candidate) >= before + 5, "seed {seed}: the voter has replied only once");
        world.run(TIMEOUT_US * 20);
        assert_eq!((world.checker.leaders().len(), world.leader()), (terms, None), "seed {seed}");
        world.start(leader);
        elect(&mut world);
        assert_no_violation(&world);
    }
}

/// raft-rs#234: a node that got `TimeoutNow` too late campaigned against a leader with a lease.
#[test]
fn a_late_timeout_now_ends_no_lease() {
    for seed in 0..20 {
        let (mut world, leader) = elected(seed, 3);
        world.run(TIMEOUT_US);
        let successor = world.others(leader)[0];
        let transferred = term(&world, leader);
        world.network.hold(leader, successor);
        let to = NodeId(u16::try_from(successor + 1).expect("small"));
        world.command(leader, Command::Transfer(Some(to))).expect("the successor is healthy");
        assert!(!world.has_lease(leader));
        let again = |world: &World| world.has_lease(leader) && term(world, leader) > transferred;
        assert!(world.run_until(TIMEOUT_US * 2, again), "the transfer ends: {:?}", violation(&world));
        let late = world.network.take_held(leader, successor);
        assert_eq!(elect(&mut world), leader);
        let before = term(&world, leader);
        assert!(late.len() >= 10, "there are only {} datagrams", late.len());
        for datagram in late {
            let before = accepted(&world, successor);
            world.inject(datagram);
            world.run(0);
            assert_eq!(accepted(&world, successor), before + 1, "the replay window accepts it");
            assert!(world.has_lease(leader));
            world.run(1_000);
        }
        world.run(TIMEOUT_US * 2);
        assert_eq!((elect(&mut world), term(&world, leader)), (leader, before), "seed {seed}");
        assert_no_violation(&world);
    }
}

/// openraft#1838: nodes that drew their timeout only once split the votes for ever. Here all delays are equal, so only
/// random timeouts can prevent that.
#[test]
fn votes_are_not_split_for_ever() {
    for seed in 0..50 {
        let mut world = world_of(seed, &voters(7), |plan| {
            plan.healthy = Quality::clean((1_000, 1_000));
            plan.save_us = (200, 200);
        });
        let leader = elect(&mut world);
        world.crash(leader);
        elect(&mut world);
        assert_no_violation(&world);
    }
}

/// Omni-Paxos (Ng, Haridi and Carbone, EuroSys 2023), section 2, "quorum-loss scenario": all nodes hear only the hub.
/// The leader runs but has lost its quorum, and only the hub can lead.
#[test]
fn a_hub_takes_over_when_the_leader_has_lost_its_quorum() {
    let (mut world, leader) = elected(1, 5);
    let hub = world.others(leader)[0];
    world.cut_if(|from, to| from != hub && to != hub);
    assert_eq!(elect_another(&mut world, leader), hub);
    assert_no_violation(&world);
}

/// The same paper, "constrained election scenario": in addition, the leader is cut off.
#[test]
fn a_hub_takes_over_when_the_leader_is_cut_off_altogether() {
    let (mut world, leader) = elected(1, 5);
    let hub = world.others(leader)[0];
    world.cut_if(|from, to| from != hub && to != hub);
    world.cut_off(leader);
    assert_eq!(elect_another(&mut world, leader), hub);
    assert_no_violation(&world);
}

/// The same paper, "chained scenario": the ends of a chain do not hear each other, and depose each other in turn. Here
/// the one that does not hear the leader wins no pre-vote.
#[test]
fn the_far_end_of_a_chain_does_not_depose_the_leader() {
    let (mut world, leader) = elected(1, 3);
    let (before, far) = (term(&world, leader), world.others(leader)[1]);
    world.cut(leader, far);
    world.run(TIMEOUT_US * 50);
    assert_eq!((role(&world, leader), term(&world, leader)), (Some(Role::Leader), before));
    assert_eq!(world.checker.leaders().len(), 1);
    assert_no_violation(&world);
}

/// An attacker holds back the last heartbeats of a leader that crashes, and releases them one by one. They must not
/// delay the next election.
#[test]
fn held_heartbeats_of_a_dead_leader_delay_no_election() {
    let (mut world, leader) = elected(1, 3);
    let mut held = world.crash_with_datagrams_held(leader, TIMEOUT_US * 2 / 5);
    let crashed_us = world.now_us;
    while world.leader().is_none() {
        for datagram in held.iter_mut().filter_map(Vec::pop).collect::<Vec<_>>() {
            world.inject(datagram);
        }
        world.run(TIMEOUT_US * 2 / 5);
        assert!(world.now_us - crashed_us < TIMEOUT_US * 2, "{} and {} are left", held[0].len(), held[1].len());
    }
    assert_no_violation(&world);
}

/// Runs attacks by name, and expects them to achieve nothing.
#[track_caller]
fn assert_attacks_fail(names: &[&str]) {
    for name in names {
        let (_, attack) = ATTACKS.iter().find(|attack| attack.0 == *name).expect("an attack of this name");
        assert_eq!(attack(), Ok(()), "{name}");
    }
}

/// A virtual machine is cloned with its disk, or a board is set up with an id that is in use. Two nodes would vote
/// under one id, so the one that the peers do not know retires.
#[test]
fn one_of_two_machines_with_the_same_id_retires() {
    assert_attacks_fail(&["copy-started-second", "copy-started-first", "copy-of-disk"]);
}

/// hashicorp/raft#643: nodes of one cluster got the addresses of another one, joined its elections and deposed its
/// leader.
#[test]
fn two_clusters_on_one_network_do_not_mix() {
    assert_attacks_fail(&["other-cluster", "other-cluster-with-same-tag"]);
}

/// If the replay window moved before the tag is checked, one forged datagram with a high counter would exclude a member
/// (RFC 4303, section 3.4.3).
#[test]
fn a_forged_high_counter_excludes_no_member() {
    assert_attacks_fail(&["forged-tags", "forged-high-counter"]);
}
