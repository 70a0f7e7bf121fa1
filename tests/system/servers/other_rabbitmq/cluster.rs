//! A cluster of three nodes, all of which the URL names.

use std::time::Duration;

use symphony_adapters::broker::Broker;
use symphony_test_support::until;
use symphony_tests::queue::ready;
use tokio::time::sleep;

use super::*;

const ITEMS: usize = 150;

pub(super) fn run() {
    let mut nodes = RabbitMq::cluster(3);
    let hosts: Vec<_> = nodes.iter().map(RabbitMq::address).collect();
    let url = format!("amqp://guest:{PASSWORD}@{}/%2f", hosts.join(","));
    block_on(async {
        // The first node leads both queues, and has all connections.
        let queue = ready(&url, QUEUE).await;
        let roles = Roles::new(&url);
        let _manager = roles.start_manager();
        let publishing = tokio::spawn(publish_all(Arc::clone(&queue)));
        let delivered = async || roles.counter(&roles.cluster.manager, "symphony_broker_delivered_total").await;
        until("messages flow", async || (delivered().await > 0).then_some(())).await;
        nodes[0].crash();
        publishing.await.unwrap();
        until("a later message", async || queue.publish(&good(ITEMS)).await.ok()).await;
        roles.stores(ITEMS + 1).await;
        until("a later letter", async || queue.bury(&bad("bad"), "no").await.ok()).await;
        roles.letters(1).await;
        assert!(roles.counter(&roles.cluster.manager, "symphony_broker_reconnects_total").await > 0);
    });
}

/// Publishes as a scraper does, slowly enough that the node crashes meanwhile.
async fn publish_all(queue: Arc<dyn Broker>) {
    for number in 0..ITEMS {
        until("a confirm", async || queue.publish(&good(number)).await.ok()).await;
        sleep(Duration::from_millis(30)).await;
    }
}
