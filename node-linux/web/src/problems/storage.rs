//! Damage of the database, and what the pipeline has given up.

use std::time::Duration;

use symphony_notify::many;
use symphony_store::DatabaseError;
use tokio::time::timeout;

use super::entry::{ProblemEntry, ProblemKind};
use crate::WebState;

const QUEUE_TIMEOUT: Duration = Duration::from_millis(300);

pub(super) fn damage(web: &WebState) -> Option<ProblemEntry> {
    Some(ProblemEntry {
        kind: ProblemKind::Damage,
        title: "Database".to_owned(),
        cause: web.database.damage()?,
        remedy: "Stop Symphony, and restore a backup.".to_owned(),
        page: "/app/problems#damage".to_owned(),
        count: 1,
        detail: None,
    })
}

/// Returns an entry each for the dead mails, letters and files, if there are any.
pub(super) async fn dead(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let stored = web.database.dead_counts().await?;
    let in_queue = async { timeout(QUEUE_TIMEOUT, web.own_queue.as_ref()?.depth()).await.ok()?.ok() };
    let letters = stored.letters + in_queue.await.map_or(0, |depth| depth.dead);

    let entry = |name: &str, count: u64, cause: String| ProblemEntry {
        kind: ProblemKind::Dead,
        title: format!("Dead {name}"),
        cause,
        remedy: "Read the reasons under Problems, and press Retry when they are settled.".to_owned(),
        page: format!("/app/problems#{name}"),
        count,
        detail: None,
    };
    let entries = [
        entry("mails", stored.mails, format!("{} could not be sent.", many(stored.mails, "notice"))),
        entry("letters", letters, format!("{} could not be stored.", many(letters, "message"))),
        entry("files", stored.files, format!("{} could not be fetched or stored.", many(stored.files, "file"))),
    ];
    Ok(entries.into_iter().filter(|entry| entry.count > 0).collect())
}
