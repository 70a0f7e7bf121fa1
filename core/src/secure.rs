//! Authenticated datagrams: the protocol between nodes.
//!
//! An attacker on the network can drop datagrams, but cannot forge or usefully delay them, and no message or document
//! counts twice while its sender is a peer. A recorded handshake request gets a reply, but proves nothing: see
//! [`crate::Receipt::is_fresh`]. All members share a key of 32 random bytes, so an attacker who steals one node can
//! speak for all.
//!
//! An *incarnation* is one run of one node. Three numbers identify it:
//!
//! - The *salt* is drawn when the node is set up.
//! - The *boot* counts the starts of the node, and is saved at each.
//! - The *session* is drawn at every start.
//!
//! # Datagrams
//!
//! A datagram is a header, an encrypted content, and a tag of 16 bytes that authenticates both. All parts are encoded
//! with postcard. Ids, boots, sessions and counters have a fixed width, little-endian, so every header has a fixed
//! length:
//!
//! | offset | bytes | [`Header`] |
//! |---|---|---|
//! | 0 | 1 | high half: 1 XChaCha20-Poly1305, 2 Ascon-AEAD128; low half: 0 message, 1 handshake request, 2 its reply, 3 document |
//! | 1 | 1 | number of the key |
//! | 2 | 2 | sender's id |
//! | 4 | 2 | receiver's id |
//! | 6 | 2 | first two bytes of the cluster's id |
//! | 8 | 4 | sender's session |
//! | 12 | 4 | receiver's session; in a handshake request the latest one known, or 0 |
//! | 16 | 4 | counter: rises by one with each datagram to this receiver. In each run it starts at 1, or higher for a peer that is added during the run |
//!
//! In handshakes, the [`HandshakeHeader`] follows:
//!
//! | offset | bytes | |
//! |---|---|---|
//! | 20 | 8 | sender's salt |
//! | 28 | 4 | sender's boot |
//! | 32 | 4 | in a reply: counter of the request that it answers; in a request: 0 |
//!
//! The content is a [`crate::Message`], a [`crate::Document`], or a [`Handshake`] of 29 bytes. So a message or a
//! document grows by 36 bytes, and all handshakes have 81 bytes.
//!
//! # Encryption
//!
//! - The nonce has 24 bytes: sender's salt (8), sender's boot (4), sender's id (2), receiver's id (2), sender's session
//!   (4), counter (4). It does not repeat, because the boot is counted and saved before a node sends anything. If the
//!   node is restored from an old state, the session differs, because every start has a new seed.
//! - The associated data are all headers, the cluster's id (16), and the receiver's salt (8) and boot (4). The last two
//!   are zero in a handshake request, whose sender may not know them.
//! - XChaCha20-Poly1305 (draft-irtf-cfrg-xchacha-03) uses the key and the nonce as they are.
//! - Ascon-AEAD128 (NIST SP 800-232) has shorter keys and nonces, so both are derived. Its nonce is the last 8 bytes of
//!   the nonce above, followed by 8 zeros. Its key is the tag of an empty text, encrypted with Ascon-AEAD128 as
//!   follows: the key is the first half of the shared key, the nonce is the first 16 bytes of the nonce above, and the
//!   associated data are the second half of the shared key.
//!
//! # Handshake
//!
//! A node accepts a message only from the peer's latest known incarnation, only for its own current incarnation, and
//! only once (a window of 64 counters, RFC 6479). The handshake is how two nodes learn each other's incarnation.
//!
//! 1. A node that starts sends a request to every peer. It repeats the request until the peer answers. The interval
//!    begins at one heartbeat interval and doubles each time, but never exceeds four times the longest election
//!    timeout.
//! 2. The peer replies. The reply is authenticated together with the salt, boot and session of the node that asked, and
//!    the counter of its request. So it cannot be a replay, and the node that asked now knows the incarnation of the
//!    peer.
//! 3. The request itself may be a replay, so the peer has learned nothing from it. If it comes from an unknown
//!    incarnation, the reply asks for a reply in turn.
//!
//! With plain leases, a handshake looks like this. With [exclusive ones](#exclusive-leases), B asks in a request of its
//! own.
//!
//! ```text
//! A has restarted                               B knows A's earlier run
//!     ---- request 1 ------------------------->  may be a replay, so B learns nothing
//!     <--- reply 7: answers 1, wants a reply --
//! A knows B's run
//!     ---- reply 2: answers 7 ---------------->  B knows A's new run
//! ```
//!
//! A node also sends a request when a peer has not answered for some time, because the peer may have restarted
//! unnoticed.
//!
//! A node may have several unanswered requests to a peer, and accepts a reply to any of them. If only the latest
//! counted, an attacker could keep the handshake from finishing. Each replay of an old request of the peer makes the
//! node ask again (step 3). With more than one replay per round trip, every genuine reply would arrive too late.
//!
//! # Exclusive leases
//!
//! A node with [exclusive leases](crate::Config::with_exclusive_leases) declares them in its requests: see
//! [`Handshake::voted_term`]. The statement is about the sender's incarnation, so it holds even in a replay. Such a node
//! never asks for a reply in a reply (step 3), but sends a request one heartbeat interval later. So each incarnation of
//! a peer has got the statement when it has answered. A peer that had no place for the node has not kept the statement,
//! so a request without the node's session gets a request in turn, too. Release 0.1 ignores the statement.
//!
//! # Capacity
//!
//! A leader that gives up its vote must know that its successors have room for what it writes. So when a node hears a
//! leader that has written a document, it sends that leader a request with its capacity: see
//! [`Handshake::voted_term`]. The statement counts only for the sender's known incarnation. Releases up to 0.2.2 neither
//! make nor read it.
//!
//! # Members
//!
//! Every handshake carries the sender's *origin*: a digest of the members that its cluster began with. Two groups that
//! began with different lists could each elect a leader. So a node refuses a reply with another origin than its own,
//! and raises an alarm. A joining node that [expects](crate::Config::expecting_origin) no origin takes it from the
//! first reply that it accepts, and nobody accepts the joining node before that.
//!
//! A node normally refuses all ids that it does not know. But a node without a leader may have missed a change of
//! members. If it gets an authentic request with its own origin from an unknown id, it starts a handshake with that id.
//! If members occupy all its `PEERS_MAX` places, it only answers the request, and accepts nothing but a newer document
//! from that id. A request of an unknown id with another origin raises an alarm.
//!
//! For a joining node without an origin, an unknown id may be a member of the cluster before a recovery. Three rules
//! keep the two apart:
//!
//! - A recovered cluster answers the request of an unknown id without an origin, so the node learns the new origin
//!   before it is added.
//! - The node refuses unknown ids for the shortest election timeout after its first save. Afterwards it accepts only
//!   one that leads, as its request says: see [`Handshake::voted_term`]. Releases 0.1 and 0.2 do not say that.
//! - Only a member that the node has named can make it retire. If it has named several, the others get that same time
//!   to answer first.
//!
//! # Copies and lost states
//!
//! The latest incarnation of each peer is part of the persistent state. A different salt means that another device uses
//! the peer's id. An earlier boot, or the same boot with another session, means that somebody runs a copy of the peer,
//! or the peer with an old state. Such an incarnation is never accepted, and raises an alarm.
//!
//! A node cannot tell by itself that it is a copy, so peers answer even a copy's handshakes. Every reply states what
//! the peer remembers about the receiver's id: the latest incarnation, and the latest term in which that id voted for
//! the peer. The receiver must be that incarnation, or a later boot with the same salt, and must not have forgotten
//! that vote. Otherwise it could vote twice in one term, so it *retires*: it never sends anything again.
//!
//! A reply can make a node retire only if the node accepts the incarnation that sent it. Otherwise a copy of a whole
//! cluster, started in reach of the original, would shut down both.
//!
//! A node accepts a reply from the incarnation that it knows, or from a later boot with the same salt. So a node with
//! an old state accepts the replies of its real peers even if they have restarted since, and learns that it is
//! outdated.
//!
//! A node with an old state is not detected if it reaches only peers that do not know its latest state. To give the
//! handshakes time to find one that does, a node neither votes nor campaigns after its first save, for the length of
//! the shortest election timeout.
//!
//! # Floods
//!
//! Anybody can send handshakes that look genuine until they are decrypted. A handshake is *plausible* if it claims the
//! known incarnation of a peer, or a later one. Two rate limits for each peer bound the work that an attacker who does
//! not see the traffic can cause. Each allows 16 handshakes at once, and one more every 10 ms:
//!
//! - One is for handshakes that are not plausible.
//! - The other is for plausible requests that do not carry this node's session. It does not apply while this node is
//!   still trying to learn the peer's incarnation. After both have restarted, neither knows the other's session, and a
//!   flood must not keep them apart.
//!
//! All unknown ids share a third limit of the same size.
//!
//! No limit applies to messages and documents, or to plausible handshakes that carry this node's session.
//!
//! # Other implementations
//!
//! `tests/vectors` in the repository has datagrams of every kind. [`Envelope`] reads and decrypts single datagrams.

mod channel;
mod cipher;
mod claim;
mod content;
mod datagram;
mod handshake;
mod replay;
mod stranger;

use heapless::Vec;

use crate::{
    alarm::{Alarm, AlarmState, RecurringAlarm, Retirement},
    config::{Config, Settings},
    election::Outgoing,
    error::DatagramError,
    message::Message,
    rng::Rng,
    state::PersistentState,
    time::{Duration, Instant},
    types::{ClusterId, Incarnation, NodeId, Session},
};
pub(crate) use channel::Source;
use channel::{Channel, RateLimit};
use claim::check_claim;
pub use content::Handshake;
pub(crate) use content::{Reply, Request};

pub(crate) use datagram::document_size_max;
pub use datagram::{Content, Endpoints, Envelope, HandshakeHeader, Header, Kind};
pub(crate) use handshake::HandshakeResult;
pub(crate) use stranger::FromStranger;
use stranger::Visitor;

/// A peer gets a handshake request after at least this many messages without an answer.
const UNANSWERED_MIN: u16 = 8;

/// This node's configuration and persistent state, which [`crate::Election`] owns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Local<'a, const PEERS_MAX: usize, const VALUE_MAX: usize> {
    pub(crate) settings: &'a Settings,
    pub(crate) state: &'a PersistentState<PEERS_MAX, VALUE_MAX>,
}

/// An authentic datagram.
#[derive(Debug)]
pub(crate) struct Received<'a> {
    /// The index of the peer that sent it.
    pub(crate) from: usize,
    pub(crate) payload: Payload<'a>,
    /// What is needed to answer it, if it is a handshake.
    pub(crate) source: Source,
}

/// The decrypted content of a datagram.
#[derive(Debug)]
pub(crate) enum Payload<'a> {
    Message(Message),
    /// An encoded [`crate::Document`].
    Document(&'a [u8]),
    Request(Request),
    Reply(Reply),
}

impl<'a> Payload<'a> {
    fn new(kind: Kind, content: Content<'a>) -> Self {
        match content {
            Content::Message(message) => Self::Message(message),
            Content::Document(bytes) => Self::Document(bytes),
            Content::Handshake(request) if kind == Kind::HandshakeRequest => Self::Request(Request::decode(&request)),
            Content::Handshake(reply) => Self::Reply(Reply::decode(&reply)),
        }
    }
}

/// The encrypted channels to all peers.
#[derive(Clone, Debug)]
pub(crate) struct Channels<const PEERS_MAX: usize, const VALUE_MAX: usize> {
    session: Session,
    channels: Vec<Channel, PEERS_MAX>,
    /// After this many messages without an answer, a peer gets a handshake request.
    unanswered_max: u16,
    /// For datagrams of nodes that are not peers.
    unknown_id_limit: RateLimit,
    visitor: Option<Visitor>,
    /// The counter of the latest datagram to any visitor.
    sent_to_visitors: u32,
    has_exclusive_leases: bool,
    retirement: Option<Retirement>,
    retirement_alarm: AlarmState,
    clock_alarm: AlarmState,
    other_cluster_alarm: RecurringAlarm,
    pub(crate) too_large_alarm: RecurringAlarm,
    pub(crate) removal_alarm: AlarmState,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Channels<PEERS_MAX, VALUE_MAX> {
    #[inline(never)] // See the measurement at `Election::start`.
    pub(crate) fn new(config: &Config<PEERS_MAX>, state: &PersistentState<PEERS_MAX, VALUE_MAX>, now: Instant) -> Self {
        let mut rng = Rng::new([config.seed, u64::from_le_bytes(state.salt), state.boot.0.into()]);
        let timing = &config.settings.timing;
        // One heartbeat more than fit into the shortest election timeout. A follower answers each one that it hears, so
        // a peer that leaves this many unanswered has been silent for longer than that timeout.
        let heartbeats = timing.election_timeout_min.as_micros() / timing.heartbeat_interval.as_micros().max(1) + 1;
        let mut channels = Self {
            // Zero stands for no session.
            session: Session(rng.up_to(u32::MAX - 1) + 1),
            channels: Vec::new(),
            unanswered_max: u16::try_from(heartbeats).unwrap_or(u16::MAX).max(UNANSWERED_MIN),
            unknown_id_limit: RateLimit::new(now),
            visitor: None,
            sent_to_visitors: 0,
            has_exclusive_leases: config.has_exclusive_leases,
            retirement: None,
            retirement_alarm: AlarmState::Clear,
            clock_alarm: AlarmState::Clear,
            other_cluster_alarm: RecurringAlarm::CLEAR,
            too_large_alarm: RecurringAlarm::CLEAR,
            removal_alarm: AlarmState::Clear,
        };
        if state.retired {
            let is_own = state.document.own.id == config.settings.id;
            channels.retire(if is_own { Retirement::Earlier } else { Retirement::OtherId });
        }
        channels.update(now, Local { settings: &config.settings, state });
        channels
    }

    /// Opens a channel for each new peer in the persistent state, at the same index.
    pub(crate) fn update(&mut self, now: Instant, local: Local<'_, PEERS_MAX, VALUE_MAX>) {
        for (index, peer) in local.state.peers.iter().enumerate() {
            if self.channels.get(index).is_some_and(|channel| channel.peer == peer.id) {
                continue;
            }
            // A visitor has a counter of its own. Beside that of the channel, it would repeat nonces.
            self.end_visit(peer.id);
            let new = Channel::new(peer.id, self.highest_counter(), now, local.settings.timing.heartbeat_interval);
            match self.channels.get_mut(index) {
                Some(channel) => *channel = new,
                None => drop(self.channels.push(new)),
            }
        }
    }

    /// Returns the counter after which datagrams to a new receiver continue. It may have been a peer or a visitor
    /// earlier in this run, so counting from 1 again could repeat nonces.
    fn highest_counter(&self) -> u32 {
        self.channels.iter().map(|channel| channel.sent).fold(self.sent_to_visitors, u32::max)
    }

    /// Starts over with the next boot. Counters begin at 1 again, and peers must learn of the new incarnation.
    pub(crate) fn restart(&mut self, now: Instant, heartbeat_interval: Duration) {
        self.session = Session(self.session.0.wrapping_add(1).max(1));
        self.unknown_id_limit = RateLimit::new(now);
        self.visitor = None;
        self.sent_to_visitors = 0;
        self.other_cluster_alarm = RecurringAlarm::CLEAR;
        self.too_large_alarm = RecurringAlarm::CLEAR;
        for channel in &mut self.channels {
            channel.restart(now, heartbeat_interval);
        }
    }

    /// Returns whether a counter has reached its end, so that only another boot gives new nonces.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.retirement.is_none() && self.highest_counter() == u32::MAX
    }

    pub(crate) fn retire(&mut self, reason: Retirement) {
        self.retirement = Some(reason);
        self.retirement_alarm.set(true);
    }

    pub(crate) fn raise_clock_alarm(&mut self) {
        self.clock_alarm.set(true);
    }

    pub(crate) const fn incarnation(&self, local: Local<'_, PEERS_MAX, VALUE_MAX>) -> Incarnation {
        Incarnation { salt: local.state.salt, boot: local.state.boot, session: self.session }
    }

    /// Checks and decrypts a datagram. A refused one changes nothing but rate limits.
    pub(crate) fn decrypt<'a>(
        &mut self,
        now: Instant,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        datagram: &'a mut [u8],
    ) -> Result<Received<'a>, DatagramError> {
        if self.retirement.is_some() {
            return Err(DatagramError::Retired);
        }

        // The checks of the header come first, because they cost less than the decryption.
        let envelope = Envelope::read(datagram)?;
        let header = &envelope.header;
        if header.cluster_tag != cluster_tag(local.settings.cluster) {
            return Err(DatagramError::Cluster);
        }
        if header.to != local.settings.id {
            return Err(DatagramError::Receiver);
        }
        let mut peers = self.channels.iter_mut().zip(&local.state.peers).enumerate();
        let (from, (channel, peer)) =
            peers.find(|(_, (_, peer))| peer.id == header.from).ok_or(DatagramError::Sender)?;
        let known = peer.incarnation;
        let sender = envelope.sender(&known);
        if !is_for_session(&envelope, self.session, &known, channel) {
            // The datagram is of an earlier run of either node, or the peer has restarted and is not known yet.
            return Err(DatagramError::Session);
        }
        // Only the known incarnation has a replay window. Others can send nothing but handshakes.
        let is_known = sender == known;
        if is_known && !channel.received.is_new(header.counter) {
            return Err(DatagramError::Replayed);
        }
        let knows_receiver = header.to_session == self.session;
        channel.check_rate(now, check_claim(&known, &sender), knows_receiver)?;

        let receiver = Incarnation { salt: local.state.salt, boot: local.state.boot, session: self.session };
        let settings = local.settings;
        let content = envelope.decrypt(datagram, &settings.keys, settings.cluster, &Endpoints { sender, receiver })?;

        if is_known {
            // The window moves only now, because a forged counter must not shut out genuine datagrams.
            channel.received.insert(header.counter);
            channel.unanswered = 0;
        }
        if let Content::Message(Message { term, body, .. }) = content
            && body.grants_vote()
        {
            // A copy of the peer that has forgotten this vote learns of it from a handshake reply, and retires.
            channel.voted_term = channel.voted_term.max(term);
        }
        let is_request = header.kind == Kind::HandshakeRequest;
        let source = Source { sender, counter: header.counter, is_request, knows_receiver };
        Ok(Received { from, payload: Payload::new(header.kind, content), source })
    }

    /// Writes a message or a document into `buffer` and returns its length; none if the peer is not known yet.
    pub(crate) fn encrypt(
        &mut self,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        to: usize,
        outgoing: &Outgoing,
        buffer: &mut [u8],
    ) -> Option<usize> {
        let sender = self.incarnation(local);
        let peer = local.state.peers.get(to)?;
        let receiver = peer.incarnation;
        if self.retirement.is_some() || !receiver.is_known() {
            return None;
        }
        let channel = self.channels.get_mut(to)?;
        let counter = channel.next_counter()?;
        channel.record_message(self.unanswered_max);
        let plaintext = buffer.get_mut(datagram::HEADER_SIZE..)?;
        let (kind, encoded) = match outgoing {
            Outgoing::Message(message) => (Kind::Message, postcard::to_slice(message, plaintext)),
            Outgoing::Document => (Kind::Document, postcard::to_slice(&local.state.document, plaintext)),
        };
        let size = encoded.ok()?.len();
        let header = header(local, kind, peer.id, &sender, &receiver, counter);
        let Settings { keys, cluster, .. } = local.settings;
        let ends = Endpoints { sender, receiver };
        Envelope { header, handshake: None }.encrypt(keys, *cluster, &ends, size, buffer)
    }

    /// Ends the alarms whose cause has not recurred.
    pub(crate) fn expire_alarms(&mut self, now: Instant) {
        self.other_cluster_alarm.expire(now);
        self.too_large_alarm.expire(now);
        // One alarm about the other cluster is enough.
        if self.other_cluster_alarm.state.exists()
            && self.channels.iter().any(|channel| channel.members_differ.exists())
        {
            self.other_cluster_alarm = RecurringAlarm::CLEAR;
        }
    }

    /// Returns the next alarm that was not reported yet.
    pub(crate) fn poll_alarm(&mut self, local: Local<'_, PEERS_MAX, VALUE_MAX>) -> Option<Alarm> {
        if let Some(reason) = self.retirement
            && self.retirement_alarm.report()
        {
            return Some(Alarm::Retired(reason));
        }
        if self.clock_alarm.report() {
            return Some(Alarm::ClockWentBack);
        }
        if self.other_cluster_alarm.state.report() {
            return Some(Alarm::OtherCluster { node: self.other_cluster_alarm.node });
        }
        if self.too_large_alarm.state.report() {
            return Some(Alarm::DocumentTooLarge { peer: self.too_large_alarm.node });
        }
        if self.removal_alarm.report() {
            return Some(Alarm::Removed);
        }
        let mut peers = self.channels.iter_mut().zip(&local.state.peers);
        peers.find_map(|(channel, peer)| {
            let mut alarms = channel.alarms_mut(peer.id).into_iter();
            alarms.find_map(|(state, alarm)| state.report().then_some(alarm))
        })
    }

    /// Returns all alarms that are still active, whether reported or not.
    pub(crate) fn alarms(&self, local: Local<'_, PEERS_MAX, VALUE_MAX>) -> impl Iterator<Item = Alarm> {
        let of_peers = self.channels.iter().zip(&local.state.peers).flat_map(|(channel, peer)| channel.alarms(peer.id));
        let (other, too_large) = (self.other_cluster_alarm, self.too_large_alarm);
        let own = [
            self.retirement.map(Alarm::Retired),
            self.clock_alarm.exists().then_some(Alarm::ClockWentBack),
            other.state.exists().then_some(Alarm::OtherCluster { node: other.node }),
            too_large.state.exists().then_some(Alarm::DocumentTooLarge { peer: too_large.node }),
            self.removal_alarm.exists().then_some(Alarm::Removed),
        ];
        own.into_iter().flatten().chain(of_peers)
    }

    /// Makes the counters nearly reach their end.
    #[cfg(test)]
    pub(crate) fn wear_out(&mut self) {
        for channel in &mut self.channels {
            channel.wear_out();
        }
    }
}

fn header<const PEERS_MAX: usize, const VALUE_MAX: usize>(
    local: Local<'_, PEERS_MAX, VALUE_MAX>,
    kind: Kind,
    to: NodeId,
    sender: &Incarnation,
    receiver: &Incarnation,
    counter: u32,
) -> Header {
    Header {
        kind,
        key_id: local.settings.keys.primary().id(),
        from: local.settings.id,
        to,
        cluster_tag: cluster_tag(local.settings.cluster),
        from_session: sender.session,
        to_session: receiver.session,
        counter,
    }
}

const fn cluster_tag(cluster: ClusterId) -> [u8; 2] {
    let [first, second, ..] = cluster.0;
    [first, second]
}

/// Returns whether a datagram belongs to the current runs of both nodes. A handshake request may belong to any, because
/// its sender does not know this run yet.
fn is_for_session(envelope: &Envelope, own: Session, known: &Incarnation, channel: &Channel) -> bool {
    let Header { kind, from_session, to_session, .. } = envelope.header;
    let answers = envelope.handshake.map_or(0, |handshake| handshake.answers);
    let is_current = match kind {
        Kind::Message | Kind::Document => to_session == own && from_session == known.session,
        Kind::HandshakeRequest => answers == 0,
        // A reply to a request that was answered before, or of an earlier run, may be a replay.
        Kind::HandshakeReply => to_session == own && channel.has_requested(answers),
    };
    is_current && from_session != Session(0)
}
