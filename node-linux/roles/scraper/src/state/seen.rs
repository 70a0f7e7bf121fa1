//! The items that a run has seen. They are in a file, which later runs read if a field vanishes.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use serde::Deserialize;
use symphony_model::item::Item;

use super::{
    known_pages::Addresses,
    ledger::Ledger,
    spool::{self, Span, Spool},
    summary::Summary,
};
use crate::hash::{Hash128, ValuesHash};

/// The last seen state of each known item, one on each line.
const FILE: &str = "items.jsonl";

/// The items of the current run. All functions block.
pub(crate) struct SeenItems {
    path: PathBuf,
    spool: Spool,
    items: BTreeMap<Hash128, (Span, ValuesHash)>,
    pub(crate) summary: Summary,
}

/// The file of items at the end of a run.
pub(crate) struct ItemFile {
    pub(crate) file: File,
    /// The lines of the items that this run has seen, sorted by id.
    pub(crate) items: Vec<Span>,
    pub(crate) summary: Summary,
}

impl SeenItems {
    pub(crate) fn new(folder: &Path) -> Self {
        let path = folder.join(FILE);
        let spool = Spool::new(path.with_added_extension("part"));
        Self { path, spool, items: BTreeMap::new(), summary: Summary::default() }
    }

    /// Returns the values of an item that was seen.
    pub(crate) fn values(&self, id: Hash128) -> Option<ValuesHash> {
        self.items.get(&id).map(|(_, values)| *values)
    }

    pub(crate) fn add(&mut self, id: Hash128, item: &Item, values: ValuesHash) -> io::Result<()> {
        let span = self.spool.push(&item.to_message()?)?;
        self.items.insert(id, (span, values));
        self.summary.add(item);
        Ok(())
    }

    /// Returns the ids in their order.
    pub(crate) fn ids(&self) -> impl Iterator<Item = Hash128> {
        self.items.keys().copied()
    }

    /// Finds items as earlier runs have seen them.
    pub(crate) fn earlier(&self, wanted: &HashSet<Hash128>) -> io::Result<EarlierItems> {
        EarlierItems::scan(&self.path, wanted)
    }

    /// Returns whether the file of earlier runs has all seen items as they are now, so that it need not be replaced. Returns
    /// false without looking if the items have outgrown the spool's buffer.
    pub(crate) fn are_stored(&self, ledger: &Ledger) -> io::Result<bool> {
        if self.spool.has_file() {
            return Ok(false);
        }
        let earlier = self.earlier(&self.ids().collect())?;
        let stored = |id| earlier.get(id, ledger.published.get(&id)?.content);
        Ok(self.ids().all(|id| stored(id).is_some()))
    }

    /// Replaces the file of earlier runs, and keeps its items that are still known.
    pub(crate) fn finish(mut self, ledger: &Ledger) -> io::Result<ItemFile> {
        let mut unreadable = 0_u64;
        spool::scan(&self.path, |_, line| {
            match id_of(line) {
                Some(id) if !self.items.contains_key(&id) && ledger.published.contains_key(&id) => {
                    self.spool.push(line)?;
                }
                Some(_) => {}
                None => unreadable += 1,
            }
            Ok(())
        })?;
        if unreadable > 0 {
            tracing::warn!(path = %self.path.display(), unreadable, "unreadable lines of this cache are left out");
        }
        let file = self.spool.flush()?.try_clone()?;
        fs::rename(self.path.with_added_extension("part"), &self.path)?;
        let items = self.items.into_values().map(|(span, _)| span).collect();
        Ok(ItemFile { file, items, summary: self.summary })
    }
}

/// Items as earlier runs have seen them.
pub(crate) struct EarlierItems {
    file: Option<File>,
    lines: HashMap<Hash128, Span>,
}

impl EarlierItems {
    /// Finds items in a site's folder. Blocks.
    pub(crate) fn find(folder: &Path, wanted: &HashSet<Hash128>) -> io::Result<Self> {
        Self::scan(&folder.join(FILE), wanted)
    }

    fn scan(path: &Path, wanted: &HashSet<Hash128>) -> io::Result<Self> {
        let mut lines = HashMap::new();
        // A run may replace the file meanwhile, so the positions and the lines come from the same open file.
        let file = if wanted.is_empty() { None } else { spool::open(path)? };
        if let Some(file) = &file {
            spool::scan_file(file, |span, line| {
                lines.extend(id_of(line).filter(|id| wanted.contains(id)).map(|id| (id, span)));
                Ok(())
            })?;
        }
        Ok(Self { file, lines })
    }

    /// Returns an item if it has the published `content`. After a crash, the file may be older than the journal.
    pub(crate) fn get(&self, id: Hash128, content: Hash128) -> Option<Item> {
        let line = self.lines.get(&id)?.read(self.file.as_ref()?).ok()?;
        serde_json::from_slice(&line).ok().filter(|item| Hash128::from_content(item) == content)
    }
}

/// Calls `visit` for the items that earlier runs have seen. Of two with one id, the later is the newer. Blocks.
pub(crate) fn each_earlier(folder: &Path, mut visit: impl FnMut(Item)) -> io::Result<()> {
    spool::scan(&folder.join(FILE), |_, line| {
        serde_json::from_slice(line).into_iter().for_each(&mut visit);
        Ok(())
    })
}

/// Returns the URLs of the items that earlier runs have seen. Blocks.
pub(crate) fn addresses(folder: &Path) -> io::Result<Addresses> {
    #[derive(Deserialize)]
    struct Line {
        id: Hash128,
        url: Box<str>,
    }

    let mut addresses = Addresses::new();
    spool::scan(&folder.join(FILE), |_, line| {
        addresses.extend(serde_json::from_slice(line).map(|Line { id, url }| (id, url)));
        Ok(())
    })?;
    Ok(addresses)
}

/// Adds items to those that earlier runs have seen. Blocks.
pub(crate) fn add_earlier(folder: &Path, items: &[Item]) -> io::Result<()> {
    let mut lines = Vec::new();
    for item in items {
        // The newline comes first, so that a torn line spoils no other.
        lines.push(b'\n');
        serde_json::to_writer(&mut lines, item)?;
    }
    File::options().append(true).create(true).open(folder.join(FILE))?.write_all(&lines)
}

/// Returns the id with which a JSON object starts.
pub(super) fn id_of(line: &[u8]) -> Option<Hash128> {
    str::from_utf8(line.strip_prefix(b"{\"id\":\"")?.get(..32)?).ok()?.parse().ok()
}
