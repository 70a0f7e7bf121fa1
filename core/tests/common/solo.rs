//! A single election, node 1, whose peers the test plays, message by message.

use symphony_raft::{
    Body, Boot, Config, DocumentVersion, Duration, Election, ElectionOutput, Event, Instant, Member, Message, NodeId,
    Reason, Role, Term, Timing, Verdict,
};

use super::{START, State, TIMEOUT_MIN, VALUE_MAX, config, ms, voters};

/// Messages and their receivers.
pub type Sent = Vec<(u16, Message)>;

/// A time on the clock of a peer.
pub const PEER_TIME: Instant = Instant::from_micros(77);

pub const VOTE: Body = Body::RequestVoteReply { verdict: Verdict::Granted, sent: PEER_TIME };

pub const REQUEST: Body = Body::RequestVote { released_term: None };

/// A refusal, which tells the term of its sender and nothing else.
pub const REFUSAL: Body = Body::RequestVoteReply { verdict: Verdict::StaleTerm, sent: PEER_TIME };

#[derive(Clone)]
pub struct Solo {
    pub election: Election<6, VALUE_MAX>,
    pub now: Instant,
    /// The state on stable storage.
    pub saved: State,
    /// The state that the election wants saved.
    pub unsaved: Option<State>,
    pub events: Vec<Event>,
    /// When the election wants to be polled again.
    pub wake_at: Instant,
    /// The document that peers have, according to their messages.
    pub peer_document: DocumentVersion,
    /// The receivers of the node's document.
    pub documents: Vec<u16>,
    members: Vec<Member>,
    timing: Timing,
}

/// Returns the state of a node in this term.
pub fn state(term: u64, vote: Option<u16>) -> State {
    State::with_value([1; 8]).with_boot(Boot(3)).with_vote(Term(term), vote.map(NodeId))
}

impl Solo {
    /// Starts node 1 in term 4, and saves its state.
    pub fn new(members: &[Member]) -> Self {
        Self::with(members, Timing::LOCAL, state(4, None))
    }

    pub fn voters(count: u16) -> Self {
        Self::new(&voters(count))
    }

    pub fn leading(count: u16) -> Self {
        let mut solo = Self::voters(count);
        solo.lead();
        solo
    }

    pub fn with(members: &[Member], timing: Timing, state: State) -> Self {
        let mut solo = Self::unsaved(config(1, members, timing, 5), state, START);
        (solo.members, solo.timing) = (members.to_vec(), timing);
        assert_eq!(solo.poll_and_save(), []);
        solo
    }

    /// Starts a node, and does not poll it.
    pub fn unsaved(config: Config<6>, saved: State, now: Instant) -> Self {
        let election = Election::new(config, saved.clone(), now);
        let (events, members, timing) = (Vec::new(), Vec::new(), Timing::LOCAL);
        let (peer_document, documents) = (DocumentVersion::FIRST, Vec::new());
        let (unsaved, wake_at) = (None, now);
        Self { election, now, saved, unsaved, events, wake_at, peer_document, documents, members, timing }
    }

    /// Restarts the node with its saved state, and does not poll it.
    pub fn restart(&mut self) {
        let config = config(1, &self.members, self.timing, 6);
        self.election = Election::new(config, self.saved.clone(), self.now);
        self.unsaved = None;
    }

    /// Polls until the election waits, and returns the messages that it sends. Saves nothing.
    pub fn poll(&mut self) -> Sent {
        let mut sent = Vec::new();
        loop {
            match self.election.poll(self.now) {
                ElectionOutput::Save(state) => self.unsaved = Some(state),
                ElectionOutput::Send { to, message } => sent.push((to.0, message)),
                ElectionOutput::SendDocument { to, .. } => self.documents.push(to.0),
                ElectionOutput::Event(event) => self.events.push(event),
                ElectionOutput::Wait(time) => {
                    self.wake_at = self.now + time;
                    return sent;
                }
            }
        }
    }

    /// Saves the state that was offered last.
    pub fn save(&mut self) {
        if let Some(state) = self.unsaved.take() {
            self.election.handle_saved(self.now, &state);
            self.saved = state;
        }
    }

    pub fn poll_and_save(&mut self) -> Sent {
        let mut sent = self.poll();
        while self.unsaved.is_some() {
            self.save();
            sent.extend(self.poll());
        }
        sent
    }

    /// Lets time pass, without polling.
    pub fn pass(&mut self, millis: u64) {
        self.now += ms(millis);
    }

    /// Lets time pass in one step, and returns what the node sends then.
    pub fn wait(&mut self, millis: u64) -> Sent {
        self.pass(millis);
        self.poll_and_save()
    }

    /// Returns how long the node waits if nothing happens.
    pub fn idle(&self) -> Duration {
        self.wake_at - self.now
    }

    /// Waits as long as the node wants to.
    pub fn wait_idle(&mut self) -> Sent {
        self.now = self.now.max(self.wake_at);
        self.poll_and_save()
    }

    /// Passes in a message, without polling.
    pub fn give(&mut self, from: u16, term: u64, body: Body) {
        self.election.handle_message(
            self.now,
            NodeId(from),
            Message { term: Term(term), document: self.peer_document, body },
        );
    }

    /// Passes in a message, and returns what the node sends then.
    pub fn receive(&mut self, from: u16, term: u64, body: Body) -> Sent {
        self.give(from, term, body);
        self.poll_and_save()
    }

    /// Passes in a heartbeat that was sent now, and counts.
    pub fn hear(&mut self, from: u16, term: u64) -> Sent {
        self.receive(from, term, Body::Heartbeat { sent: self.now, echo: Some(self.now) })
    }

    /// Answers the heartbeat that was sent so long ago.
    pub fn answer(&mut self, from: u16, sent_ago: u64) -> Sent {
        self.receive(from, self.term(), self.heartbeat_reply(sent_ago, TIMEOUT_MIN))
    }

    pub fn heartbeat_reply(&self, sent_ago: u64, promise: u64) -> Body {
        let echo = Some(self.now - ms(sent_ago));
        Body::HeartbeatReply { echo, sent: PEER_TIME, promise: ms(promise), available: true }
    }

    /// Waits until the node asks for pre-votes, and returns these requests.
    pub fn start_pre_vote(&mut self) -> Sent {
        let before = self.election.stats().pre_votes;
        for _ in 0..1000 {
            let sent = self.wait_idle();
            if self.election.stats().pre_votes > before {
                return sent;
            }
        }
        panic!("it never asks for pre-votes")
    }

    /// Grants a pre-vote of the present round.
    pub fn grant_pre_vote(&mut self, from: u16, round: Instant) -> Sent {
        let body = Body::RequestPreVoteReply { round, verdict: Verdict::Granted, sent: PEER_TIME };
        self.receive(from, self.term(), body)
    }

    /// Lets the node win a round of pre-votes, and returns its requests for votes.
    pub fn campaign(&mut self) -> Sent {
        let requests = self.start_pre_vote();
        let round = self.now;
        let mut sent = requests.clone();
        for (to, _) in requests {
            if self.role() == Role::PreCandidate {
                sent = self.grant_pre_vote(to, round);
            }
        }
        sent
    }

    /// Lets the node win an election, and returns its first heartbeats.
    pub fn lead(&mut self) -> Sent {
        let mut sent = self.campaign();
        for (to, _) in sent.clone() {
            if self.role() == Role::Candidate {
                sent = self.receive(to, self.term(), VOTE);
            }
        }
        assert_eq!(self.role(), Role::Leader);
        sent
    }

    pub fn term(&self) -> u64 {
        self.election.term().0
    }

    pub fn role(&self) -> Role {
        self.election.role()
    }

    pub fn leader(&self) -> Option<u16> {
        self.election.leader().map(|leader| leader.0)
    }

    pub fn vote(&self) -> Option<u16> {
        self.saved.vote().map(|vote| vote.0)
    }

    pub fn lease(&self) -> Option<Duration> {
        self.election.lease(self.now)
    }

    /// Returns why the node has its role, or why it does not get on.
    pub fn reason(&self) -> Reason {
        self.election.stats().latest.1
    }
}

/// Returns the receivers of a message that all of them got.
#[track_caller]
pub fn to_all(sent: &Sent) -> (Vec<u16>, Message) {
    let message = sent.first().unwrap().1;
    assert!(sent.iter().all(|(_, other)| *other == message), "{sent:?}");
    (sent.iter().map(|(to, _)| *to).collect(), message)
}

/// Returns the only message.
#[track_caller]
pub fn only(sent: &Sent) -> (u16, Message) {
    assert_eq!(sent.len(), 1, "{sent:?}");
    sent[0]
}
