//! The pages that a crawl knows, and the order in which it visits them.

use std::{borrow::Cow, collections::VecDeque};

use url::Url;

use crate::{
    extract::{looks_like_a_product, tracking::without_tracking},
    hash::Place,
    plan::SitePlan,
    state::routes::{Reading, Route, Routes},
    urls::{is_same_site, moved_to},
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
pub(crate) struct Stop {
    pub(crate) url: Url,
    pub(crate) place: Place,
    pub(crate) way: Way,
    /// Number of redirects that led here.
    pub(crate) hops: u8,
    /// Whether one of these redirects has changed a cookie.
    pub(crate) has_new_cookie: bool,
}

/// How the crawl came to a page, or to the redirect that leads there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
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
    Known(Place),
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
    pub(crate) settled: Routes,
    known_max: usize,
    /// Bytes of the known URLs.
    known_length: usize,
    /// Targets of redirects, and pages that look like products. They come first, so that a short run finds some.
    products: VecDeque<Stop>,
    others: VecDeque<Stop>,
}

impl Frontier {
    /// Returns a frontier with the start pages.
    pub(crate) fn new(plan: &SitePlan, pages_max: usize) -> Self {
        let mut frontier = Self {
            home: Vec::new(),
            routes: Routes::new(),
            settled: Routes::new(),
            known_max: pages_max.saturating_mul(KNOWN_PER_PAGE_MAX).max(plan.start.len()),
            known_length: 0,
            products: VecDeque::new(),
            others: VecDeque::new(),
        };
        for url in &plan.start {
            frontier.settle_at(url);
            frontier.link(plan, url, Way::Start, None);
        }
        frontier
    }

    /// Returns the number of waiting pages.
    pub(crate) fn len(&self) -> usize {
        self.products.len() + self.others.len()
    }

    /// Returns the waiting pages in their order.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Stop> {
        self.products.iter().chain(&self.others)
    }

    pub(crate) fn pop(&mut self) -> Option<Stop> {
        self.products.pop_front().or_else(|| self.others.pop_front())
    }

    /// Adds the target of a link. One to `www.` or to the other scheme is visited on the site's own origin.
    pub(crate) fn link(&mut self, plan: &SitePlan, url: &Url, way: Way, parent: Option<Place>) -> Admission {
        let Some(url) = self.at_home(plan, url) else { return Admission::Foreign };
        let place = Place::of(&without_tracking(&url));
        let stop = || Stop { url: url.into_owned(), place, way, hops: 0, has_new_cookie: false };
        self.recognize(place, way).unwrap_or_else(|| self.admit(stop(), parent))
    }

    /// Follows a redirect. Also returns the place of its target.
    pub(crate) fn redirect(&mut self, plan: &SitePlan, from: &Stop, to: Url, sets_cookie: bool) -> (Admission, Place) {
        if from.way == Way::Start {
            // `http://example.org` may live at `https://www.example.org`.
            self.settle_at(&to);
        }
        let place = Place::of(&self.address(plan, &to));
        if self.at_home(plan, &to).is_none() {
            return (Admission::Foreign, place);
        }
        let has_new_cookie = from.has_new_cookie || sets_cookie;
        let stop = Stop { url: to, place, way: from.way, hops: from.hops + 1, has_new_cookie };
        // A page that has redirected is asked again with a new cookie, or under another spelling of its address.
        let has_redirected = place == from.place
            || self.routes.get(&place).is_some_and(|route| matches!(route.reading, Reading::Moved { .. }));
        let is_respelt = place == from.place && stop.url != from.url;
        if has_redirected && (has_new_cookie || is_respelt) {
            self.products.push_front(stop);
            return (Admission::New, place);
        }
        (self.recognize(place, stop.way).unwrap_or_else(|| self.admit(stop, Some(from.place))), place)
    }

    /// Returns the URL that identifies a page.
    pub(crate) fn address(&self, plan: &SitePlan, url: &Url) -> Url {
        without_tracking(self.at_home(plan, url).as_deref().unwrap_or(url)).into_owned()
    }

    /// Adds a page that is not visited in its turn: a sitemap. Returns false if it is known.
    pub(crate) fn note(&mut self, place: Place, parent: Place) -> bool {
        let is_new = !self.routes.contains_key(&place);
        self.routes.entry(place).or_insert(Route { parent: Some(parent), is_next: false, reading: Reading::Unread });
        is_new
    }

    /// Records what a visit has shown.
    pub(crate) fn record(&mut self, place: Place, reading: Reading) {
        if let Some(route) = self.routes.get_mut(&place) {
            route.reading = reading;
        }
    }

    /// Returns the known pages, and the settled ones.
    pub(crate) fn into_routes(mut self) -> Routes {
        self.settled.extend(self.routes);
        self.settled
    }

    /// Returns the admission of a page that is known.
    fn recognize(&mut self, place: Place, way: Way) -> Option<Admission> {
        self.routes.get_mut(&place)?.is_next |= way == Way::Next;
        Some(Admission::Known(place))
    }

    fn admit(&mut self, stop: Stop, parent: Option<Place>) -> Admission {
        let is_next = stop.way == Way::Next;
        let length = stop.url.as_str().len();
        let length_max = self.known_max.saturating_mul(KNOWN_LENGTH_MEAN_MAX);
        let is_full = self.routes.len() >= self.known_max || self.known_length + length > length_max;
        let is_product = looks_like_a_product(&stop.url);
        let waiting = if is_product { self.products.len() } else { self.others.len() };
        let is_listed = matches!(stop.way, Way::Sitemap(_)) && stop.hops == 0;
        let is_surplus = is_listed && waiting >= self.known_max / KNOWN_PER_PAGE_MAX * LISTED_PER_PAGE_MAX;
        if (is_full || is_surplus) && stop.way != Way::Start {
            return Admission::Full;
        }
        self.known_length += length;
        let settled = self.settled.get(&stop.place).map(|route| route.reading);
        self.routes.insert(stop.place, Route { parent, is_next, reading: settled.unwrap_or(Reading::Unread) });
        match (stop.hops, is_product) {
            _ if settled.is_some() => {}
            (0, true) => self.products.push_back(stop),
            (0, false) => self.others.push_back(stop),
            _ => self.products.push_front(stop),
        }
        Admission::New
    }

    fn settle_at(&mut self, url: &Url) {
        if !self.home.iter().any(|home| is_same_origin(home, url)) {
            self.home.push(url.clone());
        }
    }

    /// Returns the URL on the site's own origin; none if it may not be followed.
    fn at_home<'a>(&self, plan: &SitePlan, url: &'a Url) -> Option<Cow<'a, Url>> {
        let is_named = || plan.follow.as_ref().is_some_and(|follow| follow.leads_abroad(url));
        if self.home.iter().any(|home| is_same_origin(home, url)) || is_named() {
            return Some(Cow::Borrowed(url));
        }
        self.home.iter().rfind(|home| is_same_site(home, url)).map(|home| Cow::Owned(moved_to(home, url)))
    }
}

fn is_same_origin(one: &Url, other: &Url) -> bool {
    (one.scheme(), one.authority()) == (other.scheme(), other.authority())
}
