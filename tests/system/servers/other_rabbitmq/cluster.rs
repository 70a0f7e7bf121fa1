//! A cluster of three nodes, all of which the URL names.

use std::time::Duration;

use symphony_adapters::broker::Broker;
use symphony_test_support::until;
use symphony_tests::queue::ready;
use tokio::time::sleep;

use super::{
    requests::{Echo, answer, is_answered},
    *,
};

const ITEMS: usize = 150;

pub(super) fn run() {
    let mut nodes = RabbitMq::cluster(3);
    let hosts: Vec<_> = nodes.iter().map(RabbitMq::address).collect();
    let url = format!("amqp://guest:{PASSWORD}@{}/%2f", hosts.join(","));
    block_on(async {
        // With one host in its URL, a manager declares a classic queue of requests, as earlier releases always did.
        let (_, earlier) = answer(&nodes[0].url(), "upgraded").await;
        let asker = ready(&url, "upgraded").await;
        is_answered(&asker).await;
        earlier.abort();
        let _answerer = answer(&url, "upgraded").await;
        until_quorum(&nodes[1], "upgraded.requests").await;
        let stranded = Stranded::start(&nodes).await;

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

        is_answered(&asker).await;
        roles.works("manager").await;
        stranded.until_reported().await;
        nodes[0].start();
        stranded.assert_recovers(&nodes[1]).await;
    });
}

/// Publishes as a scraper does, slowly enough that the node crashes meanwhile.
async fn publish_all(queue: Arc<dyn Broker>) {
    for number in 0..ITEMS {
        until("a confirm", async || queue.publish(&good(number)).await.ok()).await;
        sleep(Duration::from_millis(30)).await;
    }
}

/// Waits until the queue refuses the arguments of a classic one.
async fn until_quorum(node: &RabbitMq, queue: &str) {
    until("a quorum queue", async || {
        let (_connection, channel) = channel(&node.url()).await;
        // A declaration that is not passive would create the queue while it is being replaced.
        consumers(&channel, queue).await.filter(|count| *count > 0)?;
        let mut arguments = lapin::types::FieldTable::default();
        arguments.insert("x-queue-type".into(), lapin::types::AMQPValue::LongString("classic".into()));
        for (key, value) in [("x-expires", 86_400_000), ("x-max-length", 10_000), ("x-max-length-bytes", 64 << 20)] {
            arguments.insert(key.into(), lapin::types::AMQPValue::LongLongInt(value));
        }
        arguments.insert("x-overflow".into(), lapin::types::AMQPValue::LongString("reject-publish".into()));
        let declared = channel.queue_declare(queue.into(), lapin::options::QueueDeclareOptions::durable(), arguments);
        declared.await.err().filter(|error| error.to_string().contains("quorum"))
    })
    .await;
}

async fn consumers(channel: &lapin::Channel, queue: &str) -> Option<u32> {
    let passive = lapin::options::QueueDeclareOptions { passive: true, ..Default::default() };
    Some(channel.queue_declare(queue.into(), passive, Default::default()).await.ok()?.consumer_count())
}

/// An answerer that knows only the second node, while its classic queue is on the first.
struct Stranded(Arc<dyn Broker>);

impl Stranded {
    async fn start(nodes: &[RabbitMq]) -> Self {
        let (_, declarer) = answer(&nodes[0].url(), "stranded").await;
        let broker = ready(&nodes[1].url(), "stranded").await;
        is_answered(&broker).await;
        declarer.abort();

        let answerer = Arc::clone(&broker);
        tokio::spawn(async move { answerer.server().unwrap().answer(&Echo::default()).await });
        is_answered(&broker).await;
        Self(broker)
    }

    async fn until_reported(&self) {
        until("a report", async || self.0.server().unwrap().why_not_answering()).await;
    }

    async fn assert_recovers(&self, node: &RabbitMq) {
        until("no report", async || self.0.server().unwrap().why_not_answering().is_none()).await;
        is_answered(&self.0).await;
        let count = async || consumers(&channel(&node.url()).await.1, "stranded.requests").await;
        until("no orphaned consumer", async || count().await == Some(1)).await;
    }
}
