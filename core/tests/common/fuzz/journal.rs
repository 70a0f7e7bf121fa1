//! The events of the present input. They belong to the thread, so that they outlast a panic of the node.

use std::{cell::RefCell, fmt, sync::Arc};

use symphony_raft::{
    Command, CommandError, DatagramError, DocumentVersion, Event, Instant, MemberChange, MemberKind, Message, NodeId,
    Receipt, Role, Term,
};

use super::{
    datagram::{Content, Datagram, Declaration, PlainDocument},
    setup::{Keys, Options},
};

thread_local! {
    static LINES: RefCell<Vec<Line>> = const { RefCell::new(Vec::new()) };
}

pub struct Line {
    /// The time on the node's clock.
    pub at: Instant,
    pub entry: Entry,
    /// It happened to a copy of the node that has been discarded.
    pub is_discarded: bool,
}

pub enum Entry {
    Started(NodeId, Options),
    ClockWentBack,
    Keys(Keys),
    Received(Arrival),
    Sent(NodeId, Content),
    Saved(Term, Option<NodeId>, DocumentVersion),
    Command(Command),
    Refused(CommandError),
    Proposed(Option<MemberChange>),
    Event(Event),
    Became(Role, Term),
    Wrote(Arc<PlainDocument>),
    /// A damaged report arrives from this node.
    Report(NodeId, u16),
    Text(String),
    /// An entry about one of several nodes.
    OfNode(NodeId, Box<Entry>),
}

/// A datagram, and the node as the datagram has found it.
pub struct Arrival {
    pub datagram: Arc<Datagram>,
    pub role: Role,
    pub term: Term,
    pub own_kind: MemberKind,
    pub sender_kind: MemberKind,
    /// None if the node has panicked.
    pub result: Option<Result<Receipt, DatagramError>>,
}

pub fn write(at: Instant, entry: Entry) {
    LINES.with_borrow_mut(|lines| lines.push(Line { at, entry, is_discarded: false }));
}

/// Completes the latest entry, which is an arrival.
pub fn write_result(result: Result<Receipt, DatagramError>) {
    LINES.with_borrow_mut(|lines| {
        if let Some(Line { entry: Entry::Received(arrival), .. }) = lines.last_mut() {
            arrival.result = Some(result);
        }
    });
}

/// Runs `events`, and marks their lines as discarded unless they fail.
pub fn discard_after(events: impl FnOnce()) {
    let start = LINES.with_borrow(Vec::len);
    events();
    LINES.with_borrow_mut(|lines| lines[start..].iter_mut().for_each(|line| line.is_discarded = true));
}

/// Empties the journal, and returns its lines.
pub fn take() -> Vec<Line> {
    LINES.take()
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>10}  {}", self.at.as_micros(), self.entry)
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Entry::Started(id, Options { timing, has_exclusive_leases, .. }) => {
                let leases = if *has_exclusive_leases { "exclusive" } else { "plain" };
                let timeout = timing.election_timeout_min.as_millis();
                write!(
                    f,
                    "starts as n{}: {leases} leases, timeout {timeout} ms, drift {} %",
                    id.0, timing.clock_drift_max_percent
                )
            }
            Entry::ClockWentBack => write!(f, "its clock has gone back"),
            Entry::Keys(keys) => write!(f, "gets {keys:?}"),
            Entry::Received(arrival) => write!(f, "{arrival}"),
            Entry::Sent(to, content) => write!(f, "to n{}: {content}", to.0),
            Entry::Saved(term, vote, version) => {
                let vote = vote.map_or("none".to_owned(), |id| format!("n{}", id.0));
                write!(f, "has saved term {}, vote {vote}, {}", term.0, name(*version))
            }
            Entry::Command(command) => write!(f, "gets the command {command:?}"),
            Entry::Refused(error) => write!(f, "refuses it: {error:?}"),
            Entry::Proposed(Some(member)) => write!(f, "is asked for {member:?}"),
            Entry::Proposed(None) => write!(f, "is asked to write the value"),
            Entry::Event(event) => write!(f, "reports {event:?}"),
            Entry::Became(role, term) => write!(f, "is {role} in term {}", term.0),
            Entry::Wrote(document) => write!(f, "writes {document}"),
            Entry::Report(from, bits) => write!(f, "gets the report {bits:#06x} from n{}", from.0),
            Entry::Text(text) => f.write_str(text),
            Entry::OfNode(id, entry) => write!(f, "n{} {entry}", id.0),
        }
    }
}

impl fmt::Display for Arrival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Datagram { from, sender, key_id, counter, content, forgery, bytes, .. } = &*self.datagram;
        write!(
            f,
            "from n{} ({:?}, boot {}, key {key_id}, counter {counter}): ",
            from.0, self.sender_kind, sender.boot.0
        )?;
        match (forgery, content) {
            (Some(how), _) => write!(f, "forgery of {} bytes, {how}", bytes.len())?,
            (None, Content::Malformed(_)) => {
                write!(f, "{content}, kind {}, {} bytes", self.datagram.kind, bytes.len())?;
            }
            (None, _) => write!(f, "{content}")?,
        }
        match self.result {
            Some(Err(error)) => write!(f, " -> refused: {error:?}"),
            Some(Ok(receipt)) if !receipt.is_fresh => write!(f, " -> not fresh"),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(Message { term, document, body }) => {
                write!(f, "term {}, {}, {body:?}", term.0, name(*document))
            }
            Self::Request(request) => {
                let Declaration { is_exclusive, leads, value_max, known, highest_counter, .. } =
                    Declaration::parse(request);
                let leases = if is_exclusive { "exclusive" } else { "plain" };
                let role = if leads { ", leads" } else { "" };
                write!(
                    f,
                    "handshake request, origin {:x}, {leases}, room for {value_max} bytes{role}",
                    request.members_digest
                )?;
                write!(f, ", knows boot {} up to counter {highest_counter}", known.boot.0)
            }
            Self::Reply(reply) => {
                write!(f, "handshake reply, origin {:x}, ", reply.members_digest)?;
                write!(f, "knows boot {} and a vote in term {}", reply.known.boot.0, reply.voted_term)
            }
            Self::Document(document) => write!(f, "{document}"),
            Self::Malformed(flaw) => write!(f, "malformed content ({flaw:?})"),
        }
    }
}

impl fmt::Display for PlainDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const MEMBERS_SHOWN: usize = 6;
        write!(f, "{}, origin {:x}, value of {} bytes", name(self.version), self.origin, self.value.len())?;
        if self.members.len() > MEMBERS_SHOWN {
            return write!(f, ", {} members", self.members.len());
        }
        self.members.iter().try_for_each(|member| write!(f, ", n{} {:?}", member.id.0, member.kind))
    }
}

fn name(version: DocumentVersion) -> String {
    format!("document {}.{}", version.term.0, version.number)
}
