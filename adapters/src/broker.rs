//! A message queue, in RabbitMQ or in a SQLite file.
//!
//! Delivery is at least once. A message is published when [`Broker::publish`] returns `Ok`. It stays in the queue until
//! its delivery is settled: acknowledged, requeued or rejected.
//!
//! Messages are limited in size when they are published, because AMQP limits a consumer only by their number. That
//! bounds the manager's memory.

#[cfg(feature = "amqp")]
pub mod amqp;
pub mod check;
#[cfg(feature = "sql")]
pub mod embedded;
pub mod request;
pub mod server;
mod telemetry;

use std::{path::PathBuf, sync::Arc};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use crate::tls::Tls;

/// The beginning of a [`Message::id_of_body`].
const BODY_ID_PREFIX: &str = "body:";

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Unique id. Receivers recognise duplicates by it.
    pub id: String,
    /// Media type of the body.
    pub content_type: String,
    /// Content, which the broker does not read.
    pub body: Bytes,
}

impl Message {
    /// Longest id and content type, in bytes: the limit of AMQP's short strings.
    pub const PROPERTY_LEN_MAX: usize = 255;
    /// Longest body, in bytes. A consumer needs memory for `prefetch` bodies of this size.
    pub const BODY_LEN_MAX: usize = 256 * 1024;
    /// Most bytes of an oversized body that RabbitMQ's consumer keeps. They need as much memory as the longest good message,
    /// which a manager holds twice.
    pub const DELIVERED_LEN_MAX: usize = 2 * Self::BODY_LEN_MAX;

    /// Returns the id of a message whose publisher has given it none.
    #[must_use]
    pub fn id_of_body(body: &[u8]) -> String {
        format!("{BODY_ID_PREFIX}{}", hex::encode(Sha256::digest(body)))
    }

    /// Returns whether the publisher has given the message an id.
    #[must_use]
    pub fn has_own_id(&self) -> bool {
        !(self.id.is_empty() || self.id.starts_with(BODY_ID_PREFIX) && self.id == Self::id_of_body(&self.body))
    }

    /// Returns the reason of a dead letter, with a remark if the body is only the beginning of `body_len` bytes.
    #[must_use]
    pub fn note_cut(&self, reason: String, body_len: u64) -> String {
        let kept = self.body.len() as u64;
        if kept < body_len {
            format!("{reason}; only the first {kept} of its {body_len} bytes are kept")
        } else {
            reason
        }
    }

    /// Returns the body, cut to [`Message::BODY_LEN_MAX`].
    fn head(&self) -> &[u8] {
        self.body.get(..Self::BODY_LEN_MAX).unwrap_or(&self.body)
    }

    /// Refuses a message that exceeds a limit. RabbitMQ would close the channel.
    pub(crate) fn check(&self) -> Result<(), BrokerError> {
        let fault = if self.id.is_empty() {
            "the message has no id".to_owned()
        } else if self.id.len() > Self::PROPERTY_LEN_MAX {
            format!("the id has {} bytes, more than {}", self.id.len(), Self::PROPERTY_LEN_MAX)
        } else if self.content_type.len() > Self::PROPERTY_LEN_MAX {
            format!("the content type has {} bytes, more than {}", self.content_type.len(), Self::PROPERTY_LEN_MAX)
        } else if self.body.len() > Self::BODY_LEN_MAX {
            format!("the body has {} bytes, more than {}", self.body.len(), Self::BODY_LEN_MAX)
        } else {
            return Ok(());
        };
        Err(BrokerError::Unfit(fault))
    }
}

/// An error of the broker. [`BrokerError::Disconnected`] and [`BrokerError::NotConfirmed`] are temporary.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum BrokerError {
    /// There is no connection. The broker reconnects in the background.
    #[error("the broker is not connected: {0}")]
    Disconnected(String),
    /// The broker did not confirm that it has stored the message.
    #[error("the broker did not confirm message {id}: {reason}")]
    NotConfirmed {
        /// [`Message::id`].
        id: String,
        /// The broker's error message.
        reason: String,
    },
    /// The broker returned the message, because the queue is missing.
    #[error("message {0} was returned: the queue is missing")]
    Unroutable(String),
    /// The message exceeds a limit, so every attempt will fail.
    #[error("the message cannot be queued: {0}")]
    Unfit(String),
    /// The URL or the name of the queue is wrong.
    #[error("broker configuration: {0}")]
    Configuration(String),
    /// A later version has written the file of the embedded queue. It was not changed.
    #[error(
        "{} was written by a later version of Symphony (format {format}); run that version, or set broker.url to \
         another file",
        path.display()
    )]
    LaterFormat {
        /// The file.
        path: PathBuf,
        /// Its format.
        format: u64,
    },
}

/// The future of an operation on the queue. It is boxed, because the traits are used as `dyn`.
pub type BrokerFuture<'a, T> = BoxFuture<'a, Result<T, BrokerError>>;

/// A durable queue with a dead-letter queue behind it.
pub trait Broker: Send + Sync + 'static {
    /// Publishes a message. Returns `Ok` when the broker has it on stable storage.
    ///
    /// # Errors
    /// Any [`BrokerError`]. The message may have been published: publish it again, unless it is [`BrokerError::Unfit`].
    /// Without a connection, returns [`BrokerError::Disconnected`] at once.
    fn publish<'a>(&'a self, message: &'a Message) -> BrokerFuture<'a, ()>;

    /// Starts a consumer that has at most `prefetch` unsettled deliveries. Consumers of one queue compete for its
    /// messages.
    ///
    /// The consumer waits for lost connections and does not report them.
    ///
    /// # Errors
    /// [`BrokerError::Configuration`] for a prefetch of 0.
    fn consume(&self, prefetch: u16) -> BrokerFuture<'_, Box<dyn Consumer>>;

    /// Counts the messages in the queue and in the dead-letter queue.
    fn depth(&self) -> BrokerFuture<'_, Depth>;

    /// Returns the dead letters with this id, or all, the oldest first: up to `limit`, or fewer if they are large
    /// ([`DeadLetter::SIZE_MAX`]).
    ///
    /// They stay in the dead-letter queue. With RabbitMQ, no other process can see them during the call, and each call
    /// counts against the `delivery-limit` of a policy. A manager therefore moves RabbitMQ's letters to the database.
    fn dead_letters<'a>(&'a self, id: Option<&'a str>, limit: usize) -> BrokerFuture<'a, Vec<DeadLetter>>;

    /// Publishes a message to the dead-letter queue, so that operators see why it could not be published. A body that
    /// is too long is cut.
    ///
    /// # Errors
    /// As [`Broker::publish`]. [`BrokerError::Unfit`] if the id or the content type is too long.
    fn bury<'a>(&'a self, message: &'a Message, reason: &'a str) -> BrokerFuture<'a, ()>;

    /// Publishes the dead letters with this id, or all, again, and removes them from the dead-letter queue. Returns how
    /// many were published.
    ///
    /// # Errors
    /// Any [`BrokerError`]. Some letters may have been published. The others are still in the dead-letter queue.
    fn replay<'a>(&'a self, id: Option<&'a str>) -> BrokerFuture<'a, u64>;

    /// Deletes the dead letters with this id, or all. Returns how many.
    ///
    /// # Errors
    /// [`BrokerError::Disconnected`]. Some letters may have been deleted.
    fn discard<'a>(&'a self, id: Option<&'a str>) -> BrokerFuture<'a, u64>;

    /// Deletes dead letters that were rejected before `before_ms` (milliseconds since the Unix epoch). Returns how many. One
    /// call deletes at most [`DeadLetter::EXPIRED_MAX`].
    ///
    /// # Errors
    /// [`BrokerError::Disconnected`]. Some letters may have been deleted.
    fn expire(&self, before_ms: i64) -> BrokerFuture<'_, u64>;

    /// Returns whether the broker can be used now.
    fn health(&self) -> Result<(), BrokerError>;

    /// Returns the server of the queue; none if the queue belongs to this process.
    fn server(&self) -> Option<&dyn server::QueueServer> {
        None
    }

    /// Closes the connections. Unsettled messages go back to the queue.
    fn close(&self) -> BoxFuture<'_, ()>;
}

/// Numbers of messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Depth {
    /// Ready for delivery.
    pub ready: u64,
    /// Rejected: in the dead-letter queue.
    pub dead: u64,
}

/// A message in the dead-letter queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetter {
    /// The message as published. Its id is empty if that is why it was rejected.
    pub message: Message,
    /// Why it was rejected.
    pub reason: String,
    /// When it was rejected, in milliseconds since the Unix epoch, if known.
    pub rejected_at_ms: Option<i64>,
}

impl DeadLetter {
    /// A list ends when its bodies exceed this number of bytes.
    pub const SIZE_MAX: usize = 32 * 1024 * 1024;
    /// Most letters that one call of [`Broker::expire`] deletes.
    pub const EXPIRED_MAX: u64 = 1000;

    /// Returns whether a request for this id, or for all letters, includes this one.
    #[cfg(feature = "amqp")]
    fn matches(&self, id: Option<&str>) -> bool {
        id.is_none_or(|id| id == self.message.id)
    }
}

/// One consumer of the queue.
pub trait Consumer: Send {
    /// Waits for the next delivery, and for a connection if there is none. The first poll returns a delivery that has
    /// already arrived. Cancel safe.
    fn next(&mut self) -> BoxFuture<'_, Delivery>;
}

/// A message that was delivered and not settled yet. If it is dropped, the message is delivered again.
pub struct Delivery {
    /// The message.
    pub message: Message,
    /// The length of the body as it was published. `message` has at most [`Message::DELIVERED_LEN_MAX`] bytes of it.
    pub body_len: u64,
    /// How often the message was delivered before.
    pub redeliveries: u64,
    /// When it was published, in milliseconds since the Unix epoch by the publisher's clock, if known.
    pub published_at_ms: Option<i64>,
    /// Whether the message was a dead letter, and has been published again.
    pub is_replay: bool,
    settle: Box<dyn Settle>,
}

impl Delivery {
    /// Returns a delivery that `settle` settles.
    #[must_use]
    pub fn new(message: Message, redeliveries: u64, settle: Box<dyn Settle>) -> Self {
        Self {
            body_len: message.body.len() as u64,
            message,
            redeliveries,
            published_at_ms: None,
            is_replay: false,
            settle,
        }
    }

    /// Sets the time of publication.
    #[must_use]
    pub fn published_at(mut self, published_at_ms: Option<i64>) -> Self {
        self.published_at_ms = published_at_ms;
        self
    }

    /// Sets [`Delivery::is_replay`].
    #[must_use]
    pub fn replayed(mut self, is_replay: bool) -> Self {
        self.is_replay = is_replay;
        self
    }

    /// Acknowledges the message: it was processed, and the queue deletes it.
    ///
    /// # Errors
    /// [`BrokerError::Disconnected`]. The message will be delivered again.
    pub async fn ack(self) -> Result<(), BrokerError> {
        self.settle.ack().await
    }

    /// Returns the message to the queue, to be delivered again.
    ///
    /// # Errors
    /// [`BrokerError::Disconnected`]. The message will be delivered again all the same.
    pub async fn requeue(self) -> Result<(), BrokerError> {
        self.settle.requeue().await
    }

    /// Moves the message to the dead-letter queue, with the reason.
    ///
    /// # Errors
    /// [`BrokerError::Disconnected`]. The message will be delivered again, or moved when the broker accepts it.
    pub async fn reject(self, reason: &str) -> Result<(), BrokerError> {
        self.settle.reject(&self.message, reason).await
    }
}

/// Settles one delivery of a broker.
pub trait Settle: Send + Sync {
    /// See [`Delivery::ack`].
    fn ack(self: Box<Self>) -> BrokerFuture<'static, ()>;
    /// See [`Delivery::requeue`].
    fn requeue(self: Box<Self>) -> BrokerFuture<'static, ()>;
    /// See [`Delivery::reject`].
    fn reject<'a>(self: Box<Self>, message: &'a Message, reason: &'a str) -> BrokerFuture<'a, ()>;
}

/// Opens a queue in RabbitMQ (`amqp://…`, `amqps://…`) or in a file (`sqlite:PATH`).
///
/// Returns at once. The connection to RabbitMQ is made in the background.
/// With `amqps://`, the server needs a certificate that `tls` trusts. The queue in RabbitMQ is kept bound to `exchange`,
/// to which other programs publish.
#[cfg_attr(not(feature = "amqp"), expect(unused_variables, reason = "only RabbitMQ has exchanges and TLS"))]
pub async fn open(url: &str, queue: &str, exchange: Option<&str>, tls: &Tls) -> Result<Arc<dyn Broker>, BrokerError> {
    check_queue_name(queue)?;
    // Errors never show the URL, because it may hold a password.
    match url.split_once(':').map(|(scheme, _)| scheme) {
        #[cfg(feature = "amqp")]
        Some("amqp" | "amqps") => Ok(Arc::new(amqp::AmqpBroker::open(url, queue, exchange, tls.clone())?)),
        #[cfg(feature = "sql")]
        Some("sqlite") => Ok(Arc::new(embedded::EmbeddedBroker::open(url, queue).await?)),
        _ => Err(unknown_scheme()),
    }
}

fn check_queue_name(queue: &str) -> Result<(), BrokerError> {
    if queue.is_empty() || queue.len() > QUEUE_NAME_LEN_MAX || queue.starts_with("amq.") {
        return Err(BrokerError::Configuration(format!(
            "the queue name {queue:?} must have 1 to {QUEUE_NAME_LEN_MAX} bytes and not start with amq."
        )));
    }
    Ok(())
}

fn unknown_scheme() -> BrokerError {
    BrokerError::Configuration("the URL must start with amqp://, amqps:// or sqlite:".into())
}

/// Longest name of a queue, in bytes. With `.dead`, it fits into one of AMQP's short strings.
const QUEUE_NAME_LEN_MAX: usize = 250;

/// Longest reason that a dead letter keeps, in bytes. AMQP's headers must fit into one frame.
const REASON_LEN_MAX: usize = 4096;

/// Cuts a reason to [`REASON_LEN_MAX`], between two characters.
fn clip(reason: &str) -> &str {
    reason.get(..reason.floor_char_boundary(REASON_LEN_MAX)).unwrap_or(reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_url_of_another_kind_is_refused_without_repeating_it() {
        let Err(error) = open("http://user:secret@host/", "items", None, &Tls::new(None).unwrap()).await else {
            panic!("opened")
        };
        assert!(matches!(error, BrokerError::Configuration(_)));
        assert!(!error.to_string().contains("secret"));
    }

    #[tokio::test]
    async fn a_queue_name_amqp_cannot_carry_is_refused() {
        for queue in ["", "amq.items", &"q".repeat(251)] {
            assert!(
                matches!(
                    open("amqp://localhost", queue, None, &Tls::new(None).unwrap()).await,
                    Err(BrokerError::Configuration(_))
                ),
                "{queue:?}"
            );
        }
    }

    #[test]
    fn a_message_no_broker_could_carry_is_refused() {
        let good = Message { id: "1".into(), content_type: "text/plain".into(), body: Bytes::from_static(b"x") };
        assert!(good.check().is_ok());
        assert!(matches!(Message { id: String::new(), ..good.clone() }.check(), Err(BrokerError::Unfit(_))));
        assert!(Message { id: "i".repeat(256), ..good.clone() }.check().is_err());
        assert!(Message { content_type: "c".repeat(256), ..good.clone() }.check().is_err());
        assert!(Message { body: vec![0; Message::BODY_LEN_MAX + 1].into(), ..good }.check().is_err());
    }

    #[test]
    fn a_long_reason_is_cut_at_a_character() {
        assert_eq!(clip("short"), "short");
        let long = "ä".repeat(REASON_LEN_MAX);
        assert_eq!(clip(&long).len(), REASON_LEN_MAX);
        assert_eq!(clip(&format!("x{long}")).len(), REASON_LEN_MAX - 1);
    }
}
