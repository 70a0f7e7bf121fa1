//! The pages that a crawl knows, and the order in which it visits them.

use std::{borrow::Cow, collections::VecDeque};

use symphony_model::page_url::without_tracking;
use url::Url;

use crate::{
    extract::looks_like_a_product,
    hash::PageId,
    plan::SitePlan,
    state::routes::{PageStatus, Route, Routes},
    urls::{is_same_site, with_origin},
};

/// Known URLs for each page that may be visited. This limits memory on endless sites.
const KNOWN_PER_PAGE_MAX: usize = 8;

/// Waiting pages of one kind for each page that may be visited, beyond which sitemaps add none. The surplus is for the
/// pages that robots.txt excludes.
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
}

/// How the crawl came to a page, or to the redirect that leads there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Via {
    Start,
    Link,
    Next,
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
    /// Targets of redirects, and pages that look like products. They come first, so that a short run finds some.
    products: VecDeque<Target>,
    others: VecDeque<Target>,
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
            products: VecDeque::new(),
            others: VecDeque::new(),
        };
        for url in &plan.start {
            frontier.add_origin(url);
            frontier.link(plan, url, Via::Start, None);
        }
        frontier
    }

    /// Returns the number of waiting pages.
    pub(crate) fn len(&self) -> usize {
        self.products.len() + self.others.len()
    }

    /// Returns the waiting pages in their order.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Target> {
        self.products.iter().chain(&self.others)
    }

    pub(crate) fn pop(&mut self) -> Option<Target> {
        self.products.pop_front().or_else(|| self.others.pop_front())
    }

    /// Adds the target of a link. One to `www.` or to the other scheme is visited on the site's own origin.
    pub(crate) fn link(&mut self, plan: &SitePlan, url: &Url, via: Via, parent: Option<PageId>) -> Admission {
        let Some(url) = self.on_own_origin(plan, url) else { return Admission::Foreign };
        let page_id = PageId::from_url(&without_tracking(&url));
        let target = || Target { url: url.into_owned(), page_id, via, hops: 0, has_new_cookie: false };
        self.recognize(page_id, via).unwrap_or_else(|| self.admit(target(), parent))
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
        let target = Target { url: to, page_id, via: from.via, hops: from.hops + 1, has_new_cookie };
        // A page that has redirected is asked again with a new cookie, or under another form of its URL.
        let has_redirected = page_id == from.page_id
            || self.routes.get(&page_id).is_some_and(|route| matches!(route.status, PageStatus::Moved { .. }));
        let is_url_variant = page_id == from.page_id && target.url != from.url;
        if has_redirected && (has_new_cookie || is_url_variant) {
            self.products.push_front(target);
            return (Admission::New, page_id);
        }
        (self.recognize(page_id, target.via).unwrap_or_else(|| self.admit(target, Some(from.page_id))), page_id)
    }

    /// Returns the URL that identifies a page.
    pub(crate) fn page_url(&self, plan: &SitePlan, url: &Url) -> Url {
        without_tracking(self.on_own_origin(plan, url).as_deref().unwrap_or(url)).into_owned()
    }

    /// Adds a page without queueing it, such as a sitemap. Returns false if it is known.
    pub(crate) fn note(&mut self, page_id: PageId, parent: PageId) -> bool {
        let is_new = !self.routes.contains_key(&page_id);
        self.routes.entry(page_id).or_insert(Route {
            parent: Some(parent),
            is_next: false,
            status: PageStatus::Unread,
        });
        is_new
    }

    /// Records what a visit has shown.
    pub(crate) fn record(&mut self, page_id: PageId, status: PageStatus) {
        if let Some(route) = self.routes.get_mut(&page_id) {
            route.status = status;
        }
    }

    /// Returns the known pages, and the skipped ones.
    pub(crate) fn into_routes(mut self) -> Routes {
        self.skipped.extend(self.routes);
        self.skipped
    }

    /// Returns the admission of a page that is known.
    fn recognize(&mut self, page_id: PageId, via: Via) -> Option<Admission> {
        self.routes.get_mut(&page_id)?.is_next |= via == Via::Next;
        Some(Admission::Known(page_id))
    }

    fn admit(&mut self, target: Target, parent: Option<PageId>) -> Admission {
        let is_next = target.via == Via::Next;
        let length = target.url.as_str().len();
        let length_max = self.known_max.saturating_mul(KNOWN_LENGTH_MEAN_MAX);
        let is_full = self.routes.len() >= self.known_max || self.known_length + length > length_max;
        let is_product = looks_like_a_product(&target.url);
        let waiting = if is_product { self.products.len() } else { self.others.len() };
        let is_listed = matches!(target.via, Via::Sitemap(_)) && target.hops == 0;
        let is_surplus = is_listed && waiting >= self.known_max / KNOWN_PER_PAGE_MAX * LISTED_PER_PAGE_MAX;
        if (is_full || is_surplus) && target.via != Via::Start {
            return Admission::Full;
        }
        self.known_length += length;
        let skipped = self.skipped.get(&target.page_id).map(|route| route.status);
        self.routes.insert(target.page_id, Route { parent, is_next, status: skipped.unwrap_or(PageStatus::Unread) });
        match (target.hops, is_product) {
            _ if skipped.is_some() => {}
            (0, true) => self.products.push_back(target),
            (0, false) => self.others.push_back(target),
            _ => self.products.push_front(target),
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

fn is_same_origin(one: &Url, other: &Url) -> bool {
    (one.scheme(), one.authority()) == (other.scheme(), other.authority())
}
