//! Accounts with few rights.

use symphony_adapters::{broker::check::check, finding::Finding, tls::Tls};
use symphony_test_support::{free_port, until};

use super::*;

pub(super) async fn existing_queues_need_no_right_to_configure(node: &RabbitMq) {
    let url = node.url_of("limited", "existing");
    let roles = Roles::new(&url);
    let _manager = roles.start_manager();
    let (_connection, channel) = channel(&url).await;
    for message in [good(1), bad(""), bad("bad")] {
        publish(&channel, &message).await;
    }
    roles.stores(1).await;
    roles.letters(2).await;
}

pub(super) async fn a_missing_right_makes_the_manager_unready_with_the_reason(node: &RabbitMq) {
    // No right to read, and no right to declare a queue that is missing.
    for (vhost, reason) in [("unreadable", "queue 'symphony.items' in"), ("empty", "create the queue")] {
        let roles = Roles::new(&node.url_of("limited", vhost));
        let _manager = roles.start_manager();
        until(reason, async || {
            let readiness = roles.visitor.try_get(&format!("{}/readyz", roles.cluster.manager)).await?;
            readiness.text().await.ok().filter(|text| text.contains(reason))
        })
        .await;
    }
}

pub(super) async fn a_manager_that_may_not_answer_scrapers_is_a_fault(node: &RabbitMq) {
    let roles = Roles::new(&node.url_of("limited", "mute"));
    let _manager = roles.start_manager();
    let failure = roles.fails("manager", "cannot answer scrapers").await;
    assert!(failure.contains("configure and read for symphony.items.requests"), "{failure}");
    roles.works("queue").await;
}

pub(super) async fn a_refusal_is_not_repeated_when_the_number_of_its_channel_returns(node: &RabbitMq) {
    const CHANNELS: usize = 8;
    let url = format!("{}?channel_max={CHANNELS}", node.url_of("guest", "requests"));
    let queue = symphony_tests::queue::ready(&url, "numbers").await;
    let server = queue.server().unwrap();
    // RabbitMQ closes the channel of each question about a missing mark.
    for _ in 0..2 * CHANNELS {
        assert!(!server.has_mark("one").await.unwrap());
    }
    server.set_mark("one").await.unwrap();
    assert!(server.has_mark("one").await.unwrap());
}

pub(super) async fn the_check_names_what_is_missing_and_changes_nothing(node: &RabbitMq) {
    let tls = Tls::new(None).unwrap();
    // Returns the numbers of warnings and of faults.
    let flaws = async |url: &str, queue: &str, consumes| {
        let findings = check(url, queue, &tls, consumes).await;
        assert!(!findings.is_empty() && !format!("{findings:?}").contains(PASSWORD));
        let warnings = findings.iter().filter(|finding| matches!(finding, Finding::Warning(_))).count();
        (warnings, findings.iter().filter(|finding| matches!(finding, Finding::Fault(_))).count())
    };
    let url = node.url_of("guest", "empty");
    for consumes in [true, false] {
        assert_eq!(flaws(&url, "missing", consumes).await, (0, 0));
    }
    for queue in ["missing", "missing.dead", "missing.requests"] {
        let passive = lapin::options::QueueDeclareOptions { passive: true, ..Default::default() };
        let (_connection, channel) = channel(&url).await;
        assert!(channel.queue_declare(queue.into(), passive, Default::default()).await.is_err());
    }

    let queue = symphony_tests::queue::ready(&url, "filled").await;
    queue.publish(&good(1)).await.unwrap();
    assert_eq!(flaws(&url, "filled", true).await, (0, 0));
    assert_eq!(queue.depth().await.unwrap().ready, 1);
    assert_eq!(queue.consume(1).await.unwrap().next().await.redeliveries, 0);

    assert_eq!(flaws(&node.url_of("limited", "existing"), QUEUE, true).await, (1, 0), "no right to requests");
    assert_eq!(flaws(&node.url_of("limited", "existing"), QUEUE, false).await, (1, 0), "no right to marks");
    assert_eq!(flaws(&node.url_of("guest", "existing"), QUEUE, true).await, (0, 2), "other arguments");
    assert_eq!(flaws(&node.url_of("limited", "empty"), QUEUE, true).await, (1, 2), "missing queues");
    assert_eq!(flaws(&node.url_of("limited", "unreadable"), QUEUE, true).await.1, 3, "neither read nor write");
    assert_eq!(flaws(&node.url_of("limited", "purged"), QUEUE, true).await, (0, 1), "a closed virtual host");
    assert_eq!(flaws(&node.url_of("nobody", "empty"), QUEUE, true).await, (0, 1), "an unknown user");
    let one_away = url.replace('@', &format!("@127.0.0.1:{},", free_port()));
    assert_eq!(flaws(&one_away, "filled", true).await, (1, 0));
}
