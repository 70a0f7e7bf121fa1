//! What a node tells its program: events, reasons, counters, views of peers, and errors.

use std::collections::BTreeSet;

use crate::common::{
    config, keys, ms,
    solo::{PEER_TIME, REFUSAL, REQUEST, Solo, VOTE, state},
    voters,
};
use symphony_raft::{
    Alarm, Body, Boot, ClusterId, CommandError, Config, ConfigError, DatagramError, Duration, Event, Member,
    MemberKind, NodeId, Reason, Retirement, Role, StateError, Term, Timing, Verdict,
};

const NODE: NodeId = NodeId(712);

#[test]
fn every_change_has_its_reason_and_its_time() {
    let mut solo = Solo::voters(5);
    let start = solo.now;
    assert_eq!(solo.election.stats().change, (start, Reason::Started));
    solo.start_pre_vote();
    let (round, verdict) = (solo.now, Verdict::LeaderHeard { ago: ms(80) });
    solo.receive(3, 4, Body::RequestPreVoteReply { round, verdict, sent: PEER_TIME });
    assert_eq!(solo.reason(), Reason::PreVoteRefused { by: NodeId(3), verdict });
    assert_eq!(solo.election.stats().change, (solo.now, Reason::LeaderSilent { ago: None }), "a refusal is no change");

    solo.hear(2, 4);
    let heard = solo.now;
    assert_eq!(solo.election.stats().latest, (heard, Reason::LeaderHeard { leader: NodeId(2) }));
    solo.pass(5);
    solo.receive(2, 4, Body::Heartbeat { sent: heard, echo: Some(heard) });
    assert_eq!(solo.election.stats().latest.0, heard);
    solo.start_pre_vote();
    assert_eq!(solo.reason(), Reason::LeaderSilent { ago: Some(solo.now - heard - ms(5)) });

    let election = solo.campaign();
    assert_eq!((election.len(), solo.reason()), (4, Reason::Campaigned { released_term: None }));
    solo.receive(2, 5, VOTE);
    solo.receive(4, 4, REFUSAL);
    assert_eq!(solo.reason(), Reason::VoteRefused { by: NodeId(4), verdict: Verdict::StaleTerm });
    while solo.role() == Role::Candidate {
        solo.wait_idle();
    }
    assert_eq!(solo.reason(), Reason::ElectionUndecided { votes: 2 });
    solo.receive(3, 6, REQUEST);
    assert_eq!(solo.reason(), Reason::VotedFor { candidate: NodeId(3) });
    solo.receive(2, 7, VOTE);
    assert_eq!(solo.reason(), Reason::HigherTerm { from: NodeId(2), term: Term(7) });
}

#[test]
fn counters_tell_what_has_happened() {
    let mut solo = Solo::new(&[Member::voter(1), Member::voter(2), Member::witness(3), Member::observer(4)]);
    let counters = |solo: &Solo| {
        let stats = solo.election.stats();
        (stats.pre_votes, stats.elections, stats.impossible_messages)
    };
    solo.lead();
    solo.hear(2, 5);
    assert_eq!((counters(&solo), solo.role()), ((1, 1, 1), Role::Leader), "a second leader of one term");
}

#[test]
fn a_leader_sees_when_its_peers_have_answered() {
    let mut solo = Solo::new(&[Member::voter(1), Member::voter(2), Member::witness(3), Member::observer(4)]);
    let answered = |solo: &Solo| solo.election.peers(solo.now).map(|peer| peer.answered_ago).collect::<Vec<_>>();
    assert_eq!(answered(&solo), [None, None, None]);
    solo.lead();
    solo.pass(30);
    solo.answer(2, 10);
    solo.answer(2, 20);
    solo.answer(4, 0);
    solo.pass(5);
    assert_eq!(answered(&solo), [Some(ms(15)), Some(ms(35)), Some(ms(5))]);
    let kinds = solo.election.peers(solo.now).map(|peer| (peer.id.0, peer.kind));
    assert!(kinds.eq([(2, MemberKind::Voter), (3, MemberKind::Witness), (4, MemberKind::Observer)]));
}

#[test]
fn bad_news_is_reported_at_once_and_good_news_when_it_is_saved() {
    let mut solo = Solo::voters(3);
    let changed = |term, leader: Option<u16>| Event::LeaderChanged { term: Term(term), leader: leader.map(NodeId) };
    for term in [5, 6] {
        solo.events.clear();
        solo.give(2, term, Body::Heartbeat { sent: PEER_TIME, echo: Some(solo.now) });
        solo.poll();
        assert_eq!(solo.events, []);
        solo.save();
        solo.poll();
        assert_eq!(solo.events, [changed(term, Some(2))], "also if the same node leads in another term");
    }
    solo.lead();
    solo.answer(2, 0);
    solo.events.clear();
    solo.give(3, 9, Body::Heartbeat { sent: PEER_TIME, echo: None });
    solo.poll();
    assert_eq!(solo.events, [Event::LeaseLost, changed(7, None)]);
}

#[test]
fn a_node_that_has_retired_says_so_and_sleeps() {
    // It cannot count another start.
    let mut solo = Solo::with(&voters(3), Timing::LOCAL, state(4, None).with_boot(Boot(u32::MAX)));
    solo.wait_idle();
    assert_eq!((solo.role(), solo.reason()), (Role::Follower, Reason::Retired));
    assert_eq!(solo.idle(), Duration::from_secs(3600));
}

/// The numbers are an interface for programs in C and for logs.
#[test]
fn every_error_has_a_stable_code_and_a_text_of_its_own() {
    let config = [
        (ConfigError::OwnIdMissing, 1),
        (ConfigError::DuplicateId(NODE), 2),
        (ConfigError::PeersMaxTooSmall { needed: 4 }, 3),
        (ConfigError::TooManyMembers, 4),
        (ConfigError::NoVoter, 5),
        (ConfigError::HeartbeatZero, 6),
        (ConfigError::TimeoutBelowTwoHeartbeats, 7),
        (ConfigError::TimeoutRangeReversed, 8),
        (ConfigError::TimeoutRangeTooNarrow, 9),
        (ConfigError::TimeoutOutOfRange, 10),
        (ConfigError::DriftTooLarge, 11),
    ];
    let datagram = [
        (DatagramError::Malformed, 20, "malformed"),
        (DatagramError::TooLong, 21, "too_long"),
        (DatagramError::Version, 22, "version"),
        (DatagramError::Cluster, 23, "cluster"),
        (DatagramError::Receiver, 24, "receiver"),
        (DatagramError::Sender, 25, "sender"),
        (DatagramError::Key, 26, "key"),
        (DatagramError::Session, 27, "session"),
        (DatagramError::Replayed, 28, "replayed"),
        (DatagramError::Flood, 29, "flood"),
        (DatagramError::Forged, 30, "forged"),
        (DatagramError::Retired, 31, "retired"),
    ];
    let command = [
        (CommandError::NotLeader, 40),
        (CommandError::Retired, 41),
        (CommandError::NoSuccessor, 42),
        (CommandError::HandingOver { to: NODE }, 43),
    ];
    let state = [(StateError::BufferTooSmall, 50), (StateError::UnknownFormat, 51), (StateError::Corrupt, 52)];
    assert!(datagram.iter().all(|(error, _, name)| error.name() == *name));
    check_errors(config.map(|(error, code)| (error.code(), code, error.to_string())));
    check_errors(datagram.map(|(error, code, _)| (error.code(), code, error.to_string())));
    check_errors(command.map(|(error, code)| (error.code(), code, error.to_string())));
    check_errors(state.map(|(error, code)| (error.code(), code, error.to_string())));
}

fn check_errors<const COUNT: usize>(errors: [(u8, u8, String); COUNT]) {
    assert!(errors.iter().all(|(code, expected, _)| code == expected), "{errors:?}");
    assert_all_different(errors.map(|(.., text)| text).into());
}

#[test]
fn every_reason_and_every_alarm_has_a_text_of_its_own() {
    let (by, to, term) = (NODE, NODE, Term(4));
    let verdicts = [
        Verdict::Granted,
        Verdict::LeaderHeard { ago: ms(80) },
        Verdict::JustStarted,
        Verdict::StaleTerm,
        Verdict::AlreadyVoted,
        Verdict::OldDocument,
    ];
    let reasons = [
        Reason::Started,
        Reason::LeaderHeard { leader: by },
        Reason::LeaderSilent { ago: None },
        Reason::LeaderSilent { ago: Some(ms(80)) },
        Reason::Campaigned { released_term: None },
        Reason::Campaigned { released_term: Some(term) },
        Reason::ElectionUndecided { votes: 2 },
        Reason::VotedFor { candidate: by },
        Reason::Elected { votes: 2 },
        Reason::HigherTerm { from: by, term },
        Reason::TermRaised { term },
        Reason::QuorumLost,
        Reason::HandingOver { to },
        Reason::HandoverFailed,
        Reason::Paused,
        Reason::ClockWentBack,
        Reason::Retired,
    ];
    let peer = NODE;
    let alarms = [
        Alarm::ClockWentBack,
        Alarm::SnapshotResumed,
        Alarm::Impostor { peer },
        Alarm::PeerRolledBack { peer },
        Alarm::MembersDiffer { peer },
        Alarm::Retired(Retirement::IdTaken { by }),
        Alarm::Retired(Retirement::RolledBack { by }),
        Alarm::Retired(Retirement::Exhausted),
        Alarm::Retired(Retirement::Earlier),
    ];
    let mut texts: Vec<String> = reasons.iter().map(Reason::to_string).collect();
    texts.extend(verdicts.map(|verdict| Reason::PreVoteRefused { by, verdict }.to_string()));
    texts.extend(verdicts.map(|verdict| Reason::VoteRefused { by, verdict }.to_string()));
    texts.extend(alarms.map(|alarm| alarm.to_string()));
    texts.extend([Role::Follower, Role::PreCandidate, Role::Candidate, Role::Leader].map(|role| role.to_string()));
    assert_all_different(texts);
}

fn assert_all_different(texts: Vec<String>) {
    assert_eq!(texts.iter().collect::<BTreeSet<_>>().len(), texts.len(), "{texts:?}");
    assert!(texts.iter().all(|text| text.len() > 5 && !text.contains(['{', '('])), "{texts:?}");
}

/// Firmware engineers read "the number of members" into `PEERS_MAX`.
#[test]
fn a_peers_max_that_is_too_small_is_refused_with_the_one_that_is_needed() {
    let new = |members: &[Member]| Config::<2>::new(ClusterId([1; 16]), NodeId(1), members, Timing::LOCAL, keys(), 1);
    assert!(new(&voters(3)).is_ok());
    let error = new(&voters(5)).unwrap_err();
    assert_eq!(error, ConfigError::PeersMaxTooSmall { needed: 4 });
    assert!(error.to_string().contains("at least 4"), "{error}");
}

#[test]
fn the_limits_of_timing_and_of_cluster_size_are_exact() {
    let error_of = |heartbeat, min, max| {
        let micros = Duration::from_micros;
        let timing = Timing {
            heartbeat_interval: micros(heartbeat),
            election_timeout_min: micros(min),
            election_timeout_max: micros(max),
            clock_drift_max_percent: 49,
        };
        Config::<2>::new(ClusterId([1; 16]), NodeId(1), &voters(3), timing, keys(), 1).err()
    };
    const HOUR: u64 = 3_600_000_000;
    for (heartbeat, min, max, error) in [
        (1, 2000, 2001, None),
        (1000, 2000, 3000, None),
        (1000, 2000, HOUR, None),
        (1, 1999, 3000, Some(ConfigError::TimeoutOutOfRange)),
        (1000, 2000, HOUR + 1, Some(ConfigError::TimeoutOutOfRange)),
        (1001, 2000, HOUR, Some(ConfigError::TimeoutBelowTwoHeartbeats)),
        (1000, 2000, 2999, Some(ConfigError::TimeoutRangeTooNarrow)),
        (1, 2001, 2000, Some(ConfigError::TimeoutRangeReversed)),
    ] {
        assert_eq!(error_of(heartbeat, min, max), error, "{heartbeat} {min} {max}");
    }
    let largest = config::<63>(1, &voters(64), Timing::LOCAL, 1);
    assert_eq!((largest.id(), largest.peers().len(), largest.peers()[62]), (NodeId(1), 63, Member::voter(64)));
}
