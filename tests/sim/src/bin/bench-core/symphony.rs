//! This project's core: the election alone, with messages as values, and the whole node, with encrypted datagrams.

use std::hint::black_box;

use symphony_raft::secure::Kind;
use symphony_raft::{
    Body, Boot, Config, DATAGRAM_SIZE_MAX, DatagramError, DocumentVersion, Duration, Election, ElectionOutput,
    Incarnation, Instant, KnownPeer, MEMBERS_MAX, Member, Message, NodeId, Output, PersistentState, Role, Session,
    Term, Timing, Verdict,
};
use symphony_sim::encryption::{
    CLUSTER, HANDSHAKE_CONTENT_SIZE, HEADER_SIZE, Sender, TAG_SIZE,
    cipher::{decrypt, encrypt},
    keys,
};

use super::{
    Memory, Wired,
    cluster::{Node, Wire, case},
    measure::{Case, Took},
};

pub const NAME: &str = "symphony";

/// The election without datagrams, like the other libraries.
pub const ELECTION: &str = "election";

/// How many datagrams are prepared at a time, before the clock of a measurement starts.
const BATCH: u32 = 256;

fn timing() -> Timing {
    Timing { heartbeat_interval: Duration::from_millis(50), ..Timing::LOCAL }
}

/// Returns the timing of a leader that needs no answers.
fn patient() -> Timing {
    let (hour, heartbeat_interval) = (Duration::from_secs(3600), Duration::from_micros(100));
    Timing {
        heartbeat_interval,
        election_timeout_min: hour - heartbeat_interval,
        election_timeout_max: hour,
        ..timing()
    }
}

fn config<const PEERS: usize>(id: usize, timing: Timing) -> Config<PEERS> {
    let members: [Member; MEMBERS_MAX] = std::array::from_fn(|place| Member::voter(place as u16 + 1));
    Config::new(CLUSTER, NodeId(id as u16), &members[..=PEERS], timing, keys(), 1).expect("a sound configuration")
}

/// Returns a member whose datagrams the bench makes.
fn sender(id: usize) -> Sender {
    let incarnation = Incarnation { salt: [id as u8; 8], boot: Boot(1), session: Session(7) };
    Sender::new(NodeId(id as u16), incarnation)
}

/// Returns the state of a node that has met all peers.
fn state<const PEERS: usize>(id: usize) -> PersistentState<PEERS> {
    let others = (1..=PEERS + 1).filter(|other| *other != id).map(sender);
    let peers = others.map(|other| KnownPeer { id: other.id, incarnation: other.incarnation });
    PersistentState::new([id as u8; 8]).with_peers(peers)
}

/// Returns the time a day after the start of the clock.
fn start() -> Instant {
    Instant::from_secs(86_400)
}

fn message(term: u64, body: Body) -> Message {
    Message { term: Term(term), document: DocumentVersion::FIRST, body }
}

fn heartbeat(now: Instant) -> Message {
    message(1, Body::Heartbeat { sent: now, echo: Some(now) })
}

fn heartbeat_reply(now: Instant) -> Message {
    let promise = Duration::from_millis(150);
    message(1, Body::HeartbeatReply { echo: Some(now), sent: now, promise, available: true })
}

/// Returns the pre-vote reply and the vote reply that elect node 1.
fn votes(now: Instant) -> [Message; 2] {
    let verdict = Verdict::Granted;
    let pre_vote = Body::RequestPreVoteReply { round: now, verdict, sent: now };
    let vote = Body::RequestVoteReply { verdict, sent: now };
    [message(0, pre_vote), message(1, vote)]
}

fn encode(message: &Message) -> Vec<u8> {
    let mut buffer = [0; DATAGRAM_SIZE_MAX];
    postcard::to_slice(message, &mut buffer).expect("fits").to_vec()
}

/// A node and the members that it has met.
struct Host<const PEERS: usize> {
    node: symphony_raft::Node<PEERS>,
    senders: Vec<Sender>,
    now: Instant,
    buffer: [u8; DATAGRAM_SIZE_MAX],
}

impl<const PEERS: usize> Host<PEERS> {
    fn new(timing: Timing) -> Self {
        let node = symphony_raft::Node::new(config(1, timing), state(1), start());
        let senders = (2..=PEERS + 1).map(sender).collect();
        let mut host = Self { node, senders, now: start(), buffer: [0; DATAGRAM_SIZE_MAX] };
        host.run();
        host
    }

    /// Returns a follower of node 2, which has heard it.
    fn follower() -> Self {
        let mut host = Self::new(timing());
        host.now += Duration::from_millis(10);
        host.hear(0, &heartbeat(host.now));
        assert_eq!(host.node.leader(), Some(NodeId(2)));
        host
    }

    /// Returns a node that has been elected.
    fn leader(timing: Timing) -> Self {
        let mut host = Self::new(timing);
        loop {
            let wait = host.run();
            if host.node.role() == Role::PreCandidate {
                break;
            }
            host.now += wait;
        }
        for message in votes(host.now) {
            (0..PEERS).for_each(|peer| host.hear(peer, &message));
        }
        assert_eq!(host.node.role(), Role::Leader);
        host
    }

    /// Returns a datagram of the peer at an index.
    fn datagram(&mut self, peer: usize, message: &Message) -> Vec<u8> {
        let receiver = self.node.incarnation();
        self.senders[peer].encrypt(Kind::Message, NodeId(1), &receiver, 0, &encode(message))
    }

    fn hear(&mut self, peer: usize, message: &Message) {
        let mut datagram = self.datagram(peer, message);
        // Every datagram has a new counter, so a repeated message is not refused as a replay.
        self.node.handle_datagram(self.now, &mut datagram).expect("a sound datagram");
        self.run();
    }

    /// Polls until the node wants to wait, and returns for how long.
    fn run(&mut self) -> Duration {
        loop {
            match self.node.poll(self.now, &mut self.buffer) {
                Output::Save(state) => self.node.handle_saved(self.now, &state),
                Output::Send { to, datagram } => drop(black_box((to, datagram))),
                Output::Event(event) => drop(black_box(event)),
                Output::Wait(time) => return time,
            }
        }
    }

    /// Polls once: the answer to a heartbeat.
    fn answer(&mut self) {
        black_box(self.node.poll(self.now, &mut self.buffer));
    }
}

/// Measures what a node does with datagrams that are encrypted in advance, some at a time.
fn received<const PEERS: usize>(
    what: &'static str,
    mut host: Host<PEERS>,
    message: fn(Instant) -> Message,
    mut take: impl FnMut(&mut Host<PEERS>, &mut [u8]) + 'static,
) -> Case {
    let run = move |times: u32| {
        let (mut took, mut left) = (Took::default(), times);
        while left > 0 {
            let batch = left.min(BATCH);
            host.now += Duration::from_millis(10);
            let said = message(host.now);
            let peers = host.senders.len() as u32;
            let mut heard: Vec<_> = (0..batch).map(|turn| host.datagram((turn % peers) as usize, &said)).collect();
            took += Took::by(|| heard.iter_mut().for_each(|datagram| take(&mut host, black_box(datagram))));
            left -= batch;
        }
        took
    };
    Case { library: NAME, what, run: Box::new(run) }
}

/// Removes all senders but the leader.
fn from_leader<const PEERS: usize>(mut host: Host<PEERS>) -> Host<PEERS> {
    host.senders.truncate(1);
    host
}

pub fn cases<const PEERS: usize>() -> Vec<Case> {
    let follower = || from_leader(Host::<PEERS>::follower());
    let take = |host: &mut Host<PEERS>, datagram: &mut [u8]| {
        host.node.handle_datagram(host.now, datagram).expect("a sound datagram");
    };
    vec![
        typed::heartbeat_case::<PEERS>(),
        typed::tick_case::<PEERS>(),
        case(NAME, typed::cluster::<PEERS>),
        cipher_case(),
        received("heartbeat_bytes", follower(), heartbeat, move |host, datagram| {
            take(host, datagram);
            host.answer();
        }),
        received("heartbeat_cycle", follower(), heartbeat, move |host, datagram| {
            take(host, datagram);
            host.run();
        }),
        received("reply_cycle", Host::<PEERS>::leader(timing()), heartbeat_reply, move |host, datagram| {
            take(host, datagram);
            host.run();
            debug_assert_eq!(host.node.role(), Role::Leader);
        }),
        tick_case::<PEERS>(),
        spoofed_case::<PEERS>("refuse_session", |datagram| datagram[12] ^= 1),
        spoofed_case::<PEERS>("refuse_stranger", |datagram| datagram[2] ^= 0x80),
        spoofed_case::<PEERS>("refuse_old", |datagram| datagram[16..20].copy_from_slice(&1_u32.to_le_bytes())),
        spoofed_case::<PEERS>("refuse_cluster", |datagram| datagram[6] ^= 1),
        spoofed_case::<PEERS>("refuse_key", |datagram| datagram[1] ^= 0x80),
        flood_case::<PEERS>(),
    ]
}

/// Measures the core's cipher library alone: decrypts a heartbeat and encrypts a reply, in place.
fn cipher_case() -> Case {
    let (key, nonce, associated) = (black_box([9; 32]), [7; 24], [3; HEADER_SIZE + 16 + 8 + 4]);
    let plain = encode(&heartbeat(start()));
    let answer = encode(&heartbeat_reply(start()));
    let mut host = plain.clone();
    let tag = encrypt(&key, &nonce, &associated, &mut host);
    let mut buffer = [0; DATAGRAM_SIZE_MAX];
    Case::new(NAME, "heartbeat_cipher", move || {
        let text = &mut buffer[..host.len()];
        text.copy_from_slice(&host);
        assert!(decrypt(black_box(&key), &nonce, &associated, text, &tag), "a right tag");
        let text = &mut buffer[..answer.len()];
        text.copy_from_slice(&answer);
        let tag = encrypt(black_box(&key), &nonce, &associated, text);
        black_box((tag, &buffer));
    })
}

/// Measures a leader that sends a heartbeat datagram to every peer.
fn tick_case<const PEERS: usize>() -> Case {
    let mut host = Host::<PEERS>::leader(patient());
    Case::new(NAME, "tick_bytes", move || {
        host.now += Duration::from_micros(100);
        host.run();
    })
}

/// Measures a forged datagram that is refused before decryption.
fn spoofed_case<const PEERS: usize>(what: &'static str, spoof: fn(&mut [u8])) -> Case {
    let mut host = Host::<PEERS>::follower();
    let mut datagram = host.datagram(0, &heartbeat(host.now));
    spoof(&mut datagram);
    refused_case(what, host, datagram)
}

/// Measures a forged handshake request in the name of another device, after earlier ones have reached the limit.
fn flood_case<const PEERS: usize>() -> Case {
    let mut host = Host::<PEERS>::follower();
    let mut impostor = sender(2);
    impostor.incarnation.salt = [0xff; 8];
    let mut request =
        impostor.encrypt(Kind::HandshakeRequest, NodeId(1), &Incarnation::default(), 0, &[0; HANDSHAKE_CONTENT_SIZE]);
    request.iter_mut().rev().take(TAG_SIZE).for_each(|byte| *byte ^= 1);
    while host.node.handle_datagram(host.now, &mut request.clone()) != Err(DatagramError::Flood) {}
    refused_case("refuse_flood", host, request)
}

fn refused_case<const PEERS: usize>(what: &'static str, mut host: Host<PEERS>, mut datagram: Vec<u8>) -> Case {
    let before = host.node.stats().datagrams_refused;
    let (now, mut heard) = (host.now, datagram.clone());
    assert!(host.node.handle_datagram(now, &mut heard).is_err() && heard == datagram, "must be refused unchanged");
    assert_eq!(host.node.stats().datagrams_refused, before + 1);
    Case::new(NAME, what, move || {
        let _ = black_box(host.node.handle_datagram(now, black_box(&mut datagram)));
    })
}

/// Returns the bytes of each kind of message: a day after the start, in term 1000.
pub fn wire() -> Vec<Wired> {
    let (time, promise, verdict) = (start(), Duration::from_millis(150), Verdict::Granted);
    [
        ("pre_vote", Body::RequestPreVote { round: time }),
        ("pre_vote_reply", Body::RequestPreVoteReply { round: time, verdict, sent: time }),
        ("vote", Body::RequestVote { released_term: None }),
        ("vote_reply", Body::RequestVoteReply { verdict, sent: time }),
        ("heartbeat", Body::Heartbeat { sent: time, echo: Some(time) }),
        ("heartbeat_reply", Body::HeartbeatReply { echo: Some(time), sent: time, promise, available: true }),
    ]
    .map(|(kind, body)| {
        let message_bytes = encode(&message(1000, body)).len();
        // Add sender and receiver, because the other libraries' messages include them. Encryption is not counted.
        Wired { kind, message_bytes: message_bytes + 4, datagram_bytes: Some(HEADER_SIZE + message_bytes + TAG_SIZE) }
    })
    .into()
}

pub fn memory<const PEERS: usize>() -> Memory {
    Memory::of(|| symphony_raft::Node::<PEERS>::new(config(1, timing()), state(1), start()))
}

/// The traffic between new nodes until all know each other.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct Handshakes {
    pub datagrams: usize,
    pub bytes: usize,
    /// The largest encoded state.
    pub state_bytes_max: usize,
    /// The size of the state in memory.
    pub state_size: usize,
}

/// Starts a cluster of nodes that have never met.
pub fn handshakes<const PEERS: usize>() -> Handshakes {
    let node = |id| {
        let state = PersistentState::new([id as u8; 8]);
        symphony_raft::Node::<PEERS>::new(config(id, timing()), state, start())
    };
    let mut nodes: Vec<_> = (1..=PEERS + 1).map(node).collect();
    let (mut buffer, mut datagrams, mut bytes) = ([0; DATAGRAM_SIZE_MAX], 0, 0);
    loop {
        let before = datagrams;
        for sender in 0..nodes.len() {
            loop {
                match nodes[sender].poll(start(), &mut buffer) {
                    Output::Save(state) => nodes[sender].handle_saved(start(), &state),
                    Output::Send { to, datagram } => {
                        (datagrams, bytes) = (datagrams + 1, bytes + datagram.len());
                        nodes[usize::from(to.0) - 1].handle_datagram(start(), datagram).expect("from a member");
                    }
                    Output::Event(_) => {}
                    Output::Wait(_) => break,
                }
            }
        }
        if datagrams == before {
            break;
        }
    }
    let knows_all =
        |node: &symphony_raft::Node<PEERS>| node.state().peers().iter().all(|peer| peer.incarnation.boot == Boot(1));
    assert!(nodes.iter().all(knows_all));
    let (state_bytes_max, state_size) = (PersistentState::<PEERS>::SIZE_MAX, size_of::<PersistentState<PEERS>>());
    Handshakes { datagrams, bytes, state_bytes_max, state_size }
}

pub mod typed {
    //! The election alone, with messages as values.

    use super::*;

    fn node<const PEERS: usize>(id: usize, timing: Timing) -> Election<PEERS> {
        let mut node = Election::new(config(id, timing), PersistentState::new([id as u8; 8]), start());
        run(&mut node, start(), |_, _| {});
        node
    }

    /// Polls until the node wants to wait, and returns for how long.
    fn run<const PEERS: usize>(
        node: &mut Election<PEERS>,
        now: Instant,
        mut send: impl FnMut(NodeId, Message),
    ) -> Duration {
        loop {
            match node.poll(now) {
                ElectionOutput::Save(state) => node.handle_saved(now, &state),
                ElectionOutput::Send { to, message } => send(to, message),
                ElectionOutput::SendDocument { .. } => {}
                ElectionOutput::Event(event) => drop(black_box(event)),
                ElectionOutput::Wait(time) => return time,
            }
        }
    }

    pub fn memory<const PEERS: usize>() -> Memory {
        Memory::of(|| node::<PEERS>(1, timing()))
    }

    /// Returns a node that has been elected, and the time.
    fn leader<const PEERS: usize>(timing: Timing) -> (Election<PEERS>, Instant) {
        let mut node = node::<PEERS>(1, timing);
        let mut now = start();
        loop {
            let wait = run(&mut node, now, |_, _| {});
            if node.role() == Role::PreCandidate {
                break;
            }
            now += wait;
        }
        for message in votes(now) {
            (0..PEERS).for_each(|peer| node.handle_message(now, NodeId(peer as u16 + 2), message));
            run(&mut node, now, |_, _| {});
        }
        assert_eq!(node.role(), Role::Leader);
        (node, now)
    }

    pub fn heartbeat_case<const PEERS: usize>() -> Case {
        let mut node = node::<PEERS>(1, timing());
        let mut now = start() + Duration::from_millis(10);
        node.handle_message(now, NodeId(2), heartbeat(now));
        run(&mut node, now, |_, _| {});
        Case::new(NAME, "heartbeat", move || {
            now += Duration::from_millis(50);
            node.handle_message(now, NodeId(2), black_box(heartbeat(now)));
            black_box(node.poll(now));
        })
    }

    pub fn tick_case<const PEERS: usize>() -> Case {
        let (mut node, mut now) = leader::<PEERS>(patient());
        Case::new(NAME, "tick", move || {
            now += Duration::from_micros(100);
            run(&mut node, now, |to, message| {
                black_box((to, message));
            });
        })
    }

    /// A node in a cluster in memory.
    #[derive(Clone)]
    pub struct Timed<const PEERS: usize> {
        node: Election<PEERS>,
        now: Instant,
        place: usize,
    }

    impl<const PEERS: usize> Timed<PEERS> {
        fn run(&mut self, wire: &mut Wire<Message>) {
            let place = self.place;
            run(&mut self.node, self.now, |to, message| wire.push_back((place, usize::from(to.0) - 1, message)));
        }
    }

    impl<const PEERS: usize> Node for Timed<PEERS> {
        type Message = Message;

        fn time_out(&mut self, wire: &mut Wire<Message>) {
            self.run(wire);
        }

        fn receive(&mut self, from: usize, message: Message, wire: &mut Wire<Message>) {
            self.node.handle_message(self.now, NodeId(from as u16 + 1), message);
            self.run(wire);
        }

        fn leads(&self) -> bool {
            self.node.role() == Role::Leader
        }

        fn knows_a_leader(&self) -> bool {
            self.node.leader().is_some()
        }

        fn bytes(message: &Message) -> usize {
            encode(message).len() + 4
        }
    }

    /// Returns a cluster whose first node's election timeout ends now.
    pub fn cluster<const PEERS: usize>() -> Vec<Timed<PEERS>> {
        let mut nodes: Vec<_> = (1..=PEERS + 1).map(|id| node::<PEERS>(id, timing())).collect();
        let now = start() + run(&mut nodes[0], start(), |_, _| {});
        nodes.into_iter().enumerate().map(|(place, node)| Timed { node, now, place }).collect()
    }
}
