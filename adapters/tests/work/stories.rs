//! Plays the stories of `tests/drivers` on the driver for tokio, in real time.
//!
//! Two outputs or an old set-point fail a story at once. All else is a condition to wait for, and has no bound here.

use std::{
    collections::BTreeMap,
    env,
    path::PathBuf,
    sync::LazyLock,
    time::{Duration, Instant},
};

use symphony_adapters::{
    driver::{Commander, DriverError, Leadership, Settings, Status},
    keys,
};
use symphony_raft::{Member, NodeId, Timing, ValueError};
use symphony_test_support::PATIENCE;
use tokio::{
    sync::watch,
    task::{JoinSet, LocalSet},
    time::sleep,
};

use crate::{
    cluster::Cluster,
    drivers::{Node, Program, Quality, Rig, Start, View, play, play_flaw},
    mortal_file::MortalFile,
    relays::Relays,
};

/// Five members and a spare.
const NODES: u16 = 6;

/// The longest election timeout. A story takes two or three minutes, most of which it waits for alarms.
const TIMEOUT: Duration = Duration::from_millis(800);

/// A story has up to 90 open files, and a process may have as few as 1024.
const STORIES_AT_ONCE: usize = 8;

#[tokio::test]
async fn one_output_is_on_or_an_alarm_says_why() {
    let all_stories = async {
        let mut stories = JoinSet::new();
        let mut seeds = 0..env::var("SEEDS").map_or(8, |seeds| seeds.parse().unwrap());
        loop {
            for seed in seeds.by_ref().take(STORIES_AT_ONCE - stories.len()) {
                stories.spawn_local(async move {
                    play(seed, Site::new().await).await?;
                    play_flaw(seed, Site::new().await).await
                });
            }
            match stories.join_next().await.map(Result::unwrap) {
                Some(Ok(())) => {}
                Some(Err(report)) => panic!("{report}"),
                None => break,
            }
        }
    };
    LocalSet::new().run_until(all_stories).await;
}

/// A cluster whose datagrams pass through relays.
struct Site {
    cluster: Cluster,
    relays: Relays,
    states: BTreeMap<u16, MortalFile>,
    /// The program of each node that runs, and its calls of `replace_member`.
    tasks: BTreeMap<u16, JoinSet<()>>,
}

impl Site {
    async fn new() -> Self {
        let cluster = Cluster::stopped(NODES, TIMEOUT);
        let states = (1..=NODES).map(|id| (id, MortalFile::new(&cluster.file(id)))).collect();
        Self { relays: Relays::new(&cluster.addresses).await, cluster, states, tasks: BTreeMap::new() }
    }

    /// Returns the address that node `id` has in its settings for `member`.
    fn address(&self, id: u16, member: u16) -> String {
        if member == id { self.cluster.addresses[&id].clone() } else { self.relays.address(id, member) }
    }

    fn wrong_key_file(&self, id: u16) -> PathBuf {
        let file = self.cluster.file(format!("keys-of-{id}"));
        if !file.exists() {
            keys::generate(&file).unwrap();
        }
        file
    }
}

impl Rig for Site {
    type Node = Handle;

    const PATIENCE: Option<Duration> = Some(PATIENCE);

    async fn switch_on(&mut self, start: Start, program: Program) {
        let id = start.id;
        let addresses = start.members.iter().map(|member| (member.id.0, self.address(id, member.id.0)));
        let key_file = if start.has_wrong_key { self.wrong_key_file(id) } else { self.cluster.file("keys") };
        let mut settings = Settings::new(id, addresses, key_file, self.cluster.file(id));
        settings.members = start.members;
        settings.join = start.join;
        settings.expects_work = start.expects_work;
        // Few heartbeats save processor time. The long lease outlasts most stalls of a busy machine.
        settings.timing = Timing { heartbeat_interval: (TIMEOUT / 8).into(), ..self.cluster.settings(id).timing };
        self.cluster.open(id, settings).await;

        let driver = &self.cluster.drivers[&id];
        let handle = Handle { commander: driver.commander(), status: driver.status() };
        self.tasks.entry(id).or_default().spawn_local(program.run(handle));
    }

    async fn switch_off(&mut self, id: u16) {
        // This aborts the tasks. They are dropped only at the next `await`, when the node has been told to stop.
        self.tasks.remove(&id);
        self.cluster.kill(id).await;
    }

    fn set_cut(&mut self, from: u16, to: u16, is_cut: bool) {
        self.relays.set_cut(from, to, is_cut);
    }

    fn set_quality(&mut self, from: u16, to: u16, quality: Quality) {
        self.relays.set_quality(from, to, quality);
    }

    fn erasures_per_page(&self, _: u16) -> f64 {
        0.0
    }

    fn set_storage_broken(&mut self, id: u16, is_broken: bool) {
        let state = self.states.get_mut(&id).unwrap();
        if is_broken { state.die() } else { state.mend() }
    }

    fn replace_member(&mut self, id: u16, old: u16, new: Member) {
        let commander = self.cluster.drivers[&id].commander();
        let address = self.address(id, new.id.0);
        self.tasks.entry(id).or_default().spawn_local(async move {
            let _ = commander.replace_member(NodeId(old), new, &address).await;
        });
    }

    fn view(&self, id: u16) -> View {
        let status = self.cluster.status(id);
        View { alarms: status.alarms, members: status.members }
    }

    async fn run(&mut self, time: Duration) {
        sleep(time).await;
    }
}

/// A program's access to its node.
struct Handle {
    commander: Commander,
    status: watch::Receiver<Status>,
}

impl Node for Handle {
    type Lease = Leadership;

    const TIMEOUT: Duration = TIMEOUT;

    fn now() -> Duration {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        START.elapsed()
    }

    async fn sleep(time: Duration) {
        sleep(time).await;
    }

    fn remaining(lease: &Leadership) -> Option<Duration> {
        lease.remaining()
    }

    async fn handover_wanted(lease: &Leadership) {
        lease.handover_wanted().await;
    }

    async fn try_while_leading(&self, work: impl AsyncFnMut(Leadership) -> Result<(), &'static str>) {
        let _ = self.commander.try_while_leading(work).await;
    }

    async fn feed_watchdog(&self, patience: Duration) {
        // An error means that the node has stopped.
        let _ = self.commander.feed_watchdog(patience).await;
    }

    async fn set_self_test(&self, has_passed: bool) {
        // An error means that the node has stopped.
        let _ = self.commander.set_self_test(has_passed);
    }

    fn value(&self) -> Vec<u8> {
        self.status.borrow().value.clone()
    }

    async fn write_value(&self, value: &[u8]) -> Result<(), ValueError> {
        self.commander.write_value(value).await.map_err(|error| match error {
            DriverError::Value(error) => error,
            // The node has stopped.
            _ => ValueError::Unconfirmed,
        })
    }
}
