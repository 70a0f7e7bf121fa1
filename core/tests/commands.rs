//! Commands other than transfers: pause, resume, and terms from outside the cluster.

use crate::common::{
    Cluster, HEARTBEAT, TIMEOUT_MAX, TIMEOUT_MIN, ms,
    solo::{REQUEST, Solo, only},
};
use symphony_raft::{Body, Command, Duration, Member, NodeId, Reason, Role, Term};

fn command(solo: &mut Solo, command: Command) {
    assert_eq!(solo.election.handle_command(solo.now, command), Ok(()));
}

#[test]
fn a_paused_node_neither_campaigns_nor_leads_until_it_resumes() {
    let follower = Solo::voters(3);
    let (mut pre_candidate, mut candidate, mut leader) = (follower.clone(), follower.clone(), follower.clone());
    pre_candidate.start_pre_vote();
    candidate.campaign();
    leader.lead();
    for mut solo in [follower, pre_candidate, candidate, leader] {
        let reason = if solo.role() == Role::Follower { solo.reason() } else { Reason::Paused };
        command(&mut solo, Command::Pause);
        assert_eq!((solo.role(), solo.leader(), solo.reason()), (Role::Follower, None, reason));
        for _ in 0..5 {
            let sent = solo.wait_idle();
            assert!(sent.iter().all(|(_, message)| message.body == Body::CompareDocuments), "{sent:?}");
            assert_eq!(solo.role(), Role::Follower);
        }
        command(&mut solo, Command::Resume);
        solo.wait_idle();
        assert_eq!(solo.role(), Role::PreCandidate);
    }
}

#[test]
fn a_paused_leader_hands_over_within_milliseconds_and_does_not_come_back() {
    let (mut cluster, leader) = Cluster::elected(3);
    cluster.run(Duration::from_secs(1));
    let start = cluster.now;
    cluster.node(leader).handle_command(start, Command::Pause).unwrap();
    cluster.run_until(|cluster| !cluster.leaders().contains(&leader));
    let next = cluster.elect();
    assert!(next != leader && cluster.now - start < ms(20));
    cluster.stop(next);
    cluster.run(Duration::from_secs(3));
    assert!(!cluster.leaders().contains(&leader));
}

#[test]
fn a_follower_says_whether_it_could_take_over() {
    let is_available = |solo: &mut Solo| match only(&solo.hear(2, 4)).1.body {
        Body::HeartbeatReply { available, .. } => available,
        other => panic!("{other:?}"),
    };
    let mut solo = Solo::voters(3);
    assert!(!is_available(&mut solo), "it has just started");
    solo.pass(TIMEOUT_MIN);
    assert!(is_available(&mut solo));
    command(&mut solo, Command::Pause);
    assert!(!is_available(&mut solo));
    command(&mut solo, Command::Resume);
    assert!(is_available(&mut solo));
    let mut witness = Solo::new(&[Member::witness(1), Member::voter(2), Member::voter(3)]);
    witness.wait(TIMEOUT_MIN);
    assert!(!is_available(&mut witness));
}

#[test]
fn a_raised_term_ends_every_role_and_is_saved_before_it_is_used() {
    let mut follower = Solo::voters(3);
    follower.hear(2, 4);
    let mut leader = Solo::voters(3);
    leader.lead();
    leader.answer(2, 0);
    for mut solo in [follower, leader] {
        let start = solo.now;
        command(&mut solo, Command::RaiseTerm(Term(40)));
        assert_eq!((solo.role(), solo.leader(), solo.lease()), (Role::Follower, None, None));
        assert_eq!((solo.term(), solo.reason()), (40, Reason::TermRaised { term: Term(40) }));
        assert_eq!(solo.poll(), []);
        solo.save();
        assert_eq!((solo.poll(), solo.saved.term(), solo.vote()), (vec![], Term(40), None));

        solo.campaign();
        assert_eq!((solo.role(), solo.term()), (Role::Candidate, 41));
        assert!((ms(TIMEOUT_MIN)..=ms(TIMEOUT_MAX)).contains(&(solo.now - start)), "it has waited for a leader");
    }
}

#[test]
fn an_earlier_term_changes_nothing() {
    for term in [0, 4, 5] {
        let mut solo = Solo::leading(3);
        command(&mut solo, Command::RaiseTerm(Term(term)));
        assert_eq!((solo.role(), solo.term(), solo.poll(), solo.unsaved.take()), (Role::Leader, 5, vec![], None));
    }
}

/// A deposed leader may learn of its successor's term from a database before it hears the successor.
#[test]
fn a_node_that_is_told_its_leaders_term_does_not_disturb_the_leader() {
    let mut solo = Solo::leading(3);
    command(&mut solo, Command::RaiseTerm(Term(6)));
    for _ in 0..20 {
        solo.hear(2, 6);
        solo.wait(HEARTBEAT);
        assert_eq!((solo.role(), solo.leader(), solo.term()), (Role::Follower, Some(2), 6));
    }
}

#[test]
fn one_leader_takes_the_whole_cluster_to_a_raised_term() {
    let (mut cluster, leader) = Cluster::elected(3);
    cluster.run(Duration::from_secs(1));
    let start = cluster.now;
    cluster.node(leader).handle_command(start, Command::RaiseTerm(Term(1000))).unwrap();
    let next = cluster.elect();
    assert!(cluster.node(next).term() > Term(1000) && cluster.now - start < Duration::from_secs(2));
}

#[test]
fn after_the_last_term_there_are_no_elections() {
    let mut solo = Solo::voters(3);
    command(&mut solo, Command::RaiseTerm(Term(u64::MAX)));
    solo.wait(TIMEOUT_MIN);
    assert_eq!(only(&solo.receive(2, u64::MAX, REQUEST)).0, 2);
    assert_eq!(solo.saved.vote(), Some(NodeId(2)));
    solo.campaign();
    assert_eq!((solo.role(), solo.term(), solo.election.stats().elections), (Role::PreCandidate, u64::MAX, 0));
}
