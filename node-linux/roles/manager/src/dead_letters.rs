//! Makes messages dead letters. [`crate::faults`] finds them, and mails their causes.
//!
//! AMQP cannot show a message without delivering it, and a policy may delete it after a few deliveries. So the manager
//! keeps dead letters in the database. Commands read them through the manager, because the embedded queue belongs to
//! one process.

mod collector;
mod store;

use symphony_adapters::broker::{BrokerError, Delivery};

pub(super) use self::{
    collector::Collector,
    store::{LetterStore, LettersVersion},
};

/// Makes dead letters. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct DeadLetters {
    /// Without one, the broker keeps the letters.
    store: Option<LetterStore>,
}

impl DeadLetters {
    pub(crate) fn kept_in(store: LetterStore) -> Self {
        Self { store: Some(store) }
    }

    /// Makes a message a dead letter.
    pub(crate) async fn reject(&self, delivery: Delivery, reason: &str) -> Result<(), BrokerError> {
        match &self.store {
            Some(store) => Box::pin(store.reject(delivery, reason)).await,
            None => delivery.reject(reason).await,
        }
    }
}
