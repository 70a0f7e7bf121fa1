//! A replay repeats the decisions of a node.

use symphony_raft::{
    Change, Command, Event, Member, MemberChange, NodeId, Term,
    record::{FORMAT, Input, Replay, ReplayError, Step, format_of},
};

use crate::common::{Cluster, SECRET, VALUE_MAX, ms, remove, set, voters};

fn replay(recording: &[u8]) -> Result<Vec<Step<6, VALUE_MAX>>, ReplayError> {
    Replay::new(recording)?.collect()
}

#[test]
fn a_replay_reports_the_same_events_wherever_the_recording_begins() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(&voters(3), seed);
        cluster.save_time = ms(seed);
        cluster.start(1);
        cluster.run(ms(20 * seed));
        for host in cluster.hosts.values_mut() {
            host.node.begin_recording();
            host.events.clear();
        }
        let first = cluster.elect();
        cluster.cut_off(first);
        cluster.run(ms(2000));
        cluster.heal();
        let second = cluster.elect();
        cluster.change(second, Change { member: Some(MemberChange::Set(Member::observer(4))), value: Some(b"new") });
        let now = cluster.now;
        cluster.node(second).handle_command(now, Command::Pause).unwrap();
        cluster.start(3);
        cluster.behind.insert(2, ms(500));
        cluster.run(ms(1000));
        for id in [1, 2] {
            let host = &cluster.hosts[&id];
            let steps = replay(host.node.recording()).unwrap();
            let events = host.events.iter().copied().filter(|event| !matches!(event, Event::Alarm(_)));
            assert!(steps.iter().filter_map(|step| step.event).eq(events), "seed {seed}");
        }
    }
}

#[test]
fn a_replay_follows_a_snapshot_that_starts_over() {
    let (mut cluster, leader) = Cluster::elected(3);
    let follower = leader % 3 + 1;
    cluster.node(follower).begin_recording();
    let snapshot = cluster.node(follower).clone();
    cluster.run(ms(3000));
    *cluster.node(follower) = snapshot;
    cluster.run(ms(1000));

    let steps = replay(cluster.node(follower).recording()).unwrap();
    assert!(steps.iter().any(|step| step.input == Input::SnapshotResumed));
}

#[test]
fn a_replay_knows_which_peers_have_room() {
    for value in [None, Some(b"longer".as_slice())] {
        let (mut cluster, leader) = Cluster::elected(3);
        cluster.change(leader, Change::default());
        cluster.node(leader).begin_recording();
        cluster.change(leader, Change { value, ..remove(leader) });
        assert_eq!(replay(cluster.node(leader).recording()).err(), None);
    }
}

#[test]
fn a_replay_follows_the_only_voter_while_it_gets_a_second_one() {
    let (mut cluster, leader) = Cluster::elected(1);
    cluster.node(leader).begin_recording();
    cluster.join(2, Member::voter(leader));
    cluster.change(leader, set(Member::voter(2)));
    cluster.run_until(|cluster| cluster.voters_of(2) == [1, 2]);
    assert_eq!(replay(cluster.node(leader).recording()).err(), None);
}

/// The recorded leader removes itself and lengthens the value in one change, which today's rules refuse.
#[test]
fn an_earlier_recording_replays_up_to_the_first_decision_that_differs() {
    let recording = include_bytes!("recording-0.2.1.bin");
    assert_eq!(format_of(recording), 3);

    let results: Vec<_> = Replay::<6, VALUE_MAX>::new(recording).unwrap().collect();
    assert!(matches!(results.last(), Some(Err(ReplayError::Differs { .. }))), "{results:?}");
}

#[test]
fn commands_keep_their_numbers_in_recordings() {
    let commands: [(&[u8], Command); 6] = [
        (&[0, 0], Command::Transfer(None)),
        (&[1], Command::Pause),
        (&[2], Command::Resume),
        (&[3, 9], Command::RaiseTerm(Term(9))),
        (&[5], Command::ReleaseLease),
        (&[6, 1], Command::SetReluctant(true)),
    ];
    for (bytes, command) in commands {
        assert_eq!(postcard::from_bytes(bytes), Ok(command));
        assert_eq!(postcard::to_slice(&command, &mut [0; 16]).unwrap(), bytes);
    }
}

#[test]
fn a_recorded_resignation_is_read_as_a_pause() {
    assert_eq!(postcard::from_bytes(&[4]), Ok(Command::Pause));
}

#[test]
fn a_recording_has_no_key_and_strangers_cannot_fill_it() {
    let mut cluster = Cluster::voters(3);
    cluster.node(1).begin_recording();
    cluster.elect();
    let host = cluster.hosts.get_mut(&1).unwrap();
    host.poll();
    let before = host.node.recording().to_vec();
    assert!(!before.windows(SECRET.len()).any(|bytes| bytes == SECRET));
    host.receive(&[1; 60]).unwrap_err();
    assert_eq!(host.node.recording(), before);
}

#[test]
fn a_replay_notices_missing_inputs_and_damage() {
    let mut cluster = Cluster::voters(3);
    cluster.node(1).begin_recording();
    let start = cluster.node(1).recording().len();
    cluster.elect();
    let elected = cluster.node(1).recording().len();
    cluster.run(ms(100));
    let recording = cluster.node(1).begin_recording();
    let without_election = [&recording[..start], &recording[elected..]].concat();
    assert!(matches!(replay(&without_election), Err(ReplayError::Differs { .. })));
    for index in 0..start {
        let mut damaged = recording.clone();
        damaged[index] ^= 0x55;
        assert_eq!(replay(&damaged), Err(ReplayError::Unreadable));
    }
}

#[test]
fn a_later_recording_is_told_from_a_damaged_one() {
    let mut cluster = Cluster::voters(3);
    cluster.node(1).begin_recording();
    let recording = cluster.node(1).recording();
    let later = [b"symphony recording ", &[FORMAT + 1][..], recording].concat();
    assert_eq!([recording, &recording[1..], &later].map(format_of), [FORMAT, 1, FORMAT + 1]);
    assert_eq!(replay(&later), Err(ReplayError::Unreadable));
}

#[test]
fn a_leader_knows_the_round_trip_to_its_followers() {
    let mut cluster = Cluster::voters(2);
    cluster.delay = ms(7);
    let leader = cluster.elect();
    cluster.node(leader).begin_recording();
    cluster.run(ms(100));
    assert_eq!(cluster.node(leader).contact(NodeId(3 - leader)).unwrap().round_trip, Some(ms(14)));
}
