//! Sends requests, and receives their answers by direct reply-to.
//!
//! A request has a channel to itself while it waits, so a confirm or a return can only be its own. A task finishes
//! sending a cancelled request, and keeps the channel: lapin ends the connection if a channel is dropped halfway.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use futures_util::StreamExt as _;
use lapin::{
    BasicProperties, Channel, Confirmation,
    options::{BasicConsumeOptions, BasicPublishOptions, ConfirmSelectOptions},
    types::{FieldTable, ShortString},
};
use tokio::{
    sync::{Semaphore, oneshot},
    time::{sleep, timeout},
};

use super::{
    link::{Link, OpenConnection},
    reply::{Parts, REPLY_TO},
    topology::{ACCESS_REFUSED, PRECONDITION_FAILED, Topology, code, explain},
};
use crate::{
    broker::{
        BrokerError,
        request::{AskError, BODY_LEN_MAX},
    },
    task,
};

/// Most requests in flight. Others wait. RabbitMQ by default allows 2047 channels on a connection.
const CHANNELS_MAX: usize = 64;

/// Time between checks whether RabbitMQ blocks the connection.
const BLOCKED_INTERVAL: Duration = Duration::from_millis(100);

/// The channels for requests.
pub(super) struct Asker {
    idle: Mutex<Vec<AskChannel>>,
    in_flight: Arc<Semaphore>,
}

impl Default for Asker {
    fn default() -> Self {
        Self { idle: Mutex::default(), in_flight: Arc::new(Semaphore::new(CHANNELS_MAX)) }
    }
}

impl Asker {
    /// See [`crate::broker::server::QueueServer::ask`].
    pub(super) async fn ask(
        self: &Arc<Self>,
        link: &Link,
        topology: &Topology,
        request: Bytes,
        time: Duration,
    ) -> Result<Bytes, AskError> {
        if request.len() > BODY_LEN_MAX {
            let len = request.len();
            return Err(AskError::Unanswered(format!("the request has {len} bytes, more than {BODY_LEN_MAX}")));
        }
        let connection = link.connection().map_err(disconnected)?;
        let answered = async {
            let permit = self.in_flight.clone().acquire_owned().await;
            let asker = self.clone();
            let connection = connection.clone();
            let queue = topology.requests().clone();
            let (mut caller, answer) = oneshot::channel();
            task::spawn(async move {
                let asked = async {
                    let mut channel = asker.channel(&connection).await.map_err(failed)?;
                    let answer = match channel.send(&queue, &request, time).await {
                        Ok(id) => tokio::select! {
                            answer = channel.receive(&id) => answer,
                            () = caller.closed() => Err(AskError::Unanswered("cancelled".into())),
                        },
                        // A channel of RabbitMQ 3.10 may remember a node that is down, and refuse every later request.
                        // So the channel is not kept.
                        Err(refused @ AskError::Unanswered(_)) => return Err(refused),
                        Err(error) => Err(error),
                    };
                    asker.idle().push(channel);
                    answer
                };
                let answer = asked.await;
                drop((caller.send(answer), permit));
            });
            answer.await.unwrap_or_else(|_| Err(AskError::Disconnected("closed".into())))
        };
        let blocked = async {
            loop {
                if let Err(error) = connection.check_blocked() {
                    return disconnected(error);
                }
                sleep(BLOCKED_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            error = blocked => Err(error),
            answer = timeout(time, answered) => answer.unwrap_or_else(|_| {
                Err(AskError::Unanswered(format!("none came within {}", humantime::format_duration(time))))
            }),
        }
    }

    /// Returns an idle channel, or a new one.
    async fn channel(&self, connection: &OpenConnection) -> lapin::Result<AskChannel> {
        let idle = std::iter::from_fn(|| self.idle().pop()).find(|idle| idle.channel.status().connected());
        if let Some(idle) = idle {
            return Ok(idle);
        }
        let channel = connection.open_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let replies = channel.basic_consume(REPLY_TO.into(), "".into(), options, FieldTable::default()).await?;
        Ok(AskChannel { channel, replies, asked: 0 })
    }

    fn idle(&self) -> MutexGuard<'_, Vec<AskChannel>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct AskChannel {
    channel: Channel,
    replies: lapin::Consumer,
    /// Number of requests so far, which is the correlation id of the latest. So a late answer to an earlier request is
    /// ignored.
    asked: u64,
}

impl AskChannel {
    /// Sends a request, and returns its correlation id when the queue has it.
    async fn send(&mut self, queue: &ShortString, request: &[u8], time: Duration) -> Result<ShortString, AskError> {
        self.asked += 1;
        let id = ShortString::from(self.asked.to_string());
        let properties = BasicProperties::default()
            .with_reply_to(REPLY_TO.into())
            .with_correlation_id(id.clone())
            .with_expiration(time.as_millis().min(u32::MAX.into()).to_string().into());
        let options = BasicPublishOptions { mandatory: true, immediate: false };
        let confirm = self.channel.basic_publish("".into(), queue.clone(), options, request, properties).await;
        match confirm.map_err(failed)?.await.map_err(failed)? {
            Confirmation::Ack(None) | Confirmation::NotRequested => Ok(id),
            Confirmation::Ack(Some(_)) | Confirmation::Nack(Some(_)) => {
                Err(AskError::Nobody(format!("the queue {queue} does not exist")))
            }
            Confirmation::Nack(None) => Err(AskError::Unanswered(format!("the queue {queue} is full or unavailable"))),
        }
    }

    async fn receive(&mut self, id: &ShortString) -> Result<Bytes, AskError> {
        let mut parts = Parts::default();
        while let Some(reply) = self.replies.next().await.transpose().map_err(failed)? {
            if reply.properties.correlation_id().as_ref() == Some(id)
                && let Some(answer) = parts.add(&reply.properties, &reply.data)
            {
                return answer;
            }
        }
        Err(AskError::Disconnected("the connection was closed".into()))
    }
}

fn disconnected(error: BrokerError) -> AskError {
    AskError::Disconnected(match error {
        BrokerError::Disconnected(reason) => reason,
        other => other.to_string(),
    })
}

fn failed(error: lapin::Error) -> AskError {
    match code(&error) {
        Some(ACCESS_REFUSED) => AskError::Nobody(explain(&error)),
        // The request exceeds the server's `max_message_size`.
        Some(PRECONDITION_FAILED) => AskError::Unanswered(explain(&error)),
        _ => AskError::Disconnected(explain(&error)),
    }
}
