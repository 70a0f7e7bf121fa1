//! The unsettled deliveries of one channel.
//!
//! One `basic.ack` can acknowledge a delivery and all before it. That saves RabbitMQ most of its work on
//! acknowledgements: a quorum queue logs each frame, not each message.
//!
//! For example, the deliveries 1 to 4 are unsettled. If 1, 2 and 4 are acknowledged at the same time, one frame covers 1
//! and 2. Delivery 4 needs a frame of its own, because 3 is still being processed.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use futures_util::FutureExt as _;
use lapin::{
    Channel,
    options::{BasicAckOptions, BasicNackOptions, BasicRejectOptions},
    types::DeliveryTag,
};
use tokio::task::yield_now;
use tokio_util::sync::CancellationToken;

use super::topology::explain;
use crate::broker::BrokerError;

/// How deliveries return to the queue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Return {
    /// Each by a frame of its own. Others may overtake it.
    Singly,
    /// All at once, by the end of the channel.
    Together,
}

/// A channel with its unsettled deliveries. They keep it open.
pub(super) struct Unsettled {
    channel: Channel,
    /// Whether each delivery is to be acknowledged, in the order of delivery.
    deliveries: Mutex<BTreeMap<DeliveryTag, bool>>,
    /// Cancelled when the consumer is dropped, or is to end.
    dropped: CancellationToken,
    returns: Return,
    /// Deliveries that return to the queue only when the subscription has ended, each with whether the program has seen it.
    /// None after that end.
    ///
    /// If they returned earlier, RabbitMQ would deliver them to the dropped consumer once more, and count that delivery.
    deferred: Mutex<Option<BTreeMap<DeliveryTag, bool>>>,
}

impl Unsettled {
    pub(super) fn new(channel: Channel, dropped: CancellationToken, returns: Return) -> Self {
        Self { channel, deliveries: Mutex::default(), dropped, returns, deferred: Mutex::new(Some(BTreeMap::new())) }
    }

    pub(super) fn insert(&self, tag: DeliveryTag) {
        self.deliveries().insert(tag, false);
    }

    /// Returns whether deliveries can still be settled. Otherwise, RabbitMQ delivers them again.
    pub(super) fn is_open(&self) -> bool {
        self.channel.status().connected()
    }

    /// Acknowledges a delivery, together with others that are acknowledged at the same time.
    pub(super) async fn ack(&self, tag: DeliveryTag) -> Result<(), BrokerError> {
        if let Some(is_processed) = self.deliveries().get_mut(&tag) {
            *is_processed = true;
        }
        // Let the other acknowledgements of a batch mark their deliveries.
        yield_now().await;
        if !self.is_open() {
            return Err(BrokerError::Disconnected("the connection of this delivery was lost".into()));
        }
        let mut deliveries = self.deliveries();
        let Some((tag, multiple)) = take_processed(&mut deliveries, tag) else { return Ok(()) };
        sent(self.channel.basic_ack(tag, BasicAckOptions { multiple }))
    }

    /// Returns a delivery to the queue, unless it is settled. Every version of RabbitMQ counts `basic.reject` as a
    /// delivery. Since 4.3, `basic.nack` does not count.
    pub(super) fn requeue(&self, tag: DeliveryTag) -> Result<(), BrokerError> {
        if self.defer(tag, true) {
            return Ok(());
        }
        let mut deliveries = self.deliveries();
        let Some(_) = deliveries.remove(&tag) else { return Ok(()) };
        sent(self.channel.basic_reject(tag, BasicRejectOptions { requeue: true }))
    }

    /// Returns a delivery that nobody has seen to the queue.
    pub(super) fn return_unseen(&self, tag: DeliveryTag) {
        if self.defer(tag, false) {
            return;
        }
        let mut deliveries = self.deliveries();
        deliveries.remove(&tag);
        // If this is lost, the end of the channel returns the message.
        let _ = sent(self.channel.basic_nack(tag, BasicNackOptions { requeue: true, multiple: false }));
    }

    /// Returns the deliveries that have waited for the end of the subscription.
    pub(super) fn unsubscribed(&self) {
        let deferred = self.deferred.lock().unwrap_or_else(PoisonError::into_inner).take();
        for (tag, is_seen) in deferred.unwrap_or_default() {
            if is_seen {
                // If this is lost, the end of the channel returns the message.
                let _ = self.requeue(tag);
            } else {
                self.return_unseen(tag);
            }
        }
    }

    /// Notes a delivery that must wait for the end of the subscription. Returns false if it need not.
    fn defer(&self, tag: DeliveryTag, is_seen: bool) -> bool {
        if self.returns == Return::Together {
            // A single delivery cannot return in order. So the consumer ends, and the end of its channel returns them all.
            if self.deliveries().contains_key(&tag) {
                self.dropped.cancel();
            }
            return true;
        }
        let mut deferred = self.deferred.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(deferred) = deferred.as_mut().filter(|_| self.dropped.is_cancelled()) else { return false };
        deferred.entry(tag).or_insert(is_seen);
        true
    }

    /// Frames are sent under this lock, because RabbitMQ closes a channel that settles a delivery twice.
    fn deliveries(&self) -> MutexGuard<'_, BTreeMap<DeliveryTag, bool>> {
        self.deliveries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Takes a delivery that is to be acknowledged, and returns the tag of the frame and whether it includes all before it.
/// Returns none if an earlier frame included the delivery.
fn take_processed(deliveries: &mut BTreeMap<DeliveryTag, bool>, tag: DeliveryTag) -> Option<(DeliveryTag, bool)> {
    deliveries.get(&tag)?;
    let last = deliveries.iter().take_while(|(_, is_processed)| **is_processed).last().map(|(last, _)| *last);
    match last {
        Some(last) if last >= tag => {
            *deliveries = deliveries.split_off(&(last + 1));
            Some((last, true))
        }
        _ => {
            deliveries.remove(&tag);
            Some((tag, false))
        }
    }
}

/// Sends a frame that RabbitMQ does not answer. The first poll passes it to lapin, which keeps the order.
/// lapin's `Acker` does not, so an acknowledgement could overtake a requeue and delete that message.
fn sent(frame: impl Future<Output = lapin::Result<()>>) -> Result<(), BrokerError> {
    match frame.now_or_never() {
        Some(Err(error)) => Err(BrokerError::Disconnected(explain(&error))),
        Some(Ok(())) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frame_acknowledges_all_processed_deliveries_but_no_other() {
        let mut deliveries = BTreeMap::from([(1, true), (2, true), (3, false), (4, true), (5, true)]);
        assert_eq!(take_processed(&mut deliveries, 1), Some((2, true)));
        assert_eq!(take_processed(&mut deliveries, 2), None);
        assert_eq!(take_processed(&mut deliveries, 5), Some((5, false)));
        deliveries.insert(3, true);
        assert_eq!(take_processed(&mut deliveries, 4), Some((4, true)));
        assert!(deliveries.is_empty());
    }
}
