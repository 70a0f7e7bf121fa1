//! Lists `ftp.folder` and its subfolders, and notes everything that cannot be fetched.

use std::{
    collections::{BTreeMap, VecDeque},
    time::{Duration, Instant},
};

use symphony_adapters::ftp::{FtpClient, FtpError, RemoteFile, RemoteFolder};

use super::selection::FileSelection;

/// Most folders that one scan lists.
const FOLDERS_MAX: usize = 1000;
/// Number of entries after which a scan lists no further folder.
const SCANNED_MAX: usize = 100_000;
/// Time after which a scan lists no further folder.
const SCAN_TIME: Duration = Duration::from_secs(600);

/// What is on the FTP server.
#[derive(Default)]
pub(super) struct Scan {
    /// Absolute path of `ftp.folder`, with `/` at its end.
    pub(super) root: String,
    /// The files to store.
    pub(super) files: Vec<RemoteFile>,
    /// Files with the name of an upload that is under way.
    pub(super) unfinished: Vec<RemoteFile>,
    /// Reasons why something is not fetched, by absolute path. The path of a folder ends with `/`.
    pub(super) skipped: BTreeMap<String, String>,
    /// Why `ftp.folder` itself cannot be listed, if it cannot.
    pub(super) failure: Option<String>,
}

impl Scan {
    /// Lists a folder, and `depth` levels of subfolders. The upper levels come first.
    ///
    /// # Errors
    /// Errors that end the connection. Others are noted with their folder.
    pub(super) async fn run(
        ftp: &mut FtpClient,
        folder: &str,
        depth: u8,
        selection: &FileSelection,
    ) -> Result<Self, FtpError> {
        let root = as_folder(&ftp.absolute(folder)?);
        let mut scan = Self { root: root.clone(), ..Self::default() };
        let is_wanted = |path: &str| selection.wants_file(path.strip_prefix(&root).unwrap_or(path));
        let mut waiting = VecDeque::from([(root.clone(), 0)]);
        let mut listed = 0;
        let begun = Instant::now();
        while let Some((path, level)) = waiting.pop_front() {
            if listed == FOLDERS_MAX || scan.len() + waiting.len() > SCANNED_MAX || begun.elapsed() > SCAN_TIME {
                let reason = format!(
                    "there are too many folders or files to list them all: the limits are {FOLDERS_MAX} folders, \
                     {SCANNED_MAX} files and {} s. Lower `ftp.depth`, or add folders to `ftp.exclude`",
                    SCAN_TIME.as_secs()
                );
                scan.skipped.insert(root.clone(), reason);
                break;
            }
            listed += 1;
            match ftp.read_folder(&path, &is_wanted).await {
                Ok(folder) => {
                    for subfolder in scan.add(folder, selection) {
                        if level < depth {
                            waiting.push_back((subfolder, level + 1));
                        } else {
                            let reason = "the files of this subfolder are not fetched. Raise `ftp.depth` to fetch \
                                          them, or add the folder to `ftp.exclude`";
                            scan.skipped.insert(subfolder, reason.to_owned());
                        }
                    }
                }
                Err(error) if error.keeps_connection() => scan.add_failure(path, &error),
                Err(error) => return Err(error),
            }
        }
        Ok(scan)
    }

    /// Returns a path below `ftp.folder`.
    pub(super) fn relative<'a>(&self, path: &'a str) -> &'a str {
        path.strip_prefix(&self.root).unwrap_or(path)
    }

    fn len(&self) -> usize {
        self.files.len() + self.unfinished.len() + self.skipped.len()
    }

    /// Adds the content of a folder, and returns its subfolders.
    fn add(&mut self, folder: RemoteFolder, selection: &FileSelection) -> Vec<String> {
        let RemoteFolder { path, files, folders, others, gap, .. } = folder;
        if let Some(gap) = gap {
            let reason = format!(
                "the listing of this folder is incomplete: {gap}. Let the account read all of it; in Pure-FTPd, raise \
                 `LimitRecursion`"
            );
            self.skipped.insert(as_folder(&path), reason);
        }
        for file in files {
            let is_unfinished = selection.is_unfinished(self.relative(&file.path));
            if is_unfinished { &mut self.unfinished } else { &mut self.files }.push(file);
        }
        for (path, reason) in others {
            if !selection.excludes(self.relative(&path)) {
                self.skipped.insert(path, format!("{reason}. Rename or replace it, or add it to `ftp.exclude`"));
            }
        }
        folders.iter().filter(|path| !selection.excludes(self.relative(path))).map(|path| as_folder(path)).collect()
    }

    fn add_failure(&mut self, path: String, error: &FtpError) {
        let is_root = path == self.root;
        let reason = match error {
            FtpError::FolderMissing(_) if is_root => format!(
                "{error}, or the account may not enter it. Correct `ftp.folder`, or wait for the scraper's first \
                 upload, which creates it"
            ),
            FtpError::FolderMissing(_) => "the account may not enter this folder".to_owned(),
            FtpError::TooLarge { size_max, .. } => format!(
                "no file of this folder is fetched, because its listing is larger than the limit of {} MiB. Move old \
                 files out of it. Then set `retention.ftp_foreign`, which deletes files that are stored",
                size_max >> 20
            ),
            _ => format!("the folder cannot be listed: {error}"),
        };
        self.failure = self.failure.take().or_else(|| is_root.then(|| reason.clone()));
        self.skipped.insert(path, reason);
    }
}

fn as_folder(path: &str) -> String {
    format!("{}/", path.trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listing_that_is_too_large_names_its_limit_and_the_setting_that_keeps_it_small() {
        let mut scan = Scan { root: "/".to_owned(), ..Scan::default() };
        scan.add_failure("/".to_owned(), &FtpError::TooLarge { what: "listing".to_owned(), size_max: 8 << 20 });

        let reason = &scan.skipped["/"];
        assert!(reason.contains("8 MiB") && reason.contains("`retention.ftp_foreign`"), "{reason}");
        assert_eq!(scan.failure.as_ref(), Some(reason));
    }
}
