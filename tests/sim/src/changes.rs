//! Clusters whose members and shared value change while nodes crash, links fail and disks are slow.
//!
//! Messages are values here, not datagrams, so a run is quick. Each run ends in a healthy time, in which the cluster
//! must recover and accept another change.

pub(crate) mod history;

use symphony_raft::{
    Change, ClusterId, Command, Config, Document, DocumentVersion, Duration, Election, ElectionOutput, Event, Instant,
    Member, MemberChange, MemberKind, Message, NodeId, PersistentState, Role, Timing,
};

use crate::{encryption::keys, rng::Rng};
use history::History;

/// Nodes 1 to 6. Some are members from the beginning, and the others join when they are added.
const NODES: usize = 6;
const VALUE_MAX: usize = 4;

type StateWithValue = PersistentState<{ NODES - 1 }, VALUE_MAX>;
type Shared = Document<{ NODES - 1 }, VALUE_MAX>;

/// The faults last this long, and the cluster then has twice that time for each step of its recovery.
const FAULTS: Duration = Duration::from_secs(4);
const RECOVERY: Duration = Duration::from_secs(8);

#[derive(Clone)]
enum Packet {
    Message(Message),
    Document(Box<Shared>),
}

struct ElectionHost {
    election: Option<Election<{ NODES - 1 }, VALUE_MAX>>,
    disk: StateWithValue,
    saving: Option<(Instant, StateWithValue)>,
    wake_at: Instant,
    /// Counts starts. Datagrams of earlier runs are refused, as the real channels do.
    run: u64,
}

struct InTransit {
    arrival: Instant,
    from: (usize, u64),
    to: (usize, u64),
    packet: Packet,
}

struct ChangingCluster {
    rng: Rng,
    now: Instant,
    machines: Vec<ElectionHost>,
    /// The members that the cluster begins with.
    first: Vec<Member>,
    in_transit: Vec<InTransit>,
    cut: [[bool; NODES]; NODES],
    /// No link is repaired before this time.
    split_until: Instant,
    /// A node that is down for as long as the faults last, and so misses all changes.
    absent: Option<usize>,
    loss_percent: u64,
    save_max_us: u64,
    /// How many of the chances for a fault are taken.
    fault_percent: u64,
    history: History,
    commits: usize,
}

/// A run in which all invariants have held.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    /// The number of committed documents.
    pub commits: usize,
    /// The simulated time.
    pub time: Duration,
}

/// Runs one seed.
///
/// # Errors
/// The invariant that did not hold, and what happened.
pub fn run(seed: u64) -> Result<Summary, String> {
    let mut cluster = ChangingCluster::new(seed);
    let start = cluster.now;
    (0..NODES).try_for_each(|node| cluster.start(node))?;
    if let Some(node) = cluster.absent {
        cluster.machines[node].election = None;
    }
    let pause_max_us = cluster.rng.pick(&[15_000, 60_000]);
    while cluster.now < start + FAULTS {
        let pause = Duration::from_micros(cluster.rng.range(1_000, pause_max_us));
        cluster.run_for(pause)?;
        cluster.disturb()?;
    }
    cluster.cut = [[false; NODES]; NODES];
    (cluster.loss_percent, cluster.save_max_us) = (0, 200);
    if cluster.rng.percent(50) {
        cluster.elect_with_bare_majority()?;
    }
    cluster.recover()?;
    cluster.isolate_all()?;
    Ok(Summary { commits: cluster.commits, time: cluster.now - start })
}

impl ChangingCluster {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed, 9);
        let size = rng.range(1, 4);
        let kinds = [MemberKind::Voter, MemberKind::Voter, MemberKind::Witness, MemberKind::Voter];
        let mut kind = |id: u64| if rng.percent(50) { MemberKind::Voter } else { kinds[id as usize - 1] };
        let first = (1..=size).map(|id| Member { kind: kind(id), ..Member::voter(id as u16) }).collect();
        let save_max_us = rng.pick(&[200, 5_000, 40_000]);
        let now = Instant::from_secs(1000);
        let machine = |index: usize| ElectionHost {
            election: None,
            disk: StateWithValue::with_value([index as u8 + 1; 8]),
            saving: None,
            wake_at: now,
            run: 0,
        };
        Self {
            save_max_us,
            fault_percent: rng.pick(&[10, 30, 100]),
            split_until: now,
            absent: (size > 2 && rng.percent(30)).then_some(0),
            loss_percent: rng.pick(&[0, 5, 30]),
            rng,
            now,
            machines: (0..NODES).map(machine).collect(),
            first,
            in_transit: Vec::new(),
            cut: [[false; NODES]; NODES],
            history: History::default(),
            commits: 0,
        }
    }

    fn start(&mut self, node: usize) -> Result<(), String> {
        let (id, seed) = (NodeId(node as u16 + 1), self.rng.bits());
        let cluster = ClusterId([1; 16]);
        let config = if self.first.iter().any(|member| member.id == id) {
            Config::new(cluster, id, &self.first, Timing::LOCAL, keys(), seed)
        } else {
            Config::join(cluster, id, &self.first, Timing::LOCAL, keys(), seed)
        };
        let machine = &mut self.machines[node];
        machine.run += 1;
        machine.saving = None;
        machine.wake_at = self.now;
        let election = machine.election.insert(Election::new(config.expect("valid"), machine.disk.clone(), self.now));
        self.history.observe(id, election, DocumentVersion::default())
    }

    /// Injects a random fault, repair, command or change.
    fn disturb(&mut self) -> Result<(), String> {
        let (node, other) = (self.rng.index(NODES), self.rng.index(NODES));
        match self.rng.below(100) {
            0..=14 | 30..=44 if !self.rng.percent(self.fault_percent) => {}
            0..=9 => self.machines[node].election = None,
            10..=29 if self.absent == Some(node) => {}
            10..=29 if self.machines[node].election.is_none() => self.start(node)?,
            10..=14 => self.start(node)?,
            30..=39 => {
                self.cut[node][other] = true;
                self.cut[other][node] = true;
            }
            40..=44 => self.cut[node] = [true; NODES],
            45..=54 if self.now < self.split_until => {}
            45..=52 => self.cut = [[false; NODES]; NODES],
            53..=54 => self.split(),
            55..=59 => {
                let command = self.rng.pick(&[Command::Transfer(None), Command::Pause, Command::Resume]);
                self.with(node, |election, now| election.handle_command(now, command))?;
            }
            _ if self.absent == Some(other) => {}
            _ => {
                let kind =
                    self.rng.pick(&[MemberKind::Voter, MemberKind::Voter, MemberKind::Witness, MemberKind::Observer]);
                let member = Member { kind, ..Member::voter(other as u16 + 1) };
                let change = self.rng.pick(&[MemberChange::Set(member), MemberChange::Remove(member.id)]);
                let value = [self.rng.bits() as u8];
                let change = Change {
                    member: self.rng.percent(80).then_some(change),
                    value: self.rng.percent(40).then_some(&value[..]),
                };
                for leader in 0..NODES {
                    self.with(leader, |election, now| election.change(now, &change))?;
                }
            }
        }
        Ok(())
    }

    /// Splits the network in two, for long enough that the side without the leader can elect its own.
    fn split(&mut self) {
        let sides = [(); NODES].map(|()| self.rng.percent(50));
        self.cut = sides.map(|from| sides.map(|to| from != to));
        self.split_until = self.now + Duration::from_millis(self.rng.range(200, 700));
    }

    /// Stops all nodes, starts no more of them than a majority needs, and expects a leader.
    fn elect_with_bare_majority(&mut self) -> Result<(), String> {
        let (mut is_up, first) = ([true; NODES], self.rng.index(NODES));
        for node in (first..NODES).chain(0..first) {
            (self.machines[node].election, self.machines[node].saving) = (None, None);
            is_up[node] = false;
            is_up[node] = !self.history.is_majority(|id| is_up[usize::from(id.0) - 1]);
        }
        (0..NODES).filter(|node| is_up[*node]).try_for_each(|node| self.start(node))?;
        let end = self.now + RECOVERY;
        while self.elections().all(|election| election.lease(self.now).is_none()) {
            if self.now > end {
                return Err(format!("a majority elects a leader: {}", self.describe()));
            }
            self.run_for(Duration::from_millis(100))?;
        }
        Ok(())
    }

    /// Cuts all links. Only a leader that is a majority by itself may go on.
    fn isolate_all(&mut self) -> Result<(), String> {
        self.cut = [[true; NODES]; NODES];
        self.run_for(Timing::LOCAL.election_timeout_max * 2)?;
        if self.elections().any(|election| election.role() == Role::Leader && election.lease(self.now).is_none()) {
            return Err(format!("an isolated leader steps down: {}", self.describe()));
        }
        Ok(())
    }

    fn describe(&self) -> String {
        self.elections()
            .map(|election| format!("\n    {} in {:?}, {:?}", election.role(), election.term(), election.document()))
            .collect()
    }

    /// Starts all nodes. Expects a leader, and a committed change that reaches all members.
    fn recover(&mut self) -> Result<(), String> {
        for node in 0..NODES {
            if self.machines[node].election.is_none() {
                self.start(node)?;
            }
            self.with(node, |election, now| election.handle_command(now, Command::Resume))?;
        }
        let end = self.now + RECOVERY;
        let last = Change { member: None, value: Some(b"end") };
        while self.now < end {
            self.run_for(Duration::from_millis(100))?;
            if !self
                .elections()
                .any(|election| election.role() == Role::Leader && election.document().value() == b"end")
            {
                for node in 0..NODES {
                    self.with(node, |election, now| election.change(now, &last))?;
                }
            }
            let Some(leader) = self.elections().find(|election| election.lease(self.now).is_some()) else { continue };
            let version = leader.document().version();
            let mut members = leader.document().members();
            let has_latest = |member: Member| {
                let election = self.machines[usize::from(member.id.0) - 1].election.as_ref();
                election.is_some_and(|election| election.document().version() == version)
            };
            if self.history.committed == version && leader.document().value() == b"end" && members.all(has_latest) {
                return Ok(());
            }
        }
        Err(format!("a healthy cluster accepts changes: {}", self.describe()))
    }

    fn elections(&self) -> impl Iterator<Item = &Election<{ NODES - 1 }, VALUE_MAX>> {
        self.machines.iter().filter_map(|machine| machine.election.as_ref())
    }

    fn run_for(&mut self, time: Duration) -> Result<(), String> {
        let end = self.now + time;
        loop {
            let saves = self.machines.iter().filter_map(|machine| Some(machine.saving.as_ref()?.0));
            let polls =
                self.machines.iter().filter(|machine| machine.election.is_some()).map(|machine| machine.wake_at);
            let arrivals = self.in_transit.iter().map(|datagram| datagram.arrival);
            let next = saves.chain(polls).chain(arrivals).min().unwrap_or(Instant::MAX);
            if next > end {
                self.now = end;
                return Ok(());
            }
            self.now = self.now.max(next);
            for node in 0..NODES {
                if self.machines[node].saving.as_ref().is_some_and(|(done_at, _)| *done_at <= self.now) {
                    let (_, state) = self.machines[node].saving.take().expect("there is one");
                    self.machines[node].disk = state.clone();
                    self.with(node, |election, now| election.handle_saved(now, &state))?;
                } else if self.machines[node].wake_at <= self.now {
                    self.with(node, |_, _| {})?;
                }
            }
            let now = self.now;
            for InTransit { from, to, packet, .. } in
                self.in_transit.extract_if(.., |datagram| datagram.arrival <= now).collect::<Vec<_>>()
            {
                if self.machines[from.0].run == from.1 && self.machines[to.0].run == to.1 {
                    let id = NodeId(from.0 as u16 + 1);
                    self.with(to.0, |election, _| {
                        // A `Node` does this when an unknown node asks for a handshake.
                        if election.leader().is_none() {
                            election.admit(id);
                        }
                    })?;
                    self.with(to.0, |election, now| match packet {
                        Packet::Message(message) => election.handle_message(now, id, message),
                        Packet::Document(document) => election.handle_document(now, id, *document),
                    })?;
                }
            }
        }
    }

    /// Does something with a node that runs, polls it until it waits, and checks it.
    fn with<R>(
        &mut self,
        node: usize,
        act: impl FnOnce(&mut Election<{ NODES - 1 }, VALUE_MAX>, Instant) -> R,
    ) -> Result<(), String> {
        let Some(mut election) = self.machines[node].election.take() else { return Ok(()) };
        let mut before = election.document().version();
        act(&mut election, self.now);
        loop {
            let id = NodeId(node as u16 + 1);
            self.history.observe(id, &election, before)?;
            before = election.document().version();
            match election.poll(self.now) {
                ElectionOutput::Save(state) => {
                    let machine = &mut self.machines[node];
                    let done_at = self.now + Duration::from_micros(self.rng.range(100, self.save_max_us));
                    machine.saving.get_or_insert((done_at, state));
                }
                ElectionOutput::Send { to, message } => self.send(node, to, Packet::Message(message)),
                ElectionOutput::SendDocument { to, document } => {
                    self.send(node, to, Packet::Document(Box::new(document)));
                }
                ElectionOutput::Event(Event::Committed { version }) => {
                    self.commits += 1;
                    self.history
                        .commit(version, |id| self.machines[usize::from(id.0) - 1].disk.document().version())?;
                }
                ElectionOutput::Event(_) => {}
                ElectionOutput::Wait(Duration::ZERO) => {
                    return Err(format!("node {} waits for no time: {:?}", node + 1, election.snapshot()));
                }
                ElectionOutput::Wait(time) => {
                    self.machines[node].wake_at = self.now + time;
                    break;
                }
            }
        }
        self.machines[node].election = Some(election);
        let leases = self.elections().filter(|election| election.lease(self.now).is_some()).count();
        if leases > 1 { Err(format!("leases never overlap: {}", self.describe())) } else { Ok(()) }
    }

    fn send(&mut self, from: usize, to: NodeId, packet: Packet) {
        let to = usize::from(to.0) - 1;
        if self.cut[from][to] || self.rng.percent(self.loss_percent) {
            return;
        }
        for _ in 0..if self.rng.percent(3) { 2 } else { 1 } {
            let delay = if self.rng.percent(5) { 50_000 } else { 2_000 };
            self.in_transit.push(InTransit {
                arrival: self.now + Duration::from_micros(self.rng.range(100, delay)),
                from: (from, self.machines[from].run),
                to: (to, self.machines[to].run),
                packet: packet.clone(),
            });
        }
    }
}
