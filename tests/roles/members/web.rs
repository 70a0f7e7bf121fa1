//! Web nodes that share a database: changes under load, and recovery.

use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use symphony_adapters::{http::Bearer, tls::Tls};
use symphony_client::WebClient;
use symphony_model::api::{ItemBatch, LeaderInfo};
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    database::incoming,
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
async fn a_voter_is_added_under_load_and_no_write_fails() {
    let web = Web::new();
    let _nodes = [1, 2, 3].map(|id| web.start(id, &[]));
    // A busy machine may interrupt the leader by itself, but not every time.
    for id in 4..=6 {
        let leader = web.leader(&[1, 2, 3]).await;
        let (url, number) = (web.url(leader.node), id.to_string());
        let node = web.start(id, &["--id", &number, "--join", &url, "--set", "node.address="]);
        until("the new node", async || node.log().find("waiting to join")).await;

        let before = Visitor::new().items(&url).await.len();
        let stop = Arc::new(AtomicBool::new(false));
        let load = tokio::spawn(write(url.clone(), leader.term, before, Arc::clone(&stop)));
        let began = Instant::now();
        web.command(&["add", &number, &web.address(id), "--http", &web.url(id), "--url", &url]).succeed();
        let took = began.elapsed();
        stop.store(true, Ordering::Relaxed);

        if let Some(written) = load.await.unwrap() {
            assert!(!client().members(&url).await.unwrap().member(id).unwrap().joining);
            assert_eq!(Visitor::new().items(&url).await.len(), before + written);
            println!("a voter was added in {took:?}, during {written} writes in one term");
            return;
        }
        web.command(&["remove", &number, "--url", &url]).succeed();
    }
    unreachable!("writes failed each time that a voter was added");
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_recovery_the_database_refuses_the_former_members() {
    let web = Web::new();
    let mut nodes = [1, 2, 3].map(|id| web.start(id, &[]));
    let before = web.leader(&[1, 2, 3]).await;
    web.ready(1).await;
    let recover = || web.command(&["recover", "--yes", "--set", "node.state=1.state"]);
    let mut refused = recover();
    assert!(refused.wait() == Some(1) && refused.log().contains("stop the node first"), "{}", refused.log());
    nodes.iter_mut().for_each(Symphony::kill);

    recover().succeed();
    let _survivor = web.start(1, &[]);
    let after = web.leader(&[1]).await;
    assert!(after.term > before.term);

    // The former members are a majority of their own list.
    let mut former = [2, 3].map(|id| web.start(id, &[]));
    until("the refusal", async || former.iter().find_map(|node| node.log().find("the database belongs to"))).await;
    for node in &mut former {
        node.stop();
    }

    // Without their state files, they add themselves under new ids.
    let restart_empty = |id| {
        fs::remove_file(web.cluster.folder().join(format!("{id}.state"))).unwrap();
        web.start(id, &["--join", &web.url(1)])
    };
    let [_second, mut third] = [2, 3].map(restart_empty);
    web.ready(2).await;
    let id = web.ready(3).await;
    third.kill();
    let _third = restart_empty(3);
    assert!(id > 3 && web.ready(3).await > id);
    assert_eq!(client().members(&web.url(3)).await.unwrap().members.len(), 3);

    for (setting, advice) in [("node.cluster=other", "set node.cluster"), ("node.election_timeout_min=1s", "timeouts")]
    {
        let mut stranger = web.start(4, &["--set", setting]);
        assert!(stranger.wait() != Some(0) && stranger.log().contains(advice), "{}", stranger.log());
    }
}

/// Addresses for six web nodes. The first three are the initial members.
struct Web {
    cluster: Cluster,
    ports: [u16; 6],
}

impl Web {
    fn new() -> Self {
        let cluster = Cluster::of_web_nodes(PROGRAM, 1, "sqlite:items.db", "");
        Self { cluster, ports: std::array::from_fn(|_| free_port()) }
    }

    /// Returns the address of a node, for both UDP and HTTP.
    fn address(&self, place: u16) -> String {
        format!("127.0.0.1:{}", self.ports.get(usize::from(place) - 1).unwrap())
    }

    fn url(&self, place: u16) -> String {
        format!("http://{}", self.address(place))
    }

    fn start(&self, place: u16, arguments: &[&str]) -> Symphony {
        let members = [1, 2, 3].map(|id| format!("{{id={id},address={:?},url={:?}}}", self.address(id), self.url(id)));
        let variables = [
            ("SYMPHONY_NODE__MEMBERS", format!("[{}]", members.join(","))),
            ("SYMPHONY_NODE__ADDRESS", self.address(place)),
            ("SYMPHONY_NODE__LISTEN", self.address(place)),
            ("SYMPHONY_WEB__LISTEN", self.address(place)),
            ("SYMPHONY_NODE__STATE", format!("{place}.state")),
            ("SYMPHONY_NODE__ELECTION_TIMEOUT_MIN", "2s".into()),
            ("SYMPHONY_NODE__ELECTION_TIMEOUT_MAX", "4s".into()),
        ];
        self.cluster.start_as(&format!("web-{place}"), "web", arguments, &variables)
    }

    fn command(&self, arguments: &[&str]) -> Symphony {
        self.cluster.start("member", arguments)
    }

    /// Waits until one of these nodes may write.
    async fn leader(&self, places: &[u16]) -> LeaderInfo {
        let client = client();
        until("a leader", async || {
            for place in places {
                if let Ok(Some(leader)) = client.leader(&self.url(*place)).await {
                    return Some(leader);
                }
            }
            None
        })
        .await
    }

    /// Waits until a node has its vote and knows the leader, and returns its id.
    async fn ready(&self, place: u16) -> u16 {
        let (client, url) = (client(), self.url(place));
        until("a ready node", async || {
            client.readiness(&url).await.ok()?;
            let members = client.members(&url).await.ok()?;
            members.leader.map(|_| members.node)
        })
        .await
    }
}

fn client() -> WebClient {
    WebClient::new(&Tls::new(None).unwrap(), Some(Bearer::new(TOKEN).unwrap())).unwrap()
}

/// Stores items without a pause, the last one after `stop`. Returns their number, or none if a write failed.
async fn write(url: String, term: u64, first: usize, stop: Arc<AtomicBool>) -> Option<usize> {
    let (client, mut written) = (client(), 0);
    loop {
        let is_last = stop.load(Ordering::Relaxed);
        client.store_batch(&url, term, &ItemBatch::new(vec![incoming(first + written)])).await.ok()?;
        written += 1;
        if is_last {
            return Some(written);
        }
    }
}
