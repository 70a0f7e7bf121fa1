//! Contract tests, which run against every implementation of a trait.

pub mod broker;

use symphony_adapters::{broker::Message, item::Item};

use crate::database::item;

/// Returns the message for the item with this number.
#[must_use]
pub fn message(number: usize) -> Message {
    let body = item(number).to_message().expect("JSON").into();
    Message { id: format!("message-{number}"), content_type: Item::CONTENT_TYPE.into(), body }
}

/// Runs one test to its end on a runtime of its own.
pub fn block_on<T>(test: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap().block_on(test)
}
