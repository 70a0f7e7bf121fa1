//! A service's folder: files that are written once, for their owner and at most one group.

use std::{
    fmt,
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, fchown},
    path::{Path, PathBuf},
};

use symphony_adapters::file;
use zeroize::Zeroizing;

use super::{InitError, io_error};

/// A folder, and the files that this run has written or kept in it.
pub(super) struct Folder {
    name: String,
    path: PathBuf,
    group: Option<u32>,
    written: Vec<String>,
    kept: usize,
}

impl Folder {
    /// Creates the folder, or uses an existing one, such as the root of a volume.
    pub(super) fn open(parent: &Path, name: &str, group: Option<u32>) -> Result<Self, InitError> {
        let path = parent.join(name);
        prepare(&path, group).map_err(io_error(&path))?;
        Ok(Self { name: name.to_owned(), path, group, written: Vec::new(), kept: 0 })
    }

    /// Locks the folder until the result is dropped. Waits if another run holds the lock.
    pub(super) fn lock(&self) -> Result<File, InitError> {
        let lock = || {
            let folder = File::open(&self.path)?;
            folder.lock()?;
            Ok(folder)
        };
        lock().map_err(io_error(&self.path))
    }

    /// Returns whether a file exists.
    pub(super) fn has(&self, name: &str) -> Result<bool, InitError> {
        let path = self.path(name);
        path.try_exists().map_err(io_error(&path))
    }

    /// Returns the path of a file.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Returns the content of a file, without newlines around it.
    pub(super) fn read(&self, name: &str) -> Result<Zeroizing<String>, InitError> {
        let path = self.path(name);
        let text = Zeroizing::new(fs::read_to_string(&path).map_err(io_error(&path))?);
        match text.trim() {
            "" => Err(InitError::Empty(path)),
            text => Ok(Zeroizing::new(text.to_owned())),
        }
    }

    /// Returns the content of a file. A missing file is first written with the result of `make`.
    pub(super) fn read_or_make(
        &mut self,
        name: &str,
        make: impl FnOnce() -> io::Result<String>,
    ) -> Result<Zeroizing<String>, InitError> {
        if !self.has(name)? {
            let content = Zeroizing::new(make().map_err(io_error(&self.path(name)))?);
            self.write(name, content.as_bytes())?;
        }
        self.read(name)
    }

    /// Writes a file unless it exists.
    pub(super) fn write(&mut self, name: &str, content: &[u8]) -> Result<(), InitError> {
        let path = self.path(name);
        if self.has(name)? {
            self.kept += 1;
            return Ok(());
        }
        let write = |file: &mut File| {
            if let Some(group) = self.group {
                fchown(&*file, None, Some(group))?;
                file.set_permissions(fs::Permissions::from_mode(0o440))?;
            }
            file.write_all(content)
        };
        file::replace(&path, 0o400, write).map_err(io_error(&path))?;
        self.note_written(name);
        Ok(())
    }

    /// Records a file that the caller has written.
    pub(super) fn note_written(&mut self, name: &str) {
        self.written.push(name.to_owned());
    }
}

/// Creates a folder and sets its permissions. Without a group, an existing folder keeps its permissions, so a run that
/// omits the group locks no service out.
fn prepare(path: &Path, group: Option<u32>) -> io::Result<()> {
    let is_new = !path.try_exists()?;
    fs::create_dir_all(path)?;
    let mode = match group {
        None if is_new => 0o700,
        None => return Ok(()),
        Some(_) => 0o750,
    };
    let metadata = fs::metadata(path)?;
    if group.is_some_and(|group| group != metadata.gid()) {
        chown(path, None, group)?;
    }
    if metadata.mode() & 0o7777 != mode {
        fs::set_permissions(path, fs::Permissions::from_mode(mode))?;
    }
    Ok(())
}

/// Reports the written and kept files, without their content.
impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.written.as_slice() {
            [] => write!(f, "{}: nothing to write", self.name),
            written => write!(f, "{}: {} written", self.name, written.join(", ")),
        }?;
        if self.kept > 0 { write!(f, ", {} kept", self.kept) } else { Ok(()) }
    }
}
