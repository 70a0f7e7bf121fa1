//! Messages with the numbers at which arithmetic overflows. Random ones rarely get past all the other checks.

use symphony_raft::{Body, DocumentVersion, Duration, Instant, Message, NodeId, Term, Verdict};

use super::{Subject, TIMEOUT_MAX, TIMEOUT_MIN, message, ms};

const EXTREMES: [u64; 5] = [0, 1 << 32, 1 << 63, u64::MAX - 1, u64::MAX];

/// With the node, they are a quorum.
const SENDERS: [NodeId; 2] = [NodeId(2), NodeId(3)];

impl Subject {
    /// Passes in every kind of message, valid but for one extreme number, and lets the timers run.
    pub fn receive_extremes(&self) {
        for message in EXTREMES.into_iter().flat_map(|number| self.messages_with(number)) {
            let mut subject = self.clone();
            for from in SENDERS {
                subject.receive(from, message);
                subject.save();
            }
            subject.wait(ms(TIMEOUT_MAX));
        }
    }

    fn messages_with(&self, number: u64) -> Vec<Message> {
        let term = self.node.term();
        let told = self.told.get(&SENDERS[0]).copied().unwrap_or_default();
        let usual = Fields { sent: self.now, echo: told, duration: ms(TIMEOUT_MIN), term };
        let extreme = [
            Fields { sent: Instant::from_micros(number), ..usual },
            Fields { echo: Instant::from_micros(number), ..usual },
            Fields { duration: Duration::from_micros(number), ..usual },
            Fields { term: Term(number), ..usual },
        ];

        let document = DocumentVersion { term: Term(number), number };
        let of_document = usual.messages().map(|message| Message { document, ..message });
        extreme.into_iter().flat_map(Fields::messages).chain(of_document).collect()
    }
}

#[derive(Clone, Copy)]
struct Fields {
    sent: Instant,
    echo: Instant,
    duration: Duration,
    term: Term,
}

impl Fields {
    fn messages(self) -> impl Iterator<Item = Message> {
        let Self { sent, echo, duration, term } = self;
        let others = [
            Body::Heartbeat { sent, echo: Some(echo) },
            Body::HeartbeatReply { echo: Some(echo), sent, promise: duration, available: true },
            Body::RequestPreVote { round: sent },
            Body::RequestVote { released_term: Some(term) },
            Body::TimeoutNow { echo: Some(echo) },
            Body::CompareDocuments,
        ];
        let verdicts = [Verdict::Granted, Verdict::LeaderHeard { ago: duration }].map(|verdict| {
            [Body::RequestPreVoteReply { round: echo, verdict, sent }, Body::RequestVoteReply { verdict, sent }]
        });
        others.into_iter().chain(verdicts.into_iter().flatten()).map(move |body| message(term.0, body))
    }
}
