//! Stores price lists as a manager would, and waits for the leader to read them.

pub mod supplier;

use sha2::{Digest as _, Sha256};
use symphony_model::lists::ReceivedList;
use symphony_model::{feed::ListState, records::NewFile};
use symphony_store::Store;
use symphony_test_support::until;

use crate::database::Database;

/// Stores a file under the present leader, and returns its SHA-256.
pub async fn upload(database: &Database, path: &str, modified_at_ms: i64, content: impl Into<Vec<u8>>) -> String {
    let content = content.into();
    let sha256 = hex::encode(Sha256::digest(&content));
    let (path, content_type) = (path.to_owned(), "text/csv".to_owned());
    let file = NewFile { path, modified_at_ms, content_type, sha256, content };
    until("a leader that stores the file", async || {
        let leader = database.leader().await.ok()??;
        Store::store_file(database, &leader.token, &file, None).await.ok()
    })
    .await;
    file.sha256
}

/// Returns the latest list with this content, unless the leader has yet to finish with it.
pub async fn settled(database: &Database, sha256: &str) -> Option<ReceivedList> {
    let latest = database.received_lists_of_file(sha256).await.ok()?.into_iter().next();
    latest.filter(|list| !matches!(list.state, ListState::Waiting | ListState::Accepted | ListState::Storing))
}
