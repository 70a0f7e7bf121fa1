//! Only one manager consumes the queue, and the others stand by.
//!
//! A manager subscribes when the queue has no consumer. A lock in the database keeps two from finding the queue vacant at
//! once. This needs no permission in RabbitMQ beyond reading.
//!
//! RabbitMQ goes on counting the consumers of a crashed node. So consumers are taken for dead if they take no waiting
//! message for a minute, and no manager [claims](claim) to be one of them. RabbitMQ 4.3 keeps their messages for another minute,
//! which is added to the wait. Otherwise newer messages would overtake the kept ones.
//!
//! All managers need the same prefetch. When a manager fails, RabbitMQ requeues its unacknowledged messages, say 100. A
//! successor with a prefetch of 10 takes only the first 10. If it fails too, RabbitMQ requeues these behind the other
//! 90, and the order is lost.
//!
//! A heartbeat of at most 20 s lets RabbitMQ close a lost connection before another manager takes over.

use std::{mem::discriminant, time::Duration};

use symphony_adapters::{
    backoff::Backoff,
    broker::{
        BrokerError,
        server::{Occupancy, QueueServer, SoleConsumer},
    },
};
use tokio::time::{Instant, sleep, timeout};

use super::{Uploader, claim};
use crate::{backlog::Backlog, write_check::WriteCheck};

/// Name of the lock that a manager holds from its last poll of the queue until its subscription.
const LOCK: &str = "queue consumer";
/// Longest wait for [`LOCK`], after which a manager goes on without it: its holder may be frozen, or the database may be away
/// for this manager only. The wait outlasts a database that is merely slow, because two managers that go on without the lock
/// can disturb the order.
const LOCK_TIMEOUT: Duration = Duration::from_secs(30);
/// Time between checks of the claim while the consumers take no waiting message.
const STALL_INTERVAL: Duration = Duration::from_secs(30);
/// Number of such checks without a claim after which the consumers count as dead. By then, RabbitMQ has noticed a lost
/// connection or a silent node.
const STALLS_MAX: u8 = 2;
/// Time between polls of a queue that has a consumer.
const STANDBY_INTERVAL: Duration = Duration::from_millis(500);
/// Time between polls of a queue that seems idle, and between attempts at the lock.
const SHORT_INTERVAL: Duration = Duration::from_millis(100);
/// Time for which a manager stands by at a queue that shows no consumer and no message. A queue that is busy, or elects its
/// leader, looks the same although it may have a consumer. A message ends the wait.
const IDLE_TIME: Duration = Duration::from_secs(10);
/// Backoff after an error of the broker.
const ERROR_BACKOFF_MIN: Duration = Duration::from_millis(100);
const ERROR_BACKOFF_MAX: Duration = Duration::from_secs(10);
/// Time for which a manager keeps messages while no leader is ready for it. It outlasts a failover.
const CUT_OFF_TIME: Duration = Duration::from_secs(10);

/// Waits until a leader is ready and the queue has no consumer, and subscribes.
pub(super) async fn wait(server: &dyn QueueServer, uploader: &Uploader, prefetch: u16) -> SoleConsumer {
    let mut backoff = Backoff::new(ERROR_BACKOFF_MIN, ERROR_BACKOFF_MAX);
    let mut poller = QueuePoller { server, check: &uploader.check, latest: None, stalls: 0 };
    loop {
        uploader.leader_ready().await;
        match poller.take(prefetch).await {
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

/// Returns when this manager has had unacknowledged messages for [`CUT_OFF_TIME`] without a ready leader. Another manager may
/// be able to reach the leader.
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

/// Polls the queue until this manager may consume it.
struct QueuePoller<'a> {
    server: &'a dyn QueueServer,
    check: &'a WriteCheck,
    latest: Option<QueueState>,
    /// Times in a row for which unclaimed consumers have taken no waiting message for [`STALL_INTERVAL`].
    stalls: u8,
}

/// What a poll of the queue has found.
#[derive(Clone, Copy)]
struct QueueState {
    occupancy: Occupancy,
    /// Since when it is [unchanged](is_unchanged). A check of the claim starts this time again.
    since: Instant,
}

impl QueuePoller<'_> {
    /// Waits until the queue is free, and subscribes. Returns none if another manager was faster, or the leader is gone.
    async fn take(&mut self, prefetch: u16) -> Result<Option<SoleConsumer>, BrokerError> {
        while !self.is_free().await? {
            let is_taken = matches!(self.latest, Some(QueueState { occupancy: Occupancy::Taken { .. }, .. }));
            sleep(if is_taken { STANDBY_INTERVAL } else { SHORT_INTERVAL }).await;
        }
        if !self.check.has_ready_leader().await {
            self.latest = None;
            return Ok(None);
        }

        let lock = async {
            let database = self.check.database.as_ref()?;
            loop {
                match database.try_lock(LOCK).await {
                    Ok(Some(lock)) => return Some(lock),
                    Ok(None) | Err(_) => sleep(SHORT_INTERVAL).await,
                }
            }
        };
        let _lock = timeout(LOCK_TIMEOUT, Box::pin(lock)).await;

        // Another manager may have subscribed before this one got the lock, so the queue is polled again. If that takes long,
        // this process may have been paused, and others may have stopped waiting for the lock.
        let polled_at = Instant::now();
        if !self.is_free().await? || polled_at.elapsed() > LOCK_TIMEOUT / 10 {
            return Ok(None);
        }

        // A queue with consumers is free only if they count as dead.
        let mut dead_consumers = 0;
        if let Some(QueueState { occupancy: Occupancy::Taken { consumers, .. }, .. }) = self.latest {
            tracing::warn!(
                consumers,
                "the consumers of the queue take no message: a node of RabbitMQ may have crashed"
            );
            dead_consumers = consumers;
        }
        self.server.consume_alone(prefetch, dead_consumers).await.map(Some)
    }

    /// Polls the queue once, and returns whether this manager may subscribe.
    async fn is_free(&mut self) -> Result<bool, BrokerError> {
        let before = self.latest.take();
        let now = self.server.occupancy().await?;
        log_if_new(before.map(|before| before.occupancy), now);

        let mut since = match before {
            Some(before) if is_unchanged(before.occupancy, now) => before.since,
            _ => {
                self.stalls = 0;
                Instant::now()
            }
        };

        let is_free = match now {
            Occupancy::Taken { .. } => {
                if since.elapsed() > STALL_INTERVAL {
                    self.stalls = if self.is_claimed().await { 0 } else { self.stalls.saturating_add(1) };
                    since = Instant::now();
                }
                are_messages_back(self.stalls, self.server.return_delay())
            }
            Occupancy::Idle => since.elapsed() > IDLE_TIME,
            Occupancy::Vacant | Occupancy::Hidden => true,
        };

        self.latest = Some(QueueState { occupancy: now, since });
        Ok(is_free)
    }

    /// Returns whether a manager holds the claim. An error or a timeout counts as a claim. Without a database, there
    /// are no claims, so the stall alone decides.
    async fn is_claimed(&self) -> bool {
        let Some(database) = &self.check.database else { return false };
        claim::is_held(database).await.unwrap_or(true)
    }
}

/// Logs that this manager stands by, or cannot see the consumers, unless the poll before has found the same.
fn log_if_new(before: Option<Occupancy>, now: Occupancy) {
    if before.is_some_and(|before| discriminant(&before) == discriminant(&now)) {
        return;
    }
    match now {
        Occupancy::Taken { .. } => tracing::info!("the queue has a consumer: this manager stands by"),
        Occupancy::Hidden => tracing::warn!(
            "cannot see whether another manager consumes: give the account the permission configure for the queue, \
             or run only one manager"
        ),
        Occupancy::Idle | Occupancy::Vacant => {}
    }
}

/// Returns whether RabbitMQ has taken back the messages of dead consumers after so many checks.
fn are_messages_back(stalls: u8, return_delay: Duration) -> bool {
    stalls.checked_sub(STALLS_MAX).is_some_and(|further| STALL_INTERVAL * u32::from(further) >= return_delay)
}

/// Returns whether nothing has happened between two polls, except that messages were published.
fn is_unchanged(before: Occupancy, now: Occupancy) -> bool {
    match (before, now) {
        (Occupancy::Taken { consumers, ready }, Occupancy::Taken { consumers: consumers_now, ready: ready_now }) => {
            consumers == consumers_now && ready > 0 && ready_now >= ready
        }
        _ => before == now,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_takeover_also_waits_while_the_server_keeps_the_messages() {
        let checks = |seconds| (0..10).find(|stalls| are_messages_back(*stalls, Duration::from_secs(seconds)));
        assert_eq!([checks(0), checks(60)], [Some(2), Some(4)]);
    }
}
