//! Gives restored files to the owner of the data folder, because root often runs `restore` for a service's user.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::{MetadataExt as _, fchown, lchown},
    path::{self, Path, PathBuf},
};

/// The user and the group of a file.
#[derive(Clone, Copy)]
pub(crate) struct Owner {
    user: u32,
    group: u32,
}

impl Owner {
    /// Returns the owner of the first of these paths that exists and does not belong to root.
    pub(crate) fn find(paths: &[&Path]) -> Option<Self> {
        let found = paths.iter().filter_map(|path| path.metadata().ok()).find(|metadata| metadata.uid() != 0)?;
        Some(Self { user: found.uid(), group: found.gid() })
    }

    /// Makes this the owner of a file. Only root may do so; anybody else keeps the file.
    pub(crate) fn take(self, file: &File) {
        let _ = fchown(file, Some(self.user), Some(self.group));
    }
}

/// Folders that this process has created, the outermost first. Those that are still empty are deleted when this is
/// dropped.
#[derive(Default)]
pub(crate) struct NewFolders(Vec<PathBuf>);

impl NewFolders {
    /// Creates a folder and its missing parents. Each gets the owner of its parent.
    pub(crate) fn create(&mut self, folder: &Path) -> io::Result<()> {
        let folder = path::absolute(folder)?;
        let Some(parent) = folder.parent().filter(|_| !folder.exists()) else { return Ok(()) };
        self.create(parent)?;
        fs::create_dir_all(&folder)?;
        if let Some(Owner { user, group }) = Owner::find(&[parent]) {
            let _ = lchown(&folder, Some(user), Some(group));
        }
        self.0.push(folder);
        Ok(())
    }
}

impl Drop for NewFolders {
    fn drop(&mut self) {
        for folder in self.0.iter().rev() {
            let _ = fs::remove_dir(folder);
        }
    }
}
