//! Leases (thesis, section 6.4.1), and a leader's contact with a quorum (6.2).

use crate::common::{
    Cluster, HEARTBEAT, START, TICK, TIMEOUT_MAX, TIMEOUT_MIN, message, ms,
    solo::{PEER_TIME, REFUSAL, Sent, Solo, VOTE, only, state, to_all},
    voters,
};
use symphony_raft::{Body, Command, Duration, Event, Instant, Member, Message, Reason, Role, Timing, Verdict};

/// Section 6.2: the time counts from when the answered heartbeats were sent. A leader that is answered stays.
#[test]
fn a_leader_steps_down_when_no_quorum_has_answered_for_the_longest_timeout() {
    let mut solo = Solo::leading(5);
    for _ in 0..100 {
        solo.answer(2, 0);
        solo.answer(4, 0);
        solo.wait(HEARTBEAT);
    }
    solo.answer(2, 0);
    solo.pass(10);
    solo.answer(3, 10);
    let ends = solo.now - ms(10) + ms(TIMEOUT_MAX);
    while solo.wake_at < ends {
        solo.answer(2, 0);
        assert_eq!(solo.role(), Role::Leader);
        solo.wait_idle();
    }
    solo.now = ends - TICK;
    solo.poll();
    assert_eq!((solo.wake_at, solo.role()), (ends, Role::Leader));
    solo.wait_idle();
    assert_eq!((solo.role(), solo.leader(), solo.term()), (Role::Follower, None, 5));
    assert_eq!(solo.reason(), Reason::QuorumLost);
}

/// The lease is shorter than the promise by what the clocks of both nodes may be wrong.
#[test]
fn a_lease_counts_from_when_the_heartbeat_was_sent_and_allows_for_clock_drift() {
    for (drift, micros) in [(0, 150_000), (1, 147_029), (10, 122_727), (49, 51_342)] {
        let timing = Timing { clock_drift_max_percent: drift, ..Timing::LOCAL };
        let mut solo = Solo::with(&voters(3), timing, state(4, None));
        solo.lead();
        assert_eq!(solo.lease(), None, "votes are no promises");
        let end = solo.now + Duration::from_micros(micros);
        solo.pass(7);
        solo.answer(2, 7);
        assert_eq!(solo.lease(), Some(end - solo.now), "drift {drift}");
        assert_eq!(solo.election.lease(end - TICK), Some(TICK));
        assert_eq!(solo.election.lease(end), None);
    }
}

#[test]
fn a_lease_is_as_old_as_the_latest_heartbeat_that_a_quorum_has_answered() {
    use Member as M;
    // The members besides node 1, a voter, each with the heartbeat of three that it answered (0 for none); then the
    // heartbeat that the lease counts from.
    let table: [(&[(Member, u64)], u64); 15] = [
        (&[(M::voter(2), 3)], 3),
        (&[(M::voter(2), 1)], 1),
        (&[(M::voter(2), 0)], 0),
        (&[(M::voter(2), 1), (M::voter(3), 3)], 3),
        (&[(M::voter(2), 0), (M::voter(3), 2)], 2),
        (&[(M::voter(2), 0), (M::witness(3), 2)], 2),
        (&[(M::voter(2), 0), (M::observer(3), 3)], 0),
        (&[(M::witness(2), 1), (M::observer(3), 3)], 1),
        (&[(M::voter(2), 1), (M::voter(3), 2), (M::voter(4), 3)], 2),
        (&[(M::voter(2), 1), (M::voter(3), 2), (M::voter(4), 3), (M::voter(5), 0)], 2),
        (&[(M::voter(2), 2), (M::voter(3), 2), (M::voter(4), 3), (M::voter(5), 1)], 2),
        (&[(M::voter(2), 3), (M::witness(3), 3), (M::voter(4), 1), (M::voter(5), 1)], 3),
        (&[(M::voter(2), 3), (M::observer(3), 3), (M::voter(4), 1), (M::voter(5), 1)], 1),
        (&[(M::voter(2), 3), (M::voter(3), 2), (M::voter(4), 1), (M::voter(5), 0), (M::voter(6), 0)], 1),
        (&[(M::observer(2), 0)], 3),
    ];
    for (row, from) in table {
        let members: Vec<Member> = std::iter::once(M::voter(1)).chain(row.iter().map(|(member, _)| *member)).collect();
        let timing = Timing { clock_drift_max_percent: 0, ..Timing::LOCAL };
        let mut solo = Solo::with(&members, timing, state(4, None));
        solo.lead();
        for heartbeat in 1..=3 {
            solo.wait(10);
            for (member, _) in row.iter().filter(|(_, answered)| *answered == heartbeat) {
                solo.answer(member.id.0, 0);
            }
        }
        assert_eq!(solo.lease(), (from > 0).then(|| ms(TIMEOUT_MIN - 10 * (3 - from))), "{row:?}");
    }
}

#[test]
fn only_promises_to_this_leadership_make_a_lease() {
    let mut solo = Solo::leading(3);
    solo.pass(20);
    let reply = |echo, promise| Body::HeartbeatReply { echo, sent: PEER_TIME, promise, available: true };
    for (echo, promise) in [
        (Some(solo.now), Duration::ZERO),
        (None, ms(TIMEOUT_MIN)),
        (Some(solo.now - ms(21)), ms(TIMEOUT_MIN)),
        (Some(solo.now + TICK), ms(TIMEOUT_MIN)),
        (Some(Instant::MAX), Duration::MAX),
    ] {
        solo.receive(2, 5, reply(echo, promise));
        assert_eq!(solo.lease(), None, "{echo:?} {promise:?}");
    }
    solo.receive(2, 5, reply(Some(solo.now), Duration::MAX));
    assert_eq!(solo.lease(), Some(ms(TIMEOUT_MIN)), "a lease is never longer than the shortest timeout");
}

/// The reply waits for a slow save. Meanwhile the promise has run out, and the leader's clock was heard again in another
/// message. With that later time in the reply, the leader would count on a promise that nobody has made.
#[test]
fn a_late_reply_promises_no_more_than_the_heartbeat_has_earned() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    let sent = Instant::from_secs(5);
    solo.give(2, 5, Body::Heartbeat { sent, echo: Some(solo.now) });
    assert_eq!(solo.poll(), [], "the new term is not saved yet");
    while solo.election.role() != Role::PreCandidate {
        solo.now = solo.wake_at;
        assert_eq!(solo.poll(), []);
    }
    solo.give(2, 5, Body::RequestPreVoteReply { round: START, verdict: Verdict::StaleTerm, sent: sent + ms(500) });
    let replies: Vec<_> =
        solo.poll_and_save().into_iter().filter(|(to, _)| *to == 2).map(|(_, sent)| sent.body).collect();
    let [Body::HeartbeatReply { echo, promise, .. }, ..] = replies[..] else { panic!("no reply: {replies:?}") };
    assert_eq!((echo, promise), (Some(sent), ms(TIMEOUT_MIN)));
}

/// Section 3.10: the request to campaign releases the voters from their promise, and it may arrive late.
#[test]
fn a_leader_that_hands_over_has_no_lease_for_the_rest_of_its_term() {
    let mut solo = Solo::leading(3);
    solo.answer(2, 0);
    assert!(solo.lease().is_some());
    solo.election.handle_command(solo.now, Command::Transfer(None)).unwrap();
    for _ in 0..2 {
        assert_eq!(solo.lease(), None);
        solo.wait(HEARTBEAT);
        solo.answer(2, 0);
        solo.answer(3, 0);
    }
}

#[test]
fn the_end_of_a_lease_is_reported_on_time() {
    let mut solo = Solo::leading(3);
    solo.events.clear();
    solo.receive(2, 5, solo.heartbeat_reply(0, 20));
    assert_eq!(solo.events, [Event::LeaseAcquired]);
    assert_eq!(solo.lease(), Some(Duration::from_micros(20_000 * 99 / 101)));
    assert_eq!(Some(solo.idle()), solo.lease());
    solo.now = solo.wake_at - TICK;
    solo.poll();
    assert_eq!(solo.events.len(), 1);
    solo.wait_idle();
    assert_eq!(solo.events, [Event::LeaseAcquired, Event::LeaseLost]);
}

#[test]
fn a_lease_ends_before_another_node_can_be_elected() {
    for seed in 0..50 {
        let mut cluster = Cluster::new(&voters(5), seed);
        let first = cluster.elect();
        cluster.run(Duration::from_secs(1) + ms(seed));
        cluster.cut_off(first);
        cluster.run_until(|cluster| {
            let has_lease = cluster.lease_holders() == [first];
            assert!(!has_lease || cluster.leaders() == [first], "seed {seed}");
            !has_lease
        });
        cluster.run(Duration::from_secs(1));
        assert_ne!(cluster.leaders(), [first]);
    }
}

/// Otherwise an attacker could hold back heartbeats of a dead leader and release them one by one.
#[test]
fn a_heartbeat_counts_only_if_it_echoes_a_recent_time_of_the_follower() {
    let now = Solo::voters(3).now + ms(TIMEOUT_MIN);
    for (echo, counts) in [
        (Some(now), true),
        (Some(now - ms(TIMEOUT_MIN) + TICK), true),
        (Some(now - ms(TIMEOUT_MIN)), false),
        (Some(now + TICK), false),
        (Some(Instant::MIN), false),
        (None, false),
    ] {
        let mut solo = Solo::voters(3);
        solo.wait(TIMEOUT_MIN);
        let timeout = solo.wake_at;
        let (to, message) = only(&solo.receive(2, 4, Body::Heartbeat { sent: PEER_TIME, echo }));
        let promise = if counts { ms(TIMEOUT_MIN) } else { Duration::ZERO };
        let reply = Body::HeartbeatReply { echo: Some(PEER_TIME), sent: now, promise, available: true };
        assert_eq!((to, message.body), (2, reply), "{echo:?}");
        assert_eq!((solo.leader().is_some(), solo.wake_at != timeout), (counts, counts), "{echo:?}");
    }
}

#[test]
fn a_follower_that_cannot_promise_yet_gets_one_more_heartbeat_at_once() {
    let mut solo = Solo::voters(3);
    for term in [5, 9] {
        solo.lead();
        solo.pass(3);
        let (to, message) = only(&solo.receive(3, term, solo.heartbeat_reply(3, 0)));
        assert_eq!((to, message.body), (3, Body::Heartbeat { sent: solo.now, echo: Some(PEER_TIME) }));
        assert_eq!(solo.receive(3, term, solo.heartbeat_reply(0, 0)), []);
        assert_eq!(solo.answer(2, 0), []);
        solo.receive(2, 8, Body::Heartbeat { sent: PEER_TIME, echo: None });
    }
}

/// Then the first heartbeat counts for every voter that was heard in this term, also if its vote is still on its way.
#[test]
fn the_first_heartbeat_echoes_the_latest_time_of_each_voter_in_this_term() {
    let at = |micros| Some(Instant::from_micros(micros));
    let mut solo = Solo::voters(6);
    // The clock of a peer may have started again since.
    solo.receive(3, 4, Body::Heartbeat { sent: Instant::from_secs(9), echo: None });
    solo.receive(5, 4, Body::Heartbeat { sent: Instant::from_secs(9), echo: None });
    solo.receive(2, 5, REFUSAL);
    solo.campaign();
    let pre_vote = |sent| Body::RequestPreVoteReply { round: Instant::MIN, verdict: Verdict::Granted, sent };
    solo.receive(3, 5, pre_vote(Instant::from_micros(88)));
    solo.receive(4, 6, Body::RequestVoteReply { verdict: Verdict::Granted, sent: Instant::from_micros(99) });
    solo.receive(4, 5, pre_vote(Instant::from_micros(88)));
    solo.receive(2, 6, VOTE);
    let heartbeats = solo.receive(3, 6, VOTE);
    let echoes = [(2, at(77)), (3, at(88)), (4, at(99)), (5, None), (6, None)];
    assert_eq!(echoes_of(&heartbeats), echoes);
}

fn echoes_of(heartbeats: &Sent) -> Vec<(u16, Option<Instant>)> {
    let echo = |(to, message): &(u16, Message)| match message.body {
        Body::Heartbeat { echo, .. } => Some((*to, echo)),
        _ => None,
    };
    heartbeats.iter().filter_map(echo).collect()
}

#[test]
fn a_heartbeat_of_an_earlier_term_gets_no_promise() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    solo.give(2, 4, Body::Heartbeat { sent: PEER_TIME, echo: Some(solo.now) });
    solo.give(3, 5, REFUSAL);
    let body = Body::HeartbeatReply { echo: None, sent: solo.now, promise: Duration::ZERO, available: true };
    assert_eq!(to_all(&solo.poll_and_save()), (vec![2], message(5, body)));
    solo.hear(2, 5);
    assert_eq!(solo.hear(2, 4), [], "the leader knows that the earlier term is over");
}
