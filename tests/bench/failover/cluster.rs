//! Drivers on loopback that can be killed and restarted.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
    time::{Duration, Instant},
};

use symphony_adapters::{
    driver::{Driver, Status},
    store::Store,
    udp::{self, Names},
};
use symphony_raft::{ClusterId, Config, Key, KeyRing, Member, NodeId, Timing};
use symphony_test_support::{PATIENCE, Wait, in_time};
use tokio::{net::UdpSocket, sync::watch};

use super::{FailoverSettings, relay};

/// A cluster of drivers.
#[derive(Debug)]
pub struct FailoverCluster {
    folder: tempfile::TempDir,
    members: Vec<Member>,
    timing: Timing,
    secret: [u8; 32],
    sockets: BTreeMap<u16, SocketAddr>,
    book: watch::Sender<Names>,
    drivers: BTreeMap<u16, Driver>,
}

impl FailoverCluster {
    /// Starts all nodes.
    pub async fn start(settings: &FailoverSettings) -> Result<Self, String> {
        let mut cluster = Self {
            folder: tempfile::tempdir().map_err(|error| error.to_string())?,
            members: (1..=settings.nodes).map(Member::voter).collect(),
            timing: Timing {
                heartbeat_interval: settings.heartbeat.into(),
                election_timeout_min: settings.timeout.0.into(),
                election_timeout_max: settings.timeout.1.into(),
                clock_drift_max_percent: 1,
            },
            secret: rand::random(),
            sockets: BTreeMap::new(),
            book: watch::Sender::new(Names::new()),
            drivers: BTreeMap::new(),
        };
        let mut sockets = Vec::new();
        let mut book = Names::new();
        for id in 1..=settings.nodes {
            let socket = bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).await?;
            let address = socket.local_addr().map_err(|error| error.to_string())?;
            cluster.sockets.insert(id, address);
            let reached_at = match settings.loss_percent {
                0 => address,
                percent => relay::start(address, percent).await.map_err(|error| error.to_string())?,
            };
            book.insert(NodeId(id), reached_at.to_string());
            sockets.push((id, socket));
        }
        cluster.book.send_replace(book);
        for (id, socket) in sockets {
            cluster.start_node(id, socket)?;
        }
        Ok(cluster)
    }

    /// Stops a node without notifying its peers.
    ///
    /// # Errors
    /// Its thread panicked.
    pub async fn kill(&mut self, id: u16) -> Result<(), String> {
        match self.drivers.remove(&id) {
            Some(driver) => driver.stop().await.map_err(|error| error.to_string()),
            None => Ok(()),
        }
    }

    /// Restarts a stopped node from its persistent state.
    pub async fn revive(&mut self, id: u16) -> Result<(), String> {
        let address = *self.sockets.get(&id).ok_or("no such node")?;
        let socket = bind(address).await?;
        self.start_node(id, socket)
    }

    /// Waits until all nodes follow the same leader, which holds a lease.
    ///
    /// # Errors
    /// They do not in time.
    pub async fn agreement(&self) -> Result<(u16, u64), String> {
        let wait = Wait::start();
        loop {
            let seen = self.seen();
            let leader = seen.iter().find(|status| status.lease.is_some());
            if let Some(leader) = leader
                && seen.iter().all(|status| (status.leader, status.term) == (Some(leader.id), leader.term))
            {
                return Ok((leader.id.0, leader.term));
            }
            if wait.has_stalled() {
                return Err(format!("no agreement within {PATIENCE:?}: {seen:?}"));
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Waits for a leader of a later term. Returns when it was seen, and its term.
    ///
    /// # Errors
    /// There is none within a minute.
    pub async fn next_leader(&self, term: u64) -> Result<(Instant, u64), String> {
        let (found, mut first) = tokio::sync::mpsc::channel(1);
        for driver in self.drivers.values() {
            let (mut status, found) = (driver.status(), found.clone());
            tokio::spawn(async move {
                let elected = status.wait_for(|status| status.is_leader() && status.term > term).await;
                let elected = elected.map(|status| status.term);
                if let Ok(term) = elected {
                    // Only the first result is read.
                    let _ = found.try_send((Instant::now(), term));
                }
            });
        }
        drop(found);
        in_time(first.recv()).await.ok().flatten().ok_or_else(|| "nobody was elected".into())
    }

    fn start_node(&mut self, id: u16, socket: UdpSocket) -> Result<(), String> {
        let keys = KeyRing::new(Key::new(1, self.secret));
        let config = Config::new(ClusterId([1; 16]), NodeId(id), &self.members, self.timing, keys, rand::random())
            .map_err(|error| error.to_string())?;
        let store = Store::open(&self.folder.path().join(id.to_string())).map_err(|error| error.to_string())?;
        let driver = Driver::start_with_names(config, store, socket, self.book.subscribe())
            .map_err(|error| error.to_string())?;
        self.drivers.insert(id, driver);
        Ok(())
    }

    fn seen(&self) -> Vec<Status> {
        self.drivers.values().map(|driver| driver.status().borrow().clone()).collect()
    }
}

async fn bind(address: SocketAddr) -> Result<UdpSocket, String> {
    udp::bind(address).await.map_err(|error| format!("{address}: {error}"))
}
