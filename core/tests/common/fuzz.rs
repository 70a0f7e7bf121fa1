//! A node to which anything may happen, and what must hold all the same. Property tests, fuzz targets and the replay of
//! their corpus share this module: each function turns bytes into events.
//!
//! Every event passes the same oracles:
//!
//! | module | what must hold |
//! |---|---|
//! | `checks` | The node saves before it sends, votes once in a term, and sends only what fits its role |
//! | `receipts` | No datagram counts twice, none of or for an earlier run counts, and ordinary traffic is fresh |
//! | `effects` | A refused datagram changes nothing, and one that is not fresh only gets an answer |
//! | `statements` | The node believes about a peer what the known run of that peer has stated |
//! | `promises` | The node neither votes nor campaigns against a promise or a lease, even after a restart |

mod changes;
mod checks;
mod datagram;
mod effects;
mod extremes;
pub mod lengths;
mod promises;
mod receipts;
mod statements;
mod traffic;

use std::{
    cell::RefCell,
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use arbitrary::{Arbitrary, Result, Unstructured};
use symphony_raft::{
    Body, Command, Config, DATAGRAM_SIZE_MAX, DatagramError, Document, Duration, Incarnation, Instant, KnownPeer,
    Member, Message, Node, NodeId, PersistentState, Role, Term, Timing, Verdict, encode, secure::Handshake,
};

use super::{
    TIMEOUT_MAX, TIMEOUT_MIN, VALUE_MAX, config, message, ms,
    peer::{DOCUMENT, MESSAGE, Peer, REPLY, REQUEST, handshake},
};
use datagram::Datagram;
use effects::Sent;
use promises::Promises;
use receipts::Ledger;
pub use traffic::traffic;

/// Events of one run.
const EVENTS_MAX: usize = 400;

/// At the very end of the clock, all deadlines have passed.
const TIME_MAX: Instant = Instant::from_micros(u64::MAX / 2);

/// Every kind of member.
fn members() -> [Member; 5] {
    [Member::voter(1), Member::voter(2).with_priority(3), Member::voter(3), Member::witness(4), Member::observer(5)]
}

/// A node, its storage, and what it has told its peers.
#[derive(Clone)]
pub struct Subject<const PEERS: usize = 6, const VALUE: usize = VALUE_MAX> {
    pub node: Node<PEERS, VALUE>,
    pub now: Instant,
    id: NodeId,
    options: Options,
    wake_at: Instant,
    /// The state after the latest event.
    before: SharedState<PEERS, VALUE>,
    saved: SharedState<PEERS, VALUE>,
    /// States that the node wanted saved in this run.
    offered: Vec<SharedState<PEERS, VALUE>>,
    /// The present run of each peer.
    peers: BTreeMap<NodeId, Peer>,
    /// Earlier runs of the peers, and copies.
    other_runs: Vec<Peer>,
    /// Every datagram that a peer has made.
    recording: Vec<Arc<Datagram>>,
    /// What the node has sent after the latest event.
    sent: Vec<Sent>,
    ledger: Ledger,
    promises: Promises,
    /// The latest time on the node's clock that each peer has received.
    told: BTreeMap<NodeId, Instant>,
    votes: BTreeMap<Term, NodeId>,
    /// The counter of the latest handshake request to each peer.
    requests: BTreeMap<NodeId, u32>,
}

/// Copies of a subject share their states, because the tests of lengths copy a full one for every datagram.
type SharedState<const PEERS: usize, const VALUE: usize> = Arc<PersistentState<PEERS, VALUE>>;

/// The part of the node's configuration that may differ from run to run.
#[derive(Clone, Copy)]
struct Options {
    timing: Timing,
    has_exclusive_leases: bool,
    seed: u64,
}

impl Options {
    const FIRST: Self = Self { timing: Timing::LOCAL, has_exclusive_leases: false, seed: 5 };

    fn config<const PEERS: usize>(self, id: u16, members: &[Member]) -> Config<PEERS> {
        let config = config(id, members, self.timing, self.seed);
        if self.has_exclusive_leases { config.with_exclusive_leases() } else { config }
    }
}

/// How far a node has come before a run starts.
pub const STAGES: [(&str, Role); 8] = [
    ("just started", Role::Follower),
    ("saved its state", Role::Follower),
    ("may vote", Role::Follower),
    ("asks for pre-votes", Role::PreCandidate),
    ("asks for votes", Role::Candidate),
    ("leads", Role::Leader),
    ("has a lease", Role::Leader),
    ("hands over", Role::Leader),
];

static AT_EVERY_STAGE: LazyLock<[Subject; STAGES.len()]> =
    LazyLock::new(|| std::array::from_fn(|stage| Subject::at(1, 0, stage)));

/// Authentic datagrams with any content reach nodes in every role.
pub fn contents(bytes: &[u8]) {
    for subject in AT_EVERY_STAGE.iter() {
        for (from, kind) in [(2, MESSAGE), (2, REQUEST), (2, REPLY), (2, DOCUMENT), (4, MESSAGE), (5, MESSAGE)] {
            subject.clone().receive_content(NodeId(from), kind, bytes);
        }
    }
}

/// Well-formed messages of all members reach a node, in any order.
pub fn messages(bytes: &[u8]) {
    let mut u = Unstructured::new(bytes);
    let Ok(stage) = u.choose_index(STAGES.len()) else { return };
    let mut subject = AT_EVERY_STAGE[stage].clone();
    for _ in 0..EVENTS_MAX {
        if u.is_empty() || subject.receive_message(&mut u).is_err() {
            return;
        }
        subject.save();
    }
}

/// Anything happens to a node, in any order.
pub fn operations(bytes: &[u8]) {
    let mut u = Unstructured::new(bytes);
    let Ok((id, start, stage)) = start(&mut u) else { return };
    let mut subject = Subject::at(id, start, stage);
    for _ in 0..EVENTS_MAX {
        if u.is_empty() || subject.operate(&mut u).is_err() {
            return;
        }
    }
}

fn start(u: &mut Unstructured<'_>) -> Result<(u16, u64, usize)> {
    Ok((u.int_in_range(1..=5)?, u.arbitrary()?, u.choose_index(STAGES.len())?))
}

/// Datagrams that nobody sent are refused: the bytes themselves, and genuine datagrams with changes. Each change takes
/// three bytes: where, what, and whether the datagram is cut there or restored afterwards.
pub fn forgeries(bytes: &[u8]) {
    thread_local! {
        static TARGET: RefCell<(Subject, [Vec<u8>; 3])> = RefCell::new(Subject::with_genuine_datagrams());
    }
    TARGET.with_borrow_mut(|(subject, genuine)| {
        let mut refuse = |datagram: &[u8]| {
            if !genuine.iter().any(|genuine| genuine == datagram) {
                // The limits for handshakes depend on time.
                subject.now += ms(10);
                assert!(subject.node.handle_datagram(subject.now, &mut datagram.to_vec()).is_err(), "{datagram:x?}");
                assert_eq!((subject.node.state(), subject.node.leader()), (&*subject.before, None));
            }
        };
        refuse(bytes);
        let mut changed = genuine.clone();
        for [at, change, control] in bytes.as_chunks().0 {
            let which = usize::from(control % 3);
            let datagram = &mut changed[which];
            let at = usize::from(*at) % datagram.len();
            datagram[at] ^= change;
            if control & 0x40 != 0 {
                datagram.truncate(at.max(1));
            }
            refuse(datagram);
            if control & 0x80 != 0 {
                datagram.clone_from(&genuine[which]);
            }
        }
        let [message, ..] = genuine;
        subject.expect_accepted(message);
    });
}

impl Subject {
    /// Starts a node that knows its peers, and leads it to a stage, if it may go that far.
    pub fn at(id: u16, start: u64, stage: usize) -> Self {
        Self::with_document(id, start, stage, &members(), &[])
    }
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Like [`Subject::at`], with these members and this value. Only the first five members run.
    fn with_document(id: u16, start: u64, stage: usize, members: &[Member], value: &[u8]) -> Self {
        let peers: BTreeMap<_, _> =
            (1..=5).filter(|peer| *peer != id).map(|peer| (NodeId(peer), peer_of(id, peer))).collect();
        let known = peers.values().map(|peer| KnownPeer { id: peer.id, incarnation: peer.incarnation });
        let now = Instant::from_micros(start).min(TIME_MAX);
        let document = first_document(id, members, value);
        let saved = PersistentState::with_value([1; 8]).with_peers(known).with_document(document);
        let node = Node::new(Options::FIRST.config(id, members), saved.clone(), now);
        let before = Arc::new(node.state().clone());
        let mut subject = Self {
            node,
            now,
            id: NodeId(id),
            options: Options::FIRST,
            wake_at: now,
            before,
            saved: Arc::new(saved),
            offered: Vec::new(),
            peers,
            other_runs: Vec::new(),
            recording: Vec::new(),
            sent: Vec::new(),
            ledger: Ledger::default(),
            promises: Promises::new(now),
            told: BTreeMap::new(),
            votes: BTreeMap::new(),
            requests: BTreeMap::new(),
        };
        subject.check();
        for step in 1..=stage {
            subject.advance(step);
        }
        subject
    }

    /// Takes the step to this stage.
    fn advance(&mut self, stage: usize) {
        if stage == 1 {
            self.save();
            self.peers.clone().keys().for_each(|peer| self.reply(*peer));
        }
        let granted = Verdict::Granted;
        let promise = self.options.timing.election_timeout_min;
        for from in [2, 3, 4, 1].map(NodeId) {
            let (sent, told) = (self.now, self.told.get(&from).copied().unwrap_or_default());
            let body = match stage {
                4 => Body::RequestPreVoteReply { round: told, verdict: granted, sent },
                5 => Body::RequestVoteReply { verdict: granted, sent },
                6 => Body::HeartbeatReply { echo: Some(told), sent, promise, available: true },
                _ => break,
            };
            self.receive(from, message(self.node.term().0, body));
        }
        match stage {
            2 => self.wait(ms(TIMEOUT_MIN)),
            3 => self.wait(ms(TIMEOUT_MAX)),
            7 => drop(self.node.handle_command(self.now, Command::Transfer(None))),
            _ => {}
        }
        self.save();
    }

    /// Returns a node that knows its peers, with genuine datagrams of each kind from node 2.
    fn with_genuine_datagrams() -> (Self, [Vec<u8>; 3]) {
        let mut subject = Self::with_document(1, 0, 0, &members(), &[]);
        subject.save();
        let (mut two, own) = (subject.peers[&NodeId(2)].clone(), subject.node.incarnation());
        let content = handshake(&Handshake::default());
        let genuine = [
            two.encrypt(MESSAGE, own, 0, &[0, 0, 1, 2, 1]),
            two.encrypt(REQUEST, Incarnation::default(), 0, &content),
            two.encrypt(REPLY, own, subject.requests[&two.id], &content),
        ];
        for datagram in &genuine {
            subject.expect_accepted(datagram);
        }
        (subject, genuine)
    }

    /// Checks that the node would take a genuine datagram. No forgery may have used up its counter.
    fn expect_accepted(&self, genuine: &[u8]) {
        assert_eq!(self.node.clone().handle_datagram(self.now, &mut genuine.to_vec()), Ok(()));
    }

    fn operate(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        match u.int_in_range(0..=99)? {
            0..=31 => self.receive_message(u)?,
            32..=37 => self.propose(u)?,
            38..=42 => self.confirm(),
            43..=44 => self.receive_document(u)?,
            45..=64 => self.use_storage(u)?,
            65..=79 => self.wait(Duration::from_micros(u.int_in_range(0..=400_000)?)),
            80..=85 => self.wait(self.wake_at - self.now),
            86..=90 => self.command(u)?,
            91..=92 => self.restart(),
            93..=94 => self.change_peer(u)?,
            95 => {
                let (from, kind) = (any_member(u)?, *u.choose(&[MESSAGE, REQUEST, REPLY, DOCUMENT])?);
                self.receive_content(from, kind, &Vec::arbitrary(u)?);
            }
            96 => self.turn_clock_back(Duration::from_micros(u.arbitrary::<u32>()?.into())),
            97..=98 => self.wait(Duration::from_secs(u.int_in_range(0..=10_000)?)),
            _ => self.wait(Duration::from_micros(u.arbitrary()?)),
        }
        Ok(())
    }

    /// Passes in any message. Most of its times and terms are near the node's own; others would be ignored.
    fn receive_message(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let from = any_member(u)?;
        let (term, now) = (self.node.term(), self.now);
        let told = self.told.get(&from).copied().unwrap_or_default();
        let any_time = |u: &mut Unstructured<'_>| {
            Ok(match u.int_in_range(0..=99)? {
                0..=44 => told,
                45..=79 => now,
                80..=94 => now - ms(u.arbitrary::<u8>()?.into()),
                _ => Instant::from_micros(u.arbitrary()?),
            })
        };
        let any_echo = |u: &mut Unstructured<'_>| if u.ratio(1, 8)? { Ok(None) } else { any_time(u).map(Some) };
        let any_verdict = |u: &mut Unstructured<'_>| {
            Ok(match u.int_in_range(0..=8)? {
                0..=3 => Verdict::Granted,
                4 => Verdict::LeaderHeard { ago: Duration::from_micros(u.arbitrary()?) },
                5 => Verdict::JustStarted,
                6 => Verdict::StaleTerm,
                7 => Verdict::AlreadyVoted,
                _ => Verdict::OldDocument,
            })
        };
        let body = match u.int_in_range(0..=7)? {
            0 => Body::Heartbeat { sent: any_time(u)?, echo: any_echo(u)? },
            1 => {
                let promise = match u.int_in_range(0..=220)? {
                    millis @ ..=200 => ms(millis),
                    _ => Duration::from_micros(u.arbitrary()?),
                };
                Body::HeartbeatReply { echo: any_echo(u)?, sent: any_time(u)?, promise, available: u.arbitrary()? }
            }
            2 => Body::RequestPreVote { round: any_time(u)? },
            3 => Body::RequestPreVoteReply { round: any_time(u)?, verdict: any_verdict(u)?, sent: any_time(u)? },
            4 => Body::RequestVote { released_term: if u.arbitrary()? { Some(any_term(u, term)?) } else { None } },
            5 => Body::RequestVoteReply { verdict: any_verdict(u)?, sent: any_time(u)? },
            6 => Body::TimeoutNow { echo: any_echo(u)? },
            _ => Body::CompareDocuments,
        };
        self.receive(from, Message { term: any_term(u, term)?, document: self.any_version(u)?, body });
        Ok(())
    }

    fn receive(&mut self, from: NodeId, message: Message) {
        self.receive_content(from, MESSAGE, &encode_message(&message));
    }

    /// Passes in an authentic datagram, and returns the result; none if the sender is no peer.
    fn receive_content(&mut self, from: NodeId, kind: u8, content: &[u8]) -> Option<Result<(), DatagramError>> {
        let datagram = self.seal(from, kind, content)?;
        let result = self.deliver(&datagram);
        if result.is_ok_and(|receipt| receipt.is_fresh) {
            let again = self.node.receive(self.now, &mut datagram.bytes.clone());
            assert!(again.is_err(), "a datagram counts twice: {datagram:?}");
        }
        Some(result.map(drop))
    }

    /// Returns an authentic datagram to the node; none if the sender is no peer. A request names no run of the node.
    fn seal(&mut self, from: NodeId, kind: u8, content: &[u8]) -> Option<Arc<Datagram>> {
        let receiver = if kind == REQUEST { Incarnation::default() } else { self.node.incarnation() };
        self.seal_for(receiver, from, kind, content)
    }

    fn seal_for(&mut self, receiver: Incarnation, from: NodeId, kind: u8, content: &[u8]) -> Option<Arc<Datagram>> {
        let answers = self.answers(from, kind);
        let datagram = Arc::new(Datagram::new(self.peers.get_mut(&from)?, kind, receiver, answers, content));
        self.recording.push(Arc::clone(&datagram));
        Some(datagram)
    }

    /// Returns the counter that a datagram of this kind answers: that of the latest request for a reply, otherwise 0.
    fn answers(&self, from: NodeId, kind: u8) -> u32 {
        if kind == REPLY { self.requests.get(&from).copied().unwrap_or(0) } else { 0 }
    }

    /// Replies to the latest handshake request to a peer.
    fn reply(&mut self, from: NodeId) {
        let members_digest = self.node.document().origin();
        self.receive_content(from, REPLY, &handshake(&Handshake { members_digest, ..Handshake::default() }));
    }

    /// A peer replies, restarts, or loses more datagrams than the replay window remembers.
    fn change_peer(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let (id, change) = (any_member(u)?, u.int_in_range(0..=3)?);
        match (self.peers.get_mut(&id), change) {
            (Some(peer), 0) => {
                let Incarnation { boot, session, .. } = peer.incarnation;
                self.other_runs.push(peer.clone());
                *peer = peer.run(boot.0.saturating_add(1), session.0.wrapping_add(1).max(1));
            }
            (Some(peer), 1) => peer.counter = peer.counter.saturating_add(70),
            _ => self.reply(id),
        }
        Ok(())
    }

    fn wait(&mut self, time: Duration) {
        self.now = (self.now + time).min(TIME_MAX);
        self.check();
    }

    /// Turns the clock back, so the node may start over, once.
    fn turn_clock_back(&mut self, time: Duration) {
        self.now = self.now - time;
        self.node.handle_saved(self.now, &self.saved);

        let boot = self.node.state().boot();
        assert!(boot.0 - self.before.boot().0 <= 1);
        if boot != self.before.boot() {
            self.ledger.begin_run();
            self.promises.begin_run(self.now);
        }
        self.before = Arc::new(PersistentState::clone(&self.before).with_boot(boot));
        self.check();
    }

    /// Storage saves the latest state or an earlier one, or reports a save again.
    fn use_storage(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        if u.ratio(3, 4)? {
            self.save();
        } else if let Some(latest) = self.offered.len().checked_sub(1) {
            // Storage never returns to an earlier state.
            self.offered.drain(..u.int_in_range(0..=latest)?);
            self.write(0);
        }
        Ok(())
    }

    /// Saves the state that was offered last.
    fn save(&mut self) {
        if let Some(latest) = self.offered.len().checked_sub(1) {
            self.write(latest);
        }
    }

    fn write(&mut self, index: usize) {
        self.saved = Arc::clone(&self.offered[index]);
        self.offered.drain(..index);
        if self.saved.boot() == self.node.state().boot() {
            self.promises.record_save(self.now, self.options.timing.election_timeout_min);
        }
        self.node.handle_saved(self.now, &self.saved);
        self.check();
    }

    fn command(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let command = match u.int_in_range(0..=4)? {
            0 => Command::Transfer(None),
            1 => Command::Transfer(Some(any_member(u)?)),
            2 => Command::Pause,
            3 => Command::Resume,
            _ => Command::RaiseTerm(any_term(u, self.node.term())?),
        };
        let is_leader = self.node.role() == Role::Leader;
        let result = self.node.handle_command(self.now, command);
        let is_transfer = matches!(command, Command::Transfer(_));
        assert!(if is_transfer { is_leader || result.is_err() } else { result.is_ok() || self.before.is_retired() });
        self.check();
        Ok(())
    }

    fn restart(&mut self) {
        let saved = PersistentState::clone(&self.saved);
        self.node = Node::new(self.options.config(self.id.0, &members()), saved, self.now);
        self.before = Arc::new(self.node.state().clone());
        assert_eq!((self.before.term(), self.before.vote()), (self.saved.term(), self.saved.vote()));
        self.offered.clear();
        self.told.clear();
        self.requests.clear();
        self.ledger.crash();
        self.ledger.begin_run();
        self.promises.begin_run(self.now);
        self.check();
    }
}

/// Returns the document that node `id` begins with, but with a value.
fn first_document<const PEERS: usize, const VALUE: usize>(
    id: u16,
    members: &[Member],
    value: &[u8],
) -> Document<PEERS, VALUE> {
    let node = Node::<PEERS>::new(Options::FIRST.config(id, members), PersistentState::new([1; 8]), Instant::MIN);
    let (own, others): (Vec<_>, Vec<_>) = members.iter().partition(|member| member.id.0 == id);
    Document::with(node.document().version(), node.document().origin(), own[0], &others, value).unwrap()
}

fn encode_message(message: &Message) -> Vec<u8> {
    let mut buffer = [0; DATAGRAM_SIZE_MAX];
    let size = encode(message, &mut buffer).unwrap();
    buffer[..size].to_vec()
}

fn peer_of(node: u16, id: u16) -> Peer {
    Peer { node: NodeId(node), ..Peer::new(id) }
}

/// Mostly a member; now and then a stranger.
fn any_member(u: &mut Unstructured<'_>) -> Result<NodeId> {
    Ok(NodeId(if u.ratio(1, 32)? { 9 } else { u.int_in_range(1..=5)? }))
}

fn any_term(u: &mut Unstructured<'_>, term: Term) -> Result<Term> {
    Ok(Term(match u.int_in_range(0..=99)? {
        0..=59 => term.0,
        60..=84 => term.0.saturating_add(1),
        85..=98 => term.0.saturating_sub(1),
        _ => u.arbitrary()?,
    }))
}
