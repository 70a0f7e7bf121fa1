//! Authenticated encryption: XChaCha20-Poly1305, or Ascon-AEAD128 with the feature `ascon`.
//!
//! Keys that are derived for one datagram are not wiped: the shared key stays in memory anyway.
//!
//! XChaCha20-Poly1305 is composed here, as RFC 8439, section 2.8, describes. The crate `chacha20` supplies HChaCha20
//! and the key stream. The crate `poly1305` computes the tag, and compares it in constant time before anything is
//! decrypted. Ascon-AEAD128 comes whole from the crate `ascon-aead`, and only the derivation of a key from the longer
//! nonce is ours.
//!
//! These tests check the composition:
//!
//! - A test below encrypts a plaintext of every length from 0 to 1,200 bytes, the size of the largest datagram.
//!   Ciphertext and tag must equal those of `chacha20poly1305`, and decryption must return the plaintext. Key, nonce
//!   and associated data are fixed.
//! - `core/tests/vectors.rs` compares every byte of datagrams of every kind, which `tests/vectors/check.py` makes with
//!   libsodium. Each must be refused if any one bit is changed, or if it is cut short at any length.
//! - The core's tests and the simulator play peers and attackers with `tests/sim/src/encryption/cipher.rs`, a second
//!   implementation that uses `chacha20poly1305`.

pub(super) const NONCE_SIZE: usize = 24;
pub(super) const TAG_SIZE: usize = 16;

#[cfg(feature = "ascon")]
pub(super) use ascon::{SUITE, decrypt, encrypt};
#[cfg(not(feature = "ascon"))]
pub(super) use xchacha::{SUITE, decrypt, encrypt};

#[cfg(not(feature = "ascon"))]
mod xchacha {
    use chacha20::{ChaChaCore, KeyIvInit as _, R20, cipher::StreamCipherCore as _, hchacha, variants::Ietf};
    use poly1305::{
        Poly1305,
        universal_hash::{KeyInit as _, UniversalHash as _},
    };

    use super::{NONCE_SIZE, TAG_SIZE};
    use crate::keys::KEY_SIZE;

    /// The high half of a datagram's first byte.
    pub(in crate::secure) const SUITE: u8 = 1;

    /// Encrypts `text` in place and returns the tag.
    pub(in crate::secure) fn encrypt(
        key: &[u8; KEY_SIZE],
        nonce: &[u8; NONCE_SIZE],
        associated: &[u8],
        text: &mut [u8],
    ) -> Option<[u8; TAG_SIZE]> {
        let mut stream = key_stream(key, nonce)?;
        let mut hash = Poly1305::new(next_block(&mut stream).first_chunk::<32>()?.into());
        apply(&mut stream, text);
        absorb(&mut hash, associated, text);
        Some(hash.finalize().into())
    }

    /// Decrypts `text` in place if the tag is right. The comparison takes constant time.
    pub(in crate::secure) fn decrypt(
        key: &[u8; KEY_SIZE],
        nonce: &[u8; NONCE_SIZE],
        associated: &[u8],
        text: &mut [u8],
        tag: &[u8; TAG_SIZE],
    ) -> Option<()> {
        let mut stream = key_stream(key, nonce)?;
        let mut hash = Poly1305::new(next_block(&mut stream).first_chunk::<32>()?.into());
        absorb(&mut hash, associated, text);
        hash.verify(tag.into()).ok()?;
        apply(&mut stream, text);
        Some(())
    }

    /// Starts the construction of RFC 8439, section 2.8, with an extended nonce. The crate `chacha20poly1305` does the
    /// same, but panics at the end of the key stream, and even a panic that cannot happen takes several kilobytes on a
    /// board. The type `XChaCha20` has a buffer, which costs a heartbeat and its answer 500 of 12,700 instructions.
    fn key_stream(key: &[u8; KEY_SIZE], nonce: &[u8; NONCE_SIZE]) -> Option<ChaChaCore<R20, Ietf>> {
        let (prefix, rest) = nonce.split_first_chunk::<16>()?;
        let subkey = hchacha::<R20>(key.into(), prefix.into());
        let mut short_nonce = [0; 12];
        *short_nonce.last_chunk_mut()? = *rest.first_chunk::<8>()?;
        Some(ChaChaCore::new(&subkey, (&short_nonce).into()))
    }

    /// Returns the next block of the key stream. Half of the first block is the key of the hash; the text uses the others.
    fn next_block(stream: &mut ChaChaCore<R20, Ietf>) -> [u8; 64] {
        let mut block = [0; 64];
        stream.write_keystream_block((&mut block).into());
        block
    }

    /// Encrypts or decrypts `text`. With `try_apply_keystream_partial`, a heartbeat and its answer take 70 ns (6 %) more.
    fn apply(stream: &mut ChaChaCore<R20, Ietf>, text: &mut [u8]) {
        for chunk in text.chunks_mut(64) {
            for (byte, mask) in chunk.iter_mut().zip(&next_block(stream)) {
                *byte ^= mask;
            }
        }
    }

    fn absorb(hash: &mut Poly1305, associated: &[u8], ciphertext: &[u8]) {
        let lengths = [associated.len(), ciphertext.len()].map(|length| (length as u64).to_le_bytes());
        hash.update_padded(associated);
        hash.update_padded(ciphertext);
        hash.update_padded(lengths.as_flattened());
    }
}

#[cfg(feature = "ascon")]
mod ascon {
    use ascon_aead::{
        AsconAead128,
        aead::{AeadInOut as _, KeyInit as _},
    };

    use super::{NONCE_SIZE, TAG_SIZE};
    use crate::keys::KEY_SIZE;

    /// The high half of a datagram's first byte.
    pub(in crate::secure) const SUITE: u8 = 2;

    /// Encrypts `text` in place and returns the tag.
    pub(in crate::secure) fn encrypt(
        key: &[u8; KEY_SIZE],
        nonce: &[u8; NONCE_SIZE],
        associated: &[u8],
        text: &mut [u8],
    ) -> Option<[u8; TAG_SIZE]> {
        let (cipher, nonce) = start(key, nonce)?;
        cipher.encrypt_inout_detached((&nonce).into(), associated, text.into()).ok().map(Into::into)
    }

    /// Decrypts `text` in place if the tag is right. The comparison takes constant time.
    pub(in crate::secure) fn decrypt(
        key: &[u8; KEY_SIZE],
        nonce: &[u8; NONCE_SIZE],
        associated: &[u8],
        text: &mut [u8],
        tag: &[u8; TAG_SIZE],
    ) -> Option<()> {
        let (cipher, nonce) = start(key, nonce)?;
        cipher.decrypt_inout_detached((&nonce).into(), associated, text.into(), tag.into()).ok()
    }

    /// Derives a key from the first 16 bytes of the nonce, and returns the cipher with the rest of the nonce.
    /// `XChaCha20` extends its nonce in much the same way.
    fn start(key: &[u8; KEY_SIZE], nonce: &[u8; NONCE_SIZE]) -> Option<(AsconAead128, [u8; 16])> {
        let (first, second) = key.split_first_chunk::<16>()?;
        let (prefix, rest) = nonce.split_first_chunk::<16>()?;
        let outer = AsconAead128::new(first.into());
        let derived = outer.encrypt_inout_detached(prefix.into(), second, (&mut [][..]).into()).ok()?;
        let cipher = AsconAead128::new(&derived);
        let mut nonce = [0; 16];
        *nonce.first_chunk_mut()? = *rest.first_chunk::<8>()?;
        Some((cipher, nonce))
    }
}

#[cfg(test)]
#[cfg(not(feature = "ascon"))]
mod tests {
    use chacha20poly1305::{AeadInOut as _, KeyInit as _, XChaCha20Poly1305};

    use super::*;
    use crate::DATAGRAM_SIZE_MAX;

    #[test]
    fn texts_of_every_length_are_encrypted_as_by_the_reference_crate() {
        let (key, nonce) = ([7; 32], core::array::from_fn(|index| index as u8));
        let reference = XChaCha20Poly1305::new((&key).into());
        let plaintext = [5; DATAGRAM_SIZE_MAX];
        for size in 0..=DATAGRAM_SIZE_MAX {
            let (mut ours, mut theirs) = (plaintext, plaintext);
            let tag = encrypt(&key, &nonce, b"header", &mut ours[..size]).unwrap();
            let expected = reference.encrypt_inout_detached((&nonce).into(), b"header", (&mut theirs[..size]).into());
            assert_eq!((ours, tag), (theirs, expected.unwrap().into()), "{size} bytes");
            decrypt(&key, &nonce, b"header", &mut ours[..size], &tag).unwrap();
            assert_eq!(ours, plaintext, "{size} bytes");
        }
    }
}
