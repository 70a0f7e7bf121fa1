//! Drivers with real sockets, files and clocks.

#[cfg(target_os = "linux")]
mod dead_disk;

use std::{collections::BTreeMap, net::SocketAddr, path::Path};

use symphony_adapters::{
    driver::{Driver, DriverError, EndCode, Status},
    http::metrics,
    store::{self, Store, StoreError},
    udp,
};
use symphony_raft::{ClusterId, Command, CommandError, Config, Key, KeyRing, Member, NodeId, Retirement, Term, Timing};
use symphony_test_support::{PATIENCE, in_time, until};
use tokio::{net::UdpSocket, sync::watch};

/// Timeouts long enough for a leader to survive when the machine stalls for half a second.
const TIMING: Timing = Timing {
    heartbeat_interval: symphony_raft::Duration::from_millis(100),
    election_timeout_min: symphony_raft::Duration::from_millis(1000),
    election_timeout_max: symphony_raft::Duration::from_millis(2000),
    ..Timing::LOCAL
};

struct DriverCluster {
    folder: tempfile::TempDir,
    names: BTreeMap<NodeId, String>,
    drivers: BTreeMap<u16, Driver>,
}

impl DriverCluster {
    async fn start(size: u16) -> Self {
        Self::start_from(1, size).await
    }

    async fn start_from(first: u16, size: u16) -> Self {
        let mut sockets = BTreeMap::new();
        for id in first..first + size {
            sockets.insert(id, udp::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap());
        }
        let names =
            sockets.iter().map(|(id, socket)| (NodeId(*id), socket.local_addr().unwrap().to_string())).collect();
        let mut cluster = Self { folder: tempfile::tempdir().unwrap(), names, drivers: BTreeMap::new() };
        for (id, socket) in sockets {
            cluster.start_node(id, socket);
        }
        cluster
    }

    fn start_node(&mut self, id: u16, socket: UdpSocket) {
        let members: Vec<Member> = self.names.keys().map(|id| Member::voter(id.0)).collect();
        self.start_node_with(id, socket, &members, KeyRing::new(key(1)));
    }

    fn start_node_with(&mut self, id: u16, socket: UdpSocket, members: &[Member], keys: KeyRing) {
        let config = Config::new(ClusterId([9; 16]), NodeId(id), members, TIMING, keys, 1).unwrap();
        let store = Store::open(&self.state(id)).unwrap();
        let driver = Driver::start_with_names(config, store, socket, watch::channel(self.names.clone()).1).unwrap();
        self.drivers.insert(id, driver);
    }

    fn state(&self, id: u16) -> std::path::PathBuf {
        Path::new(self.folder.path()).join(id.to_string()).join("node.state")
    }

    async fn restart(&mut self, id: u16) {
        let socket = udp::bind(self.names[&NodeId(id)].parse().unwrap()).await.unwrap();
        self.start_node(id, socket);
    }

    /// Waits until a node's status satisfies `condition`.
    async fn see(&self, id: u16, condition: impl FnMut(&Status) -> bool) -> Status {
        let mut status = self.drivers[&id].status();
        in_time(status.wait_for(condition)).await.unwrap().unwrap().clone()
    }

    /// Returns why the latest leadership of a node has ended.
    async fn end_code(&self, id: u16) -> Option<EndCode> {
        let tenures = self.drivers[&id].commander().tenures().await.unwrap();
        tenures.iter().rfind(|tenure| tenure.leader == id)?.end_code
    }

    async fn stop(&mut self, id: u16) {
        self.drivers.remove(&id).unwrap().stop().await.unwrap();
    }

    /// Waits until all running nodes agree that one of them leads. Returns its id and term.
    async fn leader(&self) -> (u16, u64) {
        until("one leader for all", async || {
            let seen: Vec<Status> = self.drivers.values().map(|driver| driver.status().borrow().clone()).collect();
            let (leader, term) = (seen[0].leader?, seen[0].term);
            let is_agreed = seen.iter().all(|status| (status.leader, status.term) == (Some(leader), term));
            (is_agreed && self.drivers.contains_key(&leader.0)).then_some((leader.0, term))
        })
        .await
    }
}

/// Returns the cluster key with this id.
fn key(id: u8) -> Key {
    Key::new(id, [id; 32])
}

/// Returns a counter of the process-wide metrics recorder, or 0 if it does not exist.
fn counted(name: &str, labels: &str) -> u64 {
    let metrics = metrics::install().render();
    let line = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(labels));
    line.map_or(0, |count| count.trim().parse().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_is_elected_and_replaced_when_it_stops() {
    let mut cluster = DriverCluster::start(3).await;
    let (first, term) = cluster.leader().await;
    cluster.stop(first).await;
    let (second, later) = cluster.leader().await;
    assert_ne!(first, second);
    assert!(later > term);
    cluster.restart(first).await;
    assert_eq!(cluster.leader().await, (second, later));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_holds_a_lease_and_a_follower_none() {
    let cluster = DriverCluster::start(3).await;
    let (leader, _) = cluster.leader().await;
    cluster.see(leader, |status| status.lease.is_some()).await;
    let follower = cluster.drivers.iter().find(|(id, _)| **id != leader).unwrap().1;
    assert_eq!(follower.status().borrow().lease, None);
    let refused = follower.command(Command::Transfer(None)).await;
    assert!(matches!(refused, Err(DriverError::Command(CommandError::NotLeader))));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_resigns_is_replaced_before_it_goes() {
    let mut cluster = DriverCluster::start(3).await;
    let (leader, _) = cluster.leader().await;
    cluster.see(leader, |status| status.lease.is_some()).await;
    cluster.drivers[&leader].resign(PATIENCE).await;
    assert!(!cluster.drivers[&leader].status().borrow().is_leader());
    assert_eq!(cluster.end_code(leader).await, Some(EndCode::Stopped));
    cluster.see(leader, |status| status.leader.is_some_and(|next| next.0 != leader)).await;
    cluster.stop(leader).await;
    assert_ne!(cluster.leader().await.0, leader);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_term_survives_a_restart_of_every_node() {
    let mut cluster = DriverCluster::start(3).await;
    let (_, term) = cluster.leader().await;
    for id in 1..=3 {
        cluster.stop(id).await;
    }
    for id in 1..=3 {
        cluster.restart(id).await;
    }
    assert!(cluster.leader().await.1 > term);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_record_of_a_running_node_cannot_be_opened_again() {
    let mut cluster = DriverCluster::start(1).await;
    cluster.leader().await;
    assert!(matches!(Store::open(&cluster.state(1)), Err(StoreError::InUse(_))));
    cluster.stop(1).await;
    assert!(Store::open(&cluster.state(1)).is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_is_changed_under_a_leader_that_stays() {
    let cluster = DriverCluster::start(3).await;
    let before = cluster.leader().await;
    let (old, new) = (key(1), key(2));
    let steps = [
        KeyRing::new(old.clone()).also_accepting(new.clone()),
        KeyRing::new(new.clone()).also_accepting(old),
        KeyRing::new(new),
    ];
    for keys in steps {
        for driver in cluster.drivers.values() {
            driver.set_keys(keys.clone()).await.unwrap();
            // The lease is extended only if heartbeat replies still arrive.
            let lease = cluster.see(before.0, |status| status.lease.is_some()).await.lease.unwrap();
            let status = cluster.drivers[&before.0].status();
            until("a longer lease", async || status.borrow().lease.filter(|later| *later != lease)).await;
        }
    }
    assert_eq!(cluster.leader().await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_lost_its_record_retires_for_good() {
    let mut cluster = DriverCluster::start(3).await;
    let before = cluster.leader().await;
    let lost = if before.0 == 1 { 2 } else { 1 };
    cluster.stop(lost).await;
    std::fs::remove_file(cluster.state(lost)).unwrap();
    cluster.restart(lost).await;
    let retired = cluster.see(lost, |status| status.retirement().is_some()).await;
    assert!(matches!(retired.retirement(), Some(Retirement::IdTaken { .. })), "{retired:?}");
    // The status shows the retirement before it is saved.
    until("the saved retirement", async || store::read(&cluster.state(lost)).unwrap().is_retired().then_some(())).await;

    cluster.stop(lost).await;
    cluster.restart(lost).await;
    let retired = cluster.see(lost, |status| status.retirement().is_some()).await;
    assert_eq!(retired.retirement(), Some(Retirement::Earlier), "the retirement was not read from the state file");
    let refused = cluster.drivers[&lost].command(Command::Resume).await;
    assert!(matches!(refused, Err(DriverError::Command(CommandError::Retired))));
    cluster.see(before.0, |status| status.is_leader() && status.term == before.1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_wrong_key_is_refused_counted_and_disturbs_nobody() {
    metrics::install();
    let mut cluster = DriverCluster::start(3).await;
    let before = cluster.leader().await;
    // Other tests share the counters of nodes 1 to 3, but none of them uses a wrong key.
    let refused = |reason: &str| {
        counted("symphony_datagrams_refused_total", &format!("{{node=\"{}\",reason=\"{reason}\"}}", before.0))
    };
    let wrong = if before.0 == 1 { 2 } else { 1 };
    cluster.stop(wrong).await;
    let socket = udp::bind(cluster.names[&NodeId(wrong)].parse().unwrap()).await.unwrap();
    let members: Vec<Member> = cluster.names.keys().map(|id| Member::voter(id.0)).collect();
    cluster.start_node_with(wrong, socket, &members, KeyRing::new(Key::new(1, [0xEE; 32])));
    until("forged datagrams counted", async || (refused("forged") >= 3).then_some(())).await;
    let status = cluster.drivers[&wrong].status().borrow().clone();
    assert_eq!(status.leader, None, "the node with the wrong key knows a leader");
    cluster.see(before.0, |status| status.is_leader() && status.term == before.1).await;
    assert!(counted("symphony_datagrams_accepted_total", &format!("{{node=\"{}\"}}", before.0)) > 0);
}

/// Uses unique node ids, because metrics are process-wide and other tests use nodes 1 to 3.
#[tokio::test(flavor = "multi_thread")]
async fn what_a_node_is_can_be_measured() {
    metrics::install();
    let measured = |name: &str, labels: &str| {
        let figures = metrics::install().render();
        let value = figures.lines().find_map(|line| line.strip_prefix(&format!("{name}{labels} ")));
        value.unwrap_or_else(|| panic!("{name}{labels}: {figures}")).parse::<f64>().unwrap()
    };
    let mut cluster = DriverCluster::start_from(41, 3).await;
    let (leader, term) = cluster.leader().await;
    for id in 41..=43 {
        let label = format!("{{node=\"{id}\"}}");
        let is_leader = if id == leader { 1.0 } else { 0.0 };
        assert_eq!(measured("symphony_leader", &label), is_leader, "{id}");
        assert_eq!(measured("symphony_term", &label), term as f64, "{id}");
        assert_eq!(measured("symphony_state_unsaved", &label), 0.0, "{id}");
    }
    cluster.stop(leader).await;
    assert_eq!(measured("symphony_leader", &format!("{{node=\"{leader}\"}}")), 0.0, "a stopped node");
    std::fs::remove_file(cluster.state(leader)).unwrap();
    cluster.restart(leader).await;
    cluster.see(leader, |status| status.retirement().is_some()).await;
    let kinds = ["clock_went_back", "impostor", "peer_rolled_back", "members_differ"].map(|kind| (kind, 0.0));
    for (kind, stands) in [("retired", 1.0)].into_iter().chain(kinds) {
        assert_eq!(measured("symphony_alarm", &format!("{{node=\"{leader}\",kind=\"{kind}\"}}")), stands, "{kind}");
    }
}

/// A leader raises its term like this when the fence in the database has a term that no node remembers.
#[tokio::test(flavor = "multi_thread")]
async fn a_term_from_outside_takes_the_cluster_there() {
    let mut cluster = DriverCluster::start(3).await;
    let (leader, _) = cluster.leader().await;
    cluster.drivers[&leader].command(Command::RaiseTerm(Term(1000))).await.unwrap();
    cluster.see(leader, |status| status.term > 1000 && status.leader.is_some()).await;
    let (next, term) = cluster.leader().await;
    assert!(term > 1000);
    cluster.stop(next).await;
    cluster.restart(next).await;
    assert!(cluster.leader().await.1 > 1000, "the term was not saved");
}

/// The node reaches only a follower, which refuses the pre-vote because it hears the leader.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_a_leader_says_who_stands_in_its_way_and_why() {
    let mut cluster = DriverCluster::start(3).await;
    let (leader, _) = cluster.leader().await;
    let cut_off = if leader == 1 { 2 } else { 1 };
    let third = 6 - leader - cut_off;
    cluster.stop(cut_off).await;
    let nobody = udp::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap();
    let address = cluster.names.insert(NodeId(leader), nobody.local_addr().unwrap().to_string());
    cluster.restart(cut_off).await;
    cluster.names.insert(NodeId(leader), address.unwrap());
    let refused =
        format!("no other leader heard since the start; node {third} refused the pre-vote: it heard a leader ");
    let status = cluster.see(cut_off, |status| status.reason.starts_with(&refused)).await;
    let ago_ms = status.reason.strip_prefix(&refused).and_then(|rest| rest.strip_suffix(" ms ago")).unwrap();
    assert!(ago_ms.parse::<u64>().unwrap() < TIMING.election_timeout_min.as_millis(), "{status:?}");
}
