//! Describes the steps of a replay, and chooses those that matter.

use std::collections::BTreeSet;

use symphony_raft::{Body, Command, Event, MemberChange, Message, Reason, Verdict, record::Input};

use super::Step;

/// Returns the indices of the steps that are not routine. The last heartbeat before a silence is among them.
pub(super) fn notable(steps: &[Step]) -> BTreeSet<usize> {
    let is_routine = |message: Message| matches!(message.body, Body::Heartbeat { .. } | Body::HeartbeatReply { .. });
    let mut notable = BTreeSet::new();
    let mut last_heartbeat = None;
    let mut is_saving = false;
    for (index, step) in steps.iter().enumerate() {
        let is_notable = match step.input {
            Input::Message(_, message) if is_routine(message) => {
                last_heartbeat = Some(index);
                false
            }
            Input::PollMessage => step.sent.is_some_and(|(_, message)| !message.is_some_and(is_routine)),
            Input::PollSave => !std::mem::replace(&mut is_saving, true),
            // A save is notable only if the node has asked for it. A leader also writes its state just to test its disk.
            Input::Saved(_) => std::mem::take(&mut is_saving),
            Input::PollEvent => !matches!(step.event, Some(Event::LeaderChanged { .. })),
            Input::Timers | Input::Handshake | Input::PeersWithRoom(_) => false,
            _ => true,
        };
        if is_notable || step.reason.is_some() {
            notable.insert(index);
        }
        if matches!(step.reason, Some(Reason::LeaderSilent { .. } | Reason::QuorumLost)) {
            notable.extend(last_heartbeat);
        }
    }
    notable
}

/// Describes a step; none for a poll without a result.
pub(super) fn describe(step: &Step) -> Option<String> {
    Some(match &step.input {
        Input::Timers => "checks its timers".to_owned(),
        Input::PollEvent => event(step.event?),
        Input::PollSave => "must save its state".to_owned(),
        Input::Saved(_) => "has saved its state".to_owned(),
        Input::PollMessage => match step.sent? {
            (to, Some(sent)) => format!("to node {}: {}", to.0, message(&sent, step)),
            (to, None) => format!("to node {}: members and value", to.0),
        },
        Input::Message(from, received) => format!("from node {}: {}", from.0, message(received, step)),
        Input::Document(from, document) => {
            format!("from node {}: members and value, version {}", from.0, document.version().number)
        }
        Input::Handshake => "gets a reply to a handshake".to_owned(),
        Input::Incarnation(peer, run) => format!("meets node {} after its start number {}", peer.0, run.boot.0),
        Input::Command(Command::Transfer(Some(to))) => format!("is told to hand over to node {}", to.0),
        Input::Command(Command::Transfer(None)) => "is told to hand over".to_owned(),
        Input::Command(Command::Pause) => "is told not to lead".to_owned(),
        Input::Command(Command::Resume) => "is allowed to lead".to_owned(),
        Input::Command(Command::RaiseTerm(term)) => format!("is told to enter term {}", term.0),
        Input::Change(Some(MemberChange::Set(member)), _) => format!("is told to add or change node {}", member.id.0),
        Input::Change(Some(MemberChange::Remove(id)), _) => format!("is told to remove node {}", id.0),
        Input::Change(None, _) => "is told to set the value".to_owned(),
        Input::PeersWithRoom(_) => return None,
        Input::SkipBoots => "skips start numbers, so that copies of its state count as old".to_owned(),
        Input::CountBoot => "counts another start".to_owned(),
        Input::Retire => "learns that its state is not the latest".to_owned(),
        Input::SnapshotResumed => "learns that its machine has resumed from a snapshot".to_owned(),
        Input::ClockWentBack => "reads its clock".to_owned(),
        other => format!("{other:?}"),
    })
}

fn message(message: &Message, step: &Step) -> String {
    let body = match message.body {
        Body::Heartbeat { .. } => "heartbeat".to_owned(),
        Body::HeartbeatReply { promise, .. } => format!("heartbeat reply, promises {} ms", promise.as_millis()),
        Body::RequestPreVote { .. } => "request for a pre-vote".to_owned(),
        Body::RequestVote { .. } => "request for a vote".to_owned(),
        Body::RequestPreVoteReply { verdict, .. } => format!("pre-vote {}", describe_verdict(verdict)),
        Body::RequestVoteReply { verdict, .. } => format!("vote {}", describe_verdict(verdict)),
        Body::TimeoutNow { .. } => "request to take over".to_owned(),
        Body::CompareDocuments => "request to compare members".to_owned(),
    };
    if message.term == step.term { body } else { format!("{body} (term {})", message.term.0) }
}

fn describe_verdict(verdict: Verdict) -> String {
    if verdict == Verdict::Granted { verdict.to_string() } else { format!("refused, {verdict}") }
}

fn event(event: Event) -> String {
    match event {
        Event::LeaderChanged { leader: Some(leader), .. } => format!("reports that node {} leads", leader.0),
        Event::LeaderChanged { leader: None, .. } => "reports that it knows no leader".to_owned(),
        Event::LeaseAcquired => "has the lease".to_owned(),
        Event::LeaseLost => "has lost the lease".to_owned(),
        Event::DocumentChanged { version } => format!("has version {} of members and value", version.number),
        Event::Committed { version } => format!("knows that version {} is committed", version.number),
        other => format!("{other:?}"),
    }
}
