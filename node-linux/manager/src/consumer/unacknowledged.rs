//! Messages that are read and not stored, and which of them must wait for which.

use std::collections::{HashSet, VecDeque};

use symphony_model::run::{RunBatch, RunMessage};
use symphony_protocols::broker::Delivery;
use tokio::time::Instant;

use super::entry::Entry;

/// Largest message about a run that shares a request, in bytes. Larger ones list many items, and take a while each.
const SHARED_RUN_SIZE_MAX: usize = 2048;

/// Messages in the order of the queue.
#[derive(Default)]
pub(super) struct Unacknowledged {
    pub(super) parts: VecDeque<Part>,
    /// When a message was last given up only because others had waited too long.
    pub(super) unblocked: Option<Instant>,
}

/// The messages of one request.
pub(super) struct Part {
    pub(super) messages: Messages,
    /// Whether that request has failed.
    pub(super) has_failed: bool,
}

pub(super) enum Messages {
    /// At least one.
    Items(Vec<Entry>),
    Run(Box<Entry<RunMessage>>),
}

/// What the messages that are not stored are about. A message waits for an earlier one with the same item or message
/// id. A message about a run waits for all earlier ones of its site, and all later ones of its site wait for it.
#[derive(Default)]
pub(super) struct Blockers {
    items: HashSet<String>,
    message_ids: HashSet<String>,
    sites: HashSet<String>,
    sites_of_runs: HashSet<String>,
}

impl Unacknowledged {
    /// Appends a batch, unless it is empty.
    pub(super) fn push_items(&mut self, items: Vec<Entry>) {
        self.parts.extend((!items.is_empty()).then(|| Part::new(Messages::Items(items))));
    }

    pub(super) fn push_run(&mut self, run: Entry<RunMessage>) {
        self.parts.push_back(Part::new(Messages::Run(Box::new(run))));
    }

    pub(super) fn len(&self) -> usize {
        self.parts.iter().map(Part::len).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Returns when the oldest message arrived.
    pub(super) fn since(&self) -> Option<Instant> {
        self.parts.front().and_then(Part::arrived)
    }

    /// Returns whether one of these messages would have to wait for `part`.
    pub(super) fn waits_for(&self, part: &Part) -> bool {
        let mut blockers = Blockers::default();
        blockers.add(part);
        self.parts.iter().any(|later| match &later.messages {
            Messages::Items(items) => items.iter().any(|item| blockers.block_item(item)),
            Messages::Run(run) => blockers.block_run(run),
        })
    }

    pub(super) fn into_deliveries(self) -> Vec<Delivery> {
        self.parts.into_iter().flat_map(Part::into_deliveries).collect()
    }

    /// Returns copies of the first messages, if they are about runs and several can share a request.
    pub(super) fn leading_runs(&self, blockers: &Blockers) -> Option<RunBatch> {
        let shareable = |part: &Part| {
            let Part { messages: Messages::Run(run), has_failed: false } = part else { return None };
            let is_small = run.delivery.message.body.len() <= SHARED_RUN_SIZE_MAX;
            (is_small && !blockers.block_run(run)).then(|| run.content.clone())
        };
        let messages: Vec<_> = self.parts.iter().take(RunBatch::MESSAGES_MAX).map_while(shareable).collect();
        (messages.len() > 1).then_some(RunBatch { messages })
    }

    /// Takes the next request, and returns whether it must wait. A part in which only some items must wait is divided.
    pub(super) fn pop(&mut self, blockers: &Blockers) -> Option<(Part, bool)> {
        let mut part = self.parts.pop_front()?;
        let must_wait = match &mut part.messages {
            Messages::Run(run) => blockers.block_run(run),
            Messages::Items(items) => {
                let must_wait = items.first().is_some_and(|item| blockers.block_item(item));
                if let Some(end) = items.iter().position(|item| blockers.block_item(item) != must_wait) {
                    self.parts.push_front(Part::new(Messages::Items(items.split_off(end))));
                }
                must_wait
            }
        };
        Some((part, must_wait))
    }
}

impl Part {
    pub(super) fn new(messages: Messages) -> Self {
        Self { messages, has_failed: false }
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
                self.items.extend(items.iter().map(|item| item.content.id.clone()));
                self.message_ids.extend(items.iter().map(|item| item.message_id().to_owned()));
                self.sites.extend(items.iter().map(|item| item.content.site.clone()));
            }
            Messages::Run(run) => {
                self.sites.insert(run.content.site.clone());
                self.sites_of_runs.insert(run.content.site.clone());
            }
        }
    }

    fn block_item(&self, item: &Entry) -> bool {
        self.items.contains(&item.content.id)
            || self.message_ids.contains(item.message_id())
            || self.sites_of_runs.contains(&item.content.site)
    }

    fn block_run(&self, run: &Entry<RunMessage>) -> bool {
        self.sites.contains(&run.content.site)
    }
}
