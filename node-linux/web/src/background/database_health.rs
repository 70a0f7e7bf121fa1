//! Checks the database for the readiness of a web node. A follower must be able to read, and the leader to commit.

use std::time::Duration;

use symphony_protocols::http::{Dependency, Health, health::DependencyStatus};
use symphony_store::Store;
use tokio::time::{Instant, timeout};

use crate::{WebState, ticks::every};

/// The name of the dependency.
pub(crate) const DEPENDENCY: &str = "database";

/// Time between checks of the database.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Time between two pulses in SQLite, where each syncs the disk and holds other writes up.
const SQLITE_PULSE_EVERY: Duration = Duration::from_secs(20);
/// Longest wait for the commit of a pulse. By then, the database can tell whether it waits for a standby.
const PULSE_TIMEOUT: Duration = Duration::from_secs(4);

/// Checks the database, until dropped.
pub(crate) async fn watch(web: WebState, dependency: Dependency) {
    tokio::join!(check_regularly(&web, &dependency), search_for_damage(&web, &dependency));
}

/// Reads the whole database of `serve` once, so that damage shows while there is still a good backup.
async fn search_for_damage(web: &WebState, dependency: &Dependency) {
    if !web.is_standalone {
        return;
    }
    if let Err(error) = web.database.search_for_damage().await {
        tracing::warn!(%error, "cannot check the database for damage");
    }
    if let Some(damage) = web.database.damage() {
        tracing::error!("{damage}");
        dependency.down(damage);
    }
}

async fn check_regularly(web: &WebState, dependency: &Dependency) {
    let mut ticks = every(CHECK_EVERY);
    let mut pulse = Pulse::default();
    loop {
        ticks.tick().await;
        let leadership = web.leadership.current();
        let checked = if leadership.leader == Some(leadership.me) {
            pulse.check(&web.database).await
        } else {
            pulse = Pulse::default();
            web.database.ping().await.map_err(|error| error.to_string())
        };
        match checked {
            Ok(()) => {
                dependency.up();
                web.database.rest().await;
            }
            Err(reason) => dependency.down(reason),
        }
    }
}

/// Returns whether the latest check has succeeded.
pub(crate) fn is_up(health: &Health) -> bool {
    let dependencies = health.report().dependencies;
    dependencies.iter().any(|dependency| dependency.name == DEPENDENCY && dependency.status == DependencyStatus::Up)
}

/// The leader's regular write, which shows a database that stores nothing before an item does.
#[derive(Default)]
struct Pulse {
    committed_at: Option<Instant>,
    /// Whether the latest attempt took too long. Once is no failure, because a large file may have been ahead of it.
    was_late: bool,
}

impl Pulse {
    async fn check(&mut self, database: &Store) -> Result<(), String> {
        require_writable(database).await?;
        let is_recent = |at: Instant| database.is_sqlite() && at.elapsed() < SQLITE_PULSE_EVERY;
        // While nobody tries to write, nothing can fail to be stored.
        if self.committed_at.is_some_and(|at| is_recent(at) || database.is_at_rest()) {
            return Ok(());
        }
        let renewed = timeout(PULSE_TIMEOUT, database.renew_pulse()).await;
        match (std::mem::replace(&mut self.was_late, renewed.is_err()), renewed) {
            (_, Ok(renewed)) => {
                renewed.map_err(|error| error.to_string())?;
                self.committed_at = Some(Instant::now());
                Ok(())
            }
            (false, Err(_)) => require_writable(database).await,
            (true, Err(_)) => Err(format!("a write is not committed within {PULSE_TIMEOUT:?}")),
        }
    }
}

async fn require_writable(database: &Store) -> Result<(), String> {
    database.why_unwritable().await.map_err(|error| error.to_string())?.map_or(Ok(()), Err)
}
