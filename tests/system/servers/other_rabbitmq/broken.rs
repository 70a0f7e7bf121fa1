//! A RabbitMQ that runs, but is broken as after a full disk.

use symphony_adapters::broker::check::queue_failure;
use symphony_adapters::{broker::check::check, finding::Finding, tls::Tls};
use symphony_tests::queue::ready;

use super::*;

pub(super) async fn a_refused_login_is_named_with_its_remedy(node: &RabbitMq) {
    let roles = Roles::new(&node.url_of("nobody", "broken"));
    let _manager = roles.start_manager();
    assert!(roles.fails("queue", "RabbitMQ refuses the login").await.contains("restart it"));
}

pub(super) async fn a_queue_that_goes_down_is_named_and_works_after_the_recovery(node: &RabbitMq) {
    let url = node.url_of("guest", "broken");
    let roles = Roles::new(&url);
    let _manager = roles.start_manager();
    ready(&url, QUEUE).await.publish(&good(1)).await.unwrap();
    roles.stores(1).await;

    // RabbitMQ tells the manager, which is subscribed, nothing of this.
    node.control(&["eval", &format!("ok = ra:stop_server(quorum_queues, {{'broken_{QUEUE}', node()}}).")]);
    let reason = format!("the queue {QUEUE} is down");
    assert!(roles.fails("queue", &reason).await.contains("copy RabbitMQ's volume"));
    let tls = Tls::new(None).unwrap();
    let is_named = |finding: &Finding| matches!(finding, Finding::Fault(flaw) if flaw.reason.contains(&reason));
    until("a fault in the check", async || check(&url, QUEUE, &tls, true).await.into_iter().find(is_named)).await;
    until("the same for `health`", async || queue_failure(&url, QUEUE, &tls).await).await;

    node.control(&["delete_queue", "--vhost", "broken", QUEUE]);
    roles.works("queue").await;
    ready(&url, QUEUE).await.publish(&good(2)).await.unwrap();
    roles.stores(2).await;
}
