//! Competing consumers of one queue.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::future::BoxFuture;
use tokio::{
    runtime::Handle,
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{
    NAME,
    queue_file::{Claim, ClaimedMessage, Holder, QueueFile},
};
use crate::{
    broker::{BrokerError, BrokerFuture, Consumer, Delivery, Message, Settle, telemetry},
    task,
};

/// Time between two queries when nothing wakes the consumer, and after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Messages claimed by one statement at most. Each statement waits for the disk once.
const CLAIM_MAX: usize = 256;

/// See [`crate::broker::Broker::consume`]. A task claims messages. This end only receives from it, so a cancelled
/// [`Consumer::next`] loses no message.
pub(super) struct EmbeddedConsumer {
    deliveries: mpsc::Receiver<Delivery>,
}

impl EmbeddedConsumer {
    pub(super) fn spawn(
        file: Arc<QueueFile>,
        queue: Arc<str>,
        holder: Holder,
        prefetch: u16,
        closed: CancellationToken,
    ) -> Self {
        // Room for the whole prefetch, so that the receiver finds everything that is claimed without waiting.
        let (sender, deliveries) = mpsc::channel(usize::from(prefetch.max(1)));
        let unsettled = Arc::new(Semaphore::new(prefetch.into()));
        task::spawn(Claimer { file, queue, holder, unsettled, closed, deliveries: sender }.run());
        Self { deliveries }
    }
}

impl Consumer for EmbeddedConsumer {
    fn next(&mut self) -> BoxFuture<'_, Delivery> {
        Box::pin(async move {
            match self.deliveries.recv().await {
                Some(delivery) => {
                    telemetry::delivered(NAME);
                    delivery
                }
                None => std::future::pending().await,
            }
        })
    }
}

/// The task of an [`EmbeddedConsumer`]. It ends when the consumer is dropped or the broker is closed.
struct Claimer {
    file: Arc<QueueFile>,
    queue: Arc<str>,
    holder: Holder,
    /// One permit for each delivery that may be unsettled: the prefetch.
    unsettled: Arc<Semaphore>,
    closed: CancellationToken,
    deliveries: mpsc::Sender<Delivery>,
}

impl Claimer {
    async fn run(self) {
        loop {
            let mut permits = tokio::select! {
                () = self.ended() => return,
                permit = self.unsettled.clone().acquire_owned() => match permit {
                    Ok(permit) => permit,
                    Err(_) => return,
                },
            };
            while permits.num_permits() < CLAIM_MAX
                && let Ok(more) = self.unsettled.clone().try_acquire_owned()
            {
                permits.merge(more);
            }
            // Later messages must not overtake those that an earlier consumer returns.
            let claiming = self.file.claiming.lock().await;
            tokio::select! {
                biased;
                () = self.ended() => return,
                () = self.file.returning.closed() => {}
            }
            // Listen before the query, so that no message published after it is missed.
            let ready = self.file.ready.notified();
            let claimed = match self.file.claim(&self.queue, self.holder, permits.num_permits()).await {
                Ok(claimed) => claimed,
                Err(error) => {
                    tracing::warn!(%error, "cannot claim messages from the queue");
                    Vec::new()
                }
            };
            let is_drained = claimed.len() < permits.num_permits();
            let deliveries: Vec<Delivery> = claimed
                .into_iter()
                .map(|claimed| {
                    let redeliveries = claimed.redeliveries();
                    let file = self.file.clone();
                    let ClaimedMessage { claim, message, published_at_ms, is_replay } = claimed;
                    let settler = EmbeddedSettler { file, claim: Some(claim), _permit: permits.split(1) };
                    Delivery::new(message, redeliveries, Box::new(settler))
                        .published_at(published_at_ms)
                        .replayed(is_replay)
                })
                .collect();
            drop(permits);
            for delivery in deliveries {
                if self.closed.is_cancelled() || self.deliveries.send(delivery).await.is_err() {
                    // Dropping the other deliveries returns them to the queue.
                    return;
                }
            }
            drop(claiming);
            if is_drained {
                tokio::select! {
                    () = self.ended() => return,
                    _ = timeout(POLL_INTERVAL, ready) => {}
                }
            }
        }
    }

    async fn ended(&self) {
        tokio::select! {
            () = self.deliveries.closed() => {}
            () = self.closed.cancelled() => {}
        }
    }
}

/// Settles one delivery. If it is dropped before, the message goes back to the queue.
struct EmbeddedSettler {
    file: Arc<QueueFile>,
    claim: Option<Claim>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl EmbeddedSettler {
    fn claim(&self) -> Result<Claim, BrokerError> {
        self.claim.ok_or_else(|| BrokerError::Disconnected("already settled".into()))
    }
}

impl Settle for EmbeddedSettler {
    fn ack(mut self: Box<Self>) -> BrokerFuture<'static, ()> {
        Box::pin(async move {
            self.file.remove(self.claim()?).await?;
            self.claim = None;
            Ok(())
        })
    }

    fn requeue(mut self: Box<Self>) -> BrokerFuture<'static, ()> {
        Box::pin(async move {
            self.file.release(self.claim()?).await?;
            self.claim = None;
            Ok(())
        })
    }

    fn reject<'a>(mut self: Box<Self>, _message: &'a Message, reason: &'a str) -> BrokerFuture<'a, ()> {
        Box::pin(async move {
            self.file.reject(self.claim()?, reason).await?;
            self.claim = None;
            telemetry::rejected(NAME);
            Ok(())
        })
    }
}

impl Drop for EmbeddedSettler {
    fn drop(&mut self) {
        let Some(claim) = self.claim.take() else { return };
        // Without a runtime the process is ending. The next one returns all claimed messages to the queue.
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(release(Arc::downgrade(&self.file), claim, self.file.returning.subscribe()));
        }
    }
}

/// Returns a message to the queue. Retries until that succeeds or the file is closed.
async fn release(file: Weak<QueueFile>, claim: Claim, _returning: watch::Receiver<()>) {
    while let Some(file) = file.upgrade() {
        match file.release(claim).await {
            Ok(()) => return,
            // The statement succeeded, but the claim had already ended.
            Err(_) if file.health().is_ok() => return,
            Err(error) => tracing::warn!(%error, "cannot return a message to the queue yet"),
        }
        drop(file);
        sleep(POLL_INTERVAL).await;
    }
}
