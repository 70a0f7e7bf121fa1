//! Cache of pages: validators and content, so that a 304 or an unchanged sitemap can replace the page.
//!
//! All pages are lines of one file, because a file for each takes more time in the kernel than fetching it. Nothing is
//! synced: a page whose line cannot be read is fetched again. All functions but [`Pages::find`] block.

use std::{
    collections::HashMap,
    fs::{self, File},
    io,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use symphony_model::text::fnv;

use super::spool::{self, Span, Spool};
use crate::{
    extract::content::PageContent,
    hash::{Hash128, Place, Values},
    page::Validators,
};

/// Most bytes of pages that are kept from one run to the next. A run may add as many.
const SIZE_MAX: u64 = 256 * 1024 * 1024;

/// The file that names the version of the reader which has filled the cache.
pub(super) const RECORD_FILE: &str = "reader.json";

/// The cache of the version before, until its items are read again.
pub(super) const FORMER_FILE: &str = "former";

/// A cached page.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Remembered {
    pub(crate) validators: Validators,
    /// The time that the sitemap gave, and when the page was fetched, in milliseconds since the Unix epoch.
    pub(crate) modified_at_ms: Option<i64>,
    pub(crate) fetched_at_ms: i64,
    pub(crate) content: PageContent,
    pub(crate) evidence: Evidence,
}

/// What a later version needs to know of a page. Every version must be able to read this.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Evidence {
    /// A hash of the page's bytes.
    pub(super) body: u64,
    pub(super) items: HashMap<Hash128, Values>,
}

impl Evidence {
    pub(crate) fn new(body: &[u8], content: &PageContent) -> Self {
        Self { body: fnv(body), items: content.items.iter().map(|found| (found.id, Values::of(&found.item))).collect() }
    }
}

/// The line of a page that must be fetched in every run.
#[derive(Serialize)]
struct Uncached<'a> {
    evidence: &'a Evidence,
}

/// The cache of a site, during one run.
pub(crate) struct Pages {
    path: PathBuf,
    file: File,
    index: Mutex<Index>,
}

#[derive(Default)]
struct Index {
    /// The latest line of each page.
    lines: HashMap<Place, Span>,
    /// Size of the file.
    size: u64,
}

impl Pages {
    /// Opens the cache for pages that are read as `fingerprint` says, and removes all others in its folder.
    pub(crate) fn open(folder: &Path, fingerprint: Hash128) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let path = folder.join(format!("{fingerprint}.jsonl"));
        for entry in fs::read_dir(folder)? {
            let other = entry?.path();
            if other != path && ![RECORD_FILE, FORMER_FILE].iter().any(|name| other.ends_with(name)) {
                spool::remove(&other)?;
            }
        }
        Self::open_file(path)
    }

    /// Opens one file of pages.
    pub(super) fn open_file(path: PathBuf) -> io::Result<Self> {
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&path)?;
        let mut index = Index { size: file.metadata()?.len(), ..Index::default() };
        spool::scan(&path, |span, line| {
            let place = line.strip_prefix(b"[").and_then(|rest| rest.split(|&byte| byte == b',').next());
            index.lines.extend(place.and_then(|place| Some((serde_json::from_slice::<Place>(place).ok()?, span))));
            Ok(())
        })?;
        Ok(Self { path, file, index: Mutex::new(index) })
    }

    /// Returns the line of a page.
    pub(crate) fn find(&self, place: Place) -> Option<Span> {
        self.lock().lines.get(&place).copied()
    }

    /// Reads a line, if it has all that `T` needs.
    pub(crate) fn recall<T: DeserializeOwned>(&self, place: Place, line: Span) -> Option<T> {
        let (stored, page): (Place, _) = serde_json::from_slice(&line.read(&self.file).ok()?).ok()?;
        (stored == place).then_some(page)
    }

    /// Ignores the line of a page for the rest of this run.
    pub(crate) fn forget(&self, place: Place) {
        self.lock().lines.remove(&place);
    }

    /// Adds a page, unless the cache is full. If no request could tell that it is unchanged, only its evidence is kept.
    pub(crate) fn remember(&self, place: Place, page: &Remembered) -> io::Result<()> {
        if self.lock().size > 2 * SIZE_MAX {
            self.forget(place);
            return Ok(());
        }
        // The newline comes first, so that a torn line spoils no other.
        let mut line = Vec::with_capacity(4096);
        line.push(b'\n');
        if page.validators.is_empty() && page.modified_at_ms.is_none() {
            serde_json::to_writer(&mut line, &(place, Uncached { evidence: &page.evidence }))?;
        } else {
            serde_json::to_writer(&mut line, &(place, page))?;
        }
        let mut index = self.lock();
        let offset = index.size;
        index.size += line.len() as u64;
        index.lines.insert(place, Span { offset: offset + 1, length: line.len() - 1 });
        drop(index);
        self.file.write_all_at(&line, offset)
    }

    /// Rewrites the file at the end of a run if most of it is outdated, or if it is too large. Pages that were not
    /// `known` in this run are removed first, and all of them after a complete run.
    pub(crate) fn tidy(&self, known: impl Fn(Place) -> bool, complete: bool) -> io::Result<()> {
        let Index { lines, size } = std::mem::take(&mut *self.lock());
        let lines = lines.into_iter().map(|(place, span)| (known(place), span));
        let mut lines: Vec<_> = lines.filter(|(known, _)| *known || !complete).collect();
        let wanted: u64 = lines.iter().map(|(_, span)| span.length as u64 + 1).sum();
        if size <= SIZE_MAX && size <= 2 * wanted {
            return Ok(());
        }
        lines.sort_unstable_by_key(|(known, span)| (!known, span.offset));
        let temporary = self.path.with_added_extension("part");
        let mut kept = Spool::create(&temporary)?;
        let mut room = SIZE_MAX;
        for (_, span) in lines {
            let Some(left) = room.checked_sub(span.length as u64 + 1) else { break };
            room = left;
            // A line is missing if the disk was full.
            if let Ok(line) = span.read(&self.file) {
                kept.push(&line)?;
            }
        }
        kept.flush()?;
        fs::rename(temporary, &self.path)
    }

    fn lock(&self) -> MutexGuard<'_, Index> {
        self.index.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(name: &str) -> Place {
        Place::of(&format!("http://h.example/{name}").parse().unwrap())
    }

    fn page(etag: &str) -> Remembered {
        let validators = Validators { etag: Some(etag.to_owned()), last_modified: None };
        Remembered {
            validators,
            modified_at_ms: None,
            fetched_at_ms: 0,
            content: PageContent::default(),
            evidence: Evidence::default(),
        }
    }

    fn recall(pages: &Pages, name: &str) -> Option<Remembered> {
        pages.recall(place(name), pages.find(place(name))?)
    }

    #[test]
    fn a_page_is_recalled_only_as_it_would_be_read_today() {
        let folder = tempfile::tempdir().unwrap();
        let open = |reading: u8| Pages::open(folder.path(), Hash128::of(&reading)).unwrap();
        open(1).remember(place("a"), &page("old")).unwrap();
        open(1).remember(place("a"), &page("new")).unwrap();
        assert_eq!(recall(&open(1), "a"), Some(page("new")));
        assert_eq!(recall(&open(2), "a"), None);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn an_answer_without_validators_replaces_the_cached_one_for_good() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Pages::open(folder.path(), Hash128::of(&1)).unwrap();
        open().remember(place("a"), &page("old")).unwrap();
        open().remember(place("a"), &Remembered { validators: Validators::default(), ..page("") }).unwrap();
        assert_eq!(recall(&open(), "a"), None);
    }

    #[test]
    fn a_torn_page_spoils_no_other() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Pages::open(folder.path(), Hash128::of(&1)).unwrap();
        let pages = open();
        pages.remember(place("a"), &page("1")).unwrap();
        pages.file.set_len(50).unwrap();
        open().remember(place("b"), &page("2")).unwrap();
        assert_eq!((recall(&open(), "a"), recall(&open(), "b")), (None, Some(page("2"))));
    }

    #[test]
    fn unknown_pages_are_removed_only_after_a_complete_run() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Pages::open(folder.path(), Hash128::of(&1)).unwrap();
        for name in ["a", "b", "c"] {
            open().remember(place(name), &page(name)).unwrap();
        }
        open().tidy(|known| known == place("b"), false).unwrap();
        assert_eq!(recall(&open(), "a"), Some(page("a")));
        open().tidy(|known| known == place("b"), true).unwrap();
        assert_eq!((recall(&open(), "a"), recall(&open(), "b")), (None, Some(page("b"))));
    }
}
