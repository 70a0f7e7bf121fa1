//! The alarms that go on. Each is listed and reported once, however many members have found it.

use heapless::Vec;

use crate::Alarm;

/// Further alarms wait until one of these has ended. A partition of 64 members breaks up to a thousand links.
const ALARMS_MAX: usize = 12;

#[derive(Debug, Default)]
pub(super) struct Raised(Vec<Entry, ALARMS_MAX>);

#[derive(Clone, Copy, Debug)]
struct Entry {
    alarm: Alarm,
    is_kept: bool,
    is_reported: bool,
}

impl Raised {
    /// Raises an alarm, or lets it outlast the next [`Self::end_others`].
    pub(super) fn keep(&mut self, alarm: Alarm) {
        match self.0.iter_mut().find(|entry| entry.alarm == alarm) {
            Some(entry) => entry.is_kept = true,
            None => drop(self.0.push(Entry { alarm, is_kept: true, is_reported: false })),
        }
    }

    pub(super) fn keep_if(&mut self, has_cause: bool, alarm: Alarm) {
        if has_cause {
            self.keep(alarm);
        }
    }

    /// Ends the alarms that were not kept since the last call.
    pub(super) fn end_others(&mut self) {
        self.0.retain_mut(|entry| core::mem::take(&mut entry.is_kept));
    }

    pub(super) fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.0.iter().map(|entry| entry.alarm)
    }

    pub(super) fn poll_alarm(&mut self) -> Option<Alarm> {
        let entry = self.0.iter_mut().find(|entry| !entry.is_reported)?;
        entry.is_reported = true;
        Some(entry.alarm)
    }
}
