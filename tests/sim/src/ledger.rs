//! All datagrams that nodes have sent, and who has accepted them. A datagram counts once, for the one incarnation that
//! it was encrypted for.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    hash::{BuildHasherDefault, Hasher},
    mem::{Discriminant, discriminant},
};

use symphony_raft::{
    Body, ClusterId, DatagramError, Incarnation, Instant, Message, NodeId, Session, decode,
    secure::{Envelope, Header, Kind},
};

use crate::{
    encryption::{self, TAG_SIZE},
    invariant::Invariant,
    plan::State,
    rules::succeeds,
};

/// How many counters behind the highest one a receiver still tells apart.
const WINDOW: u32 = 64;

type Tag = [u8; TAG_SIZE];

/// A fast hash for tags, sessions and nonces, which are random already.
#[derive(Clone, Debug, Default)]
struct RandomHasher(u64);

impl Hasher for RandomHasher {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    fn write_u64(&mut self, word: u64) {
        self.0 = (self.0.rotate_left(5) ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    }

    fn finish(&self) -> u64 {
        self.0 ^ self.0 >> 32
    }
}

type Random = BuildHasherDefault<RandomHasher>;

/// An invariant that did not hold, and how.
pub type Broken = (Invariant, String);

/// What an attacker can tell of a datagram from its length and its time: its kind and, for a message, the message's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Topic(pub Kind, pub Option<Discriminant<Body>>);

impl Topic {
    /// Returns whether it is a leader's heartbeat.
    #[must_use]
    pub fn is_heartbeat(self) -> bool {
        self.1 == Some(discriminant(&Body::Heartbeat { sent: Instant::MIN, echo: None }))
    }
}

/// A datagram as a node has sent it.
#[derive(Clone, Debug)]
struct Sent {
    header: Header,
    /// See [`symphony_raft::secure::HandshakeHeader::answers`].
    answers: u32,
    sender: Incarnation,
    receiver: Incarnation,
    topic: Topic,
    bytes: Vec<u8>,
}

/// The node that a datagram arrives at.
#[derive(Clone, Copy, Debug)]
pub struct Receiver<'a> {
    /// Its incarnation.
    pub own: Incarnation,
    /// Its state before the datagram.
    pub before: &'a State,
    /// Its state after the datagram.
    pub after: &'a State,
}

/// The record of all datagrams.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    incarnations: BTreeMap<NodeId, Vec<Incarnation>>,
    nonces: HashSet<[u8; 24], Random>,
    sent: HashMap<Tag, Sent, Random>,
    /// The tags that an incarnation has accepted. Its session identifies it.
    accepted: HashSet<(Session, Tag), Random>,
    /// The highest counter that one incarnation has accepted from another.
    highest: HashMap<(Session, Session), u32, Random>,
    /// The counters of the handshakes that ask a peer for a reply, since its last reply.
    requests: HashMap<(Session, NodeId), Vec<u32>, Random>,
}

impl Ledger {
    /// Records an incarnation of a node.
    pub fn add_incarnation(&mut self, id: NodeId, incarnation: Incarnation) {
        let all = self.incarnations.entry(id).or_default();
        if !all.contains(&incarnation) {
            all.push(incarnation);
        }
    }

    /// Returns all incarnations of a node.
    #[must_use]
    pub fn incarnations(&self, id: NodeId) -> &[Incarnation] {
        self.incarnations.get(&id).map_or(&[], Vec::as_slice)
    }

    /// Returns what a datagram is about; none if no node has sent it.
    #[must_use]
    pub fn topic(&self, bytes: &[u8]) -> Option<Topic> {
        self.sent.get(&tag_of(bytes)).map(|sent| sent.topic)
    }

    /// Decrypts and records a datagram that a node sends. Returns its kind, and its message if it has one.
    ///
    /// # Errors
    /// The datagram is not encrypted as specified, or its nonce was used before.
    pub fn send(
        &mut self,
        cluster: ClusterId,
        (from, sender): (NodeId, Incarnation),
        to: NodeId,
        bytes: &[u8],
    ) -> Result<(Kind, Option<Message>), Broken> {
        let unspecified = || (Invariant::EncryptedAsSpecified, format!("n{} to n{}: {bytes:02x?}", from.0, to.0));
        let envelope = Envelope::read(bytes).map_err(|_| unspecified())?;
        let header = envelope.header;
        self.add_incarnation(from, sender);
        let receivers = match header.kind {
            Kind::HandshakeRequest => vec![Incarnation::default()],
            _ => self.incarnations(to).iter().copied().filter(|known| known.session == header.to_session).collect(),
        };
        let open = |receiver: &Incarnation| encryption::open(cluster, &sender, receiver, &envelope, bytes);
        let opened = receivers.iter().find_map(|receiver| open(receiver).map(|content| (*receiver, content)));
        let (receiver, content) = opened.filter(|_| (header.from, header.to) == (from, to)).ok_or_else(unspecified)?;
        if !self.nonces.insert(encryption::nonce(&sender, from, to, header.counter)) {
            return Err((Invariant::NonceIsUsedOnce, format!("n{} to n{}: {header:?} of {sender:?}", from.0, to.0)));
        }
        let message = if header.kind == Kind::Message { Some(decode(&content).ok_or_else(unspecified)?) } else { None };
        // A reply begins with the field `wants_reply`.
        if header.kind == Kind::HandshakeRequest || header.kind == Kind::HandshakeReply && content.first() == Some(&1) {
            self.requests.entry((sender.session, to)).or_default().push(header.counter);
        }
        let sent = Sent {
            header,
            answers: envelope.handshake.map_or(0, |handshake| handshake.answers),
            sender,
            receiver,
            topic: Topic(header.kind, message.map(|message| discriminant(&message.body))),
            bytes: bytes.to_vec(),
        };
        self.sent.insert(tag_of(bytes), sent);
        Ok((header.kind, message))
    }

    /// Checks what a node does with a datagram that arrives.
    ///
    /// # Errors
    /// The node has accepted a datagram that it should refuse, or the other way round, or has changed its state without
    /// a reason.
    pub fn receive(
        &mut self,
        receiver: Receiver<'_>,
        bytes: &[u8],
        result: Result<(), DatagramError>,
    ) -> Result<(), Broken> {
        let own = receiver.own;
        let tag = tag_of(bytes);
        let sent = self.sent.get(&tag).filter(|sent| sent.bytes == bytes);
        let authentic = sent.filter(|sent| self.is_for(receiver, sent, &tag));
        match (authentic, result) {
            (Some(Sent { header, sender, .. }), Ok(())) => {
                let highest = self.highest.entry((own.session, sender.session)).or_default();
                *highest = header.counter.max(*highest);
                self.accepted.insert((own.session, tag));
                if header.kind == Kind::HandshakeReply && knows(receiver.after, sender) {
                    self.requests.remove(&(own.session, header.from));
                }
            }
            (None, Ok(())) => {
                let what = sent.map_or_else(|| format!("{bytes:02x?}"), |sent| format!("{:?}", sent.header));
                return Err((Invariant::OnlyAuthenticAreAccepted, format!("boot {} accepts {what}", own.boot.0)));
            }
            (Some(sent), Err(error)) if sent.header.kind == Kind::Message && error != DatagramError::Retired => {
                let highest = self.highest.get(&(own.session, sent.sender.session)).copied().unwrap_or(0);
                if sent.header.counter.saturating_add(WINDOW) > highest {
                    return Err((Invariant::AuthenticAreAccepted, format!("{:?}: {error}", sent.header)));
                }
            }
            (_, Err(_)) => {}
        }
        self.check_state(receiver, bytes, result)
    }

    /// Returns whether a node may accept a datagram. A handshake request changes nothing, so it may come late and
    /// often; so may the reply of an incarnation that is not accepted.
    fn is_for(&self, Receiver { own, before, after }: Receiver<'_>, sent: &Sent, tag: &Tag) -> bool {
        let Sent { header, answers, sender, receiver, .. } = sent;
        let is_repeated = self.accepted.contains(&(own.session, *tag));
        match header.kind {
            Kind::HandshakeRequest => true,
            Kind::Message | Kind::Document => *receiver == own && knows(before, sender) && !is_repeated,
            Kind::HandshakeReply => {
                let requests = self.requests.get(&(own.session, header.from));
                let is_expected = requests.is_some_and(|requests| requests.contains(answers));
                *receiver == own && is_expected && !(is_repeated && knows(after, sender))
            }
        }
    }

    /// Checks how a datagram has changed a node's state. A handshake request changes nothing. A new incarnation of a
    /// peer comes from a handshake reply, exists, and is later than the known one.
    fn check_state(
        &self,
        Receiver { before, after, .. }: Receiver<'_>,
        bytes: &[u8],
        result: Result<(), DatagramError>,
    ) -> Result<(), Broken> {
        if before == after {
            return Ok(());
        }
        let kind = Envelope::read(bytes).map(|envelope| envelope.header.kind);
        if result.is_err() || kind == Ok(Kind::HandshakeRequest) {
            return Err((Invariant::RefusedChangesNothing, format!("{before:?} became {after:?}")));
        }
        for (old, new) in before.peers().iter().zip(after.peers()).filter(|(old, new)| old != new) {
            let (id, old, new) = (new.id, old.incarnation, new.incarnation);
            if kind != Ok(Kind::HandshakeReply) || !succeeds(new, old) || !self.incarnations(id).contains(&new) {
                return Err((Invariant::IncarnationsAdvance, format!("n{}: {old:?} became {new:?}", id.0)));
            }
        }
        Ok(())
    }
}

/// Returns whether this is the latest incarnation of its node that a state knows.
fn knows(state: &State, incarnation: &Incarnation) -> bool {
    state.peers().iter().any(|peer| peer.incarnation == *incarnation)
}

/// Returns the tag, which identifies a datagram; zeros if it is too short.
fn tag_of(bytes: &[u8]) -> Tag {
    bytes.last_chunk().copied().unwrap_or_default()
}
