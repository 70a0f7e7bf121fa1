//! The decisions that the drivers for tokio and embassy share. This module is no part of the released interface.

mod address;
pub(crate) mod members;
mod work;

pub use self::members::MemberTask;
use self::{address::Addresses, work::Work};
use crate::{Alarm, Command, CommandError, Duration, Instant, Node, NodeId, Retirement, Role, WorkFailure};

/// What a program whose node has retired must do.
pub const RETIREMENT_ADVICE: &str = "erase its state, start it with `join` and an id that was never used in this \
                                     cluster, and call `replace_member` on the other members";

/// Keeps the leadership away from a node whose work fails or hangs, and raises the alarms that need a driver's
/// knowledge. `P` and `V` are the node's `PEERS_MAX` and `VALUE_MAX`.
///
/// The driver passes all commands through it, and calls [`Self::update`] before it polls the node.
#[derive(Debug)]
pub struct Supervisor<const P: usize, const V: usize> {
    work: Work,
    addresses: Addresses,
    watchdog: Watchdog,
    /// The end of the lease in which the watchdog has expired. The program sees no renewal beyond it.
    lease_limit: Instant,
    /// The program has given [`Command::Pause`].
    wants_pause: bool,
    /// The program has given [`Command::SetReluctant`].
    wants_reluctance: bool,
    /// The node has been made reluctant because of its work.
    is_resting: bool,
    alarms: [Option<Alarm>; 2],
    reported: [Option<Alarm>; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Watchdog {
    Off,
    Fed { until: Instant },
    Expired,
}

impl<const P: usize, const V: usize> Supervisor<P, V> {
    /// Returns the supervisor of a node that has just started.
    #[must_use]
    pub fn new(node: &Node<P, V>) -> Self {
        let timeout = node.election.settings().timing.election_timeout_max;
        Self {
            work: Work::new(timeout),
            addresses: Addresses::new(timeout),
            watchdog: Watchdog::Off,
            lease_limit: Instant::MAX,
            wants_pause: false,
            wants_reluctance: false,
            is_resting: false,
            alarms: [None; 2],
            reported: [None; 2],
        }
    }

    /// Gives the node the commands that are due, and updates the alarms.
    pub fn update(&mut self, node: &mut Node<P, V>, now: Instant) {
        self.check_watchdog(node, now);
        self.check_lease_limit(node, now);
        self.move_work(node, now);

        // A program that shuts down pauses its node, and then drops its work.
        let may_drop = self.wants_pause || node.state().is_retired();
        let failure = self.work.recent_failure(now).filter(|failure| !(may_drop && *failure == WorkFailure::Dropped));
        let moved = self.addresses.update(node, now);
        self.alarms = [failure.map(Alarm::WorkFailed), moved.map(|node| Alarm::AddressChanged { node })];
    }

    /// Returns when [`Self::update`] is due at the latest.
    #[must_use]
    pub fn next_update(&self) -> Instant {
        let watchdog = if let Watchdog::Fed { until } = self.watchdog { until } else { Instant::MAX };
        let rest = if self.is_resting { self.work.rests_until() } else { Instant::MAX };
        watchdog.min(rest).min(self.lease_limit)
    }

    /// Carries out a command of the program. It cannot end a pause or a reluctance that the supervisor has begun.
    pub fn handle_command(
        &mut self,
        node: &mut Node<P, V>,
        now: Instant,
        command: Command,
    ) -> Result<(), CommandError> {
        let command = match command {
            #[expect(deprecated, reason = "programs of release 0.0 send it")]
            Command::Pause | Command::Resign | Command::Resume => {
                self.wants_pause = command != Command::Resume;
                self.pause_command()
            }
            Command::SetReluctant(is_reluctant) => {
                self.wants_reluctance = is_reluctant;
                self.reluctance_command()
            }
            other => other,
        };
        node.handle_command(now, command)
    }

    /// Records that the program has begun a call that runs work.
    pub fn call_began(&mut self) {
        self.work.call_began();
    }

    /// Records that the program has dropped such a call.
    pub fn call_dropped(&mut self, now: Instant) {
        self.work.call_dropped(now);
    }

    /// Records a failure of the work, and returns the backoff before the work may start again on this node.
    pub fn work_failed(&mut self, now: Instant, failure: WorkFailure) -> Duration {
        self.work.failed(now, failure)
    }

    /// Returns whether the node leaves the leadership to others, because its work has failed.
    #[must_use]
    pub const fn is_resting(&self) -> bool {
        self.is_resting
    }

    /// Lets the node lead for the next `patience`.
    pub fn feed_watchdog(&mut self, node: &mut Node<P, V>, now: Instant, patience: Duration) {
        let was_expired = self.is_watchdog_expired();
        self.watchdog = Watchdog::Fed { until: now + patience };
        if was_expired {
            self.work.hang_ended();
            give(node, now, self.pause_command());
        }
    }

    /// Returns whether the watchdog has expired, and was not fed since.
    #[must_use]
    pub fn is_watchdog_expired(&self) -> bool {
        self.watchdog == Watchdog::Expired
    }

    /// Returns the part of [`Node::lease`] or [`Node::held_lease`] that the program may see.
    #[must_use]
    pub fn limit_lease(&self, now: Instant, lease: Option<Duration>) -> Option<Duration> {
        Some(lease?.min(self.lease_limit - now)).filter(|left| *left > Duration::ZERO)
    }

    /// Records an authentic datagram of `peer`, and whether it came from another address than the configured one.
    pub fn heard(&mut self, now: Instant, peer: NodeId, is_elsewhere: bool) {
        self.addresses.heard(now, peer, is_elsewhere);
    }

    /// Records whether this node has another address than the configured one.
    pub const fn set_moved(&mut self, has_moved: bool) {
        self.addresses.has_moved = has_moved;
    }

    /// Returns the alarms that go on, including those of the node.
    pub fn alarms<'a>(&self, node: &'a Node<P, V>) -> impl Iterator<Item = Alarm> + use<'a, P, V> {
        node.alarms().chain(self.alarms.into_iter().flatten())
    }

    /// Returns the next alarm of the supervisor that was not reported yet.
    pub fn poll_alarm(&mut self) -> Option<Alarm> {
        self.alarms.into_iter().zip(&mut self.reported).find_map(|(alarm, reported)| {
            let is_new = core::mem::replace(reported, alarm) != alarm;
            alarm.filter(|_| is_new)
        })
    }

    fn check_watchdog(&mut self, node: &mut Node<P, V>, now: Instant) {
        if !matches!(self.watchdog, Watchdog::Fed { until } if until <= now) {
            return;
        }
        self.watchdog = Watchdog::Expired;
        if let Some(left) = self.limit_lease(now, node.held_lease(now)) {
            self.lease_limit = now + left;
            self.work.hang_began();
        }
        give(node, now, self.pause_command());
    }

    /// Releases the lease on behalf of hung work, once all the time that the work was promised is over.
    fn check_lease_limit(&mut self, node: &mut Node<P, V>, now: Instant) {
        if now >= self.lease_limit {
            give(node, now, Command::ReleaseLease);
        }
        if node.held_lease(now).is_none() {
            self.lease_limit = Instant::MAX;
        }
    }

    fn move_work(&mut self, node: &mut Node<P, V>, now: Instant) {
        let must_rest = now < self.work.rests_until();
        if must_rest && node.role() == Role::Leader {
            hand_over_in_turn(node, now);
        }
        if self.is_resting != must_rest {
            self.is_resting = must_rest;
            give(node, now, self.reluctance_command());
        }
    }

    fn pause_command(&self) -> Command {
        if self.wants_pause || self.is_watchdog_expired() { Command::Pause } else { Command::Resume }
    }

    const fn reluctance_command(&self) -> Command {
        Command::SetReluctant(self.wants_reluctance || self.is_resting)
    }
}

/// Returns why the node has retired, once that is saved or cannot be saved. A program may end when it learns of it.
#[must_use]
pub fn settled_retirement<const P: usize, const V: usize>(node: &Node<P, V>, can_save: bool) -> Option<Retirement> {
    if !node.state().is_retired() || can_save && node.stats().waits_for_save {
        return None;
    }
    node.alarms().find_map(|alarm| if let Alarm::Retired(reason) = alarm { Some(reason) } else { None })
}

/// Hands over to the member with the next id that can take over. With the election's own choice, two members whose
/// work fails slowly could pass it back and forth beside a healthy third.
fn hand_over_in_turn<const P: usize, const V: usize>(node: &mut Node<P, V>, now: Instant) {
    let own = node.id();
    let distance = |id: &NodeId| id.0.wrapping_sub(own.0);
    let mut tried = own;
    loop {
        let untried = node.peers(now).map(|peer| peer.id).filter(|id| distance(id) > distance(&tried));
        let Some(next) = untried.min_by_key(distance) else { return };
        if node.handle_command(now, Command::Transfer(Some(next))) != Err(CommandError::NoSuccessor) {
            return;
        }
        tried = next;
    }
}

/// Gives a command that only a retired node refuses.
fn give<const P: usize, const V: usize>(node: &mut Node<P, V>, now: Instant, command: Command) {
    let _ = node.handle_command(now, command);
}
