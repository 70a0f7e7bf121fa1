//! Consumes the queue of requests, and sends the answers.

use std::{convert::Infallible, io, time::Duration};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use lapin::{
    Channel,
    message::Delivery as Received,
    options::{BasicAckOptions, BasicPublishOptions},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    BACKOFF_MAX, BACKOFF_MIN, REPLY_TIMEOUT,
    failure::Failure,
    link::{Link, OpenConnection},
    reply::{self, REPLY_TO},
    request_queue::{RequestQueue, Subscription},
    topology::{ACCESS_REFUSED, code},
};
use crate::{
    backoff::Backoff,
    broker::request::{Ask, AskError},
    finding::{Flaw, sentence},
};

/// Longest time for one answer, even if its request allows more.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(300);

/// Wait before the next attempt of an account that lacks a right. RabbitMQ logs each refusal.
const REFUSED_WAIT: Duration = Duration::from_secs(60);

const UNAVAILABLE_REMEDY: &str = "Start the nodes of RabbitMQ that are missing, and read their logs. Until then, \
                                  scrapers read only the sites of their files. With all nodes of a cluster in \
                                  `broker.url`, managers make this queue survive the loss of one.";

/// Why a manager has stopped answering, or could not begin.
enum End {
    /// The server has answered with an error, or has ended the subscription.
    Failed(lapin::Error),
    /// The server says nothing, so the state of the subscription is unknown.
    Silent(&'static str),
}

/// See [`crate::broker::server::QueueServer::answer`]. Keeps `flaw` up to date. Nothing else may use `link`.
pub(super) async fn serve(
    link: &Link,
    queue: RequestQueue<'_>,
    answerer: &dyn Ask,
    flaw: &watch::Sender<Option<Flaw>>,
) -> Infallible {
    let name = queue.topology.requests();
    let report = |reason: &str, remedy: String| {
        flaw.send_replace(Some(Flaw { reason: format!("it cannot answer scrapers through {name}: {reason}"), remedy }))
    };
    let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
    let mut was_refused = false;
    loop {
        let Ok(connection) = timeout(REPLY_TIMEOUT, link.connected()).await else {
            if let Err(error) = link.connection() {
                report(&error.to_string(), UNAVAILABLE_REMEDY.to_owned());
            }
            continue;
        };
        let since = Instant::now();
        let end = answer_all(&connection, queue, answerer, flaw).await;
        if since.elapsed() > BACKOFF_MAX {
            backoff.reset();
        }

        let is_refused = matches!(&end, End::Failed(error) if code(error) == Some(ACCESS_REFUSED));
        let reason = match end {
            End::Failed(error) => Failure::from_reading(name.as_str(), &error).reason,
            End::Silent(reason) => {
                // The server may yet accept a late subscription, and pass requests to a consumer that nobody reads.
                // Only the end of the connection is sure to remove it.
                connection.abandon();
                reason.to_owned()
            }
        };
        let remedy = if is_refused { sentence(&queue.topology.requests_remedy()) } else { UNAVAILABLE_REMEDY.into() };
        let wait = if is_refused { REFUSED_WAIT } else { backoff.next_wait() };
        if !(is_refused && was_refused) {
            tracing::warn!(queue = %name, reason, remedy, ?wait, "not answering requests");
        }
        was_refused = is_refused;
        report(&reason, remedy);
        sleep(wait).await;
    }
}

/// Answers requests until the subscription ends.
async fn answer_all(
    connection: &OpenConnection,
    queue: RequestQueue<'_>,
    answerer: &dyn Ask,
    flaw: &watch::Sender<Option<Flaw>>,
) -> End {
    let Subscription { channel, requests } = match timeout(REPLY_TIMEOUT, queue.subscribe(connection)).await {
        Ok(Ok(subscription)) => subscription,
        Ok(Err(error)) => return End::Failed(error),
        Err(_) => return End::Silent("the broker did not answer in time"),
    };
    tracing::info!(queue = %queue.topology.requests(), "answering requests");
    flaw.send_replace(None);

    // The error cancels the answers in progress, which would delay the next subscription.
    let cancelled = || io::Error::other("the queue was deleted, or the connection was closed").into();
    let requests = requests.chain(stream::once(async { Err(cancelled()) }));
    tokio::select! {
        ended = requests.try_for_each_concurrent(None, |request| answer(&channel, request, answerer)) => {
            End::Failed(ended.err().unwrap_or_else(cancelled))
        }
        () = queue.forgets_consumers(connection) => End::Silent("the queue no longer shows this consumer"),
    }
}

/// Answers one request. A message that is no request is dropped: its answer could land in any queue.
async fn answer(channel: &Channel, request: Received, answerer: &dyn Ask) -> lapin::Result<()> {
    let Received { properties, data, delivery_tag, .. } = request;
    let asker = properties.reply_to().clone().filter(|name| name.as_str().starts_with(REPLY_TO));
    // After a lost connection, RabbitMQ passes the request to another answerer.
    if let (Some(asker), Some(id), true) = (asker, properties.correlation_id(), channel.status().connected()) {
        let allowed = properties.expiration().as_ref().and_then(|ms| ms.as_str().parse().ok());
        let time = allowed.map_or(ANSWER_TIME_MAX, Duration::from_millis).min(ANSWER_TIME_MAX);
        let answer = timeout(time, answerer.ask(data.into())).await;
        let answer = answer.unwrap_or_else(|_| Err(AskError::Unanswered("the answer took too long".into())));
        let (properties, parts) = reply::split(id.clone(), answer);
        for part in parts {
            let options = BasicPublishOptions::default();
            channel.basic_publish("".into(), asker.clone(), options, &part, properties.clone()).await?;
        }
    }
    channel.basic_ack(delivery_tag, BasicAckOptions::default()).await
}
