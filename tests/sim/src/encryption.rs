//! Encrypts and decrypts datagrams as [`symphony_raft::secure`] specifies, without the core's code. The simulator knows
//! the key and every incarnation, so it can check what each datagram should be.

// The core's tests include this file too.
pub mod cipher;

pub use cipher::nonce;
use cipher::{associated, decrypt};
use symphony_raft::{
    ClusterId, Incarnation, Key, KeyRing, NodeId,
    secure::{Envelope, Kind},
};

/// The cluster of all simulations, unless a scenario has two.
pub const CLUSTER: ClusterId = ClusterId([1; 16]);

/// The key of all simulations, and its number.
const KEY: (u8, [u8; 32]) = (1, [9; 32]);

/// The length of a message's header.
pub const HEADER_SIZE: usize = 20;

/// The length of a handshake's header.
pub const HANDSHAKE_HEADER_SIZE: usize = 36;

/// The length of a handshake's content.
pub const HANDSHAKE_CONTENT_SIZE: usize = 29;

/// The length of a tag.
pub const TAG_SIZE: usize = 16;

/// Returns the keys of all nodes.
#[must_use]
pub fn keys() -> KeyRing {
    let (id, secret) = KEY;
    KeyRing::new(Key::new(id, secret))
}

/// Returns the length of the header, which depends on the kind of datagram.
#[must_use]
pub fn header_size(kind: Kind) -> usize {
    if kind == Kind::Message { HEADER_SIZE } else { HANDSHAKE_HEADER_SIZE }
}

/// Encrypts datagrams in the name of one incarnation of a member.
#[derive(Clone, Debug)]
pub struct Sender {
    /// The member.
    pub id: NodeId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// Its cluster.
    pub cluster: ClusterId,
    /// The counter of the latest datagram.
    pub counter: u32,
}

impl Sender {
    /// Returns a member of the usual cluster that has sent nothing yet.
    #[must_use]
    pub fn new(id: NodeId, incarnation: Incarnation) -> Self {
        Self { id, incarnation, cluster: CLUSTER, counter: 0 }
    }

    /// Encrypts a datagram for an incarnation of another member. `answers` is the counter of the request that a
    /// handshake reply answers.
    pub fn encrypt(&mut self, kind: Kind, to: NodeId, receiver: &Incarnation, answers: u32, content: &[u8]) -> Vec<u8> {
        self.counter += 1;
        let ((key_id, key), sender) = (&KEY, (self.id, &self.incarnation));
        let header = (kind as u8, self.counter, answers);
        cipher::seal((*key_id, key), self.cluster, sender, (to, receiver), header, content)
    }
}

/// Returns the content of a datagram that the incarnation `sender` has encrypted for the incarnation `receiver`; for a
/// handshake request, that is all zero. Returns none if it is not authentic.
#[must_use]
pub fn open(
    cluster: ClusterId,
    sender: &Incarnation,
    receiver: &Incarnation,
    envelope: &Envelope,
    datagram: &[u8],
) -> Option<Vec<u8>> {
    let header = &envelope.header;
    let (head, rest) = datagram.split_at_checked(header_size(header.kind))?;
    let (content, tag) = rest.split_last_chunk::<TAG_SIZE>()?;
    let mut content = content.to_vec();
    let associated = associated(head, cluster, receiver);
    let nonce = nonce(sender, header.from, header.to, header.counter);
    decrypt(&KEY.1, &nonce, &associated, &mut content, tag).then_some(content)
}
