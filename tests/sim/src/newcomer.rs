//! A node joins a cluster that has looked for it for a long time, or comes back to one.

use symphony_raft::Timing;

use crate::{
    hazards::Trick,
    invariant::Invariant,
    plan::Plan,
    rng::Rng,
    run::{LEADER_TIMEOUTS_MAX, Run},
    world::World,
};

/// The longest absence in election timeouts.
const ABSENCE_TIMEOUTS_MAX: u64 = 15;

impl Run {
    /// Ends the program of a node that the others can do without, and starts it again later. If an attacker repeats the
    /// requests of a near node, that is the most distant node, because it suffers most.
    pub(super) fn leave_and_return(&mut self, leader: usize, rng: &mut Rng) {
        let plan = &self.world.plan;
        let farthest =
            (0..self.world.size()).max_by_key(|node| plan.distances_us[*node].0 + plan.distances_us[*node].1);
        let is_attacked = plan.tricks.contains(&Trick::RepeatFirstRequests);
        let node = farthest.filter(|_| is_attacked).unwrap_or_else(|| rng.index(self.world.size()));
        if node != leader && !self.world.is_lost(node) && self.world.can_lose(node) {
            self.world.crash(node);
            self.start_and_expect_handshakes(node, rng);
        }
    }

    /// Starts a node after a while, and waits until all others know it.
    pub(super) fn start_and_expect_handshakes(&mut self, newcomer: usize, rng: &mut Rng) {
        self.world.run(self.world.plan.timeout_us * rng.range(1, ABSENCE_TIMEOUTS_MAX));
        self.world.start(newcomer);
        let is_known_by_all = |world: &World| {
            let is_active = |other: &usize| world.node(*other).is_some() && !world.has_retired(*other);
            let mut others = world.others(newcomer).into_iter().filter(is_active);
            others.all(|other| world.is_known(other, newcomer) && world.is_known(newcomer, other))
        };
        if self.world.run_until(handshakes_us(&self.world.plan), is_known_by_all) {
            return;
        }
        let limit_us = self.world.plan.timeout_us * LEADER_TIMEOUTS_MAX;
        let (invariant, when) = if self.world.run_until(limit_us, is_known_by_all) {
            (Invariant::StartedNodesAreKnownSoon, "too late")
        } else {
            (Invariant::StartedNodesAreKnown, "never")
        };
        self.fail(invariant, &format!("all others know n{} {when}", newcomer + 1));
    }
}

/// Returns the time within which a node that starts is known to all others.
///
/// Each of them sends it a request after a heartbeat interval at the latest, and again after another. The reply arrives
/// two round trips later. No node sends anything before its own state is saved, and the state of the new node changes
/// with each peer that it gets to know.
fn handshakes_us(plan: &Plan) -> u64 {
    let interval_us = plan.timings.iter().map(|Timing { heartbeat_interval, .. }| heartbeat_interval.as_micros()).max();
    let distance_us: u64 = plan.distances_us.iter().map(|(from_us, to_us)| from_us + to_us).max().unwrap_or(0);
    let round_trip_us = 2 * (plan.healthy.delay_us.1 + distance_us);
    let waits_us = 2 * interval_us.unwrap_or(0) + 2 * round_trip_us + plan.save_us.1 * (plan.members.len() as u64 + 1);
    // The slowest clock counts a tenth less.
    waits_us * 10 / 9 + 1_000
}
