//! Keeps this node's copy of the time zone and the public URL up to date.

use std::time::Duration;

use symphony_pipeline::preferences::General;

use crate::{WebState, ticks::every};

/// Time between checks for general settings that another node has stored.
const FOLLOW_EVERY: Duration = Duration::from_secs(2);

/// Keeps this node's copy of the general settings, until dropped. So no page waits for them.
pub(crate) async fn run(web: WebState) {
    let mut ticks = every(FOLLOW_EVERY);
    loop {
        ticks.tick().await;
        // A change on this node during the query is the later one.
        let changes = web.general.subscribe();
        if let Ok(stored) = web.database.preference::<General>(General::NAME).await
            && !changes.has_changed().unwrap_or(true)
        {
            web.general.send_replace(stored.unwrap_or_default());
        }
        web.database.rest().await;
    }
}
