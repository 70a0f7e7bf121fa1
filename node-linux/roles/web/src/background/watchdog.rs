//! Makes a leader that cannot serve HTTP hand the leadership over.
//!
//! Each node requests `/healthz` from its own server, over a new connection each time, as a client would. The responses
//! feed the watchdog of the election ([`Commander::feed_watchdog`]). It runs on another thread, so it also notices if
//! the runtime of the HTTP server hangs.

use std::time::Duration;

use symphony_adapters::{driver::Commander, tls};
use symphony_service::own_client;
use tokio::time::{Instant, sleep};

/// Intervals of the watchdog.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    /// Time between requests.
    pub(crate) every: Duration,
    /// Longest wait for a response.
    pub(crate) timeout: Duration,
    /// Time without a response after which the node does not lead. It covers several requests, because a machine may
    /// pause.
    pub(crate) patience: Duration,
    /// Responses in a row after which the node may lead again.
    pub(crate) recovery: u32,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            every: Duration::from_secs(2),
            timeout: Duration::from_secs(5),
            patience: Duration::from_secs(20),
            recovery: 5,
        }
    }
}

/// Feeds the watchdog while the server at `base_url` responds, until the election ends.
pub(crate) async fn run(base_url: &str, commander: &Commander, timing: Timing) {
    let Some(client) = own_client(timing.timeout) else { return };
    let url = format!("{base_url}/healthz");
    while commander.feed_watchdog(timing.patience).await.is_ok() {
        wait_for_response(&client, &url, timing).await;
    }
}

/// Returns when the server has responded. After the watchdog has expired, several responses in a row are needed.
async fn wait_for_response(client: &reqwest::Client, url: &str, timing: Timing) {
    let fed = Instant::now();
    let mut responses = 0;
    loop {
        sleep(timing.every).await;
        match client.get(url).send().await.and_then(reqwest::Response::error_for_status) {
            Ok(_) => responses += 1,
            Err(error) => {
                responses = 0;
                tracing::warn!(error = tls::describe(&error), "this node does not answer its own request");
            }
        }
        let needed = if fed.elapsed() < timing.patience { 1 } else { timing.recovery };
        if responses >= needed {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, net::SocketAddr};

    use symphony_adapters::{
        driver::Driver,
        http::{Health, operations, serve},
        store::Store,
        udp,
    };
    use symphony_raft::{ClusterId, Command, Config, Key, KeyRing, Member, NodeId, Timing as ElectionTiming};
    use symphony_test_support::until;
    use tokio::{
        net::{TcpListener, TcpStream},
        sync::watch,
    };
    use tokio_util::sync::CancellationToken;

    use super::*;

    /// Tolerates a machine that pauses for a second or two.
    const TIMING: Timing = Timing {
        every: Duration::from_millis(50),
        timeout: Duration::from_secs(5),
        patience: Duration::from_secs(5),
        recovery: 5,
    };

    const ELECTION: ElectionTiming = ElectionTiming {
        heartbeat_interval: symphony_raft::Duration::from_millis(100),
        election_timeout_min: symphony_raft::Duration::from_millis(1000),
        election_timeout_max: symphony_raft::Duration::from_millis(2000),
        ..ElectionTiming::LOCAL
    };

    struct WatchedNode {
        driver: Driver,
        address: SocketAddr,
        server: CancellationToken,
    }

    impl WatchedNode {
        async fn serve(&mut self) {
            self.server = CancellationToken::new();
            let listener = TcpListener::bind(self.address).await.unwrap();
            self.address = listener.local_addr().unwrap();
            tokio::spawn(serve(listener, operations(&Health::new()), self.server.clone()));
        }
    }

    async fn cluster(folder: &std::path::Path) -> BTreeMap<u16, WatchedNode> {
        tls::install_provider();
        let mut sockets = BTreeMap::new();
        for id in 1..=3 {
            sockets.insert(id, udp::bind("127.0.0.1:0".parse().unwrap()).await.unwrap());
        }
        let names: BTreeMap<_, _> =
            sockets.iter().map(|(id, socket)| (NodeId(*id), socket.local_addr().unwrap().to_string())).collect();
        let mut nodes = BTreeMap::new();
        for (id, socket) in sockets {
            let keys = KeyRing::new(Key::new(1, [1; 32]));
            let members = [1, 2, 3].map(Member::voter);
            let config = Config::new(ClusterId([9; 16]), NodeId(id), &members, ELECTION, keys, 1).unwrap();
            let store = Store::open(&folder.join(format!("{id}.state"))).unwrap();
            let driver = Driver::start_with_names(config, store, socket, watch::channel(names.clone()).1).unwrap();
            let address = "127.0.0.1:0".parse().unwrap();
            let mut node = WatchedNode { driver, address, server: CancellationToken::new() };
            node.serve().await;
            let url = format!("http://{}", node.address);
            let commander = node.driver.commander();
            tokio::spawn(async move { run(&url, &commander, TIMING).await });
            nodes.insert(id, node);
        }
        nodes
    }

    /// Returns the node that leads with a lease.
    fn leader_among(nodes: &BTreeMap<u16, WatchedNode>) -> Option<u16> {
        nodes.iter().find(|(_, node)| node.driver.status().borrow().lease.is_some()).map(|(id, _)| *id)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_leader_that_cannot_serve_hands_over_and_does_not_campaign_until_it_can() {
        let folder = tempfile::tempdir().unwrap();
        let mut nodes = cluster(folder.path()).await;
        let leader = until("a leader", async || leader_among(&nodes)).await;
        nodes[&leader].server.cancel();
        until("the end of the server", async || TcpStream::connect(nodes[&leader].address).await.is_err()).await;
        // A node can also lose its term to a busy machine. Only after this time has its watchdog certainly expired.
        sleep(TIMING.patience + Duration::from_secs(1)).await;
        until("the handover", async || !nodes[&leader].driver.status().borrow().is_leader()).await;
        let next = until("a successor", async || leader_among(&nodes).filter(|next| *next != leader)).await;

        // An operator cannot make it the successor.
        nodes[&leader].driver.command(Command::Resume).await.unwrap();
        let take_back = Command::Transfer(Some(NodeId(leader)));
        assert!(nodes[&next].driver.command(take_back).await.is_err(), "it would campaign");

        nodes.get_mut(&leader).unwrap().serve().await;
        until("its return", async || {
            for node in nodes.values() {
                // Nodes that do not lead refuse this. So does the leader, until the node campaigns again.
                let _ = node.driver.command(take_back).await;
            }
            nodes[&leader].driver.status().borrow().is_leader()
        })
        .await;
    }
}
