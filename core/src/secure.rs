//! Authenticated datagrams: the protocol between nodes.
//!
//! An attacker on the network can drop datagrams, but cannot forge or usefully delay them, and no message or document
//! counts twice while its sender is a peer. A recorded handshake request gets a reply, but proves nothing: see
//! [`crate::Receipt::is_fresh`]. All members share a key of 32 random bytes, so an attacker who steals one node can
//! speak for all.
//!
//! An *incarnation* is one run of one node. Three numbers identify it:
//!
//! - The *salt* is drawn at the node's first start.
//! - The *boot* counts the starts of the node, and is saved at each.
//! - The *session* is drawn at every start.
//!
//! A datagram is a [`Header`], in handshakes a [`HandshakeHeader`], an encrypted [`Content`], and a tag. A node accepts
//! a message only between the present incarnations of both nodes, which they learn from a [`Handshake`]. A handshake
//! also tells a node that its state is lost or old. It then *retires*: it never sends anything again.
//!
//! `docs/protocol.md` in the repository specifies every byte and every rule, and `tests/vectors` has datagrams of every
//! kind. [`Envelope`] reads and decrypts single datagrams.
//!
//! DTLS or Noise would not do: the handshake must also reveal a lost or old state, and fit the core's limits of flash
//! and RAM.

mod cipher;
mod claim;
mod connection;
mod content;
mod datagram;
mod handshake;
mod outgoing;
mod replay;
mod retirement;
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
    types::{ClusterId, Incarnation, Session},
};
use claim::check_claim;
pub(crate) use connection::Source;
use connection::{Connection, RateLimit};
pub use content::Handshake;
pub(crate) use content::{Reply, Request};

pub(crate) use datagram::document_size_max;
pub use datagram::{Content, Endpoints, Envelope, HandshakeHeader, Header, Kind};
pub(crate) use handshake::HandshakeResult;
use outgoing::Plaintext;
pub(crate) use retirement::{Conflict, Decision, Situation, decide};
pub(crate) use stranger::FromStranger;
use stranger::Visitor;

/// A peer gets a handshake request after at least this many messages without an answer.
pub(crate) const UNANSWERED_MESSAGES_MIN: u16 = 8;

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

/// The encrypted connections to all peers.
#[derive(Clone, Debug)]
pub(crate) struct Connections<const PEERS_MAX: usize, const VALUE_MAX: usize> {
    session: Session,
    connections: Vec<Connection, PEERS_MAX>,
    /// After this many messages without an answer, a peer gets a handshake request.
    unanswered_max: u16,
    /// For datagrams of nodes that are not peers.
    unknown_id_limit: RateLimit,
    visitor: Option<Visitor>,
    /// The counter of the latest datagram to any visitor.
    sent_to_visitors: u32,
    has_exclusive_leases: bool,
    /// This node has skipped boots since its start and the latest change of the members.
    pub(crate) has_skipped_boots: bool,
    /// What the supervisor says in every request to a peer; zero without one.
    pub(crate) report: u16,
    retirement: Option<Retirement>,
    retirement_alarm: AlarmState,
    clock_alarm: AlarmState,
    pub(crate) snapshot_alarm: AlarmState,
    pub(crate) other_cluster_alarm: RecurringAlarm,
    pub(crate) too_large_alarm: RecurringAlarm,
    pub(crate) removal_alarm: AlarmState,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Connections<PEERS_MAX, VALUE_MAX> {
    #[inline(never)] // See the measurement at `Election::start`.
    pub(crate) fn new(config: &Config<PEERS_MAX>, state: &PersistentState<PEERS_MAX, VALUE_MAX>, now: Instant) -> Self {
        let timing = &config.settings.timing;
        // One heartbeat more than fit into the shortest election timeout. A follower answers each one that it hears, so
        // a peer that leaves this many unanswered has been silent for longer than that timeout.
        let heartbeats = timing.election_timeout_min.as_micros() / timing.heartbeat_interval.as_micros().max(1) + 1;
        let mut connections = Self {
            session: draw_session([config.seed, u64::from_le_bytes(state.salt), state.boot.0.into()]),
            connections: Vec::new(),
            unanswered_max: u16::try_from(heartbeats).unwrap_or(u16::MAX).max(UNANSWERED_MESSAGES_MIN),
            unknown_id_limit: RateLimit::new(now),
            visitor: None,
            sent_to_visitors: 0,
            has_exclusive_leases: config.has_exclusive_leases,
            has_skipped_boots: false,
            report: 0,
            retirement: None,
            retirement_alarm: AlarmState::Clear,
            clock_alarm: AlarmState::Clear,
            snapshot_alarm: AlarmState::Clear,
            other_cluster_alarm: RecurringAlarm::CLEAR,
            too_large_alarm: RecurringAlarm::CLEAR,
            removal_alarm: AlarmState::Clear,
        };
        if state.retired {
            let is_own = state.document.own.id == config.settings.id;
            connections.retire(if is_own { Retirement::Earlier } else { Retirement::OtherId });
        }
        connections.update(now, Local { settings: &config.settings, state });
        connections
    }

    /// Opens a connection for each new peer in the persistent state, at the same index.
    pub(crate) fn update(&mut self, now: Instant, local: Local<'_, PEERS_MAX, VALUE_MAX>) {
        for (index, peer) in local.state.peers.iter().enumerate() {
            if self.connections.get(index).is_some_and(|connection| connection.peer == peer.id) {
                continue;
            }
            // A visitor has a counter of its own. Beside that of the connection, it would repeat nonces.
            self.end_visit(peer.id);
            let new = Connection::new(peer.id, self.highest_counter(), now, local.settings.timing.heartbeat_interval);
            match self.connections.get_mut(index) {
                Some(connection) => {
                    // The displaced peer may be noted as a leader. Its replies must not pass for those of a visitor.
                    let displaced = connection.peer;
                    *connection = new;
                    self.end_visit(displaced);
                }
                None => drop(self.connections.push(new)),
            }
        }
    }

    /// Returns the counter after which datagrams to a new receiver continue. It may have been a peer or a visitor
    /// earlier in this incarnation, so counting from 1 again could repeat nonces.
    fn highest_counter(&self) -> u32 {
        self.connections.iter().map(|connection| connection.sent).fold(self.sent_to_visitors, u32::max)
    }

    /// Starts over with the next boot. Counters begin at 1 again, and peers must learn of the new incarnation.
    pub(crate) fn restart(&mut self, now: Instant, heartbeat_interval: Duration) {
        // A snapshot that is resumed twice counts the same boot twice. Only the time can keep the nonces apart then.
        self.session = draw_session([self.session.0.into(), now.as_micros(), 0]);
        self.unknown_id_limit = RateLimit::new(now);
        self.visitor = None;
        self.sent_to_visitors = 0;
        self.other_cluster_alarm = RecurringAlarm::CLEAR;
        self.too_large_alarm = RecurringAlarm::CLEAR;
        for connection in &mut self.connections {
            connection.restart(now, heartbeat_interval);
        }
    }

    /// Returns whether a counter has reached its end, so that only another boot gives new nonces.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.retirement.is_none() && self.highest_counter() == u32::MAX
    }

    pub(crate) fn retire(&mut self, reason: Retirement) {
        self.retirement = Some(reason);
        self.retirement_alarm.set(true);
        // That alarm blames the other node, but this one has turned out to be outdated.
        self.other_cluster_alarm = RecurringAlarm::CLEAR;
        self.visitor = None;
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
        let mut peers = self.connections.iter_mut().zip(&local.state.peers).enumerate();
        let (from, (connection, peer)) =
            peers.find(|(_, (_, peer))| peer.id == header.from).ok_or(DatagramError::Sender)?;
        let known = peer.incarnation;
        let sender = envelope.sender(&known);
        if !is_for_session(&envelope, self.session, &known, connection) {
            // The datagram is of an earlier incarnation of either node, or the peer has restarted and is not known yet.
            return Err(DatagramError::Session);
        }
        // Only the known incarnation has a replay window. Others can send nothing but handshakes.
        let is_known = sender == known;
        if is_known && !connection.received.is_new(header.counter) {
            return Err(DatagramError::Replayed);
        }
        let knows_receiver = header.to_session == self.session;
        connection.check_rate(now, check_claim(&known, &sender), knows_receiver)?;

        let receiver = Incarnation { salt: local.state.salt, boot: local.state.boot, session: self.session };
        let settings = local.settings;
        let content = envelope.decrypt(datagram, &settings.keys, settings.cluster, &Endpoints { sender, receiver })?;

        if is_known {
            // The window moves only now, because a forged counter must not shut out genuine datagrams.
            connection.received.insert(header.counter);
            connection.unanswered = 0;
        }
        if let Content::Message(Message { term, body, .. }) = content
            && body.grants_vote()
        {
            // A copy of the peer that has forgotten this vote learns of it from a handshake reply, and retires.
            connection.voted_term = connection.voted_term.max(term);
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
        let peer = local.state.peers.get(to)?;
        if self.retirement.is_some() || !peer.incarnation.is_known() {
            return None;
        }
        let connection = self.connections.get_mut(to)?;
        let counter = connection.next_counter()?;
        connection.record_message(self.unanswered_max);
        let plaintext = match outgoing {
            Outgoing::Message(message) => Plaintext::Message(*message),
            Outgoing::Document => Plaintext::Document,
        };
        self.write_datagram(local, peer.id, &peer.incarnation, counter, &plaintext, buffer)
    }

    /// Ends the alarms whose cause has not recurred.
    pub(crate) fn expire_alarms(&mut self, now: Instant) {
        self.other_cluster_alarm.expire(now);
        self.too_large_alarm.expire(now);
        // One alarm about the other cluster is enough.
        if self.other_cluster_alarm.state.exists()
            && self.connections.iter().any(|connection| connection.members_differ.exists())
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
        if self.snapshot_alarm.report() {
            return Some(Alarm::SnapshotResumed);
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
        let mut peers = self.connections.iter_mut().zip(&local.state.peers);
        peers.find_map(|(connection, peer)| {
            let mut alarms = connection.alarms_mut(peer.id).into_iter();
            alarms.find_map(|(state, alarm)| state.report().then_some(alarm))
        })
    }

    /// Returns all alarms that are still active, whether reported or not.
    pub(crate) fn alarms(&self, local: Local<'_, PEERS_MAX, VALUE_MAX>) -> impl Iterator<Item = Alarm> {
        let of_peers =
            self.connections.iter().zip(&local.state.peers).flat_map(|(connection, peer)| connection.alarms(peer.id));
        let (other, too_large) = (self.other_cluster_alarm, self.too_large_alarm);
        let own = [
            self.retirement.map(Alarm::Retired),
            self.clock_alarm.exists().then_some(Alarm::ClockWentBack),
            self.snapshot_alarm.exists().then_some(Alarm::SnapshotResumed),
            other.state.exists().then_some(Alarm::OtherCluster { node: other.node }),
            too_large.state.exists().then_some(Alarm::DocumentTooLarge { peer: too_large.node }),
            self.removal_alarm.exists().then_some(Alarm::Removed),
        ];
        own.into_iter().flatten().chain(of_peers)
    }

    /// Makes the counters nearly reach their end.
    #[cfg(test)]
    pub(crate) fn wear_out(&mut self) {
        for connection in &mut self.connections {
            connection.wear_out();
        }
    }
}

fn draw_session(seeds: [u64; 3]) -> Session {
    // Zero stands for no session.
    Session(Rng::new(seeds).up_to(u32::MAX - 1) + 1)
}

const fn cluster_tag(cluster: ClusterId) -> [u8; 2] {
    let [first, second, ..] = cluster.0;
    [first, second]
}

/// Returns whether a datagram belongs to the current incarnations of both nodes. A handshake request may belong to any,
/// because its sender does not know this incarnation yet.
fn is_for_session(envelope: &Envelope, own: Session, known: &Incarnation, connection: &Connection) -> bool {
    let Header { kind, from_session, to_session, .. } = envelope.header;
    let answers = envelope.handshake.map_or(0, |handshake| handshake.answers);
    let is_current = match kind {
        Kind::Message | Kind::Document => to_session == own && from_session == known.session,
        Kind::HandshakeRequest => answers == 0,
        // A reply to a request that was answered before, or of an earlier incarnation, may be a replay.
        Kind::HandshakeReply => to_session == own && connection.has_requested(answers),
    };
    is_current && from_session != Session(0)
}
