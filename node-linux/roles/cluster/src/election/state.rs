//! The state of the HTTP routes of the election.

use std::sync::Arc;

use symphony_adapters::driver::{Commander, Status};
use tokio::sync::watch;

use super::directory::AddressBook;

/// The state that the routes of the election share.
#[derive(Clone)]
pub(super) struct Election {
    pub(super) commander: Commander,
    pub(super) status: watch::Receiver<Status>,
    pub(super) book: Arc<AddressBook>,
}
