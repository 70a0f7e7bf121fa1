//! Finds the streams of a compound file, the container of XLS (MS-CFB).
//!
//! Many writers break the format's rules: `JExcelApi` leaves its directory unsorted, and Ruby's `spreadsheet` states sizes
//! that are no whole sectors. The crate `cfb` refuses such files. This reader follows the chains of sectors and trusts no
//! count. A stream ends where its chain breaks, and the reader of its records then misses their end.

use std::{
    io::{self, Read},
    iter::successors,
    mem::replace,
};

use bytes::Bytes;

use crate::refusal::Refusal;

// The places of the header's fields (2.2).
const SECTOR_SHIFT: usize = 30;
const FIRST_DIRECTORY_SECTOR: usize = 48;
const FIRST_MINI_FAT_SECTOR: usize = 60;
const FIRST_DIFAT_SECTOR: usize = 68;
const HEADER_DIFAT: usize = 76;
const HEADER_SIZE: usize = 512;

// The types of entries (2.6.1).
const STORAGE: u8 = 1;
const STREAM: u8 = 2;

const ENTRY_SIZE: usize = 128;
const MINI_SECTOR_SIZE: usize = 64;

/// Shorter streams are stored in mini sectors.
const MINI_STREAM_CUTOFF: usize = 4096;

/// An open compound file.
pub(super) struct CompoundFile {
    /// The allocation table, which names the successor of each sector.
    fat: Stream,
    directory: Stream,
}

/// Bytes that are spread over the sectors of a file.
pub(super) struct Stream {
    file: Bytes,
    sector_size: usize,
    /// Where each sector starts in the file.
    starts: Vec<usize>,
}

/// Reads a stream in order.
pub(super) struct StreamReader<'a> {
    stream: &'a Stream,
    place: usize,
}

/// An entry of the directory.
struct DirectoryEntry {
    name: String,
    kind: u8,
    siblings: [usize; 2],
    child: usize,
    first_sector: usize,
    size: usize,
}

impl CompoundFile {
    pub(super) fn open(file: Bytes) -> Result<Self, Refusal> {
        let sector_size = match file.get(SECTOR_SHIFT) {
            Some(9) => 512,
            Some(12) => 4096,
            _ => return Err(Refusal::damaged("its header is not valid")),
        };
        let starts = fat_sectors(&file, sector_size).map(|sector| sector_start(sector, sector_size)).collect();
        let first = number_at(&file, FIRST_DIRECTORY_SECTOR);
        let fat = Stream { file, sector_size, starts };

        let compound = Self { directory: follow(&fat, first), fat };
        if compound.entry(1).is_none() {
            return Err(Refusal::damaged("its directory is missing"));
        }
        Ok(compound)
    }

    /// Returns a stream of the top level, up to the end of its last sector.
    pub(super) fn stream(&self, name: &str) -> Option<Stream> {
        let entry = self.find(name)?;
        let root = self.entry(0)?;
        let container = follow(&self.fat, Some(root.first_sector));
        let mini_fat = follow(&self.fat, number_at(&self.fat.file, FIRST_MINI_FAT_SECTOR));
        // Some writers know no mini sectors.
        if entry.size >= MINI_STREAM_CUTOFF || container.starts.is_empty() || mini_fat.starts.is_empty() {
            return Some(follow(&self.fat, Some(entry.first_sector)));
        }

        let count = container.len() / MINI_SECTOR_SIZE;
        let starts = chain(Some(entry.first_sector), count, |sector| mini_fat.number(sector))
            .take(MINI_STREAM_CUTOFF / MINI_SECTOR_SIZE)
            .map_while(|sector| container.place_in_file(sector * MINI_SECTOR_SIZE))
            .collect();
        Some(Stream { file: container.file, sector_size: MINI_SECTOR_SIZE, starts })
    }

    fn find(&self, name: &str) -> Option<DirectoryEntry> {
        let is_wanted = |entry: &DirectoryEntry| entry.kind == STREAM && entry.name.eq_ignore_ascii_case(name);
        let mut visited = vec![false; self.directory.len() / ENTRY_SIZE];
        let mut pending = vec![self.entry(0)?.child];
        while let Some(id) = pending.pop() {
            match is_first_visit(&mut visited, id).then(|| self.entry(id)).flatten() {
                Some(entry) if is_wanted(&entry) => return Some(entry),
                Some(entry) => pending.extend(entry.siblings),
                None => {}
            }
        }

        // The tree may lack an entry. But a stream within a storage belongs to an embedded document.
        let entries = || (1..).map_while(|id| self.entry(id));
        entries().find(is_wanted).filter(|_| entries().all(|entry| entry.kind != STORAGE))
    }

    fn entry(&self, id: usize) -> Option<DirectoryEntry> {
        let bytes: &[u8; ENTRY_SIZE] = self.directory.rest_of_sector(id.checked_mul(ENTRY_SIZE)?)?.first_chunk()?;
        let units = bytes.as_chunks().0.iter().take(32).map(|unit| u16::from_le_bytes(*unit));
        Some(DirectoryEntry {
            name: char::decode_utf16(units.take_while(|unit| *unit != 0)).flatten().collect(),
            kind: bytes[66],
            siblings: [number_at(bytes, 68)?, number_at(bytes, 72)?],
            child: number_at(bytes, 76)?,
            first_sector: number_at(bytes, 116)?,
            size: number_at(bytes, 120)?,
        })
    }
}

impl Stream {
    /// Returns a file without a container as a stream.
    pub(super) fn from_whole_file(file: Bytes) -> Self {
        Self { sector_size: file.len().max(1), starts: vec![0], file }
    }

    pub(super) fn reader_from(&self, place: usize) -> StreamReader<'_> {
        StreamReader { stream: self, place }
    }

    fn len(&self) -> usize {
        self.starts.len() * self.sector_size
    }

    fn place_in_file(&self, place: usize) -> Option<usize> {
        self.starts.get(place / self.sector_size)?.checked_add(place % self.sector_size)
    }

    /// Returns the bytes from a place to the end of its sector. The last sector of a file may be short.
    fn rest_of_sector(&self, place: usize) -> Option<&[u8]> {
        let rest = self.file.get(self.place_in_file(place)?..)?;
        Some(rest.get(..self.sector_size - place % self.sector_size).unwrap_or(rest))
    }

    /// Returns an entry of a stream that is an allocation table.
    fn number(&self, index: usize) -> Option<usize> {
        number_at(self.rest_of_sector(index.checked_mul(4)?)?, 0)
    }
}

impl StreamReader<'_> {
    /// Returns the next bytes, and stays before them.
    pub(super) fn peek<const N: usize>(&self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.stream.reader_from(self.place).read_exact(&mut bytes)?;
        Ok(bytes)
    }
}

impl Read for StreamReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(mut rest) = self.stream.rest_of_sector(self.place).filter(|rest| !rest.is_empty()) else {
            return Err(Refusal::damaged("it ends too early").into());
        };
        let len = rest.read(buffer)?;
        self.place += len;
        Ok(len)
    }
}

/// Returns the sectors of the allocation table. The header lists the first ones, and a chain of sectors the rest (2.5).
fn fat_sectors(file: &[u8], sector_size: usize) -> impl Iterator<Item = usize> {
    let count = file.len() / sector_size;
    let link = move |sector| sector_start(sector, sector_size).saturating_add(sector_size - 4);
    let further = chain(number_at(file, FIRST_DIFAT_SECTOR), count, move |sector| number_at(file, link(sector)))
        .flat_map(move |sector| (sector_start(sector, sector_size)..link(sector)).step_by(4));
    let places = (HEADER_DIFAT..HEADER_SIZE).step_by(4).chain(further);
    places.map_while(|place| number_at(file, place)).take(count.div_ceil(sector_size / 4))
}

/// Returns the stream that starts with a sector.
fn follow(fat: &Stream, first: Option<usize>) -> Stream {
    let sector_size = fat.sector_size;
    let sectors = chain(first, fat.file.len() / sector_size, |sector| fat.number(sector));
    let starts = sectors.map(|sector| sector_start(sector, sector_size)).collect();
    Stream { file: fat.file.clone(), sector_size, starts }
}

/// Returns a chain among `count` sectors. It ends before a sector that does not exist, or that comes again.
fn chain(first: Option<usize>, count: usize, next: impl Fn(usize) -> Option<usize>) -> impl Iterator<Item = usize> {
    let mut visited = vec![false; count];
    successors(first, move |sector| next(*sector)).take_while(move |sector| is_first_visit(&mut visited, *sector))
}

fn is_first_visit(visited: &mut [bool], index: usize) -> bool {
    visited.get_mut(index).is_some_and(|is_visited| !replace(is_visited, true))
}

/// Returns where a sector starts. The header comes before sector 0.
fn sector_start(sector: usize, sector_size: usize) -> usize {
    sector.saturating_add(1).saturating_mul(sector_size)
}

fn number_at(bytes: &[u8], place: usize) -> Option<usize> {
    u32::from_le_bytes(*bytes.get(place..)?.first_chunk()?).try_into().ok()
}
