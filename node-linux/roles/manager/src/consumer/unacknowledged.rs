//! The messages that were read from the queue and are not stored yet, and which of them must wait for which.

use std::collections::{HashSet, VecDeque};

use symphony_adapters::broker::Delivery;
use symphony_model::run::{RunBatch, RunMessage};
use tokio::time::Instant;

use super::entry::Entry;

/// Largest message about a run that shares a request, in bytes. Larger ones list many items, and take a while each.
const SHARED_RUN_SIZE_MAX: usize = 2048;

/// The messages that wait for their upload, in the order of the queue.
#[derive(Default)]
pub(super) struct Unacknowledged {
    pub(super) parts: VecDeque<Part>,
    /// When a message was last given up only because others had waited too long.
    pub(super) last_unblocked_at: Option<Instant>,
}

/// The messages of one request.
pub(super) struct Part {
    pub(super) messages: Messages,
    /// Whether that request has failed.
    pub(super) has_failed: bool,
}

pub(super) enum Messages {
    /// A batch of at least one item.
    Items(Vec<Entry>),
    Run(Box<Entry<RunMessage>>),
}

/// The next part of a pass.
pub(super) enum NextPart {
    /// It may be uploaded.
    Free(Part),
    /// It must wait for an earlier message that is not stored.
    Blocked(Part),
}

/// The ids and sites of earlier messages that are not stored. They decide which later messages must wait:
///
/// - An item waits for an earlier message with the same item id or message id, and for an earlier run of its site.
/// - A message about a run waits for all earlier messages of its site.
#[derive(Default)]
pub(super) struct Blockers {
    item_ids: HashSet<String>,
    message_ids: HashSet<String>,
    /// The sites of both items and runs.
    sites: HashSet<String>,
    sites_of_runs: HashSet<String>,
}

impl Unacknowledged {
    /// Appends a batch, unless it is empty.
    pub(super) fn push_items(&mut self, items: Vec<Entry>) {
        if !items.is_empty() {
            self.parts.push_back(Part::new(Messages::Items(items)));
        }
    }

    pub(super) fn push_run(&mut self, run: Entry<RunMessage>) {
        self.parts.push_back(Part::new(Messages::Run(Box::new(run))));
    }

    /// Returns the number of messages.
    pub(super) fn len(&self) -> usize {
        self.parts.iter().map(Part::len).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Returns when the oldest message arrived.
    pub(super) fn oldest_arrival(&self) -> Option<Instant> {
        self.parts.front().and_then(Part::arrived)
    }

    /// Returns whether one of these messages would have to wait for `part`.
    pub(super) fn any_waits_for(&self, part: &Part) -> bool {
        let mut blockers = Blockers::default();
        blockers.add(part);
        self.parts.iter().any(|later| match &later.messages {
            Messages::Items(items) => items.iter().any(|item| blockers.blocks_item(item)),
            Messages::Run(run) => blockers.blocks_run(run),
        })
    }

    pub(super) fn into_deliveries(self) -> Vec<Delivery> {
        self.parts.into_iter().flat_map(Part::into_deliveries).collect()
    }

    /// Returns copies of the first messages, if they are about runs and several can share a request.
    pub(super) fn first_runs(&self, blockers: &Blockers) -> Option<RunBatch> {
        let shareable = |part: &Part| {
            let Part { messages: Messages::Run(run), has_failed: false } = part else { return None };
            let is_small = run.delivery.message.body.len() <= SHARED_RUN_SIZE_MAX;
            (is_small && !blockers.blocks_run(run)).then(|| run.content.clone())
        };

        let messages: Vec<_> = self.parts.iter().take(RunBatch::MESSAGES_MAX).map_while(shareable).collect();
        (messages.len() > 1).then_some(RunBatch { messages })
    }

    /// Takes the first part. If only some of its items must wait, takes only the first items that are all free or all blocked.
    pub(super) fn pop(&mut self, blockers: &Blockers) -> Option<NextPart> {
        let mut part = self.parts.pop_front()?;
        let is_blocked = match &mut part.messages {
            Messages::Run(run) => blockers.blocks_run(run),
            Messages::Items(items) => {
                let is_first_blocked = items.first().is_some_and(|item| blockers.blocks_item(item));
                if let Some(end) = items.iter().position(|item| blockers.blocks_item(item) != is_first_blocked) {
                    let rest = items.split_off(end);
                    self.parts.push_front(Part::new(Messages::Items(rest)));
                }
                is_first_blocked
            }
        };
        Some(if is_blocked { NextPart::Blocked(part) } else { NextPart::Free(part) })
    }
}

impl Part {
    pub(super) fn new(messages: Messages) -> Self {
        Self { messages, has_failed: false }
    }

    pub(super) fn failed(messages: Messages) -> Self {
        Self { messages, has_failed: true }
    }

    pub(super) fn len(&self) -> usize {
        match &self.messages {
            Messages::Items(items) => items.len(),
            Messages::Run(_) => 1,
        }
    }

    pub(super) fn into_deliveries(self) -> Vec<Delivery> {
        match self.messages {
            Messages::Items(items) => items.into_iter().map(|entry| entry.delivery).collect(),
            Messages::Run(run) => vec![run.delivery],
        }
    }

    /// Returns when the first message arrived.
    pub(super) fn arrived(&self) -> Option<Instant> {
        match &self.messages {
            Messages::Items(items) => items.first().map(|item| item.arrived),
            Messages::Run(run) => Some(run.arrived),
        }
    }
}

impl Blockers {
    pub(super) fn add(&mut self, part: &Part) {
        match &part.messages {
            Messages::Items(items) => {
                self.item_ids.extend(items.iter().map(|item| item.content.id.clone()));
                self.message_ids.extend(items.iter().map(|item| item.message_id().to_owned()));
                self.sites.extend(items.iter().map(|item| item.content.site.clone()));
            }
            Messages::Run(run) => {
                self.sites.insert(run.content.site.clone());
                self.sites_of_runs.insert(run.content.site.clone());
            }
        }
    }

    fn blocks_item(&self, item: &Entry) -> bool {
        self.item_ids.contains(&item.content.id)
            || self.message_ids.contains(item.message_id())
            || self.sites_of_runs.contains(&item.content.site)
    }

    fn blocks_run(&self, run: &Entry<RunMessage>) -> bool {
        self.sites.contains(&run.content.site)
    }
}
