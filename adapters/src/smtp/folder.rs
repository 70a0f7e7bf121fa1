//! Deletes old mails that were written to files.

use std::{cmp::Reverse, ffi::OsStr, fs, io, path::Path, time::SystemTime};

/// See [`super::Mailer::expire_since`].
pub(super) fn expire(folder: &Path, since: SystemTime, before: SystemTime, files_max: usize) -> io::Result<u64> {
    let mut mails = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if is_ours(&path) {
            mails.push((fs::metadata(&path)?.modified()?, path));
        }
    }
    mails.sort_unstable_by_key(|(modified, _)| Reverse(*modified));
    let mut deleted = 0;
    for (index, (modified, path)) in mails.into_iter().enumerate() {
        if modified >= since && (modified < before || index >= files_max) {
            fs::remove_file(path)?;
            deleted += 1;
        }
    }
    Ok(deleted)
}

/// Returns whether lettre wrote this file. It uses UUIDs as names. The folder may hold other files, too.
fn is_ours(path: &Path) -> bool {
    let is_uuid = |stem: &str| stem.len() == 36 && stem.chars().all(|char| char.is_ascii_hexdigit() || char == '-');
    path.extension() == Some(OsStr::new("eml")) && path.file_stem().and_then(OsStr::to_str).is_some_and(is_uuid)
}

#[cfg(test)]
mod tests {
    use std::{fs::File, time::Duration};

    use super::*;

    #[test]
    fn old_mails_are_deleted_and_other_files_stay() {
        let folder = tempfile::tempdir().unwrap();
        let now = SystemTime::now();
        let write = |name: &str, age: u64| {
            let file = File::create(folder.path().join(name)).unwrap();
            file.set_modified(now - Duration::from_secs(age)).unwrap();
        };
        let mail = |number: u64| format!("5f0e0a52-0000-4000-8000-00000000000{number}.eml");
        for number in 1..=6 {
            write(&mail(number), number * 100);
        }
        write("letter.eml", 9_999);
        write("notes.txt", 9_999);
        let names = || {
            let mut names: Vec<_> = fs::read_dir(folder.path())
                .unwrap()
                .map(|entry| entry.unwrap().file_name().into_string().unwrap())
                .collect();
            names.sort();
            names
        };
        let before = now - Duration::from_secs(450);
        assert_eq!(expire(folder.path(), now - Duration::from_secs(550), before, 100).unwrap(), 1);
        assert!(names().contains(&mail(6)), "it is older than `since`");
        assert_eq!(expire(folder.path(), SystemTime::UNIX_EPOCH, before, 100).unwrap(), 1);
        assert_eq!(names(), [&mail(1), &mail(2), &mail(3), &mail(4), "letter.eml", "notes.txt"]);
        assert_eq!(expire(folder.path(), SystemTime::UNIX_EPOCH, before, 3).unwrap(), 1);
        assert_eq!(names(), [&mail(1), &mail(2), &mail(3), "letter.eml", "notes.txt"]);
    }
}
