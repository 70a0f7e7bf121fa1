//! Failovers of the database, and a disk that fills up. Each must lose nothing, or tell the owner of the loss. All roles run
//! as real processes.

use libtest_mimic::Trial;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use symphony_adapters::{finding::Finding, tls::Tls};
use symphony_config as config;
use symphony_store::{Store, check};
use symphony_test_support::until;
use symphony_tests::{
    proxy::Proxy,
    queue::{item_message, ready},
    runtime::block_on,
    servers::{
        disk::{self, Disk},
        postgres::{self, Postgres},
        rabbitmq::{self, RabbitMq},
        trial,
    },
};

use super::{faults::Installation, storing::store};

const MB: u64 = 1_000_000;

pub(crate) fn trials() -> Vec<Trial> {
    let programs = [postgres::PROGRAMS, &["pg_basebackup"]].concat();
    vec![
        trial("losses::the_promotion_of_an_asynchronous_standby_is_warned_of_and_mailed", &programs, || {
            block_on(promote_asynchronous(Pair::start()));
        }),
        trial("losses::the_promotion_of_a_synchronous_standby_loses_nothing", &programs, || {
            block_on(promote_synchronous(Pair::start()));
        }),
        trial("losses::a_standby_does_not_hide_why_the_primary_cannot_be_used", &programs, || {
            block_on(lose_primary(Pair::start()));
        }),
        disk::trial(
            "losses::a_disk_that_fills_slowly_is_mailed_first_and_loses_nothing",
            rabbitmq::PROGRAMS,
            fill_slowly,
        ),
    ]
}

/// A primary and its standby, with the URLs of one database.
struct Pair {
    primary: Postgres,
    _standby: Postgres,
    on_primary: String,
    on_standby: String,
    on_both: String,
}

impl Pair {
    fn start() -> Self {
        let primary = Postgres::start();
        let on_primary = primary.create_database();
        let standby = primary.start_standby();
        let port = format!(":{}/", primary.port());
        let on_standby = on_primary.replace(&port, &format!(":{}/", standby.port()));
        let on_both = on_primary.replace(&port, &format!(":{},127.0.0.1:{}/", primary.port(), standby.port()));
        Self { primary, _standby: standby, on_primary, on_standby, on_both }
    }

    async fn fail_over(&mut self) {
        self.primary.crash();
        run(&self.on_standby, "SELECT pg_promote()").await;
    }
}

async fn promote_asynchronous(mut pair: Pair) {
    until_true(&pair.on_primary, "SELECT COUNT(*) = 1 FROM pg_stat_replication").await;
    assert!(warns_of_standby(&pair.on_both).await);
    assert!(warns_of_standby(&pair.on_primary).await, "the URL need not name the standby");
    let setup = Installation::new(1, &pair.on_both).await;
    let _roles = [setup.cluster.start_node(1), setup.cluster.start("manager", &[])];
    store(&setup, 1).await;
    until_true(&pair.on_standby, "SELECT COUNT(*) = 1 FROM items").await;

    set(&pair.on_standby, "primary_conninfo = ''").await;
    until_true(&pair.on_primary, "SELECT COUNT(*) = 0 FROM pg_stat_replication").await;
    assert!(warns_of_standby(&pair.on_both).await, "the standby need not stream");
    store(&setup, 2).await;
    pair.fail_over().await;
    // This item gets the id of the lost change.
    store(&setup, 3).await;

    let mail = setup.mail_with("Problem: Lost changes").await;
    assert!(mail.text.contains("lost confirmed changes from 2"), "{}", mail.text);
    let status = async || setup.node_json("/v1/status").await.filter(|it| it.to_string().contains("Lost changes"));
    assert_eq!(until("the problem", status).await["counts"]["items"], 2);
}

async fn promote_synchronous(mut pair: Pair) {
    until_true(&pair.on_primary, "SELECT COUNT(*) = 1 FROM pg_stat_replication").await;
    set(&pair.on_primary, "synchronous_standby_names = 'other_name'").await;
    until("a fault of the standby's name", async || misses_standby(&pair.on_primary).await.then_some(())).await;

    set(&pair.on_primary, "synchronous_standby_names = '*'").await;
    until_true(&pair.on_primary, "SELECT COUNT(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'").await;
    assert!(!warns_of_standby(&pair.on_both).await && !misses_standby(&pair.on_both).await);
    let setup = Installation::new(1, &pair.on_both).await;
    let _node = setup.cluster.start_node(1);
    store(&setup, 1).await;
    until_true(&pair.on_standby, "SELECT COUNT(*) = 1 FROM items").await;

    // With its replay paused, the standby still confirms commits, but reads do not see them.
    run(&pair.on_standby, "SELECT pg_wal_replay_pause()").await;
    until_true(&pair.on_standby, "SELECT pg_get_wal_replay_pause_state() = 'paused'").await;
    store(&setup, 2).await;
    let follower = Store::open(&pair.on_both, None).await.unwrap();
    assert_eq!(follower.check_for_rollback().await.unwrap(), None);

    pair.primary.crash();
    until("a read from the standby", async || follower.counts().await.ok().filter(|it| it.items == 1)).await;
    assert!(follower.check_for_rollback().await.is_err(), "a standby that lags has not gone back");
    pair.fail_over().await;
    store(&setup, 3).await;

    assert_eq!(until("a check", async || follower.check_for_rollback().await.ok()).await, None);
    assert_eq!(follower.rollback().await.unwrap(), None);
    assert_eq!(follower.counts().await.unwrap().items, 3);
}

async fn lose_primary(pair: Pair) {
    let link = Proxy::start(&pair.on_primary).await;
    let proxied = link.url();
    let host = |url: &str| url.split(['@', '/']).nth(3).unwrap().to_owned();
    let database = pair.on_both.replace(&host(&pair.on_primary), &host(&proxied));
    let setup = Installation::new(1, &database).await;
    let _roles = [setup.cluster.start_node(1), setup.cluster.start("manager", &[])];
    store(&setup, 1).await;

    // The primary runs, but its packets are lost. The search through the hosts outlasts each check.
    link.pause();
    let faults = format!("{}/v1/faults", setup.cluster.manager);
    let errors = [
        format!("{}: no connection within", host(&proxied)),
        format!("{}: the server is a read-only standby", host(&pair.on_standby)),
    ];
    let fault = until("the error of each host", async || {
        let text = setup.visitor.try_json::<Value>(&faults).await?.to_string();
        errors.iter().all(|error| text.contains(error)).then_some(text)
    });
    assert!(!fault.await.contains("promot"));
}

fn fill_slowly() {
    const BATCH: usize = 20;
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::mount(&folder.path().join("disk"), 300_000_000);
    // RabbitMQ blocks publishers below 50 MB.
    let mut node = RabbitMq::new();
    node.keep_data_on(&disk);
    node.start();

    block_on(async {
        let database = format!("sqlite:{}", folder.path().join("symphony.db").display());
        let setup = Installation::with_queue(1, &database, node.url(), tempfile::tempdir().unwrap()).await;
        let state = format!("--set=manager.state={}", disk.path().join("manager.state").display());
        // No web node runs yet, so the queue has the only copy of each item.
        let _manager = setup.cluster.start("manager", &[&state]);
        let queue = ready(&node.url(), &config::Broker::default().queue).await;
        let publish_batch = async |batch: usize| {
            for number in batch * BATCH..(batch + 1) * BATCH {
                until("a confirm", async || queue.publish(&item_message(number)).await.ok()).await;
            }
        };
        publish_batch(0).await;

        disk.fill_until(120 * MB);
        let mail = setup.mail_with("Problem: Disk space").await;
        assert!(mail.text.contains("MB free, of 300.0 MB") && mail.text.contains("Free some space"), "{}", mail.text);
        publish_batch(1).await;

        disk.fill_until(30 * MB);
        setup.mail_with("low on disk").await;
        disk.free();
        publish_batch(2).await;

        let _node = setup.cluster.start_node(1);
        let has_all = |status: &Value| status["counts"]["items"] == 3 * BATCH;
        until("all items", async || setup.node_json("/v1/status").await.filter(has_all)).await;
    });
}

async fn warns_of_standby(url: &str) -> bool {
    let findings = check(url, &Tls::new(None).unwrap()).await;
    findings.iter().any(|it| matches!(it, Finding::Warning(flaw) if flaw.remedy.contains("synchronous_standby_names")))
}

async fn misses_standby(url: &str) -> bool {
    let findings = check(url, &Tls::new(None).unwrap()).await;
    findings.iter().any(|it| matches!(it, Finding::Fault(flaw) if flaw.remedy.contains("application_name")))
}

async fn run(url: &str, statement: &str) {
    let mut session = PgConnection::connect(url).await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(statement)).execute(&mut session).await.unwrap();
}

async fn set(url: &str, setting: &str) {
    run(url, &format!("ALTER SYSTEM SET {setting}")).await;
    run(url, "SELECT pg_reload_conf()").await;
}

async fn until_true(url: &str, query: &'static str) {
    until(query, async || {
        let mut session = PgConnection::connect(url).await.ok()?;
        sqlx::query_scalar::<_, bool>(query).fetch_one(&mut session).await.ok()?.then_some(())
    })
    .await;
}
