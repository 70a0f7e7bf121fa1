//! Keeps this node's copy of the time zone and the public URL up to date.

use std::time::Duration;

use symphony_notify::preferences::General;

use crate::{WebState, ticks::every};

/// Time between checks for general settings that another node has stored.
const FOLLOW_EVERY: Duration = Duration::from_secs(2);

/// Reads the general settings regularly, until dropped, so that pages need no query for them.
pub(crate) async fn run(web: WebState) {
    let mut ticks = every(FOLLOW_EVERY);
    loop {
        ticks.tick().await;
        // If this node has changed the settings during the query, its copy is newer than the result.
        let changes = web.general.subscribe();
        if let Ok(stored) = web.database.preference::<General>(General::NAME).await
            && !changes.has_changed().unwrap_or(true)
        {
            web.general.send_replace(stored.unwrap_or_default());
        }
        web.database.rest().await;
    }
}
