//! When nodes campaign, beyond the rules of the thesis.

use crate::common::{
    Cluster, HEARTBEAT, TICK, TIMEOUT_MAX, TIMEOUT_MIN, ms,
    solo::{PEER_TIME, REFUSAL, Solo, VOTE},
    voters,
};
use symphony_raft::{Body, Command, Duration, Member, Reason, Role, Term, Verdict};

const SECOND: Duration = Duration::from_secs(1);

/// Two candidates at the same time would split the votes. A candidate that cannot win delays the others only once.
#[test]
fn a_follower_that_grants_a_pre_vote_puts_off_its_own_campaign_by_a_heartbeat_interval_once() {
    let request = Body::RequestPreVote { round: PEER_TIME };
    let solo = Solo::voters(3);
    let timeout = solo.wake_at;
    for (before, term, expected) in [
        (TICK, 4, timeout - TICK + ms(HEARTBEAT)),
        (ms(HEARTBEAT + 1), 4, timeout),
        // Refused.
        (TICK, 3, timeout),
    ] {
        let mut solo = solo.clone();
        solo.now = timeout - before;
        solo.receive(2, term, request);
        assert_eq!(solo.wake_at, expected, "{before:?} before its timeout");
        solo.now = expected - TICK;
        solo.receive(3, 4, request);
        assert!(solo.wake_at == expected || expected == timeout, "once");
    }
    // The first successor has nobody to give way to: it times out when its promise ends.
    let mut solo = Solo::new(&[Member::voter(1), Member::voter(2).with_priority(1), Member::voter(3)]);
    for _ in 0..2 {
        solo.hear(3, 4);
        solo.now = solo.wake_at - TICK;
        solo.receive(2, 4, request);
        assert_eq!(solo.idle(), ms(HEARTBEAT), "once after every heartbeat");
    }
}

/// Its followers would refuse every other candidate. Without a lease, two leaders could depose each other for ever.
#[test]
fn a_leader_with_a_lease_that_learns_of_a_later_term_from_a_reply_campaigns_at_once() {
    let pre_vote = Body::RequestPreVoteReply { round: PEER_TIME, verdict: Verdict::StaleTerm, sent: PEER_TIME };
    let reply = Body::HeartbeatReply { echo: None, sent: PEER_TIME, promise: ms(0), available: true };
    for (body, has_lease, campaigns) in [
        (REFUSAL, true, true),
        (pre_vote, true, true),
        (reply, true, true),
        (Body::Heartbeat { sent: PEER_TIME, echo: None }, true, false),
        (Body::TimeoutNow { echo: None }, true, false),
        (REFUSAL, false, false),
        (reply, false, false),
    ] {
        let mut solo = Solo::leading(3);
        if has_lease {
            solo.answer(2, 0);
        }
        solo.receive(3, 8, body);
        let expected = if campaigns { (Role::Candidate, 9) } else { (Role::Follower, 8) };
        assert_eq!((solo.role(), solo.term()), expected, "{body:?}, lease: {has_lease}");
        assert_eq!(solo.reason() == Reason::Campaigned { released_term: Some(Term(5)) }, campaigns);
    }
}

#[test]
fn a_node_that_steps_down_waits_for_the_next_leader_and_for_nothing_else() {
    let (mut pre_candidate, mut candidate, mut leader) = (Solo::voters(3), Solo::voters(3), Solo::voters(3));
    pre_candidate.start_pre_vote();
    candidate.campaign();
    leader.lead();
    let mut handing_over = leader.clone();
    handing_over.answer(2, 0);
    handing_over.election.handle_command(handing_over.now, Command::Transfer(None)).unwrap();
    for mut solo in [pre_candidate, candidate, leader, handing_over] {
        solo.receive(3, 9, VOTE);
        assert_eq!((solo.role(), solo.term()), (Role::Follower, 9));
        assert!((ms(TIMEOUT_MIN)..=ms(TIMEOUT_MAX)).contains(&solo.idle()), "{:?}", solo.idle());
    }
}

#[test]
fn a_witness_never_campaigns() {
    let mut solo = Solo::new(&[Member::witness(1), Member::voter(2), Member::voter(3)]);
    for _ in 0..10 {
        solo.wait_idle();
        assert_eq!((solo.role(), solo.reason()), (Role::Follower, Reason::LeaderSilent { ago: None }));
    }
    assert_eq!((solo.election.stats().pre_votes, solo.term()), (0, 4));
}

#[test]
fn nodes_that_are_cut_off_send_no_more_than_a_leader_and_its_followers() {
    let sent = |cluster: &mut Cluster| {
        cluster.run(SECOND * 5);
        let before = cluster.datagrams_sent;
        cluster.run(SECOND * 10);
        cluster.datagrams_sent - before
    };
    let mut cluster = Cluster::voters(7);
    let steady = sent(&mut cluster);
    (1..=7).for_each(|id| cluster.cut_off(id));
    let cut_off = sent(&mut cluster);
    assert!(cut_off > 0 && cut_off <= steady / 4, "{cut_off} datagrams, {steady} with a leader");
    (1..=7).for_each(|id| cluster.start(id));
    let restarted = sent(&mut cluster);
    assert!(restarted > 0 && restarted <= steady, "{restarted} datagrams after a restart, {steady} with a leader");
}

#[test]
fn a_leader_is_elected_within_ten_timeouts_after_a_long_time_without_network() {
    for (count, seed) in (2..=5).flat_map(|count| (0..20).map(move |seed| (count, seed))) {
        let mut cluster = Cluster::new(&voters(count), seed);
        cluster.elect();
        (1..=count).for_each(|id| cluster.cut_off(id));
        cluster.run(SECOND * 20);
        if seed % 2 == 0 {
            (1..=count).for_each(|id| cluster.start(id));
            cluster.run(SECOND * 20);
        }
        cluster.heal();
        let healed = cluster.now;
        cluster.elect();
        let time = cluster.now - healed;
        assert!(time <= ms(TIMEOUT_MAX) * 10, "{count} voters, seed {seed}: {time:?}");
    }
}
