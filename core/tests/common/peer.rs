//! Peers that the test plays, datagram by datagram.

use symphony_raft::{
    Body, Boot, ClusterId, DATAGRAM_SIZE_MAX, DatagramError, Incarnation, KnownPeer, Message, NodeId, Session, Timing,
    decode, encode, secure::Handshake,
};

use super::{CLUSTER, Host, KEY_ID, SECRET, START, State, cipher, config, message, voters};

pub use cipher::{DOCUMENT, MESSAGE};
pub const REQUEST: u8 = 1;
pub const REPLY: u8 = 2;

/// A member, or somebody who claims to be one.
#[derive(Clone, Debug)]
pub struct Peer {
    pub id: NodeId,
    /// The node that this peer talks to.
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub cluster: ClusterId,
    pub key: (u8, [u8; 32]),
    /// The counter of the latest datagram sent.
    pub counter: u32,
}

/// A datagram to a peer, decrypted.
#[derive(Clone, Debug)]
pub struct Received {
    pub kind: u8,
    pub counter: u32,
    /// The counter of the handshake request that a reply answers.
    pub answers: u32,
    pub content: Vec<u8>,
}

impl Received {
    pub fn message(&self) -> Message {
        decode(&self.content).unwrap()
    }

    /// Whether this handshake reply asks for a reply in turn.
    pub fn wants_reply(&self) -> bool {
        self.content[0] == 1
    }
}

/// Starts node 1 of three voters.
pub fn host(state: State) -> Host {
    let mut host = Host::new(config(1, &voters(3), Timing::LOCAL, 5), state, START);
    host.poll();
    host
}

/// Starts node 1, which knows the first incarnation of its peers.
pub fn acquainted_host() -> Host {
    host(acquainted_state())
}

/// Starts node 1, and lets it meet its peers 2 and 3.
pub fn host_with_peers() -> (Host, Peer, Peer) {
    let (mut host, mut two, mut three) = (acquainted_host(), Peer::new(2), Peer::new(3));
    two.meet(&mut host);
    three.meet(&mut host);
    (host, two, three)
}

/// Starts node 1 of seven voters. They take all its places, so a stranger can only be its visitor.
pub fn full_host() -> Host {
    let mut host = Host::new(config(1, &voters(7), Timing::LOCAL, 5), State::with_value([1; 8]), START);
    host.poll();
    host
}

pub fn acquainted_state() -> State {
    let known = |id| KnownPeer { id: NodeId(id), incarnation: Peer::new(id).incarnation };
    State::with_value([1; 8]).with_peers([2, 3].map(known))
}

/// Returns the latest incarnation of a peer that node 1 has saved.
pub fn known(host: &Host, peer: &Peer) -> Incarnation {
    host.saved.peers().iter().find(|known| known.id == peer.id).unwrap().incarnation
}

/// Restarts node 1 with a state.
pub fn restart(host: &mut Host, state: State) {
    let config = config(1, &voters(3), Timing::LOCAL, host.now.as_micros());
    *host = Host::new(config, state, host.now);
    host.poll();
}

impl Peer {
    /// Returns a peer in its first run.
    pub fn new(id: u16) -> Self {
        let salt = u8::try_from(id).unwrap();
        let incarnation = Incarnation { salt: [salt; 8], boot: Boot(1), session: Session(7) };
        Self { id: NodeId(id), node: NodeId(1), incarnation, cluster: CLUSTER, key: (KEY_ID, SECRET), counter: 0 }
    }

    /// Returns the same peer in another run.
    pub fn run(&self, boot: u32, session: u32) -> Self {
        let incarnation = Incarnation { boot: Boot(boot), session: Session(session), ..self.incarnation };
        Self { incarnation, counter: 0, ..self.clone() }
    }

    /// Returns the same peer on another device.
    pub fn copy(&self, salt: u8) -> Self {
        Self { incarnation: Incarnation { salt: [salt; 8], ..self.incarnation }, ..self.clone() }
    }

    /// Encrypts a datagram to the node in this incarnation.
    pub fn encrypt(&mut self, kind: u8, receiver: Incarnation, answers: u32, content: &[u8]) -> Vec<u8> {
        self.counter = self.counter.wrapping_add(1);
        let key = (self.key.0, &self.key.1);
        let ends = ((self.id, &self.incarnation), (self.node, &receiver));
        cipher::seal(key, self.cluster, ends.0, ends.1, (kind, self.counter, answers), content)
    }

    /// Decrypts a datagram that `sender` has sent to this peer.
    pub fn decrypt(&self, sender: Incarnation, datagram: &[u8]) -> Option<Received> {
        let number = |at: usize| u32::from_le_bytes(datagram[at..at + 4].try_into().unwrap());
        let kind = datagram[0] & 15;
        let (header, rest) = datagram.split_at(if matches!(kind, MESSAGE | DOCUMENT) { 20 } else { 36 });
        let (text, tag) = rest.split_last_chunk()?;
        let receiver = if kind == REQUEST { Incarnation::default() } else { self.incarnation };
        let (counter, mut content) = (number(16), text.to_vec());
        let nonce = cipher::nonce(&sender, self.node, self.id, counter);
        let associated = cipher::associated(header, self.cluster, &receiver);
        let answers = if matches!(kind, MESSAGE | DOCUMENT) { 0 } else { number(32) };
        let is_authentic = cipher::decrypt(&self.key.1, &nonce, &associated, &mut content, tag);
        is_authentic.then_some(Received { kind, counter, answers, content })
    }

    /// Returns what the node has sent to this peer since the last call, decrypted. Datagrams to others stay.
    pub fn take(&self, host: &mut Host) -> Vec<Received> {
        let sender = host.node.incarnation();
        let sent = host.sent.extract_if(.., |(to, _)| *to == self.id);
        sent.filter_map(|(_, datagram)| self.decrypt(sender, &datagram)).collect()
    }

    /// Returns the latest datagram of this kind that the node has sent to this peer.
    #[track_caller]
    pub fn take_latest(&self, host: &mut Host, kind: u8) -> Received {
        self.take(host).into_iter().rfind(|received| received.kind == kind).unwrap()
    }

    /// Returns a message to the node.
    pub fn message(&mut self, host: &Host, term: u64, body: Body) -> Vec<u8> {
        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        let size = encode(&message(term, body), &mut buffer).unwrap();
        self.encrypt(MESSAGE, host.node.incarnation(), 0, &buffer[..size])
    }

    /// Returns a message that is always answered and changes nothing.
    pub fn question(&mut self, host: &Host) -> Vec<u8> {
        self.message(host, 0, Body::RequestPreVote { round: START })
    }

    /// Returns a handshake request that names no run of the node.
    pub fn request(&mut self) -> Vec<u8> {
        self.encrypt(REQUEST, Incarnation::default(), 0, &handshake(&Handshake::default()))
    }

    /// Returns such a request with the origin of the node's cluster.
    pub fn request_with_origin(&mut self, host: &Host) -> Vec<u8> {
        let request = Handshake { members_digest: host.node.document().origin(), ..Handshake::default() };
        self.encrypt(REQUEST, Incarnation::default(), 0, &handshake(&request))
    }

    /// Returns the reply to the handshake request with this counter.
    pub fn reply(&mut self, host: &Host, answers: u32, reply: &Handshake) -> Vec<u8> {
        self.encrypt(REPLY, host.node.incarnation(), answers, &handshake(reply))
    }

    /// Replies to the latest handshake that the node has sent to this peer.
    #[track_caller]
    pub fn answer(&mut self, host: &mut Host, reply: &Handshake) -> Result<(), DatagramError> {
        let asked = self.take(host).into_iter().rfind(|received| received.kind != MESSAGE).unwrap();
        let reply = self.reply(host, asked.counter, reply);
        host.receive(&reply)
    }

    /// Makes the node accept this incarnation.
    #[track_caller]
    pub fn meet(&mut self, host: &mut Host) {
        host.receive(&self.request()).unwrap();
        self.answer(host, &agreeing()).unwrap();
    }
}

/// Returns the handshake of a peer that began with the same members.
pub fn agreeing() -> Handshake {
    Handshake { members_digest: members_digest(), ..Handshake::default() }
}

/// Returns the digest of three voters, as another implementation has computed it.
pub const fn members_digest() -> u32 {
    0x7946_71B5
}

/// Encodes the content of a handshake.
pub fn handshake(handshake: &Handshake) -> [u8; 29] {
    let Handshake { wants_reply, members_digest, known, voted_term } = handshake;
    let mut content = [0; 29];
    content[0] = u8::from(*wants_reply);
    content[1..5].copy_from_slice(&members_digest.to_le_bytes());
    content[5..13].copy_from_slice(&known.salt);
    content[13..17].copy_from_slice(&known.boot.0.to_le_bytes());
    content[17..21].copy_from_slice(&known.session.0.to_le_bytes());
    content[21..].copy_from_slice(&voted_term.to_le_bytes());
    content
}
