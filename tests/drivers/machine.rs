//! What the works drive: an output for each node, and one set-point.
//!
//! A hardware timer keeps each output on. It runs on when the work fails, is dropped, or loses its power. Two rules
//! hold at every moment, also on a busy machine:
//!
//! - Two outputs are never on at once.
//! - No work starts with a set-point that is older than the latest acknowledged one.

use std::{mem, time::Duration};

/// A document with a value of this size is longer than all other datagrams.
const LONG_VALUE_SIZE: usize = 64;

#[derive(Default)]
pub(super) struct Machine {
    /// The output that was on last.
    pub(super) output: Option<Output>,
    /// The sum of the times in which earlier outputs were on.
    earlier_output_time: Duration,
    /// The node whose self-test fails at present, although its work would not.
    pub(super) glitching: Option<u16>,
    /// How often a work has started.
    pub(super) starts: usize,
    pub(super) has_long_value: bool,
    pub(super) wants_write: bool,
    pub(super) wants_write_at_next_start: bool,
    /// The first rule that was broken. A panic would not do, because the driver for tokio catches it.
    pub(super) failure: Option<String>,
    /// What has happened and when, for the report of a failure.
    pub(super) journal: Vec<(Duration, String)>,
    /// Set-points count up from 1, so that the lower one is the older one.
    pub(super) latest_set_point: u32,
    pub(super) acknowledged: u32,
}

/// A time in which the output of a node is on without a break.
#[derive(Clone, Copy)]
pub(super) struct Output {
    pub(super) node: u16,
    pub(super) since: Duration,
    pub(super) until: Duration,
}

impl Machine {
    pub(super) fn output_at(&self, now: Duration) -> Option<Output> {
        self.output.filter(|output| now < output.until)
    }

    /// Returns for how long any output has been on so far.
    pub(super) fn output_time(&self, now: Duration) -> Duration {
        let latest = self.output.map(|output| output.until.min(now).saturating_sub(output.since));
        self.earlier_output_time + latest.unwrap_or_default()
    }

    /// Records that a work starts with this shared value.
    pub(super) fn start_work(&mut self, now: Duration, node: u16, value: &[u8]) {
        let set_point = value.first_chunk().copied().map_or(0, u32::from_le_bytes);
        self.journal.push((now, format!("  node {node} starts its work with set-point {set_point}")));
        if set_point < self.acknowledged {
            self.fail(format!("node {node} has set-point {set_point}, but {} was acknowledged", self.acknowledged));
        }

        self.starts += 1;
        self.wants_write |= mem::take(&mut self.wants_write_at_next_start);
    }

    pub(super) fn load_timer(&mut self, now: Duration, node: u16, until: Duration) {
        let running = self.output_at(now);
        if let Some(other) = running.filter(|output| output.node != node) {
            self.fail(format!("two outputs: nodes {} and {node}, for {:?}", other.node, other.until - now));
        }
        if running.is_none() {
            self.earlier_output_time = self.output_time(now);
        }
        self.output = Some(Output { node, since: running.map_or(now, |output| output.since), until });
    }

    pub(super) fn switch_off(&mut self, now: Duration, node: u16) {
        self.journal.push((now, format!("  node {node} ends its work in order")));
        if let Some(output) = self.output.as_mut().filter(|output| output.node == node) {
            output.until = output.until.min(now);
        }
    }

    /// Returns a new set-point, if the story wants one written.
    pub(super) fn next_set_point(&mut self) -> Option<u32> {
        self.wants_write.then(|| {
            self.latest_set_point += 1;
            self.latest_set_point
        })
    }

    /// Returns the shared value for a set-point.
    pub(super) fn value(&self, set_point: u32) -> Vec<u8> {
        let mut value = set_point.to_le_bytes().to_vec();
        if self.has_long_value {
            value.resize(LONG_VALUE_SIZE, 0);
        }
        value
    }

    pub(super) fn acknowledge(&mut self, now: Duration, set_point: u32) {
        self.journal.push((now, format!("  set-point {set_point} is acknowledged")));
        self.acknowledged = self.acknowledged.max(set_point);
        self.wants_write = false;
    }

    pub(super) fn fail(&mut self, failure: String) {
        self.failure.get_or_insert(failure);
    }
}
