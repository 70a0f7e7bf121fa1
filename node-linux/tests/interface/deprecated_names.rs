//! Programs that use the Rust names of release 0.0.

#![allow(deprecated, reason = "the deprecated names are under test")]
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that goes wrong may panic")]

use std::path::Path;

use axum::{Router, routing::any};
use symphony::{
    config, election,
    keys::{self, Step},
    manager::Manager,
    web::leadership::{self, Candidate, ElectionView},
};
use symphony_adapters::{
    broker::{self, Message},
    database::{Database, Token},
    driver::{Driver, Lease},
    ftp::{RemoteFile, StableFiles},
    http::{Bearer, Health, WebClient, closed, guarded},
    store::{Record, Store},
    tls::Tls,
    udp,
};
use symphony_core::{ClusterId, Command, Config, Key, KeyRing, Member, NodeId, Role, Timing};
use symphony_test_support::in_time;
use tokio::{
    net::TcpListener,
    sync::{mpsc, watch},
};
use tokio_util::sync::CancellationToken;

#[tokio::test]
async fn a_driver_starts_with_the_old_configuration_and_resigns() {
    let folder = tempfile::tempdir().unwrap();
    let keys = KeyRing::new(Key::new(1, [7; 32]));
    let config = Config::new(ClusterId([1; 16]), NodeId(1), &[Member::voter(1)], Timing::LOCAL, keys, 1).unwrap();
    let store: (Store, Record) = Store::open(&folder.path().join("state")).unwrap();
    let socket = udp::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let driver = Driver::start(config, store, socket, udp::resolve([].into())).unwrap();
    let mut status = driver.status();
    in_time(status.wait_for(|status| status.lease.and_then(Lease::remaining).is_some())).await.unwrap().unwrap();
    driver.command(Command::Resign).await.unwrap();
    in_time(status.wait_for(|status| status.role == Role::Follower)).await.unwrap().unwrap();
}

#[tokio::test]
async fn an_election_starts_from_its_section() {
    let folder = tempfile::tempdir().unwrap();
    let (state, keys) = (folder.path().join("state"), folder.path().join("keys"));
    keys::generate(&keys).unwrap();
    keys::rotate(&keys, &Step::Add { from: None }).unwrap();
    let node = config::Node { id: 7, listen: "127.0.0.1:0".parse().unwrap(), state, keys, ..config::Node::default() };
    let (driver, _keys) = election::start(&node).await.unwrap();
    in_time(driver.status().wait_for(|status| status.leader == Some(NodeId(7)))).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_candidate_is_promoted_and_stops_writing_as_soon_as_its_view_changes() {
    let folder = tempfile::tempdir().unwrap();
    let candidate = Candidate {
        me: 2,
        url: "http://127.0.0.1:1".into(),
        managers: Vec::new(),
        database: database(folder.path()).await,
        client: client(),
        raise: mpsc::channel(1).0,
        health: Health::new(),
    };
    let (election, views) = watch::channel(ElectionView::default());
    let (mut handle, _task) = leadership::start(candidate, views, CancellationToken::new());
    election.send_replace(ElectionView { term: 3, leader: Some(2), is_leader: true, lease_until: None });
    in_time(handle.promotion_changed()).await.unwrap();
    assert_eq!(handle.current().promoted, Some(Token { term: 3, holder: 2 }));
    election.send_modify(|view| view.lease_until = Some(std::time::Instant::now()));
    assert_eq!(handle.current().promoted, None);
}

#[tokio::test]
async fn a_client_lists_and_replays_the_dead_letters_of_a_manager() {
    let (folder, tls) = (tempfile::tempdir().unwrap(), Tls::new(None).unwrap());
    let queue = format!("sqlite:{}", folder.path().join("queue.db").display());
    let broker = broker::open_over(&queue, "items", &tls).await.unwrap();
    let message = Message { id: "one".into(), content_type: "text/plain".into(), body: "1".into() };
    broker.bury(&message, "a test").await.unwrap();
    let database = database(folder.path()).await;
    let (settings, health) = (config::Manager::default(), Health::new());
    let manager = Manager { settings, ftp: None, broker, database, mailer: None, bearer: bearer(), tls, health };
    let (listener, url) = listen().await;
    tokio::spawn(Box::pin(manager.run(listener, CancellationToken::new())));

    let client = client();
    assert_eq!(client.dead_letters(&url, 10).await.unwrap().letters[0].message_id, "one");
    assert_eq!(client.dead_mails(&url, 10).await.unwrap().total, 0);
    assert_eq!(client.dead_files(&url, 10).await.unwrap().total, 0);
    assert_eq!(client.replay(&url, Some("one")).await.unwrap().replayed, 1);
}

#[tokio::test]
async fn guarded_routes_can_be_read_without_the_token_and_closed_ones_cannot() {
    symphony_adapters::tls::install_provider();
    let route = |path| Router::new().route(path, any(async || ()));
    let router = guarded(route("/guarded"), bearer()).merge(closed(route("/closed"), bearer()));
    let (listener, url) = listen().await;
    tokio::spawn(axum::serve(listener, router).into_future());
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for (method, path, status) in [("GET", "guarded", 200), ("POST", "guarded", 401), ("GET", "closed", 401)] {
        let response = client.request(method.parse().unwrap(), format!("{url}/{path}")).send().await.unwrap();
        assert_eq!(response.status(), status, "{method} {path}");
    }
}

#[test]
fn a_file_is_stable_when_two_listings_agree() {
    let file = |name: &str, size| RemoteFile { name: name.into(), path: name.into(), size, modified_at_ms: 1 };
    let mut files = StableFiles::new();
    assert_eq!(files.look(vec![file("a", 1), file("b", 1)]), []);
    assert_eq!(files.look(vec![file("a", 1), file("b", 2), file("c", 1)]), [file("a", 1)]);
}

fn bearer() -> Bearer {
    Bearer::new("a-token-that-is-long-enough-for-a-test").unwrap()
}

fn client() -> WebClient {
    WebClient::over(&Tls::new(None).unwrap(), Some(bearer())).unwrap()
}

async fn database(folder: &Path) -> Database {
    let url = format!("sqlite:{}", folder.join("symphony.db").display());
    Database::open_over(&url, &Tls::new(None).unwrap()).await.unwrap()
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    (listener, url)
}

/// Compiles only while programs can match the steps of a rotation without a wildcard.
const _: fn(Step) = |step| match step {
    Step::Add { .. } | Step::Switch | Step::Drop => {}
};
