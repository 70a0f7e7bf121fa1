//! The format of datagrams, implemented from the documentation of `symphony_raft::secure` and without its code. Tests and
//! the simulator use it to check the core, and to play peers and attackers.

#![allow(dead_code, unreachable_pub, reason = "each test program uses a part of this module")]
#![allow(clippy::expect_used, clippy::indexing_slicing, reason = "a test may panic")]

#[cfg(feature = "ascon")]
use ascon_aead::{
    AsconAead128,
    aead::{AeadInOut as _, KeyInit as _},
};
#[cfg(not(feature = "ascon"))]
use chacha20poly1305::{KeyInit as _, XChaCha20Poly1305, aead::AeadInOut as _};

use symphony_raft::{ClusterId, Incarnation, NodeId};

/// The high half of a datagram's first byte.
pub const SUITE: u8 = if cfg!(feature = "ascon") { 2 } else { 1 };

/// The low half of the first byte, for messages. Handshakes have a longer header.
pub const MESSAGE: u8 = 0;
/// The kind of a datagram with a document.
pub const DOCUMENT: u8 = 3;

/// Returns a datagram with the plaintext `text`. `answers` is the counter of the request that a handshake reply answers.
pub fn seal(
    (key_id, key): (u8, &[u8; 32]),
    cluster: ClusterId,
    (from, sender): (NodeId, &Incarnation),
    (to, receiver): (NodeId, &Incarnation),
    (kind, counter, answers): (u8, u32, u32),
    text: &[u8],
) -> Vec<u8> {
    let mut datagram = vec![SUITE << 4 | kind, key_id];
    datagram.extend(from.0.to_le_bytes());
    datagram.extend(to.0.to_le_bytes());
    datagram.extend_from_slice(&cluster.0[..2]);
    datagram.extend(sender.session.0.to_le_bytes());
    datagram.extend(receiver.session.0.to_le_bytes());
    datagram.extend(counter.to_le_bytes());
    if !matches!(kind, MESSAGE | DOCUMENT) {
        datagram.extend(sender.salt);
        datagram.extend(sender.boot.0.to_le_bytes());
        datagram.extend(answers.to_le_bytes());
    }
    let mut text = text.to_vec();
    let aad = associated(&datagram, cluster, receiver);
    let tag = encrypt(key, &nonce(sender, from, to, counter), &aad, &mut text);
    datagram.extend(text);
    datagram.extend(tag);
    datagram
}

/// Returns the nonce of the datagram with this counter.
pub fn nonce(sender: &Incarnation, from: NodeId, to: NodeId, counter: u32) -> [u8; 24] {
    let mut nonce = sender.salt.to_vec();
    nonce.extend(sender.boot.0.to_le_bytes());
    nonce.extend(from.0.to_le_bytes());
    nonce.extend(to.0.to_le_bytes());
    nonce.extend(sender.session.0.to_le_bytes());
    nonce.extend(counter.to_le_bytes());
    nonce.try_into().expect("24 bytes")
}

/// Returns the associated data. `receiver` is all zero for a handshake request.
pub fn associated(header: &[u8], cluster: ClusterId, receiver: &Incarnation) -> Vec<u8> {
    let boot = receiver.boot.0.to_le_bytes();
    [header, &cluster.0, &receiver.salt, &boot].concat()
}

/// Encrypts in place and returns the tag.
#[cfg(not(feature = "ascon"))]
pub fn encrypt(key: &[u8; 32], nonce: &[u8; 24], aad: &[u8], text: &mut [u8]) -> [u8; 16] {
    let cipher = XChaCha20Poly1305::new(key.into());
    cipher.encrypt_inout_detached(nonce.into(), aad, text.into()).expect("short enough").into()
}

/// Decrypts in place and returns whether the tag is right.
#[cfg(not(feature = "ascon"))]
pub fn decrypt(key: &[u8; 32], nonce: &[u8; 24], aad: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
    let cipher = XChaCha20Poly1305::new(key.into());
    cipher.decrypt_inout_detached(nonce.into(), aad, text.into(), tag.into()).is_ok()
}

/// Encrypts in place and returns the tag.
#[cfg(feature = "ascon")]
pub fn encrypt(key: &[u8; 32], nonce: &[u8; 24], aad: &[u8], text: &mut [u8]) -> [u8; 16] {
    let (cipher, nonce) = derive(key, nonce);
    cipher.encrypt_inout_detached((&nonce).into(), aad, text.into()).expect("short enough").into()
}

/// Decrypts in place and returns whether the tag is right.
#[cfg(feature = "ascon")]
pub fn decrypt(key: &[u8; 32], nonce: &[u8; 24], aad: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
    let (cipher, nonce) = derive(key, nonce);
    cipher.decrypt_inout_detached((&nonce).into(), aad, text.into(), tag.into()).is_ok()
}

#[cfg(feature = "ascon")]
fn derive(key: &[u8; 32], nonce: &[u8; 24]) -> (AsconAead128, [u8; 16]) {
    let outer = AsconAead128::new(key[..16].try_into().expect("16 bytes"));
    let prefix: &[u8; 16] = nonce[..16].try_into().expect("16 bytes");
    let inner = outer.encrypt_inout_detached(prefix.into(), &key[16..], (&mut [][..]).into()).expect("empty");
    let mut rest = [0; 16];
    rest[..8].copy_from_slice(&nonce[16..]);
    (AsconAead128::new(&inner), rest)
}
