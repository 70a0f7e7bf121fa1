//! The parts of a datagram, and its encryption.

use serde::{Deserialize, Serialize};

use super::{Handshake, cipher, cluster_tag};
use crate::{
    error::DatagramError,
    keys::KeyRing,
    limits::DATAGRAM_SIZE_MAX,
    message::{self, Message},
    types::{Boot, ClusterId, Incarnation, NodeId, Session},
};

pub(super) const HEADER_SIZE: usize = 20;
const HANDSHAKE_HEADER_SIZE: usize = 16;

/// The length of the longest message: term, version of the document, and a heartbeat reply. A handshake is shorter.
const MESSAGE_SIZE_MAX: usize = HEADER_SIZE + 10 + 20 + 33 + cipher::TAG_SIZE;

/// Returns the length of the longest datagram, given the length of the longest encoded document.
pub(crate) const fn document_size_max(document: usize) -> usize {
    let size = HEADER_SIZE + document + cipher::TAG_SIZE;
    if size > MESSAGE_SIZE_MAX { size } else { MESSAGE_SIZE_MAX }
}

/// The associated data: headers, cluster, receiver's salt and boot.
const ASSOCIATED_SIZE_MAX: usize = HEADER_SIZE + HANDSHAKE_HEADER_SIZE + 16 + 8 + 4;

/// What a datagram contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[serde(into = "u8", try_from = "u8")]
pub enum Kind {
    /// A message of the election.
    Message,
    /// A question for the receiver's incarnation.
    HandshakeRequest,
    /// The answer to that.
    HandshakeReply,
    /// The members and the shared value.
    Document,
}

impl From<Kind> for u8 {
    fn from(kind: Kind) -> Self {
        cipher::SUITE << 4 | kind as Self
    }
}

impl TryFrom<u8> for Kind {
    type Error = &'static str;

    fn try_from(byte: u8) -> Result<Self, Self::Error> {
        let kinds = [Self::Message, Self::HandshakeRequest, Self::HandshakeReply, Self::Document];
        kinds.into_iter().find(|kind| u8::from(*kind) == byte).ok_or("unknown version of the format, or another cipher")
    }
}

/// The header of every datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Header {
    /// What the datagram contains, with the version of the format and the cipher.
    pub kind: Kind,
    /// The key that it is encrypted with.
    pub key_id: u8,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The first bytes of the cluster's id.
    pub cluster_tag: [u8; 2],
    /// The sender's session.
    pub from_session: Session,
    /// The receiver's session; in a handshake request the latest one known, or zero.
    pub to_session: Session,
    /// The number of datagrams from the sender to the receiver in this incarnation, including this one.
    #[serde(with = "postcard::fixint::le")]
    pub counter: u32,
}

/// The second part of the header in handshakes. The receiver needs it to decrypt the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct HandshakeHeader {
    /// The sender's salt.
    pub salt: [u8; 8],
    /// The sender's boot.
    pub boot: Boot,
    /// The counter of the request that a reply answers; zero in a request.
    #[serde(with = "postcard::fixint::le")]
    pub answers: u32,
}

/// The part of a datagram that anybody can read. Nothing in it is proved until the rest has been decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Envelope {
    /// The header.
    pub header: Header,
    /// The second part of the header, in handshakes.
    pub handshake: Option<HandshakeHeader>,
}

/// The incarnations between which a datagram is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Endpoints {
    /// The sender's. A handshake carries it itself.
    pub sender: Incarnation,
    /// The receiver's. A handshake request does not depend on it.
    pub receiver: Incarnation,
}

/// The encrypted part of a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Content<'a> {
    /// Of a message.
    Message(Message),
    /// Of a handshake request or reply.
    Handshake(Handshake),
    /// An encoded [`crate::Document`].
    Document(&'a [u8]),
}

impl Envelope {
    /// Reads the header of a datagram.
    ///
    /// # Errors
    /// [`DatagramError::TooLong`], [`DatagramError::Version`], [`DatagramError::Malformed`].
    pub fn read(datagram: &[u8]) -> Result<Self, DatagramError> {
        let first = *datagram.first().ok_or(DatagramError::Malformed)?;
        let kind = Kind::try_from(first).map_err(|_| DatagramError::Version)?;
        if datagram.len() > if kind == Kind::Document { DATAGRAM_SIZE_MAX } else { MESSAGE_SIZE_MAX } {
            return Err(DatagramError::TooLong);
        }
        let (header, rest) = postcard::take_from_bytes::<Header>(datagram).map_err(|_| DatagramError::Malformed)?;
        let handshake = match kind {
            Kind::Message | Kind::Document => None,
            _ => Some(postcard::take_from_bytes(rest).map_err(|_| DatagramError::Malformed)?.0),
        };
        Ok(Self { header, handshake })
    }

    /// Decrypts the content of the datagram that [`Self::read`] was called with, in place. Does not check whether it is
    /// a replay, or whether its sender and receiver are members.
    ///
    /// # Errors
    /// [`DatagramError::Cluster`], [`DatagramError::Key`], [`DatagramError::Forged`] (also for other endpoints),
    /// [`DatagramError::Malformed`].
    pub fn decrypt<'a>(
        &self,
        datagram: &'a mut [u8],
        keys: &KeyRing,
        cluster: ClusterId,
        ends: &Endpoints,
    ) -> Result<Content<'a>, DatagramError> {
        if self.header.cluster_tag != cluster_tag(cluster) {
            return Err(DatagramError::Cluster);
        }
        let key = keys.find(self.header.key_id).ok_or(DatagramError::Key)?;
        let (header, rest) = datagram.split_at_mut_checked(self.size()).ok_or(DatagramError::Malformed)?;
        let (text, tag) = rest.split_last_chunk_mut().ok_or(DatagramError::Malformed)?;
        let (nonce, mut associated) = (self.nonce(ends), [0; ASSOCIATED_SIZE_MAX]);
        let associated = self.associated(header, cluster, ends, &mut associated).ok_or(DatagramError::Malformed)?;
        cipher::decrypt(key.secret(), &nonce, associated, text, tag).ok_or(DatagramError::Forged)?;
        let content = match self.header.kind {
            Kind::Message => message::decode(text).map(Content::Message),
            Kind::Document => Some(Content::Document(text)),
            _ => match postcard::take_from_bytes(text) {
                Ok((handshake, [])) => Some(Content::Handshake(handshake)),
                _ => None,
            },
        };
        content.ok_or(DatagramError::Malformed)
    }

    /// Completes a datagram whose plaintext, of `size` bytes, is in its place in `buffer` already. Returns its length;
    /// none if the buffer is too small.
    pub(super) fn encrypt(
        &self,
        keys: &KeyRing,
        cluster: ClusterId,
        ends: &Endpoints,
        size: usize,
        buffer: &mut [u8],
    ) -> Option<usize> {
        let (header, rest) = buffer.split_at_mut_checked(self.size())?;
        postcard::to_slice(&self.header, header).ok()?;
        if let Some(handshake) = &self.handshake {
            postcard::to_slice(handshake, header.get_mut(HEADER_SIZE..)?).ok()?;
        }
        let (text, rest) = rest.split_at_mut_checked(size)?;
        let (nonce, mut associated) = (self.nonce(ends), [0; ASSOCIATED_SIZE_MAX]);
        let associated = self.associated(header, cluster, ends, &mut associated)?;
        *rest.first_chunk_mut()? = cipher::encrypt(keys.primary().secret(), &nonce, associated, text)?;
        Some(header.len() + text.len() + cipher::TAG_SIZE)
    }

    /// Writes a datagram with this plaintext, for tests. Two datagrams with the same counter reveal their contents.
    #[cfg(feature = "messages")]
    #[must_use]
    pub fn encode(
        &self,
        keys: &KeyRing,
        cluster: ClusterId,
        ends: &Endpoints,
        plaintext: &[u8],
        buffer: &mut [u8],
    ) -> Option<usize> {
        buffer.get_mut(self.size()..)?.get_mut(..plaintext.len())?.copy_from_slice(plaintext);
        self.encrypt(keys, cluster, ends, plaintext.len(), buffer)
    }

    /// Returns the sender's incarnation, from the header of a handshake or from what is known of the peer.
    pub(super) fn sender(&self, known: &Incarnation) -> Incarnation {
        match self.handshake {
            Some(HandshakeHeader { salt, boot, .. }) => Incarnation { salt, boot, session: self.header.from_session },
            None => *known,
        }
    }

    /// Returns the length of the headers.
    pub(super) const fn size(&self) -> usize {
        if self.handshake.is_some() { HEADER_SIZE + HANDSHAKE_HEADER_SIZE } else { HEADER_SIZE }
    }

    /// Returns the nonce, as `docs/protocol.md` specifies it.
    fn nonce(&self, ends: &Endpoints) -> [u8; cipher::NONCE_SIZE] {
        let Header { from, to, from_session, counter, .. } = self.header;
        let sender = self.sender(&ends.sender);
        let mut nonce = [0; cipher::NONCE_SIZE];
        nonce[..8].copy_from_slice(&sender.salt);
        nonce[8..12].copy_from_slice(&sender.boot.0.to_le_bytes());
        nonce[12..14].copy_from_slice(&from.0.to_le_bytes());
        nonce[14..16].copy_from_slice(&to.0.to_le_bytes());
        nonce[16..20].copy_from_slice(&from_session.0.to_le_bytes());
        nonce[20..].copy_from_slice(&counter.to_le_bytes());
        nonce
    }

    /// Writes the associated data into `buffer` and returns them, as `docs/protocol.md` specifies them.
    fn associated<'a>(
        &self,
        header: &[u8],
        cluster: ClusterId,
        ends: &Endpoints,
        buffer: &'a mut [u8; ASSOCIATED_SIZE_MAX],
    ) -> Option<&'a [u8]> {
        // The sender of a request may not know the receiver's incarnation.
        let receiver = if self.header.kind == Kind::HandshakeRequest { Incarnation::default() } else { ends.receiver };
        let mut size = 0;
        for part in [header, &cluster.0, &receiver.salt, &receiver.boot.0.to_le_bytes()] {
            buffer.get_mut(size..)?.get_mut(..part.len())?.copy_from_slice(part);
            size += part.len();
        }
        buffer.get(..size)
    }
}
