//! Programs of release 0.0, alone and beside today's nodes.

#![allow(deprecated, reason = "the deprecated interface is under test")]
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that goes wrong may panic")]

use symphony_core::{
    Alarm, Body, Boot, ClusterId, Command, Config, ConfigError, DATAGRAM_SIZE_MAX, Duration, Endpoint, Event,
    Incarnation, Instant, Key, KeyRing, KnownPeer, Member, Message, NodeId, Role, Saved, Session, Term, Timing,
    secure::{Ends, Envelope, Text},
};
#[expect(
    unused_imports,
    reason = "cargo-semver-checks cannot see whether exports of another crate are still there"
)]
use symphony_core::{
    CommandError as _, DatagramError as _, MEMBERS_MAX as _, Retirement as _,
    secure::{Alarm as _, DatagramError as _, KEY_SIZE as _, Key as _, KeyRing as _, Retirement as _},
};
use symphony_raft::{self as raft, Change, DocumentVersion, MemberChange, Node, Output, PersistentState};

const CLUSTER: ClusterId = ClusterId([1; 16]);
const VOTERS: [Member; 3] = [Member::voter(1), Member::voter(2), Member::voter(3)];

#[test]
fn endpoints_elect_a_leader_and_another_after_a_restart_of_all() {
    let mut cluster = Cluster::new(&VOTERS, 0);
    let leader = cluster.elect();
    let term = cluster.endpoint(leader).term();
    let elected = Event::LeaderChanged { term, leader: Some(NodeId(leader)) };
    assert_eq!(cluster.events[usize::from(leader - 1)], [elected, Event::LeaseAcquired]);
    (1..=3).for_each(|id| cluster.restart(id, &VOTERS));
    let leader = cluster.elect();
    assert!(cluster.endpoint(leader).term() > term);
}

#[test]
fn endpoints_and_nodes_hand_the_leadership_to_each_other() {
    let mut cluster = Cluster::new(&VOTERS, 1);
    cluster.elect();
    for id in [1, 2, 1, 3] {
        cluster.hand_over(id);
    }
    let now = cluster.now;
    cluster.endpoint(3).handle_command(now, Command::Resign).unwrap();
    cluster.run_until(|cluster| cluster.leader().is_some_and(|leader| leader != 3));
    assert!(cluster.events[2].contains(&Event::LeaseLost));
}

#[test]
fn endpoints_confirm_no_change_that_they_would_forget() {
    let mut cluster = Cluster::new(&VOTERS, 1);
    cluster.hand_over(1);
    let end = cluster.now + Duration::from_secs(2);
    while cluster.now < end {
        assert!(cluster.add_observer().is_none(), "a majority has confirmed the document");
        cluster.step();
    }
    cluster.down = Some(1);
    cluster.run_until(|cluster| cluster.leader().is_some_and(|leader| leader != 1));
    cluster.down = None;
    cluster.hand_over(1);
}

#[test]
fn an_endpoint_votes_and_follows_after_the_other_nodes_have_changed_the_cluster() {
    let mut cluster = Cluster::new(&VOTERS, 2);
    cluster.hand_over(1);
    cluster.run_until(|cluster| cluster.add_observer().is_some());
    cluster.run_until(|cluster| cluster.node(2).document().members().count() == 4);
    assert!(Saved::try_from(cluster.node(2).state()).is_err(), "it would lose the change");
    cluster.restart(3, &VOTERS);
    cluster.down = Some(1);
    cluster.run_until(|cluster| cluster.leader() == Some(2) && cluster.endpoint(3).leader() == Some(NodeId(2)));
}

#[test]
fn an_endpoint_with_other_members_is_reported_once() {
    let mut cluster = Cluster::new(&VOTERS, 0);
    cluster.restart(3, &[VOTERS[0], VOTERS[1], Member::witness(3)]);
    cluster.elect();
    let alarms = cluster.events[0].iter().filter(|event| matches!(event, Event::Alarm(_)));
    assert!(alarms.eq(&[Event::Alarm(Alarm::MembersDiffer { peer: NodeId(3) })]));
}

#[test]
fn nothing_is_sent_before_the_latest_state_is_stored() {
    let (now, mut buffer) = (Instant::from_secs(1), [0; DATAGRAM_SIZE_MAX]);
    let mut node = Endpoint::new(config(1, &VOTERS, 0), Saved::provision([1; 8]), now);
    let first = node.poll_persist().unwrap();
    assert_eq!((node.poll_persist(), node.poll_transmit(now, &mut buffer)), (None, None));
    assert!(node.next_deadline() > now, "the program can sleep while it saves");
    node.handle_command(now, Command::RaiseTerm(Term(5))).unwrap();
    node.handle_persisted(now, &first);
    assert_eq!(node.poll_transmit(now, &mut buffer), None);
    let second = node.poll_persist().unwrap();
    node.handle_persisted(now, &second);
    assert!(node.next_deadline() <= now && node.poll_transmit(now, &mut buffer).is_some());
}

#[test]
fn a_state_keeps_its_bytes() {
    let bytes = [1, 2, 3, 4, 5, 6, 7, 8, 3, 0xAC, 2, 1, 0xC8, 1, 0, 1, 2, 9, 9, 9, 9, 9, 9, 9, 9, 4, 0x80, 1];
    let incarnation = Incarnation { install_salt: [9; 8], boot: Boot(4), session: Session(128) };
    let saved = Saved::<3> {
        install_salt: [1, 2, 3, 4, 5, 6, 7, 8],
        boot: Boot(3),
        term: Term(300),
        vote: Some(NodeId(200)),
        retired: false,
        peers: [KnownPeer { id: NodeId(2), incarnation }].into_iter().collect(),
    };
    assert_eq!(saved.encode(&mut [0; Saved::<3>::SIZE_MAX]).unwrap(), bytes);
    assert_eq!(Saved::decode(&bytes), Ok(saved.clone()));
    assert!(Saved::<3>::decode(&[&bytes[..], &[0]].concat()).is_err());
    assert_eq!(PersistentState::<3>::decode_format_1(&bytes), Ok(saved.into()));
}

#[test]
fn configurations_of_release_0_0_are_accepted_or_refused_as_then() {
    let check = |members: &[Member], timing| Config::<2>::new(CLUSTER, NodeId(1), members, timing, keys(), 0).err();
    let narrow = Timing { election_timeout_max: Duration::from_millis(160), ..Timing::LOCAL };
    assert_eq!(check(&VOTERS, narrow), None);
    assert_eq!(check(&VOTERS, Timing { clock_drift_max_percent: 50, ..narrow }), Some(ConfigError::DriftTooLarge));
    assert_eq!(check(&[1, 2, 3, 4].map(Member::voter), narrow), Some(ConfigError::TooManyMembers));
    assert_eq!(Cluster::new(&[Member::voter(1), Member::witness(2), Member::witness(3)], 0).elect(), 1);
}

#[test]
fn an_envelope_opens_a_heartbeat() {
    let mut cluster = Cluster::new(&VOTERS, 0);
    let leader = cluster.elect();
    let (now, mut buffer) = (cluster.now + Timing::LOCAL.heartbeat_interval, [0; DATAGRAM_SIZE_MAX]);
    let sent = cluster.endpoint(leader).poll_transmit(now, &mut buffer).unwrap();
    let (sender, receiver) = (cluster.endpoint(leader).incarnation(), cluster.endpoint(sent.to.0).incarnation());
    let envelope = Envelope::read(&buffer[..sent.len]).unwrap();
    assert_eq!((envelope.header.from_session, envelope.header.to_session), (sender.session, receiver.session));
    let text = envelope.open(&mut buffer[..sent.len], &keys(), CLUSTER, &Ends { sender, receiver });
    assert!(matches!(text, Ok(Text::Message(Message { body: Body::Heartbeat { .. }, .. }))), "{text:?}");
}

fn keys() -> KeyRing {
    KeyRing::new(Key::new(1, [7; 32])).also_receiving(Key::new(2, [8; 32]))
}

fn config(id: u16, members: &[Member], seed: u64) -> Config<3> {
    Config::new(CLUSTER, NodeId(id), members, Timing::LOCAL, keys(), seed).unwrap()
}

enum Program {
    /// An endpoint, and the bytes that it has stored.
    Old(Box<Endpoint<3>>, Vec<u8>),
    New(Box<Node<3>>),
}

/// Members with the ids 1 to 3, on one clock and a perfect network.
struct Cluster {
    now: Instant,
    programs: Vec<Program>,
    events: [Vec<Event>; 3],
    /// A member that is cut off.
    down: Option<u16>,
}

impl Cluster {
    /// The first `nodes` members are today's nodes, the others are endpoints.
    fn new(members: &[Member], nodes: u8) -> Self {
        let now = Instant::from_secs(1);
        let start = |id: u8| {
            if id <= nodes {
                let members: Vec<_> = members.iter().map(|member| (*member).into()).collect();
                let config = raft::Config::new(CLUSTER, NodeId(id.into()), &members, raft::Timing::LOCAL, keys(), 0);
                Program::New(Box::new(Node::new(config.unwrap(), PersistentState::new([id; 8]), micros(now))))
            } else {
                let saved = Saved::provision([id; 8]);
                let bytes = saved.encode(&mut [0; Saved::<3>::SIZE_MAX]).unwrap().to_vec();
                Program::Old(Box::new(Endpoint::new(config(id.into(), members, 0), saved, now)), bytes)
            }
        };
        Self { now, programs: (1..=3).map(start).collect(), events: Default::default(), down: None }
    }

    fn endpoint(&mut self, id: u16) -> &mut Endpoint<3> {
        let Program::Old(endpoint, _) = &mut self.programs[usize::from(id - 1)] else { unreachable!() };
        endpoint
    }

    fn node(&mut self, id: u16) -> &mut Node<3> {
        let Program::New(node) = &mut self.programs[usize::from(id - 1)] else { unreachable!() };
        node
    }

    fn restart(&mut self, id: u16, members: &[Member]) {
        let Program::Old(endpoint, bytes) = &mut self.programs[usize::from(id - 1)] else { unreachable!() };
        **endpoint = Endpoint::new(config(id, members, self.now.as_ticks()), Saved::decode(bytes).unwrap(), self.now);
    }

    fn add_observer(&mut self) -> Option<DocumentVersion> {
        let change = Change { member: Some(MemberChange::Set(raft::Member::observer(4))), value: None };
        let now = micros(self.now);
        self.node(1).change(now, &change).ok()
    }

    /// Returns the member that has a lease, and checks that no other has one.
    fn leader(&self) -> Option<u16> {
        let has_lease = |id: &u16| match &self.programs[usize::from(id - 1)] {
            Program::Old(endpoint, _) => endpoint.lease(self.now).is_some() && endpoint.role() == Role::Leader,
            Program::New(node) => node.lease(micros(self.now)).is_some(),
        };
        assert!((1..=3).filter(has_lease).count() <= 1);
        (1..=3).find(has_lease)
    }

    fn elect(&mut self) -> u16 {
        self.run_until(|cluster| cluster.leader().is_some());
        self.step();
        self.leader().unwrap()
    }

    #[track_caller]
    fn hand_over(&mut self, to: u16) {
        self.run_until(|cluster| {
            let Some(leader) = cluster.leader() else { return false };
            let command = Command::Transfer(Some(NodeId(to)));
            let _ = match &mut cluster.programs[usize::from(leader - 1)] {
                Program::Old(endpoint, _) => endpoint.handle_command(cluster.now, command),
                Program::New(node) => node.handle_command(micros(cluster.now), command),
            };
            leader == to
        });
    }

    #[track_caller]
    fn run_until(&mut self, mut is_done: impl FnMut(&mut Self) -> bool) {
        let end = self.now + Duration::from_secs(10);
        while !is_done(self) {
            assert!(self.now < end, "not within ten seconds");
            self.step();
        }
    }

    /// Lets a millisecond pass. An endpoint runs only when its deadline has come, in the loop of its release's README.
    fn step(&mut self) {
        self.now += Duration::from_millis(1);
        let (now, mut sent) = (self.now, Vec::new());
        for ((program, events), from) in self.programs.iter_mut().zip(&mut self.events).zip(1..) {
            match program {
                Program::Old(node, bytes) if node.next_deadline() <= now => {
                    node.handle_timeout(now);
                    if let Some(saved) = node.poll_persist() {
                        *bytes = saved.encode(&mut [0; Saved::<3>::SIZE_MAX]).unwrap().to_vec();
                        node.handle_persisted(now, &saved);
                    }
                    let mut buffer = [0; DATAGRAM_SIZE_MAX];
                    while let Some(out) = node.poll_transmit(now, &mut buffer) {
                        sent.push((from, out.to.0, buffer[..out.len].to_vec()));
                    }
                    events.extend(std::iter::from_fn(|| node.poll_event(now)));
                    assert!(node.next_deadline() > now || node.clone().poll_persist().is_some(), "it never sleeps");
                }
                Program::Old(..) => {}
                Program::New(node) => loop {
                    match node.poll(micros(now), &mut [0; raft::DATAGRAM_SIZE_MAX]) {
                        Output::Save(state) => node.handle_saved(micros(now), &state),
                        Output::Send { to, datagram } => sent.push((from, to.0, datagram.to_vec())),
                        Output::Event(event) => events.push(event),
                        Output::Wait(_) => break,
                    }
                },
            }
        }
        sent.retain(|(from, to, _)| self.down != Some(*from) && self.down != Some(*to));
        for (_, to, mut datagram) in sent {
            let _ = match self.programs.get_mut(usize::from(to - 1)) {
                Some(Program::Old(node, _)) => node.handle_datagram(now, &mut datagram),
                Some(Program::New(node)) => node.handle_datagram(micros(now), &mut datagram),
                None => Ok(()),
            };
        }
    }
}

fn micros(now: Instant) -> raft::Instant {
    raft::Instant::from_micros(now.as_micros())
}
