//! What web nodes report about a database that stores nothing, or that is not their leader's.

use std::{fs, path::Path};

use reqwest::StatusCode;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};
use symphony_test_support::until;
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    database::incoming,
    servers::postgres::Postgres,
    symphony::Visitor,
};

use super::{check::assert_fault, execute, number};
use crate::PROGRAM;

pub(super) async fn a_leader_on_a_standby_is_not_ready() {
    let mut server = Postgres::start();
    let database = server.create_database();
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, &database, "");
    let _node = cluster.start_node(1);
    until_it_stores(&cluster, 1).await;
    server.demote();
    assert_stores_nothing(&cluster, "read-only standby").await;
    execute(&database, "SELECT pg_promote()").await;
    until_it_stores(&cluster, 2).await;
}

pub(super) async fn a_leader_without_its_synchronous_standby_is_not_ready() {
    let server = Postgres::start();
    let database = server.create_database();
    let wait_for = async |standby: &str| {
        execute(&database, &format!("ALTER SYSTEM SET synchronous_standby_names = '{standby}'")).await;
        execute(&database, "SELECT pg_reload_conf()").await;
    };
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, &database, "");
    let _node = cluster.start_node(1);
    until_it_stores(&cluster, 1).await;
    wait_for("missing").await;
    assert_stores_nothing(&cluster, "synchronous standby").await;
    assert_fault(&database, "synchronous_standby_names").await;
    wait_for("").await;
    until_it_stores(&cluster, 3).await;

    // Item 2 must be refused before its commit, which would occupy a connection and take effect now. Other commits may
    // have waited: the leader's own, from the seconds before it knew of the fault.
    let waiting = "SELECT COUNT(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    until("the end of all waiting commits", async || (number(&database, waiting).await == 0).then_some(())).await;
    let stored = number(&database, "SELECT COUNT(*) FROM inbox").await;
    assert_eq!(stored, 2, "the refused item was stored");
}

pub(super) async fn a_member_with_its_own_database_raises_an_alarm() {
    assert_alarm_on_restart_with_other_file(async |_| {}).await;
}

/// A copy has the same fence, and would have any fixed identity.
pub(super) async fn a_member_with_a_copy_of_the_database_raises_an_alarm() {
    assert_alarm_on_restart_with_other_file(async |folder| {
        let mut shared = SqliteConnection::connect(&format!("sqlite:{}/shared.db", folder.display())).await.unwrap();
        let copy = format!("VACUUM INTO '{}/other.db'", folder.display());
        sqlx::raw_sql(AssertSqlSafe(copy)).execute(&mut shared).await.unwrap();
    })
    .await;
}

/// Restarts one of three nodes with the file `other.db`, after `prepare` has had the folder.
async fn assert_alarm_on_restart_with_other_file(prepare: impl AsyncFnOnce(&Path)) {
    const ALARM: &str = "use different databases";
    let cluster = Cluster::of_web_nodes(PROGRAM, 3, "sqlite:shared.db", "");
    let [one, two, mut third] = [1, 2, 3].map(|id| cluster.start_node(id));
    let (visitor, urls) = (Visitor::new(), cluster.urls());
    let leader_at = async |id| {
        let status: Value = visitor.try_json(&format!("{}/v1/status", urls[&id])).await?;
        status["leader"].as_u64().filter(|_| status["leader_url"].is_string())
    };
    for id in 1..=3 {
        until("a promoted leader", || leader_at(id)).await;
    }
    third.stop();
    until("a leader among the others", async || leader_at(1).await.filter(|leader| *leader != 3)).await;
    prepare(cluster.folder()).await;
    fs::write(cluster.folder().join("database.url"), "sqlite:other.db").unwrap();
    let apart = cluster.start_node(3);

    until("the alarm in the log", async || apart.log().contains(ALARM).then_some(())).await;
    let (_, status) = status(&cluster, 3);
    assert!(status.lines().any(|line| line.starts_with("Node 3:") && line.contains(ALARM)), "{status}");
    assert!(!one.log().contains(ALARM) && !two.log().contains(ALARM));
}

/// Returns the exit code and the output of `symphony status` at a node.
fn status(cluster: &Cluster, node: u16) -> (Option<i32>, String) {
    let mut command = cluster.start("status", &["--url", &cluster.urls()[&node]]);
    (command.wait(), command.output())
}

/// Sends an item to node 1, as a manager does. Returns none unless that node leads.
async fn post(visitor: &Visitor, cluster: &Cluster, item: usize) -> Option<StatusCode> {
    let url = &cluster.urls()[&1];
    let leader: Value = visitor.try_json(&format!("{url}/leader")).await?;
    let request = visitor.client().post(format!("{url}/v1/items")).header("Symphony-Term", leader["term"].to_string());
    Some(request.json(&json!({ "items": [incoming(item)] })).send().await.ok()?.status())
}

async fn readiness(visitor: &Visitor, cluster: &Cluster) -> Option<(StatusCode, String)> {
    let answer = visitor.try_get(&format!("{}/readyz", cluster.urls()[&1])).await?;
    Some((answer.status(), answer.text().await.ok()?))
}

async fn until_it_stores(cluster: &Cluster, item: usize) {
    let visitor = Visitor::bearing(TOKEN);
    until("a stored item", async || post(&visitor, cluster, item).await.filter(StatusCode::is_success)).await;
    until("a ready node", async || readiness(&visitor, cluster).await.filter(|(code, _)| code.is_success())).await;
    until("a status without fault", async || (status(cluster, 1).0 == Some(0)).then_some(())).await;
}

/// Asserts that the leader reports `reason` before any item has failed.
async fn assert_stores_nothing(cluster: &Cluster, reason: &str) {
    let visitor = Visitor::bearing(TOKEN);
    let (code, _) =
        until(reason, async || readiness(&visitor, cluster).await.filter(|(_, text)| text.contains(reason))).await;
    assert_eq!(code, StatusCode::SERVICE_UNAVAILABLE);
    // While the server is slow, the reason is that it does not answer.
    let with_reason = async || Some(status(cluster, 1)).filter(|(_, output)| output.contains(reason));
    let (code, output) = until("the reason in the status", with_reason).await;
    assert_eq!(code, Some(3), "{output}");
    assert_eq!(post(&visitor, cluster, 2).await, Some(StatusCode::SERVICE_UNAVAILABLE));
}
