//! Watches the database's clock on the leader, and lets deadlines and retention follow its steps.
//!
//! A *step* is a jump of that clock, for example when somebody sets it. The leader reads the clock every second, and compares
//! its progress with the monotonic clock of this machine. If the database's clock has advanced by an hour within 4 s, it has
//! stepped. Differences of up to 5 s are ignored.
//!
//! A new leader has no reading of its own. It compares with the last reading that its predecessor has saved in the database.

use std::{sync::atomic::Ordering, time::Duration};

use symphony_model::{clock::ClockStep, records::Token};
use symphony_store::DatabaseError;
use tokio::time::Instant;

use super::task::LeaderTask;
use crate::WebState;

/// Time between readings.
const READ_EVERY: Duration = Duration::from_secs(1);

/// Time between saved readings. After a restart with an earlier time, work may be this late.
const SAVE_EVERY: Duration = Duration::from_secs(4);

/// Longest time without a leader that counts as having passed. A longer one cannot be told from a step of the clock.
const DOWNTIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// The time of the database, at some moment between two instants of this machine's monotonic clock.
struct Reading {
    term: u64,
    at_ms: i64,
    requested_at: Instant,
    received_at: Instant,
}

/// Watches the clock while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, READ_EVERY, "cannot check the database's clock; trying again");
    let mut saved = None;
    loop {
        let token = task.next().await;
        task.finish(&token, check(&web, &token, &mut saved).await);
    }
}

/// Reads the clock, and compares it with the `saved` reading.
async fn check(web: &WebState, token: &Token, saved: &mut Option<Reading>) -> Result<(), DatabaseError> {
    let requested_at = Instant::now();
    let at_ms = web.database.now_ms().await?;
    let received_at = Instant::now();

    let step = if let Some(earlier) = saved.as_ref().filter(|earlier| earlier.term == token.term) {
        // The least and the most time that can have passed between the two readings.
        let elapsed = requested_at - earlier.received_at..=received_at - earlier.requested_at;
        let step = ClockStep::between(earlier.at_ms, at_ms, elapsed);
        if step.is_none() && earlier.received_at.elapsed() < SAVE_EVERY {
            return Ok(());
        }
        if let Some(step) = step {
            tracing::warn!(seconds = step.size_ms() / 1000, "the database's clock has stepped; work goes on");
        }
        step
    } else {
        step_since_previous_leader(web, at_ms).await?
    };

    let save = web.database.save_clock_reading(token, at_ms, step);
    if step.is_some() {
        web.scheduler.reload_after(save).await?;
        web.clock_steps.fetch_add(1, Ordering::Relaxed);
    } else {
        match save.await {
            // The next leader saves its own readings.
            Ok(()) | Err(DatabaseError::Fenced(_)) => {}
            Err(error) => return Err(error),
        }
    }
    *saved = Some(Reading { term: token.term, at_ms, requested_at, received_at });
    Ok(())
}

async fn step_since_previous_leader(web: &WebState, now_ms: i64) -> Result<Option<ClockStep>, DatabaseError> {
    let earlier_ms = web.database.saved_clock_reading().await?.unwrap_or(now_ms);
    let step = ClockStep::between(earlier_ms, now_ms, Duration::ZERO..=DOWNTIME_MAX);
    if let Some(step) = step.filter(|step| step.size_ms() < 0) {
        tracing::warn!(seconds = step.size_ms() / 1000, "the database's clock is behind its data; work goes on");
    }
    Ok(step)
}
