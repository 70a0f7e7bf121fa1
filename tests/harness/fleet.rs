//! Several web nodes, managers and scrapers on PostgreSQL and RabbitMQ, as the manifests have them, and shops whose true
//! history is known.

pub mod shop;

use std::{
    collections::BTreeMap,
    fs,
    sync::{Arc, Mutex},
};

use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use symphony_model::change::{Change, ChangeFeed};
use symphony_test_support::{free_port, until};
use tokio::task::block_in_place;
use tokio_util::task::AbortOnDropHandle;

use crate::{
    cluster::{Cluster, TOKEN, until_ready},
    servers::{postgres::Postgres, shared::VirtualHost},
    symphony::{Symphony, Visitor},
};

/// Lines of each log in the message of a failure.
const LOG_LINES: usize = 4;

/// The servers, and the processes by their names: `web-1`, `manager-1`, `scraper-1` and so on.
pub struct Fleet {
    processes: BTreeMap<String, Symphony>,
    /// The configuration and the folder of all processes.
    pub cluster: Cluster,
    /// The queue.
    pub rabbitmq: VirtualHost,
    /// The database's server.
    pub postgres: Postgres,
    /// Its URL.
    pub database: String,
    /// The sites in the file of each scraper that starts from now on.
    pub sites: Vec<Value>,
    /// Its `scraper.every`.
    pub every: &'static str,
    /// The `api.private_network` of each web node that starts from now on.
    pub private_network: bool,
    /// Further environment variables of the processes that start from now on, by their role.
    pub variables: BTreeMap<&'static str, Vec<(&'static str, String)>>,
    /// Sends the API token.
    pub visitor: Visitor,
    ports: BTreeMap<String, u16>,
    starts: u32,
    /// The changes that the webhook has received, by their ids.
    pub(crate) alerts: Arc<Mutex<BTreeMap<i64, Change>>>,
    _webhook: AbortOnDropHandle<()>,
}

impl Fleet {
    /// Starts the servers, the web nodes and the managers, and waits until they are ready. A rule reports every change.
    pub async fn start(program: &str, nodes: u16, managers: u16) -> Self {
        // The benchmark of many sites measures durable commits.
        let (rabbitmq, postgres) = block_in_place(|| (VirtualHost::take(), Postgres::start_with(&["fsync=on"])));
        let (database, alerts) = (postgres.create_database(), Arc::<Mutex<BTreeMap<_, _>>>::default());
        let kept = Arc::clone(&alerts);
        let keep = async move |Json(body): Json<Value>| {
            for alert in body["alerts"].as_array().expect("alerts") {
                let change: Change = serde_json::from_value(alert["change"].clone()).expect("a change");
                kept.lock().unwrap().insert(change.id, change);
            }
        };
        let (url, webhook) = crate::servers::serve_router(Router::new().route("/", post(keep))).await;
        // Nothing listens at the address of the FTP server, so the reports wait.
        let more = format!(
            "[ftp]\naddress = \"127.0.0.1:{}\"\n\n[[alerts]]\nname = \"all\"\nnew = true\ngone = true\n\
             back_in_stock = true\nchanged = [\"*\"]\nwebhook = {url:?}\n",
            free_port()
        );
        let cluster = Cluster::new(program, nodes, &rabbitmq.url(), &database, &more, symphony_shop::site(&url));
        let mut fleet = Self {
            processes: BTreeMap::new(),
            cluster,
            rabbitmq,
            postgres,
            database,
            sites: Vec::new(),
            every: "200ms",
            private_network: true,
            variables: BTreeMap::new(),
            visitor: Visitor::bearing(TOKEN),
            ports: BTreeMap::new(),
            starts: 0,
            alerts,
            _webhook: webhook,
        };
        (1..=nodes).for_each(|id| fleet.launch(&format!("web-{id}")));
        (1..=managers).for_each(|id| fleet.launch(&format!("manager-{id}")));
        fleet.ready().await;
        fleet
    }

    /// Starts a process. Each start of a scraper has a `User-Agent` of its own, which begins with its name.
    pub fn launch(&mut self, name: &str) {
        let (role, id) = name.split_once('-').expect("a role and a number");
        let listen = format!("127.0.0.1:{}", self.ports.entry(name.to_owned()).or_insert_with(free_port));
        self.starts += 1;
        let mut variables = self.variables.get(role).cloned().unwrap_or_default();
        let process = match role {
            "web" => {
                variables.push(("SYMPHONY_API__PRIVATE_NETWORK", self.private_network.to_string()));
                self.cluster.start_node_by(self.cluster.program(), id.parse().expect("an id"), &variables)
            }
            "manager" => {
                variables.push(("SYMPHONY_MANAGER__LISTEN", listen));
                self.cluster.start_as(name, role, &[], &variables)
            }
            _ => {
                let mut sites = self.sites.clone();
                sites.iter_mut().for_each(|site| site["user_agent"] = json!(format!("{name}/{}", self.starts)));
                variables.extend([
                    ("SYMPHONY_SCRAPER__OPERATIONS", listen),
                    ("SYMPHONY_SCRAPER__STATE", name.to_owned()),
                    ("SYMPHONY_SCRAPER__EVERY", self.every.to_owned()),
                    ("SYMPHONY_SCRAPER__SITES", toml::Value::try_from(sites).expect("TOML").to_string()),
                ]);
                self.cluster.start_as(name, role, &[], &variables)
            }
        };
        self.processes.insert(name.to_owned(), process);
    }

    /// Returns a process that was launched.
    #[must_use]
    pub fn process(&self, name: &str) -> &Symphony {
        &self.processes[name]
    }

    /// Returns the last lines of each process's log, for the message of a failure.
    pub(crate) fn latest_logs(&self) -> String {
        let mut text = String::new();
        for (name, process) in &self.processes {
            let log = process.log();
            let lines: Vec<_> = log.lines().collect();
            let latest = &lines[lines.len().saturating_sub(LOG_LINES)..];
            text.extend(latest.iter().map(|line| format!("{name}: {line}\n")));
        }
        text
    }

    /// Kills a process.
    pub fn kill(&mut self, name: &str) {
        block_in_place(|| self.processes.remove(name).expect("a process").kill());
    }

    /// Stops a process, and expects it to exit successfully.
    pub fn stop(&mut self, name: &str) {
        block_in_place(|| self.processes.remove(name).expect("a process").stop());
    }

    /// Stops all processes, calls `meanwhile`, and starts them again.
    pub async fn restart(&mut self, meanwhile: impl FnOnce(&mut Self)) {
        let mut names: Vec<_> = self.processes.keys().cloned().collect();
        names.sort_by_key(|name| !name.starts_with("scraper"));
        names.iter().for_each(|name| self.stop(name));
        block_in_place(|| meanwhile(self));
        fs::write(self.cluster.folder().join("database.url"), &self.database).expect("a file");
        names.iter().for_each(|name| self.launch(name));
        self.ready().await;
    }

    /// Deletes the state folder of a scraper that is not running.
    pub fn lose_folder(&self, name: &str) {
        fs::remove_dir_all(self.cluster.folder().join(name)).expect("a state folder");
    }

    /// Waits until the web nodes and the running managers are ready.
    pub async fn ready(&self) {
        let managers = self.processes.keys().filter(|name| name.starts_with("manager"));
        let managers = managers.map(|name| format!("http://127.0.0.1:{}", self.ports[name]));
        until_ready(&self.visitor, self.cluster.urls().into_values().chain(managers)).await;
    }

    /// Waits for a leader, and returns its id and its base URL.
    pub async fn leader(&self) -> (u16, String) {
        until("a leader", async || {
            for (id, url) in self.cluster.urls() {
                if self.visitor.try_json::<Value>(&format!("{url}/leader")).await.is_some() {
                    return Some((id, url));
                }
            }
            None
        })
        .await
    }

    /// Adds a site through the API.
    pub async fn add_site(&self, leader: &str, site: &Value) {
        let url = format!("{leader}/v1/sites/{}", site["name"].as_str().expect("a name"));
        let answer =
            self.visitor.client().put(url).header("If-None-Match", "*").json(site).send().await.expect("an answer");
        assert!(answer.status().is_success(), "{}", answer.text().await.unwrap_or_default());
    }

    /// Runs a command against the leader, and returns its output.
    pub async fn command(&self, arguments: &[&str]) -> String {
        let (_, url) = self.leader().await;
        let mut command =
            self.cluster.start_as("command", arguments[0], &[&arguments[1..], &["--url", &url]].concat(), &[]);
        block_in_place(|| command.succeed());
        command.output()
    }

    /// Reads the feed of changes from a cursor to its end, and moves the cursor.
    pub async fn changes_after(&self, cursor: &mut Option<String>) -> Vec<Change> {
        let mut changes = Vec::new();
        loop {
            let query = cursor.as_ref().map(|cursor| format!("&cursor={cursor}")).unwrap_or_default();
            let page =
                async || self.visitor.try_json(&format!("{}/v1/changes?limit=200{query}", self.leader().await.1)).await;
            let ChangeFeed { rows, next, more, .. } = until("the feed", page).await;
            changes.extend(rows);
            *cursor = Some(next);
            if !more {
                return changes;
            }
        }
    }

    /// Returns all changes in [words](shop::words), except the new items.
    pub async fn history(&self) -> Vec<String> {
        self.changes_after(&mut None).await.iter().map(shop::words).filter(|words| !words.contains("new")).collect()
    }

    /// Returns the changes that alerts have reported, in their order.
    #[must_use]
    pub fn alerts(&self) -> Vec<Change> {
        self.alerts.lock().unwrap().values().cloned().collect()
    }

    /// Returns the prices that the database holds to be on offer at a site; none if it does not answer.
    pub async fn offered(&self, site: &str) -> Option<shop::Prices> {
        let select = "SELECT title, CAST(CAST(fields -> 'price' ->> 'amount' AS NUMERIC) AS INTEGER) FROM items \
                      WHERE site = $1 AND gone_at_ms IS NULL";
        let mut session = PgConnection::connect(&self.database).await.ok()?;
        Some(sqlx::query_as(select).bind(site).fetch_all(&mut session).await.ok()?.into_iter().collect())
    }

    /// Waits until the database has what a shop offers.
    pub async fn caught_up(&self, site: &str, shop: &shop::Shop) {
        until(&format!("the items of {site}"), async || {
            let offered = self.offered(site).await?;
            (offered == shop.lock().prices).then_some(())
        })
        .await;
    }

    /// Runs statements with the token of the leader, and returns the numbers that the last one selects.
    pub async fn sql(&self, statements: &str) -> Vec<i64> {
        let mut session = PgConnection::connect(&self.database).await.expect("the database");
        let token = "DO $$ BEGIN PERFORM set_config('symphony.token', term || ':' || holder, true) FROM fence; END $$";
        let rows = sqlx::raw_sql(AssertSqlSafe(format!("{token}; {statements}"))).fetch_all(&mut session).await;
        rows.expect(statements).iter().map(|row| sqlx::Row::get(row, 0)).collect()
    }
}
