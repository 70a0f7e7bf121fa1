//! Simulates saving the persistent state. A save takes time, and can fail or end in a crash.

use crate::{
    disk::SaveOutcome,
    machine::Save,
    plan::State,
    world::{Action, World},
};

impl World {
    /// Sets the shortest and the longest time that a machine's saves take in healthy times.
    pub fn set_save_time(&mut self, machine: usize, save_us: (u64, u64)) {
        self.machines[machine].save_us = save_us;
    }

    /// Saves a state as soon as the disk is free. Ignores a state that is already being written, because the node
    /// repeats its request until the save is acknowledged.
    pub(super) fn save(&mut self, machine: usize, state: State) {
        match &self.machines[machine].saving {
            Some(save) if save.state == state => {}
            Some(_) => self.machines[machine].save_next = Some(state),
            None => self.begin_save(machine, state),
        }
    }

    fn begin_save(&mut self, machine: usize, state: State) {
        let usual = if self.stormy { self.draw_outcome() } else { SaveOutcome::Done };
        let failed = SaveOutcome::SyncFailed { written: false };
        let outcome = self.machines[machine].next_outcome.take().unwrap_or(usual);
        let outcome = if self.machines[machine].disk_dead { failed } else { outcome };
        let (low, high) = if self.stormy { self.plan.save_bad_us } else { self.machines[machine].save_us };
        let ends_us = self.now_us + self.rng.range(low, high);
        self.trace.record(self.now_us, machine, "saves", &[], || format!("{state:?}: {outcome:?}"));
        self.machines[machine].saving = Some(Save { state, outcome });
        let run = self.machines[machine].run;
        self.schedule(ends_us, Action::EndSave { machine, run });
    }

    fn draw_outcome(&mut self) -> SaveOutcome {
        if self.rng.percent(self.plan.save_crash_percent) {
            self.rng.pick(&SaveOutcome::CRASHES)
        } else if self.rng.percent(self.plan.sync_fail_percent) {
            SaveOutcome::SyncFailed { written: self.rng.percent(50) }
        } else {
            SaveOutcome::Done
        }
    }

    pub(super) fn end_save(&mut self, machine: usize) {
        let Some(Save { state, outcome }) = self.machines[machine].saving.take() else { return };
        self.trace.record(self.now_us, machine, "saved", &[], || format!("{outcome:?}"));
        let disk = &mut self.machines[machine].disk;
        match outcome {
            SaveOutcome::CrashBefore => {}
            SaveOutcome::CrashTorn | SaveOutcome::SyncFailed { written: false } => disk.tear(),
            _ => disk.write(state.clone()),
        }
        match outcome {
            SaveOutcome::CrashBefore | SaveOutcome::CrashTorn | SaveOutcome::CrashUnacknowledged => {
                return self.crash_in_save(machine);
            }
            // The save is not acknowledged, so the node will request it again.
            SaveOutcome::SyncFailed { .. } => {}
            SaveOutcome::Done | SaveOutcome::CrashAcknowledged | SaveOutcome::CrashPolled => {
                let now = self.read_clock(machine);
                if let Some(node) = self.machines[machine].node.as_mut() {
                    node.handle_saved(now, &state);
                }
                self.machines[machine].acknowledged = Some(state);
            }
        }
        if outcome == SaveOutcome::CrashAcknowledged {
            return self.crash_in_save(machine);
        }
        if let Some(next) = self.machines[machine].save_next.take() {
            self.begin_save(machine, next);
        }
        self.resume(machine);
        if outcome == SaveOutcome::CrashPolled {
            self.crash_in_save(machine);
        }
    }

    fn crash_in_save(&mut self, machine: usize) {
        let after_us = self.rng.below(self.plan.timeout_us * 3);
        let at_once = self.rng.percent(50);
        self.restart(machine, if at_once { 10 } else { after_us });
    }
}
