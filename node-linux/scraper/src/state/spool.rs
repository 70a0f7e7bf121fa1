//! Files of lines that are read again by their position, so that a run need not hold its items in memory.

use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
};

/// Size of the buffers for reading and writing, in bytes.
pub(crate) const BUFFER_SIZE: usize = 64 * 1024;

/// The position of a line in a file, without its newline.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub(crate) offset: u64,
    pub(crate) length: usize,
}

impl Span {
    pub(crate) fn read(self, file: &File) -> io::Result<Vec<u8>> {
        let mut line = vec![0; self.length];
        file.read_exact_at(&mut line, self.offset)?;
        Ok(line)
    }
}

/// A new file of lines. It is not synced.
pub(crate) struct Spool {
    writer: BufWriter<File>,
    size: u64,
}

impl Spool {
    /// Creates the file. One that exists is removed first, because a run that was cancelled may still write to it.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        remove(path)?;
        let file = File::options().read(true).write(true).create_new(true).open(path)?;
        Ok(Self { writer: BufWriter::with_capacity(BUFFER_SIZE, file), size: 0 })
    }

    pub(crate) fn push(&mut self, line: &[u8]) -> io::Result<Span> {
        self.writer.write_all(line)?;
        self.writer.write_all(b"\n")?;
        let span = Span { offset: self.size, length: line.len() };
        self.size += line.len() as u64 + 1;
        Ok(span)
    }

    /// Writes the buffered lines, and returns the file for reading.
    pub(crate) fn flush(&mut self) -> io::Result<&File> {
        self.writer.flush()?;
        Ok(self.writer.get_ref())
    }
}

/// Calls `visit` for each line of a file that is not empty. A missing file has none.
pub(crate) fn scan(path: &Path, visit: impl FnMut(Span, &[u8]) -> io::Result<()>) -> io::Result<()> {
    open(path)?.map_or(Ok(()), |file| scan_file(&file, visit))
}

/// Opens a file for reading, if it exists.
pub(crate) fn open(path: &Path) -> io::Result<Option<File>> {
    match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

/// Works like [`scan`], on a file that was just opened.
pub(crate) fn scan_file(file: &File, mut visit: impl FnMut(Span, &[u8]) -> io::Result<()>) -> io::Result<()> {
    let mut reader = BufReader::with_capacity(BUFFER_SIZE, file);
    let mut line = Vec::new();
    let mut offset = 0;
    while reader.read_until(b'\n', &mut line)? > 0 {
        let text = line.strip_suffix(b"\n").unwrap_or(&line);
        if !text.is_empty() {
            visit(Span { offset, length: text.len() }, text)?;
        }
        offset += line.len() as u64;
        line.clear();
    }
    Ok(())
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
