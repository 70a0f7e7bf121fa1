//! Drivers with a virtual clock and network. Every step checks that no two of them drive their outputs.

use std::{collections::BTreeMap, ops::ControlFlow};

use symphony_raft::{
    Alarm, Command, Config, Duration, Instant, Member, MemberError, MemberKind, Node, NodeId, Role, Timing,
    supervisor::{MemberTask, Progress},
};

use super::driver::Driver;
use crate::common::{CLUSTER, Host, START, State, VALUE_MAX, config, keys, ms};

pub(super) const HEARTBEAT: Duration = ms(500);
pub(super) const TIMEOUT_MIN: Duration = ms(1500);
/// The longest election timeout, in which the supervisor counts its waits.
pub(super) const TIMEOUT: Duration = ms(3000);

/// A tenth of the speed of [`Timing::LOCAL`], so that minutes take few datagrams.
const TIMING: Timing = Timing {
    heartbeat_interval: HEARTBEAT,
    election_timeout_min: TIMEOUT_MIN,
    election_timeout_max: TIMEOUT,
    ..Timing::LOCAL
};

/// How long a datagram takes.
pub(super) const DELAY: Duration = ms(5);

/// Enough for the round trips of a hand-over, and less than any timer of the election.
pub(super) const MOMENT: Duration = ms(100);

pub(super) const VOTERS: [Member; 3] = [Member::voter(1), Member::voter(2), Member::voter(3)];

/// Two controllers and a witness.
pub(super) const PAIR: [Member; 3] = [Member::voter(1), Member::voter(2), Member::witness(3)];

pub(super) struct World {
    pub(super) now: Instant,
    /// The states of nodes that do not run.
    pub(super) states: BTreeMap<u16, State>,
    /// Nodes whose datagrams come from another address than the configured one.
    pub(super) elsewhere: Vec<u16>,
    /// The founding members, in the configuration of the next node that starts.
    pub(super) founders: Vec<Member>,
    /// How many datagrams one node has sent to another.
    pub(super) traffic: BTreeMap<(u16, u16), u32>,
    drivers: BTreeMap<u16, Driver>,
    timing: Timing,
    seed: u64,
    /// Links that lose all datagrams, each from one node to another.
    cuts: Vec<(u16, u16)>,
    in_transit: Vec<Datagram>,
}

struct Datagram {
    from: u16,
    to: u16,
    arrives_at: Instant,
    bytes: Vec<u8>,
}

/// Nodes and links.
impl World {
    /// Starts all members. None has begun a call.
    pub(super) fn new(members: &[Member], seed: u64) -> Self {
        Self::with_timing(members, seed, TIMING)
    }

    pub(super) fn with_timing(members: &[Member], seed: u64, timing: Timing) -> Self {
        let mut world = Self {
            now: START,
            states: BTreeMap::new(),
            elsewhere: Vec::new(),
            founders: members.to_vec(),
            traffic: BTreeMap::new(),
            drivers: BTreeMap::new(),
            timing,
            seed: seed << 16,
            cuts: Vec::new(),
            in_transit: Vec::new(),
        };
        for member in members {
            world.start(member.id.0);
        }
        world
    }

    /// Returns members that have all begun their calls. Node 1 works.
    pub(super) fn working(members: &[Member]) -> Self {
        Self::new(members, 0).with_node_1_at_work()
    }

    pub(super) fn with_node_1_at_work(mut self) -> Self {
        self.drivers.values_mut().for_each(Driver::begin_call);
        self.elect(1);
        self
    }

    /// Pauses the other nodes until this one has a lease.
    pub(super) fn elect(&mut self, leader: u16) {
        let others: Vec<u16> = self.drivers.keys().copied().filter(|id| *id != leader).collect();
        for id in &others {
            self.driver(*id).command(Command::Pause);
        }
        self.run_until(TIMEOUT * 10, |world| world.node(leader).lease(world.now).is_some());

        for id in &others {
            self.driver(*id).command(Command::Resume);
        }
        // The leader learns from the next replies that the others can take over.
        self.run(self.timing.heartbeat_interval + MOMENT);
    }

    /// Starts a node with its saved state, or restarts it. One that is no founding member joins.
    pub(super) fn start(&mut self, id: u16) -> &mut Driver {
        self.stop(id);
        self.seed += 1;
        let config = if self.founders.iter().any(|member| member.id.0 == id) {
            config(id, &self.founders, self.timing, self.seed)
        } else {
            Config::join(CLUSTER, NodeId(id), &[], self.timing, keys(), self.seed).unwrap()
        };

        let state = self.states.remove(&id).unwrap_or(State::with_value(self.seed.to_le_bytes()));
        let host = Host::new(config.with_exclusive_leases(), state, self.now);
        self.drivers.entry(id).or_insert(Driver::new(host))
    }

    pub(super) fn stop(&mut self, id: u16) {
        if let Some(driver) = self.drivers.remove(&id) {
            self.states.insert(id, driver.host.saved);
        }
    }

    pub(super) fn cut(&mut self, one: u16, other: u16) {
        self.cut_one_way(one, other);
        self.cut_one_way(other, one);
    }

    pub(super) fn cut_one_way(&mut self, from: u16, to: u16) {
        self.cuts.push((from, to));
    }

    pub(super) fn cut_off(&mut self, id: u16) {
        for other in Vec::from_iter(self.drivers.keys().copied()) {
            self.cut(id, other);
        }
    }

    pub(super) fn heal(&mut self) {
        self.cuts.clear();
    }

    /// Returns a driver, and wakes it as a call of its program does.
    pub(super) fn driver(&mut self, id: u16) -> &mut Driver {
        let driver = self.drivers.get_mut(&id).unwrap();
        driver.wake_at = self.now;
        driver
    }
}

/// What a test can observe.
impl World {
    pub(super) fn node(&self, id: u16) -> &Node<6, VALUE_MAX> {
        &self.drivers[&id].host.node
    }

    pub(super) fn leader(&self) -> Option<u16> {
        self.drivers.keys().copied().find(|id| self.node(*id).role() == Role::Leader)
    }

    pub(super) fn worker(&self) -> Option<u16> {
        self.drivers.iter().find(|(_, driver)| driver.is_working()).map(|(id, _)| *id)
    }

    pub(super) fn alarms(&self, id: u16) -> Vec<Alarm> {
        self.drivers[&id].supervisor.alarms(self.node(id)).collect()
    }

    /// Returns the alarms that the supervisor of a node has reported since its start.
    pub(super) fn reported(&self, id: u16) -> &[Alarm] {
        &self.drivers[&id].reported
    }

    /// Returns the members in the document of a node, by id.
    pub(super) fn members(&self, id: u16) -> Vec<Member> {
        let mut members: Vec<Member> = self.node(id).document().members().collect();
        members.sort_by_key(|member| member.id);
        members
    }

    /// Returns what the document of node `id` says about node `of`.
    pub(super) fn kind(&self, id: u16, of: u16) -> Option<MemberKind> {
        self.node(id).document().members().find(|member| member.id.0 == of).map(|member| member.kind)
    }
}

/// The passing of time.
impl World {
    pub(super) fn run(&mut self, time: Duration) {
        let end = self.now + time;
        while self.step(end) {}
        self.set_clocks(end);
    }

    /// Runs until `done`, which must be within `limit`. Returns how long that took.
    #[track_caller]
    pub(super) fn run_until(&mut self, limit: Duration, done: impl Fn(&Self) -> bool) -> Duration {
        let start = self.now;
        while !done(self) {
            assert!(self.step(start + limit), "not within {limit:?}");
        }
        self.now - start
    }

    /// Runs until this node works, which must be within `limit`. Returns how long that took.
    #[track_caller]
    pub(super) fn await_worker(&mut self, id: u16, limit: Duration) -> Duration {
        self.run_until(limit, |world| world.worker() == Some(id))
    }

    /// Lets time pass in which a node is not polled, and loses its datagrams.
    pub(super) fn freeze(&mut self, id: u16, time: Duration) {
        let frozen = self.drivers.remove(&id).unwrap();
        self.run(time);
        self.drivers.insert(id, frozen);
        self.set_clocks(self.now);
    }

    /// Lets time pass in which no node is polled.
    pub(super) fn skip(&mut self, time: Duration) {
        self.set_clocks(self.now + time);
    }

    /// Takes the steps of a task on a node until it is done.
    #[track_caller]
    pub(super) fn finish<E>(&mut self, id: u16, mut step: impl FnMut(&mut Driver) -> Progress<E>) -> Result<(), E> {
        let start = self.now;
        while let ControlFlow::Continue(wait) = step(self.driver(id))? {
            assert!(wait > Duration::ZERO && self.now - start < TIMEOUT * 30, "the task never ends");
            self.run(wait);
        }
        Ok(())
    }

    /// Makes the call that adds a member, removes one, or does both.
    #[track_caller]
    pub(super) fn change_members(
        &mut self,
        id: u16,
        add: Option<Member>,
        remove: Option<u16>,
    ) -> Result<(), MemberError> {
        let mut task = MemberTask::new(add, remove.map(NodeId))?;
        self.finish(id, |driver| driver.change_members(&mut task))
    }

    /// Moves on to the next thing that happens. Returns `false` if that is after `end`.
    fn step(&mut self, end: Instant) -> bool {
        let wakes = self.drivers.values().map(|driver| driver.wake_at);
        let arrivals = self.in_transit.iter().map(|datagram| datagram.arrives_at);
        let Some(next) = wakes.chain(arrivals).min().filter(|next| *next <= end) else { return false };

        self.set_clocks(self.now.max(next));
        self.deliver();
        self.poll_due_drivers();

        let outputs = self.drivers.values().filter(|driver| driver.drives_output());
        assert!(outputs.count() <= 1, "two nodes drive their outputs at {:?}", self.now);
        true
    }

    fn set_clocks(&mut self, now: Instant) {
        self.now = now;
        for driver in self.drivers.values_mut() {
            driver.host.now = now;
        }
    }

    fn deliver(&mut self) {
        for mut datagram in self.in_transit.extract_if(.., |datagram| datagram.arrives_at <= self.now) {
            let Some(driver) = self.drivers.get_mut(&datagram.to) else { continue };
            driver.wake_at = self.now;
            if let Ok(receipt) = driver.host.node.receive(self.now, &mut datagram.bytes) {
                driver.supervisor.heard(self.now, receipt, self.elsewhere.contains(&datagram.from));
            }
        }
    }

    fn poll_due_drivers(&mut self) {
        for (&from, driver) in self.drivers.iter_mut().filter(|(_, driver)| driver.wake_at <= self.now) {
            driver.poll();
            for (NodeId(to), bytes) in driver.host.take_sent() {
                *self.traffic.entry((from, to)).or_default() += 1;
                if !self.cuts.contains(&(from, to)) {
                    self.in_transit.push(Datagram { from, to, arrives_at: self.now + DELAY, bytes });
                }
            }
        }
    }
}
