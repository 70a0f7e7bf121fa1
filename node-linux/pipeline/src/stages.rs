//! The parts of the report on the pipeline that managers and web nodes share.

use std::{fmt::Display, time::Duration};

use symphony_model::pipeline::{Stage, StageName};
use symphony_protocols::http::ClientError;
use symphony_store::Store;
use tokio::time::timeout;

/// Longest wait for one source of the report. All sources are asked at the same time.
pub const SOURCE_TIMEOUT: Duration = Duration::from_secs(2);

/// The remedy if no node leads.
pub const LEADER_ADVICE: &str = "A leader needs a majority of the members, and the database. See the cluster \
                                        page or `symphony status`. Items wait in the queue.";
const DATABASE_ADVICE: &str =
    "Check that the database runs and has disk space, and check `database.url`. Items wait in the queue.";
const UNWRITABLE_ADVICE: &str = "The database answers, but stores nothing. Items wait in the queue.";

/// The stages whose figures are in the database. They include the work of all managers and leaders.
pub struct StoredStages {
    /// The leader at the fence.
    pub leader: Stage,
    /// The stored items.
    pub database: Stage,
    /// The stored files.
    pub files: Stage,
    /// The outbox.
    pub mails: Stage,
}

impl StoredStages {
    /// Reads the figures of these stages from the database.
    pub async fn read(source: &Store) -> Self {
        let [leader, database, files, mails] =
            [StageName::Leader, StageName::Database, StageName::Files, StageName::Mails].map(Stage::new);
        let figures =
            async { tokio::try_join!(source.rates(), source.counts(), source.dead_files(1), source.why_unwritable()) };
        match within(SOURCE_TIMEOUT, Box::pin(figures)).await {
            Ok((rates, counts, (_, dead_files), why_unwritable)) => Self {
                leader: Stage { per_minute: Some(rates.messages), ..leader },
                database: match (Stage { per_minute: Some(rates.items), ..database }, why_unwritable) {
                    (database, Some(reason)) => database.failed(reason, UNWRITABLE_ADVICE),
                    (database, None) => database,
                },
                files: Stage { per_minute: Some(rates.files), dead: Some(dead_files), ..files },
                mails: Stage {
                    per_minute: Some(rates.mails),
                    backlog: Some(counts.mails_waiting),
                    dead: Some(counts.mails_dead),
                    ..mails
                },
            },
            Err(reason) => Self { leader, database: database.failed(reason, DATABASE_ADVICE), files, mails },
        }
    }
}

/// Returns the response of a source, or why there is none within `limit`.
pub async fn within<T, E: Display>(limit: Duration, response: impl Future<Output = Result<T, E>>) -> Result<T, String> {
    match timeout(limit, response).await {
        Ok(response) => response.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no answer within {} s", limit.as_secs())),
    }
}

/// Returns the response of another process, or why there is none within `limit`, in words that follow "does not answer".
pub async fn request_within<T>(
    limit: Duration,
    response: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, String> {
    let reason = |error| match error {
        ClientError::Unavailable(cause) => cause,
        other => other.to_string(),
    };
    within(limit, async { response.await.map_err(reason) }).await
}
