//! Datagrams of every length reach nodes whose document is full, in every role.

use std::{iter, sync::Arc};

use symphony_raft::{DATAGRAM_SIZE_MAX, DatagramError, DocumentVersion, Member, NodeId, PersistentState, Term};

use super::noise;
use crate::common::{
    fuzz::{
        Subject,
        datagram::{KINDS, PlainDocument},
        rng::Rng,
        setup::{MEMBERS, Options, Stage},
    },
    peer::{DOCUMENT, MESSAGE, REPLY, REQUEST},
};

/// The largest payloads of UDP in an Ethernet frame, in a jumbo frame, and at all.
const PAYLOADS_MAX: [u16; 3] = [1472, 8972, 65_507];

/// Each length up to this one is tried.
const LENGTH_MAX: u16 = DATAGRAM_SIZE_MAX as u16 + 50;

/// No message or handshake is longer.
const SHORT_MAX: usize = 128;

const TAG_SIZE: usize = 16;
const MEMBER_SIZE: usize = 4;
const SENDER: NodeId = NodeId(2);

/// Returns the lengths to try.
pub fn lengths() -> impl Iterator<Item = u16> {
    (0..=LENGTH_MAX).chain(PAYLOADS_MAX)
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Returns a voter, a witness and an observer that follow a leader, and a voter at every stage. They have as many
    /// peers and as long a value as they can hold.
    pub fn full_in_every_role() -> Vec<Self> {
        let at = |id, stage| Self::new(NodeId(id), Options::new(&member_list(PEERS + 1)), &[0xFF; VALUE], stage);
        let followers = [1, 4, 5].into_iter().map(|id| at(id, Stage::MayVote).following(SENDER));
        followers
            .chain(Stage::ALL.into_iter().map(|stage| at(1, stage)))
            .map(|subject| subject.awaiting_reply(SENDER))
            .collect()
    }

    /// Passes in datagrams that were made without the key: noise, and noise behind a genuine header.
    pub fn receive_forgeries(&mut self, length: usize, rng: &mut Rng) {
        let noise = noise(length, rng);
        for kind in kinds(length, rng) {
            let genuine = self.seal(self.heading(SENDER, kind), &[]);
            let mut forged = [&genuine.bytes[..header_size(kind)], &noise].concat();
            forged.truncate(length);
            self.deliver(&Arc::new(genuine.forged("noise behind a genuine header", forged)));
            if kind == DOCUMENT {
                self.deliver(&Arc::new(genuine.forged("noise", noise.clone())));
            }
        }
    }

    /// Passes in authentic datagrams whose content is noise.
    pub fn receive_sealed_noise(&mut self, length: usize, rng: &mut Rng) {
        for kind in kinds(length, rng) {
            let Some(size) = length.checked_sub(header_size(kind) + TAG_SIZE) else { continue };
            let error = self.receive_content(SENDER, kind, &noise(size, rng));
            require!(OnlyAuthentic, error != Some(DatagramError::Forged), "calls an authentic datagram forged");
            let is_in_limit = length <= DATAGRAM_SIZE_MAX;
            require!(OnlyAuthentic, is_in_limit || error == Some(DatagramError::TooLong), "reads {length} bytes");
            let must_read = is_in_limit && kind == DOCUMENT;
            require!(OnlyAuthentic, !must_read || error != Some(DatagramError::TooLong), "refuses {length} bytes");
        }
    }

    /// Passes in a newer document in a datagram of this length. If the node takes it, it must be able to store it.
    pub fn receive_sealed_document(&mut self, length: usize, rng: &mut Rng) {
        let counts = [PEERS + 1, PEERS + 1, PEERS + 2, 2 + rng.index(PEERS)];
        let Some(document) = self.document_of_length(length, rng.pick(&counts), rng) else { return };
        if self.receive_content(SENDER, DOCUMENT, &document.encode(SENDER)).is_none() {
            let mut buffer = vec![0; PersistentState::<PEERS, VALUE>::SIZE_MAX];
            let stored = self.approved.encode(&mut buffer).and_then(PersistentState::decode);
            require!(SavedBeforeSent, stored.as_ref() == Ok(&self.approved), "cannot store the document");
        }
    }

    /// Returns a newer document with up to `count` members, whose value fills a datagram of this length.
    fn document_of_length(&self, length: usize, count: usize, rng: &mut Rng) -> Option<PlainDocument> {
        // The longest version leaves no spare byte in the stored state. It fits into a datagram of 67 bytes.
        let number = if length < 67 { 2 } else { u64::MAX };
        let version = DocumentVersion { term: Term(number), number };
        let empty = PlainDocument { version, origin: self.origin(), members: Vec::new(), value: Vec::new() };
        let spare = length.checked_sub(header_size(DOCUMENT) + empty.encode(SENDER).len() + TAG_SIZE)?;

        let mut members = member_list(count);
        members.retain(|member| member.id != SENDER);
        members.truncate(spare / MEMBER_SIZE);

        // The size of a value takes a second byte from 128 on, so no value fills exactly 128 bytes.
        let value_size = match spare - members.len() * MEMBER_SIZE {
            size @ ..128 => size,
            128 => return None,
            size => size - 1,
        };
        members.push(Member::voter(SENDER.0));
        Some(PlainDocument { members, value: noise(value_size, rng), ..empty })
    }

    fn following(mut self, leader: NodeId) -> Self {
        self.receive(leader, self.fields(leader).in_next_term().heartbeat());
        self.save();
        self
    }
}

/// Returns the usual members, followed by observers.
fn member_list(count: usize) -> Vec<Member> {
    MEMBERS.into_iter().chain((6..).map(Member::observer)).take(count).collect()
}

/// Returns the kinds of datagram that can have this length, and now and then one of those that cannot.
fn kinds(length: usize, rng: &mut Rng) -> Vec<u8> {
    if length <= SHORT_MAX {
        return KINDS.to_vec();
    }
    // Every role refuses these by their length alone.
    let impossible = rng.percent(25).then(|| rng.pick(&[MESSAGE, REQUEST, REPLY]));
    iter::once(DOCUMENT).chain(impossible).collect()
}

const fn header_size(kind: u8) -> usize {
    if matches!(kind, MESSAGE | DOCUMENT) { 20 } else { 36 }
}
