//! Prints the decrypted content of a datagram.

use symphony_adapters::store::{PEERS_MAX, VALUE_MAX};
use symphony_raft::{
    Body, Document, DocumentVersion, Incarnation, Instant, Member, Message, Verdict,
    secure::{Content, Handshake, Kind},
};

use super::line;

pub(super) fn describe(text: &mut String, kind: Kind, content: &Content<'_>) {
    match content {
        Content::Message(message) => describe_message(text, message),
        Content::Handshake(handshake) => describe_handshake(text, kind, handshake),
        Content::Document(bytes) => match postcard::from_bytes(bytes) {
            Ok(document) => describe_document(text, &document),
            Err(error) => line(text, "document", format_args!("unreadable: {error}")),
        },
    }
}

fn describe_document(text: &mut String, document: &Document<PEERS_MAX, VALUE_MAX>) {
    describe_version(text, document.version());
    for Member { id, kind, priority } in document.members() {
        line(text, "member", format_args!("{} ({kind:?}, priority {priority})", id.0));
    }
    line(text, "value", format_args!("{} bytes", document.value().len()));
}

fn describe_version(text: &mut String, DocumentVersion { term, number }: DocumentVersion) {
    line(text, "document", format_args!("number {number} of term {}", term.0));
}

fn describe_message(text: &mut String, Message { term, document, body }: &Message) {
    line(text, "term", term.0);
    describe_version(text, *document);
    let name = match body {
        Body::Heartbeat { .. } => "Heartbeat",
        Body::HeartbeatReply { .. } => "HeartbeatReply",
        Body::RequestPreVote { .. } => "RequestPreVote",
        Body::RequestPreVoteReply { .. } => "RequestPreVoteReply",
        Body::RequestVote { .. } => "RequestVote",
        Body::RequestVoteReply { .. } => "RequestVoteReply",
        Body::TimeoutNow { .. } => "TimeoutNow",
        Body::CompareDocuments => "CompareDocuments",
    };
    line(text, "message", name);
    match *body {
        Body::Heartbeat { sent, echo } => {
            time(text, "sent", Some(sent));
            time(text, "echo", echo);
        }
        Body::HeartbeatReply { echo, sent, promise, available } => {
            time(text, "sent", Some(sent));
            time(text, "echo", echo);
            line(text, "promise", format_args!("{} ms", promise.as_millis()));
            line(text, "available", available);
        }
        Body::RequestPreVote { round } => time(text, "round", Some(round)),
        Body::RequestPreVoteReply { round, verdict, sent } => {
            describe_verdict(text, verdict);
            time(text, "round", Some(round));
            time(text, "sent", Some(sent));
        }
        Body::RequestVote { released_term } => match released_term {
            Some(term) => line(text, "released term", term.0),
            None => line(text, "released term", "none"),
        },
        Body::RequestVoteReply { verdict, sent } => {
            describe_verdict(text, verdict);
            time(text, "sent", Some(sent));
        }
        Body::TimeoutNow { echo } => time(text, "echo", echo),
        Body::CompareDocuments => {}
    }
}

/// Prints a time on the clock of one of the nodes.
fn time(text: &mut String, name: &str, time: Option<Instant>) {
    match time {
        Some(time) => line(text, name, format_args!("{} µs", time.as_micros())),
        None => line(text, name, "none"),
    }
}

fn describe_verdict(text: &mut String, verdict: Verdict) {
    match verdict {
        Verdict::Granted => line(text, "verdict", "granted"),
        refusal => line(text, "verdict", format_args!("refused: {refusal}")),
    }
}

fn describe_handshake(text: &mut String, kind: Kind, handshake: &Handshake) {
    let Handshake { wants_reply, members_digest, known, voted_term } = handshake;
    line(text, "wants reply", wants_reply);
    line(text, "members digest", format_args!("{members_digest:08x}"));
    match known {
        Incarnation { session, .. } if session.0 == 0 => line(text, "knows receiver", "no"),
        Incarnation { salt, boot, session } => line(
            text,
            "knows receiver",
            format_args!("salt {}, boot {}, session {:08x}", hex::encode(salt), boot.0, session.0),
        ),
    }
    if kind == Kind::HandshakeRequest {
        // A request tells no vote. It uses the field for the bits that docs/protocol.md lists.
        line(text, "got its vote in", "term 0");
        line(text, "request bits", format_args!("{voted_term:016x}"));
    } else {
        line(text, "got its vote in", format_args!("term {voted_term}"));
    }
}
