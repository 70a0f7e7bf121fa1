//! A replacement is finished, also by the next leader, or an alarm lasts until it is.

use symphony_raft::{Alarm, ChangeError, Duration, Member, MemberError, MemberKind, NodeId, supervisor::MemberTask};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, VOTERS, World};
use crate::common::{TICK, voters};

const SPARE: Member = Member::voter(4);

/// [`VOTERS`], after [`SPARE`] has replaced node 3.
const REPLACED: [Member; 3] = [Member::voter(1), Member::voter(2), SPARE];

const UNFINISHED: Alarm = Alarm::ReplacementUnfinished { old: NodeId(3) };

#[test]
fn a_running_spare_has_replaced_the_old_member_when_the_call_returns() {
    let mut world = without_node_3(&VOTERS);
    world.start(4);
    assert_eq!(world.change_members(1, Some(SPARE), Some(3)), Ok(()));
    assert_eq!(world.members(2), REPLACED);
}

#[test]
fn a_spare_that_starts_after_the_call_has_given_up_replaces_the_old_member() {
    let mut world = without_node_3(&VOTERS);
    assert_eq!(world.change_members(1, Some(SPARE), Some(3)), Err(MemberError::NoAnswer(SPARE.id)));

    world.start(4);
    world.run_until(TIMEOUT * 3, |world| world.members(2) == REPLACED);
}

#[test]
fn the_old_member_stays_until_the_spare_has_its_vote() {
    let mut world = waiting_for_the_spare();
    world.run(TIMEOUT * 2);
    assert_eq!(world.kind(1, 3), Some(MemberKind::Voter));
}

#[test]
fn the_next_leader_finishes_the_replacement() {
    let mut world = waiting_for_the_spare();
    world.driver(1).fail();
    world.await_worker(2, MOMENT);

    world.start(4);
    world.run_until(TIMEOUT * 3, |world| world.members(2) == REPLACED);
}

#[test]
fn the_next_leader_begins_a_replacement_that_was_called_only_on_it() {
    let mut world = without_node_3(&VOTERS);
    world.start(4);
    assert_eq!(world.change_members(2, Some(SPARE), Some(3)), Err(MemberError::NotLeader));
    world.run(TIMEOUT);

    world.driver(1).fail();
    world.run_until(TIMEOUT * 3, |world| world.members(2) == REPLACED);
}

#[test]
fn a_witness_is_replaced_by_a_witness() {
    let mut world = without_node_3(&PAIR);
    begin(&mut world, 1, 3, Member::witness(4));
    world.run(TIMEOUT);

    world.start(4);
    world.run_until(TIMEOUT * 3, |world| world.members(2) == [PAIR[0], PAIR[1], Member::witness(4)]);
}

#[test]
fn an_observer_that_is_the_spare_gets_its_vote_before_the_old_member_goes() {
    let mut world = without_node_3(&[&VOTERS[..], &[Member::observer(4)]].concat());
    begin(&mut world, 1, 3, SPARE);
    world.run_until(TIMEOUT * 3, |world| world.kind(1, 3).is_none());
    assert_eq!(world.members(1), REPLACED);
}

#[test]
fn a_spare_keeps_the_priority_that_it_is_given_during_the_replacement() {
    let mut world = waiting_for_the_spare();
    let preferred = SPARE.with_priority(1);
    let mut task = MemberTask::new(Some(preferred), None).unwrap();
    assert!(world.driver(1).change_members(&mut task).is_ok());

    world.start(4);
    world.run_until(TIMEOUT * 3, |world| world.kind(1, 3).is_none());
    assert_eq!(world.members(1)[2], preferred);
}

#[test]
fn two_replacements_are_finished_side_by_side() {
    let mut world = World::working(&voters(4));
    begin(&mut world, 1, 3, Member::voter(5));
    begin(&mut world, 1, 4, Member::voter(6));
    world.start(5);
    world.start(6);
    world.run_until(TIMEOUT * 6, |world| world.members(1) == [1, 2, 5, 6].map(Member::voter));
}

#[test]
fn a_call_with_another_spare_takes_the_place_of_the_first() {
    let mut world = waiting_for_the_spare();
    begin(&mut world, 1, 3, Member::voter(5));
    world.start(4);
    world.run(TIMEOUT * 3);
    assert_eq!(world.kind(1, 3), Some(MemberKind::Voter));

    world.start(5);
    world.run_until(TIMEOUT * 3, |world| world.kind(1, 3).is_none());
}

#[test]
fn every_caller_reports_a_replacement_that_is_20_timeouts_old() {
    let mut world = without_node_3(&VOTERS);
    begin(&mut world, 1, 3, SPARE);
    begin(&mut world, 2, 3, SPARE);
    world.run(TIMEOUT * 20 - TICK);
    assert_eq!([1, 2].map(|id| world.alarms(id)), [[], []]);

    world.run(HEARTBEAT * 2);
    assert!(world.reported(1).contains(&UNFINISHED));
    assert_eq!(world.reported(2), [UNFINISHED]);
}

#[test]
fn a_repeated_call_does_not_put_off_the_alarm() {
    let mut world = waiting_for_the_spare();
    world.run(TIMEOUT * 10);
    begin(&mut world, 2, 3, SPARE);
    world.run_until(TIMEOUT * 10, |world| world.alarms(2) == [UNFINISHED]);
}

#[test]
fn the_alarm_lasts_until_the_old_member_is_gone() {
    let mut world = waiting_for_the_spare();
    world.run(TIMEOUT * 21);
    assert_eq!(world.alarms(2), [UNFINISHED]);

    world.start(4);
    world.run_until(TIMEOUT * 6, |world| world.alarms(2).is_empty());
    assert_eq!(world.members(2), REPLACED);
}

#[test]
fn the_removal_of_the_spare_on_the_leader_gives_up_on_all_members() {
    let mut world = waiting_for_the_spare();
    world.change_members(1, None, Some(4)).unwrap();
    assert_forgotten(&mut world, 2);
}

#[test]
fn a_follower_gives_up_on_a_spare_that_was_never_added() {
    let mut world = without_node_3(&VOTERS);
    begin(&mut world, 2, 3, SPARE);
    assert_eq!(world.change_members(2, None, Some(4)), Err(MemberError::NotLeader));
    assert_forgotten(&mut world, 2);
}

#[test]
fn the_removal_of_another_member_does_not_give_up() {
    let mut world = waiting_for_the_spare();
    world.change_members(1, None, Some(9)).unwrap();
    world.start(4);
    world.run_until(TIMEOUT * 3, |world| world.members(1) == REPLACED);
}

#[test]
fn an_addition_that_is_lost_with_its_leader_is_not_taken_for_giving_up() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(9)).unwrap();
    world.cut_off(1);
    begin(&mut world, 1, 3, SPARE);
    world.await_worker(2, TIMEOUT * 2);
    // The next leader's change has the same number as the lost one.
    world.change_members(2, Some(Member::voter(2).with_priority(1)), None).unwrap();

    world.heal();
    world.run_until(TIMEOUT, |world| world.kind(1, 4).is_none());
    world.run_until(TIMEOUT * 20, |world| world.alarms(1) == [UNFINISHED]);
}

#[test]
fn a_replacement_whose_first_step_is_refused_is_forgotten() {
    let mut world = World::working(&[Member::voter(1), Member::witness(3)]);
    let refusal = MemberError::Refused(ChangeError::TooManyWitnesses);
    assert_eq!(world.change_members(1, Some(Member::witness(4)), Some(3)), Err(refusal));
    assert_forgotten(&mut world, 1);
}

#[test]
fn a_replacement_whose_last_step_is_refused_raises_the_alarm() {
    let mut world = World::working(&[Member::voter(1)]);
    world.start(4);
    let refusal = MemberError::Refused(ChangeError::LastVoter);
    assert_eq!(world.change_members(1, Some(Member::observer(4)), Some(1)), Err(refusal));
    world.run_until(TIMEOUT * 21, |world| world.alarms(1) == [Alarm::ReplacementUnfinished { old: NodeId(1) }]);
}

#[test]
fn a_replacement_goes_on_after_its_call_has_waited_in_vain_for_a_commit() {
    let mut world = without_node_3(&VOTERS);
    // The only follower answers heartbeats, but takes long to save the leader's first document.
    world.driver(2).host.save_time = TIMEOUT * 22;
    let result = world.change_members(1, Some(SPARE), Some(3));
    assert!(matches!(result, Err(MemberError::Refused(ChangeError::InProgress { .. }))), "{result:?}");

    world.driver(2).host.save_time = Duration::ZERO;
    world.start(4);
    world.run_until(TIMEOUT * 6, |world| world.members(1) == REPLACED);
}

#[test]
fn a_corrected_call_does_not_remove_the_member_that_was_named_by_mistake() {
    let mut world = without_node_3(&VOTERS);
    begin(&mut world, 1, 2, SPARE);
    begin(&mut world, 1, 3, SPARE);

    world.start(4);
    world.run(TIMEOUT * 10);
    assert_eq!(world.members(1), REPLACED);
}

#[test]
fn a_follower_does_not_remember_a_replacement_for_which_the_cluster_has_no_room() {
    let mut world = without_node_3(&voters(7));
    begin(&mut world, 2, 3, Member::voter(8));
    world.run(TIMEOUT * 21);
    assert_eq!(world.reported(2), []);
}

fn without_node_3(members: &[Member]) -> World {
    let mut world = World::working(members);
    world.stop(3);
    world
}

/// Takes the first step of a replacement on node `id`, and drops the call.
fn begin(world: &mut World, id: u16, old: u16, new: Member) {
    let mut task = MemberTask::new(Some(new), Some(NodeId(old))).unwrap();
    let _ = world.driver(id).change_members(&mut task);
}

/// Returns voters that were both told to replace node 3, and have listed the spare. It does not run.
fn waiting_for_the_spare() -> World {
    let mut world = without_node_3(&VOTERS);
    begin(&mut world, 1, 3, SPARE);
    begin(&mut world, 2, 3, SPARE);
    world.run(TIMEOUT);
    assert_eq!(world.kind(2, 4), Some(MemberKind::JoiningVoter));
    world
}

#[track_caller]
fn assert_forgotten(world: &mut World, id: u16) {
    world.run(TIMEOUT * 21);
    assert!(!world.reported(id).contains(&UNFINISHED));
    assert_eq!(world.kind(id, 4), None);
}
