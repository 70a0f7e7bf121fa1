//! The data that each release has written open, whole, with this version.

mod fixture;
mod pipeline;

use std::sync::{Arc, Mutex};

use axum::{
    Router,
    extract::Path,
    response::Html,
    routing::{get, post},
};
use serde_json::{Value, json};
use symphony_adapters::store;
use symphony_raft::{NodeId, Term};
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::TOKEN,
    servers::{files::FileServer, serve_router},
    symphony::{Symphony, Visitor},
};
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

use self::fixture::{Fixture, proxy_variables, send, until_answered};
use crate::PROGRAM;

/// The prices of the tracked products: two that the release has seen, and the one after the upgrade.
const PRICES: [&str; 3] = ["249.90", "199.90", "149.90"];

/// The releases whose recorded election today's rules decide differently, each with its version.
const DECIDED_DIFFERENTLY: [(&str, &str); 1] = [("916e7dd", "0.1.0")];

#[test]
fn state_files_keep_term_vote_and_peers() {
    for fixture in Fixture::all("cluster") {
        let term = Term(fixture.expected["term"].as_u64().unwrap());
        let leader = NodeId(fixture.expected["leader"].as_u64().unwrap().try_into().unwrap());
        let mut votes = 0;
        for id in 1..=3 {
            let state = store::read(&fixture.folder.join(format!("{id}.state"))).unwrap();
            let mut peers: Vec<_> = state.peers().iter().map(|peer| peer.id.0).collect();
            peers.sort_unstable();
            assert_eq!(peers, Vec::from_iter((1..=3).filter(|peer| *peer != id)), "{}", fixture.release);
            assert_eq!(state.term(), term, "{}", fixture.release);
            votes += usize::from(state.vote() == Some(leader));
        }
        assert!(votes >= 2, "the leader of release {} has {votes} votes", fixture.release);
    }
}

#[test]
fn recordings_replay_with_the_same_decisions() {
    let is_same = |fixture: &Fixture| DECIDED_DIFFERENTLY.iter().all(|(release, _)| *release != fixture.release);
    for fixture in Fixture::all("recording").into_iter().filter(is_same) {
        let mut replay = start_replay(&fixture);
        replay.succeed();

        let elected = [&fixture.expected["leader"], &fixture.expected["term"]].map(Value::to_string);
        // The columns are time, node, term and role.
        let is_elected = |line: &str| line.split_whitespace().skip(1).take(3).eq([&elected[0], &elected[1], "leader"]);
        assert!(replay.output().lines().any(is_elected), "release {}:\n{}", fixture.release, replay.output());
    }
}

#[test]
fn a_recording_with_other_decisions_names_the_version_to_use() {
    let fixtures = Fixture::all("recording");
    for (release, version) in DECIDED_DIFFERENTLY {
        let mut replay = start_replay(fixtures.iter().find(|fixture| fixture.release == release).unwrap());
        assert_eq!(replay.wait(), Some(3));

        let output = replay.output();
        assert!(output.contains(&format!("decides otherwise than the node did; use symphony {version}")), "{output}");
        assert!(!output.contains("damaged"), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pipeline_goes_on_with_its_database_queue_and_journal() {
    let ftp = FileServer::own(PROGRAM);
    for fixture in Fixture::all("sqlite") {
        pipeline::assert_goes_on(&fixture, &format!("sqlite:{}/symphony.db", fixture.folder.display()), &ftp).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn serve_goes_on_with_its_folder() {
    for fixture in Fixture::all("serve") {
        assert_serves(&fixture, "symphony-data").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn serve_goes_on_with_its_backup() {
    for fixture in Fixture::all("serve") {
        let arguments = ["restore", "--data", "restored", "prices.backup"];
        Symphony::start(PROGRAM, &fixture.folder, "restore", arguments, &[]).succeed();
        assert_serves(&fixture, "restored").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manager_without_its_database_tells_the_channel_of_its_state_file() {
    for fixture in Fixture::all("manager") {
        let outside = Outside::start().await;
        let [listen, closed] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
        let settings = format!(
            r#"
            api = {{ token = "{TOKEN}", private_network = true }}
            broker.url = "sqlite:queue.db"
            database.url = "postgres://symphony@{closed}/symphony"
            ftp = {{ address = "{closed}", password = "{TOKEN}" }}
            mail = {{ url = "file:mails", to = ["operator@localhost"], fault_after = "1s" }}
            manager = {{ listen = "{listen}", web = ["http://{closed}"], state = "manager.state" }}"#
        );
        std::fs::write(fixture.folder.join("symphony.toml"), settings).unwrap();
        let _manager =
            Symphony::start(PROGRAM, &fixture.folder, "manager", ["manager"], &proxy_variables(&outside.url));

        let notice = until("a notice", async || outside.alerts.lock().unwrap().pop()).await;
        assert_eq!(serde_json::from_str::<Value>(&notice).unwrap()["topic"], fixture.expected["topic"]);
    }
}

fn start_replay(fixture: &Fixture) -> Symphony {
    Symphony::start(PROGRAM, &fixture.folder, "replay", ["replay", "recording.json"], &[])
}

/// Asserts that token, password and data are those of the release, and that its channel gets the next fall of a price.
async fn assert_serves(fixture: &Fixture, data: &str) {
    let release = &fixture.release;
    let outside = Outside::start().await;
    let listen = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{listen}");
    let arguments =
        ["serve", "--data", data, "--listen", &listen, "--private-network", "--set", "manager.listen=127.0.0.1:0"];
    let mut serve = Symphony::start(PROGRAM, &fixture.folder, "serve", arguments, &proxy_variables(&outside.url));
    until_answered(&mut serve, &Visitor::new(), &format!("{url}/leader"), |_| true).await;

    let program = Visitor::bearing(fixture.expected["token"].as_str().unwrap());
    fixture.assert_answers(&program, &url).await;
    let form = format!("password={}", fixture.expected["password"].as_str().unwrap().replace(' ', "+"));
    let login = Visitor::new().client().post(format!("{url}/app/login")).body(form);
    let login = send(login.header("content-type", "application/x-www-form-urlencoded")).await;
    assert!(login.headers().contains_key("set-cookie"), "the password of release {release}: {}", login.status());

    outside.opening.cancel();
    for site in fixture.expected["answers"]["/v1/sites"]["rows"].as_array().unwrap() {
        let name = site["name"].as_str().unwrap();
        send(program.client().post(format!("{url}/v1/sites/{name}/check"))).await;
        let has_prices =
            |prices: &Value| prices["steps"].as_array().unwrap().iter().map(|step| &step["price"]["amount"]).eq(PRICES);
        until_answered(&mut serve, &program, &format!("{url}/v1/watchlist/{name}/prices"), has_prices).await;
    }
    let tells_the_fall = |alert: &String| alert.contains(PRICES[2]);
    until("an alert", async || outside.alerts.lock().unwrap().iter().any(tells_the_fall).then_some(())).await;
}

/// The shop and the receiver of the channel. Symphony reaches both through this proxy.
struct Outside {
    url: String,
    /// The shop answers only after this is cancelled, so that no check changes the release's data before.
    opening: CancellationToken,
    alerts: Arc<Mutex<Vec<String>>>,
    _server: AbortOnDropHandle<()>,
}

impl Outside {
    async fn start() -> Self {
        let opening = CancellationToken::new();
        let alerts = Arc::<Mutex<Vec<String>>>::default();

        let awaited = opening.clone();
        let product = move |Path(name): Path<String>| async move {
            awaited.cancelled().await;
            let offer = json!({"@type": "Offer", "price": PRICES[2], "priceCurrency": "EUR"});
            let data = json!({"@type": "Product", "name": name, "offers": offer});
            Html(format!(r#"<script type="application/ld+json">{data}</script>"#))
        };
        let received = Arc::clone(&alerts);
        let receive = move |alert: String| async move { received.lock().unwrap().push(alert) };
        let routes =
            Router::new().route("/robots.txt", get("")).route("/{name}", get(product)).route("/", post(receive));
        let (url, server) = serve_router(routes).await;
        Self { url, opening, alerts, _server: server }
    }
}
