//! The checksum of a backup: a line after the last page of the SQLite file, where SQLite ignores it.
//!
//! The line is `symphony-backup FORMAT sha256 DIGEST`, and the digest covers every byte before it. Backups of earlier
//! releases consist of whole pages. The line is shorter than any page, so a file whose line is damaged or cut short
//! cannot pass for one of them.

use std::{
    fs::File,
    io::{self, BufRead as _, BufReader, Read as _, Seek as _, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
};

use sha2::{Digest as _, Sha256};

/// The length of the line before the digest.
const MARKER_LEN: usize = Format::Complete.marker().len();

/// The digest in hexadecimal, and the end of the line.
const DIGEST_LEN: usize = 65;

const LINE_LEN: usize = MARKER_LEN + DIGEST_LEN;

/// Where SQLite's header has the size of a page (sqlite.org/fileformat2.html, section 1.3.2).
const PAGE_SIZE_OFFSET: u64 = 16;
const PAGE_SIZE_MIN: u64 = 512;
const PAGE_SIZE_MAX: u64 = 65_536;

/// The formats that this version reads and writes.
#[derive(Clone, Copy)]
pub(super) enum Format {
    /// A database as it is used.
    Complete,
    /// A database whose [indexes](super::indexes) are yet to be built.
    WithoutIndexes,
}

impl Format {
    const fn marker(self) -> &'static str {
        match self {
            Self::Complete => "\nsymphony-backup 1 sha256 ",
            Self::WithoutIndexes => "\nsymphony-backup 2 sha256 ",
        }
    }
}

/// What the checksum says about a file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Integrity {
    Intact,
    /// The file has whole pages, and no checksum.
    Absent,
    /// The file is intact, and has a format that this version does not know.
    Later,
    Damaged,
}

/// Appends the checksum, and syncs the file.
pub(super) fn append(path: &Path, format: Format) -> io::Result<()> {
    let mut file = File::options().read(true).append(true).open(path)?;
    file.write_all(format.marker().as_bytes())?;
    let digest = digest(&file, file.metadata()?.len())?;
    file.write_all(digest.as_bytes())?;
    file.sync_all()
}

/// Compares a file with its checksum.
pub(super) fn verify(path: &Path) -> io::Result<Integrity> {
    let file = File::open(path)?;
    let len = file.metadata()?.len();
    if len < PAGE_SIZE_MIN {
        return Ok(Integrity::Damaged);
    }
    if len.is_multiple_of(PAGE_SIZE_MIN) && len.is_multiple_of(page_size(&file)?) {
        return Ok(Integrity::Absent);
    }

    let mut line = [0; LINE_LEN];
    file.read_exact_at(&mut line, len - LINE_LEN as u64)?;
    if !line.ends_with(digest(&file, len - DIGEST_LEN as u64)?.as_bytes()) {
        return Ok(Integrity::Damaged);
    }
    let is_known = [Format::Complete, Format::WithoutIndexes].iter().any(|it| line.starts_with(it.marker().as_bytes()));
    Ok(if is_known { Integrity::Intact } else { Integrity::Later })
}

/// Removes the checksum from a file that is [`Integrity::Intact`].
pub(super) fn remove(path: &Path) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    file.set_len(file.metadata()?.len().saturating_sub(LINE_LEN as u64))
}

fn page_size(file: &File) -> io::Result<u64> {
    let mut bytes = [0; 2];
    file.read_exact_at(&mut bytes, PAGE_SIZE_OFFSET)?;
    Ok(match u16::from_be_bytes(bytes) {
        1 => PAGE_SIZE_MAX,
        size => size.into(),
    })
}

/// Returns the digest of the first `len` bytes, as the line has it.
fn digest(mut file: &File, len: u64) -> io::Result<String> {
    file.rewind()?;
    let mut reader = BufReader::new(file.take(len));
    let mut hash = Sha256::new();
    while !reader.fill_buf()?.is_empty() {
        hash.update(reader.buffer());
        reader.consume(reader.buffer().len());
    }
    Ok(hex::encode(hash.finalize()) + "\n")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::NamedTempFile;

    use super::*;

    /// Returns a file of one page of 1,024 bytes.
    fn page() -> Vec<u8> {
        let mut page = b"SQLite format 3\0\x04\0".to_vec();
        page.resize(1024, 7);
        page
    }

    fn file_with(content: &[u8]) -> NamedTempFile {
        let mut file = NamedTempFile::new().unwrap();
        file.write_all(content).unwrap();
        file
    }

    fn backup() -> Vec<u8> {
        let file = file_with(&page());
        append(file.path(), Format::Complete).unwrap();
        fs::read(file.path()).unwrap()
    }

    fn integrity(content: &[u8]) -> Integrity {
        verify(file_with(content).path()).unwrap()
    }

    #[test]
    fn every_flipped_bit_is_found() {
        let whole = backup();
        assert_eq!(integrity(&whole), Integrity::Intact);
        for bit in 0..whole.len() * 8 {
            let mut changed = whole.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(integrity(&changed), Integrity::Damaged, "bit {bit}");
        }
    }

    #[test]
    fn only_whole_pages_pass_without_a_checksum() {
        let whole = backup();
        for len in 0..whole.len() {
            let expected = if len == page().len() { Integrity::Absent } else { Integrity::Damaged };
            assert_eq!(integrity(&whole[..len]), expected, "{len} bytes");
        }
    }

    #[test]
    fn a_later_format_is_not_called_damaged() {
        let mut later = page();
        later.extend(Format::Complete.marker().replace('1', "3").bytes());
        later.extend(format!("{}\n", hex::encode(Sha256::digest(&later))).bytes());
        assert_eq!(integrity(&later), Integrity::Later);
    }
}
