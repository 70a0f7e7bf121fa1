//! Leadership transfers on command (thesis, section 3.10).

use crate::common::{
    Cluster, HEARTBEAT, TICK, TIMEOUT_MAX, TIMEOUT_MIN, message, ms,
    solo::{PEER_TIME, Sent, Solo, VOTE, to_all},
    voters,
};
use symphony_raft::{Body, Command, CommandError, Duration, Instant, Member, NodeId, Reason, Role, Term};

fn transfer(solo: &mut Solo, to: Option<u16>) -> Result<(), CommandError> {
    solo.election.handle_command(solo.now, Command::Transfer(to.map(NodeId)))
}

/// Returns the peers that are asked to campaign.
fn asked_to_campaign(sent: &Sent) -> Vec<u16> {
    let requests = sent.iter().filter(|(_, message)| matches!(message.body, Body::TimeoutNow { .. }));
    requests.map(|(to, _)| *to).collect()
}

#[test]
fn a_successor_campaigns_at_once_and_names_the_released_term() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    solo.hear(2, 4);
    let sent = solo.receive(2, 4, Body::TimeoutNow { echo: Some(solo.now) });
    let released_term = Some(Term(4));
    assert_eq!(to_all(&sent), (vec![2, 3], message(5, Body::RequestVote { released_term })));
    assert_eq!((solo.role(), solo.reason()), (Role::Candidate, Reason::Campaigned { released_term }));
}

/// So a request that was delayed or replayed does no harm.
#[test]
fn a_request_to_campaign_counts_only_if_it_is_recent_and_from_the_leader() {
    let follower = |members: &[Member]| {
        let mut solo = Solo::new(members);
        solo.wait(TIMEOUT_MIN);
        solo.hear(2, 4);
        solo
    };
    let solo = follower(&voters(3));
    let now = solo.now;
    for (from, term, echo, counts) in [
        (2, 4, Some(now - ms(TIMEOUT_MIN) + TICK), true),
        (2, 4, Some(now - ms(TIMEOUT_MIN)), false),
        (2, 4, Some(now + TICK), false),
        (2, 4, None, false),
        (2, 3, Some(now), false),
        (3, 4, Some(now), false),
    ] {
        let mut solo = solo.clone();
        solo.receive(from, term, Body::TimeoutNow { echo });
        assert_eq!((solo.role() == Role::Candidate, solo.term() == 5), (counts, counts), "{from} {term} {echo:?}");
    }
    let mut paused = solo;
    paused.election.handle_command(now, Command::Pause).unwrap();
    for mut solo in [paused, follower(&[Member::witness(1), Member::voter(2), Member::voter(3)])] {
        solo.receive(2, 4, Body::TimeoutNow { echo: Some(now) });
        assert_eq!((solo.role(), solo.term()), (Role::Follower, 4));
    }
}

/// In the thesis, the leader goes on in its term. Here its lease ended with the transfer, so it needs a new term.
#[test]
fn a_leader_whose_successor_does_not_take_over_campaigns_after_the_longest_timeout() {
    let mut solo = Solo::leading(3);
    solo.answer(2, 0);
    solo.answer(3, 0);
    assert_eq!(transfer(&mut solo, Some(2)), Ok(()));
    let end = solo.now + ms(TIMEOUT_MAX);
    let mut sent = solo.poll_and_save();
    while solo.wake_at < end {
        let request = message(5, Body::TimeoutNow { echo: Some(PEER_TIME) });
        assert_eq!(sent[0], (2, request), "at every heartbeat interval");
        solo.answer(2, 0);
        solo.answer(3, 0);
        sent = solo.wait_idle();
    }
    assert_eq!((solo.role(), solo.term()), (Role::Leader, 5));
    let request = message(6, Body::RequestVote { released_term: Some(Term(5)) });
    assert_eq!(to_all(&solo.wait_idle()), (vec![2, 3], request));
    assert_eq!((solo.now, solo.role()), (end, Role::Candidate));
}

#[test]
fn only_a_leader_hands_over_and_only_to_a_voter_that_answers_and_could_lead() {
    let mut solo =
        Solo::new(&[Member::voter(1), Member::voter(2), Member::voter(3), Member::witness(4), Member::observer(5)]);
    assert_eq!(transfer(&mut solo, Some(2)), Err(CommandError::NotLeader));
    solo.lead();
    assert_eq!(transfer(&mut solo, None), Err(CommandError::NoSuccessor), "it has not answered this leader yet");
    for peer in [2, 4, 5] {
        solo.answer(peer, 0);
    }
    for to in [1, 3, 4, 5, 9] {
        assert_eq!(transfer(&mut solo, Some(to)), Err(CommandError::NoSuccessor), "{to}");
    }
    solo.pass(TIMEOUT_MIN - 1);
    assert_eq!(transfer(&mut solo.clone(), Some(2)), Ok(()));
    solo.pass(1);
    assert_eq!(transfer(&mut solo, Some(2)), Err(CommandError::NoSuccessor), "silent for too long");

    let unavailable =
        Body::HeartbeatReply { echo: Some(solo.now), sent: PEER_TIME, promise: ms(150), available: false };
    solo.receive(2, 5, unavailable);
    for to in [None, Some(2)] {
        assert_eq!(transfer(&mut solo, to), Err(CommandError::NoSuccessor));
    }

    solo.answer(2, 0);
    solo.receive(2, 8, Body::Heartbeat { sent: PEER_TIME, echo: None });
    solo.lead();
    assert_eq!(transfer(&mut solo, Some(2)), Err(CommandError::NoSuccessor), "it has not answered in this leadership");
}

/// A request that could not be sent in its term would break the lease of the next one.
#[test]
fn a_request_to_campaign_is_sent_only_in_its_term_and_only_to_the_successor() {
    let mut solo = Solo::leading(3);
    solo.answer(2, 0);
    transfer(&mut solo, Some(2)).unwrap();
    solo.pass(HEARTBEAT);
    solo.give(3, 5, solo.heartbeat_reply(0, TIMEOUT_MIN));
    // The quorum answers, and the node is polled late.
    solo.pass(TIMEOUT_MAX - HEARTBEAT);
    assert_eq!((solo.poll(), solo.role(), solo.term()), (vec![], Role::Candidate, 6));
    solo.save();
    let sent = solo.receive(3, 6, VOTE);
    assert_eq!((solo.role(), asked_to_campaign(&sent)), (Role::Leader, vec![]));
    solo.answer(3, 0);
    transfer(&mut solo, Some(3)).unwrap();
    assert_eq!(asked_to_campaign(&solo.poll_and_save()), [3]);
}

#[test]
fn a_second_transfer_waits_for_the_first() {
    let mut solo = Solo::leading(3);
    solo.answer(3, 0);
    for (command, result) in [
        (Command::Transfer(None), Ok(())),
        (Command::Pause, Ok(())),
        (Command::Transfer(Some(NodeId(3))), Ok(())),
        (Command::Transfer(Some(NodeId(2))), Err(CommandError::HandingOver { to: NodeId(3) })),
    ] {
        assert_eq!(solo.election.handle_command(solo.now, command), result);
        assert_eq!((solo.role(), solo.reason()), (Role::Leader, Reason::HandingOver { to: NodeId(3) }));
    }
    while solo.role() == Role::Leader {
        solo.answer(2, 0);
        solo.answer(3, 0);
        solo.wait(HEARTBEAT);
    }
    assert_eq!((solo.role(), solo.reason(), solo.term()), (Role::Follower, Reason::HandoverFailed, 5), "it is paused");
}

#[test]
fn a_transfer_takes_milliseconds_and_leaves_a_leader_if_the_successor_dies() {
    for dies in [false, true] {
        let (mut cluster, leader) = Cluster::elected(5);
        cluster.run(Duration::from_secs(1));
        let (start, to, term) = (cluster.now, leader % 5 + 1, cluster.node(leader).term());
        cluster.node(leader).handle_command(start, Command::Transfer(Some(NodeId(to)))).unwrap();
        if dies {
            cluster.stop(to);
            assert_eq!(cluster.elect(), leader);
            cluster.run_until(|cluster| cluster.hosts[&leader].node.term() > term);
            assert_eq!(cluster.elect(), leader);
        } else {
            cluster.run_until(|cluster| cluster.leaders() == [to]);
            assert!(cluster.now - start < ms(20));
        }
    }
}

/// The choice among several successors. Each peer has a priority, and the time since the heartbeat that it has answered.
#[test]
fn the_best_successor_has_the_highest_priority_and_has_answered_last() {
    type Successor = (u8, Option<u64>);
    let table: [(&[Successor], Option<u16>); 7] = [
        (&[(0, Some(0)), (0, Some(5))], Some(2)),
        (&[(0, Some(5)), (0, Some(0))], Some(3)),
        (&[(1, Some(5)), (0, Some(0))], Some(2)),
        (&[(0, Some(0)), (1, Some(5)), (2, Some(9))], Some(4)),
        (&[(0, Some(0)), (1, Some(5)), (2, None)], Some(3)),
        (&[(0, None), (0, Some(TIMEOUT_MIN - 1))], Some(3)),
        (&[(0, None), (0, Some(TIMEOUT_MIN))], None),
    ];
    for (peers, expected) in table {
        let mut members = vec![Member::voter(1).with_priority(9)];
        members.extend((2..).zip(peers).map(|(id, (priority, _))| Member::voter(id).with_priority(*priority)));
        let mut solo = Solo::new(&members);
        solo.lead();
        solo.pass(TIMEOUT_MIN);
        for (id, (_, answered_ago)) in (2..).zip(peers) {
            if let Some(ago) = answered_ago {
                solo.give(id, 5, solo.heartbeat_reply(*ago, TIMEOUT_MIN));
            }
        }
        assert_eq!(transfer(&mut solo, None).is_ok(), expected.is_some(), "{peers:?}");
        let sent = solo.poll_and_save();
        assert_eq!(asked_to_campaign(&sent), Vec::from_iter(expected), "{peers:?}");
    }
}

/// Otherwise a late reply of an earlier heartbeat could name a successor that is paused by now.
#[test]
fn a_late_answer_does_not_make_a_peer_available_again() {
    let mut solo = Solo::leading(3);
    solo.wait(HEARTBEAT);
    let answer = |echo: Instant, available| Body::HeartbeatReply {
        echo: Some(echo),
        sent: PEER_TIME,
        promise: ms(TIMEOUT_MIN),
        available,
    };
    solo.receive(2, 5, answer(solo.now, false));
    solo.receive(2, 5, answer(solo.now - ms(HEARTBEAT), true));
    assert_eq!(transfer(&mut solo, Some(2)), Err(CommandError::NoSuccessor));
}
