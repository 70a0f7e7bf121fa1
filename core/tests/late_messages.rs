//! Messages that arrive late, because the network or an attacker held them back, do not undo what later ones have done.

use crate::common::{
    HEARTBEAT, TIMEOUT_MIN, ms,
    solo::{PEER_TIME, REQUEST, Solo, VOTE, only, to_all},
};
use symphony_raft::{Body, Instant, Role, Verdict};

/// A heartbeat of node 2 that a follower counts.
fn heartbeat(solo: &Solo, sent: u64) -> Body {
    Body::Heartbeat { sent: Instant::from_micros(sent), echo: Some(solo.now) }
}

fn echo(reply: Body) -> Option<Instant> {
    match reply {
        Body::HeartbeatReply { echo, .. } => echo,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_late_heartbeat_is_answered_with_the_latest_and_does_not_put_off_an_election() {
    let mut solo = Solo::voters(3);
    solo.receive(2, 4, heartbeat(&solo, 700));
    solo.pass(5);
    let timeout = solo.wake_at;
    let reply = only(&solo.receive(2, 4, heartbeat(&solo, 699))).1.body;
    assert_eq!((echo(reply), solo.wake_at), (Some(Instant::from_micros(700)), timeout));
    solo.receive(2, 4, heartbeat(&solo, 700));
    assert_ne!(solo.wake_at, timeout, "the latest counts again");
}

/// A leader that has stepped down asks for pre-votes. Its last heartbeats must not make anybody follow it.
#[test]
fn a_heartbeat_sent_before_a_request_for_a_pre_vote_does_not_count() {
    let mut solo = Solo::voters(3);
    solo.receive(2, 4, Body::RequestPreVote { round: Instant::from_micros(900) });
    assert_eq!(solo.receive(2, 4, heartbeat(&solo, 899)), []);
    assert_eq!(solo.leader(), None);
    solo.receive(2, 4, heartbeat(&solo, 901));
    assert_eq!(solo.leader(), Some(2));
}

#[test]
fn late_messages_of_the_leader_do_not_change_the_answer_to_its_latest_heartbeat() {
    for late in [Body::RequestPreVote { round: PEER_TIME }, Body::Heartbeat { sent: PEER_TIME, echo: None }] {
        let mut solo = Solo::voters(3);
        solo.wait(TIMEOUT_MIN);
        solo.give(2, 4, heartbeat(&solo, 900));
        solo.give(2, 3, late);
        let (echo, promise) = (Some(Instant::from_micros(900)), ms(TIMEOUT_MIN));
        let expected = Body::HeartbeatReply { echo, sent: solo.now, promise, available: true };
        assert!(solo.poll_and_save().iter().any(|(to, message)| (*to, message.body) == (2, expected)), "{late:?}");
    }
}

/// The answer was sent by the new leader after the heartbeat that it overtook.
#[test]
fn an_answer_to_a_pre_vote_does_not_make_heartbeats_late() {
    let mut solo = Solo::voters(3);
    solo.start_pre_vote();
    let (round, verdict) = (solo.now, Verdict::LeaderHeard { ago: ms(0) });
    solo.receive(2, 4, heartbeat(&solo, 700));
    solo.receive(2, 4, Body::RequestPreVoteReply { round, verdict, sent: Instant::from_micros(702) });
    let reply = only(&solo.receive(2, 4, heartbeat(&solo, 701))).1.body;
    assert_eq!(echo(reply), Some(Instant::from_micros(701)));
}

/// The follower promises something only if the heartbeat echoes a recent time.
#[test]
fn a_late_request_for_a_pre_vote_does_not_change_what_heartbeats_echo() {
    let mut solo = Solo::leading(3);
    solo.answer(2, 0);
    solo.receive(2, 4, Body::RequestPreVote { round: Instant::from_micros(5) });
    let sent = solo.wait(HEARTBEAT);
    let body = Body::Heartbeat { sent: solo.now, echo: Some(PEER_TIME) };
    assert!(sent.iter().any(|(to, message)| (*to, message.body) == (2, body)), "{sent:?}");
}

#[test]
fn a_late_request_for_a_vote_does_not_take_back_the_vote_of_a_later_term() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    solo.give(2, 5, REQUEST);
    solo.give(2, 4, REQUEST);
    let reply = only(&solo.poll_and_save()).1.body;
    assert_eq!(reply, Body::RequestVoteReply { verdict: Verdict::Granted, sent: solo.now });
}

/// `StaleTerm` answers the request of an earlier term. The request of this term may have been lost.
#[test]
fn a_candidate_asks_again_if_the_answer_is_to_an_earlier_request() {
    let mut solo = Solo::voters(5);
    solo.campaign();
    for (from, verdict) in [(2, Verdict::StaleTerm), (3, Verdict::AlreadyVoted)] {
        solo.receive(from, 5, Body::RequestVoteReply { verdict, sent: PEER_TIME });
    }
    solo.receive(4, 5, VOTE);
    assert_eq!((solo.role(), to_all(&solo.wait(HEARTBEAT)).0), (Role::Candidate, vec![2, 5]));
}
