//! Where the crawl of a shop goes on after a limit has cut it. The file exists only after such a run.
//!
//! The next run first reads the pages that have no visit, and then those whose visit is the oldest.

use std::{collections::HashMap, io, path::Path};

use serde::{Deserialize, Serialize};
use url::Url;

use super::{files, spool};
use crate::{
    hash::{Hash128, PageId},
    plan::SitePlan,
};

const FILE: &str = "backlog.json";

/// Most visits that are remembered. The oldest are forgotten, which does no harm: a page without a visit comes first too.
const VISITS_MAX: usize = 500_000;

/// What the runs since the last whole one have visited, and what they have left.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Backlog {
    /// The latest visit of each page. A greater number is a later visit.
    pub(crate) visits: HashMap<PageId, i64>,
    /// The links that wait. They are kept, because the pages that link to them may not be read again for many runs.
    pub(crate) links: Vec<Url>,
}

impl Backlog {
    /// Reads the file in a site's folder. One that is damaged, or is for other settings, counts as none. Blocks.
    pub(crate) fn read(folder: &Path, plan: &SitePlan) -> io::Result<Self> {
        let content = files::read(&folder.join(FILE))?;
        let stored = content.and_then(|content| serde_json::from_slice::<(Hash128, Self)>(&content).ok());
        Ok(stored.filter(|(hash, _)| *hash == settings_hash(plan)).map(|(_, backlog)| backlog).unwrap_or_default())
    }

    /// Replaces the file. Blocks.
    pub(crate) fn write(mut self, folder: &Path, plan: &SitePlan) -> io::Result<()> {
        let mut visits: Vec<_> = self.visits.values().copied().collect();
        visits.sort_unstable();
        if let Some(first_forgotten) = visits.iter().rev().nth(VISITS_MAX) {
            self.visits.retain(|_, visit| *visit > *first_forgotten);
        }
        files::replace(&folder.join(FILE), |file| Ok(serde_json::to_writer(file, &(settings_hash(plan), &self))?))
    }

    /// Removes the file. Blocks.
    pub(crate) fn remove(folder: &Path) -> io::Result<()> {
        spool::remove(&folder.join(FILE))
    }
}

fn settings_hash(plan: &SitePlan) -> Hash128 {
    Hash128::digest(&(&plan.start, plan.fingerprint))
}
