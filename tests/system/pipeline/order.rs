//! Several managers store every state of every item, in the order of publication.

use std::{collections::BTreeMap, fs, path::PathBuf};

use futures_util::future::try_join_all;
use libtest_mimic::Trial;
use serde_json::Value;
use sqlx::{Connection as _, PgConnection};
use symphony_adapters::{
    broker::{Broker, Message},
    http::health::{Readiness, Report},
};
use symphony_model::{
    change::ChangeFeed,
    item::Item,
    pipeline::{PipelineReport, StageName},
    run::RunMessage,
};
use symphony_shop as shop;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, programs, until_ready},
    database::item,
    proxy::Proxy,
    queue::{next, ready},
    runtime::block_on,
    servers::{postgres::Postgres, shared::VirtualHost, trial},
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

const QUEUE: &str = "symphony.items";
const ITEMS: usize = 30;
/// States of each item in a backlog, which is several times the prefetch.
const STATES: i64 = 60;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial("order::managers_that_stop_die_and_freeze_store_every_state_in_order", &programs(&[]), || {
            let rabbitmq = VirtualHost::take();
            let postgres = Postgres::start();
            block_on(faults(&rabbitmq.url(), &postgres.create_database()));
        }),
        trial("order::a_manager_that_stores_nothing_for_long_is_not_taken_for_dead", &programs(&[]), || {
            let rabbitmq = VirtualHost::take();
            let postgres = Postgres::start();
            block_on(stalled(&rabbitmq.url(), &postgres.create_database()));
        }),
        trial("order::nothing_is_ready_while_a_consumer_that_is_no_manager_holds_the_queue", &programs(&[]), || {
            let rabbitmq = VirtualHost::take();
            let postgres = Postgres::start();
            block_on(foreign_consumer(&rabbitmq.url(), &postgres.create_database()));
        }),
    ]
}

async fn stalled(broker: &str, database: &str) {
    let cluster = Cluster::new(PROGRAM, 1, broker, database, "", shop::site("http://127.0.0.1:1"));
    let (queue, mut world) = (ready(broker, QUEUE).await, World::new(&cluster));
    let (_web, managers) = (cluster.start_node(1), [0, 1].map(|number| Manager::start(&cluster, number)));
    let active = world.consumer(&managers).await;
    // The leader stays ready, and answers 503.
    let mut database = PgConnection::connect(database).await.unwrap();
    let outage = "CREATE FUNCTION outage() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
                  CREATE TRIGGER outage BEFORE INSERT ON items EXECUTE FUNCTION outage()";
    sqlx::raw_sql(outage).execute(&mut database).await.unwrap();
    world.publish(&*queue).await;
    // Longer than the minute after which consumers without a claim count as dead.
    tokio::time::sleep(std::time::Duration::from_secs(70)).await;
    assert!(!managers[1 - active].process.log().contains("this manager consumes"));
    let url = format!("{}/v1/pipeline", managers[1 - active].url);
    let report: PipelineReport = until("the standby's report", || world.visitor.try_json(&url)).await;
    assert!(report.failures().all(|(name, _)| name != StageName::Queue), "{report:?}");
    sqlx::raw_sql("DROP TRIGGER outage ON items").execute(&mut database).await.unwrap();
    world.compare().await;
}

async fn foreign_consumer(broker: &str, database: &str) {
    let cluster = Cluster::new(PROGRAM, 1, broker, database, "", shop::site("http://127.0.0.1:1"));
    let (queue, mut world) = (ready(broker, QUEUE).await, World::new(&cluster));
    let (_web, managers) = (cluster.start_node(1), [Manager::start(&cluster, 0)]);
    let url = &managers[0].url;
    world.consumer(&managers).await;

    let script = ready(broker, QUEUE).await;
    let _subscription = script.consume(1).await.unwrap();
    until("a manager that is not ready", async || {
        let health: Report = world.visitor.try_get(&format!("{url}/readyz")).await?.json().await.ok()?;
        health.error_of("queue").filter(|_| health.status == Readiness::NotReady)
    })
    .await;
    let report: PipelineReport =
        until("its report", async || world.visitor.try_json(&format!("{url}/v1/pipeline")).await).await;
    assert!(report.failures().any(|(name, _)| name == StageName::Queue), "{report:?}");

    script.close().await;
    until_ready(&world.visitor, [url]).await;
    world.publish(&*queue).await;
    world.compare().await;
}

async fn faults(broker: &str, database: &str) {
    let proxy = Proxy::start(broker).await;
    let url = format!("{}?heartbeat=2", proxy.url());
    let cluster = Cluster::new(PROGRAM, 1, &url, database, "", shop::site("http://127.0.0.1:1"));
    let queue = ready(broker, QUEUE).await;
    let mut world = World::new(&cluster);

    // All wait for the leader, and find the queue vacant at once.
    let mut managers: Vec<_> = (0..3).map(|number| Manager::start(&cluster, number)).collect();
    world.publish(&*queue).await;
    let web = cluster.start_node(1);
    world.compare().await;

    for fault in ["KILL", "TERM", "STOP", "connection", "KILL"] {
        let active = world.consumer(&managers).await;
        for manager in &managers {
            until("a ready manager", async || {
                world.visitor.try_json::<Value>(&format!("{}/readyz", manager.url)).await
            })
            .await;
        }
        // The backlog grows while the database is locked, and the fault comes when it has begun to shrink.
        let mut lock = PgConnection::connect(database).await.unwrap();
        sqlx::raw_sql("BEGIN; SELECT * FROM change_ids FOR UPDATE").execute(&mut lock).await.unwrap();
        let before = world.stored().await;
        world.publish(&*queue).await;
        drop(lock);
        until("a change", async || (world.stored().await > before).then_some(())).await;
        match fault {
            "KILL" => managers[active].process.kill(),
            "TERM" => managers[active].process.stop(),
            "STOP" => managers[active].process.signal("STOP"),
            _ => proxy.cut(),
        }
        let at_fault = world.stored().await;
        println!("{fault} with {} changes to go", world.expected.len() - at_fault);
        world.publish(&*queue).await;
        proxy.resume();
        if fault == "STOP" {
            // It wakes up with its messages while another one works.
            until("a successor", async || (world.stored().await > at_fault + 400).then_some(())).await;
            managers[active].process.signal("CONT");
        } else if fault != "connection" {
            managers[active] = Manager::start(&cluster, active);
        }
        world.compare().await;
    }

    // Another consumer competes for the messages, so all others stand by.
    let competitor = ready(broker, QUEUE).await;
    let mut consumer = competitor.consume(50).await.unwrap();
    until("no consuming manager", async || world.consumers(&managers).await.is_empty().then_some(())).await;
    world.publish(&*queue).await;
    let _held = next(&mut consumer).await;
    assert_eq!(world.consumers(&managers).await, [0; 0]);
    competitor.close().await;
    world.compare().await;

    // A manager that is cut off from the leader leaves the queue to another one.
    drop((managers, web));
    let way = Proxy::start(&world.web).await;
    let _web = cluster.start_node_by(PROGRAM, 1, &[("SYMPHONY_WEB__URL", way.url())]);
    let managers = [Manager::start(&cluster, 0)];
    world.publish(&*queue).await;
    world.compare().await;
    way.pause();
    world.publish(&*queue).await;
    until("a manager that leaves", async || world.consumers(&managers).await.is_empty().then_some(())).await;
    way.resume();
    world.compare().await;
}

struct Manager {
    process: Symphony,
    url: String,
}

impl Manager {
    fn start(cluster: &Cluster, number: usize) -> Self {
        let address = format!("127.0.0.1:{}", free_port());
        let process = cluster.start_as(&format!("manager-{number}"), "manager", &["--listen", &address], &[]);
        Self { process, url: format!("http://{address}") }
    }
}

struct World {
    web: String,
    folder: PathBuf,
    visitor: Visitor,
    /// Number of states that each item has had.
    states: i64,
    /// Item and time of each change that was published.
    expected: Vec<(String, i64)>,
}

impl World {
    fn new(cluster: &Cluster) -> Self {
        let (web, folder) = (cluster.urls()[&1].clone(), cluster.folder().to_owned());
        Self { web, folder, visitor: Visitor::new(), states: 0, expected: Vec::new() }
    }

    /// Publishes a backlog. In every tenth state, an item is gone.
    async fn publish(&mut self, queue: &dyn Broker) {
        for at_ms in self.states + 1..=self.states + STATES {
            let mut messages = Vec::new();
            for number in 0..ITEMS {
                let item = Item { title: format!("State {at_ms}"), scraped_at_ms: at_ms, ..item(number) };
                self.expected.push((item.id.clone(), at_ms));
                let (content_type, body) = if number == 0 && at_ms % 10 == 0 {
                    let run = RunMessage { site: item.site, started_at_ms: at_ms, gone: vec![item.id], result: None };
                    (RunMessage::CONTENT_TYPE, serde_json::to_vec(&run).unwrap())
                } else {
                    (Item::CONTENT_TYPE, item.to_message().unwrap())
                };
                let id = format!("{number}-{at_ms}");
                messages.push(Message { id, content_type: content_type.into(), body: body.into() });
            }
            try_join_all(messages.iter().map(|message| queue.publish(message))).await.unwrap();
        }
        self.states += STATES;
    }

    /// Returns the number of changes.
    async fn stored(&self) -> usize {
        let url = format!("{}/v1/changes?cursor=now", self.web);
        until("the feed", async || self.visitor.try_json::<ChangeFeed>(&url).await).await.next.parse().unwrap()
    }

    /// Waits for the last state of each item, and compares the feed with what was published.
    async fn compare(&self) {
        let (mut changes, mut cursor) = (Vec::new(), "0".to_owned());
        while changes.iter().filter(|(_, at_ms)| *at_ms == self.states).count() < ITEMS {
            let url = format!("{}/v1/changes?limit=200&cursor={cursor}", self.web);
            let page = async || self.visitor.try_json::<ChangeFeed>(&url).await.filter(|page| !page.rows.is_empty());
            let page = until("more changes", page).await;
            changes.extend(page.rows.into_iter().map(|change| (change.item_id, change.at_ms)));
            cursor = page.next;
        }
        let histories = |changes: &[(String, i64)]| {
            let mut histories = BTreeMap::<_, Vec<_>>::new();
            changes.iter().for_each(|(item, at_ms)| histories.entry(item.clone()).or_default().push(*at_ms));
            histories
        };
        let (found, expected) = (histories(&changes), histories(&self.expected));
        let log = |number| fs::read_to_string(self.folder.join(format!("manager-{number}.log"))).unwrap_or_default();
        assert!(found == expected, "changes are lost or out of order: {found:?}\n{}", [0, 1, 2].map(log).join("\n"));
    }

    /// Waits until exactly one manager consumes, and returns its index.
    async fn consumer(&self, managers: &[Manager]) -> usize {
        until("one consumer", async || <[_; 1]>::try_from(self.consumers(managers).await).ok()).await[0]
    }

    async fn consumers(&self, managers: &[Manager]) -> Vec<usize> {
        let mut consumers = Vec::new();
        for (index, manager) in managers.iter().enumerate() {
            let url = format!("{}/metrics", manager.url);
            let metrics = until("metrics", async || self.visitor.try_get(&url).await?.text().await.ok()).await;
            let consumes = |line: &str| line.starts_with("symphony_manager_consuming") && line.ends_with(" 1");
            consumers.extend(metrics.lines().any(consumes).then_some(index));
        }
        consumers
    }
}
