//! Watches how long the program's loop takes, and paces its saves.

use crate::{Alarm, Duration, Instant, Stall, Timing, alarm::AlarmState};

/// The longest backoff after a failed save. Each attempt blocks the loop, and wears the memory.
const BACKOFF_MAX: Duration = Duration::from_secs(30);

/// How long a stall is shown, so that monitoring sees it.
const ALARM_TIME: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct Pace {
    pub(super) heartbeat_interval: Duration,
    /// A longer stall of a leader switches its output off.
    stall_max: Duration,
    polled_at: Instant,
    /// What the program does since that poll, and when the next is due. None is due before the first.
    activity: Stall,
    due_at: Instant,
    stall: Stall,
    alarm: AlarmState,
    alarm_until: Instant,
    /// The latest save has stalled the loop. The next one will too, however long the cluster is quiet until then.
    is_storage_slow: bool,
    is_saving: bool,
    backoff: Duration,
    retry_at: Instant,
    /// The latest poll that a save has followed.
    polled_before_save: Instant,
}

impl Pace {
    pub(super) fn new(timing: &Timing, stop_time: Duration, now: Instant) -> Self {
        Self {
            heartbeat_interval: timing.heartbeat_interval,
            stall_max: lease_reserve(timing) - stop_time,
            polled_at: now,
            activity: Stall::Other,
            due_at: Instant::MAX,
            stall: Stall::Other,
            alarm: AlarmState::Clear,
            alarm_until: Instant::MIN,
            is_storage_slow: false,
            is_saving: false,
            backoff: Duration::ZERO,
            retry_at: Instant::MIN,
            polled_before_save: Instant::MIN,
        }
    }

    pub(super) fn clock_went_back(&self, now: Instant) -> bool {
        self.polled_at - now > self.heartbeat_interval
    }

    pub(super) const fn start_over(&mut self, now: Instant) {
        self.polled_at = now;
        self.alarm_until = now;
        self.retry_at = now;
        self.polled_before_save = now;
    }

    /// Returns the time since the previous poll, without a stall.
    pub(super) fn note_poll(&mut self, now: Instant) -> Duration {
        self.end_activity(now);

        let elapsed = now - self.polled_at;
        self.polled_at += elapsed;
        self.due_at = self.polled_at;
        elapsed.min(self.heartbeat_interval)
    }

    /// Updates the alarm, because the program has come back from a save, a send or a wait.
    pub(super) fn end_activity(&mut self, now: Instant) {
        let activity = core::mem::replace(&mut self.activity, Stall::Other);
        let has_stalled = now - self.due_at > self.stall_max;
        if activity == Stall::Save {
            self.is_storage_slow = has_stalled;
        }
        if has_stalled {
            self.stall = activity;
            self.alarm_until = now + ALARM_TIME;
            // The next activity is not to blame.
            self.due_at = now;
        }
        self.alarm.set(now < self.alarm_until || self.is_storage_slow);
    }

    pub(super) const fn send_began(&mut self) {
        self.activity = Stall::Send;
    }

    pub(super) fn wait_began(&mut self, time: Duration) {
        self.due_at += time;
    }

    /// Returns whether a save may begin. With one at a time, an older state never replaces a newer one.
    pub(super) fn begin_save(&mut self, now: Instant) -> bool {
        if self.is_saving || now < self.retry_at {
            return false;
        }
        self.is_saving = true;
        self.activity = Stall::Save;
        self.polled_before_save = self.polled_at;
        true
    }

    pub(super) fn save_ended(&mut self, now: Instant, has_succeeded: bool) {
        self.is_saving = false;
        self.polled_before_save = self.polled_at;

        let longer = (self.backoff * 2).max(self.heartbeat_interval).min(BACKOFF_MAX);
        self.backoff = if has_succeeded { Duration::ZERO } else { longer };
        self.retry_at = now + self.backoff;
    }

    /// Returns whether the clock may have stood still since `time`. On many chips, an erasure blocks the tick's
    /// interrupt.
    pub(super) fn may_have_lost_ticks_since(&self, time: Instant) -> bool {
        time <= self.polled_before_save
    }

    pub(super) fn alarm(&self) -> Option<Alarm> {
        let stall = if self.is_storage_slow { Stall::Save } else { self.stall };
        self.alarm.exists().then_some(Alarm::LoopStalled(stall))
    }

    pub(super) fn poll_alarm(&mut self) -> Option<Alarm> {
        self.alarm().filter(|_| self.alarm.report())
    }
}

/// Returns what remains of a lease when the next heartbeat is due.
pub(super) fn lease_reserve(timing: &Timing) -> Duration {
    timing.discount_drift(timing.election_timeout_min) - timing.heartbeat_interval
}
