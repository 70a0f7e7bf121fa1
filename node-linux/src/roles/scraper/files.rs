//! Writes files so that a crash leaves the old or the new content, never a part.
//!
//! Uses the standard library on a thread for blocking work. tokio writes in the background, and its sync does not
//! report a failed write.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::Path,
    sync::Arc,
    time::SystemTime,
};

use symphony_adapters::task;

/// Suffix of files that are being written.
const PART: &str = ".part";

/// Replaces a file: writes a temporary file, syncs it, renames it, and syncs the folder.
///
/// # Errors
/// Errors of the file system. The old content stays.
pub(super) async fn replace(path: &Path, content: Vec<u8>) -> io::Result<()> {
    let path = path.to_owned();
    task::blocking(move || {
        let temporary = path.with_added_extension("part");
        if let Err(error) = write_whole(&temporary, &content).and_then(|()| fs::rename(&temporary, &path)) {
            // Free the space on a full disk. Only the first error matters.
            let _ = fs::remove_file(&temporary);
            return Err(error);
        }
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    })
    .await?
}

/// Appends to a file. With `synced`, the data are on the disk when this returns.
///
/// # Errors
/// Errors of the file system. A part may have been written.
pub(super) async fn append(file: &Arc<File>, content: Vec<u8>, synced: bool) -> io::Result<()> {
    let file = Arc::clone(file);
    task::blocking(move || {
        (&*file).write_all(&content)?;
        if synced { file.sync_data() } else { Ok(()) }
    })
    .await?
}

fn write_whole(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(content)?;
    file.sync_all()
}

/// Returns the content of a file; none if there is no such file.
///
/// # Errors
/// Errors of the file system.
pub(super) async fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let path = path.to_owned();
    match task::blocking(move || fs::read(path)).await? {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// A completely written file.
#[derive(Debug)]
pub(super) struct FinishedFile {
    pub(super) name: String,
    pub(super) size: u64,
    pub(super) modified: SystemTime,
}

/// Returns the completely written files in a folder, sorted by name.
///
/// # Errors
/// Errors of the file system.
pub(super) async fn list(folder: &Path) -> io::Result<Vec<FinishedFile>> {
    let folder = folder.to_owned();
    task::blocking(move || finished_files(&folder)).await?
}

fn finished_files(folder: &Path) -> io::Result<Vec<FinishedFile>> {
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
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(error),
            };
            files.push(FinishedFile { name, size: metadata.len(), modified: metadata.modified()? });
        }
    }
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}

/// Removes files that a crash left incomplete. No other task may write in the folder.
///
/// # Errors
/// Errors of the file system.
pub(super) async fn remove_parts(folder: &Path) -> io::Result<()> {
    let folder = folder.to_owned();
    task::blocking(move || {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().ends_with(PART) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    })
    .await?
}
