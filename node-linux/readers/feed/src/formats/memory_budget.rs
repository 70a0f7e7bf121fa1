//! Limits the memory and the work that a file causes.

use std::io::{self, Read, Seek, SeekFrom};

use crate::refusal::Refusal;

/// Most bytes that a file takes in memory: itself, a workbook that is packed in it, and the texts, styles and merged
/// cells of that.
const HELD_SIZE_MAX: u64 = 80 << 20;

/// Most bytes of the rows that are kept between the passes over a list. That is about 120,000 rows of 14 cells.
const KEPT_SIZE_MAX: u64 = 32 << 20;

/// Longest line of a text file, and longest text or tag of any other format, in bytes.
pub(crate) const LINE_SIZE_MAX: usize = 1 << 20;

/// Largest directory of a ZIP file, in bytes. Its entries take ten times as much memory.
const DIRECTORY_SIZE_MAX: u64 = 1 << 20;

/// The memory that reading a file may still use.
///
/// To count temporary data, such as the cells of one sheet, pass a copy. The original budget then stays unchanged.
#[derive(Clone, Copy)]
pub(crate) struct MemoryBudget {
    left: u64,
    /// Largest unpacked list, in bytes.
    pub(crate) size_max: u64,
}

/// A reader that fails beyond a size.
pub(crate) struct LimitedReader<R> {
    inner: R,
    left: u64,
    refusal: Refusal,
}

impl MemoryBudget {
    pub(crate) fn new(file_size: usize, size_max: u64) -> Self {
        Self { left: HELD_SIZE_MAX.min(size_max).saturating_sub(file_size as u64), size_max }
    }

    /// Subtracts bytes from the budget. Refuses the file if too few are left.
    pub(crate) fn take(&mut self, size: usize) -> Result<(), Refusal> {
        self.left = self.left.checked_sub(size as u64).ok_or_else(|| self.full())?;
        Ok(())
    }

    /// Adds a value to a list, and counts it.
    pub(crate) fn push<T>(&mut self, list: &mut Vec<T>, value: T) -> Result<(), Refusal> {
        self.take(size_of::<T>())?;
        list.push(value);
        Ok(())
    }

    /// Counts an entry of a map with these names, and the map's overhead.
    pub(crate) fn take_entry(&mut self, names: &[&str]) -> Result<(), Refusal> {
        self.take(256 + names.iter().map(|name| name.len()).sum::<usize>())
    }

    /// Returns all bytes of a reader, and counts them.
    pub(crate) fn hold(&mut self, reader: impl Read) -> Result<Vec<u8>, Refusal> {
        let mut content = Vec::new();
        LimitedReader::new(reader, self.left, self.full()).read_to_end(&mut content)?;
        self.take(content.len())?;
        Ok(content)
    }

    /// Returns the bytes that kept rows may take. A large file leaves them fewer, and is never refused for them.
    pub(crate) fn for_kept_rows(self) -> usize {
        usize::try_from(KEPT_SIZE_MAX.min(self.left / 2)).unwrap_or_default()
    }

    /// Returns the refusal of a list that is too large when it is unpacked.
    pub(crate) fn too_large(self) -> Refusal {
        let limit = self.size_max >> 20;
        Refusal(format!("unpacked, the list is larger than the limit of {limit} MiB: split it into several feeds"))
    }

    fn full(self) -> Refusal {
        let limit = HELD_SIZE_MAX.min(self.size_max) >> 20;
        Refusal(format!("with its texts and styles, the file needs more than the limit of {limit} MiB: save it as CSV"))
    }
}

impl<R> LimitedReader<R> {
    pub(crate) fn new(inner: R, size_max: u64, refusal: Refusal) -> Self {
        Self { inner, left: size_max, refusal }
    }

    /// Returns a reader for a trial that reads only the directory of a file.
    pub(crate) fn to_directory(inner: R) -> Self {
        Self::new(inner, DIRECTORY_SIZE_MAX, Refusal("its directory is missing, or larger than 1 MiB".to_owned()))
    }
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.inner.read(buffer)?;
        self.left = self.left.checked_sub(len as u64).ok_or_else(|| self.refusal.clone())?;
        Ok(len)
    }
}

impl<R: Seek> Seek for LimitedReader<R> {
    fn seek(&mut self, place: SeekFrom) -> io::Result<u64> {
        self.inner.seek(place)
    }
}

/// Returns the refusal of a text beyond [`LINE_SIZE_MAX`].
pub(crate) fn long_text() -> Refusal {
    Refusal("the file has a text that is longer than the limit of 1 MiB: shorten it".to_owned())
}

/// Appends to a text, up to [`LINE_SIZE_MAX`].
pub(crate) fn append(text: &mut String, more: &str) -> Result<(), Refusal> {
    if text.len() + more.len() > LINE_SIZE_MAX {
        return Err(long_text());
    }
    text.push_str(more);
    Ok(())
}
