//! What must hold after every event.

use symphony_raft::{
    Body, DATAGRAM_SIZE_MAX, Duration, Event, Message, NodeId, Output, PersistentState, Role, Verdict,
};

use super::{super::TICK, DOCUMENT, MESSAGE, Subject, TIMEOUT_MIN, ms};

/// Datagrams that a node sends to one peer at one moment: eight kinds of message, a document, and two handshakes.
const DATAGRAMS_MAX: usize = 11;

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Polls until the node waits, and checks everything that it does.
    pub(super) fn check(&mut self) {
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
                    self.offered.push(state);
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
        let (before, state) = (&self.before, self.node.state().clone());
        assert!(state.term() >= before.term(), "the term has decreased");
        let may_change = state.term() > before.term() || before.vote().is_none();
        assert!(may_change || state.vote() == before.vote(), "the vote has changed");
        assert_eq!((state.salt(), state.boot()), (before.salt(), before.boot()));
        self.check_document();
        let (role, lease) = (self.node.role(), self.node.lease(self.now));
        if role == Role::Leader {
            assert_eq!((state.vote(), self.node.leader()), (Some(self.id), Some(self.id)));
            assert_eq!((self.saved.term(), self.saved.vote()), (state.term(), state.vote()), "its vote is not saved");
        }
        assert!(lease.is_none_or(|lease| role == Role::Leader && lease <= ms(TIMEOUT_MIN)));
        self.before = state;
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
        let state = self.node.state();
        assert!(self.is_saved(), "sent before it was saved");
        let Some(received) = self.peers.get(&to).and_then(|peer| peer.decrypt(self.node.incarnation(), datagram))
        else {
            // The peer has restarted since, or was added and does not run.
            return;
        };
        if received.kind == DOCUMENT {
            return;
        }
        if received.kind != MESSAGE {
            self.requests.insert(to, received.counter);
            return;
        }
        let (role, Message { term, document, body }) = (self.node.role(), received.message());
        assert_eq!((term, document), (state.term(), self.saved.document().version()));
        match body {
            Body::Heartbeat { .. } | Body::TimeoutNow { .. } => assert_eq!(role, Role::Leader),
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
