//! Nodes whose work fails on demand, and an oracle that fails if two works overlap or a token goes back.

use std::{
    collections::BTreeMap,
    net::UdpSocket,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard},
    time::{Duration, Instant},
};

use symphony_adapters::{
    driver::{Driver, DriverError, Leadership, Settings, Status},
    keys,
};
use symphony_raft::{Term, Timing};
use symphony_test_support::until;
use tokio::{
    task::JoinHandle,
    time::{sleep, timeout},
};

/// The longest election timeout. A lease survives when the machine stalls for seconds.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
pub(crate) const SPARE: u16 = 4;
pub(crate) const ERROR_TEXT: &str = "the database is out of reach";

const STEP: Duration = Duration::from_millis(50);

/// A loopback address other than 127.0.0.1.
const HOST: &str = if cfg!(target_os = "macos") { "[::1]" } else { "127.0.0.2" };

pub(crate) struct Cluster {
    pub(crate) drivers: BTreeMap<u16, Driver>,
    pub(crate) calls: BTreeMap<u16, JoinHandle<DriverError>>,
    /// The settings for the next start.
    pub(crate) addresses: BTreeMap<u16, String>,
    pub(crate) join: bool,
    timeout: Duration,
    oracle: Arc<Mutex<Oracle>>,
    folder: tempfile::TempDir,
    /// Keeps other tests from the ports that the nodes use at [`HOST`].
    reserved: Vec<UdpSocket>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Fault {
    Error,
    Panic,
    /// The work ignores the hand-over.
    Hang,
}

/// A failed assertion poisons its lock, so the test fails although the driver catches the panic.
#[derive(Default)]
pub(crate) struct Oracle {
    pub(crate) faults: BTreeMap<u16, Fault>,
    pub(crate) runs: Vec<Run>,
    /// The longest time between two steps of the work.
    pub(crate) gap: Duration,
    /// The end of the lease that the latest work was promised, unless it has ended in order.
    claim: Option<Instant>,
    latest_step: Option<(u16, Instant)>,
}

pub(crate) struct Run {
    pub(crate) began_at: Instant,
    node: u16,
    token: Term,
}

impl Cluster {
    /// Returns nodes that all follow a leader. `timeout` is their longest election timeout.
    pub(crate) async fn new(size: u16, timeout: Duration) -> Self {
        let mut cluster = Self::stopped(size, timeout);
        for id in 1..=size {
            cluster.start(id).await;
        }
        until("a leader", async || (1..=size).all(|id| cluster.status(id).leader.is_some())).await;
        cluster
    }

    /// Returns running nodes whose programs make no call yet.
    pub(crate) async fn without_calls(size: u16, timeout: Duration) -> Self {
        let mut cluster = Self::stopped(size, timeout);
        for id in 1..=size {
            cluster.open(id, cluster.settings(id)).await;
        }
        cluster
    }

    /// Returns the key file and the addresses for `size` nodes, none of which runs.
    pub(crate) fn stopped(size: u16, timeout: Duration) -> Self {
        let mut cluster = Self {
            drivers: BTreeMap::new(),
            calls: BTreeMap::new(),
            addresses: BTreeMap::new(),
            join: false,
            timeout,
            oracle: Arc::default(),
            folder: tempfile::tempdir().unwrap(),
            reserved: Vec::new(),
        };
        keys::generate(&cluster.file("keys")).unwrap();
        cluster.addresses = (1..=size).map(|id| (id, cluster.new_address())).collect();
        cluster
    }

    pub(crate) fn new_address(&mut self) -> String {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = format!("{HOST}:{}", socket.local_addr().unwrap().port());
        self.reserved.push(socket);
        address
    }

    pub(crate) fn file(&self, name: impl ToString) -> PathBuf {
        self.folder.path().join(name.to_string())
    }

    pub(crate) fn settings(&self, id: u16) -> Settings {
        let mut settings = Settings::new(id, self.addresses.clone(), self.file("keys"), self.file(id));
        settings.join = self.join;
        settings.timing = Timing {
            election_timeout_min: (self.timeout * 4 / 5).into(),
            election_timeout_max: self.timeout.into(),
            ..Timing::LOCAL
        };
        settings
    }

    pub(crate) async fn start(&mut self, id: u16) {
        self.open(id, self.settings(id)).await;
        self.begin_call(id);
    }

    /// Starts a node whose program makes no call yet.
    pub(crate) async fn open(&mut self, id: u16, settings: Settings) {
        self.drivers.insert(id, Driver::open(settings).await.unwrap());
    }

    pub(crate) fn begin_call(&mut self, id: u16) {
        let commander = self.drivers[&id].commander();
        let oracle = Arc::clone(&self.oracle);
        let call = async move {
            commander.try_while_leading(async move |lease| work(id, &oracle, lease).await).await.unwrap_err()
        };
        self.calls.insert(id, tokio::spawn(call));
    }

    /// Stops a node without a hand-over.
    pub(crate) async fn kill(&mut self, id: u16) {
        self.drivers.remove(&id).unwrap().stop().await.unwrap();
    }

    pub(crate) fn drop_call(&self, id: u16) {
        self.calls[&id].abort();
    }

    pub(crate) fn oracle(&self) -> MutexGuard<'_, Oracle> {
        self.oracle.lock().unwrap()
    }

    pub(crate) fn status(&self, id: u16) -> Status {
        self.drivers[&id].status().borrow().clone()
    }

    /// Returns the node that does the next step of the work.
    pub(crate) async fn worker(&self) -> u16 {
        let before = self.oracle().latest_step;
        until("work", async || self.oracle().latest_step != before).await;
        self.oracle().latest_step.unwrap().0
    }
}

async fn work(node: u16, oracle: &Mutex<Oracle>, lease: Leadership) -> Result<(), &'static str> {
    let run = oracle.lock().unwrap().begin(node, lease.token());
    let fault = loop {
        let fault = oracle.lock().unwrap().step(node, run, &lease);
        if fault == Some(Fault::Hang) {
            sleep(STEP).await;
        } else if fault.is_some() || timeout(STEP, lease.handover_wanted()).await.is_ok() {
            break fault;
        }
    };

    match fault {
        Some(Fault::Panic) => panic!("{ERROR_TEXT}"),
        Some(_) => Err(ERROR_TEXT),
        None => {
            oracle.lock().unwrap().claim = None;
            Ok(())
        }
    }
}

impl Oracle {
    fn begin(&mut self, node: u16, token: Term) -> usize {
        let began_at = Instant::now();
        assert!(self.claim.is_none_or(|end| end <= began_at), "a lease has ended early");
        assert!(self.runs.last().is_none_or(|last| last.token < token || (last.node, last.token) == (node, token)));
        self.runs.push(Run { began_at, node, token });
        self.runs.len()
    }

    fn step(&mut self, node: u16, run: usize, lease: &Leadership) -> Option<Fault> {
        assert_eq!(self.runs.len(), run, "two works");
        let now = Instant::now();
        self.claim = self.claim.max(lease.remaining().map(|left| now + left));

        let fault = self.faults.get(&node).copied();
        if fault.is_none()
            && let Some((_, before)) = self.latest_step.replace((node, now))
        {
            self.gap = self.gap.max(now - before);
        }
        fault
    }
}
