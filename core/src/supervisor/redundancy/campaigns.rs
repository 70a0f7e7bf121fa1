//! Notices elections that never lead to a lease, as with saves that take longer than the election timeout.
//!
//! All members answer and all saves succeed, so no other alarm shows that.

use super::GRACE;
use crate::{Instant, Node, Term};

/// The campaigns that must have failed. Split votes cost one or two.
const FAILURES_MIN: u32 = 5;

/// The ticks for which another node must lead to count as a success. One without a quorum steps down within two.
const LEADERSHIP_MIN: u16 = 3;

#[derive(Debug, Default)]
pub(super) struct Campaigns {
    /// [`crate::Stats::elections`] at the latest tick.
    total: u32,
    /// The campaigns since the latest success, and the ticks since the first of them.
    failures: u32,
    failing_for: u16,
    had_lease: bool,
    term: Term,
    /// The ticks for which that term has had a leader.
    led_for: u16,
}

impl Campaigns {
    /// Records a lease, which may end before the next tick.
    pub(super) fn note_lease<const P: usize, const V: usize>(&mut self, node: &Node<P, V>, now: Instant) {
        self.had_lease = self.had_lease || node.lease(now).is_some();
    }

    pub(super) fn tick<const P: usize, const V: usize>(&mut self, node: &Node<P, V>) {
        let is_same_term = core::mem::replace(&mut self.term, node.term()) == node.term();
        self.led_for = if is_same_term && node.leader().is_some() { self.led_for.saturating_add(1) } else { 0 };

        let total = node.stats().elections;
        self.failures += total.saturating_sub(core::mem::replace(&mut self.total, total));
        if core::mem::take(&mut self.had_lease) || self.led_for >= LEADERSHIP_MIN {
            self.failures = 0;
        }
        self.failing_for = if self.failures > 0 { self.failing_for.saturating_add(1) } else { 0 };
    }

    pub(super) const fn are_failing(&self) -> bool {
        self.failures >= FAILURES_MIN && self.failing_for > GRACE
    }
}
