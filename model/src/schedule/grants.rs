//! Chooses the due runs that a polling scraper gets.

use std::collections::HashSet;

use super::{Schedule, ScheduledSite, Scraper};
use crate::work::{Grant, Orders, Poll, Running};

/// A scraper leaves a run to one that has at least this many runs fewer.
const IMBALANCE: usize = 4;

/// It does so until the run is this late.
const BALANCE_WAIT_MS: i64 = 2_000;

impl Schedule {
    /// Fills the slots of a scraper with the runs that have been due longest.
    pub(super) fn hand_out(&mut self, poll: &Poll, orders: &mut Orders, now_ms: i64) {
        let runs = self.scrapers.values().filter(|it| it.alive_until_ms > now_ms).flat_map(|it| &it.running);
        let in_progress: HashSet<_> = runs.clone().map(|run| &run.site).collect();
        let mut taken: HashSet<_> = runs.flat_map(|run| &run.hosts).collect();
        let mut started = Vec::new();
        let mut large_slots = poll.large_slots;
        let mut next_at_ms = i64::MAX;
        for (due_at_ms, id) in &self.queue {
            if *due_at_ms > now_ms || started.len() >= poll.slots {
                next_at_ms = next_at_ms.min(*due_at_ms);
                break;
            }
            let Some(wanted) = self.sites.get(id).filter(|_| !in_progress.contains(id)) else { continue };
            let is_large = self.schedules.get(id).is_some_and(|schedule| schedule.is_large);
            let is_free = wanted.hosts.iter().all(|host| !taken.contains(host));
            if !is_free || (is_large && large_slots == 0) || self.able(wanted, now_ms).next().is_none() {
                continue;
            }
            // A host waits for its site that has been due longest, whichever scraper will take that.
            taken.extend(&wanted.hosts);
            if let Some(until_ms) =
                wanted.hosts.iter().filter_map(|host| self.rests.get(host)).max().filter(|ms| **ms > now_ms)
            {
                next_at_ms = next_at_ms.min(*until_ms);
            } else if self.goes_to(wanted, *due_at_ms, &poll.scraper, poll.running.len() + started.len(), now_ms) {
                large_slots -= usize::from(is_large);
                let ScheduledSite { site, version, wanted_at_ms, hosts, .. } = wanted.clone();
                started.push(Running { site: id.clone(), hosts, version: Some(version), ..Running::default() });
                orders.start.push(Grant {
                    site,
                    version,
                    wanted_at_ms,
                    is_large,
                    settings: None,
                    product: None,
                    cadence: None,
                    routine: None,
                });
            }
        }
        orders.next_in_ms = (now_ms + 1..i64::MAX).contains(&next_at_ms).then(|| next_at_ms.abs_diff(now_ms));
        started.iter().for_each(|run| self.give(&run.site, &poll.scraper));
        if let Some(scraper) = self.scrapers.get_mut(&poll.scraper) {
            scraper.slots = poll.slots - started.len();
            scraper.running.extend(started);
        }
    }

    /// Returns whether a due run goes to a scraper that has `runs` already.
    fn goes_to(&self, wanted: &ScheduledSite, due_at_ms: i64, scraper: &str, runs: usize, now_ms: i64) -> bool {
        let holder = self.holder(&wanted.site.id);
        // The last scraper has the site's pages in its cache. It may also have begun the run without a leader.
        let comes_first = |id: &str, other: &Scraper| {
            let is_idler = other.slots > 0 && other.running.len() + IMBALANCE <= runs;
            (holder == Some(id) && other.polled_at_ms < Some(due_at_ms))
                || (is_idler && now_ms - due_at_ms < BALANCE_WAIT_MS)
        };
        self.able(wanted, now_ms).any(|(id, _)| id == scraper)
            && !self.able(wanted, now_ms).any(|(id, other)| id != scraper && comes_first(id, other))
    }

    /// Returns the scrapers that may run a site. One with outdated settings may only if no other is alive.
    fn able<'a>(&'a self, wanted: &'a ScheduledSite, now_ms: i64) -> impl Iterator<Item = (&'a str, &'a Scraper)> {
        let sources = &wanted.declared_by;
        let has_current = sources.iter().any(|(id, counts)| *counts && self.alive(id, now_ms).is_some());
        let may = move |id: &str| sources.is_empty() || sources.iter().any(|it| it.0 == id && (it.1 || !has_current));
        let all = self.scrapers.iter().map(|(id, scraper)| (id.as_str(), scraper));
        all.filter(move |(id, scraper)| scraper.alive_until_ms > now_ms && may(id))
    }
}
