//! The program that works while its node has a lease. The simulators and the model checker share it.
//!
//! It remembers every lease that its node reports, and works until that time, even if the node crashes or changes its
//! mind. With exclusive leases it begins at once, and stops earlier only to release the lease. Without them it begins
//! one lease after the election.

use symphony_raft::{Config, Duration, Event, NodeId};

use crate::{clock::Clock, rng::Rng};

/// Which nodes of a cluster have exclusive leases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leases {
    /// None.
    Plain,
    /// Some. A node may change the option whenever it starts.
    Mixed,
    /// All.
    Exclusive,
}

impl Leases {
    /// Returns whether a node that starts now gets the option.
    pub(crate) fn draw(self, rng: &mut Rng) -> bool {
        self == Self::Exclusive || self == Self::Mixed && rng.percent(65)
    }
}

/// The program on one machine. All times are true times in microseconds.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Program {
    id: NodeId,
    pub(crate) is_exclusive: bool,
    /// The shortest election timeout of its node.
    lease: Duration,
    /// From when on it uses the leases of its node.
    begins_us: u64,
    /// The end of the latest lease that it remembers.
    works_until_us: u64,
    /// That lease was reported as exclusive.
    was_exclusive: bool,
    /// When it will have stopped, if it was asked to.
    pub(crate) stops_us: u64,
}

impl Program {
    pub(crate) fn new(id: NodeId) -> Self {
        let (begins_us, stops_us) = (u64::MAX, u64::MAX);
        Self {
            id,
            is_exclusive: false,
            lease: Duration::ZERO,
            begins_us,
            works_until_us: 0,
            was_exclusive: false,
            stops_us,
        }
    }

    /// Prepares for a new run of the node. The work under a lease of the previous run goes on.
    pub(crate) fn start(&mut self, is_exclusive: bool, lease: Duration) {
        (self.is_exclusive, self.lease) = (is_exclusive, lease);
        (self.begins_us, self.stops_us) = (u64::MAX, u64::MAX);
    }

    /// Reacts to an event. `stop_us` returns how long the program needs to stop.
    pub(crate) fn handle_event(&mut self, event: Event, clock: &Clock, now_us: u64, stop_us: impl FnOnce() -> u64) {
        match event {
            Event::LeaderChanged { leader, .. } if !self.is_exclusive => {
                self.begins_us = if leader == Some(self.id) { clock.timer_end(now_us, self.lease) } else { u64::MAX };
            }
            Event::LeaseAcquired if self.is_exclusive => self.begins_us = now_us,
            Event::LeaseLost if self.is_exclusive => (self.begins_us, self.stops_us) = (u64::MAX, u64::MAX),
            Event::ReleaseRequested => self.stops_us = now_us + stop_us(),
            _ => {}
        }
    }

    /// Remembers the lease that the node shows: the held one, or else the plain one.
    pub(crate) fn remember(&mut self, lease: Option<Duration>, clock: &Clock, now_us: u64) {
        if let Some(lease) = lease.filter(|_| now_us >= self.begins_us) {
            self.works_until_us = self.works_until_us.max(clock.timer_end(now_us, lease));
            self.was_exclusive = self.is_exclusive;
        }
    }

    /// Ends the work if the time to stop is over. Returns whether the lease must be released now.
    pub(crate) fn finish_stopping(&mut self, now_us: u64) -> bool {
        let has_stopped = now_us >= self.stops_us;
        if has_stopped {
            (self.begins_us, self.works_until_us, self.stops_us) = (u64::MAX, 0, u64::MAX);
        }
        has_stopped
    }

    pub(crate) fn works(&self, now_us: u64) -> bool {
        now_us < self.works_until_us
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stops_us != u64::MAX
    }
}

/// Returns the configuration with or without exclusive leases.
pub(crate) fn with_leases<const PEERS_MAX: usize>(config: Config<PEERS_MAX>, is_exclusive: bool) -> Config<PEERS_MAX> {
    if is_exclusive { config.with_exclusive_leases() } else { config }
}

/// Checks that no other program works while one works under an exclusive lease.
pub(crate) fn check_exclusive<'a>(programs: impl Iterator<Item = &'a Program>, now_us: u64) -> Result<(), String> {
    let mut working = programs.filter(|program| program.works(now_us));
    let Some(first) = working.next() else { return Ok(()) };
    match working.find(|other| first.was_exclusive || other.was_exclusive) {
        Some(other) => Err(format!("at {now_us} us, {first:?} and {other:?} work")),
        None => Ok(()),
    }
}
