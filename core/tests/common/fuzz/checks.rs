//! What must hold after every event.

use std::sync::Arc;

use symphony_raft::{
    Body, DATAGRAM_SIZE_MAX, Duration, Event, Message, NodeId, Output, PersistentState, Role, Verdict, secure::Envelope,
};

use super::{
    super::{TICK, peer::Received},
    DOCUMENT, MESSAGE, REPLY, Subject,
    effects::Sent,
};

/// Datagrams that a node sends to one peer at one moment: eight kinds of message, a document, and two handshakes.
const DATAGRAMS_MAX: usize = 11;

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Polls until the node waits, and checks everything that it does.
    pub(super) fn check(&mut self) {
        self.promises.advance(self.now);
        self.sent.clear();

        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        // Events come first, then a state to save, then datagrams.
        let mut outputs = [0; 3];
        loop {
            match self.node.poll(self.now, &mut buffer) {
                Output::Event(event) => {
                    assert_eq!(outputs[1..], [0, 0], "an event after a save or a datagram");
                    outputs[0] += 1;
                    self.check_event(event);
                }
                Output::Save(state) => {
                    assert!(state == *self.node.state() && outputs[1..] == [0, 0], "saves {outputs:?}");
                    outputs[1] += 1;
                    self.offered.push(Arc::new(state));
                }
                Output::Send { to, datagram } => {
                    let datagram = datagram.to_vec();
                    outputs[2] += 1;
                    self.check_datagram(to, &datagram);
                }
                Output::Wait(time) => {
                    assert!((TICK..=Duration::from_secs(3600)).contains(&time), "{time:?}");
                    self.wake_at = self.now + time;
                    break;
                }
            }
            assert!(outputs[0] <= 8 && outputs[2] <= PEERS * DATAGRAMS_MAX, "it never waits: {outputs:?}");
        }
        assert!(matches!(self.node.poll(self.now, &mut buffer), Output::Wait(_)), "more to do at the same time");
        self.check_state();
    }

    fn check_state(&mut self) {
        let before = &self.before;
        let state = self.node.state();
        assert!(state.term() >= before.term(), "the term has decreased");
        let may_change = state.term() > before.term() || before.vote().is_none();
        assert!(may_change || state.vote() == before.vote(), "the vote has changed");
        assert_eq!((state.salt(), state.boot()), (before.salt(), before.boot()));
        self.check_document();
        self.check_promises();
        let (role, lease) = (self.node.role(), self.node.lease(self.now));
        if role == Role::Leader {
            assert_eq!((state.vote(), self.node.leader()), (Some(self.id), Some(self.id)));
            assert_eq!((self.saved.term(), self.saved.vote()), (state.term(), state.vote()), "its vote is not saved");
        }
        assert!(lease.is_none_or(|lease| role == Role::Leader && lease <= self.options.timing.election_timeout_min));
        self.promises.record_leases(state.term(), lease, self.node.held_lease(self.now));
        if *state != *self.before {
            self.before = Arc::new(state.clone());
        }
    }

    /// Checks a vote when the node casts it. The reply may leave much later, because it waits for the save.
    fn check_promises(&self) {
        let state = self.node.state();
        let is_new_vote = (state.term(), state.vote()) != (self.before.term(), self.before.vote());
        if is_new_vote && state.vote().is_some_and(|candidate| candidate != self.id) {
            self.promises.expect_free_to_vote();
        }
        if self.node.role() != Role::Follower {
            self.promises.expect_free_to_campaign();
        }
    }

    /// Whether all is saved that a node must not forget once it has sent something.
    fn is_saved(&self) -> bool {
        let part =
            |state: &PersistentState<PEERS, VALUE>| (state.boot(), state.term(), state.vote(), state.is_retired());
        part(&self.saved) == part(self.node.state())
    }

    fn check_event(&self, event: Event) {
        let state = self.node.state();
        match event {
            Event::LeaderChanged { term, leader } => {
                assert!(term <= state.term() && (leader.is_none() || self.is_saved()));
            }
            Event::LeaseAcquired => assert!(self.node.lease(self.now).is_some()),
            Event::Committed { version } => assert!(version <= state.document().version()),
            Event::LeaseLost => assert!(self.node.lease(self.now).is_none()),
            _ => {}
        }
    }

    /// Decrypts a datagram as its receiver, and checks whether the node may send it.
    fn check_datagram(&mut self, to: NodeId, datagram: &[u8]) {
        assert!(self.is_saved(), "sent before it was saved");
        let Some(received) = self.decrypt(to, datagram) else {
            assert!(!self.peers.contains_key(&to), "no run of {to:?} can decrypt a datagram");
            // The peer was added, and does not run.
            return;
        };
        self.ledger.record_sent(to, received.counter);
        self.sent.push(Sent { to, kind: received.kind });

        match received.kind {
            DOCUMENT => {}
            MESSAGE if self.known(to).is_none() => assert_eq!(received.message().body, Body::CompareDocuments),
            MESSAGE => self.check_message(to, received.message()),
            _ => drop(self.requests.insert(to, received.counter)),
        }
        if received.kind == REPLY {
            self.check_reply(to, &received.content);
        }
    }

    /// Decrypts a datagram as the run of the peer that it names, or else as the present one.
    fn decrypt(&self, to: NodeId, datagram: &[u8]) -> Option<Received> {
        let session = Envelope::read(datagram).unwrap().header.to_session;
        let named = self.other_runs.iter().find(|peer| peer.id == to && peer.incarnation.session == session);
        named.or(self.peers.get(&to))?.decrypt(self.node.incarnation(), datagram)
    }

    fn check_message(&mut self, to: NodeId, Message { term, document, body }: Message) {
        let state = self.node.state();
        let role = self.node.role();
        assert_eq!((term, document), (state.term(), self.saved.document().version()));
        match body {
            Body::Heartbeat { .. } => assert_eq!(role, Role::Leader),
            Body::HeartbeatReply { echo, promise, .. } => self.promises.record_reply(to, echo, promise),
            Body::TimeoutNow { .. } => {
                assert_eq!(role, Role::Leader);
                self.promises.expect_free_to_support();
            }
            Body::RequestPreVoteReply { verdict: Verdict::Granted, .. } => {
                assert_eq!(self.node.lease(self.now), None, "a pre-vote within its own lease");
                self.promises.expect_free_to_support();
            }
            Body::RequestPreVote { .. } => assert_eq!(role, Role::PreCandidate),
            Body::RequestVote { .. } => assert_eq!((role, state.vote()), (Role::Candidate, Some(self.id))),
            Body::RequestVoteReply { verdict: Verdict::Granted, .. } => {
                assert_eq!(state.vote(), Some(to));
                assert_eq!(*self.votes.entry(term).or_insert(to), to, "two votes in one term");
            }
            _ => {}
        }
        if let Body::Heartbeat { sent: time, .. }
        | Body::HeartbeatReply { sent: time, .. }
        | Body::RequestPreVote { round: time }
        | Body::RequestVoteReply { sent: time, .. } = body
        {
            self.told.insert(to, time);
        }
    }
}
