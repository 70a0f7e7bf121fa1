//! What a queue on a server needs beyond [`Broker`](super::Broker): other people set its policies, and can delete it.

use std::{convert::Infallible, time::Duration};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::{
    BrokerFuture, DeadLetter, Delivery, Message,
    request::{Ask, AskError},
};

/// The server of a queue. See [`Broker::server`](super::Broker::server).
pub trait QueueServer: Send + Sync {
    /// Takes some of the oldest dead letters, so that the caller can keep them elsewhere.
    fn take_dead_letters(&self) -> BrokerFuture<'_, TakenLetters>;

    /// Acknowledges a delivery that the caller has kept as a dead letter.
    fn ack_dead(&self, delivery: Delivery) -> BrokerFuture<'_, ()>;

    /// Publishes the message of a dead letter, which may exceed [`Message::BODY_LEN_MAX`].
    fn publish_letter<'a>(&'a self, message: &'a Message) -> BrokerFuture<'a, ()>;

    /// Attaches a mark to the queue. The server deletes it together with the queue.
    ///
    /// # Errors
    /// [`BrokerError::Configuration`](super::BrokerError::Configuration) if the account may not do that.
    fn set_mark<'a>(&'a self, mark: &'a str) -> BrokerFuture<'a, ()>;

    /// Returns whether the queue has a mark. If a mark that was set is missing, this is another queue of the same name.
    ///
    /// # Errors
    /// As [`QueueServer::set_mark`].
    fn has_mark<'a>(&'a self, mark: &'a str) -> BrokerFuture<'a, bool>;

    /// Sends a request to one of those who [answer](QueueServer::answer), and waits up to `timeout`. Cancel safe.
    fn ask(&self, request: Bytes, timeout: Duration) -> BoxFuture<'_, Result<Bytes, AskError>>;

    /// Passes requests to `answerer`, several at once, until the future is dropped. Reconnects by itself.
    ///
    /// A call of `answerer` is cancelled when it has taken as long as the request's timeout.
    fn answer<'a>(&'a self, answerer: &'a dyn Ask) -> BoxFuture<'a, Infallible>;
}

/// Dead letters that were delivered and are not acknowledged yet. Dropping this value returns them to their queue,
/// which counts a delivery.
pub struct TakenLetters {
    /// The oldest first.
    pub letters: Vec<TakenLetter>,
    /// Deletes them from their queue.
    pub ack: BrokerFuture<'static, ()>,
}

/// One of [`TakenLetters`].
pub struct TakenLetter {
    /// The letter.
    pub letter: DeadLetter,
    /// Whether no consumer has rejected it: the server did, because it was delivered too often.
    pub is_over_delivery_limit: bool,
}
