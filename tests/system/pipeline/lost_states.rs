//! All nodes lose their persistent state, while the database keeps its fence.

use std::fs;

use libtest_mimic::Trial;
use reqwest::StatusCode;
use sqlx::{Connection as _, PgConnection};
use symphony_model::api::{ItemBatch, LeaderInfo, TERM_HEADER};
use symphony_shop as shop;
use symphony_test_support::until;
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    database::incoming,
    runtime::block_on,
    servers::{
        postgres::{PROGRAMS, Postgres},
        trial,
    },
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

/// Number of terms that are lost with the state files.
const TERMS_LOST: u64 = 40;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial("lost_states::a_cluster_that_lost_all_records_writes_again_beyond_the_fence", PROGRAMS, || {
            block_on(all_records_lost());
        }),
        trial("lost_states::a_second_cluster_on_one_database_never_leads_and_says_why", PROGRAMS, || {
            block_on(a_second_cluster());
        }),
        trial(
            "lost_states::a_cluster_of_the_same_name_gets_the_database_only_when_the_first_has_gone",
            PROGRAMS,
            || {
                block_on(a_namesake());
            },
        ),
    ]
}

async fn all_records_lost() {
    let postgres = tokio::task::spawn_blocking(Postgres::start).await.unwrap();
    let database = postgres.create_database();
    let (cluster, visitor) = (cluster(3, &database), Visitor::new());
    let nodes = start(&cluster);
    let before = leader_that_stores(&cluster, &visitor, 0, 1).await;
    tokio::task::spawn_blocking(|| nodes.into_iter().for_each(|mut node| node.stop())).await.unwrap();

    for id in cluster.urls().keys() {
        fs::remove_file(cluster.folder().join(format!("node-{id}.state"))).unwrap();
    }
    // Simulate that many earlier elections.
    let fence = before.term + TERMS_LOST;
    let mut session = PgConnection::connect(&database).await.unwrap();
    let raise = format!("UPDATE fence SET term = {fence}");
    sqlx::raw_sql(sqlx::AssertSqlSafe(raise)).execute(&mut session).await.unwrap();

    let _nodes = start(&cluster);
    leader_that_stores(&cluster, &visitor, fence, 2).await;
    let rows: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM items").fetch_one(&mut session).await.unwrap();
    assert_eq!(rows, 2);
}

async fn a_second_cluster() {
    let postgres = tokio::task::spawn_blocking(Postgres::start).await.unwrap();
    let database = postgres.create_database();
    let (first, second, visitor) = (cluster(1, &database), cluster(1, &database), Visitor::new());
    let _first = start(&first);
    leader_after(&first, &visitor, 0).await;

    let name = [("SYMPHONY_NODE__CLUSTER", "the-other".to_owned())];
    let _second = second.start_node_by(PROGRAM, 1, &name);
    let url = format!("{}/readyz", second.urls()[&1]);
    let why = until("the second cluster to be refused", async || {
        let answer = visitor.try_get(&url).await.filter(|answer| answer.status() == StatusCode::SERVICE_UNAVAILABLE)?;
        answer.text().await.ok().filter(|text| text.contains("fence") && text.contains("end-to-end"))
    })
    .await;
    println!("{why}");
    leader_that_stores(&first, &visitor, 0, 1).await;
}

async fn a_namesake() {
    let postgres = tokio::task::spawn_blocking(Postgres::start).await.unwrap();
    let database = postgres.create_database();
    let (first, second, visitor) = (cluster(1, &database), cluster(1, &database), Visitor::new());
    let mut first_node = first.start_node(1);
    let holder = leader_that_stores(&first, &visitor, 0, 1).await;

    // Each start raises the second cluster's term, which so begins equal to the first one's, and ends above it.
    let mut second_node = second.start_node(1);
    for _ in 0..holder.term {
        until_it_names(&first, &second, &visitor).await;
        second_node.kill();
        second_node = second.start_node(1);
    }
    until_it_names(&first, &second, &visitor).await;

    // The fence leads the second cluster's manager to the first one's leader, which has no fault.
    let _manager = second.start("manager", &["--set", "broker.url=sqlite:queue.db"]);
    until("the manager's fault", async || {
        let faults: serde_json::Value = visitor.try_json(&format!("{}/v1/faults", second.manager)).await?;
        faults.to_string().contains(&format!("{} holds the fence", first.urls()[&1])).then_some(())
    })
    .await;
    assert_eq!(leader_that_stores(&first, &visitor, 0, 2).await, holder);

    first_node.kill();
    leader_that_stores(&second, &visitor, holder.term, 3).await;
}

/// Waits until the only node of `waiting` is not ready, and has the only node of `holding` among its problems.
async fn until_it_names(holding: &Cluster, waiting: &Cluster, visitor: &Visitor) {
    let holder = &holding.urls()[&1];
    let status_url = format!("{}/v1/status", waiting.urls()[&1]);
    until("the holder's name", async || {
        let status: serde_json::Value = visitor.try_get(&status_url).await?.json().await.ok()?;
        assert!(!status["promoted"].as_bool()?);
        (status["readiness"] == "not_ready" && status["problems"].to_string().contains(holder)).then_some(())
    })
    .await;
}

fn cluster(nodes: u16, database: &str) -> Cluster {
    Cluster::new(PROGRAM, nodes, "amqp://127.0.0.1:1", database, "", shop::site("http://127.0.0.1:1"))
}

fn start(cluster: &Cluster) -> Vec<Symphony> {
    cluster.urls().keys().map(|id| cluster.start_node(*id)).collect()
}

/// Waits for a leader that accepts writes in a term later than `term`.
async fn leader_after(cluster: &Cluster, visitor: &Visitor, term: u64) -> LeaderInfo {
    until("a leader", async || {
        for url in cluster.urls().values() {
            let answer = visitor.try_get(&format!("{url}/leader")).await;
            let Some(answer) = answer.filter(|answer| answer.status() == StatusCode::OK) else { continue };
            let leader = answer.json::<LeaderInfo>().await.ok().filter(|leader| leader.term > term);
            if leader.is_some() {
                return leader;
            }
        }
        None
    })
    .await
}

/// Retries until any leader of a term later than `term` has stored an item. Returns that leader.
async fn leader_that_stores(cluster: &Cluster, visitor: &Visitor, term: u64, number: usize) -> LeaderInfo {
    until("an item stored", async || {
        let leader = leader_after(cluster, visitor, term).await;
        (store(cluster, visitor, &leader, number).await? == StatusCode::OK).then_some(leader)
    })
    .await
}

/// Asks a leader to store an item, and returns the status of the answer; none if there is no answer.
async fn store(cluster: &Cluster, visitor: &Visitor, leader: &LeaderInfo, number: usize) -> Option<StatusCode> {
    let request = visitor.client().post(format!("{}/v1/items", cluster.urls()[&leader.node]));
    let request = request.bearer_auth(TOKEN).header(TERM_HEADER, leader.term);
    Some(request.json(&ItemBatch::new(vec![incoming(number)])).send().await.ok()?.status())
}
