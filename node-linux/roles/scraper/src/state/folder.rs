//! The folder `scraper.state`. All functions block.
//!
//! Each site of the file has a folder that is named after its id, and those from the API have theirs below `.api`:
//! - `pages/`: validators and content of each page, and the version that has read them;
//! - `journal.jsonl`: published items. An item is written here before it is published, and marked when the broker has
//!   confirmed it. After a crash, it is published again with the same message id. Its first line names the format of
//!   the folder;
//! - `items.jsonl`: the last seen values of each item, and `routes.jsonl`: the pages that lead to it;
//! - `backlog.json`: the visits and the waiting links of a shop's runs that a limit has cut;
//! - `untold.json`: gone items that the queue has not confirmed;
//! - `outgoing/`: files that wait for their upload, and `delivered.json`: the last uploaded data. If a run finds the
//!   same items, nothing is uploaded;
//! - `run-start`: the time at which the latest run started, except routine runs;
//! - `mark`: a part of the file names that distinguishes this scraper from others.
//!
//! Beside these folders, `scraper.json` has the id of this scraper and those of renamed sites, and `queue-mark`
//! identifies the queue in RabbitMQ that has confirmed the items.

use std::{
    collections::{BTreeMap, HashSet},
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use symphony_config::Site;
use symphony_model::definition::file_name;

use super::{files, journal};
use crate::{ScrapeError, hash::Hash128};

/// The folder of the sites from the API. No site's own folder has a dot in its name.
pub(crate) const API_SITES: &str = ".api";

/// The folder of a site's reports that wait for their upload.
pub(crate) const OUTGOING: &str = "outgoing";

const IDS_FILE: &str = "scraper.json";

/// Time after which the folder of a site from the API is deleted, if it has had no run here.
const UNUSED_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);

/// The ids by which the leader knows this scraper and its sites.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Ids {
    pub(crate) scraper: Option<String>,
    /// The ids that differ from the names of their sites.
    pub(crate) sites: BTreeMap<String, String>,
}

impl Ids {
    /// Reads the ids. The leader tells those of the sites again, so an unreadable file counts as none.
    pub(crate) fn read(state: &Path) -> Self {
        let content = files::read(&state.join(IDS_FILE)).ok().flatten();
        content.and_then(|content| serde_json::from_slice(&content).ok()).unwrap_or_default()
    }

    pub(crate) fn write(&self, state: &Path) -> io::Result<()> {
        files::replace(&state.join(IDS_FILE), |file| Ok(serde_json::to_writer(file, self)?))
    }

    /// Returns the id of a site of the file.
    pub(crate) fn site_id<'a>(&'a self, site: &'a Site) -> &'a str {
        self.sites.get(&site.name).unwrap_or(&site.name)
    }
}

/// Returns the folder of the site with this id.
pub(crate) fn site_path(state: &Path, id: &str, is_from_file: bool) -> PathBuf {
    let name = file_name(id).unwrap_or_else(|| Hash128::digest(&id).to_string());
    if is_from_file { state.join(name) } else { state.join(API_SITES).join(name) }
}

/// The lock of the state folder.
pub(crate) struct Lock(File);

impl Drop for Lock {
    /// Closing the file is not enough: a child that another thread is just starting has a copy of it.
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

/// Locks the state folder. Two scrapers in one folder would publish each other's items.
pub(crate) fn lock(state: &Path) -> Result<Lock, ScrapeError> {
    let failed = |error| ScrapeError::State { folder: state.to_owned(), error };
    fs::create_dir_all(state).map_err(failed)?;
    let file = File::create(state.join("lock")).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(Lock(file)),
        Err(fs::TryLockError::WouldBlock) => Err(ScrapeError::StateInUse(state.to_owned())),
        Err(fs::TryLockError::Error(error)) => Err(failed(error)),
    }
}

/// Refuses a state folder in which any site, also a removed one, has a later format. Then it deletes the cached pages
/// of sites that are not `in_use`, and the unused folders of sites from the API. Returns the folders that may have
/// reports.
pub(crate) fn tidy(state: &Path, in_use: &HashSet<PathBuf>) -> Result<Vec<PathBuf>, ScrapeError> {
    let failed = |error| ScrapeError::State { folder: state.to_owned(), error };
    let file_folders = below(state).map_err(failed)?;
    let api_folders = below(&state.join(API_SITES)).map_err(failed)?;
    for folder in file_folders.iter().chain(&api_folders) {
        let later = |format| ScrapeError::LaterFormat { folder: folder.clone(), format };
        journal::check_format(folder).map_err(|error| later(error.found))?;
    }

    // The sites from the API may be many thousands, and few of them write reports.
    let (with_reports, others): (Vec<_>, Vec<_>) =
        api_folders.into_iter().partition(|folder| has_waiting_reports(folder));
    let age = |folder: &PathBuf| folder.metadata().ok()?.modified().ok()?.elapsed().ok();
    let pages = file_folders.iter().filter(|folder| !in_use.contains(*folder)).map(|folder| folder.join("pages"));
    for folder in pages.chain(others.into_iter().filter(|folder| age(folder) > Some(UNUSED_AGE_MAX))) {
        match fs::remove_dir_all(folder) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
            _ => {}
        }
    }
    Ok([file_folders, with_reports].concat())
}

fn has_waiting_reports(folder: &Path) -> bool {
    fs::read_dir(folder.join(OUTGOING)).is_ok_and(|mut files| files.next().is_some())
}

/// Returns the folders of sites in a folder.
pub(crate) fn below(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let paths: Vec<_> = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    Ok(paths.into_iter().filter(|path| path.is_dir() && !path.ends_with(API_SITES)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_waiting_reports_of_a_site_from_the_api_outlast_a_long_stop() {
        let state = tempfile::tempdir().unwrap();
        let [waiting, uploaded] = ["waiting", "uploaded"].map(|id| site_path(state.path(), id, false));
        for folder in [&waiting, &uploaded] {
            fs::create_dir_all(folder.join(OUTGOING)).unwrap();
            File::open(folder).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
        fs::write(waiting.join(OUTGOING).join("report.json"), "{}").unwrap();

        assert_eq!(tidy(state.path(), &HashSet::new()).unwrap(), std::slice::from_ref(&waiting));
        assert!(waiting.exists() && !uploaded.exists());
    }

    #[test]
    fn the_folder_is_free_after_a_scraper_even_if_a_child_has_its_file() {
        let state = tempfile::tempdir().unwrap();
        let first = lock(state.path()).unwrap();
        assert!(matches!(lock(state.path()), Err(ScrapeError::StateInUse(_))));
        let _of_child = first.0.try_clone().unwrap();
        drop(first);
        assert!(lock(state.path()).is_ok());
    }
}
