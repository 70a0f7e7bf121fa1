//! The web role over real HTTP and a real SQLite database.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "a test may fail")]

mod endless_responses;
mod exports;
mod fields;
mod formats;
mod held_lists;
mod large_files;
mod list_mails;
mod missing_database;
mod offers;
mod own_items;
mod records;
mod visitors;
mod watches;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::{Json, Router, http::StatusCode, routing::put};
use reqwest::Response;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use symphony_adapters::{
    driver::Status,
    http::{Bearer, ClientError, Health},
    lease::{BootTime, Lease},
    tls::Tls,
};
use symphony_client::WebClient;
use symphony_config as config;
use symphony_model::{
    api::{ItemBatch, LeaderInfo, TERM_HEADER},
    item::Item,
    records::{Incoming, Outcome},
};
use symphony_raft::{Member, NodeId, Role};
use symphony_store::Store;
use symphony_test_support::{in_time, until};
use symphony_web as web;
use symphony_web::{
    WebState,
    leadership::{self, LeadershipHandle, PromotionConfig},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
};
use tokio_util::sync::{CancellationToken, DropGuard};

/// The API token for write requests.
const TOKEN: &str = "token-of-the-tests";

struct Node {
    url: String,
    database: Store,
    election: watch::Sender<Status>,
    leadership: LeadershipHandle,
    _stop: DropGuard,
    /// Holds the database, which all nodes of a test share.
    folder: Arc<TempDir>,
}

impl Node {
    async fn start(id: u16, managers: Vec<String>) -> Self {
        Self::start_in(Arc::new(tempfile::tempdir().unwrap()), id, managers).await
    }

    /// Starts another node with the same database.
    async fn start_peer(&self, id: u16) -> Self {
        Self::start_in(Arc::clone(&self.folder), id, Vec::new()).await
    }

    async fn start_in(folder: Arc<TempDir>, id: u16, managers: Vec<String>) -> Self {
        let database = Store::open(&format!("sqlite:{}", folder.path().join("web.db").display()), None).await.unwrap();
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (election, status) = watch::channel(status(id, 0, None));
        let stop = CancellationToken::new();
        let promotion = PromotionConfig {
            url: url.clone(),
            managers,
            database: database.clone(),
            client: client(),
            raise: mpsc::channel(1).0,
            health: Health::new(),
            mails: config::LeaderMails::Each,
        };
        let (_, no_history) = watch::channel(None);
        let (leadership, _task) = leadership::start(promotion, no_history, status, stop.clone());
        let mut config = config::Config::default();
        config.api.private = false;
        config.mail.reports = true;
        config.mail.files = config::FileMails::Each;
        let parts = symphony::tracker::web_parts();
        let state = WebState::new(config, "", database.clone(), leadership.clone(), bearer(), Health::new(), parts);
        let database = state.database.clone();
        tokio::spawn(web::serve([listener.into()], state, Router::new(), stop.clone()));
        Self { url, database, election, leadership, _stop: stop.drop_guard(), folder }
    }

    async fn start_leader(term: u64) -> Self {
        let node = Self::start(1, Vec::new()).await;
        node.win(1, term).await;
        node
    }

    async fn win(&self, id: u16, term: u64) {
        self.election.send_replace(status(id, term, Some(id)));
        until("the promotion", async || self.leadership.current().promoted.is_some()).await;
    }

    fn follow(&self, leader: u16, term: u64) {
        let me = self.leadership.current().me;
        self.election.send_replace(status(me, term, Some(leader)));
    }

    async fn get(&self, path: &str) -> Response {
        signed(browser().get(format!("{}{path}", self.url))).send().await.unwrap()
    }

    /// Reads without a login or a token.
    async fn visit(&self, path: &str) -> Response {
        browser().get(format!("{}{path}", self.url)).send().await.unwrap()
    }

    /// Returns a request with the API token, for term 1.
    fn post(&self, path: &str) -> reqwest::RequestBuilder {
        signed(browser().post(format!("{}{path}", self.url))).header(TERM_HEADER, 1)
    }

    /// Reads a route that needs the API token.
    async fn private_json(&self, path: &str) -> Value {
        let response = signed(browser().get(format!("{}{path}", self.url))).send().await.unwrap();
        assert_eq!(response.status(), 200, "GET {path}");
        response.json().await.unwrap()
    }

    async fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.html(path).await).unwrap()
    }

    async fn html(&self, path: &str) -> String {
        let response = self.get(path).await;
        assert_eq!(response.status(), 200, "GET {path}");
        response.text().await.unwrap()
    }

    async fn store(&self, term: u64, items: &[Incoming]) -> Result<Vec<Outcome>, ClientError> {
        let request = ItemBatch::new(items.to_vec());
        let response = client().store_batch(&self.url, term, &request).await?;
        Ok(response.results.into_iter().map(|result| result.outcome).collect())
    }

    async fn store_file(&self, term: u64, path: &str, content: &[u8]) -> Result<Outcome, ClientError> {
        let hash = hex::encode(Sha256::digest(content));
        let stored = client().store_file(&self.url, term, path, 17, "text/csv", &hash, content.to_vec()).await?;
        assert_eq!((stored.term, stored.sha256), (term, hash));
        Ok(stored.outcome)
    }
}

/// Returns the status of node `id` when `leader` leads `term`.
fn status(id: u16, term: u64, leader: Option<u16>) -> Status {
    let leads = leader == Some(id);
    Status {
        id: NodeId(id),
        term,
        role: if leads { Role::Leader } else { Role::Follower },
        leader: leader.map(NodeId),
        lease: leads.then(|| Lease::new(BootTime::now(), Duration::from_secs(3600))),
        reason: String::new(),
        elected_at: None,
        members: (1..=3).map(Member::voter).collect(),
        value: Vec::new(),
        store_error: None,
        alarms: Vec::new(),
        document: symphony_raft::DocumentVersion::FIRST,
        salt: [0; 8],
        peer_salts: Vec::new(),
    }
}

fn client() -> WebClient {
    WebClient::new(&Tls::new(None).unwrap(), Some(bearer())).unwrap()
}

fn bearer() -> Bearer {
    Bearer::new(TOKEN).unwrap()
}

fn signed(request: reqwest::RequestBuilder) -> reqwest::RequestBuilder {
    request.header("authorization", bearer().header())
}

fn browser() -> reqwest::Client {
    // Installs the TLS provider that every client needs.
    client();
    reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).build().unwrap()
}

fn item(number: u32) -> Incoming {
    let fields = BTreeMap::from([
        ("category".to_owned(), json!(if number.is_multiple_of(2) { "Tea" } else { "Coffee" })),
        ("price".to_owned(), json!({"amount": format!("{number}.50"), "currency": "EUR"})),
    ]);
    let item = Item {
        id: format!("{number:064x}"),
        site: "shop".into(),
        url: format!("https://shop.example/{number}"),
        title: format!("Blend number {number}"),
        fields,
        scraped_at_ms: 1_800_000_000_000,
    };
    Incoming::new(format!("message-{number}"), item)
}

#[tokio::test]
async fn an_item_is_stored_once_and_found_again() {
    let leader = Node::start_leader(3).await;
    assert_eq!(leader.store(3, &[item(1), item(2)]).await.unwrap(), [Outcome::Stored; 2]);
    assert_eq!(leader.store(3, &[item(2), item(3)]).await.unwrap(), [Outcome::Duplicate, Outcome::Stored]);
    let mut other = item(3);
    other.item.title = "Something else".into();
    assert_eq!(leader.store(3, &[other]).await.unwrap(), [Outcome::Conflict]);

    let found = leader.json("/v1/items?search=blend+coffee").await;
    assert_eq!(found["rows"].as_array().unwrap().len(), 2);
    let one = leader.json(&format!("/v1/items/{}", item(2).item.id)).await;
    assert_eq!((&one["title"], &one["term"]), (&json!("Blend number 2"), &json!(3)));
    assert_eq!(leader.get("/v1/items/none").await.status(), 404);
    assert_eq!(leader.json("/v1/status").await["counts"]["items"], 3);
}

#[tokio::test]
async fn pages_link_to_the_next_until_all_is_seen() {
    let leader = Node::start_leader(1).await;
    let items: Vec<_> = (0..25).map(item).collect();
    leader.store(1, &items).await.unwrap();
    let mut seen = std::collections::BTreeSet::new();
    let mut next = Some("/v1/items?limit=10&search=number".to_owned());
    while let Some(path) = next {
        let response = leader.get(&path).await;
        let link = response.headers().get("link").map(|link| link.to_str().unwrap().to_owned());
        next = link.map(|link| link.split(['<', '>']).nth(1).unwrap().to_owned());
        let page: Value = response.json().await.unwrap();
        seen.extend(page["rows"].as_array().unwrap().iter().map(|row| row["id"].as_str().unwrap().to_owned()));
    }
    assert_eq!(seen.len(), 25);
    for wrong in ["limit=0", "limit=many", "cursor=nonsense", "unknown=1"] {
        let response = leader.get(&format!("/v1/items?{wrong}")).await;
        assert_eq!(response.status(), 400, "{wrong}");
        assert_eq!(response.headers()["content-type"], "application/problem+json");
    }
}

#[tokio::test]
async fn a_follower_serves_reads_and_names_the_leader_to_writers() {
    let leader = Node::start_leader(2).await;
    leader.store(2, &[item(1)]).await.unwrap();
    let follower = leader.start_peer(2).await;
    follower.follow(1, 2);
    let expected = LeaderInfo { term: 2, node: 1, url: Some(leader.url.clone()) };
    until("the follower knows the leader's URL", async || {
        follower.leadership.current().info() == Some(expected.clone())
    })
    .await;

    assert_eq!(follower.json("/v1/items").await["rows"].as_array().unwrap().len(), 1);
    assert!(follower.html("/app/").await.contains("Blend number 1"));
    let error = follower.store(2, &[item(2)]).await.unwrap_err();
    assert!(
        matches!(&error, ClientError::NotLeader { term: Some(2), leader: Some(known) } if *known == expected),
        "{error}"
    );
    let error = follower.store_file(2, "/out/a.csv", b"x").await.unwrap_err();
    assert!(matches!(error, ClientError::NotLeader { .. }), "{error}");

    assert_eq!(client().leader(&follower.url).await.unwrap(), None);
    assert_eq!(client().leader(&leader.url).await.unwrap(), Some(expected.clone()));
    let told = follower.get("/leader").await;
    assert_eq!(told.status(), 503);
    assert_eq!(told.json::<LeaderInfo>().await.unwrap(), expected);
    let head = browser().head(format!("{}/leader", leader.url)).send().await.unwrap();
    assert_eq!(head.status(), 200);
    assert_eq!(leader.get("/leader?for=1h").await.status(), 503);
    assert_eq!(leader.get("/leader?for=soon").await.status(), 400);
    assert_eq!(leader.get("/follower").await.status(), 503);
    assert_eq!(follower.get("/follower").await.status(), 200);
}

#[tokio::test]
async fn the_refusal_reaches_a_client_that_reads_only_after_it_has_written_everything() {
    let follower = Node::start(2, Vec::new()).await;
    let body = vec![0_u8; 20 * 1024 * 1024];
    let mut stream = TcpStream::connect(follower.url.trim_start_matches("http://")).await.unwrap();
    let head = format!(
        "POST /v1/files HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nauthorization: Bearer {TOKEN}\r\n\
         content-length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(&body).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 421 "), "{answer}");
}

#[tokio::test]
async fn a_request_for_another_term_is_misdirected() {
    let leader = Node::start_leader(5).await;
    for term in [4, 6] {
        let error = leader.store(term, &[item(1)]).await.unwrap_err();
        assert!(matches!(error, ClientError::NotLeader { term: Some(5), .. }), "{error}");
    }
    assert_eq!(leader.json("/v1/status").await["counts"]["items"], 0);
}

#[tokio::test]
async fn a_leader_that_was_replaced_unawares_writes_nothing_and_steps_back() {
    let stale = Node::start_leader(1).await;
    let current = stale.start_peer(2).await;
    current.follow(1, 1);
    until("the leader's address", async || current.leadership.current().leader_url.is_some()).await;
    current.win(2, 2).await;
    let error = stale.store(1, &[item(1)]).await.unwrap_err();
    let expected = LeaderInfo { term: 2, node: 2, url: Some(current.url.clone()) };
    assert!(
        matches!(&error, ClientError::NotLeader { term: Some(2), leader: Some(known) } if *known == expected),
        "{error}"
    );
    until("the stale leader steps back", async || {
        client().leader(&stale.url).await.is_ok_and(|leader| leader.is_none())
    })
    .await;
    assert_eq!(current.store(2, &[item(1)]).await.unwrap(), [Outcome::Stored]);
}

#[tokio::test]
async fn nobody_without_the_token_writes_and_everybody_reads() {
    let leader = Node::start_leader(1).await;
    let other = WebClient::new(&Tls::new(None).unwrap(), Some(Bearer::new("token-of-somebody-else").unwrap())).unwrap();
    let error = other.store_batch(&leader.url, 1, &ItemBatch::new(vec![item(1)])).await.unwrap_err();
    assert!(matches!(error, ClientError::Refused { status: 401, .. }), "{error}");
    // Larger than the buffers between client and server.
    let content = vec![b'x'; 900_000];
    let hash = hex::encode(Sha256::digest(&content));
    let error = other.store_file(&leader.url, 1, "/a", 1, "text/csv", &hash, content).await.unwrap_err();
    assert!(matches!(error, ClientError::Refused { status: 401, .. }), "{error}");
    for path in ["/v1/items", "/v1/files", "/v1/items/x", "/v1/status", "/leader"] {
        let bare = browser().post(format!("{}{path}", leader.url)).header(TERM_HEADER, 1).send().await.unwrap();
        assert_eq!(bare.status(), 401, "{path}");
    }
    assert_eq!(leader.json("/v1/status").await["counts"]["items"], 0);
    assert_eq!(leader.json("/v1/items").await["rows"], json!([]));
}

#[tokio::test]
async fn a_batch_has_bounds_and_a_form() {
    let leader = Node::start_leader(1).await;
    for count in [0, ItemBatch::ENTRIES_MAX + 1] {
        let error = leader.store(1, &vec![item(1); count]).await.unwrap_err();
        assert!(matches!(error, ClientError::Refused { status: 422, .. }), "{count}: {error}");
    }
    let post = || leader.post("/v1/items");
    for (request, status) in [
        (post().json(&json!({"items": [], "more": 1})), 422),
        (post().json(&json!({"items": [{"message_id": "a"}]})), 422),
        (post().header("content-type", "application/json").body("{"), 400),
        (post().body("{}"), 415),
        (signed(browser().post(format!("{}/v1/items", leader.url))).json(&json!({"items": []})), 422),
        (signed(browser().delete(format!("{}/v1/items", leader.url))), 405),
        (post().header("content-type", "application/json").body(vec![b' '; 17 * 1024 * 1024]), 413),
    ] {
        let response = request.send().await.unwrap();
        assert_eq!(response.status(), status);
        assert_eq!(response.headers()["content-type"], "application/problem+json", "{status}");
    }
}

#[tokio::test]
async fn a_body_that_is_too_large_is_refused_with_the_limit_of_its_route() {
    let leader = Node::start_leader(1).await;
    let request = |method, path: &str| signed(browser().request(method, format!("{}{path}", leader.url)));
    for (method, path, size_max) in [
        (reqwest::Method::POST, "/v1/items", 16 << 20),
        (reqwest::Method::PUT, "/v1/rules/mine", 256 << 10),
        (reqwest::Method::POST, "/v1/watchlist/actions", 2 << 20),
    ] {
        let send = |size| {
            request(method.clone(), path).header("content-type", "application/json").body(vec![b' '; size]).send()
        };
        assert_ne!(send(size_max).await.unwrap().status(), 413, "{path}");

        let problem: Value = send(size_max + 1).await.unwrap().json().await.unwrap();
        assert_eq!(problem["status"], 413, "{path}");
        assert!(problem["detail"].as_str().unwrap().contains(&size_max.to_string()), "{path}: {problem}");
    }
}

#[tokio::test]
async fn a_file_is_stored_once_and_downloaded_as_it_was() {
    let leader = Node::start_leader(4).await;
    // Larger than one read.
    let content = "id,price\n1,2.50\n".repeat(10_000);
    let content = content.as_bytes();
    assert_eq!(leader.store_file(4, "/out/run 1.csv", content).await.unwrap(), Outcome::Stored);
    assert_eq!(leader.store_file(4, "/out/run 1.csv", content).await.unwrap(), Outcome::Duplicate);

    let hash = hex::encode(Sha256::digest(content));
    let file = leader.json(&format!("/v1/files/{hash}")).await;
    assert_eq!((&file["path"], &file["size"], &file["term"]), (&json!("/out/run 1.csv"), &json!(160_000), &json!(4)));
    assert_eq!(leader.json("/v1/files").await["rows"].as_array().unwrap().len(), 1);
    assert_eq!(leader.get("/v1/files/none").await.status(), 404);

    let download = leader.get(&format!("/v1/files/{hash}/content")).await;
    let header = |name: &str| download.headers()[name].to_str().unwrap().to_owned();
    assert_eq!(header("content-type"), "text/csv");
    assert_eq!(header("content-length"), "160000");
    assert_eq!(header("x-content-type-options"), "nosniff");
    assert_eq!(header("content-disposition"), "attachment; filename=\"run 1.csv\"; filename*=UTF-8''run%201.csv");
    let tag = header("etag");
    assert_eq!(download.bytes().await.unwrap().as_ref(), content);
    let again = signed(browser().get(format!("{}/v1/files/{hash}/content", leader.url))).header("if-none-match", tag);
    assert_eq!(again.send().await.unwrap().status(), 304);
    let page = leader.html("/app/files").await;
    assert!(page.contains("run 1.csv") && page.contains("160.0 kB"), "{page}");
}

#[tokio::test]
async fn a_file_that_is_not_what_its_form_says_is_refused() {
    let leader = Node::start_leader(1).await;
    let error = client().store_file(&leader.url, 1, "/a", 1, "text/csv", &"0".repeat(64), b"x".to_vec()).await;
    assert!(matches!(error, Err(ClientError::Refused { status: 422, .. })), "{error:?}");
    let hash = hex::encode(Sha256::digest(b"x"));
    let form = |parts: &[(&'static str, &str)]| {
        let form = reqwest::multipart::Form::new();
        parts.iter().fold(form, |form, (name, text)| form.text(*name, (*text).to_owned()))
    };
    let full = [("path", "/a"), ("modified_at_ms", "1"), ("sha256", &hash), ("file", "x")];
    let post = || leader.post("/v1/files");
    for missing in 0..full.len() {
        let mut parts = full.to_vec();
        parts.remove(missing);
        assert_eq!(post().multipart(form(&parts)).send().await.unwrap().status(), 422, "without {}", full[missing].0);
    }
    for wrong in [("path", "a\nb"), ("modified_at_ms", "soon"), ("path", ""), ("other", "1")] {
        let mut parts = full.to_vec();
        parts.retain(|(name, _)| *name != wrong.0);
        parts.push(wrong);
        assert_eq!(post().multipart(form(&parts)).send().await.unwrap().status(), 422, "{wrong:?}");
    }
    let twice = [full.as_slice(), &full[..1]].concat();
    assert_eq!(post().multipart(form(&twice)).send().await.unwrap().status(), 422);
    assert_eq!(post().body("no form").send().await.unwrap().status(), 400);
    assert_eq!(leader.json("/v1/status").await["counts"]["files"], 0);
    assert_eq!(post().multipart(form(&full)).send().await.unwrap().status(), 201);
}

#[tokio::test]
async fn a_page_shows_what_was_scraped_and_nothing_runs_in_it() {
    let leader = Node::start_leader(1).await;
    let mut hostile = item(7);
    hostile.item.id = "a/b?c".into();
    hostile.item.title = "<script>alert(1)</script>\"'>".into();
    hostile.item.site = "<b>".into();
    hostile.item.url = "javascript:alert(1)".into();
    hostile.item.fields.insert("<i>".into(), json!("\"><img src=x onerror=alert(1)>"));
    leader.store(1, &[item(2), hostile]).await.unwrap();

    let response = leader.get("/app/?utm_source=elsewhere").await;
    let policy = response.headers()["content-security-policy"].to_str().unwrap();
    assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
    let list = response.text().await.unwrap();
    assert!(list.contains("Blend number 2") && list.contains("€2.50"));
    let page = leader.html("/app/items/a%2Fb%3Fc").await;
    let found = leader.html("/app/?search=%3Cscript%3E&site=%3Cb%3E&field=%3Ci%3E&value=%3Cb%3E").await;
    for text in [&list, &page, &found] {
        for markup in ["<script", "<img src=x", "<b>\"", "href=\"javascript", "<i>"] {
            assert!(!text.contains(markup), "{markup} in {text}");
        }
    }
    assert!(list.contains("href=\"/app/items/a%2Fb%3Fc\""), "{list}");
    assert!(found.contains("Nothing matches"));
    assert_eq!(leader.get("/app/items/none").await.status(), 404);
    assert_eq!(leader.get("/app/nowhere").await.status(), 404);
    assert_eq!(leader.get("/app/?cursor=nonsense").await.status(), 400);
    assert_eq!(leader.get("/app/style.css").await.headers()["content-type"], "text/css; charset=utf-8");
    assert_eq!(leader.get("/").await.headers()["location"], "/app/");
}

#[tokio::test]
async fn a_manager_hears_of_the_leader_again_and_again() {
    let (tell, mut told) = mpsc::unbounded_channel();
    let take = put(async move |Json(leader): Json<LeaderInfo>| {
        tell.send(leader).unwrap();
        StatusCode::NO_CONTENT
    });
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let manager = format!("http://{}", listener.local_addr().unwrap());
    let leader = Node::start(1, vec![manager]).await;
    leader.win(1, 8).await;
    tokio::spawn(axum::serve(listener, Router::new().route("/v1/leader", take)).into_future());
    for _ in 0..2 {
        let heard = in_time(told.recv()).await.unwrap().unwrap();
        assert_eq!(heard, LeaderInfo { term: 8, node: 1, url: Some(leader.url.clone()) });
    }
}

#[tokio::test]
async fn readiness_follows_the_database() {
    let node = Node::start(1, Vec::new()).await;
    until("ready", async || node.get("/readyz").await.status() == 200).await;
    let report = node.json("/readyz").await;
    assert_eq!(report["dependencies"][0]["name"], "database");
    assert!(node.get("/metrics").await.text().await.unwrap().contains("symphony_http_requests_total"));
}
