//! Cache of pages: validators and content, so that a 304 or an unchanged sitemap can replace the page.
//!
//! All pages are lines of one file, because a file for each takes more time in the kernel than fetching it. Nothing is
//! synced: a page whose line cannot be read is fetched again. All functions but [`PageCache::find`] block.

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
    hash::{Hash128, PageId, ValuesHash},
    page::Validators,
};

/// Most bytes of pages that are kept from one run to the next. A run may add as many.
const SIZE_MAX: u64 = 256 * 1024 * 1024;

/// Time for which a line is kept although its page has other bytes. Many pages have a new token in every response.
const REFRESH_AFTER_MS: i64 = 24 * 3600 * 1000;

/// The file that names the version of the reader which has filled the cache.
pub(super) const RECORD_FILE: &str = "reader.json";

/// The cache of the version before, until its items are read again.
pub(super) const FORMER_FILE: &str = "former";

/// A cached page.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct CachedPage {
    pub(crate) validators: Validators,
    /// The `lastmod` that the sitemap gave, in milliseconds since the Unix epoch.
    pub(crate) modified_at_ms: Option<i64>,
    /// When the page was fetched in full, in milliseconds since the Unix epoch.
    pub(crate) fetched_at_ms: i64,
    /// When a 304 has last confirmed the time of the sitemap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) confirmed_at_ms: Option<i64>,
    /// When a user had last asked for a run, as by "Check now", at the time of the full fetch. If a user asks again, the
    /// page expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) wanted_at_ms: Option<i64>,
    pub(crate) content: PageContent,
    pub(crate) evidence: PageDigest,
}

impl CachedPage {
    /// Returns when the page has last answered, as far as that is written down.
    pub(crate) fn answered_at_ms(&self) -> i64 {
        self.confirmed_at_ms.unwrap_or(self.fetched_at_ms)
    }

    /// Returns whether a later response has the same validators and content, and is not listed in a sitemap.
    pub(crate) fn equals_later(mut self, later: &Self) -> bool {
        self.content.set_time(later.fetched_at_ms);
        later.modified_at_ms.is_none()
            && self.validators == later.validators
            && self.wanted_at_ms == later.wanted_at_ms
            && self.content == later.content
    }
}

/// What a later version needs to know of a page. Every later version must be able to read this.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct PageDigest {
    /// The length of the page in the upper half, and its CRC-32 in the lower.
    checksum: Option<u64>,
    /// The FNV hash of the page, which earlier versions have in place of `checksum`.
    #[serde(rename = "body", skip_serializing_if = "Option::is_none")]
    fnv: Option<u64>,
    pub(super) items: HashMap<Hash128, ValuesHash>,
}

impl PageDigest {
    /// Returns the digest of a page. The FNV hash costs an eighth of the time that reading a real page takes, so it is
    /// computed only `for_former_cache`.
    pub(crate) fn new(body: &[u8], content: &PageContent, for_former_cache: bool) -> Self {
        Self {
            checksum: Some((body.len() as u64) << 32 | u64::from(crc32fast::hash(body))),
            fnv: for_former_cache.then(|| fnv(body)),
            items: content.items.iter().map(|found| (found.id, ValuesHash::from_item(&found.item))).collect(),
        }
    }

    /// Returns whether both pages are known to have the same bytes.
    pub(super) fn has_same_bytes(&self, other: &Self) -> bool {
        self.checksum.zip(other.checksum).or(self.fnv.zip(other.fnv)).is_some_and(|(one, other)| one == other)
    }
}

/// The line of a page that must be fetched in every run.
#[derive(Serialize)]
struct Uncached<'a> {
    fetched_at_ms: i64,
    evidence: &'a PageDigest,
}

/// The members that both kinds of lines have.
#[derive(Deserialize)]
struct LineSummary {
    fetched_at_ms: i64,
    evidence: PageDigest,
}

/// The cache of a site, during one run.
pub(crate) struct PageCache {
    path: PathBuf,
    file: File,
    index: Mutex<Index>,
}

#[derive(Default)]
struct Index {
    /// The latest line of each page.
    lines: HashMap<PageId, Span>,
    /// Size of the file.
    size: u64,
}

impl PageCache {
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
            let page_id = line.strip_prefix(b"[").and_then(|rest| rest.split(|&byte| byte == b',').next());
            index
                .lines
                .extend(page_id.and_then(|page_id| Some((serde_json::from_slice::<PageId>(page_id).ok()?, span))));
            Ok(())
        })?;
        Ok(Self { path, file, index: Mutex::new(index) })
    }

    /// Returns the line of a page.
    pub(crate) fn find(&self, page_id: PageId) -> Option<Span> {
        self.lock().lines.get(&page_id).copied()
    }

    /// Reads a line, if it has all that `T` needs.
    pub(crate) fn load<T: DeserializeOwned>(&self, page_id: PageId, line: Span) -> Option<T> {
        let (stored, page): (PageId, _) = serde_json::from_slice(&line.read(&self.file).ok()?).ok()?;
        (stored == page_id).then_some(page)
    }

    /// Ignores the line of a page for the rest of this run.
    pub(crate) fn forget(&self, page_id: PageId) {
        self.lock().lines.remove(&page_id);
    }

    /// Returns whether the line of a page is recent, and has the same items.
    pub(crate) fn has_recent_equal(&self, page_id: PageId, page: &CachedPage) -> bool {
        let stored: Option<LineSummary> = self.find(page_id).and_then(|line| self.load(page_id, line));
        stored.is_some_and(|stored| {
            let age_ms = page.fetched_at_ms.saturating_sub(stored.fetched_at_ms);
            (0..REFRESH_AFTER_MS).contains(&age_ms) && stored.evidence.items == page.evidence.items
        })
    }

    /// Adds a page, unless the cache is full. If no request could tell that it is unchanged, only its evidence is kept.
    pub(crate) fn store(&self, page_id: PageId, page: &CachedPage) -> io::Result<()> {
        if self.lock().size > 2 * SIZE_MAX {
            self.forget(page_id);
            return Ok(());
        }
        // The newline comes first, so that a torn line spoils no other.
        let mut line = Vec::with_capacity(4096);
        line.push(b'\n');
        if page.validators.is_empty() && page.modified_at_ms.is_none() {
            serde_json::to_writer(
                &mut line,
                &(page_id, Uncached { fetched_at_ms: page.fetched_at_ms, evidence: &page.evidence }),
            )?;
        } else {
            serde_json::to_writer(&mut line, &(page_id, page))?;
        }
        let mut index = self.lock();
        let offset = index.size;
        index.size += line.len() as u64;
        index.lines.insert(page_id, Span { offset: offset + 1, length: line.len() - 1 });
        drop(index);
        self.file.write_all_at(&line, offset)
    }

    /// Rewrites the file at the end of a run if most of it is outdated, or if it is too large. Pages that were not
    /// `known` in this run are removed first, and all of them after a complete run.
    pub(crate) fn tidy(&self, known: impl Fn(PageId) -> bool, complete: bool) -> io::Result<()> {
        let Index { lines, size } = std::mem::take(&mut *self.lock());
        let lines = lines.into_iter().map(|(page_id, span)| (known(page_id), span));
        let mut lines: Vec<_> = lines.filter(|(known, _)| *known || !complete).collect();
        let wanted: u64 = lines.iter().map(|(_, span)| span.length as u64 + 1).sum();
        if size <= SIZE_MAX && size <= 2 * wanted {
            return Ok(());
        }
        // Known pages come first, so that the limit drops the others. Within each group, the file is read in its order.
        lines.sort_unstable_by_key(|(known, span)| (!known, span.offset));
        // Unlike `files::replace`, this does not sync: a lost cache only costs requests.
        let temporary = self.path.with_added_extension("part");
        let mut kept = Spool::new(temporary.clone());
        let mut bytes_left = SIZE_MAX;
        for (_, span) in lines {
            let Some(left) = bytes_left.checked_sub(span.length as u64 + 1) else { break };
            bytes_left = left;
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

    fn page_id(name: &str) -> PageId {
        PageId::from_url(&format!("http://h.example/{name}").parse().unwrap())
    }

    fn page(etag: &str) -> CachedPage {
        let validators = Validators { etag: Some(etag.to_owned()), last_modified: None };
        CachedPage { validators, ..CachedPage::default() }
    }

    fn load(cache: &PageCache, name: &str) -> Option<CachedPage> {
        cache.load(page_id(name), cache.find(page_id(name))?)
    }

    #[test]
    fn a_page_is_recalled_only_as_it_would_be_read_today() {
        let folder = tempfile::tempdir().unwrap();
        let open = |reading: u8| PageCache::open(folder.path(), Hash128::digest(&reading)).unwrap();
        open(1).store(page_id("a"), &page("old")).unwrap();
        open(1).store(page_id("a"), &page("new")).unwrap();
        assert_eq!(load(&open(1), "a"), Some(page("new")));
        assert_eq!(load(&open(2), "a"), None);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn an_answer_without_validators_replaces_the_cached_one_for_good() {
        let folder = tempfile::tempdir().unwrap();
        let open = || PageCache::open(folder.path(), Hash128::digest(&1)).unwrap();
        open().store(page_id("a"), &page("old")).unwrap();
        open().store(page_id("a"), &CachedPage { validators: Validators::default(), ..page("") }).unwrap();
        assert_eq!(load(&open(), "a"), None);
    }

    #[test]
    fn a_torn_page_spoils_no_other() {
        let folder = tempfile::tempdir().unwrap();
        let open = || PageCache::open(folder.path(), Hash128::digest(&1)).unwrap();
        let cache = open();
        cache.store(page_id("a"), &page("1")).unwrap();
        cache.file.set_len(50).unwrap();
        open().store(page_id("b"), &page("2")).unwrap();
        assert_eq!((load(&open(), "a"), load(&open(), "b")), (None, Some(page("2"))));
    }

    #[test]
    fn unknown_pages_are_removed_only_after_a_complete_run() {
        let folder = tempfile::tempdir().unwrap();
        let open = || PageCache::open(folder.path(), Hash128::digest(&1)).unwrap();
        for name in ["a", "b", "c"] {
            open().store(page_id(name), &page(name)).unwrap();
        }
        open().tidy(|known| known == page_id("b"), false).unwrap();
        assert_eq!(load(&open(), "a"), Some(page("a")));
        open().tidy(|known| known == page_id("b"), true).unwrap();
        assert_eq!((load(&open(), "a"), load(&open(), "b")), (None, Some(page("b"))));
    }
}
