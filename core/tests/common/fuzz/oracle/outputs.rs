//! Polls the node, and judges what it returns.

use std::{collections::BTreeMap, sync::Arc};

use symphony_raft::{Body, DATAGRAM_SIZE_MAX, Duration, Event, Instant, Message, NodeId, Output};

use super::Cause;
use crate::common::{
    TICK,
    fuzz::{
        Subject,
        datagram::Content,
        failure::fail,
        journal::Entry,
        rules::{Breach, Rule, is_saved},
        setup::Keys,
    },
    peer::{Peer, Received},
};

/// Outputs for one peer at one moment: eight kinds of message, a document, and two handshakes.
const OUTPUTS_PER_PEER: usize = 11;

const WAIT_MAX: Duration = Duration::from_secs(3600);

/// What the node has sent in this run.
#[derive(Clone, Default)]
pub struct Outbox {
    /// The receiver and the kind of each datagram since the latest event.
    pub(super) latest: Vec<(NodeId, u8)>,
    /// The counter of the latest handshake that has asked each peer for a reply.
    pub requests: BTreeMap<NodeId, u32>,
    /// The time in the latest heartbeat or request for pre-votes.
    pub time: Instant,
    /// The latest datagram.
    pub bytes: Vec<u8>,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Polls until the node waits, unless the program is busy.
    pub fn poll(&mut self) {
        self.record.outbox.latest.clear();
        if self.is_busy {
            return;
        }

        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        for _ in 0..(PEERS + 1) * OUTPUTS_PER_PEER {
            let output = self.node.poll(self.clock, &mut buffer);
            if let Output::Event(event) = output {
                self.note(Entry::Event(event));
                self.record_lease_event(event);
            }
            self.judge(Cause::Other);

            match output {
                Output::Event(event) => self.judge_event(event),
                Output::Save(state) => {
                    require!(SavedBeforeSent, state == *self.approved, "saves another state than it has");
                    self.offered.push(Arc::new(state));
                }
                Output::Send { to, datagram } => self.judge_datagram(to, datagram),
                Output::Wait(time) => return self.judge_wait(time),
            }
        }
        fail(Rule::NoPanic, "never waits");
    }

    fn judge_wait(&mut self, time: Duration) {
        require!(NoPanic, (TICK..=WAIT_MAX).contains(&time), "waits for {time:?}");
        self.wake_at = self.now + time;

        let offered = self.offered.last().unwrap_or(&self.saved);
        let has_document = offered.document().version() == self.record.document.version;
        require!(SavedBeforeSent, is_saved(&self.approved, offered) && has_document, "does not ask for a save");
        let asks_again = time <= self.options.timing.heartbeat_interval;
        require!(
            SavedBeforeSent,
            asks_again || is_saved(&self.approved, &self.saved),
            "takes an unsaved state for saved"
        );
        self.judge_waiting_leader();
    }

    fn judge_event(&self, event: Event) {
        match event {
            Event::LeaderChanged { term, leader: leader @ Some(_) } => {
                require!(SavedBeforeSent, term == self.saved.term(), "reports a leader of a term that is not saved");
                require!(LeadershipIsEarned, leader == self.record.votes.leader, "reports the wrong leader");
            }
            Event::LeaseAcquired => self.judge_new_lease(),
            Event::Committed { version } => self.judge_commit(version),
            _ => {}
        }
    }

    fn judge_datagram(&mut self, to: NodeId, datagram: &[u8]) {
        let Some(Received { kind, counter, content, .. }) = self.decrypt(to, datagram) else {
            fail(Rule::OnlyAuthentic, &format!("sends a datagram that n{} cannot decrypt with the first key", to.0));
        };
        let content = Content::parse(kind, &content);
        self.note(Entry::Sent(to, content.clone()));
        self.record.ledger.record_sent(to, counter);
        self.record.outbox.latest.push((to, kind));
        self.record.outbox.bytes = datagram.to_vec();

        let result = self.record.ballots.check_sent(self.id, to, content.message(), &self.approved, Some(&self.saved));
        if let Err(Breach { rule, detail }) = result {
            fail(rule, &detail);
        }
        match content {
            Content::Message(message) => self.judge_message(to, message),
            Content::Request(request) => self.judge_own_request(to, counter, &request),
            Content::Reply(reply) => self.judge_own_reply(to, counter, &reply),
            Content::Document(sent) => {
                require!(DocumentsAdvance, sent == *self.record.document, "sends another document than it has");
            }
            Content::Malformed(_) => fail(Rule::OnlyAuthentic, "sends a malformed content"),
        }
    }

    /// Decrypts a datagram as the run of the peer that it names, or else as the present one.
    fn decrypt(&self, to: NodeId, datagram: &[u8]) -> Option<Received> {
        let session = datagram.get(12..16)?;
        let is_named = |peer: &&Peer| peer.id == to && peer.incarnation.session.0.to_le_bytes() == session;
        let run = self.other_runs.iter().find(is_named).or(self.peers.get(&to));
        // A member that does not run gets only requests, which depend on no incarnation.
        let incarnation = run.map(|peer| peer.incarnation).unwrap_or_default();

        let key_id = self.options.keys.primary;
        let receiver = Peer { id: to, node: self.id, incarnation, key: (key_id, Keys::secret(key_id)), ..Peer::new(0) };
        receiver.decrypt(self.node.incarnation(), datagram).filter(|_| datagram[1] == key_id)
    }

    fn judge_message(&mut self, to: NodeId, Message { document, body, .. }: Message) {
        if self.known(to).is_none() {
            require!(CountsOnce, body == Body::CompareDocuments, "lets a stranger take part in the election");
            return;
        }
        require!(SavedBeforeSent, document == self.saved.document().version(), "names a document that is not saved");

        self.judge_election_message(to, body);
        self.judge_times(to, body);
        match body {
            Body::Heartbeat { sent, .. } => {
                require!(LeaseIsEarned, sent <= self.now, "postdates a heartbeat");
                self.record.outbox.time = sent;
            }
            Body::RequestPreVote { round } => self.record.outbox.time = round,
            Body::HeartbeatReply { echo, promise, .. } => {
                self.record.promises.record_reply(to, echo, promise, !self.record.is_solitary);
            }
            Body::TimeoutNow { .. } => self.judge_handover(to),
            _ => {}
        }
    }

    /// Checks the times by which a follower tells that its leader's messages are recent.
    fn judge_times(&self, to: NodeId, body: Body) {
        if let Body::Heartbeat { echo, .. } | Body::TimeoutNow { echo } = body {
            let was_delivered = echo.is_none_or(|echo| self.record.times_of_peers.contains(&(to, echo)));
            require!(LateDoesNotCount, was_delivered, "echoes a time that n{} has not sent", to.0);
        } else {
            require!(LateDoesNotCount, time_of_sender(body) <= Some(self.now), "postdates a message");
        }
    }

    pub(super) fn record_time_of_peer(&mut self, cause: Cause<'_>) {
        if let Cause::Message(from, message) = cause {
            self.record.times_of_peers.extend(time_of_sender(message.body).map(|time| (from, time)));
        }
    }
}

const fn time_of_sender(body: Body) -> Option<Instant> {
    match body {
        Body::Heartbeat { sent, .. }
        | Body::HeartbeatReply { sent, .. }
        | Body::RequestPreVote { round: sent }
        | Body::RequestPreVoteReply { sent, .. }
        | Body::RequestVoteReply { sent, .. } => Some(sent),
        Body::RequestVote { .. } | Body::TimeoutNow { .. } | Body::CompareDocuments => None,
    }
}
