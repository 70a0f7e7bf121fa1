//! Requests and answers through RabbitMQ.

use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use symphony_adapters::broker::request::{Ask, AskError, BODY_LEN_MAX};
use symphony_adapters::{
    broker::{Broker, check::check},
    finding::Finding,
    tls::Tls,
};
use symphony_test_support::{PATIENCE, until};
use symphony_tests::{proxy::Proxy, queue::ready};
use tokio::task::JoinHandle;

use super::*;

/// Answers a request with itself, except for a few words.
#[derive(Default)]
pub(super) struct Echo {
    /// The number of requests `hang` that it has got.
    hanging: AtomicUsize,
}

impl Ask for Echo {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            match &*request {
                b"busy" => Err(AskError::Disconnected("no leader".into())),
                b"huge" => Ok(vec![0; BODY_LEN_MAX + 1].into()),
                b"hang" => {
                    self.hanging.fetch_add(1, Ordering::Relaxed);
                    std::future::pending().await
                }
                _ => Ok(request),
            }
        })
    }
}

pub(super) async fn answer(url: &str, queue: &str) -> (Arc<Echo>, JoinHandle<()>) {
    let (broker, echo) = (ready(url, queue).await, Arc::new(Echo::default()));
    (Arc::clone(&echo), tokio::spawn(async move { match broker.server().unwrap().answer(&*echo).await {} }))
}

async fn ask(broker: &Arc<dyn Broker>, request: impl Into<Bytes>) -> Result<Bytes, AskError> {
    broker.server().unwrap().ask(request.into(), PATIENCE).await
}

async fn ask_briefly(broker: &Arc<dyn Broker>, request: &'static str) -> Result<Bytes, AskError> {
    broker.server().unwrap().ask(request.into(), Duration::from_millis(500)).await
}

pub(super) async fn is_answered(broker: &Arc<dyn Broker>) {
    assert_eq!(until("an answer", async || ask_briefly(broker, "there?").await.ok()).await, "there?");
}

pub(super) async fn each_of_many_requests_gets_its_own_answer(node: &RabbitMq) {
    let (url, queue) = (node.url_of("guest", "requests"), "q".repeat(250));
    let asker = ready(&url, &queue).await;
    let _answerers = (answer(&url, &queue).await, answer(&url, &queue).await);
    is_answered(&asker).await;
    let large: Bytes = (0..BODY_LEN_MAX).map(|index| (index % 251) as u8).collect();
    let requests: Vec<_> =
        (0..500).map(|number| Bytes::from(number.to_string())).chain([Bytes::new(), large]).collect();
    // Requests that are cancelled at any step disturb no other.
    let cancelled = (0..200).map(|step| tokio::time::timeout(Duration::from_micros(step * 200), ask(&asker, "gone")));
    let (_, answers) =
        tokio::join!(join_all(cancelled), join_all(requests.iter().map(|request| ask(&asker, request.clone()))));
    assert!(answers.into_iter().map(Result::unwrap).eq(requests));
}

pub(super) async fn a_request_without_an_answer_says_why(node: &RabbitMq) {
    let url = node.url_of("guest", "requests");
    let asker = ready(&url, "why").await;
    for answer in join_all((0..20).map(|_| ask(&asker, "early"))).await {
        assert!(matches!(answer, Err(AskError::Nobody(_))), "{answer:?}");
    }
    let (echo, answerer) = answer(&url, "why").await;
    is_answered(&asker).await;
    assert!(matches!(ask(&asker, "busy").await, Err(AskError::Unanswered(reason)) if reason == "no leader"));
    assert!(matches!(ask(&asker, "huge").await, Err(AskError::Unanswered(_))));
    assert!(matches!(ask(&asker, vec![0; BODY_LEN_MAX + 1]).await, Err(AskError::Unanswered(_))));
    // Answers that never end do not use up the answerer.
    while echo.hanging.load(Ordering::Relaxed) < 9 {
        for answer in join_all((0..5).map(|_| ask_briefly(&asker, "hang"))).await {
            assert!(matches!(answer, Err(AskError::Unanswered(_))), "{answer:?}");
        }
    }
    is_answered(&asker).await;
    answerer.abort();
    let is_unanswered = async || matches!(ask_briefly(&asker, "late").await, Err(AskError::Unanswered(_)));
    until("no answer", async || is_unanswered().await.then_some(())).await;
    asker.close().await;
    assert!(matches!(ask(&asker, "closed").await, Err(AskError::Disconnected(_))));
}

pub(super) async fn answers_go_on_after_a_lost_connection_and_a_deleted_queue(node: &RabbitMq) {
    let url = node.url_of("guest", "requests");
    let proxy = Proxy::start(&url).await;
    let asker = ready(&proxy.url(), "lost").await;
    let (echo, _answerer) = answer(&proxy.url(), "lost").await;
    is_answered(&asker).await;
    let cut = async {
        until("a request in hand", async || (echo.hanging.load(Ordering::Relaxed) > 0).then_some(())).await;
        proxy.cut();
    };
    assert!(matches!(tokio::join!(ask(&asker, "hang"), cut).0, Err(AskError::Disconnected(_))));
    proxy.resume();
    is_answered(&asker).await;
    let (_connection, channel) = channel(&url).await;
    channel.queue_delete("lost.requests".into(), Default::default()).await.unwrap();
    is_answered(&asker).await;
}

pub(super) async fn asking_needs_no_right_and_an_existing_queue_is_used_as_it_is(node: &RabbitMq) {
    let (owner, limited) = (node.url_of("guest", "requests"), node.url_of("limited", "requests"));
    let warnings = async |url| {
        let findings = check(url, "given", &Tls::new(None).unwrap(), true).await;
        let is_about_requests =
            |it: &&Finding| matches!(it, Finding::Warning(it) if it.remedy.contains("given.requests"));
        findings.iter().filter(is_about_requests).count()
    };
    let _queues = (ready(&owner, "given").await, answer(&owner, "owned").await);
    is_answered(&ready(&limited, "owned").await).await;
    assert_eq!((warnings(&limited).await, warnings(&owner).await), (1, 0));

    let (_connection, channel) = channel(&owner).await;
    let durable = lapin::options::QueueDeclareOptions::durable();
    channel.queue_declare("given.requests".into(), durable, Default::default()).await.unwrap();
    assert_eq!((warnings(&limited).await, warnings(&owner).await), (0, 0));
    let asker = ready(&limited, "given").await;
    for url in [&owner, &limited] {
        let (_, answerer) = answer(url, "given").await;
        is_answered(&asker).await;
        answerer.abort();
        until("no answer", async || ask_briefly(&asker, "late").await.err()).await;
    }

    let mute = ready(&node.url_of("limited", "unreadable"), QUEUE).await;
    assert!(matches!(ask(&mute, "refused").await, Err(AskError::Nobody(reason)) if reason.contains("amq.default")));
}
