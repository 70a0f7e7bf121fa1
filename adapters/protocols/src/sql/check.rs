//! Tries a database as a role would, and leaves nothing behind.

mod postgres;
mod sqlite;

use std::time::Duration;

use super::{connector::Connector, migrations::Plan, obstacle::Obstacle};
use crate::{
    finding::{Finding, sentence},
    tls::Tls,
};

/// Longest trial of a database, after the connection.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(30);

/// Tries the database of `url`. It creates no file and commits nothing.
pub async fn check(url: &str, tls: &Tls) -> Vec<Finding> {
    let mut findings = Vec::new();
    let tried = match Connector::new(url, tls.ca()) {
        Ok(Connector::Sqlite(file)) => in_time(sqlite::check(&file, &mut findings)).await,
        Ok(Connector::Postgres(servers)) => Box::pin(postgres::check(&servers, &mut findings)).await,
        Err(obstacle) => Err(obstacle),
    };
    findings.extend(tried.err().map(fault));
    findings
}

async fn in_time(trial: impl Future<Output = Result<(), Obstacle>>) -> Result<(), Obstacle> {
    let late = |_| {
        Obstacle::temporary(format!("the database did not answer within {TRIAL_TIMEOUT:?}"))
            .with_remedy("check its load and its locks, and try again")
    };
    tokio::time::timeout(TRIAL_TIMEOUT, Box::pin(trial)).await.map_err(late)?
}

/// Describes a schema that a role can use or update.
fn schema(plan: &Plan) -> Finding {
    match plan.missing.len() {
        0 => Finding::works("the schema is up to date"),
        _ if plan.is_new() => Finding::works("the database has no tables yet; the first start will create them"),
        count => Finding::works(format!("the next start will update the schema (migrations: {count})")),
    }
}

fn fault(obstacle: Obstacle) -> Finding {
    let remedy = remedy(&obstacle);
    Finding::fault(obstacle.problem, remedy)
}

fn warning(obstacle: Obstacle) -> Finding {
    let remedy = remedy(&obstacle);
    Finding::warning(obstacle.problem, remedy)
}

/// Returns the remedy as a sentence.
fn remedy(obstacle: &Obstacle) -> String {
    sentence(match &obstacle.remedy {
        Some(remedy) => remedy,
        None if obstacle.is_temporary => "check database.url, and that the database runs and can be reached",
        None => "correct database.url, or what it names",
    })
}
