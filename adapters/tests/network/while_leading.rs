//! Nodes that start from their settings, and work while they lead.

use std::{net::UdpSocket, path::PathBuf};

use symphony_adapters::{
    driver::{Driver, DriverError, Leadership, OpenError, Settings},
    keys::{self, KeyFileError},
    store::Store,
    udp,
};
use symphony_raft::{ClusterId, Command, Config, Duration, Member, NodeId, Term, Timing};
use symphony_test_support::{in_time, until};
use tokio::{
    sync::watch,
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

/// A lease survives when the machine stalls for seconds.
const TIMING: Timing = Timing {
    election_timeout_min: Duration::from_secs(4),
    election_timeout_max: Duration::from_secs(5),
    ..Timing::LOCAL
};

#[tokio::test]
async fn a_hand_over_waits_until_the_work_has_returned() {
    let mut cluster = Cluster::new(2);
    let drivers = [cluster.start(1).await, cluster.start(2).await];
    let first = cluster.next_work().await;
    let leader = &drivers[usize::from(first.node - 1)];

    until("a successor", async || leader.command(Command::Transfer(None)).await.ok()).await;
    in_time(first.lease.handover_wanted()).await.unwrap();
    let lease = || leader.status().borrow().lease.unwrap();
    let before = lease();
    until("a whole lease", async || before.remaining().is_none().then_some(())).await;
    assert!(cluster.started.is_empty() && first.lease.remaining().is_some());

    first.finish.send(()).unwrap();
    let second = cluster.next_work().await;
    assert_ne!(second.node, first.node);
    assert!(second.lease.token() > first.lease.token());
    assert_eq!(first.lease.remaining(), None);
}

#[tokio::test]
async fn work_is_dropped_without_a_quorum_and_starts_again_with_one() {
    let mut cluster = Cluster::new(2);
    cluster.members[1] = Member::witness(2);
    let _voter = cluster.start(1).await;
    let witness = cluster.start(2).await;
    let mut first = cluster.next_work().await;

    witness.stop().await.unwrap();
    in_time(first.finish.closed()).await.unwrap();

    let _witness = cluster.start(2).await;
    assert!(cluster.next_work().await.lease.remaining().is_some());
    assert_eq!(first.lease.remaining(), None);
}

#[tokio::test]
async fn work_that_has_returned_starts_again_only_in_the_next_lease() {
    let mut cluster = Cluster::new(1);
    let driver = cluster.start(1).await;
    cluster.next_work().await.finish.send(()).unwrap();

    let before = driver.status().borrow().lease;
    until("a renewal", async || (driver.status().borrow().lease != before).then_some(())).await;
    driver.command(Command::RaiseTerm(Term(100))).await.unwrap();
    assert!(cluster.next_work().await.lease.token() > Term(100));
}

#[tokio::test]
async fn work_ends_with_the_driver() {
    let mut cluster = Cluster::new(1);
    let driver = cluster.start(1).await;
    let work = cluster.next_work().await;

    driver.stop().await.unwrap();
    let error = in_time(&mut cluster.tasks[0]).await.unwrap().unwrap();
    assert!(matches!(error, DriverError::Ended) && work.finish.is_closed(), "{error}");
}

#[tokio::test]
async fn a_node_with_plain_leases_refuses_work() {
    let cluster = Cluster::new(1);
    let keys = keys::load(&cluster.file("keys")).unwrap();
    let config = Config::new(ClusterId([1; 16]), NodeId(1), &cluster.members, TIMING, keys, 1).unwrap();
    let stored = Store::open(&cluster.file("state")).unwrap();
    let socket = udp::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let driver = Driver::start_with_names(config, stored, socket, watch::channel([].into()).1).unwrap();

    let result = in_time(driver.while_leading(async |_| {})).await.unwrap();
    assert!(matches!(result, Err(DriverError::PlainLeases)), "{result:?}");
}

#[tokio::test]
async fn wrong_settings_are_refused_before_a_state_file_exists() {
    let cluster = Cluster::new(1);
    let taken = cluster.reserved[0].local_addr().unwrap().to_string();
    let open = async |id, other: (u16, &str), keys| {
        let settings = Settings::new(id, [(1, taken.as_str()), other], cluster.file(keys), cluster.file("state"));
        Driver::open(settings).await.unwrap_err()
    };

    for address in ["localhost", ":7400", "localhost:0", "::1", "udp://localhost:7400"] {
        assert!(matches!(open(1, (2, address), "keys").await, OpenError::Address(NodeId(2))), "{address}");
    }
    assert!(matches!(open(1, (2, &taken), "none").await, OpenError::Keys(KeyFileError::Missing(_))));
    assert!(matches!(open(3, (2, &taken), "keys").await, OpenError::Config(_)), "no member");
    assert!(matches!(open(1, (1, &taken), "keys").await, OpenError::Config(_)), "one id twice");
    assert!(matches!(open(1, (2, &taken), "keys").await, OpenError::Listen(..)));
    assert!(!cluster.file("state").exists());
}

/// A loopback address other than 127.0.0.1.
const HOST: &str = if cfg!(target_os = "macos") { "[::1]" } else { "127.0.0.2" };

struct Cluster {
    folder: tempfile::TempDir,
    members: Vec<Member>,
    /// Keeps other tests from the ports that the nodes use at [`HOST`].
    reserved: Vec<UdpSocket>,
    report: mpsc::UnboundedSender<Work>,
    started: mpsc::UnboundedReceiver<Work>,
    tasks: Vec<JoinHandle<DriverError>>,
}

/// Work that has started, and goes on until the test lets it finish.
struct Work {
    node: u16,
    lease: Leadership,
    finish: oneshot::Sender<()>,
}

impl Cluster {
    fn new(size: u16) -> Self {
        let folder = tempfile::tempdir().unwrap();
        keys::generate(&folder.path().join("keys")).unwrap();
        let members = (1..=size).map(Member::voter).collect();
        let reserved = (1..=size).map(|_| UdpSocket::bind("127.0.0.1:0").unwrap()).collect();
        let (report, started) = mpsc::unbounded_channel();
        Self { folder, members, reserved, report, started, tasks: Vec::new() }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts a node, and a task with its work.
    async fn start(&mut self, node: u16) -> Driver {
        let addresses = self.reserved.iter().map(|socket| format!("{HOST}:{}", socket.local_addr().unwrap().port()));
        let mut settings = Settings::new(node, (1..).zip(addresses), self.file("keys"), self.file(&node.to_string()));
        settings.members.clone_from(&self.members);
        settings.timing = TIMING;
        let driver = Driver::open(settings).await.unwrap();

        let commander = driver.commander();
        let report = self.report.clone();
        self.tasks.push(tokio::spawn(async move {
            let working = commander.while_leading(async move |lease| {
                let (finish, may_finish) = oneshot::channel();
                report.send(Work { node, lease, finish }).unwrap();
                may_finish.await.ok();
            });
            working.await.unwrap_err()
        }));
        driver
    }

    async fn next_work(&mut self) -> Work {
        in_time(self.started.recv()).await.unwrap().unwrap()
    }
}
