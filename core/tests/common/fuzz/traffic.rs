//! Authentic traffic of many runs: peers and the node restart, copies of peers speak, and the network delays and
//! repeats datagrams. The messages are plausible, so that the node gets far: it follows, votes, leads and holds leases.

use std::sync::Arc;

use arbitrary::{Result, Unstructured};
use symphony_raft::{
    Body, Command, DATAGRAM_SIZE_MAX, Document, DocumentVersion, Duration, Incarnation, Member, MemberKind, Message,
    NodeId, Role, Term, Timing, Verdict, secure::Handshake,
};

use super::{
    super::{HEARTBEAT, START, TICK},
    DOCUMENT, EVENTS_MAX, MESSAGE, Options, REPLY, REQUEST, STAGES, Subject, TIMEOUT_MAX, TIMEOUT_MIN,
    datagram::Datagram,
    encode_message, handshake, members, ms, peer_of,
    receipts::succeeds,
    statements::{ROOMS, request},
};

/// The timing of some runs of the node. Their promises outlast the restart wait of the other runs.
const SLOW: Timing = Timing { election_timeout_min: ms(600), election_timeout_max: ms(900), ..Timing::LOCAL };

/// No promise, lease or election timeout is longer.
pub(super) const ALL_PROMISES: Duration = Duration::from_secs(10);

/// The members take all places. So a stranger is a visitor, until a document removes a member.
type Full = Subject<4>;

/// The node that is no member at first.
const STRANGER: NodeId = NodeId(9);

/// Node 2 comes up most often, because most faults need several events of one peer.
const SENDERS: [NodeId; 8] = [NodeId(2), NodeId(2), NodeId(2), NodeId(2), NodeId(3), NodeId(5), NodeId(5), STRANGER];

/// The peers that have a vote.
const VOTERS: [NodeId; 3] = [NodeId(2), NodeId(3), NodeId(4)];

/// How many of the latest datagrams a burst repeats.
const BURST: usize = 6;

/// Authentic datagrams of present and earlier runs reach a node, any number of times and in any order.
pub fn traffic(bytes: &[u8]) {
    let mut u = Unstructured::new(bytes);
    let Ok(stage) = u.choose_index(STAGES.len()) else { return };
    let mut subject = Full::with_document(1, START.as_micros(), stage, &members(), &[]);
    subject.peers.insert(STRANGER, peer_of(1, STRANGER.0));

    for _ in 0..EVENTS_MAX {
        if u.is_empty() || subject.pass_traffic(&mut u).is_err() {
            return;
        }
    }
}

/// Encodes a document with these members and no value, as `sender` keeps it.
pub(super) fn encode_document(version: DocumentVersion, origin: u32, sender: NodeId, members: &[Member]) -> Vec<u8> {
    let outside = Member { kind: MemberKind::NonMember, ..Member::voter(sender.0) };
    let own = members.iter().copied().find(|member| member.id == sender).unwrap_or(outside);
    let others: Vec<_> = members.iter().copied().filter(|member| member.id != sender).collect();
    let document = Document::<5, 0>::with(version, origin, own, &others, &[]).unwrap();
    postcard::to_slice(&document, &mut [0; DATAGRAM_SIZE_MAX]).unwrap().to_vec()
}

impl Full {
    fn pass_traffic(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let id = *u.choose(&SENDERS)?;
        match u.int_in_range(0..=63)? {
            0..=11 => self.send(u, id, MESSAGE)?,
            12..=14 => self.send(u, id, DOCUMENT)?,
            15..=22 => self.send(u, id, REQUEST)?,
            23..=25 => self.send(u, id, REPLY)?,
            26..=29 if !self.recording.is_empty() => self.replay(u.choose_index(self.recording.len())?),
            30..=32 => self.replay_burst(),
            33..=36 => self.restart_peer(u, id)?,
            37 => self.copy_peer(u, id)?,
            38..=39 => self.meet(id),
            40..=41 => self.visit(u)?,
            42..=44 => self.restart_node(u)?,
            45..=47 => self.follow(id),
            48..=49 => self.lead(u)?,
            50..=53 => self.tempt(u)?,
            54..=55 => self.audit(id),
            56..=57 => self.intrude(u, id)?,
            58 => self.give_command(u)?,
            59 => self.peers.get_mut(&id).unwrap().counter += u.int_in_range(50..=70)?,
            60 => self.wait(self.wake_at - self.now),
            _ => self.wait(ms(u.int_in_range(0..=TIMEOUT_MIN)?)),
        }
        if u.ratio(7, 8)? {
            self.save();
        }
        Ok(())
    }

    /// Lets a peer make a datagram, mostly in its present run.
    fn send(&mut self, u: &mut Unstructured<'_>, from: NodeId, kind: u8) -> Result<()> {
        let sender = if u.ratio(1, 4)? { self.other_run(u, from)? } else { self.peers[&from].incarnation };
        self.send_as(u, from, sender, kind)
    }

    /// Returns an earlier run or a copy of a peer; the present run if there is neither.
    fn other_run(&self, u: &mut Unstructured<'_>, id: NodeId) -> Result<Incarnation> {
        let others: Vec<_> = self.other_runs.iter().filter(|peer| peer.id == id).collect();
        Ok(if others.is_empty() { self.peers[&id].incarnation } else { u.choose(&others)?.incarnation })
    }

    /// Lets a run of a peer make a datagram. The network delivers most at once, and keeps all for later.
    fn send_as(&mut self, u: &mut Unstructured<'_>, from: NodeId, sender: Incarnation, kind: u8) -> Result<()> {
        let content = match kind {
            MESSAGE => encode_message(&self.plausible_message(u)?),
            DOCUMENT => self.plausible_document(u, from)?,
            REQUEST => request(self.node.document().origin(), has_exclusive_leases(sender), *u.choose(&ROOMS)?),
            _ => self.plausible_reply(u, from, sender)?,
        };
        let names_no_run = kind == REQUEST && u.ratio(1, 3)?;
        let receiver = if names_no_run { Incarnation::default() } else { self.node.incarnation() };
        let answers = self.answers(from, kind);

        let mut runs = self.peers.values_mut().chain(&mut self.other_runs);
        let peer = runs.find(|peer| peer.id == from && peer.incarnation == sender).unwrap();
        self.recording.push(Arc::new(Datagram::new(peer, kind, receiver, answers, &content)));
        if u.ratio(7, 8)? {
            self.replay(self.recording.len() - 1);
        }
        Ok(())
    }

    fn plausible_message(&self, u: &mut Unstructured<'_>) -> Result<Message> {
        let own = self.node.term();
        let terms = [Term(own.0.saturating_sub(1)), own, own, Term(own.0 + 1)];
        let sent = self.now;
        let echo = Some(sent - *u.choose(&[Duration::ZERO, Duration::ZERO, ALL_PROMISES])?);

        let body = match u.int_in_range(0..=8)? {
            0..=1 => Body::Heartbeat { sent, echo },
            2 => Body::HeartbeatReply { echo, sent, promise: ms(TIMEOUT_MIN), available: true },
            3 => Body::RequestPreVote { round: sent },
            4 => Body::RequestVote { released_term: None },
            5 => Body::RequestVote { released_term: Some(*u.choose(&terms)?) },
            6 => Body::RequestVoteReply { verdict: Verdict::Granted, sent },
            7 => Body::TimeoutNow { echo },
            _ => Body::CompareDocuments,
        };
        let mut document = self.node.document().version();
        document.number += u64::from(u.ratio(1, 8)?);
        Ok(Message { term: *u.choose(&terms)?, document, body })
    }

    /// Returns a newer document, whose observer is node 5, the stranger, or nobody.
    fn plausible_document(&self, u: &mut Unstructured<'_>, from: NodeId) -> Result<Vec<u8>> {
        let observer = *u.choose(&[Some(5), Some(5), Some(STRANGER.0), None])?;
        let mut members = members().to_vec();
        members.retain(|member| member.kind != MemberKind::Observer);
        members.extend(observer.map(Member::observer));

        let present = self.node.document();
        let term = Term(self.node.term().0 + u64::from(u.ratio(1, 4)?));
        let version = DocumentVersion { term, number: present.version().number + 1 };
        Ok(encode_document(version, present.origin(), from, &members))
    }

    /// Returns a handshake reply. That of a run which the node must refuse would retire the node if it counted.
    fn plausible_reply(&self, u: &mut Unstructured<'_>, from: NodeId, sender: Incarnation) -> Result<Vec<u8>> {
        let is_refused = self.known(from).is_some_and(|known| sender != known && !succeeds(sender, known));
        let voted_term = if is_refused && u.arbitrary()? { u64::MAX } else { 0 };
        let members_digest = self.node.document().origin();
        let reply = Handshake { wants_reply: u.arbitrary()?, members_digest, voted_term, ..Handshake::default() };
        Ok(handshake(&reply).to_vec())
    }

    fn replay(&mut self, index: usize) {
        let datagram = Arc::clone(&self.recording[index]);
        let _ = self.deliver(&datagram);
    }

    /// Repeats the latest datagrams. They are still within the replay window, and still fit the node's state.
    fn replay_burst(&mut self) {
        let end = self.recording.len();
        for index in end.saturating_sub(BURST)..end {
            self.replay(index);
        }
    }

    /// Restarts a peer. Mostly the node meets the new run at once.
    fn restart_peer(&mut self, u: &mut Unstructured<'_>, id: NodeId) -> Result<()> {
        let earlier = self.peers[&id].clone();
        let later = earlier.run(earlier.incarnation.boot.0 + 1, self.new_session(u)?);
        self.peers.insert(id, later);
        self.other_runs.push(earlier);

        if u.ratio(3, 4)? {
            self.meet(id);
        }
        if u.ratio(1, 2)? {
            self.replay_burst();
        }
        Ok(())
    }

    /// Starts a second run with the boot of a peer, or another device with its id.
    fn copy_peer(&mut self, u: &mut Unstructured<'_>, id: NodeId) -> Result<()> {
        let peer = &self.peers[&id];
        let boot = peer.incarnation.boot.0;
        let session = self.new_session(u)?;
        let copy = if u.arbitrary()? { peer.run(boot, session) } else { peer.run(boot + 1, session).copy(0xCC) };
        let run = copy.incarnation;
        self.other_runs.push(copy);
        self.send_all_kinds(u, id, run)
    }

    /// Lets another run of a peer try to take the place of the present one, and checks what the node then believes.
    fn intrude(&mut self, u: &mut Unstructured<'_>, id: NodeId) -> Result<()> {
        self.send_as(u, id, self.peers[&id].incarnation, REQUEST)?;
        let other = self.other_run(u, id)?;
        self.send_all_kinds(u, id, other)?;
        self.audit(id);
        Ok(())
    }

    /// Lets a run of a peer go through a handshake, and send a message and a document.
    fn send_all_kinds(&mut self, u: &mut Unstructured<'_>, id: NodeId, run: Incarnation) -> Result<()> {
        for kind in [REQUEST, REPLY, MESSAGE, DOCUMENT] {
            self.send_as(u, id, run, kind)?;
        }
        Ok(())
    }

    /// Returns a session that no run has had.
    fn new_session(&self, u: &mut Unstructured<'_>) -> Result<u32> {
        Ok(100 + 2 * self.other_runs.len() as u32 + u.int_in_range(0..=1)?)
    }

    /// Completes a handshake with the present run of a peer. The test fails if earlier events prevent that.
    fn meet(&mut self, id: NodeId) {
        let run = self.peers[&id].incarnation;
        self.save();
        let content = request(self.node.document().origin(), has_exclusive_leases(run), 0);
        let request = self.seal_for(self.node.incarnation(), id, REQUEST, &content).unwrap();
        let _ = self.deliver(&request);
        if !self.known(id).is_some_and(|known| succeeds(run, known)) {
            return;
        }

        if self.options.has_exclusive_leases {
            // Such a node does not ask in its reply, but with a request of its own.
            self.wait(ms(HEARTBEAT));
            self.save();
        }
        self.reply(id);
        assert_eq!(self.known(id), Some(run), "the handshake has failed");
    }

    /// Lets the node that has no place send all kinds of datagram.
    fn visit(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let id = if self.known(STRANGER).is_none() { STRANGER } else { NodeId(5) };
        self.send_all_kinds(u, id, self.peers[&id].incarnation)
    }

    /// Starts the next run of the node: with other options, or because its clock goes back.
    fn restart_node(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        if u.ratio(1, 4)? {
            self.turn_clock_back(ms(TIMEOUT_MAX));
        } else {
            let timing = *u.choose(&[Timing::LOCAL, SLOW])?;
            self.options = Options { timing, has_exclusive_leases: u.ratio(2, 3)?, seed: self.options.seed + 1 };
            self.restart();
        }

        if u.ratio(1, 2)? {
            self.save();
            self.replay_burst();
        }
        if u.ratio(1, 3)? {
            self.follow(*u.choose(&VOTERS)?);
        }
        self.tempt(u)
    }

    /// Lets a peer lead the next term, so that the node gives it a promise.
    fn follow(&mut self, leader: NodeId) {
        let term = Term(self.node.term().0 + 1);
        let body = Body::Heartbeat { sent: self.now, echo: Some(self.now) };
        self.receive_current(leader, term, body);
    }

    /// Makes the node the leader, and gives it a command while it has the lease.
    fn lead(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        self.elect();
        if u.ratio(1, 2)? {
            self.confirm();
            self.give_command(u)?;
        }
        Ok(())
    }

    /// Lets all promises end, and gives the node the leadership and a lease.
    fn elect(&mut self) {
        for voter in VOTERS {
            if self.known(voter) != Some(self.peers[&voter].incarnation) {
                self.meet(voter);
            }
        }
        if self.node.role() != Role::Leader {
            self.save();
            self.wait(ALL_PROMISES);
            self.advance(4);
            self.advance(5);
        }
        self.advance(6);

        // The node may have inherited a lease, and gets its own only afterwards.
        if let Some(delay) = self.node.lease_delay(self.now) {
            self.wait(delay);
            self.advance(6);
        }
    }

    /// Asks a copy of the node for a pre-vote and a vote, now or at the last moment of its promises.
    fn tempt(&self, u: &mut Unstructured<'_>) -> Result<()> {
        let mut copy = self.clone();
        let term = self.node.term();
        let voter = *u.choose(&VOTERS)?;
        let from = if u.ratio(1, 3)? { self.node.leader().unwrap_or(voter) } else { voter };
        if u.ratio(1, 3)? {
            // A later term ends every role, but no promise.
            copy.receive_current(from, Term(term.0 + 1), Body::TimeoutNow { echo: None });
        }
        copy.save();
        if u.ratio(2, 3)?
            && let Some(end) = copy.promises.end()
        {
            copy.wait(end - TICK - copy.now);
        }

        let next = Term(copy.node.term().0 + 1);
        let released_term = *u.choose(&[None, None, term.0.checked_sub(1).map(Term), Some(term)])?;
        if u.ratio(1, 2)? {
            // Only the leader can release the node, and not from the restart wait.
            copy.receive_current(from, copy.node.term(), Body::TimeoutNow { echo: Some(copy.now) });
        }
        copy.receive_current(from, next, Body::RequestPreVote { round: copy.now });
        copy.save();
        copy.receive_current(from, next, Body::RequestVote { released_term });
        Ok(())
    }

    fn give_command(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let next = Term(self.node.term().0 + 1);
        let command = *u.choose(&[Command::Transfer(None), Command::ReleaseLease, Command::RaiseTerm(next)])?;
        if command == Command::ReleaseLease {
            self.promises.release_held_lease();
        }
        let _ = self.node.handle_command(self.now, command);
        self.check();
        Ok(())
    }

    /// Passes in a message of a peer that has the node's document.
    fn receive_current(&mut self, from: NodeId, term: Term, body: Body) {
        self.receive(from, Message { term, document: self.node.document().version(), body });
    }
}

/// Returns whether a run of a peer has exclusive leases. Half of all runs have.
const fn has_exclusive_leases(run: Incarnation) -> bool {
    run.session.0 % 2 == 1
}
