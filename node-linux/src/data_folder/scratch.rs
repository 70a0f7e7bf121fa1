//! Temporary folders of `backup` and `restore`. Each is locked while it is in use, so that the next process can tell
//! which of them a killed one has left.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use rustix::fs::{FlockOperation, flock};
use tempfile::TempDir;

use super::owner::Owner;

const PREFIX: &str = "symphony.db.part-";

/// A folder that is deleted when this is dropped.
pub(crate) struct Scratch {
    folder: TempDir,
    lock: File,
}

impl Scratch {
    /// Creates a folder in `parent`, and deletes the abandoned ones there.
    pub(crate) fn new(parent: &Path) -> io::Result<Self> {
        remove_abandoned(parent);
        loop {
            let folder = TempDir::with_prefix_in(PREFIX, parent)?;
            // Until it is locked, another process may take it for abandoned.
            let lock = match File::open(folder.path()) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                opened => opened?,
            };
            // NFS cannot lock a folder. Nothing counts as abandoned there.
            let _ = flock(&lock, FlockOperation::LockExclusive);
            if folder.path().try_exists()? {
                return Ok(Self { folder, lock });
            }
        }
    }

    /// Lets the processes of `owner` delete the folder if it is abandoned.
    pub(crate) fn give_to(&self, owner: Owner) {
        owner.take(&self.lock);
    }

    /// Returns the path of the file that is being written.
    pub(crate) fn file(&self) -> PathBuf {
        self.folder.path().join("part")
    }
}

/// Deletes the temporary folders in `parent` that no process uses.
pub(crate) fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes())
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && let Ok(lock) = File::open(entry.path())
            && flock(&lock, FlockOperation::NonBlockingLockExclusive).is_ok()
            && let Err(error) = fs::remove_dir_all(entry.path())
        {
            tracing::warn!(path = %entry.path().display(), %error, "cannot delete what an interrupted command has left");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_is_in_use_stays() {
        let parent = tempfile::tempdir().unwrap();
        let scratch = Scratch::new(parent.path()).unwrap();
        fs::write(scratch.file(), "rows").unwrap();
        remove_abandoned(parent.path());
        assert!(scratch.file().exists());
    }
}
