//! Files of lines that are read again by their position, so that a run need not hold its items in memory.

use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Write as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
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

/// A new file of lines. It is not synced, and not created until the buffer is full or flushed.
pub(crate) struct Spool {
    path: PathBuf,
    is_temporary: bool,
    file: Option<File>,
    buffer: Vec<u8>,
    size: u64,
}

impl Spool {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, is_temporary: false, file: None, buffer: Vec::new(), size: 0 }
    }

    /// Returns a spool whose file loses its name at once, so that its space is freed however the process ends.
    pub(crate) fn temporary(path: PathBuf) -> Self {
        Self { is_temporary: true, ..Self::new(path) }
    }

    pub(crate) fn has_file(&self) -> bool {
        self.file.is_some()
    }

    pub(crate) fn push(&mut self, line: &[u8]) -> io::Result<Span> {
        if self.buffer.len() >= BUFFER_SIZE {
            self.flush()?;
        }
        self.buffer.extend_from_slice(line);
        self.buffer.push(b'\n');
        let span = Span { offset: self.size, length: line.len() };
        self.size += line.len() as u64 + 1;
        Ok(span)
    }

    /// Returns a line that was pushed.
    pub(crate) fn read(&mut self, span: Span) -> io::Result<Vec<u8>> {
        let start = usize::try_from(span.offset).ok().filter(|_| !self.has_file());
        match start.and_then(|start| self.buffer.get(start..start + span.length)) {
            Some(line) => Ok(line.to_vec()),
            None => span.read(self.flush()?),
        }
    }

    /// Writes the buffered lines, and returns the file for reading.
    pub(crate) fn flush(&mut self) -> io::Result<&File> {
        let file = self.file.take().map_or_else(|| self.create(), Ok)?;
        let file = self.file.insert(file);
        file.write_all(&self.buffer)?;
        self.buffer.clear();
        Ok(file)
    }

    /// Creates the file. One that exists is removed first, because a run that was cancelled may still write to it.
    fn create(&self) -> io::Result<File> {
        remove(&self.path)?;
        let file = File::options().read(true).write(true).create_new(true).open(&self.path)?;
        if self.is_temporary {
            remove(&self.path)?;
        }
        Ok(file)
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
