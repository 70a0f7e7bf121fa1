//! A range of flash pages, with reads and writes in the chip's units.

use core::ops::Range;

use embedded_storage_async::nor_flash::NorFlash;

use crate::storage::StorageError;

/// The largest word of any flash, in bytes.
pub(crate) const WORD_MAX: usize = 32;

const ERASED: u8 = 0xff;

/// The bytes that a search reads at once.
const CHUNK_SIZE: usize = 2 * WORD_MAX;

/// Memory to read into and write from. Some drivers need the alignment for DMA.
#[repr(align(4))]
pub(crate) struct Buffer<const SIZE: usize>(pub(crate) [u8; SIZE]);

impl<const SIZE: usize> Buffer<SIZE> {
    /// Returns a buffer that equals erased flash.
    pub(crate) const fn new() -> Self {
        Self([ERASED; SIZE])
    }
}

/// At least two pages. A page is named by the address of its first byte.
pub(crate) struct Pages<F> {
    flash: F,
    range: Range<u32>,
}

impl<F: NorFlash> Pages<F> {
    /// The size of a page.
    pub(crate) const SIZE: u32 = F::ERASE_SIZE as u32;

    /// The smallest unit that the chip both reads and writes.
    pub(crate) const CHIP_WORD: usize = if F::READ_SIZE > F::WRITE_SIZE { F::READ_SIZE } else { F::WRITE_SIZE };

    /// The unit of all reads, writes and addresses here.
    const WORD: usize = Self::CHIP_WORD.next_multiple_of(4);

    pub(crate) fn new(flash: F, range: Range<u32>) -> Result<Self, StorageError<F::Error>> {
        let has_pages = range.start.is_multiple_of(Self::SIZE) && range.end.is_multiple_of(Self::SIZE);
        let has_words = WORD_MAX.is_multiple_of(Self::WORD) && F::ERASE_SIZE.is_multiple_of(Self::WORD);
        if has_pages && has_words && range.len() >= 2 * F::ERASE_SIZE {
            Ok(Self { flash, range })
        } else {
            Err(StorageError::Range)
        }
    }

    /// Rounds a size up to whole words.
    pub(crate) const fn padded(size: usize) -> u32 {
        size.next_multiple_of(Self::WORD) as u32
    }

    pub(crate) fn all(&self) -> impl DoubleEndedIterator<Item = u32> + use<F> {
        self.range.clone().step_by(F::ERASE_SIZE)
    }

    pub(crate) const fn first(&self) -> u32 {
        self.range.start
    }

    pub(crate) const fn last(&self) -> u32 {
        self.range.end - Self::SIZE
    }

    /// Returns the next page of the ring.
    pub(crate) const fn after(&self, page: u32) -> u32 {
        if page == self.last() { self.first() } else { page + Self::SIZE }
    }

    /// Reads `size` bytes from the start of a word of the chip.
    pub(crate) async fn read<'b, const SIZE: usize>(
        &mut self,
        address: u32,
        size: usize,
        buffer: &'b mut Buffer<SIZE>,
    ) -> Result<&'b [u8], StorageError<F::Error>> {
        let words = buffer.0.get_mut(..size.next_multiple_of(Self::CHIP_WORD)).ok_or(StorageError::Unreadable)?;
        self.flash.read(address, words).await.map_err(StorageError::Flash)?;
        words.get(..size).ok_or(StorageError::Unreadable)
    }

    /// Writes whole words, and checks them by reading.
    pub(crate) async fn write(&mut self, address: u32, words: &[u8]) -> Result<(), StorageError<F::Error>> {
        if !words.is_empty() {
            self.flash.write(address, words).await.map_err(StorageError::Flash)?;
        }
        let mut buffer = Buffer::<CHUNK_SIZE>::new();
        for (chunk, address) in words.chunks(CHUNK_SIZE).zip((address..).step_by(CHUNK_SIZE)) {
            if self.read(address, chunk.len(), &mut buffer).await? != chunk {
                return Err(StorageError::Unwritable);
            }
        }
        Ok(())
    }

    pub(crate) async fn erase(&mut self, page: u32) -> Result<(), StorageError<F::Error>> {
        self.flash.erase(page, page + Self::SIZE).await.map_err(StorageError::Flash)
    }

    /// Returns the address of the first word in `range` that matches.
    pub(crate) async fn find(
        &mut self,
        range: Range<u32>,
        matches: fn(&[u8]) -> bool,
    ) -> Result<Option<u32>, StorageError<F::Error>> {
        let mut buffer = Buffer::<CHUNK_SIZE>::new();
        for address in range.clone().step_by(CHUNK_SIZE) {
            let chunk = self.read(address, CHUNK_SIZE.min((range.end - address) as usize), &mut buffer).await?;
            if let Some(index) = chunk.chunks(Self::WORD).position(matches) {
                return Ok(Some(address + (index * Self::WORD) as u32));
            }
        }
        Ok(None)
    }

    /// Returns the address from which on `range` is erased.
    pub(crate) async fn end_of_data(&mut self, range: Range<u32>) -> Result<u32, StorageError<F::Error>> {
        let mut buffer = Buffer::<CHUNK_SIZE>::new();
        for address in range.clone().step_by(CHUNK_SIZE).rev() {
            let chunk = self.read(address, CHUNK_SIZE.min((range.end - address) as usize), &mut buffer).await?;
            if let Some(index) = chunk.iter().rposition(|byte| *byte != ERASED) {
                return Ok(address + Self::padded(index + 1));
            }
        }
        Ok(range.start)
    }
}
