//! The storage of a node's state in flash.
//!
//! States are appended to a ring of pages, and a page is erased once in each round. After a loss of power during a
//! write or an erasure, the previous state is read. That is safe, because the node has sent nothing that depends on the
//! new one.
//!
//! If the latest state decays later, the previous one is read too, and a vote may be forgotten. Peers tell a node at
//! its start which vote they got last, so it finds out, unless it reaches none of them before it votes again.
//!
//! `docs/firmware.md` in the repository says how long the flash lasts.

mod sequential_map;

use embedded_storage_async::nor_flash::NorFlash;
use symphony_raft::{
    PersistentState,
    flash::Endurance,
    ring::{Cursor, HEADER_SIZE, WORD_SIZE_MAX},
};

use crate::{
    capacity::{PEERS_MAX, State, VALUE_MAX},
    pages::Buffer,
    ring::{Contents, Ring},
};

/// The erasures of a page, unless the program states them. Few chips are rated for less.
pub(crate) const ERASURES_ASSUMED: u32 = 10_000;

/// The largest record of a state.
pub(crate) const RECORD_SIZE: usize = (HEADER_SIZE + State::SIZE_MAX).next_multiple_of(WORD_SIZE_MAX);

/// Why a state could not be read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(symphony_log), derive(defmt::Format))]
#[non_exhaustive]
pub enum StorageError<E> {
    /// The range is not made of at least two whole pages.
    Range,
    /// A page holds fewer than two states, so repeated power failures could lose the state. Set `page_size` of the
    /// driver's configuration. Pages that already hold a state are not refused.
    PageTooSmall {
        /// The smallest page that would do, in bytes.
        needed: u32,
    },
    /// The flash driver returned an error.
    Flash(E),
    /// The flash holds something else than a state. The board needs a new id: see [`PersistentState`]. Flash that does
    /// not erase to 0xff always gives this error, and needs [`symphony_raft::slots`] in a loop of your own.
    Unreadable,
    /// The flash is too small or worn out: the state was not accepted, or not read back.
    Unwritable,
    /// A later version of the firmware has written the state. Flash that version again, and keep the state.
    Later,
}

/// A ring of pages that holds the latest state.
pub struct Storage<F: NorFlash> {
    ring: Ring<F>,
}

impl<F: NorFlash> Storage<F> {
    /// Uses a range of the flash, in bytes: at least two whole pages.
    ///
    /// # Errors
    /// [`StorageError::Range`].
    pub fn new(flash: F, range: core::ops::Range<u32>) -> Result<Self, StorageError<F::Error>> {
        Self::with_page_size(flash, range, F::ERASE_SIZE as u32)
    }

    /// Does what [`Self::new`] does, with pages of several times the flash's `ERASE_SIZE`. You may join pages in an
    /// update, but never split them again.
    ///
    /// # Errors
    /// [`StorageError::Range`].
    pub fn with_page_size(
        flash: F,
        range: core::ops::Range<u32>,
        page_size: u32,
    ) -> Result<Self, StorageError<F::Error>> {
        Ring::new(flash, range, page_size).map(|ring| Self { ring })
    }

    /// Reads the latest state, also one of an earlier release; none if the flash is erased, as it is in a new board.
    /// It reads the whole range, and writes nothing.
    ///
    /// # Errors
    /// [`StorageError`]: the node must not start.
    pub async fn load(&mut self) -> Result<Option<PersistentState<PEERS_MAX, VALUE_MAX>>, StorageError<F::Error>> {
        let mut buffer = Buffer::new();
        // Releases 0.0 and 0.1 have another format, which `sequential_map` reads. What a torn first save of theirs has
        // left is no foreign data.
        let own_until = sequential_map::end_of_torn_first_save(&mut self.ring.pages, &mut buffer).await?;
        let cursor = match self.ring.scan(&mut buffer.0, own_until, decode).await? {
            Contents { latest: None, cursor } => cursor,
            Contents { latest, cursor } => {
                self.ring.cursor = cursor;
                return Ok(latest);
            }
        };

        // The ring has no record, so look for a state in the earlier format.
        let layout = self.ring.pages.layout;
        if let Some((address, state)) = sequential_map::latest(&mut self.ring.pages, &mut buffer).await? {
            self.ring.cursor = Some(Cursor::after(layout, layout.page_of(address)));
            return Ok(Some(state));
        }

        let cursor = cursor.ok_or(StorageError::Unreadable)?;
        layout.check_room(HEADER_SIZE + State::SIZE_MAX).map_err(|needed| StorageError::PageTooSmall { needed })?;
        self.ring.cursor = Some(cursor);
        Ok(None)
    }

    /// Writes a state, and reads it back to check it. After [`Self::load`] or another save, it reads nothing else.
    ///
    /// # Errors
    /// [`StorageError`]: the flash holds either the previous state or this one. Flash that [`Self::load`] refuses is
    /// not changed.
    pub async fn save(&mut self, state: &PersistentState<PEERS_MAX, VALUE_MAX>) -> Result<(), StorageError<F::Error>> {
        self.append(state, ERASURES_ASSUMED).await.map(drop)
    }

    /// Saves a state. Returns how many states of this size the flash lasts for, if each page can be erased `erasures` times.
    pub(crate) async fn append(&mut self, state: &State, erasures: u32) -> Result<Endurance, StorageError<F::Error>> {
        if !self.ring.cursor.as_ref().is_some_and(Cursor::is_usable) {
            self.load().await?;
        }
        let mut encoded = [0; State::SIZE_MAX];
        self.ring.append(state.encode(&mut encoded).map_err(|_| StorageError::Unwritable)?, erasures).await
    }

    /// Erases the range, with any contents. A board that has run needs a new id afterwards.
    ///
    /// # Errors
    /// [`StorageError::Flash`].
    pub async fn erase(&mut self) -> Result<(), StorageError<F::Error>> {
        self.ring.erase().await
    }
}

/// Decodes the payload of an intact record.
pub(crate) fn decode<E>(bytes: &[u8]) -> Result<State, StorageError<E>> {
    if State::is_of_later_format(bytes) {
        return Err(StorageError::Later);
    }
    State::decode(bytes).or_else(|_| State::decode_format_1(bytes)).map_err(|_| StorageError::Unreadable)
}
