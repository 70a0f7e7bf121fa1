//! Clocks in use: what a program reads, and clocks that are changed.

use symphony_raft::Instant;

use crate::{clock::Clock, world::World};

/// How many election timeouts a program may be paused or wait for its disk. A clock that goes back by more is noticed
/// even then.
const UNNOTICED_TIMEOUTS_MAX: u64 = 12;

impl World {
    /// Returns what a machine's clock shows.
    #[must_use]
    pub fn local(&self, machine: usize) -> Instant {
        self.machines[machine].clock.local(self.now_us)
    }

    /// Changes a machine's clock. Leases are not checked from then on, unless the clock goes back so far that the node
    /// must notice. Timers that run already end at the same true time as before.
    pub fn disturb_clock(&mut self, machine: usize, disturb: impl FnOnce(&mut Clock, u64)) {
        let before = self.local(machine);
        disturb(&mut self.machines[machine].clock, self.now_us);
        let back_us = (before - self.local(machine)).as_micros();
        self.trace.record(self.now_us, machine, "clock", &[], || format!("goes back by {back_us} us"));
        if back_us <= self.plan.timeout_us * UNNOTICED_TIMEOUTS_MAX {
            self.checker.stop_checking_leases();
        }
    }

    /// Returns whether the clock has gone back by more than a heartbeat interval since the program read it last.
    pub(super) fn clock_went_back(&self, machine: usize) -> bool {
        self.is_step_back(machine, self.local(machine))
    }

    fn is_step_back(&self, machine: usize, now: Instant) -> bool {
        self.machines[machine].latest - now > self.plan.timings[self.member_index(machine)].heartbeat_interval
    }

    /// Returns what the clock shows to the program, and records the latest time that it has shown. A node whose clock
    /// has gone back starts over, and must raise an alarm.
    pub(super) fn read_clock(&mut self, machine: usize) -> Instant {
        let local = self.local(machine);
        if self.is_step_back(machine, local) {
            self.machines[machine].latest = local;
            self.machines[machine].clock_went_back = !self.has_retired(machine);
        }
        self.machines[machine].latest = self.machines[machine].latest.max(local);
        local
    }

    /// Runs until every clock has wrapped that does so in this run.
    pub(super) fn run_until_clocks_have_wrapped(&mut self) {
        if self.plan.clocks_wrap {
            // The slowest clock counts a tenth less.
            let end_us = self.plan.before_wrap_us() * 10 / 9;
            self.run(end_us.saturating_sub(self.now_us));
        }
    }
}
