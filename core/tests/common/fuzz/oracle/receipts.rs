//! Delivers datagrams, and judges which of them the node must refuse, and which it must accept.
//!
//! The record has every counter that has arrived. So it needs no window, and does not share the node's mistakes.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
};

use symphony_raft::{DATAGRAM_SIZE_MAX, DatagramError, Instant, KnownPeer, NodeId, Receipt, Term};

use super::{Cause, handshakes::Statements, retirement::AskedStranger};
use crate::common::{
    fuzz::{
        Subject,
        datagram::{Content, Datagram},
        failure::fail,
        journal::{self, Arrival, Entry},
        rules::Rule,
    },
    peer::{DOCUMENT, MESSAGE, REPLY, REQUEST},
};

/// A datagram still counts if fewer than this many later ones have overtaken it.
const WINDOW: u32 = 64;

/// The counters that the node has sent and received.
#[derive(Clone, Default)]
pub struct Ledger {
    /// The counter of the latest datagram of the node's present run to each receiver.
    sent: BTreeMap<NodeId, u32>,
    /// The counter of the first handshake request to each peer since its latest fresh reply.
    pub(super) first_open_request: BTreeMap<NodeId, u32>,
    pub(super) asked_stranger: Option<AskedStranger>,
    links: BTreeMap<NodeId, Link>,
}

/// What the node has heard from a peer. It is lost in a crash, and when another node takes the peer's place.
#[derive(Clone, Default)]
pub struct Link {
    /// The counters that have arrived from the known run of the peer.
    counted: BTreeSet<u32>,
    /// The counter of the reply that made this run known; 0 if the node has started with that knowledge.
    met_at: u32,
    /// The node has sent something to the peer since that has its place.
    is_addressed: bool,
    /// The term and the time of the latest heartbeat of this run that the node has followed.
    pub(super) heartbeat: (Term, Instant),
    pub statements: Statements,
}

/// What the node must make of a datagram.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    /// It has no effect at all, by this rule and for this reason.
    Ignored(Rule, &'static str),
    /// It is a document that the node must not take. It uses its counter up, and may raise an alarm.
    Refused(Rule, &'static str),
    /// It may be too late, or beyond a rate limit.
    Either,
    /// It is ordinary traffic.
    Accepted,
}

impl Link {
    pub(super) fn highest_counter(&self) -> u32 {
        self.counted.last().copied().unwrap_or(0)
    }
}

impl Ledger {
    /// Forgets what the node loses in a crash.
    pub fn crash(&mut self) {
        self.links.clear();
    }

    pub fn awaits_reply(&self, peer: NodeId) -> bool {
        self.first_open_request.contains_key(&peer)
    }

    pub fn link(&self, peer: NodeId) -> Option<&Link> {
        self.links.get(&peer)
    }

    pub(super) fn link_mut(&mut self, peer: NodeId) -> &mut Link {
        self.links.entry(peer).or_default()
    }

    /// Returns the bounds of the node's counter for a peer. That of a new peer may begin at the highest of all.
    pub fn latest_counter(&self, peer: NodeId) -> RangeInclusive<u32> {
        let sent = self.sent.get(&peer).copied().unwrap_or(0);
        let highest = self.sent.values().copied().max().unwrap_or(0);
        sent..=if self.link(peer).is_some_and(|link| link.is_addressed) { sent } else { highest }
    }

    /// Begins an incarnation of the node, whose counters start again.
    pub(super) fn begin_incarnation(&mut self) {
        self.sent.clear();
        self.first_open_request.clear();
        self.asked_stranger = None;
    }

    pub(super) fn begin_run(&mut self) {
        self.begin_incarnation();
        for link in self.links.values_mut() {
            link.heartbeat = Default::default();
            link.statements.begin_run();
        }
    }

    /// Forgets the nodes that have lost their place among the peers.
    ///
    /// The replay window is lost with the place. If that node returns in the same run, its last datagrams count again.
    pub(super) fn forget_displaced(&mut self, before: &[KnownPeer], after: &[KnownPeer]) {
        for (old, _) in before.iter().zip(after).filter(|(old, new)| old.id != new.id) {
            self.links.remove(&old.id);
        }
    }

    pub(super) fn record_sent(&mut self, to: NodeId, counter: u32) {
        self.links.entry(to).and_modify(|link| link.is_addressed = true);
        let previous = self.sent.insert(to, counter).unwrap_or(0);
        require!(NonceIsUnique, previous < counter, "sends counter {counter} to n{} after {previous}", to.0);
    }

    fn is_open(&self, peer: NodeId, request: u32) -> bool {
        self.first_open_request.get(&peer).is_some_and(|first| (*first..=self.sent[&peer]).contains(&request))
    }
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Passes in a datagram, and checks its receipt and its effects. Returns why the node has refused it, if it has.
    pub fn deliver(&mut self, datagram: &Arc<Datagram>) -> Option<DatagramError> {
        let expected = self.expected(datagram);
        let view = self.view_unless_it_counts(datagram, expected);
        self.note(Entry::Received(Arrival {
            datagram: Arc::clone(datagram),
            role: self.record.votes.role,
            term: self.approved.term(),
            own_kind: self.kind_of(self.id),
            sender_kind: self.kind_of(datagram.from),
            result: None,
        }));

        let result = self.node.receive(self.clock, &mut datagram.bytes.clone());
        journal::write_result(result);
        match (expected, result) {
            (Expected::Ignored(rule, why) | Expected::Refused(rule, why), Ok(_)) => {
                fail(rule, &format!("accepts {why}"))
            }
            (Expected::Accepted, Err(_)) => fail(Rule::OnlyAuthentic, "refuses a genuine datagram"),
            (_, Ok(receipt)) => self.judge_receipt(datagram, receipt),
            (Expected::Refused(..), Err(_)) => self.record_received(datagram, false),
            (_, Err(_)) => {}
        }
        self.poll();

        if let Some(view) = view {
            self.judge_effects(&view, datagram, expected, result);
        }
        result.err()
    }

    fn expected(&self, datagram: &Datagram) -> Expected {
        let expected = self.expected_by_header(datagram);
        let origin = self.record.document.origin;
        match &datagram.content {
            _ if matches!(expected, Expected::Ignored(..)) => expected,
            Content::Malformed(_) if datagram.kind == DOCUMENT => {
                Expected::Refused(Rule::OnlyAuthentic, "a malformed document")
            }
            Content::Malformed(_) => Expected::Ignored(Rule::OnlyAuthentic, "a malformed content"),
            Content::Document(document) if origin != 0 && document.origin != origin => {
                Expected::Refused(Rule::OneOrigin, "a document of another origin")
            }
            Content::Document(document) if !self.has_room_for(document) => {
                Expected::Refused(Rule::DocumentsAdvance, "a document for which it has no room")
            }
            _ => expected,
        }
    }

    fn expected_by_header(&self, datagram: &Datagram) -> Expected {
        let Datagram { from, sender, kind, counter, answers, .. } = *datagram;
        let is_for_this_run = datagram.receiver == self.node.incarnation();
        let is_known = self.known(from) == Some(sender);
        let is_of_other_run = self.known(from).is_some() && !is_known;
        let link = self.record.ledger.link(from).filter(|_| is_known);
        let is_awaited = match self.known(from) {
            Some(_) => self.record.ledger.is_open(from, answers),
            // What a stranger remembers of this incarnation stays true, whichever request it answers.
            None => self.record.ledger.asked_stranger.is_some_and(|asked| (asked.id, asked.run) == (from, sender)),
        };

        let bars = [
            (self.approved.is_retired(), Rule::OutdatedNodesRetire, "a datagram after it has retired"),
            (datagram.forgery.is_some(), Rule::OnlyAuthentic, "a forgery"),
            (datagram.bytes.len() > DATAGRAM_SIZE_MAX, Rule::OnlyAuthentic, "a datagram that is too long"),
            (!self.options.keys.contains(datagram.key_id), Rule::OnlyAuthentic, "a key that is not in its ring"),
            (kind != REQUEST && !is_for_this_run, Rule::CountsOnce, "a datagram for another run"),
            (matches!(kind, MESSAGE | DOCUMENT) && is_of_other_run, Rule::CountsOnce, "a datagram of another run"),
            (kind == REPLY && !is_awaited, Rule::CountsOnce, "an unrequested reply"),
            (link.is_some_and(|link| link.counted.contains(&counter)), Rule::CountsOnce, "a datagram again"),
        ];
        if let Some((_, rule, why)) = bars.into_iter().find(|(applies, ..)| *applies) {
            return Expected::Ignored(rule, why);
        }

        let is_late =
            link.is_some_and(|link| counter < link.met_at || link.highest_counter().saturating_sub(counter) >= WINDOW);
        // The node may have given up the request that a reply answers.
        if is_known && is_for_this_run && !is_late && kind != REPLY { Expected::Accepted } else { Expected::Either }
    }

    fn judge_receipt(&mut self, datagram: &Datagram, Receipt { sender, is_fresh, .. }: Receipt) {
        require!(OnlyAuthentic, sender == datagram.from, "names n{} as the sender", sender.0);
        let is_peer = self.known(sender).is_some();
        // A stranger has no replay window, and a request may have arrived before its sender had one.
        require!(CountsOnce, !is_fresh || is_peer && datagram.kind != REQUEST, "calls a possible recording fresh");
        match &datagram.content {
            Content::Reply(reply) if is_peer => self.judge_reply(datagram, reply, is_fresh),
            Content::Reply(reply) => self.judge_reply_of_stranger(datagram, reply),
            Content::Request(request) if is_peer => self.judge_snapshot(datagram, request),
            Content::Request(request) => self.judge_stranger(datagram, request),
            _ => require!(CountsOnce, is_fresh || !is_peer, "does not call ordinary traffic fresh"),
        }

        self.record_received(datagram, is_fresh);
        match datagram.content {
            Content::Message(message) if is_fresh => self.judge(Cause::Message(sender, message)),
            _ => self.judge(Cause::Datagram(datagram, is_fresh)),
        }
    }

    fn record_received(&mut self, datagram: &Datagram, is_fresh: bool) {
        let Some(mut known) = self.known(datagram.from) else { return };
        if is_fresh && datagram.kind == REPLY {
            self.record.ledger.first_open_request.remove(&datagram.from);
        }

        let link = self.record.ledger.link_mut(datagram.from);
        if is_fresh && datagram.sender != known {
            known = datagram.sender;
            *link = Link { met_at: datagram.counter, statements: link.statements.clone(), ..Link::default() };
            // The new run may have other firmware.
            link.statements.room = 0;
        }
        if datagram.sender == known {
            link.counted.insert(datagram.counter);
        }
        link.statements.record(datagram, known);
    }
}
