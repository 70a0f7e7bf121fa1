//! Replaces files, so that a crash or a loss of power leaves the old content or the new one, never a part.
//!
//! The new content goes to `NAME.new-RANDOM.part` beside the file, so several processes may replace one file at the
//! same time. A temporary file is locked while it is in use. The next replacement deletes those that a crash has left.
//!
//! All functions block.
//!
//! The crate `tempfile` alone would sync neither the file nor its folder, and would not delete what a crash has left.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, ErrorKind},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use tempfile::NamedTempFile;

/// The mode of a file that only its owner may read and write.
pub const PRIVATE: u32 = 0o600;

/// The mode of a file whose permissions the umask decides.
pub const BY_UMASK: u32 = 0o666;

/// The end of the name of a temporary file.
pub const PART: &str = ".part";

/// Replaces or creates a file with the content from `write`. A symbolic link is replaced itself, not its target.
///
/// The new file is created with `mode`, less the umask. `write` may change its owner and its permissions.
pub fn replace(path: &Path, mode: u32, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    let mut replacement = Replacement::begin(path, mode)?;
    write(replacement.file())?;
    replacement.finish()
}

/// The steps of [`replace`], for asynchronous code. Dropping it deletes the temporary file, and keeps the old content.
#[derive(Debug)]
pub struct Replacement {
    part: NamedTempFile,
    path: PathBuf,
}

impl Replacement {
    /// Creates the temporary file.
    pub fn begin(path: &Path, mode: u32) -> io::Result<Self> {
        let mut prefix = path.file_name().ok_or(ErrorKind::InvalidFilename)?.to_owned();
        prefix.push(".new-");
        remove_abandoned(folder(path), &prefix);

        // Unlike `tempfile_in`, `make_in` keeps the random name out of error messages.
        let create = |part: &Path| File::options().write(true).create_new(true).mode(mode).open(part);
        loop {
            let part = tempfile::Builder::new().prefix(&prefix).suffix(PART).make_in(folder(path), create)?;
            // On a file system without locks, no file counts as abandoned.
            let _ = part.as_file().lock();
            // Until it was locked, another process could take it for abandoned.
            if part.path().try_exists()? {
                return Ok(Self { part, path: path.to_owned() });
            }
        }
    }

    /// Returns the temporary file.
    pub fn file(&mut self) -> &mut File {
        self.part.as_file_mut()
    }

    /// Puts the temporary file in the place of the old one.
    pub fn finish(self) -> io::Result<()> {
        put_in_place(self.part.as_file(), self.part.path(), &self.path)
    }
}

/// Syncs `file`, renames it from `part` to `path`, and syncs the folder.
pub fn put_in_place(file: &File, part: &Path, path: &Path) -> io::Result<()> {
    file.sync_all()?;
    fs::rename(part, path)?;
    sync_folder(path)
}

/// Syncs the folder of a file, so that a new, changed or removed name survives a loss of power.
pub fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(folder(path)).and_then(|folder| folder.sync_all()).or_else(|error| match error.kind() {
        // Some file systems cannot sync a folder, and a user may have the right to write in one but not to open it.
        ErrorKind::InvalidInput | ErrorKind::Unsupported | ErrorKind::PermissionDenied => Ok(()),
        _ => Err(error),
    })
}

/// Returns the folder of a file: `.` for a bare name.
#[must_use]
pub fn folder(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Deletes the temporary files with this prefix that no process has locked.
fn remove_abandoned(folder: &Path, prefix: &OsStr) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name();
        if name.as_encoded_bytes().starts_with(prefix.as_encoded_bytes())
            && name.as_encoded_bytes().ends_with(PART.as_bytes())
            && entry.file_type().is_ok_and(|kind| kind.is_file())
            && let Ok(file) = File::open(entry.path())
            && file.try_lock_shared().is_ok()
        {
            // A file that stays only takes space.
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{io::Write as _, os::unix::fs::MetadataExt as _};

    use super::*;

    fn with_old_file() -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("list");
        fs::write(&path, "old").unwrap();
        (folder, path)
    }

    fn names(folder: &Path) -> Vec<String> {
        let names = folder.read_dir().unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<_> = names.collect();
        names.sort();
        names
    }

    #[test]
    fn the_new_file_has_the_mode_that_was_asked_for() {
        let (_folder, path) = with_old_file();
        let by_umask = path.metadata().unwrap().mode() & 0o777;
        for (mode, expected) in [(PRIVATE, 0o600), (BY_UMASK, by_umask)] {
            replace(&path, mode, |_| Ok(())).unwrap();
            assert_eq!(path.metadata().unwrap().mode() & 0o777, expected);
        }
    }

    #[test]
    fn a_failed_write_leaves_only_the_old_file() {
        let (folder, path) = with_old_file();
        let write = |file: &mut File| file.write_all(b"half").and(Err(ErrorKind::StorageFull.into()));

        assert_eq!(replace(&path, PRIVATE, write).unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(names(folder.path()), ["list"]);
    }

    #[test]
    fn what_a_crash_has_left_is_deleted_and_other_files_stay() {
        let (folder, path) = with_old_file();
        let others = ["list.new-prices", "list.part", "other.new-abcdef.part"];
        for name in others {
            fs::write(folder.path().join(name), "").unwrap();
        }
        Replacement::begin(&path, PRIVATE).unwrap().part.keep().unwrap();

        replace(&path, PRIVATE, |_| Ok(())).unwrap();
        assert_eq!(names(folder.path())[1..], others);
    }

    #[test]
    fn of_two_writers_the_one_that_finishes_last_wins() {
        let (_folder, path) = with_old_file();
        let mut slow = Replacement::begin(&path, PRIVATE).unwrap();
        slow.file().write_all(b"slow").unwrap();

        replace(&path, PRIVATE, |file| file.write_all(b"quick")).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "quick");
        slow.finish().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "slow");
    }
}
