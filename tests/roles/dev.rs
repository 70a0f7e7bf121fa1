//! `symphony dev`: the whole pipeline in one process, from one command, without any server.

mod once;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    fs::{self, Permissions},
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use sqlx::{Connection as _, SqliteConnection};
use symphony_adapters::{
    broker::{self, Broker, Depth, Message},
    tls::Tls,
};
use symphony_config as config;
use symphony_shop as shop;
use symphony_test_support::{CALM_ELECTIONS, PATIENCE, first_port_variable, until, until_count};
use symphony_tests::{
    cluster,
    held_shop::HeldShop,
    secrets::lines_with,
    symphony::{Symphony, Visitor, problem},
};

use crate::PROGRAM;

#[tokio::test]
async fn settings_leave_out_the_byte_order_mark_and_the_messages_about_runs() {
    for (has_mark, has_runs) in [(true, false), (false, true)] {
        let folder = tempfile::tempdir().unwrap();
        let mark = format!("--set=scraper.csv_byte_order_mark={has_mark}");
        let runs = format!("--set=scraper.run_messages={has_runs}");
        let unused = "--set=database.url=sqlite:other.db";
        let mut pass = start(folder.path(), "once", &["--once", "--set=shop.products=24", &mark, &runs, unused]);
        pass.succeed();
        assert!(pass.log().contains("`dev` does not use these settings: database.url;"), "{}", pass.log());

        let mut files = folder.path().join("data/ftp").read_dir().unwrap().map(|entry| entry.unwrap().path());
        let is_report = |name: &str| name.starts_with("shop-") && name.ends_with(".csv");
        let report = files.find(|path| is_report(&path.file_name().unwrap().to_string_lossy())).unwrap();
        let report = fs::read_to_string(report).unwrap();
        assert!(report.starts_with(if has_mark { "\u{feff}id,title," } else { "id,title," }), "{report}");

        let mut database = open(folder.path()).await;
        let query = sqlx::query_scalar("SELECT count(*) FROM sites WHERE name = 'shop'");
        let runs: i64 = query.fetch_one(&mut database).await.unwrap();
        assert_eq!(runs, i64::from(has_runs));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_terminal_shows_the_mail_about_a_fallen_price() {
    let folder = tempfile::tempdir().unwrap();
    let settings = ["--set=shop.products=24", "--set=shop.price_change_every=500ms", "--set=scraper.every=500ms"];
    let mut dev = Dev::start(folder.path(), "dev", &settings).await;
    let tells_of_fall = |line: &str| ["  mail  ", " → €", ", −"].iter().all(|part| line.contains(part));
    until("a line about a fall", async || dev.process.output().lines().any(tells_of_fall).then_some(())).await;
    dev.process.stop();
    let mut database = open(folder.path()).await;
    let query = sqlx::query_scalar("SELECT body FROM mails WHERE subject LIKE '%−%'");
    let body: String = query.fetch_one(&mut database).await.unwrap();
    assert!(body.contains(&format!("{}/app/items/", dev.base("start"))), "{body}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newcomer_meets_no_dead_end_beside_dev() {
    let folder = tempfile::tempdir().unwrap();
    let mut dev = Dev::start(folder.path(), "dev", &["--set=shop.products=24"]).await;
    // Commands look for the usual folder.
    std::os::unix::fs::symlink("data", folder.path().join("symphony-data")).unwrap();
    let run = |arguments: &[&str]| {
        let mut command = Symphony::start(PROGRAM, folder.path(), "command", arguments, &[]);
        (command.wait() == Some(0), command.output(), command.log())
    };
    let succeed = async |arguments: &[&str]| {
        until(&arguments.join(" "), async || Some(run(arguments)).filter(|(is_done, ..)| *is_done)).await.1
    };
    let manager = dev.base("start");
    let node = dev.base("web-1");

    assert!(succeed(&["password"]).await.contains(&format!("{manager}/app/password")));
    assert!(succeed(&["health", "web", "--timeout=30s"]).await.contains(&node));
    assert!(succeed(&["health", "manager", "--timeout=30s"]).await.contains(&manager));
    // Until the scraper has declared its site, the product would simply get a new one.
    until("the shop's site", async || run(&["site", "show", "shop"]).1.contains(&dev.base("shop"))).await;
    let product = format!("{}/product/a", dev.base("shop"));
    until("the advice", async || run(&["site", "add", &product]).2.contains("--name").then_some(())).await;
    succeed(&["site", "add", &product, "--name=own"]).await;

    for (command, url, needed) in [
        (&["status"][..], &manager, "URL of a node"),
        (&["history"], &manager, "URL of a node"),
        (&["member", "ls"], &manager, "URL of a node"),
        (&["dlq", "ls"], &node, "URL of the manager"),
    ] {
        let (is_done, _, error) = run(&[command, &["--url", url]].concat());
        assert!(!is_done && error.contains(needed), "{command:?}: {error}");
    }

    let (is_done, output, _) = run(&["dev"]);
    assert!(!is_done && output.is_empty(), "{output}");

    dev.process.stop();
    assert!(!succeed(&["password"]).await.contains(&manager), "the folder of a stopped dev names no address");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_menu_counts_the_dead_letters_of_the_queue() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("data")).unwrap();
    let queue = open_queue(folder.path()).await;
    for id in ["one", "two"] {
        let message = Message { id: id.into(), content_type: "text/plain".into(), body: "no item".into() };
        queue.publish(&message).await.unwrap();
    }
    // Only one process can have the file.
    drop(queue);
    let mut dev = Dev::start(folder.path(), "dev", &["--set=shop.products=24"]).await;
    for path in ["/app/", "/app/items/unknown", "/app/cluster", "/app/problems"] {
        let url = format!("{}{path}", dev.base("web-2"));
        until(&format!("two problems in the menu of {path}"), async || {
            let page = dev.visitor.try_get(&url).await?.text().await.ok()?;
            page.contains(r#"Problems <span class="count">2</span>"#).then_some(())
        })
        .await;
    }
    dev.process.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn every_item_arrives_once_though_the_leader_is_stopped_in_mid_flow() {
    until("a failover without an unplanned election", stop_the_leader_in_mid_flow).await;
}

/// Returns false if an election that the test has not planned leaves it open which terms have stored the items.
async fn stop_the_leader_in_mid_flow() -> bool {
    let folder = tempfile::tempdir().unwrap();
    let products = 900;
    let shop = HeldShop::start(products).await;
    fs::write(folder.path().join("symphony.toml"), cluster::sites(shop::site(&shop.url))).unwrap();
    let mut dev = Dev::start(folder.path(), "dev", &["--set=scraper.every=1h", "--set=mail.leaders=each"]).await;
    let visitor = Visitor::new();
    assert_eq!(visitor.products(&shop.url).await, products);

    let old = until("a leader", || dev.leader()).await;
    let witness = dev.nodes().await.into_iter().find(|node| node.id != old.id).unwrap();
    let seen = until("the first items", || async {
        let stored = stored(&visitor, &witness.url).await?;
        (stored > 0).then_some(stored)
    })
    .await;
    assert!(seen < products, "all {seen} items were there before the leader could be stopped");
    problem(dev.bare_post(old.id, "stop").send().await.unwrap(), 401).await;
    let status = dev.post("leader", "stop").await.status();
    let new = until("a leader", || dev.leader()).await;
    if new.term > old.term + 1 || dev.nodes().await.iter().any(|node| !node.running && node.id != old.id) {
        return false;
    }
    assert_eq!(status, StatusCode::NO_CONTENT);
    shop.release();

    let stopped = dev.nodes().await.into_iter().find(|node| node.id == old.id).unwrap();
    assert!(!stopped.running && stopped.role.is_none(), "{stopped:?}");
    assert!(visitor.try_get(&format!("{}/leader", old.url)).await.is_none(), "a stopped node answers");
    problem(dev.post(old.id, "stop").await, 409).await;
    problem(dev.post(9, "stop").await, 404).await;

    assert!(new.id != old.id && new.term > old.term, "{old:?} {new:?}");
    until_count("the items", products, || async { stored(&visitor, &witness.url).await.unwrap_or(0) }).await;
    until("users at the new leader", || async {
        let answer = visitor.try_get(&format!("{}/app/", dev.base("start"))).await?;
        assert!(!answer.status().is_redirection(), "{answer:?}");
        let known: Value = visitor.try_json(&format!("{}/v1/leader", dev.base("start"))).await?;
        (answer.status() == StatusCode::OK && known["node"] != old.id).then_some(())
    })
    .await;

    assert_eq!(dev.post(old.id, "start").await.status(), StatusCode::NO_CONTENT);
    problem(dev.post(old.id, "start").await, 409).await;
    until("the old leader as a follower", || async {
        let node = dev.nodes().await.into_iter().find(|node| node.id == old.id)?;
        let follows = node.role.as_deref() == Some("follower") && node.leader == Some(new.id);
        (follows && node.term == Some(new.term) || node.term > Some(new.term)).then_some(())
    })
    .await;
    let status = visitor.get(&format!("{}/leader", old.url)).await.status();
    if dev.has_elected_since(&new).await {
        return false;
    }
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);

    // Every node shows every product once, in its first revision.
    for node in dev.nodes().await {
        let items = visitor.items(&node.url).await;
        let ids: BTreeSet<_> = items.iter().map(|stored| stored.item.id.as_str()).collect();
        assert_eq!((items.len(), ids.len()), (products, products), "on node {}", node.id);
        assert!(items.iter().all(|stored| stored.revision == 1), "on node {}", node.id);
        let terms: BTreeSet<_> = items.iter().map(|stored| stored.term).collect();
        assert!(terms.contains(&old.term) && terms.contains(&new.term), "both leaders stored some: {terms:?}");
    }
    dev.process.stop();
    let mut database = open(folder.path()).await;
    let inbox: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM inbox").fetch_one(&mut database).await.unwrap();
    assert_eq!(usize::try_from(inbox), Ok(products), "each message must be stored once");
    let about_leader = async |database: &mut SqliteConnection, term: u64| -> String {
        let query = sqlx::query_scalar("SELECT body FROM mails WHERE subject LIKE '% leads in term ' || $1");
        query.bind(term.to_string()).fetch_one(database).await.unwrap()
    };
    let (first, second) = (about_leader(&mut database, old.term).await, about_leader(&mut database, new.term).await);
    assert!(first.contains("Reason: ") && second.contains(&format!("Reason: node {} ", old.id)), "{first}{second}");
    let queue = open_queue(folder.path()).await;
    assert_eq!(queue.depth().await.unwrap(), Depth::default(), "messages or dead letters remain");
    true
}

#[tokio::test(flavor = "multi_thread")]
async fn a_web_page_in_the_users_browser_can_neither_read_nor_change_anything() {
    let folder = tempfile::tempdir().unwrap();
    let mut dev = Dev::start(folder.path(), "dev", &["--set", "api.hosts=[\"dev.example\"]"]).await;
    until("a leader", || dev.leader()).await;
    for name in ["start", "shop", "web-1", "web-2", "web-3", "control"] {
        let get = async |host: &str| {
            let request = dev.visitor.client().get(format!("{}/nowhere", dev.base(name))).header("host", host);
            request.send().await.unwrap()
        };
        // DNS rebinding: the attacker's host name resolves to this machine.
        let refused = problem(get("evil.example:8000").await, 403).await;
        assert!(refused.to_string().contains("api.hosts"), "{name}: {refused}");
        for host in ["localhost", "127.0.0.1:1", "[::1]", "dev.example"] {
            assert_eq!(get(host).await.status(), StatusCode::NOT_FOUND, "{name} as {host}");
        }
    }
    // Cross-site requests: a page can send them even if it cannot read the responses.
    let writes = [
        ("control", "POST", "/v1/dev/nodes/leader/stop"),
        ("control", "POST", "/v1/dev/nodes/1/stop"),
        ("control", "POST", "/v1/dev/nodes/1/start"),
        ("web-1", "POST", "/v1/items"),
        ("web-1", "POST", "/v1/runs"),
        ("web-1", "POST", "/v1/runs/batch"),
        ("web-1", "POST", "/v1/files"),
        ("web-1", "POST", "/v1/election/transfer"),
        ("web-1", "POST", "/v1/election/pause"),
        ("web-1", "POST", "/v1/election/resume"),
        ("start", "PUT", "/v1/leader"),
        ("start", "GET", "/v1/dead-letters"),
        ("start", "POST", "/v1/dead-letters/retry?all=true"),
        ("start", "POST", "/v1/dead-mails/retry?all=true"),
        ("start", "POST", "/v1/dead-files/retry?all=true"),
    ];
    for (name, method, path) in writes {
        let url = format!("{}{path}", dev.base(name));
        let request = dev.visitor.client().request(method.parse().unwrap(), url).header("content-type", "text/plain");
        problem(request.body("{}").send().await.unwrap(), 401).await;
    }
    dev.process.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn two_at_once_share_the_machine_and_not_the_folder() {
    let (one, two) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    // Occupy the first choice of the manager, a web node and the control.
    let first_port: u16 = first_port_variable().1.parse().unwrap();
    let taken = [0, 1, 9].map(|offset| TcpListener::bind(("127.0.0.1", first_port + offset)).unwrap());
    let held: Vec<_> = taken.iter().map(|listener| listener.local_addr().unwrap().to_string()).collect();
    // Start both at once, so that they compete for every port.
    let (mut first, mut second) =
        tokio::join!(Dev::start(one.path(), "first", &[]), Dev::start(two.path(), "second", &[]));
    drop(taken);
    let visitor = Visitor::new();
    let mut addresses = BTreeSet::new();
    for dev in [&first, &second] {
        for name in ["start", "shop", "web-1", "web-2", "web-3", "ftp", "control"] {
            assert!(addresses.insert(dev.authority(name)), "{name} of one is at the address of another");
        }
    }
    assert!(held.iter().all(|address| !addresses.contains(address)), "{held:?} were taken: {addresses:?}");
    for dev in [&first, &second] {
        until("a leader", || dev.leader()).await;
        let node = dev.base("web-2");
        until("items", || async { (stored(&visitor, &node).await? > 0).then_some(()) }).await;
    }

    let mut third = start(one.path(), "third", &[]);
    assert_eq!(third.wait(), Some(1));
    assert!(third.log().contains("another"), "{}", third.log());
    assert!(first.process.is_running(), "{}", first.process.log());
    // The failed start has not replaced the token of the first process.
    problem(first.post(9, "stop").await, 404).await;

    first.process.stop();
    second.process.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_signal_does_not_wait_for_what_is_in_flight() {
    let folder = tempfile::tempdir().unwrap();
    // By default, `dev` logs only errors.
    let mut dev = Dev::start(folder.path(), "dev", &["--set", "log.filter=info"]).await;
    until("a leader", || dev.leader()).await;
    let manager = dev.authority("start");
    let mut slow = TcpStream::connect(&manager).unwrap();
    slow.set_read_timeout(Some(PATIENCE)).unwrap();
    write!(
        slow,
        "PUT /v1/leader HTTP/1.1\r\nHost: {manager}\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\
         Expect: 100-continue\r\n\r\n"
    )
    .unwrap();
    let mut answer = [0; 12];
    slow.read_exact(&mut answer).unwrap();
    assert_eq!(&answer, b"HTTP/1.1 100", "the manager reads the body, which never comes");

    dev.process.signal("TERM");
    until("the first signal's effect", || async { dev.process.log().contains("asked to end").then_some(()) }).await;
    assert!(dev.process.is_running(), "the request in flight was not waited for");
    dev.process.signal("TERM");
    assert_eq!(dev.process.wait(), Some(128 + 15));
}

#[test]
fn the_most_talkative_log_shows_no_secret() {
    let folder = tempfile::tempdir().unwrap();
    let mut pass = start(folder.path(), "once", &["--once", "--set", "log.filter=trace", "--set", "shop.products=20"]);
    pass.succeed();
    let data = folder.path().join("data");
    let token = fs::read_to_string(data.join("api.token")).unwrap();
    let keys = fs::read_to_string(data.join("cluster.keys")).unwrap();
    let key = keys.split_whitespace().find(|word| word.len() == 64).unwrap();
    let log = pass.log();
    assert!(log.contains("DEBUG"), "{log}");
    let shown = [lines_with(&log, &token), lines_with(&log, key)].concat();
    // The test does not know the FTP password, so it looks for the command that carries it.
    let logins = log.lines().filter(|line| line.contains("PASS "));
    let shown: Vec<_> = shown.into_iter().chain(logins).collect();
    assert!(shown.is_empty(), "{}", shown.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_hides_the_query_of_a_feed_and_of_a_request() {
    // The feed's server hangs up, so the request is repeated.
    let supplier = TcpListener::bind("127.0.0.1:0").unwrap();
    let feed = format!(
        "[[feeds]]\nname = 'acme'\nurl = 'http://{}/list?key=k3y0fth3suppl13r'\n",
        supplier.local_addr().unwrap()
    );
    std::thread::spawn(move || supplier.incoming().for_each(drop));
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("symphony.toml"), feed).unwrap();

    let dev = Dev::start(folder.path(), "dev", &["--set=log.filter=debug", "--set=shop.products=1"]).await;
    // A library logs this request.
    dev.visitor.get(&format!("{}/app/password?code=k3y0fth3suppl13r", dev.base("start"))).await;
    for path in ["/list?", "/app/password?"] {
        until(path, || async { dev.process.log().contains(path).then_some(()) }).await;
    }
    assert_eq!(lines_with(&dev.process.log(), "k3y0fth3suppl13r"), [""; 0]);
}

#[test]
fn nobody_else_can_read_what_dev_keeps() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    // An earlier version created these folders readable by everyone.
    fs::create_dir_all(data.join("mail")).unwrap();
    fs::write(data.join("mail/old.eml"), "Subject: old\n").unwrap();
    for path in [&data, &data.join("mail")] {
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    start(folder.path(), "once", &["--once", "--set", "shop.products=20"]).succeed();
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&data), 0o700);
    for entry in data.read_dir().unwrap() {
        let path = entry.unwrap().path();
        assert_eq!(mode(&path) & 0o077, 0, "{}: {:o}", path.display(), mode(&path));
    }
}

#[test]
fn a_folder_that_cannot_be_had_is_named() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("file"), "").unwrap();
    let mut dev = Symphony::start(PROGRAM, folder.path(), "dev", ["dev", "--data", "file/data"], &[]);
    assert_eq!(dev.wait(), Some(1));
    assert!(dev.log().contains("file/data") && dev.log().contains("--data"), "{}", dev.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_ends_when_its_data_are_deleted_and_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let mut dev = Dev::start(folder.path(), "dev", &[]).await;
    until("a leader", || dev.leader()).await;
    fs::rename(folder.path().join("data"), folder.path().join("gone")).unwrap();
    assert_eq!(dev.process.wait(), Some(1));
    let log = dev.process.log();
    assert!(log.lines().any(|line| line.contains("data was deleted")), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_tells_when_its_database_stalls_and_when_it_is_back() {
    let folder = tempfile::tempdir().unwrap();
    let settings = ["--set=scraper.every=1s", "--set=shop.price_change_every=1s", "--set=mail.fault_after=2s"];
    let mut dev = Dev::start(folder.path(), "dev", &settings).await;
    let node = dev.base("web-1");
    until("items", || async { (stored(&dev.visitor, &node).await? > 0).then_some(()) }).await;
    let mut other = SqliteConnection::connect(&sqlite(folder.path(), "symphony.db")).await.unwrap();
    sqlx::raw_sql("PRAGMA busy_timeout = 360000; BEGIN IMMEDIATE").execute(&mut other).await.unwrap();
    let says = |words: &'static str| {
        let output = dev.process.output();
        async move { output.lines().any(|line| line.contains(words)).then_some(()) }
    };
    until("a line about the stall", || says("does not answer: ")).await;
    until("a line about the mail", || says("Problem: ")).await;
    sqlx::raw_sql("ROLLBACK").execute(&mut other).await.unwrap();
    until("a line about its end", || says(" answers, after ")).await;
    dev.process.stop();
}

/// Starts `dev` with its data in a folder below `folder`.
fn start(folder: &Path, name: &str, arguments: &[&str]) -> Symphony {
    let arguments = ["dev", "--data", "data"].iter().chain(&CALM_ELECTIONS).chain(arguments);
    Symphony::start(PROGRAM, folder, name, arguments, &[])
}

/// A running `dev`.
struct Dev {
    process: Symphony,
    /// The table of addresses that it prints, by name.
    table: BTreeMap<String, String>,
    visitor: Visitor,
    folder: PathBuf,
}

#[derive(Debug, Deserialize)]
struct Node {
    id: u16,
    url: String,
    running: bool,
    role: Option<String>,
    term: Option<u64>,
    leader: Option<u16>,
}

#[derive(Debug)]
struct Leader {
    id: u16,
    url: String,
    term: u64,
}

impl Dev {
    /// Starts `dev`, and waits until its control API responds.
    async fn start(folder: &Path, name: &str, arguments: &[&str]) -> Self {
        let mut process = start(folder, name, arguments);
        let table = until("the table", || {
            assert!(process.is_running(), "{}{}", process.output(), process.log());
            let table = process.table();
            async move { table }
        })
        .await;
        let visitor = Visitor::new();
        until("the control", || {
            assert!(process.is_running(), "{}{}", process.output(), process.log());
            visitor.try_json::<Vec<Node>>(&table["control"])
        })
        .await;
        Self { process, table, visitor, folder: folder.to_owned() }
    }

    /// Returns the base URL of an entry in the table.
    fn base(&self, name: &str) -> String {
        format!("http://{}", self.authority(name))
    }

    /// Returns `host:port` of an entry in the table.
    fn authority(&self, name: &str) -> String {
        self.table[name].split('/').nth(2).unwrap().to_owned()
    }

    async fn nodes(&self) -> Vec<Node> {
        self.visitor.json(&self.table["control"]).await
    }

    async fn leader(&self) -> Option<Leader> {
        let nodes = self.nodes().await;
        let leads = |node: &&Node| node.role.as_deref() == Some("leader");
        let leader = nodes.iter().filter(leads).max_by_key(|node| node.term)?;
        Some(Leader { id: leader.id, url: leader.url.clone(), term: leader.term? })
    }

    /// Returns whether the term of `leader` is over.
    async fn has_elected_since(&self, leader: &Leader) -> bool {
        self.leader().await.is_none_or(|current| current.term != leader.term)
    }

    async fn post(&self, node: impl Display, action: &str) -> reqwest::Response {
        let token = fs::read_to_string(self.folder.join(&self.table["token"])).unwrap();
        self.bare_post(node, action).bearer_auth(token).send().await.unwrap()
    }

    fn bare_post(&self, node: impl Display, action: &str) -> reqwest::RequestBuilder {
        let url = format!("{}/{node}/{action}", self.table["control"]);
        self.visitor.client().post(url).timeout(PATIENCE)
    }
}

/// Returns the number of stored items that a node reports.
async fn stored(visitor: &Visitor, node: &str) -> Option<usize> {
    let status: Value = visitor.try_json(&format!("{node}/v1/status")).await?;
    usize::try_from(status["counts"]["items"].as_u64()?).ok()
}

/// Returns the URL of a file among the data of `dev`.
fn sqlite(folder: &Path, name: &str) -> String {
    format!("sqlite:{}", folder.join("data").join(name).display())
}

async fn open(folder: &Path) -> SqliteConnection {
    SqliteConnection::connect(&sqlite(folder, "symphony.db?mode=ro")).await.unwrap()
}

/// Opens the queue of the `dev` in `folder`.
async fn open_queue(folder: &Path) -> Arc<dyn Broker> {
    let tls = Tls::new(None).unwrap();
    broker::open(&sqlite(folder, "queue.db"), &config::Broker::default().queue, None, &tls).await.unwrap()
}
