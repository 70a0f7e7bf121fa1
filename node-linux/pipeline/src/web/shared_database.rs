//! Raises an alarm on a follower that could not continue its leader's work, because it has another database or a
//! read-only one.
//!
//! The follower compares the [pulse](Database::pulse) in its database with the one that the leader reads.

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use serde::Deserialize;
use symphony_adapters::database::Database;
use symphony_cluster::operate::Cluster;
use symphony_config::{self as config, MemberKind};
use symphony_model::records::Token;
use tokio::time::sleep;

use super::WebState;

/// Time between comparisons while their result stays the same.
const COMPARE_EVERY: Duration = Duration::from_secs(10);
/// Time until the next comparison after one that is unclear or not confirmed.
const REPEAT_AFTER: Duration = Duration::from_secs(1);
/// Differences in a row that raise the alarm. One can come from an election, or from a failover of the database.
const DIFFERENCES_MIN: u32 = 3;
/// Longest wait for the leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// What the leader answers to `GET /v1/status`.
#[derive(Deserialize)]
struct LeaderStatus {
    node: u16,
    term: u64,
    promoted: bool,
    /// Earlier releases have none.
    pulse: Option<String>,
}

enum Comparison {
    Same,
    /// The text of the alarm.
    Different(String),
}

/// Compares the databases, until dropped. The node stays ready, because nothing tells which database is the right one.
pub(super) async fn watch(web: WebState, cluster: Cluster) {
    let alarm = web.health.side_task("shared_database");
    alarm.up();
    let mut differences = 0;
    loop {
        let pause = match compare(&web, &cluster).await {
            Some(Comparison::Same) => {
                differences = 0;
                alarm.up();
                COMPARE_EVERY
            }
            Some(Comparison::Different(reason)) if differences + 1 >= DIFFERENCES_MIN => {
                alarm.down(reason);
                COMPARE_EVERY
            }
            Some(Comparison::Different(_)) => {
                differences += 1;
                REPEAT_AFTER
            }
            None => REPEAT_AFTER,
        };
        sleep(pause).await;
    }
}

/// Warns at the start if the voters seem to be on several machines, which cannot share a SQLite file.
pub(super) fn warn_of_separate_files(database: &Database, node: &config::Node) {
    let voters = node.members.iter().filter(|member| member.kind == MemberKind::Voter);
    let hosts =
        voters.filter_map(|member| member.address.rsplit_once(':')).map(|(host, _)| host.trim_matches(['[', ']']));
    let is_loopback = |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let machines: BTreeSet<_> = hosts.map(|host| if is_loopback(host) { "localhost" } else { host }).collect();
    if database.is_sqlite() && machines.len() > 1 {
        tracing::warn!(
            "database.url names a SQLite file, but the members have different hosts; web nodes on several machines \
             need one PostgreSQL database, or items vanish at a failover"
        );
    }
}

/// Returns none if there is no leader, or it or the database does not answer.
async fn compare(web: &WebState, cluster: &Cluster) -> Option<Comparison> {
    let (leadership, database) = (web.leadership.current(), &web.database);
    let leader = leadership.leader?;
    if leader == leadership.me {
        return Some(Comparison::Same);
    }
    if let Some(reason) = database.why_unwritable().await.ok()? {
        return Some(Comparison::Different(format!("as leader, this node could not write: {reason}")));
    }
    let before = database.pulse().await.ok()?;
    let status: LeaderStatus = cluster.fetch_from(leader, "/v1/status", LEADER_TIMEOUT).await.ok()?;
    let is_same = match status.pulse {
        _ if status.node != leader => return None,
        Some(pulse) => pulse == before || pulse == database.pulse().await.ok()?,
        None if status.promoted => {
            let token = Token { term: status.term, holder: leader };
            database.leader().await.ok()?.is_some_and(|fence| fence.token == token)
        }
        None => return None,
    };
    Some(if is_same {
        Comparison::Same
    } else {
        Comparison::Different(format!(
            "this node and its leader, node {leader}, use different databases, so items vanish at a failover; give all \
             web nodes and managers the same database.url, on PostgreSQL if they run on several machines"
        ))
    })
}
