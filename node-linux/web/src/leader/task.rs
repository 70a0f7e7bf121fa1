//! Work that a node does at intervals while it leads.

use std::time::Duration;

use symphony_model::records::Token;
use symphony_store::{DatabaseError, Store};
use tokio::time::Interval;

use crate::{WebState, leadership::LeadershipHandle, ticks::every};

/// The turns of such work.
pub(crate) struct Duty {
    leadership: LeadershipHandle,
    database: Store,
    ticks: Interval,
    /// The log line for the first of several failures.
    complaint: &'static str,
    has_failed: bool,
}

impl Duty {
    pub(crate) fn new(web: &WebState, interval: Duration, complaint: &'static str) -> Self {
        let leadership = web.leadership.clone();
        let database = web.database.clone();
        Self { leadership, database, ticks: every(interval), complaint, has_failed: false }
    }

    /// Waits for the next turn in which this node leads, and returns its token.
    pub(crate) async fn next(&mut self) -> Token {
        loop {
            self.ticks.tick().await;
            self.database.rest().await;
            if let Some(token) = self.leadership.current().promoted {
                return token;
            }
        }
    }

    /// Lets the next turn begin at once.
    pub(crate) fn hurry(&mut self) {
        self.ticks.reset_immediately();
    }

    /// Takes the result of a turn. If another leader holds the fence, the promotion of this node ends.
    pub(crate) fn ended(&mut self, token: &Token, result: Result<(), DatabaseError>) {
        let had_failed = std::mem::take(&mut self.has_failed);
        match result {
            Ok(()) => {}
            Err(DatabaseError::Fenced(_)) => self.leadership.fenced(token),
            Err(error) => {
                self.has_failed = true;
                if !had_failed {
                    tracing::warn!(%error, "{}", self.complaint);
                }
            }
        }
    }
}
