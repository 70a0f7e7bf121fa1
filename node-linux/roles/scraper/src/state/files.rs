//! Writes files so that a crash leaves the old or the new content, never a part.
//!
//! All functions but `append` block, and must run on a thread for blocking work. They use the standard library, because
//! tokio's files write in the background, and their sync does not report a failed write.

use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Write},
    path::Path,
    sync::Arc,
};

use symphony_adapters::{
    file::{self, PART},
    task,
};

use super::spool::BUFFER_SIZE;

/// Replaces a file by [`file::replace`], with a buffer.
pub(crate) fn replace(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    file::replace(path, file::BY_UMASK, |file| {
        let mut writer = BufWriter::with_capacity(BUFFER_SIZE, file);
        write(&mut writer)?;
        writer.flush()
    })
}

/// Works like [`replace`], unless the file has this content already. Returns whether it has written.
///
/// `write` is called once for the comparison, and again if the content differs.
pub(crate) fn update(path: &Path, write: impl Fn(&mut dyn Write) -> io::Result<()>) -> io::Result<bool> {
    if has_content(path, &write) {
        return Ok(false);
    }
    replace(path, write)?;
    Ok(true)
}

/// Returns whether a file has exactly the bytes that `write` produces. Neither content is held in memory as a whole.
fn has_content(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> bool {
    let Ok(file) = File::open(path) else { return false };
    let mut comparer = Comparer(BufReader::new(file));

    let begins_with_content = write(&mut comparer).is_ok();
    begins_with_content && comparer.0.fill_buf().is_ok_and(<[u8]>::is_empty)
}

/// A writer that compares instead of writing. It accepts only the bytes that come next in its file. At the first difference it
/// accepts none, which makes `write_all` fail.
struct Comparer(BufReader<File>);

impl Write for Comparer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let equal = self.0.fill_buf()?.iter().zip(bytes).take_while(|(stored, new)| stored == new).count();
        self.0.consume(equal);
        Ok(equal)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Appends to a file. With `synced`, the data are on the disk when this returns.
///
/// # Errors
/// Errors of the file system. A part may have been written.
pub(crate) async fn append(file: &Arc<File>, content: Vec<u8>, synced: bool) -> io::Result<()> {
    let file = Arc::clone(file);
    task::blocking(move || {
        (&*file).write_all(&content)?;
        if synced { file.sync_data() } else { Ok(()) }
    })
    .await?
}

/// Returns the content of a file; none if there is no such file.
pub(crate) fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// A completely written file.
#[derive(Debug)]
pub(crate) struct FinishedFile {
    pub(crate) name: String,
    pub(crate) size: u64,
}

/// Returns the completely written files in a folder, sorted by name.
pub(crate) fn list(folder: &Path) -> io::Result<Vec<FinishedFile>> {
    let mut files = Vec::new();
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(files),
        Err(error) => return Err(error),
    };

    for entry in entries {
        let entry = entry?;
        if let Ok(name) = entry.file_name().into_string()
            && !name.ends_with(PART)
        {
            let metadata = match entry.metadata() {
                Ok(metadata) => metadata,
                // Another task has removed the file since the folder was read.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(error),
            };
            files.push(FinishedFile { name, size: metadata.len() });
        }
    }

    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}

/// Removes files that a crash left incomplete. No other task may write in the folder.
pub(crate) fn remove_parts(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().ends_with(PART) {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_writes_exactly_if_the_content_differs() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let long = "x".repeat(20_000);
        let mut before = None;
        for content in ["", "", "ab", "ab", "abc", "ab", "ac", &long, &long, ""] {
            let has_written = update(&path, |file| write!(file, "{content}")).unwrap();
            assert_eq!(has_written, before.replace(content) != Some(content));
            assert_eq!(fs::read_to_string(&path).unwrap(), content);
        }
    }
}
