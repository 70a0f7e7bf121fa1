//! A driver that uses the supervisor as those for tokio and embassy do, with work that drives an output.

use symphony_raft::{
    Alarm, Command, Duration, Event, Instant, MemberError, WorkFailure,
    supervisor::{MemberTask, Progress, Supervisor, WorkDeadline},
};

use crate::common::{Host, VALUE_MAX};

pub(super) struct Driver {
    pub(super) host: Host,
    pub(super) supervisor: Supervisor<6, VALUE_MAX>,
    /// Without its supervisor, a node sends no reports.
    pub(super) is_supervised: bool,
    pub(super) work: Work,
    /// The alarms that the supervisor has reported.
    pub(super) reported: Vec<Alarm>,
    /// The end of the hardware timer. It drives the output even after the work has failed.
    pub(super) timer_until: Instant,
    /// When [`Self::poll`] is due, unless a datagram arrives before.
    pub(super) wake_at: Instant,
    has_call: bool,
    /// The node has reported a lease, and has not asked for its release.
    may_start: bool,
    running_since: Option<Instant>,
    retry_at: Instant,
    deadline: WorkDeadline,
}

/// How the work behaves. By default it runs until the node wants to hand over, and then ends in order.
#[derive(Clone, Copy, Default)]
pub(super) struct Work {
    /// It loads the hardware timer with the rest of its lease.
    pub(super) loads_timer: bool,
    /// Each run fails after this time.
    pub(super) fails_after: Option<Duration>,
    /// It does not return when the node wants to hand over.
    pub(super) hangs: bool,
}

impl Driver {
    pub(super) fn new(host: Host) -> Self {
        Self {
            supervisor: Supervisor::new(&host.node),
            wake_at: host.now,
            host,
            is_supervised: true,
            work: Work::default(),
            reported: Vec::new(),
            timer_until: Instant::MIN,
            has_call: false,
            may_start: false,
            running_since: None,
            retry_at: Instant::MIN,
            deadline: WorkDeadline::default(),
        }
    }

    pub(super) fn expect_call(&mut self) {
        self.supervisor.expect_call(self.host.now);
    }

    pub(super) fn begin_call(&mut self) {
        self.has_call = true;
        self.supervisor.call_began();
    }

    pub(super) fn drop_call(&mut self) {
        self.has_call = false;
        self.end_run(false);
        self.supervisor.call_dropped(self.host.now);
    }

    /// Lets the work return an error now, and returns the backoff.
    pub(super) fn fail(&mut self) -> Duration {
        self.end_run(false);
        let backoff = self.supervisor.work_failed(self.host.now, WorkFailure::Error);
        self.retry_at = self.host.now + backoff;
        backoff
    }

    #[track_caller]
    pub(super) fn command(&mut self, command: Command) {
        self.supervisor.handle_command(&mut self.host.node, self.host.now, command).unwrap();
    }

    pub(super) fn feed_watchdog(&mut self, patience: Duration) {
        self.supervisor.feed_watchdog(&mut self.host.node, self.host.now, patience);
    }

    pub(super) fn change_members(&mut self, task: &mut MemberTask) -> Progress<MemberError> {
        self.supervisor.change_members(&mut self.host.node, self.host.now, task)
    }

    pub(super) const fn is_working(&self) -> bool {
        self.running_since.is_some()
    }

    pub(super) fn drives_output(&self) -> bool {
        self.is_working() || self.host.now < self.timer_until
    }

    /// Returns the rest of the lease, as the work sees it.
    pub(super) fn remaining(&self) -> Option<Duration> {
        self.supervisor.limit_lease(self.host.now, self.host.node.held_lease(self.host.now))
    }

    /// Runs the work, the supervisor and the node, until all of them wait.
    pub(super) fn poll(&mut self) {
        loop {
            self.poll_work();
            self.release_unused_lease();

            if self.is_supervised {
                self.supervisor.update(&mut self.host.node, self.host.now);
            }
            while let Some(alarm) = self.supervisor.poll_alarm() {
                assert!(self.reported.len() < 100, "the supervisor reports alarms for ever");
                self.reported.push(alarm);
            }

            let saves = self.host.saves;
            self.host.poll();
            if self.host.saves > saves {
                self.supervisor.save_ended(true);
            }
            if !self.handle_events() {
                break;
            }
        }

        let next_update = self.supervisor.next_update();
        assert!(next_update > self.host.now, "the supervisor wants to be updated for ever");
        self.wake_at = self.host.wake_at.min(next_update).min(self.work_wakes_at());
    }

    fn poll_work(&mut self) {
        let now = self.host.now;
        let Some(remaining) = self.remaining() else {
            // A driver drops the work at the end of its lease.
            return self.end_run(false);
        };

        if !self.is_working() && self.has_call && self.may_start && now >= self.retry_at {
            self.running_since = Some(now);
            self.deadline.run_began();
        }
        if !self.is_working() {
            return;
        }

        if self.work.loads_timer {
            self.timer_until = now + remaining;
            self.deadline.extend_to(self.timer_until);
        }
        if now >= self.fails_at() {
            self.fail();
        } else if !self.may_start && !self.work.hangs {
            self.timer_until = Instant::MIN;
            self.end_run(true);
        }
    }

    fn end_run(&mut self, is_in_order: bool) {
        if self.running_since.take().is_some() {
            self.deadline.run_ended(self.host.now, is_in_order);
        }
    }

    fn release_unused_lease(&mut self) {
        if !self.may_start && !self.is_working() && self.host.node.held_lease(self.host.now).is_some() {
            // Only a retired node refuses.
            let _ = self.supervisor.release_lease(&mut self.host.node, self.host.now, self.deadline);
        }
    }

    /// Returns whether an event concerns the work.
    fn handle_events(&mut self) -> bool {
        let mut has_news = false;
        for event in std::mem::take(&mut self.host.events) {
            if matches!(event, Event::LeaseAcquired | Event::ReleaseRequested | Event::LeaseLost) {
                self.may_start = event == Event::LeaseAcquired;
                has_news = true;
            }
        }
        has_news
    }

    fn fails_at(&self) -> Instant {
        self.running_since.zip(self.work.fails_after).map_or(Instant::MAX, |(since, after)| since + after)
    }

    fn work_wakes_at(&self) -> Instant {
        if self.host.now < self.retry_at { self.retry_at } else { self.fails_at() }
    }
}
