//! The storage of a node's state in flash.
//!
//! States are appended to a ring of pages, and a page is erased once in each round. After a loss of power during a
//! write, the new state fails its checksum and the previous one is read. That is safe, because the node has sent
//! nothing that depends on the new one.
//!
//! If the latest state decays later, the previous one is read too, and a vote may be forgotten. Peers tell a node at
//! its start which vote they got last, so it finds out, unless it reaches none of them before it votes again.
//!
//! # Wear
//!
//! A node saves its state:
//! - at most twice in a term: when the term rises, and when it votes;
//! - at every start of its own;
//! - when it meets a peer that was restarted;
//! - when the members or the shared value change.
//!
//! A state takes up its own size and 9 bytes, rounded up to words. A page of 1 KiB with words of 4 bytes holds at least
//! [`SAVES_PER_PAGE`]. So a ring of P such pages, each of which can be erased E times, is good for
//! `E × P × SAVES_PER_PAGE` saves:
//!
//! | | RP2040 with W25Q16 | STM32F429 |
//! |---|---|---|
//! | size of the ring, erasures of a page | 16 KiB, 100,000 | 64 KiB, 10,000 |
//! | saves | 9,600,000 | 3,840,000 |
//! | time until the flash is worn out: | | |
//! | one election an hour | 548 years | 219 years |
//! | a peer restarts every second | 111 days | 44 days |
//! | the board fails at every start, and its watchdog restarts it after 8 s or 30 s | 2 years | 4 years |
//! | every save fails after a write, and is repeated after a heartbeat interval of 250 ms | 28 days | 11 days |
//!
//! So a supervisor should wait before it restarts a failed server: with 30 s, the 44 days become four years.
//!
//! The table is for five members without a shared value. With eight members and the longest value, divide by up to six.

use embedded_storage_async::nor_flash::NorFlash;
use sequential_storage::{
    Error,
    cache::{Cache, Uncached},
    map::{MapConfig, MapConfigError, MapStorage},
};
use symphony_raft::PersistentState;

use crate::capacity::{PEERS_MAX, VALUE_MAX};

/// The number of states in a page of 1 KiB with words of 4 bytes, in a cluster of five that shares no value.
pub const SAVES_PER_PAGE: usize = (1024 - 8) / (8 + (1 + PersistentState::<4>::SIZE_MAX).next_multiple_of(4));

const _: () = assert!(SAVES_PER_PAGE == 6, "the table above is computed with 6");

const STATE_SIZE_MAX: usize = PersistentState::<PEERS_MAX, VALUE_MAX>::SIZE_MAX;

/// The only key in the map.
const KEY: u8 = 0;

/// The size of key and state, rounded up to the largest word of any flash.
const BUFFER_SIZE: usize = (1 + STATE_SIZE_MAX).next_multiple_of(32);

/// Why a state could not be read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, defmt::Format)]
#[non_exhaustive]
pub enum StorageError<E> {
    /// The range is not made of at least two whole pages.
    Range,
    /// The flash driver returned an error.
    Flash(E),
    /// The flash holds something else than a state. The board needs a new id: see [`PersistentState`].
    Unreadable,
    /// The flash is too small or worn out: the state was not accepted, or not read back.
    Unwritable,
    /// A later version of the firmware has written the state. Flash that version again, and keep the state.
    Later,
}

/// A ring of pages that holds the latest state.
pub struct Storage<F: NorFlash> {
    map: MapStorage<u8, F, Cache<Uncached, Uncached, Uncached, u8>>,
}

impl<F: NorFlash> Storage<F> {
    /// Uses a range of the flash, in bytes: at least two whole pages.
    ///
    /// # Errors
    /// [`StorageError::Range`].
    pub fn new(flash: F, range: core::ops::Range<u32>) -> Result<Self, StorageError<F::Error>> {
        let config = MapConfig::try_new(range).map_err(|_: MapConfigError| StorageError::Range)?;
        Ok(Self { map: MapStorage::new(flash, config, Cache::new_uncached()) })
    }

    /// Reads the latest state, also one of an earlier release; none if the flash is erased, as it is in a new board.
    ///
    /// # Errors
    /// [`StorageError`]: the node must not start.
    pub async fn load(&mut self) -> Result<Option<PersistentState<PEERS_MAX, VALUE_MAX>>, StorageError<F::Error>> {
        let mut buffer = [0; BUFFER_SIZE];
        let item = self.map.fetch_item::<&[u8]>(&mut buffer, &KEY).await;
        let bytes = item.map_err(|error| convert(error, StorageError::Unreadable))?;
        bytes.map(decode).transpose()
    }

    /// Writes a state, and reads it back to check it.
    ///
    /// # Errors
    /// [`StorageError`]: the flash holds either the previous state or this one.
    pub async fn save(&mut self, state: &PersistentState<PEERS_MAX, VALUE_MAX>) -> Result<(), StorageError<F::Error>> {
        let mut encoded = [0; STATE_SIZE_MAX];
        let encoded: &[u8] = state.encode(&mut encoded).map_err(|_| StorageError::Unwritable)?;
        let mut buffer = [0; BUFFER_SIZE];
        let result = self.map.store_item(&mut buffer, &KEY, &encoded).await;
        result.map_err(|error| convert(error, StorageError::Unwritable))?;
        if self.load().await?.as_ref() == Some(state) { Ok(()) } else { Err(StorageError::Unwritable) }
    }
}

/// Decodes bytes whose checksum the map has checked.
fn decode<E>(bytes: &[u8]) -> Result<PersistentState<PEERS_MAX, VALUE_MAX>, StorageError<E>> {
    if PersistentState::<PEERS_MAX, VALUE_MAX>::is_of_later_format(bytes) {
        return Err(StorageError::Later);
    }
    let state = PersistentState::decode(bytes).or_else(|_| PersistentState::decode_format_1(bytes));
    state.map_err(|_| StorageError::Unreadable)
}

/// Returns the error of the flash driver if there is one, or else `otherwise`.
fn convert<E>(error: Error<E>, otherwise: StorageError<E>) -> StorageError<E> {
    match error {
        Error::Storage { value, .. } => StorageError::Flash(value),
        _ => otherwise,
    }
}
