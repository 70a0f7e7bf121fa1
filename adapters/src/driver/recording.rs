//! Keeps the latest inputs of a node in memory: see [`symphony_raft::record`].

use std::{collections::VecDeque, sync::Arc};

use symphony_raft::{Instant, Node, Reason};

use super::{PEERS_MAX, VALUE_MAX};

/// The size at which the next part begins, in bytes.
const PART_SIZE: usize = 32 * 1024;
/// How many of the latest parts are kept.
const RECENT_MAX: usize = 24;
/// How many older parts are kept because the node changed its role in them. An operator may come hours after a
/// failover.
const EVENTFUL_MAX: usize = 8;

/// The finished parts of a recording. Each can be replayed on its own.
#[derive(Debug)]
pub(super) struct Parts {
    eventful: VecDeque<Arc<[u8]>>,
    /// Each part, and whether the node changed its role in it.
    recent: VecDeque<(Arc<[u8]>, bool)>,
    /// The latest change of role when the present part began.
    change: (Instant, Reason),
}

impl Parts {
    pub(super) fn begin(node: &mut Node<PEERS_MAX, VALUE_MAX>) -> Self {
        node.begin_recording();
        Self { eventful: VecDeque::new(), recent: VecDeque::new(), change: node.stats().change }
    }

    /// Begins the next part if the present one is full.
    pub(super) fn rotate(&mut self, node: &mut Node<PEERS_MAX, VALUE_MAX>) {
        if node.recording().len() >= PART_SIZE {
            let is_eventful = std::mem::replace(&mut self.change, node.stats().change) != self.change;
            self.push(node.begin_recording().into(), is_eventful);
        }
    }

    /// Returns the finished parts and the present one, the oldest first. Only the present one is copied.
    pub(super) fn with(&self, present: &[u8]) -> Vec<Arc<[u8]>> {
        let finished = self.eventful.iter().chain(self.recent.iter().map(|(part, _)| part));
        finished.cloned().chain([present.into()]).collect()
    }

    fn push(&mut self, part: Arc<[u8]>, is_eventful: bool) {
        self.recent.push_back((part, is_eventful));
        if self.recent.len() > RECENT_MAX
            && let Some((oldest, true)) = self.recent.pop_front()
        {
            self.eventful.push_back(oldest);
        }
        if self.eventful.len() > EVENTFUL_MAX {
            self.eventful.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_parts_and_the_latest_elections_are_kept() {
        let change = (Instant::MIN, Reason::Started);
        let mut parts = Parts { eventful: VecDeque::new(), recent: VecDeque::new(), change };
        for number in 0..200 {
            parts.push([number].into(), number < 10);
        }
        assert_eq!(parts.with(&[200]).concat(), (2..10).chain(176..=200).collect::<Vec<u8>>());
    }
}
