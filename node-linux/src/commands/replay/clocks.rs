//! Corrects the wall clocks of the nodes, which may differ by more than an election takes.

use std::collections::{BTreeMap, BTreeSet};

use symphony_raft::{Body, Instant, Message, record::Input};

use super::Track;

/// Moves the tracks of nodes whose clocks are behind, so that messages arrive after they were sent.
pub(super) fn align(tracks: &mut [Track]) {
    // A time in a message may also be from an earlier run of its sender, on another clock.
    let sent = tracks
        .iter()
        .flat_map(|track| track.steps.iter().filter_map(|step| Some((track.node, sent_at(&step.sent?.1?)?))));
    let sent: BTreeSet<_> = sent.collect();
    let mut starts: BTreeMap<_, _> = tracks.iter().map(|track| (track.node, track.started_us)).collect();
    // In each round, a correction reaches at least one more node.
    for _ in 0..starts.len() {
        for track in &mut *tracks {
            for step in &track.steps {
                if let Input::Message(from, message) = &step.input
                    && let Some(at) = sent_at(message).filter(|at| sent.contains(&(from.0, *at)))
                    && let Some(start) = starts.get(&from.0)
                {
                    let arrival_us = start.saturating_add(at.as_micros()).saturating_add(1);
                    track.started_us = track.started_us.max(arrival_us.saturating_sub(step.at.as_micros()));
                }
            }
            starts.insert(track.node, track.started_us);
        }
    }
}

/// Returns the time on the sender's clock, for the messages that have it.
fn sent_at(message: &Message) -> Option<Instant> {
    match message.body {
        Body::Heartbeat { sent, .. }
        | Body::HeartbeatReply { sent, .. }
        | Body::RequestPreVoteReply { sent, .. }
        | Body::RequestVoteReply { sent, .. } => Some(sent),
        _ => None,
    }
}
