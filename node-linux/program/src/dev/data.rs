//! The data folder of `dev`. Only its owner can read it, and `dev` ends if it is deleted.

use std::{
    fs, io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    time::Duration,
};

use super::{DevError, options::OwnServer};

/// Prefixes of the names that `dev` uses in the folder.
const OWN_NAMES: [&str; 9] =
    ["api.token", "cluster.keys", "ftp", "mail", "manager-url", "node-", "queue.db", "scraper", "symphony.db"];
/// The shared database and the queue. If one is deleted, everything written to it is lost.
const DATABASES: [&str; 2] = ["symphony.db", "queue.db"];
/// Time between checks.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// Creates the folder, and makes existing files in it private.
pub(super) fn prepare(folder: &Path) -> Result<(), DevError> {
    let unusable = |source| DevError::Data { folder: folder.to_owned(), source };
    fs::create_dir_all(folder).map_err(unusable)?;
    let mut is_ours_alone = true;
    for entry in fs::read_dir(folder).map_err(unusable)? {
        let entry = entry.map_err(unusable)?;
        let name = entry.file_name();
        let is_ours = OWN_NAMES.iter().any(|own| name.as_encoded_bytes().starts_with(own.as_bytes()));
        if is_ours && !entry.file_type().map_err(unusable)?.is_symlink() {
            close_to_others(&entry.path());
        }
        is_ours_alone &= is_ours;
    }
    // A folder with other things in it, such as a home or /tmp, keeps its rights.
    if is_ours_alone {
        close_to_others(folder);
    }
    Ok(())
}

fn close_to_others(path: &Path) {
    let close = || {
        let mode = fs::metadata(path)?.mode();
        if mode & 0o077 == 0 { Ok(()) } else { fs::set_permissions(path, fs::Permissions::from_mode(mode & 0o700)) }
    };
    if let Err(error) = close() {
        tracing::warn!(path = %path.display(), %error, "others may read what is in here");
    }
}

/// Detects that the folder or a database in it was deleted or replaced.
#[derive(Debug)]
pub(super) struct Watch {
    /// Paths with device and inode.
    watched: Vec<(PathBuf, (u64, u64))>,
}

impl Watch {
    /// Remembers the current folder and databases.
    pub(super) fn start(folder: &Path, servers: &[OwnServer]) -> Result<Self, DevError> {
        let own = DATABASES.into_iter().skip(servers.contains(&OwnServer::Database).into());
        let paths = [folder.to_owned()].into_iter().chain(own.map(|name| folder.join(name)));
        let watched = paths.map(|path| identity(&path).map(|identity| (path, identity))).collect::<io::Result<_>>();
        let watched = watched.map_err(|source| DevError::Data { folder: folder.to_owned(), source })?;
        Ok(Self { watched })
    }

    /// Returns when one of them is gone.
    pub(super) async fn until_lost(&self) {
        while self.check().is_ok() {
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    }

    /// Checks that all of them still exist.
    pub(super) fn check(&self) -> Result<(), DevError> {
        let is_lost = |path: &Path, before| match identity(path) {
            Ok(now) => now != before,
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        };
        match self.watched.iter().find(|(path, before)| is_lost(path, *before)) {
            Some((path, _)) => Err(DevError::DataLost(path.clone())),
            None => Ok(()),
        }
    }
}

fn identity(path: &Path) -> io::Result<(u64, u64)> {
    let metadata = fs::metadata(path)?;
    Ok((metadata.dev(), metadata.ino()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o777
    }

    fn readable(path: &Path) {
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    #[test]
    fn a_folder_of_an_earlier_version_becomes_private() {
        let folder = tempfile::tempdir().unwrap();
        let database = folder.path().join("symphony.db");
        fs::write(&database, "").unwrap();
        readable(&database);
        readable(folder.path());
        prepare(folder.path()).unwrap();
        assert_eq!((mode(folder.path()), mode(&database)), (0o700, 0o700));
    }

    #[test]
    fn a_folder_with_other_things_in_it_keeps_its_rights() {
        let folder = tempfile::tempdir().unwrap();
        let (ours, other) = (folder.path().join("mail"), folder.path().join("letters"));
        for path in [&ours, &other] {
            fs::create_dir(path).unwrap();
            readable(path);
        }
        readable(folder.path());
        prepare(folder.path()).unwrap();
        assert_eq!((mode(folder.path()), mode(&ours), mode(&other)), (0o755, 0o700, 0o755));
    }
}
