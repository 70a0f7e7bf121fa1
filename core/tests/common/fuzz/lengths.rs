//! Datagrams of every length reach nodes whose document is full, in every role.

use std::iter;

use symphony_raft::{
    Body, DATAGRAM_SIZE_MAX, DatagramError, Document, DocumentVersion, MEMBERS_MAX, Member, NodeId, PersistentState,
    Term,
};

use super::{DOCUMENT, MESSAGE, REPLY, REQUEST, STAGES, Subject, members, message};

/// The largest payloads of UDP in an Ethernet frame, in a jumbo frame, and at all.
const PAYLOADS_MAX: [usize; 3] = [1472, 8972, 65_507];

/// Each length up to this one is tried.
const LENGTH_MAX: usize = DATAGRAM_SIZE_MAX + 50;

/// No message or handshake is longer.
const SHORT_MAX: usize = 128;

const TAG_SIZE: usize = 16;
const MEMBER_SIZE: usize = 4;
const SENDER: NodeId = NodeId(2);

/// A source of random numbers.
pub type Random<'a> = &'a mut dyn FnMut() -> usize;

/// Returns the lengths to try.
pub fn lengths() -> impl Iterator<Item = usize> {
    (0..=LENGTH_MAX).chain(PAYLOADS_MAX)
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Returns a voter at every stage, and a voter, a witness and an observer that follow a leader. They have as many
    /// peers and as long a value as they can hold.
    pub fn full_in_every_role() -> Vec<Self> {
        let members = member_list(PEERS + 1);
        let at = |id, stage| Self::with_document(id, 0, stage, &members, &[0xFF; VALUE]);
        let followers = [1, 4, 5].map(|id| at(id, 2).following(SENDER));
        (0..STAGES.len()).map(|stage| at(1, stage)).chain(followers).collect()
    }

    /// Passes in datagrams that were made without the key: noise, and noise behind a genuine header.
    pub fn refuse_forgeries(&self, length: usize, random: Random<'_>) {
        let mut subject = self.clone();
        let noise = noise(length, random);
        subject.refuse(noise.clone());

        for kind in kinds(length, random) {
            let genuine = subject.seal(SENDER, kind, &[]).unwrap();
            let mut forged = [&genuine.bytes[..header_size(kind)], &noise].concat();
            forged.truncate(length);
            subject.refuse(forged);
        }
        subject.check();
    }

    /// Passes in authentic datagrams whose content is noise.
    pub fn receive_sealed_noise(&self, length: usize, random: Random<'_>) {
        for kind in kinds(length, random) {
            let Some(size) = length.checked_sub(header_size(kind) + TAG_SIZE) else { continue };
            let result = self.clone().receive_content(SENDER, kind, &noise(size, random));
            assert_ne!(result, Some(Err(DatagramError::Forged)), "{length} bytes");
            assert!(length <= DATAGRAM_SIZE_MAX || result == Some(Err(DatagramError::TooLong)), "{length} bytes");
        }
    }

    /// Passes in a newer document in a datagram of this length. The node must take it if it has room, and only then.
    pub fn receive_sealed_document(&self, length: usize, random: Random<'_>) {
        let counts = [PEERS + 1, PEERS + 1, PEERS + 2, 1 + random() % PEERS];
        let Some(document) = self.document_of_length(length, counts[random() % counts.len()], random) else { return };
        let expected = if length > DATAGRAM_SIZE_MAX {
            Err(DatagramError::TooLong)
        } else if document.members().count() > PEERS + 1 || document.value().len() > VALUE {
            Err(DatagramError::DocumentTooLarge)
        } else {
            Ok(())
        };

        let mut subject = self.clone();
        let result = subject.receive_content(SENDER, DOCUMENT, &encode(&document));
        assert_eq!(result, Some(expected), "{length} bytes");
        if expected.is_err() {
            return;
        }

        let mut buffer = vec![0; PersistentState::<PEERS, VALUE>::SIZE_MAX];
        let stored = subject.node.state().encode(&mut buffer).unwrap();
        let restored = PersistentState::<PEERS, VALUE>::decode(stored).unwrap();
        assert_eq!(restored.document().value(), document.value(), "{length} bytes");
        assert_eq!(restored.document().members().count(), document.members().count(), "{length} bytes");
    }

    /// Returns a newer document with up to `count` members, whose value fills a datagram of this length.
    fn document_of_length(&self, length: usize, count: usize, random: Random<'_>) -> Option<AnyDocument> {
        let version = DocumentVersion { term: Term(self.node.term().0 + 1), number: 2 };
        let origin = self.node.document().origin();
        let with = |others: &[Member], value: &[u8]| {
            AnyDocument::with(version, origin, Member::voter(SENDER.0), others, value)
        };
        let spare = length.checked_sub(header_size(DOCUMENT) + encode(&with(&[], &[])?).len() + TAG_SIZE)?;

        let mut others = member_list(count);
        others.retain(|member| member.id != SENDER);
        others.truncate(spare / MEMBER_SIZE);

        // The size of a value takes a second byte from 128 on, so no value fills exactly 128 bytes.
        let value_size = match spare - others.len() * MEMBER_SIZE {
            size @ ..128 => size,
            128 => return None,
            size => size - 1,
        };
        with(&others, &noise(value_size, random))
    }

    fn following(mut self, leader: NodeId) -> Self {
        self.receive(leader, message(1, Body::Heartbeat { sent: self.now, echo: Some(self.now) }));
        self.save();
        assert_eq!(self.node.leader(), Some(leader));
        self
    }

    fn refuse(&mut self, mut datagram: Vec<u8>) {
        let role = self.node.role();
        let result = self.node.handle_datagram(self.now, &mut datagram);
        assert!(result.is_err(), "{} bytes", datagram.len());
        assert_eq!((self.node.state(), self.node.role()), (&*self.before, role));
        assert_eq!(self.node.alarms().next(), None, "{} bytes", datagram.len());
    }
}

/// A document with more room than any node has.
type AnyDocument = Document<MEMBERS_MAX, LENGTH_MAX>;

fn encode(document: &AnyDocument) -> Vec<u8> {
    postcard::to_slice(document, &mut [0; 2 * LENGTH_MAX]).unwrap().to_vec()
}

/// Returns the usual members, followed by observers.
fn member_list(count: usize) -> Vec<Member> {
    members().into_iter().chain((6..).map(Member::observer)).take(count).collect()
}

/// Returns the kinds of datagram that can have this length, and now and then one of those that cannot.
fn kinds(length: usize, random: Random<'_>) -> Vec<u8> {
    let short = [MESSAGE, REQUEST, REPLY];
    if length <= SHORT_MAX {
        return [&[DOCUMENT], &short[..]].concat();
    }
    // Every role refuses these by their length alone. So about three of the eleven roles get each of them.
    let impossible = short.get(random() % (4 * short.len()));
    iter::once(DOCUMENT).chain(impossible.copied()).collect()
}

const fn header_size(kind: u8) -> usize {
    if matches!(kind, MESSAGE | DOCUMENT) { 20 } else { 36 }
}

fn noise(size: usize, random: Random<'_>) -> Vec<u8> {
    let words: Vec<_> = iter::repeat_with(|| random().to_le_bytes()).take(size.div_ceil(size_of::<usize>())).collect();
    words.as_flattened()[..size].to_vec()
}
