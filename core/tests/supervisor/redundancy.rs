//! Alarms about members that answer the leader, but would fail in the next election.

use symphony_raft::{Alarm, Change, Command, Duration, Member, NodeId, WorkFailure, flash::Endurance};

use super::world::{HEARTBEAT, PAIR, TIMEOUT, VOTERS, World};

/// Twenty of the longest election timeouts.
const GRACE: Duration = Duration::from_secs(60);

/// The documented time in which a fault shows.
const ALARM_TIME: Duration = Duration::from_secs(120);

const CANNOT_SAVE: Alarm = Alarm::CannotSave { node: NodeId(2) };

#[test]
fn a_link_that_fails_in_either_direction_is_named_once_at_both_ends_and_on_the_leader() {
    for (from, to) in [(2, 3), (3, 2)] {
        let mut world = World::working(&PAIR);
        world.cut_one_way(from, to);
        world.run(GRACE);
        assert_none_reported(&world);

        world.run_until(GRACE, |world| all_show(world, &[unreachable(2, 3)]));
        world.run(GRACE * 3);
        assert!((1..=3).all(|id| world.reported(id) == [unreachable(2, 3)]));

        world.heal();
        world.run_until(GRACE, |world| all_show(world, &[]));
    }
}

#[test]
fn a_link_that_flaps_is_named_whatever_its_rhythm() {
    // In heartbeats, of which a tick has six.
    for (down, period) in [(3, 6), (4, 12), (6, 30), (8, 60), (12, 120)] {
        for phase in [0, period / 3, period / 2] {
            let mut world = World::working(&PAIR);
            world.run(HEARTBEAT * phase);
            let deadline = world.now + GRACE * 10;
            while world.alarms(1) != [unreachable(2, 3)] {
                assert!(world.now < deadline, "down for {down} of {period}, from {phase}");
                world.cut(2, 3);
                world.run(HEARTBEAT * down);
                world.heal();
                world.run(HEARTBEAT * (period - down));
            }
        }
    }
}

#[test]
fn the_leader_names_members_whose_ids_do_not_fit_into_a_report() {
    let mut world = World::working(&[1, 65_001, 513, 1025, 9].map(Member::voter));
    world.cut(65_001, 513);
    world.run(ALARM_TIME);
    assert_eq!(world.reported(1), [unreachable(513, 65_001)]);
}

#[test]
fn a_link_that_no_election_needs_raises_no_alarm() {
    let members = [Member::voter(1), Member::voter(2), Member::witness(3), Member::witness(4), Member::observer(5)];
    let mut world = World::working(&members);
    world.cut(3, 4);
    world.cut(2, 5);
    world.run(ALARM_TIME);
    assert_none_reported(&world);
}

#[test]
fn only_the_leader_names_dead_members() {
    let mut world = World::working(&[1, 2, 3, 4, 5].map(Member::voter));
    for dead in [4, 5] {
        world.stop(dead);
        world.run(ALARM_TIME);
    }
    assert_eq!(world.reported(1), [4, 5].map(|id| Alarm::MemberSilent { node: NodeId(id) }));
    assert_eq!(world.reported(2), []);
}

#[test]
fn a_dead_member_hides_no_broken_link() {
    let mut world = World::working(&[1, 2, 3, 4, 5].map(Member::voter));
    world.stop(2);
    world.cut(3, 4);
    world.run(ALARM_TIME);
    assert_eq!(world.alarms(1), [Alarm::MemberSilent { node: NodeId(2) }, unreachable(3, 4)]);
}

#[test]
fn a_member_that_neither_probes_nor_reports_causes_no_alarm_and_its_links_are_checked() {
    for plain in 1..=3 {
        let mut world = World::working(&PAIR);
        world.driver(plain).is_supervised = false;
        world.run(ALARM_TIME * 2);
        assert_none_reported(&world);

        world.cut(2, 3);
        world.run(ALARM_TIME);
        assert!((1..=3).all(|id| id == plain || world.alarms(id) == [unreachable(2, 3)]));
    }
}

#[test]
fn probes_are_rare_and_cause_no_save() {
    let mut world = World::working(&PAIR);
    let saves = |world: &mut World| [1, 2, 3].map(|id| world.driver(id).host.saves);
    let saves_before = saves(&mut world);
    world.traffic.clear();

    world.run(GRACE * 5);
    // The standby sends one probe in a little more than two ticks, and answers one.
    assert!((90..100).contains(&world.traffic[&(2, 3)]), "{:?}", world.traffic);
    assert_eq!(saves(&mut world), saves_before);
}

#[test]
fn failing_saves_are_named_on_the_member_and_on_the_leader_until_one_succeeds() {
    let mut world = World::working(&PAIR);
    world.driver(2).supervisor.save_ended(false);
    world.run_until(TIMEOUT * 8, |world| world.alarms(1) == [CANNOT_SAVE]);
    world.run(ALARM_TIME);
    assert_eq!([world.alarms(1), world.alarms(2)], [[CANNOT_SAVE]; 2]);

    world.driver(2).supervisor.save_ended(true);
    world.run_until(TIMEOUT * 3, |world| all_show(world, &[]));
}

#[test]
fn a_save_whose_retry_succeeds_raises_no_alarm() {
    let mut world = World::working(&PAIR);
    world.driver(2).supervisor.save_ended(false);
    world.run(TIMEOUT * 3);
    world.driver(2).supervisor.save_ended(true);
    world.run(ALARM_TIME);
    assert_none_reported(&world);
}

#[test]
fn a_save_that_hangs_is_named() {
    let mut world = World::working(&PAIR);
    world.driver(2).host.save_time = GRACE * 100;
    let now = world.now;
    // The leader's first change only writes its term into the document, which all members save.
    let _ = world.driver(1).host.node.change(now, &Change::default());
    world.run(ALARM_TIME);
    assert_eq!(world.alarms(1), [CANNOT_SAVE]);
}

#[test]
fn the_fifth_restart_raises_an_alarm_that_lasts_as_long_as_the_loop() {
    let alarm = Alarm::KeepsRestarting { node: NodeId(3) };
    for period in [TIMEOUT * 2, GRACE * 2] {
        let mut world = World::working(&PAIR);
        for restarts in 1..=7 {
            world.start(3);
            world.run(period);
            assert_eq!(world.alarms(1).contains(&alarm), restarts >= 5);
        }
        assert_eq!(world.reported(1), [alarm]);
        world.run_until(period * 2 + GRACE, |world| all_show(world, &[]));

        world.run(GRACE);
        world.start(3);
        world.run(TIMEOUT * 5);
        assert!(all_show(&world, &[]), "one restart after the loop");
    }
}

#[test]
fn restarts_that_are_far_apart_make_no_loop() {
    let mut world = World::working(&PAIR);
    for wait in [TIMEOUT * 2, TIMEOUT * 2, TIMEOUT * 2, GRACE * 46, TIMEOUT * 2] {
        world.start(3);
        world.run(wait);
    }
    assert_none_reported(&world);
}

#[test]
fn a_leader_learns_from_the_others_that_it_keeps_restarting() {
    let mut world = World::working(&PAIR);
    world.driver(2).command(Command::Pause);
    for _ in 0..5 {
        world.start(1);
        world.run(TIMEOUT * 10);
    }
    assert_eq!(world.alarms(1), [Alarm::KeepsRestarting { node: NodeId(1) }]);
}

#[test]
fn three_rolling_updates_in_a_row_raise_no_alarm() {
    let mut world = World::working(&VOTERS);
    for id in [1, 2, 3].repeat(3) {
        world.stop(id);
        world.run(TIMEOUT * 18);
        world.start(id).begin_call();
        world.run(TIMEOUT * 3);
        assert_none_reported(&world);
    }
}

#[test]
fn a_failed_self_test_moves_the_work_and_shows_on_the_next_leader_until_it_passes() {
    let mut world = World::working(&PAIR);
    world.driver(1).supervisor.set_self_test(false);
    world.await_worker(2, TIMEOUT);
    world.run(ALARM_TIME);
    assert_eq!(world.alarms(1), [Alarm::WorkFailed(WorkFailure::SelfTest)]);
    assert_eq!(world.alarms(2), [Alarm::CannotWork { node: NodeId(1) }]);

    world.driver(1).supervisor.set_self_test(true);
    world.run_until(TIMEOUT * 3, |world| world.alarms(2).is_empty());
}

#[test]
fn a_witness_need_not_pass_the_self_test() {
    let mut world = World::working(&PAIR);
    world.driver(3).supervisor.set_self_test(false);
    world.run(ALARM_TIME);
    assert_none_reported(&world);
}

#[test]
fn elections_that_slow_storage_keeps_from_ending_raise_an_alarm() {
    let mut world = World::working(&[Member::voter(1), Member::witness(2)]);
    world.driver(2).host.save_time = TIMEOUT * 3;
    world.start(1).begin_call();
    world.run_until(GRACE * 5, |world| world.alarms(1) == [Alarm::ElectionsFail] || world.worker().is_some());
    assert_eq!(world.worker(), None);

    world.driver(2).host.save_time = Duration::ZERO;
    world.run_until(GRACE, |world| all_show(world, &[Alarm::WorkInterrupted]));
}

#[test]
fn the_sixth_interruption_raises_an_alarm() {
    let mut world = World::working(&PAIR);
    // The founding election is the first.
    for interruptions in 2..=6 {
        world.start(world.worker().unwrap()).begin_call();
        world.run(TIMEOUT * 4);
        assert_eq!(world.alarms(3) == [Alarm::WorkInterrupted], interruptions == 6);
    }
}

#[test]
fn hand_overs_are_no_interruptions() {
    let mut world = World::working(&PAIR);
    for leader in [1, 2].repeat(5) {
        world.driver(leader).command(Command::Transfer(None));
        world.run(TIMEOUT * 2);
    }
    assert_none_reported(&world);
}

#[test]
fn a_cable_may_be_pulled_twice() {
    let mut world = World::working(&PAIR);
    for outages in 1..=3 {
        world.cut(1, 3);
        world.run(TIMEOUT * 5);
        world.heal();
        world.run(TIMEOUT * 3);
        assert_eq!(world.alarms(1) == [Alarm::MemberUnreliable { node: NodeId(3) }], outages == 3);
    }
}

#[test]
fn the_leader_names_a_member_whose_flash_wears() {
    for (endurance, wears) in [(Endurance::from_saves(20_000), true), (Endurance::UNLIMITED, false)] {
        let mut world = World::working(&PAIR);
        let now = world.now;
        (0..100).for_each(|_| world.driver(3).supervisor.note_wear(now, endurance, true));
        world.run(TIMEOUT * 3);
        assert_eq!(world.alarms(1) == [Alarm::FlashWears { node: NodeId(3) }], wears);
    }
}

const fn unreachable(node: u16, peer: u16) -> Alarm {
    Alarm::Unreachable { node: NodeId(node), peer: NodeId(peer) }
}

fn all_show(world: &World, alarms: &[Alarm]) -> bool {
    world.founders.iter().all(|member| world.alarms(member.id.0) == alarms)
}

#[track_caller]
fn assert_none_reported(world: &World) {
    for member in &world.founders {
        assert_eq!(world.reported(member.id.0), [], "{member:?}");
    }
}
