//! The steps of trying a database as a role would. They create no file and commit nothing.

pub mod postgres;
pub mod sqlite;
mod standby_names;

use std::time::Duration;

use super::obstacle::Obstacle;
use crate::finding::{Finding, sentence};

const UNREACHABLE_REMEDY: &str = "check that the database runs and can be reached. With Docker Compose, \
                                  `docker compose up --wait` starts it, and `docker compose logs postgres` has its \
                                  errors. With a server of your own, check database.url";

/// Longest trial of a database, after the connection.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(30);

/// Limits the time of a trial.
pub async fn in_time(trial: impl Future<Output = Result<(), Obstacle>>) -> Result<(), Obstacle> {
    let late = |_| {
        Obstacle::temporary(format!("the database did not answer within {TRIAL_TIMEOUT:?}"))
            .with_remedy("check its load and its locks, and try again")
    };
    tokio::time::timeout(TRIAL_TIMEOUT, Box::pin(trial)).await.map_err(late)?
}

/// Returns an obstacle as a fault.
pub fn fault(obstacle: Obstacle) -> Finding {
    let remedy = remedy(&obstacle);
    Finding::fault(obstacle.problem, remedy)
}

/// Returns an obstacle as a warning.
pub fn warning(obstacle: Obstacle) -> Finding {
    let remedy = remedy(&obstacle);
    Finding::warning(obstacle.problem, remedy)
}

/// Returns the remedy as a sentence.
fn remedy(obstacle: &Obstacle) -> String {
    sentence(match &obstacle.remedy {
        Some(remedy) => remedy,
        None if obstacle.is_temporary => UNREACHABLE_REMEDY,
        None => "correct database.url, or what it names",
    })
}
