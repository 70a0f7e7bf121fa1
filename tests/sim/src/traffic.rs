//! How many datagrams a cluster sends: while it is healthy, and while no node hears another.

use crate::{
    invariant::Invariant,
    rng::Rng,
    run::{QUIET_TIMEOUTS, Run},
};

impl Run {
    /// Checks how many datagrams were sent since there were `before`, in the latest election timeouts. A healthy leader
    /// sends a heartbeat to each peer in each interval, and each peer answers.
    pub(super) fn check_traffic(&mut self, before: u64, timeouts: u64) {
        let (sent, plan) = (self.world.datagrams - before, &self.world.plan);
        let interval_us = plan.timings[0].heartbeat_interval.as_micros();
        // The fastest clock counts a tenth more, and the first interval is not a whole one.
        let intervals = plan.timeout_us * timeouts * 11 / 10 / interval_us + 2;
        let healthy = 2 * (plan.members.len() as u64 - 1) * intervals;
        // Any two nodes may still have a handshake to repeat, which has three datagrams.
        let handshakes = 3 * plan.members.len() as u64 * (plan.members.len() as u64 - 1) / 2;
        // An attacker can provoke answers.
        if sent > healthy + handshakes && self.world.attacker.is_none() {
            let detail = format!("{sent} datagrams in {timeouts} election timeouts, a healthy cluster sends {healthy}");
            self.fail(Invariant::TrafficIsBounded, &detail);
        }
    }

    /// Cuts all links for a long time, and counts the datagrams after the first election timeouts.
    pub(super) fn cut_all_links(&mut self, rng: &mut Rng) {
        let size = self.world.size();
        for from in 0..size {
            (0..size).for_each(|to| self.world.network.set_cut(from, to, true));
        }
        let timeout_us = self.world.plan.timeout_us;
        self.world.run(timeout_us * 10);
        let (before, timeouts) = (self.world.datagrams, rng.range(5, 20));
        self.world.run(timeout_us * timeouts);
        self.check_traffic(before, timeouts);
        self.world.network.repair();
        // An attacker's replays can carry enough datagrams over cut links to elect a leader. Its lease may end before
        // the first round trip on the repaired links.
        if (0..self.world.size()).any(|node| self.world.has_lease(node)) {
            self.world.run(self.world.plan.timeout_us * 2);
        }
        if let Some(leader) = self.settle() {
            // Later, a peer of higher priority may take over.
            self.watch(leader, Invariant::HealthyLeaderStays, QUIET_TIMEOUTS / 2);
        }
    }
}
