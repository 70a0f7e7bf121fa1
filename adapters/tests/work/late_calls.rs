//! Programs that begin their call late, for example because they wait for a database.

use symphony_test_support::until;

use crate::cluster::{Cluster, TIMEOUT};

#[tokio::test]
async fn a_node_that_expects_work_leads_only_until_another_begins_its_call() {
    let mut cluster = Cluster::stopped(3, TIMEOUT / 5);
    for id in 1..=3 {
        let mut settings = cluster.settings(id);
        settings.expects_work = true;
        cluster.open(id, settings).await;
    }
    let leader = until("a leader", async || (1..=3).find(|id| cluster.status(*id).lease.is_some())).await;

    let ready = leader % 3 + 1;
    cluster.begin_call(ready);
    assert_eq!(cluster.worker().await, ready);
}
