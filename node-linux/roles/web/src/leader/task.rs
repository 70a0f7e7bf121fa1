//! The timer and the error handling of a task that repeats while this node leads.

use std::time::Duration;

use symphony_model::records::Token;
use symphony_store::{DatabaseError, Store};
use tokio::time::Interval;

use crate::{WebState, leadership::LeadershipHandle, ticks::every};

/// Paces the cycles of one task, and logs its failures.
pub struct LeaderTask {
    leadership: LeadershipHandle,
    database: Store,
    ticks: Interval,
    /// The log line for the first of several failures.
    failure_message: &'static str,
    has_failed: bool,
}

impl LeaderTask {
    /// Returns a task with a cycle in each `interval`. The first of several failures is logged with `failure_message`.
    pub fn new(web: &WebState, interval: Duration, failure_message: &'static str) -> Self {
        let leadership = web.leadership.clone();
        let database = web.database.clone();
        Self { leadership, database, ticks: every(interval), failure_message, has_failed: false }
    }

    /// Waits for the next cycle in which this node leads, and returns its fence token.
    pub async fn next(&mut self) -> Token {
        loop {
            self.ticks.tick().await;
            self.database.rest().await;
            if let Some(token) = self.leadership.current().promoted {
                return token;
            }
        }
    }

    /// Lets the next cycle begin at once.
    pub(crate) fn run_again_now(&mut self) {
        self.ticks.reset_immediately();
    }

    /// Takes the result of a cycle. If another leader holds the fence, the promotion of this node ends.
    pub fn finish(&mut self, token: &Token, result: Result<(), DatabaseError>) {
        let had_failed = std::mem::take(&mut self.has_failed);
        match result {
            Ok(()) => {}
            Err(DatabaseError::Fenced(_)) => self.leadership.fenced(token),
            Err(error) => {
                self.has_failed = true;
                if !had_failed {
                    tracing::warn!(%error, "{}", self.failure_message);
                }
            }
        }
    }
}
