//! Managers take turns: one consumes the queue, and the others stand by.
//!
//! A manager subscribes when the queue has no consumer, so it also stands by for a manager of an earlier release. A lock
//! in the database keeps two from finding the queue vacant at once. This needs no permission in RabbitMQ beyond reading.

use std::time::Duration;

use symphony_protocols::{
    backoff::Backoff,
    broker::{
        BrokerError,
        server::{Occupancy, QueueServer, SoleConsumer},
    },
};
use tokio::time::{Instant, sleep, timeout};

use super::Uploader;
use crate::manager::{pipeline_api::Backlog, write_check::WriteCheck};

/// Name of the lock that is held from the last look at the queue until the subscription.
const LOCK: &str = "queue consumer";
/// Longest wait for the lock. Its holder may be frozen, or the database may be away for this manager only.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Time between looks at a queue that has a consumer.
const STANDBY_INTERVAL: Duration = Duration::from_millis(500);
/// Time between looks at a queue that seems idle, and between attempts at the lock.
const SHORT_INTERVAL: Duration = Duration::from_millis(100);
/// Time for which a queue must seem idle before that is believed. A message ends the wait.
const IDLE_TIME: Duration = Duration::from_secs(10);
/// Backoff after an error of the broker.
const ERROR_BACKOFF: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));
/// Time for which a manager keeps messages while no leader is ready for it. It outlasts a failover.
const CUT_OFF_TIME: Duration = Duration::from_secs(10);

/// Waits until a leader is ready and the queue has no consumer, and subscribes.
pub(super) async fn wait(server: &dyn QueueServer, uploader: &Uploader, prefetch: u16) -> SoleConsumer {
    let mut backoff = Backoff::new(ERROR_BACKOFF.0, ERROR_BACKOFF.1);
    let mut watch = Watch { server, latest: None };
    loop {
        uploader.leader_ready().await;
        match watch.take(&uploader.check, prefetch).await {
            Ok(Some(consumer)) => return consumer,
            Ok(None) => sleep(SHORT_INTERVAL).await,
            Err(error) => {
                let wait = backoff.next_wait();
                tracing::warn!(%error, ?wait, "not consuming");
                sleep(wait).await;
            }
        }
    }
}

/// Returns when this manager has held messages for [`CUT_OFF_TIME`] without a ready leader. Another one may reach it.
pub(super) async fn cut_off(check: &WriteCheck, backlog: &Backlog) {
    loop {
        sleep(CUT_OFF_TIME / 10).await;
        let ready = async {
            while backlog.get() > 0 && !check.has_ready_leader().await {
                sleep(STANDBY_INTERVAL).await;
            }
        };
        if timeout(CUT_OFF_TIME, ready).await.is_err() && backlog.get() > 0 {
            return;
        }
    }
}

/// The looks of one manager at the queue.
struct Watch<'a> {
    server: &'a dyn QueueServer,
    /// What the latest look found, and since when that holds.
    latest: Option<(Occupancy, Instant)>,
}

impl Watch<'_> {
    /// Waits until the queue is free, and subscribes. Returns none if another manager was faster, or the leader is gone.
    async fn take(&mut self, check: &WriteCheck, prefetch: u16) -> Result<Option<SoleConsumer>, BrokerError> {
        while !self.is_free().await? {
            let is_taken = matches!(self.latest, Some((Occupancy::Taken, _)));
            sleep(if is_taken { STANDBY_INTERVAL } else { SHORT_INTERVAL }).await;
        }
        if !check.has_ready_leader().await {
            return Ok(None);
        }
        let lock = async {
            let database = check.database.as_ref()?;
            loop {
                match database.try_lock(LOCK).await {
                    Ok(Some(lock)) => return Some(lock),
                    Ok(None) | Err(_) => sleep(SHORT_INTERVAL).await,
                }
            }
        };
        let _lock = timeout(LOCK_TIMEOUT, Box::pin(lock)).await;
        let asked = Instant::now();
        // After a pause of this process, others have stopped waiting for the lock.
        if !self.is_free().await? || asked.elapsed() > LOCK_TIMEOUT / 2 {
            return Ok(None);
        }
        self.server.consume_alone(prefetch).await.map(Some)
    }

    async fn is_free(&mut self) -> Result<bool, BrokerError> {
        let before = self.latest.take();
        let now = self.server.occupancy().await?;
        let since = before.filter(|(before, _)| *before == now).map(|(_, since)| since);
        match now {
            Occupancy::Taken if since.is_none() => tracing::info!("the queue has a consumer: this manager stands by"),
            Occupancy::Hidden if since.is_none() => tracing::warn!(
                "cannot see whether another manager consumes: give the account the permission configure for the queue, \
                 or run only one manager"
            ),
            _ => {}
        }
        let since = since.unwrap_or_else(Instant::now);
        self.latest = Some((now, since));
        Ok(match now {
            Occupancy::Taken => false,
            Occupancy::Idle => since.elapsed() > IDLE_TIME,
            Occupancy::Vacant | Occupancy::Hidden => true,
        })
    }
}
