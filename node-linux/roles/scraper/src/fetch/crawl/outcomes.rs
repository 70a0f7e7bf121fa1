//! Records the outcome of each visit: counts it, queues its links and redirects, and applies the limits on items.

use symphony_model::secret::Redacted;
use url::Url;

use super::{Crawl, NoItem};
use crate::{
    extract::{
        content::{FoundItem, Obstacle, PageContent, Placement},
        looks_like_an_item,
    },
    fetch::{
        client::Redirect,
        frontier::{Admission, Target, Via},
        visit::{Visit, VisitOutcome},
    },
    hash::PageId,
    progress::{Visited, findings::Severity},
    state::{
        page_items::PageItems,
        routes::{HOPS_MAX, PageStatus},
    },
    urls::LENGTH_MAX,
};

/// Largest mean size of the items of a run, in bytes.
const ITEM_SIZE_MEAN_MAX: usize = 1024;

impl Crawl<'_> {
    /// Counts a visit, queues the pages that it found, and returns its items.
    pub(crate) fn record_visit(&mut self, visit: Visit) -> Option<PageItems> {
        let Visit { target, outcome, retries, bytes } = visit;
        self.statistics.retries += u64::from(retries);
        self.statistics.bytes += bytes;
        let mut visited = Visited::Other;
        let mut page_items = None;
        match outcome {
            VisitOutcome::Fetched(PageContent { refresh: Some(to), .. })
            | VisitOutcome::Unchanged(PageContent { refresh: Some(to), .. }) => {
                self.follow_redirect(&target, Redirect { to, permanent: false, sets_cookie: false });
            }
            VisitOutcome::Redirect(redirect) => self.follow_redirect(&target, redirect),
            VisitOutcome::Fetched(content) => {
                self.statistics.pages_fetched += 1;
                visited = Visited::Fetched;
                page_items = self.accept(&target, content);
            }
            VisitOutcome::Unchanged(content) => {
                self.statistics.pages_unchanged += 1;
                visited = Visited::Unchanged;
                page_items = self.accept(&target, content);
            }
            VisitOutcome::Missing(status) => {
                self.statistics.pages_missing += 1;
                tracing::debug!(url = %Redacted(&target.url), status, "missing page");
                self.frontier.record(target.page_id, PageStatus::Missing);
                let reason = format!("missing ({status})");
                if self.is_named_item(&target) {
                    // The answer hides no other page, so the crawl stays complete and can find the item gone.
                    self.is_partial = true;
                    self.warn_of_start(&target, &reason);
                } else {
                    self.miss(&target, &reason);
                }
            }
            VisitOutcome::NoPage(content_type) if target.via == Via::Start && self.context.plan.explores() => {
                self.start_at_sitemap(target.url.clone(), &content_type);
            }
            VisitOutcome::NoPage(content_type) => {
                self.statistics.pages_skipped += 1;
                tracing::debug!(url = %Redacted(&target.url), content_type, "not HTML");
                self.miss(&target, &format!("{content_type} is not HTML"));
            }
            VisitOutcome::Blocked(reason) => {
                self.first_error.get_or_insert(NoItem::Refused);
                self.give_up(&target, &reason);
                visited = Visited::Failed;
            }
            VisitOutcome::Failed(reason) => {
                self.give_up(&target, &reason);
                visited = Visited::Failed;
            }
            VisitOutcome::Paused(paused) => {
                self.cut("retry_after", format!("the run is incomplete: {paused}; raise `delay` if this repeats"));
                self.statistics.errors += 1;
                self.start_failure.get_or_insert_with(|| format!("{}: {paused}", target.url));
                visited = Visited::Failed;
            }
        }
        self.count_visit(&target, page_items.as_ref());
        self.meter.visited(visited, retries, self.frontier.len());
        page_items
    }

    /// Queues the targets of links. Returns whether one of the targets is new, or has shown an item in an earlier run.
    pub(super) fn follow(&mut self, links: impl IntoIterator<Item = (Url, Via)>, parent: PageId) -> bool {
        let plan = self.plan();
        let mut leads_on = false;
        for (url, via) in links {
            match self.frontier.link(&plan, &url, via, Some(parent)) {
                Admission::New => leads_on = true,
                Admission::Known(page_id) => {
                    leads_on |= page_id != parent && self.history.item_pages.contains(&page_id);
                }
                Admission::Foreign => self.leave_out(&url),
                Admission::Full => self.reach_limit("pages_max", self.pages_limit(), None),
            }
        }
        leads_on
    }

    /// Records a page that was read, queues its links, and returns its items.
    fn accept(&mut self, target: &Target, mut content: PageContent) -> Option<PageItems> {
        self.add_findings(target, &mut content);
        self.matched.append(&mut content.matched);

        let is_paged = target.via == Via::Next || !content.next.is_empty();
        let variant_pages = content.variants.iter().flatten().map(PageId::from_url).collect();
        self.note_page(target, &mut content);
        let status = if self.context.plan.explores() {
            self.explore(target, &mut content)
        } else {
            self.follow_selected_links(target, &mut content)
        };
        self.frontier.record(target.page_id, status);
        if let Some(variants) = content.variants.filter(|_| !self.exploration.is_recheck) {
            self.follow(variants.into_iter().map(|url| (url, Via::Variant)), target.page_id);
        }

        let items = self.limit_items(content.items);
        content.incomplete.append(&mut content.withheld);
        let is_empty = items.is_empty() && content.incomplete.is_empty();
        (!is_empty).then_some(PageItems {
            page_id: target.page_id,
            is_paged,
            is_discovered: self.context.plan.explores() && target.via != Via::Start,
            is_unlinked: target.via == Via::Known,
            was_overlooked: self.was_overlooked(target.page_id),
            items,
            incomplete: content.incomplete,
            variant_pages,
        })
    }

    /// Queues the links that the settings have found on a page. Returns what the page has shown.
    fn follow_selected_links(&mut self, target: &Target, content: &mut PageContent) -> PageStatus {
        let next = content.next.drain(..).map(|url| (url, Via::Next));
        let has_links = self.follow(next.chain(content.links.drain(..).map(|url| (url, Via::Link))), target.page_id);

        let leads_on = has_links || content.items.iter().any(|found| found.placement != Placement::Page);
        let has_items = !content.items.is_empty();
        if target.via == Via::Start && self.context.plan.products_only && !has_items && !has_links {
            self.note_unread_start(target, "it shows no product");
        }
        PageStatus::Read { has_items, leads_on, keyless: content.keyless }
    }

    /// Reports what a page has left out, and the values that may be wrong.
    fn add_findings(&mut self, target: &Target, content: &mut PageContent) {
        let incomplete = content.incomplete.len() as u64 + u64::from(content.keyless);
        self.statistics.items_incomplete += incomplete;
        if content.keyless > 0 && self.context.plan.key.is_none() {
            let sentence = "a page has several items, which are left out: set `key` to the field that tells them apart";
            self.findings.add_at(Severity::Broken, sentence, &target.url);
        } else if incomplete > 0 && self.context.plan.item.is_some() {
            // Without `item`, a required field is the usual way to tell the pages with an item from the others.
            self.findings.warn("items without their key or a required field are left out of a page", &target.url);
        }

        if content.cut {
            let sentence = "the run is incomplete: a page has more than 4 MiB of items or 2 MiB of links";
            self.reach_limit("page_size", sentence.to_owned(), Some(&target.url));
        }
        if content.has_long_link {
            let sentence =
                format!("the run is incomplete: a link has more than {LENGTH_MAX} bytes, and is not followed");
            self.reach_limit("page_size", sentence, Some(&target.url));
        }

        // A login or a contact form may have a challenge, too. So warn only about a page that continues a list, or that
        // probably has an item.
        let is_wanted = || self.history.item_pages.contains(&target.page_id) || looks_like_an_item(&target.url);
        if content.obstacle == Some(Obstacle::Block) && (target.via == Via::Next || is_wanted()) {
            self.is_partial |= self.context.plan.next.is_none() && target.via == Via::Next;
            self.findings.warn(Obstacle::Block.explain(), &target.url);
        }
        for doubt in std::mem::take(&mut content.doubts) {
            self.findings.warn(doubt, &target.url);
        }
    }

    /// Accepts the items of a page, up to the limits.
    fn limit_items(&mut self, mut items: Vec<FoundItem>) -> Vec<FoundItem> {
        let items_max = self.limits.items_max;
        let fit = items.iter().take_while(|found| {
            // An item that a list mentions counts on its own page.
            self.items_taken += usize::from(found.placement != Placement::Mentioned);
            self.items_size += found.stored_size();
            self.items_taken <= items_max && self.items_size <= items_max.saturating_mul(ITEM_SIZE_MEAN_MAX)
        });
        let fit = fit.count();
        if fit < items.len() {
            let limit = format!("items_max = {items_max} items, or 1 KiB for each");
            self.cut("items_max", format!("the run is incomplete: the site has more than {limit}; raise that"));
            items.truncate(fit);
        }
        items
    }

    fn follow_redirect(&mut self, from: &Target, Redirect { to, permanent, sets_cookie }: Redirect) {
        if from.hops >= HOPS_MAX {
            return self.give_up(from, &format!("too many redirects: more than {HOPS_MAX}"));
        }
        let (admission, page_id) = self.frontier.redirect(&self.context.plan, from, to.clone(), sets_cookie);
        self.frontier.record(from.page_id, PageStatus::Moved { to: page_id, permanent });
        match admission {
            Admission::Known(_) if self.redirects_in_circles(page_id) => self.give_up(from, "too many redirects"),
            Admission::New | Admission::Known(_) => {}
            Admission::Foreign => self.leave_out(&to),
            Admission::Full => self.reach_limit("pages_max", self.pages_limit(), None),
        }
    }

    /// Returns whether `page_id` starts a longer chain of known redirects than is followed, such as a loop.
    fn redirects_in_circles(&self, page_id: PageId) -> bool {
        let redirect_target = |page_id: &PageId| match self.frontier.routes.get(page_id)?.status {
            PageStatus::Moved { to, .. } => Some(to),
            _ => None,
        };
        std::iter::successors(Some(page_id), redirect_target).nth(usize::from(HOPS_MAX) + 1).is_some()
    }

    fn leave_out(&mut self, url: &Url) {
        self.statistics.links_off_site += 1;
        let sentence = "a link or redirect to another host is not followed: add the host to `start`, or name it with \
                        its scheme in `follow`";
        self.findings.warn(sentence, url);
    }
}
