//! The servers and roles of the benchmark, and the operations that its measurements share.

use std::{sync::Arc, time::Duration};

use lapin::{
    Channel, Connection, ConnectionProperties,
    options::{ConfirmSelectOptions, QueuePurgeOptions},
};
use sqlx::{Connection as _, PgConnection};
use symphony_adapters::broker::{Broker, Message};
use symphony_config as config;
use symphony_shop as shop;
use symphony_test_support::Wait;
use tokio::task::{JoinSet, block_in_place};

use super::{list, rules};
use crate::{
    cluster::Cluster,
    queue::{item_message, ready},
    servers::{postgres::Postgres, process::status_figure, rabbitmq::RabbitMq},
    symphony::{Symphony, Visitor},
};

/// Number of concurrent publications. The scraper has up to four times as many.
const PUBLISHERS: usize = 64;

/// PostgreSQL's code for a transaction that it has aborted to end a deadlock.
const DEADLOCK: &str = "40P01";

/// Sets the current fencing token for this transaction. Without it, triggers refuse changes.
pub(super) const TAKE_TOKEN: &str =
    "SELECT set_config('symphony.token', term || ':' || holder, true) FROM fence WHERE resource = 'leader'";

pub(super) struct Stage {
    _rabbitmq: RabbitMq,
    _postgres: Postgres,
    broker_url: String,
    database: String,
    cluster: Cluster,
    pub(super) visitor: Visitor,
    broker: Arc<dyn Broker>,
    web: Symphony,
    manager: Option<Symphony>,
}

impl Stage {
    /// Starts everything, and waits until it is ready.
    pub(super) async fn start(program: &str) -> Self {
        let rabbitmq = block_in_place(RabbitMq::started);
        // Each commit waits for the disk, as it must in production.
        let postgres = block_in_place(|| Postgres::start_with(&["fsync=on", "track_commit_timestamp=on"]));
        let database = block_in_place(|| postgres.create_database());
        let cluster = Cluster::new(
            program,
            1,
            &rabbitmq.url(),
            &database,
            &(rules::toml() + list::FEED),
            shop::site("http://127.0.0.1:1"),
        );
        let broker = ready(&rabbitmq.url(), &Self::queue()).await;
        let web = cluster.start_node(1);
        let mut stage = Self {
            broker_url: rabbitmq.url(),
            _rabbitmq: rabbitmq,
            _postgres: postgres,
            database,
            cluster,
            visitor: Visitor::new(),
            broker,
            web,
            manager: None,
        };
        stage.start_manager().await;
        stage
    }

    pub(super) fn queue() -> String {
        config::Broker::default().queue
    }

    /// Returns the base URL of the web node.
    pub(super) fn node(&self) -> String {
        self.cluster.urls()[&1].clone()
    }

    /// Returns the base URL of the manager.
    pub(super) fn manager(&self) -> &str {
        &self.cluster.manager
    }

    /// Starts the manager, and waits until it knows the leader. It polls the FTP server only once an hour.
    pub(super) async fn start_manager(&mut self) {
        let never = ("SYMPHONY_MANAGER__FTP_EVERY", "1h".to_owned());
        self.manager = Some(self.cluster.start_as("manager", "manager", &[], &[never]));
        for url in [&self.node(), &self.cluster.manager] {
            let leader = if *url == self.cluster.manager { "/v1/leader" } else { "/leader" };
            let url = format!("{url}{leader}");
            let is_known = async || self.visitor.try_get(&url).await.filter(|answer| answer.status().is_success());
            symphony_test_support::until(&url, is_known).await;
        }
    }

    /// Stops the manager gracefully.
    pub(super) fn stop_manager(&mut self) {
        if let Some(mut manager) = self.manager.take() {
            block_in_place(|| manager.stop());
        }
    }

    /// Returns the manager's resident anonymous memory in bytes. Mapped files do not count.
    pub(super) fn memory_of_manager(&self) -> u64 {
        status_figure(self.manager.as_ref().expect("a manager").id(), "RssAnon").expect("a running manager") * 1024
    }

    /// Returns the most resident memory that the web node has ever had, in bytes.
    pub(super) fn peak_memory_of_node(&self) -> u64 {
        status_figure(self.web.id(), "VmHWM").expect("a running node") * 1024
    }

    /// Returns the URL of the database.
    pub(super) fn database(&self) -> &str {
        &self.database
    }

    /// Opens a connection to the database.
    pub(super) async fn session(&self) -> PgConnection {
        PgConnection::connect(&self.database).await.expect("the database")
    }

    /// Opens a connection to RabbitMQ, and a channel in confirm mode.
    pub(super) async fn channel(&self) -> (Connection, Channel) {
        let connection =
            Connection::connect(&self.broker_url, ConnectionProperties::default()).await.expect("RabbitMQ");
        let channel = connection.create_channel().await.expect("a channel");
        channel.confirm_select(ConfirmSelectOptions::default()).await.expect("confirms");
        (connection, channel)
    }

    /// Publishes items as the scraper does.
    pub(super) async fn publish(&self, items: usize, message: fn(usize) -> Message) {
        let mut publishers = JoinSet::new();
        for first in 0..PUBLISHERS {
            let broker = Arc::clone(&self.broker);
            publishers.spawn(async move {
                for number in (first..items).step_by(PUBLISHERS) {
                    confirmed(&*broker, message(number)).await;
                }
            });
        }
        while let Some(published) = publishers.join_next().await {
            published.expect("a publisher");
        }
    }

    /// Publishes one item, and does not wait.
    pub(super) fn publish_in_the_background(&self, number: usize) {
        let broker = Arc::clone(&self.broker);
        tokio::spawn(async move { confirmed(&*broker, item_message(number)).await });
    }

    /// Waits until this many changes are stored.
    pub(super) async fn stored(&self, items: usize) {
        let mut session = self.session().await;
        let mut wait = Wait::start();
        loop {
            // Their ids have no gaps. Counting rows would take a tenth of PostgreSQL's time.
            let count = sqlx::query_scalar("SELECT COALESCE(MAX(id) - MIN(id) + 1, 0) FROM changes");
            let count: i64 = count.fetch_one(&mut session).await.expect("a count");
            if count >= items as i64 {
                return;
            }
            wait.note_progress(count as usize);
            assert!(!wait.has_stalled(), "only {count} of {items} items");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Asserts that the leader has recorded a change for each of these items, and that rules have reported some.
    pub(super) async fn assert_history_and_alerts(&self, items: usize) {
        let query = "SELECT (SELECT COUNT(*) FROM changes), \
                     EXISTS (SELECT FROM alerts) OR EXISTS (SELECT FROM mails WHERE recipients IS NOT NULL)";
        let found: (i64, bool) = sqlx::query_as(query).fetch_one(&mut self.session().await).await.expect("counts");
        assert_eq!(found, (items as i64, items > rules::FIRST_REPORTED), "changes and alerts");
    }

    /// Returns the milliseconds from publication to commit of every stored item, in ascending order.
    pub(super) async fn latencies(&self) -> Vec<f64> {
        let query = "SELECT (EXTRACT(EPOCH FROM pg_xact_commit_timestamp(xmin)) * 1000 - queued_at_ms)::FLOAT8 AS ms \
                     FROM inbox ORDER BY ms";
        sqlx::query_scalar(query).fetch_all(&mut self.session().await).await.expect("latencies")
    }

    /// Empties the queue and the tables.
    pub(super) async fn empty(&self) {
        let (connection, channel) = self.channel().await;
        channel.queue_purge(Self::queue().into(), QueuePurgeOptions::default()).await.expect("an empty queue");
        connection.close(200, "done".into()).await.expect("the connection should close");

        symphony_test_support::until("empty tables", async || self.try_truncate().await).await;
        sqlx::raw_sql("VACUUM ANALYZE items").execute(&mut self.session().await).await.expect("new statistics");
    }

    /// Empties the tables. Returns `false` after a deadlock with the leader, which locks them in another order.
    async fn try_truncate(&self) -> bool {
        let script = format!(
            "BEGIN; {TAKE_TOKEN}; TRUNCATE items, search_segments, search_parts, inbox, changes_packed, alerts, mails; COMMIT"
        );
        match sqlx::raw_sql(sqlx::AssertSqlSafe(script)).execute(&mut self.session().await).await {
            Ok(_) => true,
            Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some(DEADLOCK) => false,
            Err(error) => panic!("cannot empty the tables: {error}"),
        }
    }

    /// Stops the roles gracefully, and then the servers.
    pub(super) fn stop(mut self) {
        self.stop_manager();
        block_in_place(|| self.web.stop());
    }
}

/// Publishes an item, and retries until it is confirmed. The database recognises duplicates by their message id.
async fn confirmed(broker: &dyn Broker, message: Message) {
    symphony_test_support::until("a confirm", async || broker.publish(&message).await.ok()).await;
}
