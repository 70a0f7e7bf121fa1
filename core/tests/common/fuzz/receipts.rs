//! The oracle for receipts: which authentic datagrams the node must refuse, and which it must call fresh.
//!
//! It remembers every datagram that has counted. So it needs no window, and does not share the node's mistakes.

use std::collections::{BTreeMap, BTreeSet};

use symphony_raft::{DatagramError, Incarnation, KnownPeer, NodeId, Receipt};

use super::{
    DOCUMENT, REPLY, REQUEST, Subject,
    datagram::{Datagram, DatagramId},
    statements::Statements,
};

/// A datagram still counts if fewer than this many later ones have overtaken it.
const WINDOW: u32 = 64;

/// The datagrams that the node has sent and received.
#[derive(Clone, Default)]
pub(super) struct Ledger {
    /// The datagrams that were fresh, in any run of the node.
    fresh: BTreeSet<DatagramId>,
    /// The documents that the node has accepted from nodes that were not its peers.
    visitors_documents: BTreeSet<DatagramId>,
    /// The counter of the latest datagram of the node's present run to each receiver.
    sent: BTreeMap<NodeId, u32>,
    /// The counter in `sent` at the latest fresh reply of each peer. That reply has settled all requests up to it.
    settled: BTreeMap<NodeId, u32>,
    links: BTreeMap<NodeId, Link>,
}

/// What the node has in its memory about a peer. It is lost in a crash, and when another node takes the peer's place.
#[derive(Clone, Default)]
pub(super) struct Link {
    /// The counters that have arrived from the known run of the peer.
    counted: BTreeSet<u32>,
    /// The counter of the reply that made this run known; 0 if the node has started with that knowledge.
    met_at: u32,
    pub(super) statements: Statements,
}

/// What the node must make of a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    /// It has counted before, or it is from or for another run.
    Refused,
    /// It may be a recording, but the node cannot tell, and may answer it.
    NotFresh,
    /// It is genuine, but may be too late.
    Either,
    /// It is ordinary traffic. A request is accepted, but not fresh.
    Fresh,
}

impl Ledger {
    /// Begins a run of the node, whose counters start again.
    pub(super) fn begin_run(&mut self) {
        self.sent.clear();
        self.settled.clear();
        self.links.values_mut().for_each(|link| link.statements.begin_run());
    }

    /// Forgets what the node loses in a crash.
    pub(super) fn crash(&mut self) {
        self.links.clear();
    }

    /// Forgets the nodes that have lost their place among the peers.
    ///
    /// The replay window is lost with the place. If such a node returns in the same run, its last datagrams count again.
    fn keep_only(&mut self, peers: &[KnownPeer]) {
        let has_no_place = |id: &NodeId| peers.iter().all(|peer| peer.id != *id);
        let lost: Vec<_> = self.links.keys().copied().filter(has_no_place).collect();
        for id in lost {
            self.links.remove(&id);
            self.fresh.retain(|datagram| datagram.from != id);
        }
    }

    /// Records a datagram of the node.
    pub(super) fn record_sent(&mut self, to: NodeId, counter: u32) {
        let previous = self.sent.insert(to, counter);
        assert!(previous < Some(counter), "the counter to {to:?} has not risen, so a nonce may repeat");
    }

    pub(super) fn link(&mut self, peer: NodeId) -> &mut Link {
        self.links.entry(peer).or_default()
    }
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Passes in an authentic datagram, and checks its receipt and its effects.
    pub(super) fn deliver(&mut self, datagram: &Datagram) -> Result<Receipt, DatagramError> {
        let expected = self.expected(datagram);
        let known = self.known(datagram.from);
        let leader = self.node.leader();
        let refused = self.node.stats().datagrams_refused;
        let may_be_void = expected != Expected::Fresh || datagram.kind == REQUEST;
        let view = may_be_void.then(|| self.view());

        let result = self.node.receive(self.now, &mut datagram.bytes.clone());
        assert!(result.is_ok() || *self.node.state() == *self.before, "a refused datagram has changed something");
        assert_eq!(self.node.stats().datagrams_refused - refused, u32::from(result.is_err()));
        self.check_receipt(datagram, expected, result);
        let is_fresh = result.is_ok_and(|receipt| receipt.is_fresh);
        self.check_known_runs(datagram, is_fresh);

        // These two errors are about a document that the node has decrypted, and so has counted.
        let was_read = matches!(result, Ok(_) | Err(DatagramError::DocumentTooLarge | DatagramError::Cluster));
        let is_first_document_of_visitor = was_read
            && known.is_none()
            && datagram.kind == DOCUMENT
            && self.ledger.visitors_documents.insert(datagram.id());
        if was_read && let Some(known) = known {
            self.record_received(datagram, known, is_fresh);
        }
        if is_fresh && let Some(message) = datagram.message() {
            self.promises.record_received(self.now, datagram.from, leader, message);
        }
        self.ledger.keep_only(self.node.state().peers());
        self.check();

        let Some(view) = view else { return result };
        // A node with a leader refuses the message of a visitor, and answers it all the same.
        let is_ignored = !was_read && known.is_some();
        let has_retired_node = expected == Expected::Either && self.node.state().is_retired();
        let has_counted = is_fresh || was_read && result.is_err() || is_first_document_of_visitor || has_retired_node;
        if expected == Expected::Refused || is_ignored {
            self.expect_no_effect(&view, datagram);
        } else if datagram.kind == REQUEST || !has_counted {
            self.expect_only_answers(&view, datagram, known);
        }
        result
    }

    /// Returns the run of a peer that the node knows; none for a node that is no peer.
    pub(super) fn known(&self, id: NodeId) -> Option<Incarnation> {
        self.node.state().peers().iter().find(|peer| peer.id == id).map(|peer| peer.incarnation)
    }

    fn expected(&mut self, datagram: &Datagram) -> Expected {
        let Datagram { from, sender, kind, counter, answers, .. } = *datagram;
        let is_for_this_run = datagram.receiver == self.node.incarnation();
        if self.node.state().is_retired() || kind != REQUEST && !is_for_this_run {
            return Expected::Refused;
        }

        let Some(known) = self.known(from) else {
            // The node asks a stranger nothing, and keeps no replay window for it.
            return if kind == REPLY { Expected::Refused } else { Expected::NotFresh };
        };
        if kind == REPLY && answers <= self.ledger.settled.get(&from).copied().unwrap_or(0) {
            return Expected::Refused;
        }
        if sender != known {
            return match kind {
                REPLY if succeeds(sender, known) => Expected::Either,
                REQUEST | REPLY => Expected::NotFresh,
                _ => Expected::Refused,
            };
        }

        let link = self.ledger.link(from);
        let highest = link.counted.last().copied().unwrap_or(0);
        let is_late = counter < link.met_at || highest.saturating_sub(counter) >= WINDOW;
        if link.counted.contains(&counter) {
            Expected::Refused
        } else if !is_for_this_run {
            Expected::NotFresh
        } else if is_late || kind == REPLY {
            // The node may have given up the request that a reply answers.
            Expected::Either
        } else {
            Expected::Fresh
        }
    }

    fn check_receipt(&mut self, datagram: &Datagram, expected: Expected, result: Result<Receipt, DatagramError>) {
        use DatagramError::{Cluster, DocumentTooLarge, Malformed, TooLong};
        let is_right = match (expected, result) {
            (Expected::Refused, _) => result.is_err(),
            // A request may have arrived before the node knew its sender's run.
            (_, Ok(receipt)) if datagram.kind == REQUEST => !receipt.is_fresh,
            (Expected::NotFresh, Ok(receipt)) => !receipt.is_fresh,
            (Expected::NotFresh, Err(_)) | (Expected::Either, _) => true,
            (Expected::Fresh, Ok(receipt)) => receipt.is_fresh,
            // Only its content may be at fault.
            (Expected::Fresh, Err(error)) => matches!(error, Malformed | TooLong | DocumentTooLarge | Cluster),
        };
        assert!(is_right, "expected {expected:?}, but got {result:?}: {datagram:?}");

        let Ok(receipt) = result else { return };
        assert_eq!(receipt.sender, datagram.from);
        if receipt.is_fresh {
            assert!(self.ledger.fresh.insert(datagram.id()), "fresh for the second time: {datagram:?}");
            // A document may have taken its sender's place away.
            let known = self.known(datagram.from).unwrap_or(datagram.sender);
            assert_eq!(known, datagram.sender, "fresh, but not of the known run");
        }
    }

    /// Checks that nothing but a fresh reply changes the run that the node knows of a peer.
    fn check_known_runs(&self, datagram: &Datagram, is_fresh: bool) {
        for (index, peer) in self.node.state().peers().iter().enumerate() {
            let old = self.before.peers().get(index).filter(|old| old.id == peer.id);
            let old = old.map_or_else(Incarnation::default, |old| old.incarnation);
            let has_replied = is_fresh && datagram.kind == REPLY && datagram.from == peer.id;
            assert!(peer.incarnation == old || has_replied, "{peer:?} is known because of {datagram:?}");
        }
    }

    /// Records a datagram of a peer that the node has read. Until then, the node knew the run `known`.
    fn record_received(&mut self, datagram: &Datagram, known: Incarnation, is_fresh: bool) {
        if is_fresh && datagram.kind == REPLY {
            let sent = self.ledger.sent.get(&datagram.from).copied().unwrap_or(0);
            self.ledger.settled.insert(datagram.from, sent);
        }

        let link = self.ledger.link(datagram.from);
        if is_fresh && datagram.sender != known {
            link.counted.clear();
            link.met_at = datagram.counter;
            link.statements.meet_new_run();
        }
        if is_fresh || datagram.sender == known {
            link.counted.insert(datagram.counter);
        }
        link.statements.record(datagram, known);
    }
}

/// Returns whether a run may take the place of the known one: it is a later boot of that device, or none is known.
pub(super) fn succeeds(run: Incarnation, known: Incarnation) -> bool {
    known == Incarnation::default() || run.salt == known.salt && run.boot > known.boot
}
