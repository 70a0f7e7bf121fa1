//! Remembers that the database's disk has refused a write. No trial can show a full disk, on which small rows still fit.

use std::time::Duration;

use tokio::{sync::watch, time::Instant};

use super::{Database, error::is_storage_failure};

/// Time for which a refusal is recent. Writers that wait try again sooner, and so renew it.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(45);

/// The latest refusal.
#[derive(Default)]
pub(super) struct Storage(watch::Sender<Option<Refusal>>);

struct Refusal {
    text: String,
    ends_at: Instant,
}

impl Storage {
    /// Remembers an error if the disk has caused it.
    pub(super) fn note_error(&self, error: &sqlx::Error) {
        if let Some(error) = error.as_database_error().filter(|_| is_storage_failure(error)) {
            let refusal = Refusal { text: error.message().to_owned(), ends_at: Instant::now() + REFUSAL_LIFETIME };
            self.0.send_replace(Some(refusal));
        }
    }
}

impl Database {
    /// Returns the server's reason if its disk has lately refused a write of this process, such as "No space left on device".
    pub fn storage_failure(&self) -> Option<String> {
        let latest = self.incidents.storage.0.borrow();
        latest.as_ref().filter(|refusal| Instant::now() < refusal.ends_at).map(|refusal| refusal.text.clone())
    }
}
