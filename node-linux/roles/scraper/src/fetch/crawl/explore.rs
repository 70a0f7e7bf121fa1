//! Finds the items of a site that is given only by its URL, and decides in which order its pages are visited:
//!
//! 1. the new pages that the sitemaps list;
//! 2. the new pages that links lead to, as far as they are worth it beside the sitemaps;
//! 3. the pages that earlier runs have visited, the longest unseen first. These include all known items.
//!
//! For `https://shop.example/`, that may be `/products/lamp` from `/sitemap.xml`, then `/sale` from the start page's menu, and
//! then `/products/rug` from yesterday's run. A start page that shows an item is read alone, and begins no search.

use std::{
    collections::HashSet,
    ops::ControlFlow::{self, Break, Continue},
};

use symphony_model::preview::ShownAmount;
use url::Url;

use super::{
    Crawl, NoItem,
    deferred::{DEFERRED_LINKS_MAX, DeferredLink, DeferredLinks},
};
use crate::{
    extract::{
        content::{Obstacle, PageContent, Placement},
        item_path, looks_like_an_item,
    },
    fetch::{
        frontier::{Target, Via},
        visit::{Visit, VisitOutcome},
    },
    hash::PageId,
    state::{backlog::Backlog, known_pages::start_on_site, page_items::PageItems, routes::PageStatus},
};

/// Linked pages without an item that may always be visited beside sitemaps that work. There must be a limit, because the
/// filters of a list combine without end: `/lamps?colour=red&size=2`.
const LIST_PAGES_MIN: usize = 100;

/// One more such page is visited for this many items. A shop with 1,000 items gets 600 in all.
const ITEMS_PER_LIST_PAGE: usize = 2;

/// Pages without an item may use one of this many parts of `pages_max`, before the known items get the rest.
const PARTS_OF_PAGES_MAX: usize = 2;

/// Failures after which a shop that has not answered is left alone.
const FIRST_FAILURES_MAX: u64 = 3;

/// The search for items.
#[derive(Default)]
pub(super) struct Exploration {
    /// Whether the crawl only asks again for pages whose items are missing.
    pub(super) is_recheck: bool,
    /// Whether a start page has begun the search. A home page does, and the page of an item does not.
    pub(super) is_searching: bool,
    /// Whether a sitemap has led to an item.
    pub(super) do_sitemaps_work: bool,
    stage: Stage,
    pub(super) deferred: DeferredLinks,
    /// A hash of the [`item_path`] of each item in the sitemaps.
    item_paths: HashSet<PageId>,
    /// The visits that have shown no item.
    pages_without_item: usize,
    /// The visits without an item that have followed a link.
    links_without_item: usize,
    /// The pages with an item: the known ones, and those that this run has found.
    item_pages: usize,
    /// The first reason that a page has shown for having no item.
    pub(super) obstacle: Option<Obstacle>,
    /// The amounts of the first page that shows any, for a preview.
    pub(super) amounts: Vec<ShownAmount>,
}

/// The three steps at the top of this file, in their order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    #[default]
    Sitemaps,
    Links,
    Revisits,
}

impl Exploration {
    /// Returns whether another link is worth a visit. Without sitemaps that work, links are the only way to items.
    fn may_follow_more(&self) -> bool {
        let list_pages_max = LIST_PAGES_MIN + self.item_pages / ITEMS_PER_LIST_PAGE;
        !self.do_sitemaps_work || self.links_without_item < list_pages_max
    }

    /// Returns whether a URL is another form of one in the sitemaps, as `/collections/sale/products/lamp` is of
    /// `/products/lamp`.
    fn is_copy(&self, url: &Url) -> bool {
        self.item_paths.contains(&PageId::from_text(item_path(url)))
    }

    fn note_listed_item(&mut self, url: &Url) {
        self.do_sitemaps_work = true;
        // The path of `/product.php?id=7` is that of all items.
        if url.query().is_none() {
            self.item_paths.insert(PageId::from_text(item_path(url)));
        }
    }
}

impl Crawl<'_> {
    /// Adds the pages of the known items, and goes on where a limit has cut the run before.
    pub(crate) fn resume(&mut self, Backlog { visits, links }: Backlog) {
        let plan = self.plan();
        if !plan.explores() {
            return;
        }

        let do_all_fit = self.frontier.remember(self.history.known.pages.iter(), visits, self.limits.pages_max);
        if !do_all_fit {
            self.reach_limit("pages_max", self.pages_limit(), None);
        }
        self.exploration.item_pages = self.history.known.pages.len();

        // The backlog does not tell which page had a link, so a start page stands in for that.
        let first_start = plan.start.first().and_then(|start| start_on_site(&plan, start));
        for url in links {
            if let Some(start) = start_on_site(&plan, &url).or(first_start) {
                self.defer(url, Via::Link, start);
            }
        }
    }

    /// Returns what the next run needs to go on, if a limit has cut this one.
    pub(crate) fn take_backlog(&mut self) -> Option<Backlog> {
        let has_pages_left = self.is_cut || self.statistics.limits_reached.contains("pages_max");
        if !self.context.plan.explores() || !has_pages_left {
            return None;
        }
        let links = self.frontier.waiting_links().chain(self.deferred_links()).take(DEFERRED_LINKS_MAX);
        let links = links.cloned().collect();
        Some(Backlog { links, visits: self.frontier.take_visits() })
    }

    /// Returns the links that wait for the end of the sitemaps, or for their turn.
    pub(crate) fn deferred_links(&self) -> impl Iterator<Item = &Url> {
        let links = self.exploration.deferred.iter().filter(|link| !self.frontier.routes.contains_key(&link.page_id));
        links.map(|link| &link.url)
    }

    /// Returns the first reason that a page has shown for having no item.
    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        self.exploration.obstacle
    }

    /// Returns the amounts from which the user of a preview can choose the price.
    pub(crate) fn take_amounts(&mut self) -> Vec<ShownAmount> {
        std::mem::take(&mut self.exploration.amounts)
    }

    /// Returns whether the links of an item page are wanted. Its "similar items" matter only if no sitemap lists them.
    pub(super) fn explores(&self, target: &Target) -> bool {
        self.context.plan.explores() && (target.via == Via::Start || !self.exploration.do_sitemaps_work)
    }

    /// Returns whether the cookies that a page sets are kept from the other pages. Any link that the user has not selected
    /// may choose a currency or a country, as `/?currency=USD` does. The scripts of a page need its cookies, though.
    pub(super) fn isolates_cookies(&self, target: &Target) -> bool {
        self.context.plan.explores() && target.via != Via::Start && self.context.browser.is_none()
    }

    /// Lets the crawl look for items. Returns false if it must not.
    pub(super) fn begin_search(&mut self) -> bool {
        self.exploration.is_searching = !self.exploration.is_recheck;
        self.exploration.is_searching
    }

    /// Fetches robots.txt if the search begins with this visit. A copy from an earlier run may name other sitemaps.
    pub(super) async fn renew_robots_for_search(&mut self, visit: &Visit) {
        let Visit { target, outcome, .. } = visit;
        let (VisitOutcome::Fetched(content) | VisitOutcome::Unchanged(content)) = outcome else { return };
        let may_search = self.context.plan.explores() && !self.exploration.is_recheck;
        if !may_search || target.via != Via::Start {
            return;
        }

        let is_redirect = content.refresh.is_some();
        if !is_redirect && !self.is_item_page(target, content) {
            self.gate.renew(&self.context.fetcher, &target.url, &mut self.statistics).await;
        }
    }

    /// Takes the links of a page, and follows or defers them. Returns what the page has shown.
    pub(super) fn explore(&mut self, target: &Target, content: &mut PageContent) -> PageStatus {
        let has_items = content.has_items();
        let is_list = !content.links.is_empty() && !looks_like_an_item(&target.url);
        if has_items && matches!(target.via, Via::Sitemap(_)) {
            self.exploration.note_listed_item(&target.url);
        }

        let is_start = target.via == Via::Start;
        if is_start {
            if !self.is_item_page(target, content) && self.begin_search() {
                self.add_first_sitemaps(target);
                self.take_links(target, content);
            }
        } else if self.exploration.is_searching {
            // Beside sitemaps that work, only pages such as `/sale` are searched, and not those of items.
            let is_left_to_sitemaps = has_items && self.exploration.do_sitemaps_work;
            if !is_left_to_sitemaps {
                self.take_links(target, content);
            }
        }

        // A check for robots, for example, does not show that the page has no item.
        if content.obstacle.is_some() && content.items.is_empty() {
            return PageStatus::Unread;
        }
        PageStatus::Read { has_items, leads_on: is_list || is_start, keyless: content.keyless }
    }

    /// Notes a page that a sitemap lists. A known item shows that the sitemaps work, long before its turn.
    pub(super) fn note_listed_page(&mut self, url: &Url) {
        if self.history.known.pages.contains_key(&self.page_id(url)) {
            self.exploration.note_listed_item(url);
        }
    }

    /// Counts the visit of a new page as one with or without an item of its own.
    pub(super) fn count_visit(&mut self, target: &Target, page_items: Option<&PageItems>) {
        let is_known = self.history.known.pages.contains_key(&target.page_id);
        if target.via == Via::Start || is_known || self.is_counted_after_redirect(target) {
            return;
        }

        let is_link = matches!(target.via, Via::Link | Via::Next);
        if page_items.is_some_and(|page| has_own_item(page, is_link)) {
            self.exploration.item_pages += 1;
            return;
        }
        self.exploration.pages_without_item += 1;
        if is_link {
            self.exploration.links_without_item += 1;
        }
    }

    /// Gives the rest of `pages_max` to the known items, once pages without an item have had their share. So an
    /// endless site cannot keep them from being read. Breaks if the running visits must end before that can be decided.
    ///
    /// With a limit of 100 pages and 30 known items, the last 30 visits go to those if half of the limit has brought nothing.
    pub(super) fn reserve_for_known_items(&mut self) -> ControlFlow<()> {
        let pages_left = self.limits.pages_max.saturating_sub(self.pages_started);
        if pages_left == 0 || pages_left > self.frontier.known_items() {
            return Continue(());
        }
        // A start page and the target of a redirect do not wait.
        if self.frontier.waiting().next().is_some_and(|next| next.via == Via::Start || next.hops > 0) {
            return Continue(());
        }

        let pages_after_start = self.limits.pages_max.saturating_sub(self.context.plan.start.len());
        let share = pages_after_start.div_ceil(PARTS_OF_PAGES_MAX);
        let used = self.exploration.pages_without_item;
        if used >= share {
            self.frontier.revisit_item();
            return Continue(());
        }
        let may_be_used_up = used + self.visiting.len() >= share;
        if may_be_used_up { Break(()) } else { Continue(()) }
    }

    /// Queues more pages when none waits. Returns false if there are none, or if running visits must end first.
    pub(super) async fn explore_further(&mut self) -> bool {
        if self.next_sitemap().is_some() {
            return self.read_sitemap_within_limit().await;
        }

        if !self.enter(Stage::Links) {
            return false;
        }
        if self.follow_deferred_link() {
            return true;
        }

        if !self.enter(Stage::Revisits) || self.is_turned_away() {
            return false;
        }
        // The longest unseen pages may all be dead. They would end each run before it has tried another.
        if !self.has_answered() && self.frontier.revisit_any_item(rand::random()) {
            return true;
        }
        self.frontier.revisit()
    }

    /// Reads the next sitemap. Returns false if `pages_max` leaves no visit for its pages.
    async fn read_sitemap_within_limit(&mut self) -> bool {
        if self.pages_started < self.limits.pages_max {
            self.read_next_sitemap().await;
            return true;
        }
        if self.visiting.is_empty() {
            self.cut("pages_max", self.pages_limit());
        }
        false
    }

    /// Returns whether a page redirects to the one that is visited next, as `/lamp` to `/products/lamp`. Both count once.
    fn is_counted_after_redirect(&self, target: &Target) -> bool {
        let status = self.frontier.routes.get(&target.page_id).map(|route| route.status);
        let Some(PageStatus::Moved { to, .. }) = status else { return false };
        self.frontier.waiting().next().is_some_and(|next| next.page_id == to && next.hops > 0)
    }

    /// Returns the id of the page that a link leads to.
    fn page_id(&self, url: &Url) -> PageId {
        PageId::from_url(&self.frontier.page_url(&self.context.plan, url))
    }

    /// Returns whether a start page stands for itself. The URL of an item tracks that page, also while it shows an error.
    fn is_item_page(&self, start: &Target, content: &PageContent) -> bool {
        content.has_items() || self.history.item_pages.contains(&start.page_id)
    }

    /// Begins a stage when the visits of the one before have ended. Returns whether it has begun.
    fn enter(&mut self, stage: Stage) -> bool {
        if self.visiting.is_empty() {
            self.exploration.stage = self.exploration.stage.max(stage);
        }
        self.exploration.stage >= stage
    }

    /// Returns whether the shop is down, or refuses this scraper. Asking for each item would only add to that.
    fn is_turned_away(&self) -> bool {
        let is_blocked = self.first_error == Some(NoItem::Refused);
        let failures = self.statistics.errors + self.statistics.pages_missing;
        !self.has_answered() && (is_blocked || failures >= FIRST_FAILURES_MAX)
    }

    /// Returns whether the shop has served a page in this run. A recheck follows a crawl that has read some.
    fn has_answered(&self) -> bool {
        !self.has_read_nothing() || self.exploration.is_searching || self.exploration.is_recheck
    }

    /// Follows the links of a page at once if the sitemaps have brought no item. Otherwise they wait for their stage.
    fn take_links(&mut self, target: &Target, content: &mut PageContent) {
        let have_sitemaps_failed = self.exploration.stage > Stage::Sitemaps && !self.exploration.do_sitemaps_work;
        // The items that a list mentions are visited in any case.
        let mentioned: HashSet<&str> = content.items.iter().map(|found| found.item.url.as_str()).collect();
        let next = content.next.drain(..).map(|url| (url, Via::Next));
        let links = content.links.drain(..).map(|url| (url, Via::Link));
        for (url, via) in next.chain(links) {
            if have_sitemaps_failed || mentioned.contains(url.as_str()) {
                self.follow([(url, via)], target.page_id);
            } else {
                self.defer(url, via, target.page_id);
            }
        }
    }

    /// Lets a link wait for [`Stage::Links`], unless the crawl knows its page already.
    fn defer(&mut self, url: Url, via: Via, parent: PageId) {
        let page_id = self.page_id(&url);
        if !self.frontier.recognize(page_id, via, Some(parent)) {
            self.exploration.deferred.push(DeferredLink { url, page_id, via, parent });
        }
    }

    /// Follows the next link that was deferred. Returns false if there is none, or if links have had their share.
    fn follow_deferred_link(&mut self) -> bool {
        if !self.exploration.is_searching || !self.exploration.may_follow_more() {
            return false;
        }
        let Some(DeferredLink { url, via, parent, .. }) = self.exploration.deferred.pop() else { return false };
        if !self.exploration.is_copy(&url) {
            self.follow([(url, via)], parent);
        }
        true
    }
}

/// Returns whether a page presents an item itself, unlike a list that mentions some.
fn has_own_item(page: &PageItems, is_link: bool) -> bool {
    page.items.iter().any(|found| {
        // Links such as `/products/lamp?colour=red` may lead to copies of an item without end.
        let is_copy = is_link && found.canonical.is_some();
        found.placement != Placement::Mentioned && !is_copy
    })
}
