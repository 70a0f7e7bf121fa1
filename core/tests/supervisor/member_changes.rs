//! The call that adds, changes or removes a member.

use symphony_raft::{ChangeError, Member, MemberError, MemberKind, NodeId, supervisor::MemberTask};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, VOTERS, World};
use crate::common::voters;

#[test]
fn a_new_voter_has_its_vote_on_a_majority_when_the_call_returns() {
    let mut world = World::working(&VOTERS);
    world.start(4);
    assert_eq!(world.change_members(1, Some(Member::voter(4)), None), Ok(()));
    assert_eq!(world.members(2), voters(4));
}

#[test]
fn a_member_gets_another_priority_or_kind() {
    for changed in [Member::voter(3).with_priority(1), Member::witness(3)] {
        let mut world = World::working(&VOTERS);
        assert_eq!(world.change_members(1, Some(changed), None), Ok(()));
        assert_eq!(world.members(2)[2], changed);
    }
}

#[test]
fn a_repeated_call_writes_no_document() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(3)).unwrap();
    let version = world.node(1).document().version();

    assert_eq!(world.change_members(1, None, Some(3)), Ok(()));
    assert_eq!(world.node(1).document().version(), version);
}

#[test]
fn a_new_leader_commits_the_document_before_it_says_that_nothing_is_to_do() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(9)).unwrap();
    world.driver(1).fail();
    world.await_worker(2, MOMENT);
    world.elect(1);

    assert_eq!(world.change_members(1, None, Some(9)), Ok(()));
    assert_eq!(world.node(2).document().version().term, world.node(1).term());
}

#[test]
fn a_leader_removes_itself_and_hands_over() {
    let mut world = World::working(&VOTERS);
    assert_eq!(world.change_members(1, None, Some(1)), Ok(()));
    world.run_until(TIMEOUT, |world| matches!(world.worker(), Some(2 | 3)));
}

#[test]
fn a_former_leader_refuses_even_a_change_that_is_done() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(3)).unwrap();
    world.driver(1).fail();
    world.await_worker(2, MOMENT);
    assert_eq!(world.change_members(1, None, Some(3)), Err(MemberError::NotLeader));
}

#[test]
fn a_leader_that_is_cut_off_does_not_report_its_change_as_done() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(9)).unwrap();
    world.cut_off(1);
    assert_eq!(world.change_members(1, None, Some(3)), Err(MemberError::NotLeader));
}

#[test]
fn a_leader_that_has_asked_a_successor_refuses_at_once() {
    let mut world = World::working(&VOTERS);
    world.cut(1, 2);
    world.driver(1).fail();
    world.run(MOMENT);

    let mut task = MemberTask::new(None, Some(NodeId(3))).unwrap();
    assert_eq!(world.driver(1).change_members(&mut task), Err(MemberError::NotLeader));
}

#[test]
fn the_call_gives_up_on_a_silent_member_after_20_timeouts_and_leaves_it_listed() {
    let mut world = World::working(&VOTERS);
    let start = world.now;
    assert_eq!(world.change_members(1, Some(Member::voter(4)), None), Err(MemberError::NoAnswer(NodeId(4))));
    assert_eq!(world.now - start, TIMEOUT * 20 + HEARTBEAT);
    assert_eq!(world.kind(1, 4), Some(MemberKind::JoiningVoter));
}

#[test]
fn a_removal_that_would_end_the_majority_waits_for_the_missing_member() {
    let mut world = World::working(&VOTERS);
    world.stop(2);
    world.run(TIMEOUT);
    let mut task = MemberTask::new(None, Some(NodeId(3))).unwrap();
    for _ in 0..3 {
        assert!(world.driver(1).change_members(&mut task).unwrap().is_continue());
        world.run(HEARTBEAT);
    }

    world.start(2);
    assert_eq!(world.finish(1, |driver| driver.change_members(&mut task)), Ok(()));
}

#[test]
fn an_invalid_change_is_refused_with_its_reason() {
    let mut world = World::working(&PAIR);
    let refusal = MemberError::Refused(ChangeError::TooManyWitnesses);
    assert_eq!(world.change_members(1, Some(Member::witness(2)), None), Err(refusal));
}

#[test]
fn a_member_cannot_replace_itself() {
    assert_eq!(MemberTask::new(Some(Member::voter(3)), Some(NodeId(3))).err(), Some(MemberError::SameId));
}

#[test]
fn the_error_about_a_silent_member_names_it() {
    assert!(MemberError::NoAnswer(NodeId(47)).to_string().contains("47"));
}
