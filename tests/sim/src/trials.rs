//! What a healthy cluster must survive: a minority that comes back, a network that only one node holds together, and
//! the loss of its leader in ways that test the lease.

use symphony_raft::{Command, Duration, MemberKind, NodeId, Role, Timing};

use crate::{
    invariant::Invariant,
    rng::Rng,
    run::{LEADER_TIMEOUTS_MAX, QUIET_TIMEOUTS, Run, leader_of_majority},
    world::World,
};

/// How a leader is lost.
#[derive(Clone, Copy, Debug)]
enum Loss {
    /// Its program ends.
    Crash,
    /// All its links are cut.
    Cut,
    /// All its links are cut, and all others restart at the same moment.
    CutAndRestart,
    /// Its links to one other node are cut, and all others restart later at the same moment.
    RestartOthers,
    /// Its program restarts at once, and the links of the first candidate after that are cut for a while.
    CutCandidate,
    /// It hands over to a voter whose datagrams are held back for a while.
    HoldSuccessor,
    /// It hands over to a voter, and the request is held back for a while.
    HoldRequest,
    /// Its program ends, and heartbeats that were held back before arrive one by one.
    HoldHeartbeats,
}

/// The time after which a healthy peer of the highest priority leads, in election timeouts: ten, doubled six times at
/// most, and the time of an election.
const TRANSFER_TIMEOUTS_MAX: u64 = 10 * 64 + LEADER_TIMEOUTS_MAX;

impl Run {
    /// Waits until no running voter has a higher priority than the leader. In a healthy network no transfer fails, so
    /// each one raises the priority.
    pub(super) fn expect_highest_priority(&mut self) -> Option<usize> {
        let elections_before = self.world.checker.leaders().len();
        let first = self.world.leader().map_or(0, |leader| self.world.plan.members[leader].priority);
        let limit_us = self.world.plan.timeout_us * TRANSFER_TIMEOUTS_MAX;
        let is_reached = |world: &World| world.leader().is_some_and(|leader| has_highest_priority(world, leader));
        if !self.world.run_until(limit_us, is_reached) {
            self.fail(Invariant::HighestPriorityLeads, "a healthy peer of higher priority does not lead");
            return None;
        }
        let leader = self.settle()?;
        let priority = self.world.plan.members[leader].priority;
        let elections = self.world.checker.leaders().len() - elections_before;
        if elections > usize::from(priority.saturating_sub(first)) {
            let detail = format!("{elections} elections from priority {first} to n{}'s, {priority}", leader + 1);
            self.fail(Invariant::HighestPriorityLeads, &detail);
        }
        Some(leader)
    }

    /// Cuts a minority off from the leader or from everybody, in one direction or both, and lets it come back.
    pub(super) fn cut_off_minority(&mut self, leader: usize, rng: &mut Rng) {
        let size = self.world.size();
        let running: Vec<_> =
            (0..size).filter(|node| self.world.node(*node).is_some() && !self.world.has_retired(*node)).collect();
        let has_vote = |world: &World, node: usize| world.plan.members[node].kind != MemberKind::Observer;
        let mut spare =
            running.iter().filter(|node| has_vote(&self.world, **node)).count() - self.world.plan.majority();
        let (hears, is_heard, only_by_leader) = rng.pick(&[
            (false, false, false),
            (true, false, false),
            (false, true, false),
            (false, false, true),
            (true, false, true),
            (false, true, true),
        ]);
        let restarts = rng.percent(20);
        for node in running.into_iter().filter(|node| *node != leader) {
            let has_vote = has_vote(&self.world, node);
            if rng.percent(40) || (has_vote && spare == 0) {
                continue;
            }
            spare -= usize::from(has_vote);
            for other in (0..size).filter(|other| !only_by_leader || *other == leader) {
                self.world.network.set_cut(other, node, !hears);
                self.world.network.set_cut(node, other, !is_heard);
            }
            if restarts {
                self.world.restart(node, 10);
            }
        }
        self.watch(leader, Invariant::HealthyLeaderStays, rng.range(1, 12));
        self.world.network.repair();
        self.watch(leader, Invariant::HealthyLeaderStays, QUIET_TIMEOUTS);
    }

    /// Cuts all links but those of one voter. A leader must be elected with its help (Omni-Paxos, section 2.1, "quorum
    /// loss" and "constrained election").
    pub(super) fn cut_all_links_but_one_hub(&mut self, rng: &mut Rng) {
        let size = self.world.size();
        let hub = rng.index(size);
        let is_voter = self.world.plan.members[hub].kind == MemberKind::Voter;
        if !is_voter || self.world.node(hub).is_none() || self.world.has_retired(hub) {
            return;
        }
        for from in (0..size).filter(|from| *from != hub) {
            (0..size).filter(|to| *to != hub).for_each(|to| self.world.network.set_cut(from, to, true));
        }
        let timeout_us = self.world.plan.timeout_us;
        self.world.run(timeout_us * 3);
        if !self.world.run_until(timeout_us * LEADER_TIMEOUTS_MAX, |world| leader_of_majority(world).is_some()) {
            self.fail(Invariant::LeaderInTime, "no majority follows a leader with links to one node only");
        }
        self.world.network.repair();
        self.settle();
    }

    /// Takes the leader out of service, and waits for the next.
    pub(super) fn lose_leader(&mut self, rng: &mut Rng) {
        let Some(leader) = self.settle() else { return };
        let timeout_us = self.world.plan.timeout_us;
        let other = rng.index(self.world.size());
        let losses = [
            Loss::Crash,
            Loss::Cut,
            Loss::Cut,
            Loss::CutAndRestart,
            Loss::RestartOthers,
            Loss::CutCandidate,
            Loss::HoldSuccessor,
            Loss::HoldRequest,
            Loss::HoldHeartbeats,
        ];
        let loss = rng.pick(&losses);
        match loss {
            Loss::Crash | Loss::Cut | Loss::CutAndRestart | Loss::HoldHeartbeats if !self.world.can_lose(leader) => {
                return;
            }
            Loss::Crash => self.world.crash(leader),
            Loss::Cut | Loss::CutAndRestart => self.cut_off_leader(leader, matches!(loss, Loss::CutAndRestart)),
            Loss::HoldHeartbeats => self.release_heartbeats_of_dead_leader(leader),
            Loss::RestartOthers => {
                self.world.cut(leader, other);
                self.world.run(timeout_us * 3);
                self.restart_all_but(&[leader, other]);
                self.world.run(timeout_us * 2);
            }
            Loss::CutCandidate => {
                self.world.restart(leader, 10);
                self.cut_off_next_candidate(rng);
            }
            Loss::HoldSuccessor | Loss::HoldRequest => {
                for receiver in 0..self.world.size() {
                    match loss {
                        Loss::HoldSuccessor => self.world.network.hold(other, receiver),
                        _ => self.world.network.hold(leader, other),
                    }
                }
                let to = NodeId(u16::try_from(other + 1).unwrap_or(1));
                // The node may refuse.
                let _ = self.world.command(leader, Command::Transfer(Some(to)));
                self.world.run(timeout_us * rng.range(5, 25) / 10);
                self.world.network.set_cut(other, leader, rng.percent(50));
                self.world.release();
                self.world.run(timeout_us * 2);
            }
        }
        self.world.network.repair();
        self.settle();
    }

    /// Holds back heartbeats of a leader, ends its program, and releases the heartbeats one by one, each before the
    /// followers' election timeouts end. All of them are older than the end of the leader, so an election must begin as
    /// if they had not come.
    fn release_heartbeats_of_dead_leader(&mut self, leader: usize) {
        let timings = &self.world.plan.timings;
        let longest = |of: fn(&Timing) -> Duration| timings.iter().map(of).max().unwrap_or_default().as_micros();
        let timeout_min_us = longest(|timing| timing.election_timeout_min);
        let interval_us = longest(|timing| timing.heartbeat_interval);
        // The slowest clock counts a tenth less, and a node that grants a pre-vote waits for another heartbeat
        // interval.
        let limit_us = (timeout_min_us + self.world.plan.timeout_us + interval_us) * 10 / 9 + interval_us;
        let shortest = timings.iter().map(|timing| timing.election_timeout_min).min().unwrap_or_default();
        let step_us = shortest.as_micros() * 85 / 100;
        let campaigns = |world: &World| {
            let others = (0..world.size()).filter(|node| *node != leader).filter_map(|node| world.node(node));
            others.map(|node| u64::from(node.stats().pre_votes) + u64::from(node.stats().elections)).sum::<u64>()
        };
        let before = campaigns(&self.world);
        let mut held = self.world.crash_with_datagrams_held(leader, step_us);
        let crashed_us = self.world.now_us;
        while held.iter().any(|held| !held.is_empty()) && campaigns(&self.world) == before {
            let next: Vec<_> = held.iter_mut().filter_map(Vec::pop).collect();
            next.into_iter().for_each(|datagram| self.world.inject(datagram));
            self.world.run(step_us);
            if self.world.now_us - crashed_us > limit_us && campaigns(&self.world) == before {
                self.fail(Invariant::OldHeartbeatsAreIgnored, "no election begins");
                return;
            }
        }
    }

    fn cut_off_next_candidate(&mut self, rng: &mut Rng) {
        let timeout_us = self.world.plan.timeout_us;
        let is_candidate =
            |world: &World, node: usize| world.node(node).is_some_and(|node| node.role() == Role::Candidate);
        let candidate = |world: &World| (0..world.size()).find(|node| is_candidate(world, *node));
        self.world.run_until(timeout_us * LEADER_TIMEOUTS_MAX, |world| candidate(world).is_some());
        if let Some(candidate) = candidate(&self.world) {
            self.world.cut_off(candidate);
            let longest_us = if rng.percent(50) { timeout_us * 3 } else { timeout_us / 20 };
            self.world.run(rng.below(longest_us));
        }
    }

    fn cut_off_leader(&mut self, leader: usize, others_restart: bool) {
        self.world.cut_off(leader);
        if others_restart {
            self.restart_all_but(&[leader]);
        }
        let timeout_us = self.world.plan.timeout_us;
        self.world.run(timeout_us * 3);
        if !self.world.run_until(timeout_us * LEADER_TIMEOUTS_MAX, |world| leader_of_majority(world).is_some()) {
            self.fail(Invariant::LeaderInTime, "nobody succeeds a leader that is cut off");
        }
    }

    fn restart_all_but(&mut self, spared: &[usize]) {
        for node in (0..self.world.size()).filter(|node| !spared.contains(node)) {
            if self.world.node(node).is_some() {
                self.world.restart(node, 10);
            }
        }
    }
}

/// Returns whether no running voter has a higher priority than the leader.
fn has_highest_priority(world: &World, leader: usize) -> bool {
    let members = &world.plan.members;
    let can_lead = |node: &usize| {
        members[*node].kind == MemberKind::Voter && world.node(*node).is_some() && !world.has_retired(*node)
    };
    (0..world.size()).filter(can_lead).all(|node| members[node].priority <= members[leader].priority)
}
