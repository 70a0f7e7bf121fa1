//! The situations that the inputs must reach. A rule is not checked unless the node gets the chance to break it.

use std::collections::BTreeSet;

use symphony_raft::{
    Alarm, Body, DatagramError, Event, Instant,
    MemberKind::{self, JoiningVoter, JoiningWitness, NonMember, Observer, Voter, Witness},
    Message, NodeId, Role, Verdict,
};

use super::{
    datagram::{Content, Flaw, KINDS},
    journal::{self, Arrival, Entry, Line},
};
use crate::common::{TIMEOUT_MAX, ms, peer::REPLY};

/// Something that happens to the node, or that it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Situation {
    /// A node of this kind gets a fresh datagram.
    HearsAs(MemberKind),
    /// A node in this role gets the heartbeat, pre-vote, vote or promise that it waits for, from such a member.
    SupportedBy(Role, MemberKind),
    /// That message is of an earlier term.
    StaleSupport(Role),
    /// A candidate gets the vote of one peer in a second datagram.
    DuplicateVote,
    /// A fresh datagram arrives after a later one of its sender.
    Overtaken(Role),
    /// A heartbeat or its reply echoes a time that is long past.
    OldEcho(Role),
    GetsDocument(Role),
    /// A plaintext of this kind of datagram was damaged before it was encrypted, and the node has read it.
    Damaged(u8, Flaw),
    /// The node refuses a datagram that a member has made.
    Refuses(DatagramError),
    AcceptsSecondKey,
    /// The node restarts while its promise lasts.
    RestartsWithinPromise,
    /// The leader that has got this promise restarts meanwhile.
    LeaderRestartsWithinPromise,
    ClockGoesBack,
    /// The node writes a document that lists such a member.
    Writes(MemberKind),
    Commits,
    Votes,
    HandsOver,
    AcquiresLease,
    AsksForRelease,
    /// A handshake of this kind, from such a member, makes the node retire.
    Retires(u8, MemberKind),
    /// A request shows that the node has resumed from a snapshot.
    StartsOver,
}

/// Returns the situations that must come up.
pub fn required() -> Vec<Situation> {
    use Situation::*;
    let kinds = [Voter, Witness, Observer, JoiningVoter, JoiningWitness, NonMember];
    let mut all = vec![DuplicateVote, AcceptsSecondKey, Commits, Votes, HandsOver, AcquiresLease, AsksForRelease];
    all.extend([StartsOver, Retires(REPLY, Voter), Retires(REPLY, NonMember)]);
    all.extend([RestartsWithinPromise, LeaderRestartsWithinPromise, ClockGoesBack]);
    all.extend(kinds.map(HearsAs));
    all.extend(kinds.into_iter().filter(|kind| *kind != NonMember).map(Writes));
    for role in [Role::Follower, Role::PreCandidate, Role::Candidate, Role::Leader] {
        all.extend(kinds.map(|kind| SupportedBy(role, kind)));
        all.extend([StaleSupport(role), Overtaken(role), GetsDocument(role)]);
    }
    all.extend([OldEcho(Role::Follower), OldEcho(Role::Leader)]);
    for kind in KINDS {
        all.extend([Damaged(kind, Flaw::Cut), Damaged(kind, Flaw::TrailingBytes)]);
    }
    all.extend(
        [DatagramError::Key, DatagramError::Session, DatagramError::Replayed, DatagramError::Cluster].map(Refuses),
    );
    all
}

/// Returns the situations of the input that this thread has run last.
pub fn reached() -> Vec<Situation> {
    let mut survey = Survey::default();
    journal::take().iter().for_each(|line| survey.read(line));
    survey.reached
}

#[derive(Default)]
struct Survey {
    reached: Vec<Situation>,
    second_key: Option<u8>,
    /// The receiver of the latest promise.
    leader: Option<NodeId>,
    promised_until: Instant,
    /// The situation if the latest datagram makes the node retire.
    retirement: Option<Situation>,
    /// The sender, its session and the counter of each fresh datagram.
    counters: BTreeSet<(u16, u32, u32)>,
    /// The sender and the term of each vote.
    votes: BTreeSet<(u16, u64)>,
}

impl Survey {
    fn read(&mut self, line: &Line) {
        match &line.entry {
            Entry::Received(arrival) => self.read_arrival(line, arrival),
            Entry::Started(..) if line.at < self.promised_until => self.reached.push(Situation::RestartsWithinPromise),
            Entry::ClockWentBack => self.reached.push(Situation::ClockGoesBack),
            Entry::Keys(keys) => self.second_key = keys.secondary.filter(|id| *id != keys.primary),
            Entry::Wrote(document) => {
                self.reached.extend(document.members.iter().map(|member| Situation::Writes(member.kind)));
            }
            Entry::Event(Event::Committed { .. }) => self.reached.push(Situation::Commits),
            Entry::Event(Event::LeaseAcquired) => self.reached.push(Situation::AcquiresLease),
            Entry::Event(Event::ReleaseRequested) => self.reached.push(Situation::AsksForRelease),
            Entry::Event(Event::Alarm(Alarm::SnapshotResumed)) => self.reached.push(Situation::StartsOver),
            Entry::Event(Event::Alarm(Alarm::Retired(_))) => self.reached.extend(self.retirement.take()),
            Entry::Sent(to, Content::Message(message)) => match message.body {
                Body::RequestVoteReply { verdict: Verdict::Granted, .. } => self.reached.push(Situation::Votes),
                Body::HeartbeatReply { promise, .. } => {
                    self.leader = Some(*to);
                    self.promised_until = line.at + promise;
                }
                Body::TimeoutNow { .. } => self.reached.push(Situation::HandsOver),
                _ => {}
            },
            _ => {}
        }
    }

    fn read_arrival(&mut self, line: &Line, arrival: &Arrival) {
        let datagram = &arrival.datagram;
        self.retirement = Some(Situation::Retires(datagram.kind, arrival.sender_kind));
        match (arrival.result, &datagram.content) {
            (Some(Err(DatagramError::Malformed | DatagramError::DocumentTooLarge)), Content::Malformed(flaw)) => {
                self.reached.push(Situation::Damaged(datagram.kind, *flaw));
            }
            (Some(Err(error)), _) if datagram.forgery.is_none() => self.reached.push(Situation::Refuses(error)),
            (Some(Ok(receipt)), _) if receipt.is_fresh && !line.is_discarded => self.read_fresh(line, arrival),
            _ => {}
        }
    }

    fn read_fresh(&mut self, line: &Line, arrival: &Arrival) {
        let Arrival { ref datagram, role, own_kind, sender_kind, .. } = *arrival;
        let mut reach = |situation, applies: bool| self.reached.extend(applies.then_some(situation));
        reach(Situation::HearsAs(own_kind), true);
        reach(Situation::AcceptsSecondKey, self.second_key == Some(datagram.key_id));
        reach(Situation::GetsDocument(role), matches!(datagram.content, Content::Document(_)));

        let key = |counter| (datagram.from.0, datagram.sender.session.0, counter);
        reach(Situation::Overtaken(role), self.counters.range(key(datagram.counter)..key(u32::MAX)).next().is_some());
        let is_new_run = self.counters.range(key(0)..key(u32::MAX)).next().is_none();
        let has_promise = self.leader == Some(datagram.from) && line.at < self.promised_until;
        reach(Situation::LeaderRestartsWithinPromise, is_new_run && has_promise);
        self.counters.insert(key(datagram.counter));

        let Some(Message { term, body, .. }) = datagram.content.message() else { return };
        match (role, body) {
            (Role::Follower, Body::Heartbeat { echo, .. }) | (Role::Leader, Body::HeartbeatReply { echo, .. }) => {
                reach(Situation::OldEcho(role), echo.is_some_and(|echo| line.at - echo > ms(2 * TIMEOUT_MAX)));
            }
            (Role::PreCandidate, Body::RequestPreVoteReply { verdict: Verdict::Granted, .. }) => {}
            (Role::Candidate, Body::RequestVoteReply { verdict: Verdict::Granted, .. }) => {
                reach(Situation::DuplicateVote, term == arrival.term && !self.votes.insert((datagram.from.0, term.0)));
            }
            _ => return,
        }
        reach(Situation::SupportedBy(role, sender_kind), term == arrival.term);
        reach(Situation::StaleSupport(role), term < arrival.term);
    }
}
