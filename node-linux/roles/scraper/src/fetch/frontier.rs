//! The pages that a crawl knows, and the order in which it visits them.

mod revisits;

use std::{
    borrow::Cow,
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use symphony_model::page_url::without_tracking;
use url::Url;

use self::revisits::{Revisit, Revisits};
use super::client::Cookies;
use crate::{
    extract::looks_like_an_item,
    hash::PageId,
    plan::SitePlan,
    state::{
        known_pages::KnownPage,
        routes::{PageStatus, Route, Routes},
    },
    urls::{is_same_site, with_origin},
};

/// Most known URLs, as a multiple of `pages_max`. This limits memory on endless sites.
const KNOWN_PER_PAGE_MAX: usize = 8;

/// Length of a queue (`item_pages` or `others`) beyond which sitemaps add no page to it, as a multiple of `pages_max`. The
/// surplus is for the pages that robots.txt excludes.
const LISTED_PER_PAGE_MAX: usize = 2;

/// Longest mean length of the known URLs.
const KNOWN_LENGTH_MEAN_MAX: usize = 256;

/// A page to visit.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) url: Url,
    pub(crate) page_id: PageId,
    pub(crate) via: Via,
    /// Number of redirects that led here.
    pub(crate) hops: u8,
    /// Whether one of these redirects has changed a cookie.
    pub(crate) has_new_cookie: bool,
    /// The cookies of this visit and its redirects, if they must not change those of the run.
    pub(crate) cookies: Option<Arc<Cookies>>,
}

impl Target {
    pub(crate) fn new(url: Url, via: Via) -> Self {
        let page_id = PageId::from_url(&without_tracking(&url));
        Self { url, page_id, via, hops: 0, has_new_cookie: false, cookies: None }
    }
}

/// How the crawl came to a page, or to the redirect that leads there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Via {
    Start,
    Link,
    Next,
    /// An item page names it as the page of one of its variants.
    Variant,
    /// It has shown an item in an earlier run, and nothing has led there in this one.
    Known,
    /// A sitemap lists it, perhaps with the time of its last change in milliseconds since the Unix epoch.
    Sitemap(Option<i64>),
}

/// What became of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    New,
    Known(PageId),
    /// It leaves the site.
    Foreign,
    /// Too many pages are known.
    Full,
}

/// The known pages of a crawl.
pub(crate) struct Frontier {
    /// A URL on each origin of the start pages, and of the pages that they redirect to.
    home: Vec<Url>,
    pub(crate) routes: Routes,
    /// Pages that an earlier crawl of this run has read, and that are not visited again.
    pub(crate) skipped: Routes,
    known_max: usize,
    /// Bytes of the known URLs.
    known_length: usize,
    /// Targets of redirects, and pages that look like items. They come first, so that a short run finds some.
    item_pages: VecDeque<Target>,
    others: VecDeque<Target>,
    /// None unless the crawl looks for items by itself.
    revisits: Option<Revisits>,
}

impl Frontier {
    /// Returns a frontier with the start pages.
    pub(crate) fn new(plan: &SitePlan, pages_max: usize) -> Self {
        let mut frontier = Self {
            home: Vec::new(),
            routes: Routes::new(),
            skipped: Routes::new(),
            known_max: pages_max.saturating_mul(KNOWN_PER_PAGE_MAX).max(plan.start.len()),
            known_length: 0,
            item_pages: VecDeque::new(),
            others: VecDeque::new(),
            revisits: None,
        };
        for url in &plan.start {
            frontier.add_origin(url);
            frontier.link(plan, url, Via::Start, None);
        }
        frontier
    }

    /// Adds the pages of known items, and lets all pages of earlier `visits` wait for the new ones. Returns false if
    /// a run of `pages_max` pages cannot visit all these items.
    pub(crate) fn remember<'a>(
        &mut self,
        item_pages: impl Iterator<Item = (&'a PageId, &'a KnownPage)> + Clone,
        mut visits: HashMap<PageId, i64>,
        pages_max: usize,
    ) -> bool {
        for (page_id, page) in item_pages.clone() {
            visits.entry(*page_id).or_insert(page.seen_at_ms);
        }
        let revisits = self.revisits.insert(Revisits::new(visits, pages_max));

        let mut has_room = true;
        for (_, page) in item_pages.filter(|(page_id, _)| !self.routes.contains_key(page_id)) {
            if let Ok(url) = page.url.parse() {
                has_room &= revisits.push(Revisit { target: Target::new(url, Via::Known), parent: page.start });
            }
        }
        has_room
    }

    /// Returns the number of waiting pages.
    pub(crate) fn len(&self) -> usize {
        self.item_pages.len() + self.others.len() + self.revisits.as_ref().map_or(0, Revisits::len)
    }

    /// Returns the number of known items that wait for their turn.
    pub(crate) fn known_items(&self) -> usize {
        self.revisits.as_ref().map_or(0, Revisits::item_pages)
    }

    /// Returns the pages whose turn has come, in their order.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Target> {
        self.item_pages.iter().chain(&self.others)
    }

    /// Returns the waiting pages that only a link has led to, and that have no known item.
    pub(crate) fn waiting_links(&self) -> impl Iterator<Item = &Url> {
        let all = self.revisits.iter().flat_map(Revisits::others).chain(self.waiting());
        all.filter(|target| matches!(target.via, Via::Link | Via::Next | Via::Variant)).map(|target| &target.url)
    }

    pub(crate) fn pop(&mut self) -> Option<Target> {
        let target = self.item_pages.pop_front().or_else(|| self.others.pop_front())?;
        if let Some(revisits) = &mut self.revisits {
            revisits.note_visit(target.page_id);
        }
        Some(target)
    }

    /// Gives the next turn to the longest unseen page of earlier runs. Returns false if none waits.
    pub(crate) fn revisit(&mut self) -> bool {
        self.revisits.as_mut().and_then(Revisits::pop).map(|revisit| self.put_first(revisit)).is_some()
    }

    /// Gives the next turn to the longest unseen item.
    pub(crate) fn revisit_item(&mut self) {
        if let Some(revisit) = self.revisits.as_mut().and_then(Revisits::pop_item_page) {
            self.put_first(revisit);
        }
    }

    /// Gives the next turn to the item that a random number chooses. Returns false if none waits.
    pub(crate) fn revisit_any_item(&mut self, random: u32) -> bool {
        let revisit = self.revisits.as_mut().and_then(|revisits| revisits.pop_any_item_page(random));
        revisit.map(|revisit| self.put_first(revisit)).is_some()
    }

    /// Returns the latest visit of each page, in this run or an earlier one.
    pub(crate) fn take_visits(&mut self) -> HashMap<PageId, i64> {
        self.revisits.as_mut().map(Revisits::take_visits).unwrap_or_default()
    }

    /// Adds the target of a link. A link to `www.` or to the other scheme is visited on the site's own origin.
    pub(crate) fn link(&mut self, plan: &SitePlan, url: &Url, via: Via, parent: Option<PageId>) -> Admission {
        let Some(url) = self.on_own_origin(plan, url) else { return Admission::Foreign };
        let page_id = PageId::from_url(&without_tracking(&url));
        if self.recognize(page_id, via, parent) {
            return Admission::Known(page_id);
        }

        let target = Target::new(url.into_owned(), via);
        match self.revisits.as_mut().filter(|revisits| revisits.was_visited(page_id)).zip(parent) {
            Some((revisits, parent)) => {
                let has_room = revisits.push(Revisit { target, parent });
                if has_room { Admission::New } else { Admission::Full }
            }
            None => self.admit(target, parent),
        }
    }

    /// Notes that a link or a sitemap leads to a page, if the crawl knows that page already. Returns whether it does.
    pub(crate) fn recognize(&mut self, page_id: PageId, via: Via, parent: Option<PageId>) -> bool {
        let Some(route) = self.routes.get_mut(&page_id) else {
            return self.revisits.as_mut().is_some_and(|revisits| revisits.link(page_id, via, parent));
        };
        route.is_next |= via == Via::Next;
        route.is_linked |= via != Via::Known && parent != Some(page_id);
        true
    }

    /// Follows a redirect. Also returns the id of its target.
    pub(crate) fn redirect(
        &mut self,
        plan: &SitePlan,
        from: &Target,
        to: Url,
        sets_cookie: bool,
    ) -> (Admission, PageId) {
        if from.via == Via::Start {
            // `http://example.org` may live at `https://www.example.org`.
            self.add_origin(&to);
        }
        let page_id = PageId::from_url(&self.page_url(plan, &to));
        if self.on_own_origin(plan, &to).is_none() {
            return (Admission::Foreign, page_id);
        }

        let has_new_cookie = from.has_new_cookie || sets_cookie;
        let target = Target {
            url: to,
            page_id,
            via: from.via,
            hops: from.hops + 1,
            has_new_cookie,
            cookies: from.cookies.clone(),
        };
        // A page that has redirected is asked again with a new cookie, or under another form of its URL.
        let has_redirected = page_id == from.page_id
            || self.routes.get(&page_id).is_some_and(|route| matches!(route.status, PageStatus::Moved { .. }));
        let is_url_variant = page_id == from.page_id && target.url != from.url;
        if has_redirected && (has_new_cookie || is_url_variant) {
            self.item_pages.push_front(target);
            return (Admission::New, page_id);
        }

        if let Some(waiting) = self.revisits.as_mut().and_then(|revisits| revisits.take(page_id)) {
            let via = if from.via == Via::Known { waiting.target.via } else { from.via };
            self.put_first(Revisit { target: Target { via, ..target }, parent: from.page_id });
            return (Admission::New, page_id);
        }
        if self.recognize(page_id, target.via, Some(from.page_id)) {
            return (Admission::Known(page_id), page_id);
        }
        (self.admit(target, Some(from.page_id)), page_id)
    }

    /// Returns the URL that identifies a page.
    pub(crate) fn page_url(&self, plan: &SitePlan, url: &Url) -> Url {
        without_tracking(self.on_own_origin(plan, url).as_deref().unwrap_or(url)).into_owned()
    }

    /// Adds a page without queueing it, such as a sitemap. Returns false if it is known.
    pub(crate) fn note(&mut self, page_id: PageId, parent: PageId) -> bool {
        let is_new = !self.routes.contains_key(&page_id);
        self.routes.entry(page_id).or_insert(route(Via::Link, Some(parent)));
        is_new
    }

    /// Records what a visit has shown.
    pub(crate) fn record(&mut self, page_id: PageId, status: PageStatus) {
        if let Some(route) = self.routes.get_mut(&page_id) {
            route.status = status;
        }
    }

    /// Adds the skipped pages to the known ones, at the end of a crawl.
    pub(crate) fn add_skipped(&mut self) {
        for (page_id, route) in self.skipped.drain() {
            self.routes.entry(page_id).or_insert(route);
        }
    }

    fn put_first(&mut self, Revisit { target, parent }: Revisit) {
        self.routes.insert(target.page_id, route(target.via, Some(parent)));
        self.item_pages.push_front(target);
    }

    fn admit(&mut self, target: Target, parent: Option<PageId>) -> Admission {
        let length = target.url.as_str().len();
        let length_max = self.known_max.saturating_mul(KNOWN_LENGTH_MEAN_MAX);
        let is_full = self.routes.len() >= self.known_max || self.known_length + length > length_max;
        let is_item_page = looks_like_an_item(&target.url);
        let waiting = if is_item_page { self.item_pages.len() } else { self.others.len() };
        let is_listed = matches!(target.via, Via::Sitemap(_)) && target.hops == 0;
        let is_surplus = is_listed && waiting >= self.known_max / KNOWN_PER_PAGE_MAX * LISTED_PER_PAGE_MAX;
        if (is_full || is_surplus) && target.via != Via::Start {
            return Admission::Full;
        }
        self.known_length += length;
        let skipped = self.skipped.get(&target.page_id).map(|route| route.status);
        let status = skipped.unwrap_or(PageStatus::Unread);
        self.routes.insert(target.page_id, Route { status, ..route(target.via, parent) });
        match (target.hops, is_item_page) {
            _ if skipped.is_some() => {}
            (0, true) => self.item_pages.push_back(target),
            (0, false) => self.others.push_back(target),
            _ => self.item_pages.push_front(target),
        }
        Admission::New
    }

    fn add_origin(&mut self, url: &Url) {
        if !self.home.iter().any(|home| is_same_origin(home, url)) {
            self.home.push(url.clone());
        }
    }

    /// Returns the URL on the site's own origin; none if it may not be followed.
    fn on_own_origin<'a>(&self, plan: &SitePlan, url: &'a Url) -> Option<Cow<'a, Url>> {
        let is_named = || plan.follow.as_ref().is_some_and(|follow| follow.allows_other_origin(url));
        if self.home.iter().any(|home| is_same_origin(home, url)) || is_named() {
            return Some(Cow::Borrowed(url));
        }
        self.home.iter().rfind(|home| is_same_site(home, url)).map(|home| Cow::Owned(with_origin(home, url)))
    }
}

fn route(via: Via, parent: Option<PageId>) -> Route {
    Route { parent, is_next: via == Via::Next, is_linked: via != Via::Known, status: PageStatus::Unread }
}

fn is_same_origin(one: &Url, other: &Url) -> bool {
    (one.scheme(), one.authority()) == (other.scheme(), other.authority())
}
