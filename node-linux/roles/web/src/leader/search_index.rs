//! Builds the search index on the leader. Searches do not wait for it: they scan the items that it lacks.

use std::time::Duration;

use symphony_store::SearchIndexer;

use super::task::LeaderTask;
use crate::WebState;

/// Time between two checks for work.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Time after which a stored item is indexed. Transactions that began earlier have usually ended by then, and an item that
/// changes more often is not worth the work.
const REST: Duration = Duration::from_secs(10);

/// Keeps the index up to date while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, CHECK_EVERY, "cannot build the search index; trying again");
    let mut indexer = SearchIndexer::default();
    loop {
        let token = task.next().await;
        task.finish(&token, Box::pin(indexer.run(&web.database, &token, REST)).await);
    }
}
