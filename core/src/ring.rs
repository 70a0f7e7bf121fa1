//! A ring of flash pages that holds the latest of a series of records.
//!
//! This module decides what is read, written and erased. [`crate::flash`] carries that out on blocking flash, and the
//! embassy driver on async flash.
//!
//! The latest record is the intact one with the highest sequence number, on any page. Pages have no markers, and the
//! page of the latest record is never erased. So a loss of power in a write or an erasure leaves only bytes that fail
//! their checksum, and records that are older. No word is written twice between two erasures.
//!
//! The crate sequential-storage is not used, because after a torn erasure it can overlook the state for ever.

mod layout;
mod record;
mod scan;

use core::ops::Range;

pub use self::{
    layout::{Chunk, PageLayout, WORD_SIZE_MAX},
    record::{HEADER_SIZE, Record},
    scan::{Found, Scan},
};
use crate::flash::Endurance;

/// The failed writes in a row after which a page is left.
const FAILED_WRITES_MAX: u8 = 3;

/// The place of the next record. A [`Scan`] finds it.
///
/// Each step of a save leaves the cursor as it must be if the next access to the flash fails, or is dropped.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Cursor {
    layout: PageLayout,
    page: u32,
    /// The erased bytes at the end of that page. A record that does not fit goes to the next one.
    free: u32,
    /// The writes to that page that have failed in a row.
    failures: u8,
    /// The page that must not be erased, because it holds the only copy of the latest data.
    kept: Option<u32>,
    /// The latest number that a record may have.
    sequence: u32,
}

impl Cursor {
    /// Returns the cursor of a ring without records, whose first record must spare `page`.
    #[must_use]
    pub const fn after(layout: PageLayout, page: u32) -> Self {
        Self { layout, page, free: 0, failures: 0, kept: Some(page), sequence: 0 }
    }

    /// Returns whether a save may begin. Each attempt at the very first record needs a new [`Scan`].
    #[must_use]
    pub const fn is_usable(&self) -> bool {
        self.kept.is_some() || self.sequence == 0
    }

    /// Returns the page of the latest data.
    #[must_use]
    pub const fn kept_page(&self) -> Option<u32> {
        self.kept
    }

    /// Step 1 of a save: returns the record for a payload; none if no page could hold it.
    pub fn begin<'a>(&mut self, payload: &'a [u8]) -> Option<Record<'a>> {
        self.sequence = self.sequence.checked_add(1)?;
        Record::new(self.layout, self.sequence, payload)
    }

    /// Step 2: returns a page to erase, if the record needs a new one.
    ///
    /// The page must be erased even if it reads as erased already. A torn erasure can leave cells that do so only for a
    /// while. And flash with ECC refuses a write to a word that a programmer has padded with 0xff.
    pub fn make_room(&mut self, record: &Record<'_>) -> Option<Range<u32>> {
        if self.free >= record.size && self.failures < FAILED_WRITES_MAX {
            return None;
        }

        self.page = self.layout.page_after(self.page);
        if Some(self.page) == self.kept {
            self.page = self.layout.page_after(self.page);
        }
        self.free = 0;
        self.failures = 0;
        Some(self.layout.addresses(self.page))
    }

    /// Step 3, after that erasure: returns the address of the record. The next call returns another one.
    pub const fn reserve(&mut self, record: &Record<'_>) -> u32 {
        if self.free == 0 {
            self.free = self.layout.page_size;
        }
        let address = self.page + self.layout.page_size - self.free;
        self.free -= record.size;
        // The write counts as failed until `commit` says otherwise.
        self.failures += 1;
        address
    }

    /// Step 4, after the record was read back: returns how many such records pages of so many `erasures` last for.
    pub fn commit(&mut self, record: &Record<'_>, erasures: u32) -> Endurance {
        self.kept = Some(self.page);
        self.failures = 0;
        Endurance::from_saves(self.layout.records_in_round(record.size).saturating_mul(erasures))
    }

    /// Returns the cursor of a ring without data, whose first record erases `page`.
    const fn before(layout: PageLayout, page: u32) -> Self {
        Self { kept: None, ..Self::after(layout, layout.page_before(page)) }
    }
}
