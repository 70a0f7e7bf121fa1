//! Generates and rotates keys.

use std::{
    fmt::Write as _,
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown},
    path::{Path, PathBuf},
};

use zeroize::Zeroizing;

use super::{KeyEntry, KeyFile, KeyFileError, Stage};
use crate::file;

const HEAD: &str = "# Keys of the cluster. Whoever has them can speak for every member.\n";

/// One step of a key rotation. All members must finish a step before any takes the next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RotationStep {
    /// Also receive with a newer key, which is generated or taken from another member's file.
    Add {
        /// The other member's file.
        from: Option<PathBuf>,
    },
    /// Send with the newer key.
    Switch,
    /// Forget the older key.
    Drop,
}

/// Writes a file with one new key, with its folder. It never overwrites one.
pub fn generate(path: &Path) -> Result<(), KeyFileError> {
    let io = KeyFileError::io(path);
    let file = KeyFile { send: new_key(1).map_err(&io)?, receive: None };
    fs::create_dir_all(file::folder(path)).map_err(&io)?;
    write_new(path, &file).map_err(&io)
}

/// Takes one step of a rotation. Replaces the file atomically, and keeps its mode and owner.
///
/// # Errors
/// [`KeyFileError`]: the file is unchanged.
pub fn rotate(path: &Path, step: &RotationStep) -> Result<(), KeyFileError> {
    // Replace the target of a symbolic link, not the link.
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let _lock = lock(&target).map_err(KeyFileError::io(path))?;

    let KeyFile { send, receive } = KeyFile::read(&target)?;
    let file = match (step, receive) {
        (RotationStep::Add { from }, None) => {
            let newer = match from {
                Some(other) => newer_of(other, &send)?,
                None => new_key(send.id.wrapping_add(1)).map_err(KeyFileError::io(path))?,
            };
            KeyFile { send, receive: Some(newer) }
        }
        (RotationStep::Switch, Some(receive)) if receive.is_newer_than(&send) => {
            KeyFile { send: receive, receive: Some(send) }
        }
        (RotationStep::Drop, Some(receive)) if send.is_newer_than(&receive) => KeyFile { send, receive: None },
        (_, receive) => {
            let reason = out_of_order(step, KeyFile { send, receive }.stage());
            return Err(KeyFileError::OutOfOrder { path: path.to_owned(), reason });
        }
    };
    replace(&target, &file).map_err(KeyFileError::io(path))
}

/// Keeps other processes from changing the file until the result is dropped. Otherwise, two of them could each add a key
/// with the same id, and one key would be lost.
fn lock(path: &Path) -> io::Result<Option<File>> {
    // `KeyFile::read` explains why a file cannot be opened.
    let Ok(file) = File::open(path) else { return Ok(None) };

    // A file system without locks gives another error.
    let is_taken = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    let is_replaced = file.metadata()?.ino() != fs::metadata(path)?.ino();
    if is_taken || is_replaced {
        return Err(io::Error::other("another change of this file is under way"));
    }
    Ok(Some(file))
}

fn out_of_order(step: &RotationStep, stage: Stage) -> String {
    let so_far = match stage {
        Stage::Settled => "there is one key, and nothing to switch to or to drop",
        Stage::Added => "the newer key is there to receive with, and not yet sent with",
        Stage::Switched => "the newer key is sent with, and the older one still there",
    };
    let wanted = match step {
        RotationStep::Add { .. } => "add",
        RotationStep::Switch => "switch",
        RotationStep::Drop => "drop",
    };
    let next = match stage {
        Stage::Settled => "add",
        Stage::Added => "switch",
        Stage::Switched => "drop",
    };
    format!("{so_far}: the next step is `{next}`, not `{wanted}`")
}

/// Returns the newer key in another member's file, which must also contain our key.
fn newer_of(other: &Path, ours: &KeyEntry) -> Result<KeyEntry, KeyFileError> {
    let KeyFile { send, receive } = KeyFile::read(other)?;
    let keys = [Some(send), receive].map(|key| key.filter(|key| key != ours));
    match keys {
        [Some(newer), None] | [None, Some(newer)] if newer.is_newer_than(ours) => Ok(newer),
        _ => Err(KeyFileError::OutOfOrder {
            path: other.to_owned(),
            reason: format!("it has not both our {ours} and a newer one"),
        }),
    }
}

fn new_key(id: u8) -> io::Result<KeyEntry> {
    let mut secret = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *secret).map_err(io::Error::other)?;
    Ok(KeyEntry { id, secret })
}

/// Replaces a file, and keeps its mode and owner.
fn replace(path: &Path, keys: &KeyFile) -> io::Result<()> {
    let replaced = fs::metadata(path)?;
    file::replace(path, file::PRIVATE, |new| {
        new.write_all(text(keys).as_bytes())?;
        fchown(&*new, Some(replaced.uid()), Some(replaced.gid()))?;
        new.set_permissions(fs::Permissions::from_mode(replaced.mode() & 0o7777))
    })
}

fn write_new(path: &Path, keys: &KeyFile) -> io::Result<()> {
    let mut new = OpenOptions::new().write(true).create_new(true).mode(file::PRIVATE).open(path)?;
    let written = new.write_all(text(keys).as_bytes()).and_then(|()| new.sync_all());
    if let Err(error) = written {
        // An incomplete file would block the next attempt. Only the first error matters.
        let _ = fs::remove_file(path);
        return Err(error);
    }
    file::sync_folder(path)
}

fn text(keys: &KeyFile) -> Zeroizing<String> {
    let mut text = Zeroizing::new(HEAD.to_owned());
    // Allocate once: a reallocation would leave copies of the keys in memory.
    text.reserve(512);
    for (word, entry) in [("send", Some(&keys.send)), ("receive", keys.receive.as_ref())] {
        let Some(entry) = entry else { continue };
        let secret = Zeroizing::new(hex::encode(*entry.secret));
        // Writing to a string does not fail.
        let _ = writeln!(text, "{word} {} {}", entry.id, *secret);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADD: RotationStep = RotationStep::Add { from: None };

    fn generated() -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("deep/cluster.keys");
        generate(&path).unwrap();
        (folder, path)
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o7777
    }

    #[test]
    fn a_new_file_is_its_owners_alone_and_none_is_overwritten() {
        let (_folder, path) = generated();
        assert_eq!(mode(&path), 0o600);
        let before = KeyFile::read(&path).unwrap();
        let refused = generate(&path).unwrap_err().to_string();
        assert!(refused.contains("exists"), "{refused}");
        assert_eq!(KeyFile::read(&path).unwrap(), before);
    }

    #[test]
    fn the_steps_lead_from_one_key_to_the_next_in_one_order() {
        let (_folder, path) = generated();
        let refuse = |step: RotationStep| {
            let before = fs::read(&path).unwrap();
            assert!(matches!(rotate(&path, &step), Err(KeyFileError::OutOfOrder { .. })), "{step:?}");
            assert_eq!(fs::read(&path).unwrap(), before);
        };
        let old = KeyFile::read(&path).unwrap().send;
        refuse(RotationStep::Switch);
        refuse(RotationStep::Drop);
        rotate(&path, &ADD).unwrap();
        let added = KeyFile::read(&path).unwrap();
        let new = added.receive.unwrap();
        assert_eq!((added.send, new.id), (old.clone(), 2));
        refuse(ADD);
        refuse(RotationStep::Drop);
        rotate(&path, &RotationStep::Switch).unwrap();
        assert_eq!(KeyFile::read(&path).unwrap(), KeyFile { send: new.clone(), receive: Some(old) });
        refuse(ADD);
        refuse(RotationStep::Switch);
        rotate(&path, &RotationStep::Drop).unwrap();
        assert_eq!(KeyFile::read(&path).unwrap(), KeyFile { send: new, receive: None });
    }

    #[test]
    fn the_new_key_can_come_from_another_members_file() {
        let (folder, path) = generated();
        let other = folder.path().join("other.keys");
        fs::copy(&path, &other).unwrap();
        let add = RotationStep::Add { from: Some(other.clone()) };
        assert!(rotate(&path, &add).is_err(), "it has no newer key yet");
        rotate(&other, &ADD).unwrap();
        rotate(&path, &add).unwrap();
        assert_eq!(KeyFile::read(&path).unwrap(), KeyFile::read(&other).unwrap());

        let stranger = folder.path().join("stranger.keys");
        generate(&stranger).unwrap();
        assert!(rotate(&stranger, &add).is_err(), "it is of another cluster");
    }

    #[test]
    fn mode_and_link_stay_and_nothing_is_left_behind() {
        let (folder, path) = generated();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o400)).unwrap();
        let link = folder.path().join("link");
        std::os::unix::fs::symlink(&path, &link).unwrap();
        rotate(&link, &ADD).unwrap();
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(mode(&path), 0o400);
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 1);
    }

    #[test]
    fn a_change_is_refused_only_while_another_is_under_way() {
        let (_folder, path) = generated();
        let before = fs::read(&path).unwrap();
        let other = lock(&path).unwrap();

        assert!(matches!(rotate(&path, &ADD), Err(KeyFileError::Io { .. })));
        assert_eq!(fs::read(&path).unwrap(), before);

        // A child process of another test may briefly hold a copy of the descriptor, so closing would not suffice.
        other.unwrap().unlock().unwrap();
        rotate(&path, &ADD).unwrap();
    }

    #[test]
    fn ids_are_counted_around() {
        let (_folder, path) = generated();
        let last = KeyFile { send: KeyEntry { id: 255, ..KeyFile::read(&path).unwrap().send }, receive: None };
        replace(&path, &last).unwrap();
        rotate(&path, &ADD).unwrap();
        assert_eq!(KeyFile::read(&path).unwrap().receive.unwrap().id, 0);
        rotate(&path, &RotationStep::Switch).unwrap();
        rotate(&path, &RotationStep::Drop).unwrap();
        assert_eq!(KeyFile::read(&path).unwrap().send.id, 0);
    }
}
