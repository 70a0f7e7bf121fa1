//! Tells whether the queue's consumer is a manager. RabbitMQ only counts consumers, so the consuming manager holds a lock in
//! the database: its *claim*.
//!
//! A consumer without a claim is *foreign*, such as a script that looks at the messages. The managers stand by for it, so
//! nothing is stored. But a manager also lacks its claim for up to 15 s after it has subscribed, or has lost its connection to
//! the database. So a consumer counts as foreign only after 20 s without a claim.
//!
//! A manager's own consumer looks foreign if that manager alone cannot reach the database, and so does the consumer of
//! a crashed node of RabbitMQ. A foreign consumer that lets messages wait for a minute looks dead, so a manager
//! consumes beside it, and the fault ends.
//!
//! A program that only fetches single messages is no consumer, and is not reported.

use std::{
    convert::Infallible,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use symphony_adapters::{
    broker::server::{Occupancy, QueueServer},
    http::Health,
};
use symphony_faults::stages::SOURCE_TIMEOUT;
use symphony_store::Store;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

/// The cause of the fault.
pub(crate) const FOREIGN_CONSUMER: &str =
    "a consumer that is no manager holds the queue, so its messages are not stored";

/// The dependency that is down beside a foreign consumer. `/readyz` lists it from the first one on.
const DEPENDENCY: &str = "queue";
/// Name of the lock.
const CLAIM: &str = "queue claim";
/// Time between attempts to take the lock. They go on after a success, because a lock ends with its connection.
const CLAIM_INTERVAL: Duration = Duration::from_secs(15);
/// Longest wait for the database.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(30);
/// Time without a claim after which a consumer is foreign. It outlasts [`CLAIM_INTERVAL`].
const UNCLAIMED_TIME_MAX: Duration = Duration::from_secs(20);

/// Who holds the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Holder {
    /// A manager, or nobody.
    ManagerOrNobody,
    /// A consumer that is no manager.
    Foreign,
    /// This manager has just started, and cannot tell yet. Its restart must not pass for the end of a fault.
    #[default]
    Unknown,
}

/// Finds a foreign consumer. The manager is not ready beside one.
pub(crate) struct HolderCheck {
    is_consuming: watch::Receiver<bool>,
    health: Health,
    history: Mutex<History>,
}

/// The result of the checks so far.
#[derive(Default)]
struct History {
    holder: Holder,
    /// Since when each check has found a consumer without a claim.
    unclaimed_since: Option<Instant>,
}

/// Holds the claim until dropped.
///
/// A frozen predecessor may keep the lock for a while. The standby managers then see a claim all the same. If the
/// consumers are dead, those managers only take the queue over later.
pub(super) async fn hold(database: Option<&Store>) -> Infallible {
    // This variable only keeps the lock.
    let mut _claim = None;
    loop {
        if let Some(database) = database
            && let Ok(Ok(Some(lock))) = timeout(CLAIM_TIMEOUT, Box::pin(database.try_lock(CLAIM))).await
        {
            _claim = Some(lock);
        }
        sleep(CLAIM_INTERVAL).await;
    }
}

/// Returns whether a manager holds the claim; none if the database does not tell.
pub(super) async fn is_held(database: &Store) -> Option<bool> {
    timeout(CLAIM_TIMEOUT, Box::pin(database.is_locked(CLAIM))).await.ok()?.ok()
}

impl HolderCheck {
    pub(crate) fn new(is_consuming: watch::Receiver<bool>, health: Health) -> Self {
        Self { is_consuming, health, history: Mutex::default() }
    }

    /// Asks both servers, and returns who holds the queue. The observer of faults calls this every few seconds.
    pub(crate) async fn holder(&self, server: Option<&dyn QueueServer>, database: &Store) -> Holder {
        // Only one process can open the embedded queue.
        let Some(server) = server else { return Holder::ManagerOrNobody };

        let check = timeout(SOURCE_TIMEOUT, Box::pin(self.has_unclaimed_consumer(server, database)));
        let is_unclaimed = check.await.ok().flatten();
        let holder = self.history.lock().unwrap_or_else(PoisonError::into_inner).add(is_unclaimed, Instant::now());

        if holder == Holder::Foreign {
            self.health.dependency(DEPENDENCY).down(FOREIGN_CONSUMER);
        } else if self.health.error_of(DEPENDENCY).is_some() {
            self.health.dependency(DEPENDENCY).up();
        }
        holder
    }

    /// Returns none if a server does not tell.
    async fn has_unclaimed_consumer(&self, server: &dyn QueueServer, database: &Store) -> Option<bool> {
        // A manager ends its subscription when it sees another consumer.
        if *self.is_consuming.borrow() {
            return Some(false);
        }
        match server.occupancy().await.ok()? {
            Occupancy::Taken { .. } => is_held(database).await.map(|is_held| !is_held),
            Occupancy::Vacant | Occupancy::Idle | Occupancy::Hidden => Some(false),
        }
    }
}

impl History {
    /// Adds the result of a check, and returns who holds the queue.
    fn add(&mut self, is_unclaimed: Option<bool>, now: Instant) -> Holder {
        match is_unclaimed {
            Some(false) => *self = Self { holder: Holder::ManagerOrNobody, unclaimed_since: None },
            Some(true) => {
                let since = *self.unclaimed_since.get_or_insert(now);
                if now - since >= UNCLAIMED_TIME_MAX {
                    self.holder = Holder::Foreign;
                }
            }
            // A restart of the database ends the claim, so its holder gets the whole time again.
            None => self.unclaimed_since = None,
        }
        self.holder
    }
}

#[cfg(test)]
mod tests {
    use super::{Holder::*, *};

    const CLAIMED: Option<bool> = Some(false);
    const UNCLAIMED: Option<bool> = Some(true);
    const NO_ANSWER: Option<bool> = None;

    /// Returns the holder after each check. The checks are as far apart as the attempts to take the claim.
    fn holders<const N: usize>(checks: [Option<bool>; N]) -> [Holder; N] {
        let mut history = History::default();
        let mut now = Instant::now();
        checks.map(|check| {
            now += CLAIM_INTERVAL;
            history.add(check, now)
        })
    }

    #[test]
    fn a_consumer_that_stays_without_a_claim_is_foreign_until_it_leaves() {
        let [_, _, _, found @ ..] = holders([CLAIMED, UNCLAIMED, UNCLAIMED, UNCLAIMED, NO_ANSWER, UNCLAIMED, CLAIMED]);
        assert_eq!(found, [Foreign, Foreign, Foreign, ManagerOrNobody]);
    }

    #[test]
    fn a_manager_has_time_to_take_its_claim_also_after_an_outage() {
        let checks = [CLAIMED, UNCLAIMED, UNCLAIMED, CLAIMED, UNCLAIMED, NO_ANSWER, UNCLAIMED, UNCLAIMED];
        assert_eq!(holders(checks), [ManagerOrNobody; 8]);
    }

    #[test]
    fn a_manager_that_starts_beside_a_foreign_consumer_never_calls_the_queue_healthy() {
        assert_eq!(holders([UNCLAIMED; 3]), [Unknown, Unknown, Foreign]);
    }
}
