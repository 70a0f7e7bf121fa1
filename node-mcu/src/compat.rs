//! The names of release 0.0, and the flash of releases 0.0 and 0.1.

#![allow(deprecated, reason = "these items use each other")]

pub(crate) mod map;

use embedded_storage_async::nor_flash::NorFlash;
use symphony_core::Saved;

pub use crate::storage::StorageError as RecordError;
use crate::{board::FEED_INTERVAL_MAX, capacity::PEERS_MAX, storage::Storage};

/// The longest time between two calls of [`crate::Board::on_turn`].
#[deprecated(since = "0.2.0", note = "use `FEED_INTERVAL_MAX`")]
pub const TURN_INTERVAL_MAX: embassy_time::Duration =
    embassy_time::Duration::from_micros(FEED_INTERVAL_MAX.as_micros());

/// A ring of pages that holds the latest state of a [`symphony_core::Endpoint`].
#[deprecated(since = "0.2.0", note = "use `Storage`")]
pub struct Record<F: NorFlash>(Storage<F>);

impl<F: NorFlash> Record<F> {
    /// Uses a range of the flash: see [`Storage::new`].
    pub fn new(flash: F, range: core::ops::Range<u32>) -> Result<Self, RecordError<F::Error>> {
        Storage::new(flash, range).map(Self)
    }

    /// Reads the latest state: see [`Storage::load`]. It is unreadable if it has a change of the members or of the
    /// shared value, because [`Saved`] would lose that.
    pub async fn load(&mut self) -> Result<Option<Saved<PEERS_MAX>>, RecordError<F::Error>> {
        self.0.load().await?.map(|state| Saved::try_from(&state).map_err(|_| RecordError::Unreadable)).transpose()
    }

    /// Writes a state: see [`Storage::save`].
    pub async fn save(&mut self, saved: &Saved<PEERS_MAX>) -> Result<(), RecordError<F::Error>> {
        self.0.save(&saved.clone().into()).await
    }
}
