//! The messages of the peers. Most are right in all fields but one, so that only a single check can refuse them.

use symphony_raft::{Body, DocumentVersion, Duration, Instant, Message, NodeId, Role, Term, Verdict};

use crate::common::{
    TICK,
    fuzz::{Subject, datagram::encode_message, rng::Rng},
    ms,
    peer::MESSAGE,
};

/// The values from which any kind of message is made.
#[derive(Clone, Copy)]
pub(super) struct Fields {
    pub term: Term,
    pub document: DocumentVersion,
    /// A time on the peer's clock.
    pub sent: Instant,
    /// A time on the node's clock.
    pub echo: Option<Instant>,
    pub promise: Duration,
    pub verdict: Verdict,
    pub released_term: Option<Term>,
    pub available: bool,
}

impl Fields {
    pub const fn heartbeat(self) -> Message {
        self.message(Body::Heartbeat { sent: self.sent, echo: self.echo })
    }

    pub const fn timeout_now(self) -> Message {
        self.message(Body::TimeoutNow { echo: self.echo })
    }

    pub const fn request_pre_vote(self) -> Message {
        self.message(Body::RequestPreVote { round: self.sent })
    }

    pub const fn request_vote(self) -> Message {
        self.message(Body::RequestVote { released_term: self.released_term })
    }

    /// Returns the message for which a node in this role waits.
    pub fn awaited_by(self, role: Role) -> Message {
        let Self { sent, echo, promise, verdict, available, .. } = self;
        self.message(match role {
            Role::Follower => Body::Heartbeat { sent, echo },
            Role::PreCandidate => Body::RequestPreVoteReply { round: echo.unwrap_or_default(), verdict, sent },
            Role::Candidate => Body::RequestVoteReply { verdict, sent },
            Role::Leader => Body::HeartbeatReply { echo, sent, promise, available },
        })
    }

    pub fn all_messages(self) -> [Message; 8] {
        [
            self.heartbeat(),
            self.timeout_now(),
            self.request_pre_vote(),
            self.request_vote(),
            self.awaited_by(Role::PreCandidate),
            self.awaited_by(Role::Candidate),
            self.awaited_by(Role::Leader),
            self.message(Body::CompareDocuments),
        ]
    }

    pub const fn in_next_term(self) -> Self {
        Self { term: Term(self.term.0.saturating_add(1)), ..self }
    }

    /// Returns these fields once for each place that a number can take.
    pub const fn with_number(self, number: u64) -> [Self; 5] {
        let duration = Duration::from_micros(number);
        [
            Self { sent: Instant::from_micros(number), ..self },
            Self { echo: Some(Instant::from_micros(number)), released_term: Some(Term(number)), ..self },
            Self { promise: duration, verdict: Verdict::LeaderHeard { ago: duration }, ..self },
            Self { term: Term(number), ..self },
            Self { document: DocumentVersion { term: Term(number), number }, ..self },
        ]
    }

    const fn message(self, body: Body) -> Message {
        Message { term: self.term, document: self.document, body }
    }
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Passes in the message for which the node waits: a heartbeat, a pre-vote, a vote or a promise.
    pub fn support(&mut self, from: NodeId) {
        self.receive(from, self.fields(from).awaited_by(self.node.role()));
    }

    pub(super) fn receive(&mut self, from: NodeId, message: Message) {
        self.receive_content(from, MESSAGE, &encode_message(&message));
    }

    /// Returns the fields of a peer that agrees with the node in everything.
    pub(super) fn fields(&self, from: NodeId) -> Fields {
        // Each run has a clock of its own.
        let boot = self.peers.get(&from).map_or(0, |peer| peer.incarnation.boot.0);
        let clocks = [self.now, self.now - ms(900), self.now + ms(7000)];
        let asks = matches!(self.node.role(), Role::PreCandidate | Role::Leader);
        Fields {
            term: self.node.term(),
            document: self.record.document.version,
            sent: clocks[(usize::from(from.0) + boot as usize) % clocks.len()],
            echo: Some(if asks { self.record.outbox.time } else { self.now }),
            promise: self.options.timing.election_timeout_min,
            verdict: Verdict::Granted,
            released_term: None,
            available: true,
        }
    }
}

impl Subject {
    pub(super) fn send_wild_message(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        let mut fields = self.fields(from);
        for _ in 0..3 {
            fields = self.twist(rng, fields);
        }
        if rng.percent(30) {
            let number = rng.bits() >> rng.below(64);
            fields = rng.pick(&fields.with_number(number));
        }
        self.receive(from, rng.pick(&fields.all_messages()));
    }

    pub(super) fn plausible_message(&self, rng: &mut Rng, from: NodeId) -> Vec<u8> {
        let messages = self.twist(rng, self.fields(from)).all_messages();
        encode_message(&rng.pick(&messages))
    }

    /// Mostly changes one field to a value near the right one.
    pub(super) fn twist(&self, rng: &mut Rng, mut fields: Fields) -> Fields {
        use Verdict::{AlreadyVoted, JustStarted, LeaderHeard, OldDocument, StaleTerm};
        let timeout = self.options.timing.election_timeout_min;
        let age = rng.pick(&[TICK, ms(20), ms(100), timeout - TICK, timeout, timeout + TICK, timeout * 3]);
        match rng.below(20) {
            0..2 => fields.term = Term(fields.term.0.saturating_sub(1)),
            2 => fields = fields.in_next_term(),
            3..6 => fields.document = version_near(rng, fields.document),
            6..9 => fields.echo = fields.echo.map(|echo| echo - age),
            9 => fields.echo = rng.pick(&[None, Some(self.now + age)]),
            10 => fields.sent = fields.sent - age,
            11..14 => {
                // No message has two of these fields.
                fields.promise = rng.pick(&[Duration::ZERO, ms(40), ms(100), timeout * 3]);
                fields.verdict =
                    rng.pick(&[LeaderHeard { ago: age }, JustStarted, StaleTerm, AlreadyVoted, OldDocument]);
                fields.released_term = Some(Term(fields.term.0.saturating_sub(rng.below(3))));
            }
            14 => fields.available = false,
            _ => {}
        }
        fields
    }
}

/// Returns a version whose term and number each differ by one at most, also in opposite directions.
pub(super) fn version_near(rng: &mut Rng, version: DocumentVersion) -> DocumentVersion {
    let mut near = |number: u64| number.saturating_add_signed(rng.pick(&[-1, 0, 1]));
    DocumentVersion { term: Term(near(version.term.0)), number: near(version.number) }
}
