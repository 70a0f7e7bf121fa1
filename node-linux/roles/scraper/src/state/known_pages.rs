//! The own pages of a shop's known items. A crawl visits them, whether or not anything still links to them.

use std::collections::{HashMap, HashSet};

use symphony_model::page_url::{is_secret, without_tracking};
use url::Url;

use super::{
    ledger::{Ledger, Published},
    routes::RouteHistory,
};
use crate::{
    hash::{Hash128, PageId},
    page_reader::LinkFilter,
    plan::SitePlan,
    urls::is_same_site,
};

/// The URL of each item, as the file of seen items has it.
pub(crate) type Addresses = HashMap<Hash128, Box<str>>;

/// The known item pages of a site. Empty unless the crawl looks for items by itself.
#[derive(Debug, Default)]
pub(crate) struct KnownPages {
    pub(crate) pages: HashMap<PageId, KnownPage>,
    /// The pages that the settings no longer lead to.
    pub(crate) dropped: HashSet<PageId>,
    /// The own pages of the items that only a list has described.
    elsewhere: HashMap<Hash128, PageId>,
}

#[derive(Debug)]
pub(crate) struct KnownPage {
    pub(crate) url: Box<str>,
    /// The start page that has led there.
    pub(crate) start: PageId,
    /// When a run last saw its item, in milliseconds since the Unix epoch.
    pub(crate) seen_at_ms: i64,
}

impl KnownPages {
    pub(crate) fn new(plan: &SitePlan, history: &RouteHistory, ledger: &Ledger, mut addresses: Addresses) -> Self {
        if !plan.explores() {
            return Self::default();
        }
        // The URLs of the items lack the secret, so they may not be readable.
        if plan.start_parameters().any(is_secret) {
            return Self::default();
        }
        let starts: HashSet<_> = plan.start.iter().map(|url| PageId::from_url(&without_tracking(url))).collect();
        let passes = link_filter(plan, &addresses);
        let mut known = Self::default();
        for (id, published) in ledger.present() {
            let Some(address) = addresses.remove(id).filter(|address| is_address_of(address, published)) else {
                continue;
            };
            let Ok(url) = Url::parse(&address) else { continue };
            let page_id = PageId::from_url(&url);
            let shown_on = published.sighting.as_ref().map(|sighting| sighting.page_id);
            if shown_on != Some(page_id) {
                known.elsewhere.insert(*id, page_id);
            }

            let start = match shown_on.and_then(|page_id| history.start_of(page_id)) {
                Some(start) => starts.get(&start).copied(),
                None => start_on_site(plan, &url),
            };
            match start.filter(|_| is_wanted(plan, &passes, &url)) {
                Some(start) => {
                    known.pages.insert(page_id, KnownPage { url: address, start, seen_at_ms: published.seen_at_ms });
                }
                None => drop(known.dropped.insert(page_id)),
            }
        }
        known
    }

    /// Returns the own page of an item.
    pub(crate) fn page_of(&self, id: Hash128, published: &Published) -> Option<PageId> {
        let shown_on = published.sighting.as_ref().filter(|sighting| !sighting.is_elsewhere);
        self.elsewhere.get(&id).copied().or(shown_on.map(|sighting| sighting.page_id))
    }
}

/// Returns whether an address fits the ledger. After a crash, the file of items may be older.
pub(crate) fn is_address_of(address: &str, published: &Published) -> bool {
    let sighting = published.sighting.as_ref();
    sighting.is_none_or(|sighting| sighting.is_elsewhere || sighting.page_id == PageId::from_text(address))
}

/// Returns the first start page on the site of a URL.
pub(crate) fn start_on_site(plan: &SitePlan, url: &Url) -> Option<PageId> {
    let start = plan.start.iter().find(|start| is_same_site(start, url))?;
    Some(PageId::from_url(&without_tracking(start)))
}

/// Returns the application's test for the `addresses`, as if they were links on the start pages.
fn link_filter(plan: &SitePlan, addresses: &Addresses) -> LinkFilter {
    let links: Vec<&str> = addresses.values().map(AsRef::as_ref).collect();
    plan.reader.link_filter(&plan.start, &links, &|link| link.parse().ok())
}

/// Returns whether the crawl would follow a link to a URL. Earlier releases have followed links that the filter refuses.
fn is_wanted(plan: &SitePlan, passes: &LinkFilter, url: &Url) -> bool {
    plan.items_on.as_ref().is_none_or(|pattern| pattern.matches(url)) && passes(url, "")
}
