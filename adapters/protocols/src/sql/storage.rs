//! Remembers that the database's disk has refused a write. A health check writes too little to meet a full disk by itself.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{Database, error::is_storage_failure};

/// Time for which a refusal is recent. Writers that wait try again sooner, and so renew it.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(45);

/// The latest refusal.
#[derive(Default)]
pub(super) struct Storage(watch::Sender<Option<Refusal>>);

struct Refusal {
    text: String,
    ends_at: Instant,
    /// Whether new data was stored since.
    is_resolved: bool,
}

impl Storage {
    /// Remembers an error if the disk has caused it.
    pub(super) fn note_error(&self, error: &sqlx::Error) {
        if let Some(error) = error.as_database_error().filter(|_| is_storage_failure(error)) {
            let refusal = Refusal {
                text: error.message().to_owned(),
                ends_at: Instant::now() + REFUSAL_LIFETIME,
                is_resolved: false,
            };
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

    /// Returns the reason of the latest refusal, however old it is, unless [new data](Self::note_new_data) was stored since.
    pub fn unresolved_storage_failure(&self) -> Option<String> {
        let latest = self.incidents.storage.0.borrow();
        latest.as_ref().filter(|refusal| !refusal.is_resolved).map(|refusal| refusal.text.clone())
    }

    /// Notes a commit that has needed room. Other commits prove nothing, because they also succeed on a full disk.
    pub fn note_new_data(&self) {
        self.incidents.storage.0.send_if_modified(|latest| {
            latest.as_mut().is_some_and(|refusal| !std::mem::replace(&mut refusal.is_resolved, true))
        });
    }

    /// Waits until [`Self::storage_failure`] differs from `known`, and returns it.
    pub async fn storage_change(&self, known: Option<&str>) -> Option<String> {
        let mut refusals = self.incidents.storage.0.subscribe();
        loop {
            let ends_at = refusals.borrow_and_update().as_ref().map(|refusal| refusal.ends_at);
            let failure = self.storage_failure();
            if failure.as_deref() != known {
                return failure;
            }
            tokio::select! {
                _ = refusals.changed() => {}
                () = sleep_until(ends_at.unwrap_or_else(Instant::now)), if failure.is_some() => {}
            }
        }
    }
}
