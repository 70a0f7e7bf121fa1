//! A ring of flash pages that holds the latest of a series of records.
//!
//! | bytes | field of a record; numbers are little-endian |
//! |---|---|
//! | 4 | [`MAGIC`] |
//! | 4 | CRC-32 of the following fields |
//! | 2 | format: 1. Every later format keeps this header. |
//! | 2 | length of the payload |
//! | 4 | sequence number |
//! | any | payload, padded with ones to whole words |
//!
//! The latest record is the intact one with the highest sequence number, on any page. Pages have no markers, and the
//! page of the latest record is never erased. So a loss of power in a write or an erasure leaves only bytes that fail
//! their checksum, and records that are older. No word is written twice between two erasures.

use core::ops::Range;

use crc::{CRC_32_ISO_HDLC, Crc};
use embedded_storage_async::nor_flash::NorFlash;

use crate::{
    pages::{Buffer, Pages},
    storage::StorageError,
};

pub(crate) const HEADER_SIZE: usize = 16;

const MAGIC: [u8; 4] = *b"\xdbSy\xb7";
const FORMAT: u16 = 1;
/// The bytes of a record that its checksum does not cover.
const UNCHECKED_SIZE: usize = 8;

/// The failed writes in a row after which a page is left.
const FAILURES_MAX: u8 = 3;

/// The CRC-32 of Ethernet and zlib.
pub(crate) static CHECKSUM: Crc<u32> = Crc::<u32>::new(&CRC_32_ISO_HDLC);

/// A ring whose records have up to `SIZE` bytes with their header. `SIZE` is a multiple of every flash's word.
pub(crate) struct Ring<F, const SIZE: usize> {
    pub(crate) pages: Pages<F>,
    cursor: Option<Cursor>,
}

/// The place of the next record.
#[derive(Clone, Copy)]
struct Cursor {
    page: u32,
    /// The erased bytes at the end of that page. A record that does not fit goes to the next one.
    free: u32,
    /// The writes to that page that have failed in a row.
    failures: u8,
    /// The page that must not be erased, because it holds the only copy of the latest data.
    kept: Option<u32>,
    sequence: u32,
}

impl Cursor {
    /// Returns the place of the first record.
    const fn first(page: u32, free: u32) -> Self {
        Self { page, free, failures: 0, kept: None, sequence: 1 }
    }
}

/// An intact record.
#[derive(Clone, Copy)]
struct Found {
    page: u32,
    address: u32,
    header: Header,
}

#[derive(Clone, Copy)]
struct Header {
    checksum: u32,
    format: u16,
    length: u16,
    sequence: u32,
}

impl<F: NorFlash, const SIZE: usize> Ring<F, SIZE> {
    pub(crate) fn new(flash: F, range: Range<u32>) -> Result<Self, StorageError<F::Error>> {
        Ok(Self { pages: Pages::new(flash, range)?, cursor: None })
    }

    /// Returns whether [`Self::append`] knows where to write.
    pub(crate) const fn is_open(&self) -> bool {
        self.cursor.is_some()
    }

    /// Makes [`Self::append`] fail until the ring is opened again.
    pub(crate) const fn close(&mut self) {
        self.cursor = None;
    }

    /// Reads all pages, and returns the payload of the latest record. If there is one, or if all pages are erased,
    /// the ring is open.
    pub(crate) async fn latest<'b>(
        &mut self,
        buffer: &'b mut Buffer<SIZE>,
    ) -> Result<Option<&'b [u8]>, StorageError<F::Error>> {
        self.close();
        let (mut latest, mut is_erased) = (None, true);
        for page in self.pages.all() {
            let end = self.pages.end_of_data(page..page + Pages::<F>::SIZE).await?;
            is_erased &= end == page;
            self.find_latest(page..end, &mut latest, buffer).await?;
        }
        let Some(Found { page, address, header }) = latest else {
            self.cursor = is_erased.then_some(Cursor::first(self.pages.first(), Pages::<F>::SIZE));
            return Ok(None);
        };
        if header.format != FORMAT {
            return Err(StorageError::Later);
        }
        let (end, page_end) = (address + Pages::<F>::padded(header.size()), page + Pages::<F>::SIZE);
        let free = page_end - self.pages.end_of_data(end..page_end).await?;
        self.read_record(address, page_end, buffer).await?.ok_or(StorageError::Unreadable)?;
        // One number is left out. A torn record may have it, and its weak cells may read as intact at a later start.
        let sequence = header.sequence.saturating_add(2);
        self.cursor = Some(Cursor { page, free, failures: 0, kept: Some(page), sequence });
        Ok(buffer.0.get(HEADER_SIZE..header.size()))
    }

    /// Opens a ring without records, so that the first one spares `page`.
    pub(crate) const fn open_after(&mut self, page: u32) {
        self.cursor = Some(Cursor { kept: Some(page), ..Cursor::first(page, 0) });
    }

    /// Opens a ring without records, if it holds nothing but torn attempts at the first one. Data below the
    /// address `own_until` count as such an attempt.
    ///
    /// Each attempt takes an erased page, because a torn erasure would look like foreign data. When none is left, the
    /// first page is erased, so from then on it may hold anything.
    pub(crate) async fn open_unused(&mut self, own_until: u32) -> Result<(), StorageError<F::Error>> {
        let (first, mut erased, mut is_first_foreign) = (self.pages.first(), None, false);
        for page in self.pages.all() {
            let end = self.pages.end_of_data(page..page + Pages::<F>::SIZE).await?;
            if end == page {
                erased = erased.or(Some(page));
            } else if end > own_until && !self.is_torn_attempt(page, end - page).await? {
                if page != first {
                    return Err(StorageError::Unreadable);
                }
                is_first_foreign = true;
            }
        }
        let (page, free) = match erased {
            Some(_) if is_first_foreign => return Err(StorageError::Unreadable),
            Some(page) => (page, Pages::<F>::SIZE),
            None => (self.pages.last(), 0),
        };
        self.cursor = Some(Cursor::first(page, free));
        Ok(())
    }

    /// Writes a record to an open ring, and reads it back. The next call after a failure writes to another place.
    pub(crate) async fn append(&mut self, payload: &[u8]) -> Result<(), StorageError<F::Error>> {
        let mut cursor = self.cursor.ok_or(StorageError::Unwritable)?;
        let mut buffer = Buffer::<SIZE>::new();
        let size = Pages::<F>::padded(HEADER_SIZE + payload.len());
        let record = buffer.0.get_mut(..size as usize).filter(|_| size <= Pages::<F>::SIZE);
        let record = record.and_then(|record| encode(record, cursor.sequence, payload));
        let record = record.ok_or(StorageError::Unwritable)?;
        cursor.sequence = cursor.sequence.checked_add(1).ok_or(StorageError::Unwritable)?;
        if cursor.free < size || cursor.failures >= FAILURES_MAX {
            let next = self.pages.after(cursor.page);
            let page = if Some(next) == cursor.kept { self.pages.after(next) } else { next };
            self.expect_failure(Cursor { page, free: 0, ..cursor });
            // Also if it reads as erased: a torn erasure can leave cells that do so only for a while.
            self.pages.erase(page).await?;
            cursor = Cursor { page, free: Pages::<F>::SIZE, failures: 0, ..cursor };
        }
        let address = cursor.page + Pages::<F>::SIZE - cursor.free;
        cursor.free -= size;
        self.expect_failure(Cursor { failures: cursor.failures + 1, ..cursor });
        write_record(&mut self.pages, address, record).await?;
        self.cursor = Some(Cursor { kept: Some(cursor.page), failures: 0, ..cursor });
        Ok(())
    }

    /// Erases all pages, that of the latest data last, and closes the ring.
    pub(crate) async fn erase(&mut self) -> Result<(), StorageError<F::Error>> {
        let mut page = self.cursor.take().and_then(|cursor| cursor.kept).unwrap_or(self.pages.last());
        for _ in self.pages.all() {
            page = self.pages.after(page);
            self.pages.erase(page).await?;
            // Many drivers block, and the watchdog must be fed.
            embassy_futures::yield_now().await;
        }
        Ok(())
    }

    /// Sets the cursor for the case that the next operation fails or is dropped. A ring without data is closed then,
    /// because [`Self::open_unused`] places each attempt at the first record.
    fn expect_failure(&mut self, cursor: Cursor) {
        self.cursor = cursor.kept.map(|_| cursor);
    }

    /// Replaces `latest` by any later record that begins in `data`, the used part of a page.
    async fn find_latest(
        &mut self,
        data: Range<u32>,
        latest: &mut Option<Found>,
        buffer: &mut Buffer<SIZE>,
    ) -> Result<(), StorageError<F::Error>> {
        let (page, mut address) = (data.start, data.start);
        while address < data.end {
            if let Some(header) = self.read_record(address, page + Pages::<F>::SIZE, buffer).await? {
                if latest.is_none_or(|latest| header.sequence >= latest.header.sequence) {
                    *latest = Some(Found { page, address, header });
                }
                address += Pages::<F>::padded(header.size());
            } else {
                // The length of a damaged record is unknown, so the search goes on at its next word.
                let rest = address + Pages::<F>::padded(1)..data.end;
                address = self.pages.find(rest, |word| word.starts_with(&MAGIC)).await?.unwrap_or(data.end);
            }
        }
        Ok(())
    }

    /// Reads a record into `buffer`, and returns its header if it is intact. Of a later format's record that is longer
    /// than the buffer, only the checksum is verified.
    async fn read_record(
        &mut self,
        address: u32,
        end: u32,
        buffer: &mut Buffer<SIZE>,
    ) -> Result<Option<Header>, StorageError<F::Error>> {
        if end - address < Pages::<F>::padded(HEADER_SIZE) {
            return Ok(None);
        }
        let header = Header::parse(self.pages.read(address, HEADER_SIZE, buffer).await?);
        let Some(header) = header.filter(|header| Pages::<F>::padded(header.size()) <= end - address) else {
            return Ok(None);
        };
        let mut digest = CHECKSUM.digest();
        for offset in (0..header.size()).step_by(SIZE) {
            let part = self.pages.read(address + offset as u32, SIZE.min(header.size() - offset), buffer).await?;
            digest.update(part.get(UNCHECKED_SIZE.saturating_sub(offset)..).unwrap_or_default());
        }
        Ok((digest.finalize() == header.checksum).then_some(header))
    }

    /// Returns whether the first `size` bytes of a page are a part of one record.
    async fn is_torn_attempt(&mut self, page: u32, size: u32) -> Result<bool, StorageError<F::Error>> {
        let mut buffer = Buffer::<SIZE>::new();
        let start = self.pages.read(page, MAGIC.len(), &mut buffer).await?;
        let is_part_of_magic = start.iter().zip(MAGIC).all(|(byte, magic)| byte & magic == magic);
        Ok(if start == MAGIC {
            size <= SIZE as u32
        } else {
            is_part_of_magic && size <= Pages::<F>::padded(HEADER_SIZE)
        })
    }
}

impl Header {
    fn parse(bytes: &[u8]) -> Option<Self> {
        let (checksum, bytes) = bytes.strip_prefix(&MAGIC)?.split_first_chunk()?;
        let (format, bytes) = bytes.split_first_chunk()?;
        let (length, sequence) = bytes.split_first_chunk()?;
        Some(Self {
            checksum: u32::from_le_bytes(*checksum),
            format: u16::from_le_bytes(*format),
            length: u16::from_le_bytes(*length),
            sequence: u32::from_le_bytes(*sequence.first_chunk()?),
        })
    }

    /// Returns the size of the record without its padding.
    const fn size(self) -> usize {
        HEADER_SIZE + self.length as usize
    }
}

/// Encodes a record into erased bytes.
fn encode<'a>(record: &'a mut [u8], sequence: u32, payload: &[u8]) -> Option<&'a [u8]> {
    let length = u16::try_from(payload.len()).ok()?;
    let checked: [&[u8]; 4] = [&FORMAT.to_le_bytes(), &length.to_le_bytes(), &sequence.to_le_bytes(), payload];
    let mut digest = CHECKSUM.digest();
    checked.iter().for_each(|field| digest.update(field));
    let checksum = digest.finalize().to_le_bytes();
    for (place, byte) in record.iter_mut().zip(MAGIC.iter().chain(&checksum).chain(checked.into_iter().flatten())) {
        *place = *byte;
    }
    Some(record)
}

/// Writes the header before the rest, so that a torn record can be told from foreign data.
async fn write_record<F: NorFlash>(
    pages: &mut Pages<F>,
    address: u32,
    record: &[u8],
) -> Result<(), StorageError<F::Error>> {
    let header_size = Pages::<F>::padded(HEADER_SIZE);
    let (header, rest) = record.split_at_checked(header_size as usize).ok_or(StorageError::Unwritable)?;
    pages.write(address, header).await?;
    pages.write(address + header_size, rest).await
}
