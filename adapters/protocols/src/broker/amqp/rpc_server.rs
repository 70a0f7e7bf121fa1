//! Consumes the queue of requests, and sends the answers.

use std::{convert::Infallible, io, time::Duration};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use lapin::{
    Channel,
    message::Delivery as Received,
    options::{BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, QueueDeclareOptions},
    types::FieldTable,
};
use tokio::time::{Instant, sleep, timeout};

use super::{
    BACKOFF_MAX, BACKOFF_MIN, REPLY_TIMEOUT,
    link::{Link, OpenConnection},
    reply::{self, REPLY_TO},
    topology::{ACCESS_REFUSED, NOT_FOUND, Topology, code, declare_one, explain},
};
use crate::{
    backoff::Backoff,
    broker::request::{Ask, AskError},
};

/// Requests that are handled at once. It is also the prefetch, so a frozen process holds no more.
const CONCURRENCY: u16 = 8;

/// Longest time for one answer, even if its request allows more.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(300);

/// Wait before the next attempt of an account that lacks a right. RabbitMQ logs each refusal.
const REFUSED_WAIT: Duration = Duration::from_secs(60);

/// See [`crate::broker::server::QueueServer::answer`].
pub(super) async fn serve(link: &Link, topology: &Topology, answerer: &dyn Ask) -> Infallible {
    let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
    let mut was_refused = false;
    let queue = topology.requests();
    loop {
        let connection = link.connected().await;
        let since = Instant::now();
        let ended = answer_all(&connection, topology, answerer).await;
        if since.elapsed() > BACKOFF_MAX {
            backoff.reset();
        }
        let is_refused = ended.as_ref().is_err_and(|error| code(error) == Some(ACCESS_REFUSED));
        let reason = ended.err().as_ref().map(explain);
        let wait = if is_refused { REFUSED_WAIT } else { backoff.next_wait() };
        if !is_refused {
            tracing::warn!(%queue, reason, ?wait, "not answering requests");
        } else if !was_refused {
            tracing::warn!(%queue, reason, "not answering requests: {}", topology.requests_remedy());
        }
        was_refused = is_refused;
        sleep(wait).await;
    }
}

/// Answers requests until the subscription ends.
async fn answer_all(connection: &OpenConnection, topology: &Topology, answerer: &dyn Ask) -> lapin::Result<()> {
    // The queue is declared only if it is missing and the account may read it. So an existing queue may have any
    // arguments, and no request waits in a queue that nobody can read.
    let subscribed = async {
        match subscribe(connection, topology).await {
            Err(error) if code(&error) == Some(NOT_FOUND) => {
                let options = QueueDeclareOptions::durable();
                let arguments = Topology::request_arguments();
                declare_one(&connection.connection, topology.requests(), options, arguments).await?;
                subscribe(connection, topology).await
            }
            subscribed => subscribed,
        }
    };
    let (channel, requests) = timeout(REPLY_TIMEOUT, subscribed).await.map_err(io::Error::from)??;
    tracing::info!(queue = %topology.requests(), "answering requests");
    // The error cancels the answers in progress, which would delay the next subscription.
    let end = stream::iter([Err(io::Error::other("the queue was deleted, or the connection was closed").into())]);
    requests.chain(end).try_for_each_concurrent(None, |request| answer(&channel, request, answerer)).await
}

async fn subscribe(connection: &OpenConnection, topology: &Topology) -> lapin::Result<(Channel, lapin::Consumer)> {
    let channel = connection.open_channel().await?;
    channel.basic_qos(CONCURRENCY, BasicQosOptions { global: false }).await?;
    let queue = topology.requests().clone();
    let options = BasicConsumeOptions::default();
    let requests = channel.basic_consume(queue, "".into(), options, FieldTable::default()).await?;
    Ok((channel, requests))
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
