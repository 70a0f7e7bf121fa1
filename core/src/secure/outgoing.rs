//! Writes a datagram for a peer or for the visitor.

use super::{Connections, Endpoints, Envelope, HandshakeHeader, Header, Kind, Local, Reply, Request, cluster_tag};
use crate::{
    config::Settings,
    message::Message,
    types::{Incarnation, NodeId},
};

/// What a datagram is to carry.
pub(super) enum Plaintext {
    Message(Message),
    /// This node's document.
    Document,
    Request(Request),
    /// The reply to the datagram with the counter `answers`.
    Reply {
        answers: u32,
        reply: Reply,
    },
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Connections<PEERS_MAX, VALUE_MAX> {
    /// Encodes and encrypts a datagram into `buffer`, and returns its length. The counter must be new for node `to`.
    pub(super) fn write_datagram(
        &self,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        to: NodeId,
        receiver: &Incarnation,
        counter: u32,
        plaintext: &Plaintext,
        buffer: &mut [u8],
    ) -> Option<usize> {
        let Settings { id, keys, cluster, .. } = local.settings;
        let sender = self.incarnation(local);
        let (kind, answers) = match plaintext {
            Plaintext::Message(_) => (Kind::Message, None),
            Plaintext::Document => (Kind::Document, None),
            Plaintext::Request(_) => (Kind::HandshakeRequest, Some(0)),
            Plaintext::Reply { answers, .. } => (Kind::HandshakeReply, Some(*answers)),
        };
        let header = Header {
            kind,
            key_id: keys.primary().id(),
            from: *id,
            to,
            cluster_tag: cluster_tag(*cluster),
            from_session: sender.session,
            to_session: receiver.session,
            counter,
        };
        let handshake = answers.map(|answers| HandshakeHeader { salt: sender.salt, boot: sender.boot, answers });
        let envelope = Envelope { header, handshake };

        let place = buffer.get_mut(envelope.size()..)?;
        let encoded = match plaintext {
            Plaintext::Message(message) => postcard::to_slice(message, place),
            Plaintext::Document => postcard::to_slice(&local.state.document, place),
            Plaintext::Request(request) => postcard::to_slice(&request.encode(), place),
            Plaintext::Reply { reply, .. } => postcard::to_slice(&reply.encode(), place),
        };
        let size = encoded.ok()?.len();
        envelope.encrypt(keys, *cluster, &Endpoints { sender, receiver: *receiver }, size, buffer)
    }
}
