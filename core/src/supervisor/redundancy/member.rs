//! What the checks know about one other member.

use super::{GRACE, report::Report, restarts::Restarts};
use crate::{Boot, KnownPeer, NodeId, node::Proof};

/// The ticks between two probes of a member that owes an answer. Ten must fail for an alarm, so that a network that
/// loses a tenth of its datagrams raises none.
const RETRY_INTERVAL: u16 = 2;

#[derive(Clone, Copy, Debug)]
pub(super) struct Checked {
    pub(super) id: NodeId,
    pub(super) report: Report,
    pub(super) restarts: Restarts,
    boot: Boot,
    /// The ticks since the report has arrived.
    report_age: u16,
    /// The ticks since the first probe without an answer, including its own; zero if there is none.
    unanswered_for: u16,
}

impl Checked {
    pub(super) fn new(peer: &KnownPeer) -> Self {
        Self {
            id: peer.id,
            report: Report::NONE,
            restarts: Restarts::default(),
            boot: peer.incarnation.boot,
            report_age: 0,
            unanswered_for: 0,
        }
    }

    pub(super) const fn heard(&mut self, proof: Proof) {
        match proof {
            Proof::RoundTrip => self.forget_probes(),
            Proof::Report(bits) => {
                self.report = Report(bits);
                self.report_age = 0;
            }
            // The link may work in this direction only.
            Proof::Nothing => {}
        }
    }

    /// Lets a tick pass. `boot` is that of the member's known incarnation.
    pub(super) fn tick(&mut self, boot: Boot) {
        let earlier = core::mem::replace(&mut self.boot, boot);
        // Zero stands for a member that this node has never met.
        let has_restarted = earlier != boot && earlier != Boot(0);
        self.restarts.tick(has_restarted);

        self.report_age = self.report_age.saturating_add(1);
        if has_restarted || self.report_age > GRACE {
            self.report = Report::NONE;
        }
    }

    /// Returns whether the member gets a probe in this tick, and counts the ticks without an answer.
    pub(super) const fn is_probe_due(&mut self, is_its_turn: bool, has_leader: bool) -> bool {
        if self.is_unreachable() {
            return is_its_turn;
        }
        // Without a leader, the election itself shows who is silent.
        if !has_leader || self.unanswered_for == 0 && !is_its_turn {
            return false;
        }

        let is_due = self.unanswered_for.is_multiple_of(RETRY_INTERVAL);
        self.unanswered_for += 1;
        is_due
    }

    pub(super) const fn forget_probes(&mut self) {
        self.unanswered_for = 0;
    }

    pub(super) const fn is_unreachable(&self) -> bool {
        self.unanswered_for > GRACE
    }
}
