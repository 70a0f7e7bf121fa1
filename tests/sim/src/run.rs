//! One seed: first faults, then healthy times in which the cluster must recover, stay stable, and survive smaller
//! trials.

use symphony_raft::{MemberKind, Node, NodeId, Role};

use crate::{
    hazards::Trick,
    invariant::{Invariant, Violation},
    plan::{Plan, Sizes},
    rng::Rng,
    world::World,
};

/// The time within which a healthy cluster must have a leader, in election timeouts.
pub const LEADER_TIMEOUTS_MAX: u64 = 50;

/// The time within which a healthy cluster must have a leader in 99.99 % of the seeds, in election timeouts.
pub const LEADER_TIMEOUTS_USUAL: u64 = 10;

/// How long a healthy cluster is watched, in election timeouts.
pub(super) const QUIET_TIMEOUTS: u64 = 8;

/// The result of a seed.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// The first invariant that did not hold.
    pub violation: Option<Violation>,
    /// The hash of everything that happened.
    pub hash: u64,
    /// A readable line for each event, if asked for.
    pub lines: Vec<String>,
    /// How long each election in a healthy cluster took, in thousandths of the longest election timeout.
    pub elections_permille: Vec<u64>,
    /// Simulated time, microseconds.
    pub simulated_us: u64,
    /// The number of terms that had a leader.
    pub leaders: u64,
    /// The number of datagrams sent.
    pub datagrams: u64,
}

/// Runs one seed.
#[must_use]
pub fn run(seed: u64, sizes: Sizes, is_readable: bool) -> Outcome {
    let mut run = Run { world: World::new(Plan::draw(seed, sizes), is_readable), elections_permille: Vec::new() };
    run.run();
    let Run { world, elections_permille } = run;
    Outcome {
        seed,
        violation: world.checker.violation().cloned(),
        hash: world.trace.hash(),
        lines: world.trace.lines().to_vec(),
        elections_permille,
        simulated_us: world.now_us,
        leaders: world.checker.leaders().len() as u64,
        datagrams: world.datagrams,
    }
}

pub(super) struct Run {
    pub(super) world: World,
    elections_permille: Vec<u64>,
}

impl Run {
    fn run(&mut self) {
        let mut rng = Rng::new(self.world.plan.seed, 4);
        if let Some(newcomer) = self.world.plan.newcomer {
            self.start_and_expect_handshakes(newcomer, &mut rng);
        }
        if rng.percent(50) && self.settle().is_none() {
            return;
        }
        self.world.run_faults();
        if self.settle().is_none() {
            return;
        }
        self.world.run_until_clocks_have_wrapped();
        // A lease that was extended by a stopped clock has ended after that.
        self.world.run(self.world.plan.timeout_us * 2);
        let outdated = self.world.checker.outdated();
        if let Some(node) = outdated.iter().find(|node| !self.world.has_retired(**node)).copied() {
            self.fail(Invariant::OutdatedNodesRetire, &format!("n{} has not retired", node + 1));
        }
        // Nodes that still have to start may bring a later term.
        let all_run = |world: &World| (0..world.size()).all(|node| world.is_lost(node) || world.node(node).is_some());
        self.world.run_until(self.world.plan.timeout_us * LEADER_TIMEOUTS_MAX, all_run);
        if self.settle().is_none() {
            return;
        }
        let Some(leader) = self.expect_highest_priority() else { return };
        let before = self.world.datagrams;
        self.watch(leader, Invariant::HealthyClusterIsStable, QUIET_TIMEOUTS);
        self.check_traffic(before, QUIET_TIMEOUTS);
        self.cut_off_minority(leader, &mut rng);
        if rng.percent(30) || self.world.plan.tricks.contains(&Trick::RepeatFirstRequests) {
            self.leave_and_return(leader, &mut rng);
        }
        if rng.percent(30) {
            self.cut_all_links_but_one_hub(&mut rng);
        }
        if rng.percent(15) {
            self.cut_all_links(&mut rng);
        }
        self.lose_leader(&mut rng);
    }

    /// Waits for a leader that a majority follows, then until everybody follows it and it has its lease. It has none
    /// during a transfer.
    pub(super) fn settle(&mut self) -> Option<usize> {
        let start_us = self.world.now_us;
        let timeout_us = self.world.plan.timeout_us;
        let limit_us = timeout_us * LEADER_TIMEOUTS_MAX;
        if !self.world.run_until(limit_us, |world| leader_of_majority(world).is_some()) {
            self.fail(Invariant::LeaderInTime, "no majority follows a leader");
            return None;
        }
        // Two candidates that split the vote lose the time of several saves, so with slow disks only the limit above
        // counts.
        if self.world.now_us > start_us && !self.world.plan.disks_are_slow {
            self.elections_permille.push((self.world.now_us - start_us) * 1_000 / timeout_us);
        }
        let settled = |world: &World| leader_of_all(world).filter(|leader| world.keeps_lease(*leader));
        if !self.world.run_until(limit_us, |world| settled(world).is_some()) {
            self.fail(Invariant::LeaderInTime, "there is no leader with a lease that everybody follows");
            return None;
        }
        settled(&self.world)
    }

    /// Expects a leader to keep its term and its lease for some election timeouts.
    pub(super) fn watch(&mut self, leader: usize, invariant: Invariant, timeouts: u64) {
        let Some(term) = self.world.node(leader).map(Node::term) else { return };
        let leads =
            |world: &World| world.node(leader).is_some_and(|node| node.role() == Role::Leader && node.term() == term);
        let is_healthy = |world: &World| leads(world) && world.has_lease(leader);
        let fails = self.world.run_until(self.world.plan.timeout_us * timeouts, |world| !is_healthy(world));
        if fails {
            if leads(&self.world) {
                self.fail(
                    Invariant::HealthyLeaderKeepsLease,
                    &format!("n{} leads in {term:?} without a lease", leader + 1),
                );
            }
            self.fail(invariant, &format!("n{} no longer leads in {term:?}", leader + 1));
        }
    }

    /// Records a violation if it is the first.
    pub(super) fn fail(&mut self, invariant: Invariant, detail: &str) {
        let now_us = self.world.now_us;
        self.world.checker.fail(now_us, invariant, || detail.to_owned());
    }
}

/// Returns the leader if a majority of the voters follows it, itself included.
#[must_use]
pub fn leader_of_majority(world: &World) -> Option<usize> {
    let leader = world.leader().filter(|leader| world.is_awake(*leader))?;
    let votes = |node: &usize| world.plan.members[*node].kind != MemberKind::Observer;
    (world.followers(leader).filter(votes).count() >= world.plan.majority()).then_some(leader)
}

/// Returns the leader if every node follows it that runs and has not retired.
#[must_use]
pub fn leader_of_all(world: &World) -> Option<usize> {
    let leader = leader_of_majority(world)?;
    let id = Some(NodeId(u16::try_from(world.member_index(leader) + 1).ok()?));
    let follows = |node| world.has_retired(node) || world.node(node).is_none_or(|node| node.leader() == id);
    (0..world.size()).all(follows).then_some(leader)
}
