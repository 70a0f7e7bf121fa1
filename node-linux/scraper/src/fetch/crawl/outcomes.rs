//! What a crawl does with the outcome of a visit.

use url::Url;

use super::Crawl;
use crate::{
    extract::{
        content::{Found, Obstacle, PageContent, Standing},
        looks_like_a_product,
    },
    fetch::{
        client::Redirect,
        frontier::{Admission, Stop, Way},
        visit::{Visit, VisitOutcome},
    },
    hash::Place,
    progress::Visited,
    state::{
        page_items::Harvest,
        routes::{HOPS_MAX, Reading},
    },
    urls::LENGTH_MAX,
};

/// Largest mean size of the items of a run, in bytes.
const ITEM_SIZE_MEAN_MAX: usize = 1024;

impl Crawl<'_> {
    /// Counts a visit, queues the pages that it found, and returns its items.
    pub(crate) fn absorb(&mut self, visit: Visit) -> Option<Harvest> {
        let Visit { stop, outcome, retries, bytes } = visit;
        self.statistics.retries += u64::from(retries);
        self.statistics.bytes += bytes;
        let mut visited = Visited::Other;
        let mut harvest = None;
        match outcome {
            VisitOutcome::Fetched(PageContent { refresh: Some(to), .. })
            | VisitOutcome::Unchanged(PageContent { refresh: Some(to), .. }) => {
                self.follow_redirect(&stop, Redirect { to, permanent: false, sets_cookie: false });
            }
            VisitOutcome::Redirect(redirect) => self.follow_redirect(&stop, redirect),
            VisitOutcome::Fetched(content) => {
                self.statistics.pages_fetched += 1;
                visited = Visited::Fetched;
                harvest = self.accept(&stop, content);
            }
            VisitOutcome::Unchanged(content) => {
                self.statistics.pages_unchanged += 1;
                visited = Visited::Unchanged;
                harvest = self.accept(&stop, content);
            }
            VisitOutcome::Missing(status) => {
                self.statistics.pages_missing += 1;
                tracing::debug!(url = %stop.url, status, "missing page");
                self.frontier.record(stop.place, Reading::Missing);
                self.miss(&stop, &format!("missing ({status})"));
            }
            VisitOutcome::NoPage(content_type) if stop.way == Way::Start && self.tools.plan.explores() => {
                self.start_at_sitemap(stop.url, &content_type);
            }
            VisitOutcome::NoPage(content_type) => {
                self.statistics.pages_skipped += 1;
                tracing::debug!(url = %stop.url, content_type, "not HTML");
                self.miss(&stop, &format!("{content_type} is not HTML"));
            }
            VisitOutcome::Failed(reason) => {
                self.give_up(&stop, &reason);
                visited = Visited::Failed;
            }
            VisitOutcome::Paused(paused) => {
                self.cut("retry_after", format!("the run is incomplete: {paused}; raise `delay` if this repeats"));
                self.statistics.errors += 1;
                self.start_failure.get_or_insert_with(|| format!("{}: {paused}", stop.url));
                visited = Visited::Failed;
            }
        }
        self.meter.visited(visited, retries, self.frontier.len());
        harvest
    }

    /// Queues the targets of links. Returns whether one of them is new, or has shown an item before.
    pub(super) fn follow(&mut self, links: impl IntoIterator<Item = (Url, Way)>, parent: Place) -> bool {
        let plan = self.plan();
        let mut leads_on = false;
        for (url, way) in links {
            match self.frontier.link(&plan, &url, way, Some(parent)) {
                Admission::New => leads_on = true,
                Admission::Known(place) => leads_on |= place != parent && self.past.item_pages.contains(&place),
                Admission::Foreign => self.leave_out(&url),
                Admission::Full => self.reach_limit("pages_max", self.pages_limit(), None),
            }
        }
        leads_on
    }

    /// Records a page that was read, queues its links, and returns its items.
    fn accept(&mut self, stop: &Stop, mut content: PageContent) -> Option<Harvest> {
        self.add_findings(stop, &mut content);
        self.matched.append(&mut content.matched);

        let is_paged = stop.way == Way::Next || !content.next.is_empty();
        let has_links = self.exploration_takes_links(stop, &mut content);
        let next = content.next.into_iter().map(|url| (url, Way::Next));
        let has_links =
            self.follow(next.chain(content.links.into_iter().map(|url| (url, Way::Link))), stop.place) || has_links;
        let variant_pages = content.variants.iter().flatten().map(Place::of).collect();
        // A shop may link only the variants that it has in stock, so the known ones are visited too.
        if let Some(variants) = content.variants {
            let known = self.past.children.get(&stop.place).into_iter().flatten().cloned();
            self.follow(variants.into_iter().chain(known).map(|url| (url, Way::Link)), stop.place);
        }
        let leads_on = has_links || content.items.iter().any(|found| found.standing != Standing::Page);
        let has_items = !content.items.is_empty();
        self.frontier.record(stop.place, Reading::Read { has_items, leads_on, keyless: content.keyless });

        let items = self.take(content.items);
        content.incomplete.append(&mut content.withheld);
        let is_empty = items.is_empty() && content.incomplete.is_empty();
        (!is_empty).then_some(Harvest {
            place: stop.place,
            is_paged,
            items,
            incomplete: content.incomplete,
            variant_pages,
        })
    }

    /// Reports what a page has left out, and the values that may be wrong.
    fn add_findings(&mut self, stop: &Stop, content: &mut PageContent) {
        let incomplete = content.incomplete.len() as u64 + u64::from(content.keyless);
        self.statistics.items_incomplete += incomplete;
        // Without `item`, a required field is the usual way to tell the pages with an item from the others.
        if incomplete > 0 && self.tools.plan.item.is_some() {
            self.findings.warn("items without their key or a required field are left out of a page", &stop.url);
        }
        if content.cut {
            let sentence = "the run is incomplete: a page has more than 4 MiB of items or 2 MiB of links";
            self.reach_limit("page_size", sentence.to_owned(), Some(&stop.url));
        }
        if content.has_long_link {
            let sentence =
                format!("the run is incomplete: a link has more than {LENGTH_MAX} bytes, and is not followed");
            self.reach_limit("page_size", sentence, Some(&stop.url));
        }
        // A login or a contact form may have a challenge, too.
        let is_wanted = || self.past.item_pages.contains(&stop.place) || looks_like_a_product(&stop.url);
        if content.obstacle == Some(Obstacle::Block) && (stop.way == Way::Next || is_wanted()) {
            self.findings.warn(Obstacle::Block.explain(), &stop.url);
        }
        for doubt in std::mem::take(&mut content.doubts) {
            self.findings.warn(doubt, &stop.url);
        }
    }

    /// Accepts the items of a page, up to the limits.
    fn take(&mut self, mut items: Vec<Found>) -> Vec<Found> {
        let items_max = self.limits.items_max;
        let fit = items.iter().take_while(|found| {
            // A product that a list mentions counts on its own page.
            self.items_taken += usize::from(found.standing != Standing::Mentioned);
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

    fn follow_redirect(&mut self, from: &Stop, Redirect { to, permanent, sets_cookie }: Redirect) {
        if from.hops >= HOPS_MAX {
            return self.give_up(from, "too many redirects");
        }
        let (admission, place) = self.frontier.redirect(&self.tools.plan, from, to.clone(), sets_cookie);
        self.frontier.record(from.place, Reading::Moved { to: place, permanent });
        match admission {
            Admission::Known(_) if self.redirects_in_circles(place) => self.give_up(from, "too many redirects"),
            Admission::New | Admission::Known(_) => {}
            Admission::Foreign => self.leave_out(&to),
            Admission::Full => self.reach_limit("pages_max", self.pages_limit(), None),
        }
    }

    /// Returns whether `place` starts a longer chain of known redirects than is followed, such as a loop.
    fn redirects_in_circles(&self, place: Place) -> bool {
        let target = |place: &Place| match self.frontier.routes.get(place)?.reading {
            Reading::Moved { to, .. } => Some(to),
            _ => None,
        };
        std::iter::successors(Some(place), target).nth(usize::from(HOPS_MAX) + 1).is_some()
    }

    fn leave_out(&mut self, url: &Url) {
        self.statistics.links_off_site += 1;
        let sentence = "a link or redirect to another host is not followed: add the host to `start`, or name it with \
                        its scheme in `follow`";
        self.findings.warn(sentence, url);
    }
}
