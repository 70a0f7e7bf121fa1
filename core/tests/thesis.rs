//! The rules of Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014), for elections. Leases (section 6.4.1)
//! and transfers (3.10) have files of their own. There is no log here, so rules that compare logs do not apply.

use std::collections::{BTreeMap, BTreeSet};

use crate::common::{
    Cluster, HEARTBEAT, TICK, TIMEOUT_MAX, TIMEOUT_MIN, config, message, ms,
    solo::{PEER_TIME, REFUSAL, REQUEST, Solo, VOTE, only, state, to_all},
    voters,
};
use symphony_raft::{Body, Duration, Instant, Member, Message, NodeId, Reason, Role, Term, Timing, Verdict};

const SECOND: Duration = Duration::from_secs(1);

/// Section 3.2, and 3.9: safety does not depend on timing. The model checker and the simulator cover all cases.
#[test]
fn a_term_has_one_leader_at_most() {
    let mut cluster = Cluster::voters(5);
    let mut leaders = BTreeMap::new();
    for round in 0..60_u16 {
        let leader = cluster.leaders().first().copied().unwrap_or(1);
        cluster.heal();
        cluster.cut(leader, leader % 5 + 1);
        match round % 3 {
            0 => cluster.cut_off(leader),
            1 => cluster.cut(leader % 5 + 1, (leader + 1) % 5 + 1),
            _ => {}
        }
        for _ in 0..20 {
            cluster.run(ms(25));
            for id in cluster.leaders() {
                assert_eq!(*leaders.entry(cluster.node(id).term()).or_insert(id), id);
            }
        }
    }
    assert!(leaders.len() > 10, "{leaders:?}");
}

/// Section 3.3. A leader ignores the later terms of candidates (section 4.2.3).
#[test]
fn a_later_term_in_any_message_makes_a_node_a_follower() {
    let mut follower = Solo::voters(5);
    follower.wait(TIMEOUT_MIN);
    let (mut candidate, mut leader) = (follower.clone(), follower.clone());
    candidate.campaign();
    leader.lead();
    for solo in [follower, candidate, leader] {
        let (now, echo) = (solo.now, Some(solo.now));
        for body in [
            Body::Heartbeat { sent: now, echo },
            Body::HeartbeatReply { echo, sent: now, promise: ms(0), available: true },
            Body::RequestPreVote { round: now },
            Body::RequestPreVoteReply { round: now, verdict: Verdict::StaleTerm, sent: now },
            REQUEST,
            VOTE,
            Body::TimeoutNow { echo },
        ] {
            let mut solo = solo.clone();
            let is_request = matches!(body, REQUEST | Body::RequestPreVote { .. });
            let stays = is_request && solo.role() == Role::Leader;
            solo.receive(2, 9, body);
            let expected = if stays { (5, Role::Leader) } else { (9, Role::Follower) };
            assert_eq!((solo.term(), solo.role()), expected, "{body:?}");
            assert_eq!(solo.saved.term(), solo.election.term());
        }
    }
}

/// Section 3.3. The answers to stale requests for votes are in `votes.rs`.
#[test]
fn a_heartbeat_of_an_earlier_term_is_answered_with_the_present_one_and_changes_nothing() {
    let mut follower = Solo::voters(5);
    follower.wait(TIMEOUT_MIN);
    let mut candidate = follower.clone();
    candidate.campaign();
    for mut solo in [follower, candidate] {
        let (role, term) = (solo.role(), solo.election.term());
        let (to, answer) = only(&solo.hear(5, term.0 - 1));
        let body = Body::HeartbeatReply { echo: None, sent: solo.now, promise: ms(0), available: true };
        assert_eq!((to, answer), (5, message(term.0, body)));
        assert_eq!((solo.role(), solo.term(), solo.leader()), (role, term.0, None));
    }
}

/// Section 3.3.
#[test]
fn an_answer_of_an_earlier_term_changes_nothing() {
    let mut solo = Solo::voters(3);
    solo.campaign();
    solo.receive(2, 4, VOTE);
    assert_eq!((solo.role(), solo.term()), (Role::Candidate, 5));
    solo.receive(2, 5, VOTE);
    solo.receive(2, 4, solo.heartbeat_reply(0, TIMEOUT_MIN));
    assert_eq!((solo.role(), solo.lease()), (Role::Leader, None));
}

/// Section 3.4.
#[test]
fn a_node_starts_as_a_follower_and_stays_one_while_it_hears_a_leader() {
    let mut solo = Solo::voters(3);
    assert_eq!((solo.role(), solo.leader()), (Role::Follower, None));
    for _ in 0..100 {
        solo.hear(2, 4);
        assert_eq!((solo.role(), solo.leader()), (Role::Follower, Some(2)));
        assert!(solo.wait(TIMEOUT_MIN - 1).is_empty());
    }
    assert_eq!(solo.election.stats().pre_votes, 0);
}

/// Section 3.4.
#[test]
fn a_leader_sends_heartbeats_to_everybody_at_once_and_then_at_every_interval() {
    let mut solo =
        Solo::new(&[Member::voter(1), Member::voter(2), Member::voter(3), Member::witness(4), Member::observer(5)]);
    let mut sent = solo.lead();
    for _ in 0..3 {
        assert_eq!(sent.iter().map(|(to, _)| *to).collect::<Vec<_>>(), [2, 3, 4, 5]);
        assert!(sent.iter().all(|(_, message)| {
            message.term == Term(5) && matches!(message.body, Body::Heartbeat { sent, .. } if sent == solo.now)
        }));
        assert_eq!(solo.idle(), ms(HEARTBEAT));
        sent = solo.wait_idle();
    }
}

/// Section 3.4.
#[test]
fn a_candidate_enters_the_next_term_votes_for_itself_and_asks_every_voter() {
    let mut members = voters(4);
    members.extend([Member::witness(5), Member::observer(6)]);
    let mut solo = Solo::new(&members);
    let request = message(5, REQUEST);
    assert_eq!(to_all(&solo.campaign()), (vec![2, 3, 4, 5], request));
    assert_eq!((solo.role(), solo.saved.term(), solo.vote(), solo.leader()), (Role::Candidate, Term(5), Some(1), None));
}

/// Section 3.4.
#[test]
fn a_majority_of_all_voters_wins_and_each_counts_once() {
    for (size, needed) in [(1, 0), (2, 1), (3, 1), (4, 2), (5, 2), (6, 3), (7, 3)] {
        let mut solo = Solo::voters(size);
        solo.campaign();
        for voter in 2..1 + needed {
            for _ in 0..3 {
                solo.receive(voter, 5, VOTE);
                assert_eq!(solo.role(), Role::Candidate, "{size} voters");
            }
        }
        if needed > 0 {
            solo.receive(1 + needed, 5, VOTE);
        }
        assert_eq!(solo.reason(), Reason::Elected { votes: u32::from(needed) + 1 });
        assert_eq!((solo.role(), solo.leader()), (Role::Leader, Some(1)), "{size} voters");
    }
}

/// Section 3.4.
#[test]
fn answers_of_observers_do_not_count() {
    let mut solo = Solo::new(&[Member::voter(1), Member::voter(2), Member::voter(3), Member::observer(4)]);
    solo.start_pre_vote();
    let round = solo.now;
    solo.grant_pre_vote(4, round);
    assert_eq!(solo.role(), Role::PreCandidate);
    solo.grant_pre_vote(2, round);
    solo.receive(4, 5, VOTE);
    assert_eq!(solo.role(), Role::Candidate);
}

/// Sections 3.4 and 3.8.
#[test]
fn a_node_votes_for_the_first_candidate_of_a_term_alone_also_after_a_restart() {
    let mut solo = Solo::voters(4);
    for _ in 0..2 {
        solo.wait(TIMEOUT_MIN);
        for (from, verdict) in [(3, Verdict::Granted), (2, Verdict::AlreadyVoted), (3, Verdict::Granted)] {
            let reply = message(5, Body::RequestVoteReply { verdict, sent: solo.now });
            assert_eq!(only(&solo.receive(from, 5, REQUEST)), (from, reply));
            assert_eq!(solo.vote(), Some(3));
        }
        solo.restart();
        solo.poll_and_save();
        assert_eq!((solo.term(), solo.role()), (5, Role::Follower));
    }
}

/// Figure 3.1, rules for followers.
#[test]
fn a_vote_restarts_the_election_timeout_and_a_refusal_does_not() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    assert!(solo.idle() < ms(TIMEOUT_MIN));
    solo.receive(2, 5, REQUEST);
    assert!((ms(TIMEOUT_MIN)..=ms(TIMEOUT_MAX)).contains(&solo.idle()));
    let timeout = solo.wake_at;
    solo.pass(1);
    solo.receive(3, 5, REQUEST);
    solo.receive(2, 5, REQUEST);
    assert_eq!(solo.wake_at, timeout);
}

/// Section 3.4.
#[test]
fn a_candidate_follows_a_leader_of_its_term_or_a_later_one() {
    let mut pre_candidate = Solo::voters(5);
    pre_candidate.start_pre_vote();
    let mut candidate = Solo::voters(5);
    candidate.campaign();
    for (mut solo, term) in [(pre_candidate, 4), (candidate.clone(), 5), (candidate, 6)] {
        solo.hear(3, term);
        assert_eq!((solo.role(), solo.leader(), solo.term()), (Role::Follower, Some(3), term));
    }
}

/// Section 3.4: every election has a timeout of its own.
#[test]
fn a_split_vote_is_followed_by_an_election_in_a_later_term() {
    let mut solo = Solo::voters(3);
    for term in 5..9 {
        solo.campaign();
        let start = solo.now;
        solo.receive(2, term, Body::RequestVoteReply { verdict: Verdict::AlreadyVoted, sent: PEER_TIME });
        assert_eq!((solo.role(), solo.term()), (Role::Candidate, term));
        while solo.role() == Role::Candidate {
            solo.wait_idle();
        }
        assert!((ms(TIMEOUT_MIN)..=ms(TIMEOUT_MAX)).contains(&(solo.now - start)));
    }
    assert_eq!(solo.election.stats().elections, 4);
}

/// Sections 3.4, 9.3 and 9.4.
#[test]
fn every_round_of_pre_votes_is_drawn_anew_from_the_range_of_the_configuration() {
    for (min, max) in [(10, 20), (12, 24), (150, 300), (1000, 60_000)] {
        let (heartbeat_interval, election_timeout_min, election_timeout_max) = (ms(min / 2), ms(min), ms(max));
        let timing = Timing { heartbeat_interval, election_timeout_min, election_timeout_max, ..Timing::LOCAL };
        let mut solo = Solo::with(&voters(3), timing, state(4, None));
        let mut waits = BTreeSet::new();
        for _ in 0..200 {
            solo.hear(2, 4);
            solo.start_pre_vote();
            waits.insert(solo.election.snapshot().election_timer - solo.now);
        }
        let (shortest, longest) = (*waits.first().unwrap(), *waits.last().unwrap());
        let tenth = ms((max - min).div_ceil(10));
        assert!(ms(min) <= shortest && shortest < ms(min) + tenth, "{shortest:?} of {min} to {max} ms");
        assert!(ms(max) - tenth < longest && longest <= ms(max), "{longest:?} of {min} to {max} ms");
        assert!(waits.len() > 190, "{} different waits", waits.len());
    }
}

/// Section 9.2.
#[test]
fn nodes_that_start_at_once_wait_differently() {
    let wait = |(id, seed)| {
        let mut solo = Solo::unsaved(config(id, &voters(3), Timing::LOCAL, seed), state(1, None), Instant::MIN);
        solo.poll_and_save();
        solo.idle()
    };
    assert_eq!(BTreeSet::from([(1, 7), (2, 7), (3, 7), (1, 8), (1, 9)].map(wait)).len(), 5);
}

/// Section 3.7.
#[test]
fn requests_are_repeated_to_voters_that_have_not_answered() {
    let mut solo = Solo::voters(5);
    let requests = solo.start_pre_vote();
    let round = solo.now;
    solo.grant_pre_vote(3, round);
    assert_eq!(solo.idle(), ms(HEARTBEAT));
    assert_eq!(to_all(&solo.wait_idle()), (vec![2, 4, 5], requests[0].1));
    solo.grant_pre_vote(2, round);
    solo.receive(4, 5, Body::RequestVoteReply { verdict: Verdict::AlreadyVoted, sent: PEER_TIME });
    for _ in 0..2 {
        assert_eq!(solo.idle(), ms(HEARTBEAT));
        assert_eq!(to_all(&solo.wait_idle()), (vec![2, 3, 5], message(5, REQUEST)));
    }
}

/// Section 3.8.
#[test]
fn a_vote_is_saved_before_it_is_sent() {
    let mut solo = Solo::voters(3);
    solo.wait(TIMEOUT_MIN);
    solo.give(2, 5, REQUEST);
    assert_eq!(solo.poll(), []);
    let outdated = solo.unsaved.take().unwrap();
    solo.give(2, 6, REQUEST);
    assert_eq!(solo.poll(), []);
    assert_eq!(solo.unsaved.as_ref().map(|state| (state.term(), state.vote())), Some((Term(6), Some(NodeId(2)))));
    solo.election.handle_saved(solo.now, &outdated);
    assert_eq!(solo.poll(), [], "another state was saved");
    solo.save();
    let body = Body::RequestVoteReply { verdict: Verdict::Granted, sent: solo.now };
    assert_eq!(only(&solo.poll()), (2, message(6, body)));
}

/// Section 3.8.
#[test]
fn a_candidates_own_vote_counts_when_it_is_saved() {
    let mut solo = Solo::voters(3);
    solo.start_pre_vote();
    let body = Body::RequestPreVoteReply { round: solo.now, verdict: Verdict::Granted, sent: PEER_TIME };
    solo.give(2, 4, body);
    assert_eq!((solo.poll(), solo.role()), (vec![], Role::Candidate));
    for from in [2, 3] {
        solo.give(from, 5, VOTE);
        assert_eq!((solo.poll(), solo.role()), (vec![], Role::Candidate));
    }
    solo.save();
    assert_eq!(solo.role(), Role::Leader);
}

/// Section 3.9: a round trip and a heartbeat interval must fit into the shortest election timeout.
#[test]
fn a_leader_stays_if_messages_take_much_less_time_than_election_timeouts() {
    for (delay, stays) in [(1, true), (20, true), (45, true), (60, false), (140, false)] {
        let mut cluster = Cluster::voters(5);
        cluster.delay = ms(delay);
        let latest_term = |cluster: &mut Cluster| {
            cluster.run(SECOND * 10);
            cluster.hosts.values().map(|host| host.node.term()).max()
        };
        let term = latest_term(&mut cluster);
        assert_eq!(latest_term(&mut cluster) == term && cluster.leaders().len() == 1, stays, "{delay} ms");
    }
}

/// Section 4.2.3.
#[test]
fn a_node_that_has_heard_a_leader_neither_votes_nor_enters_a_candidates_term() {
    // A new cluster starts in term 0.
    for term in [0, 1, 4] {
        let mut follower = Solo::with(&voters(3), Timing::LOCAL, state(term, None));
        follower.hear(2, term);
        follower.pass(TIMEOUT_MIN - 1);
        let mut leader = Solo::with(&voters(3), Timing::LOCAL, state(term, None));
        leader.lead();
        for (solo, ago) in [(follower, ms(TIMEOUT_MIN - 1)), (leader, ms(0))] {
            for request in [REQUEST, Body::RequestPreVote { round: PEER_TIME }] {
                let view = |solo: &Solo| (solo.role(), solo.leader(), solo.term(), solo.vote());
                let (mut asked, before) = (solo.clone(), view(&solo));
                for candidate_term in [solo.term(), solo.term() + 1] {
                    let (_, reply) = only(&asked.receive(3, candidate_term, request));
                    assert_eq!((verdict(&reply), view(&asked)), (Verdict::LeaderHeard { ago }, before), "{request:?}");
                    assert_eq!(reply.term, Term(before.2));
                }
                if before.0 == Role::Follower {
                    asked.pass(1);
                    asked.receive(3, term + 1, request);
                    assert_eq!(asked.term(), term + 1);
                }
            }
        }
    }
}

/// Section 4.2.3: before the restart, the node may have promised a leader not to vote for anybody else. Its state may also
/// be an old copy, without its latest vote; then its peers need time to tell it.
#[test]
fn a_node_neither_votes_nor_campaigns_for_the_shortest_timeout_after_its_first_save() {
    let mut solo = Solo::voters(3);
    solo.restart();
    for _ in 0..TIMEOUT_MAX * 3 {
        solo.pass(1);
        assert_eq!(solo.poll(), []);
    }
    solo.save();
    solo.wait(TIMEOUT_MIN - 1);
    let transfer = Body::RequestVote { released_term: Some(Term(4)) };
    for request in [REQUEST, transfer] {
        let (_, reply) = only(&solo.clone().receive(2, 5, request));
        assert_eq!((reply.term, verdict(&reply)), (Term(4), Verdict::JustStarted));
    }
    let mut successor = solo.clone();
    let (_, reply) = only(&successor.hear(3, 4));
    assert!(matches!(reply.body, Body::HeartbeatReply { available: false, .. }));
    successor.receive(3, 4, Body::TimeoutNow { echo: Some(successor.now) });
    successor.receive(2, 5, transfer);
    assert_eq!((successor.role(), successor.term(), successor.vote()), (Role::Follower, 4, None));

    solo.pass(1);
    for (from, term) in [(2, 5), (3, 6)] {
        let (_, reply) = only(&solo.receive(from, term, REQUEST));
        assert_eq!(verdict(&reply), Verdict::Granted, "later saves start no further wait");
    }
}

fn verdict(reply: &Message) -> Verdict {
    match reply.body {
        Body::RequestVoteReply { verdict, .. } | Body::RequestPreVoteReply { verdict, .. } => verdict,
        other => panic!("{other:?}"),
    }
}

/// Sections 4.2.3 and 9.1: followers that protect their leader do not delay the election after its death.
#[test]
fn the_election_after_a_leaders_death_takes_one_timeout_and_two_round_trips() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(&voters(3), seed);
        let leader = cluster.elect();
        cluster.run(SECOND + ms(seed * 7));
        cluster.stop(leader);
        let died_at = cluster.now;
        cluster.run_until(|cluster| !cluster.leaders().is_empty());
        let time = cluster.now - died_at;
        assert!(time <= ms(TIMEOUT_MAX) + cluster.delay * 4, "seed {seed}: {time:?}");
    }
}

/// Section 6.2.
#[test]
fn a_follower_forgets_its_leader_when_it_campaigns_and_when_the_term_changes() {
    let mut solo = Solo::voters(3);
    solo.hear(2, 4);
    solo.start_pre_vote();
    assert_eq!(solo.leader(), None);
    solo.hear(2, 4);
    assert_eq!(solo.leader(), Some(2));
    solo.receive(3, 5, REFUSAL);
    assert_eq!((solo.term(), solo.leader()), (5, None));
}

/// Section 9.6.
#[test]
fn a_pre_vote_changes_neither_terms_nor_votes() {
    let mut asking = Solo::voters(3);
    let requests = asking.start_pre_vote();
    let body = Body::RequestPreVote { round: asking.now };
    assert_eq!(to_all(&requests), (vec![2, 3], message(4, body)));
    let mut asked = Solo::voters(3);
    asked.wait(TIMEOUT_MIN);
    for from in [2, 3] {
        let (to, reply) = only(&asked.receive(from, 4, body));
        assert_eq!((to, verdict(&reply)), (from, Verdict::Granted), "any number of candidates");
    }
    for solo in [asking, asked] {
        assert_eq!((solo.term(), solo.vote(), solo.election.stats().elections), (4, None, 0));
    }
}

/// Section 9.6.
#[test]
fn an_election_starts_when_a_majority_grants_pre_votes_of_this_round() {
    let mut solo = Solo::voters(5);
    solo.start_pre_vote();
    let round = solo.now;
    solo.grant_pre_vote(2, round);
    solo.grant_pre_vote(2, round);
    solo.grant_pre_vote(3, round - TICK);
    let reply = |verdict| Body::RequestPreVoteReply { round, verdict, sent: PEER_TIME };
    solo.receive(4, 3, reply(Verdict::Granted));
    let verdict = Verdict::LeaderHeard { ago: ms(80) };
    solo.receive(4, 4, reply(verdict));
    assert_eq!(solo.reason(), Reason::PreVoteRefused { by: NodeId(4), verdict });
    assert_eq!((solo.role(), solo.term()), (Role::PreCandidate, 4));
    solo.grant_pre_vote(5, round);
    assert_eq!((solo.role(), solo.term()), (Role::Candidate, 5));
}

/// Sections 4.2.3 and 9.6.
#[test]
fn a_node_that_was_cut_off_comes_back_in_the_same_term_and_does_not_disturb_the_leader() {
    let (mut cluster, leader) = Cluster::elected(5);
    let term = cluster.node(leader).term();
    let other = leader % 5 + 1;
    cluster.cut_off(other);
    cluster.run(SECOND * 20);
    assert!(cluster.node(other).stats().pre_votes > 10);
    assert_eq!((cluster.node(other).term(), cluster.node(other).stats().elections), (term, 0));
    cluster.heal();
    cluster.run(SECOND * 5);
    assert_eq!((cluster.elect(), cluster.node(leader).term()), (leader, term));
}
