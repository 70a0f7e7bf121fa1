//! The whole role: real HTTP, a real SQLite database, a real FTP server and a folder for mails.

mod flow;
mod given_up;
mod leader;
mod outage;
mod side_tasks;
mod traffic;

use std::{collections::BTreeMap, io, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use axum::Router;
use reqwest::{Response, StatusCode, header::AUTHORIZATION, redirect};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use symphony_adapters::{
    broker::{self, Broker, Depth},
    ftp_server::{FtpServer, FtpServerSettings},
    http::{ClientError, health::DependencyStatus, serve},
    smtp::MailSettings,
    tls::Tls,
};
use symphony_model::records::{Leader, MailOutcome, NewFile, Token};
use symphony_routes::ManagerError;
use symphony_store::Store;
use symphony_test_support::{eventually, in_time};
use symphony_web::{
    NoApplication, Parts, WebState,
    leadership::{self, PromotionConfig},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    task::JoinHandle,
};

use super::{
    testing::{
        self,
        broker::{RecordingBroker, message, raw_message},
        web::{Mood, StandIn},
    },
    *,
};

/// Longer than a test.
const CLAIM: Duration = Duration::from_secs(600);

/// A running manager and its dependencies.
struct RunningManager {
    url: String,
    address: SocketAddr,
    folder: TempDir,
    /// Unused where the test brings its own.
    broker: RecordingBroker,
    database: Store,
    health: Health,
    shutdown: CancellationToken,
    manager: JoinHandle<Result<(), ManagerError>>,
}

/// Optional parts of the manager under test.
#[derive(Default)]
struct With {
    route: config::RouteMode,
    web: Vec<String>,
    ftp: Option<config::Ftp>,
    mail: bool,
    fault_after: Option<Duration>,
    /// Replaces the recording broker.
    broker: Option<Arc<dyn Broker>>,
    /// The fence at start.
    fence: Option<Leader>,
    retention: config::RetentionSettings,
}

impl RunningManager {
    async fn start(with: With) -> Self {
        Self::start_in(TempDir::new().unwrap(), with).await
    }

    async fn start_in(folder: TempDir, with: With) -> Self {
        let database = open(&folder).await;
        if let Some(leader) = &with.fence {
            testing::promote(&database, leader).await;
        }
        let mails = folder.path().join("mails").display().to_string();
        let mail = MailSettings {
            url: format!("file:{mails}"),
            from: "a@b.example".into(),
            to: vec!["c@d.example".into()],
            timeout: MailSettings::TIMEOUT,
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let broker = RecordingBroker::default();
        let health = Health::new();
        let shutdown = CancellationToken::new();
        let fetches_files = with.ftp.is_some();
        let mut config = Config { ftp: with.ftp.unwrap_or_default(), retention: with.retention, ..Config::default() };
        config.api.private = false;
        config.manager.web = with.web;
        config.manager.route = with.route;
        config.mail.fault_after = with.fault_after.unwrap_or(config.mail.fault_after);
        config.manager.ftp_every = Duration::from_millis(50);
        let manager = ManagerRole {
            own_nodes: config.manager.web.clone(),
            config,
            fetches_files,
            fetchers: None,
            leader_api: || symphony_web::leader_api(&NoApplication),
            broker: with.broker.unwrap_or_else(|| Arc::new(broker.clone())),
            database: database.clone(),
            mailer: with.mail.then(|| Mailer::new(&mail, &Tls::new(None).unwrap(), None).unwrap()),
            bearer: testing::bearer(),
            tls: Tls::new(None).unwrap(),
            health: health.clone(),
            fault_mails: broadcast::Sender::new(1),
        };
        let manager = tokio::spawn(manager.run(listener.into(), shutdown.clone()));
        Self { url: format!("http://{address}"), address, folder, broker, database, health, shutdown, manager }
    }

    async fn get(&self, path: &str) -> Response {
        browser().get(format!("{}{path}", self.url)).send().await.unwrap()
    }

    async fn announce(&self, body: &Value) -> (StatusCode, Value) {
        let put = browser().put(format!("{}/v1/leader", self.url)).header(AUTHORIZATION, testing::bearer().header());
        let response = put.json(body).send().await.unwrap();
        (response.status(), response.json().await.unwrap())
    }

    async fn leader(&self) -> Value {
        self.get("/v1/leader").await.json().await.unwrap()
    }

    /// Sends a raw request, and returns the status and the `Location` of the response.
    async fn raw(&self, target: &str) -> (u16, Option<String>) {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        let request = format!("GET {target} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        let location = answer.lines().find_map(|line| line.strip_prefix("location: ")).map(str::to_owned);
        (answer.split(' ').nth(1).unwrap().parse().unwrap(), location)
    }

    /// Returns the subjects of the mails sent so far.
    fn mails(&self) -> Vec<String> {
        let entries = std::fs::read_dir(self.folder.path().join("mails")).into_iter().flatten();
        let subject = |path: PathBuf| {
            let text = std::fs::read_to_string(path).unwrap();
            // A mail about a fault may still be written.
            text.lines().find_map(|line| line.strip_prefix("Subject: ")).unwrap_or_default().to_owned()
        };
        entries
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|e| e == "eml"))
            .map(subject)
            .collect()
    }

    /// Returns whether a mail has this text. Several faults may share a mail.
    fn has_mailed(&self, text: &str) -> bool {
        let mut entries = std::fs::read_dir(self.folder.path().join("mails")).into_iter().flatten();
        entries.any(|entry| std::fs::read_to_string(entry.unwrap().path()).is_ok_and(|mail| mail.contains(text)))
    }

    /// Stops the manager, and returns its folder.
    async fn stop(self) -> TempDir {
        self.shutdown.cancel();
        in_time(self.manager).await.expect("it did not stop").unwrap().unwrap();
        assert!(!self.health.is_ready());
        self.folder
    }
}

async fn open(folder: &TempDir) -> Store {
    Store::open(&format!("sqlite:{}", folder.path().join("symphony.db").display()), None).await.unwrap()
}

fn browser() -> reqwest::Client {
    // Installs the provider of TLS that every client needs.
    testing::client();
    reqwest::Client::builder().no_proxy().redirect(redirect::Policy::none()).build().unwrap()
}

fn leader(term: u64, holder: u16, url: &str) -> Leader {
    Leader { token: Token { term, holder }, url: url.to_owned() }
}

/// Starts a real web node that leads `term`, with the database in `folder`.
async fn web_node(folder: &TempDir, term: u64, managers: Vec<String>, stop: &CancellationToken) -> String {
    let database = open(folder).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let id = database.leader().await.unwrap().map_or(1, |predecessor| predecessor.token.holder + 1);
    let (election, status) = watch::channel(testing::status(id, Some(&Token { term, holder: id })));
    let promotion = PromotionConfig {
        mails: config::LeaderMails::Each,
        url: url.clone(),
        managers,
        database: database.clone(),
        client: testing::client(),
        raise: mpsc::channel(1).0,
        health: Health::new(),
    };
    let (leadership, _) = leadership::start(promotion, watch::channel(None).1, status, stop.clone());

    let mut config = Config::default();
    config.api.private = false;
    config.mail.reports = true;
    config.mail.files = symphony_config::FileMails::Each;
    let parts = Parts { application: Arc::new(NoApplication), manager_openapi: openapi };
    let state = WebState::new(config, &url, database, leadership, testing::bearer(), Health::new(), parts);
    let stop = stop.clone();
    tokio::spawn(async move {
        let _election = election;
        symphony_web::serve([listener.into()], state, Router::new(), stop).await
    });
    url
}

/// Starts an FTP server. Returns its folder, and the settings of a client.
async fn ftp_server(stop: &CancellationToken) -> (TempDir, config::Ftp) {
    let folder = TempDir::new().unwrap();
    let server = FtpServer::bind(FtpServerSettings {
        listen: "127.0.0.1:0".parse().unwrap(),
        root: folder.path().to_owned(),
        user: "user".into(),
        password: "password".into(),
        passive_ports: 0..=0,
        idle_timeout: FtpServerSettings::IDLE_TIMEOUT,
    })
    .await
    .unwrap();
    let address = server.local_address().to_string();
    tokio::spawn(server.serve(stop.clone()));
    let user = "user".into();
    let password = "password".to_owned().into();
    (folder, config::Ftp { address, user, password, ..config::Ftp::default() })
}

#[tokio::test]
async fn readiness_names_what_is_missing() {
    let ftp = config::Ftp { address: "127.0.0.1:1".into(), ..config::Ftp::default() };
    let running = RunningManager::start(With { ftp: Some(ftp), ..With::default() }).await;
    let down = || {
        let report = running.health.report();
        let down = report.dependencies.into_iter().filter(|dependency| dependency.status == DependencyStatus::Down);
        down.map(|dependency| (dependency.name, dependency.detail)).collect::<BTreeMap<_, _>>()
    };
    let tried = |name: &str| down().get(name).is_some_and(|detail| *detail != Some("not yet reached".into()));
    eventually(async || down().len() == 2 && tried("ftp") && tried("leader")).await;
    assert_eq!(down()["leader"].as_deref(), Some("no leader is known"));
    assert_eq!(running.get("/readyz").await.status(), 503);
    assert_eq!(running.get("/healthz").await.status(), 200);
    running.stop().await;
}
