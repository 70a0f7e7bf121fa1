//! Chooses the due runs that a polling scraper gets.
//!
//! The runs that have been due longest come first. A run is left for a later poll if its host is busy or must rest, or
//! if another scraper comes first:
//!
//! - The site's last scraper, its *holder*, has not polled since the run became due. It has the site's pages in its
//!   cache.
//! - Another scraper has a free slot and at least four runs fewer, and the run is less than 2 s late.
//!
//! For example, scraper A has 6 runs, and B has 2. A new site's run waits for B's poll, but after 2 s it goes to A too.

use std::collections::HashSet;

use super::{Schedule, ScheduledSite, Scraper};
use crate::work::{Grant, Orders, Poll, Running};

/// A run waits for another scraper that has a free slot and at least this many runs fewer.
const IMBALANCE_RUNS_MIN: usize = 4;

/// A run stops waiting for such a scraper when it is this late.
const BALANCE_WAIT_MS: i64 = 2_000;

impl Schedule {
    /// Fills the slots of a scraper with the runs that have been due longest, and tells it when there may be more.
    pub(super) fn hand_out(&mut self, poll: &Poll, orders: &mut Orders, now_ms: i64) {
        let runs = self.scrapers.values().filter(|it| it.alive_until_ms > now_ms).flat_map(|it| &it.running);
        let running_sites: HashSet<_> = runs.clone().map(|run| &run.site).collect();
        let mut taken_hosts: HashSet<_> = runs.flat_map(|run| &run.hosts).collect();

        let mut started = Vec::new();
        let mut large_slots = poll.large_slots;
        let mut next_at_ms = i64::MAX;
        for (due_at_ms, id) in &self.by_due_time {
            if *due_at_ms > now_ms || started.len() >= poll.slots {
                next_at_ms = next_at_ms.min(*due_at_ms);
                break;
            }
            // A site stays due during its run.
            let Some(scheduled) = self.sites.get(id).filter(|_| !running_sites.contains(id)) else { continue };

            // A site that cannot start for one of these reasons does not delay the other sites of its hosts.
            let is_large = self.schedules.get(id).is_some_and(|schedule| schedule.is_large);
            let lacks_slot = is_large && large_slots == 0;
            let is_host_taken = scheduled.hosts.iter().any(|host| taken_hosts.contains(host));
            if is_host_taken || lacks_slot || self.eligible_scrapers(scheduled, now_ms).next().is_none() {
                continue;
            }

            // From here on, the hosts are reserved for this site, even if it waits for a rest or for another scraper.
            taken_hosts.extend(&scheduled.hosts);

            let rest_until_ms = scheduled.hosts.iter().filter_map(|host| self.rests.get(host).copied()).max();
            if let Some(until_ms) = rest_until_ms.filter(|until_ms| *until_ms > now_ms) {
                next_at_ms = next_at_ms.min(until_ms);
                continue;
            }

            let run_count = poll.running.len() + started.len();
            if self.goes_to(scheduled, *due_at_ms, &poll.scraper, run_count, now_ms) {
                large_slots -= usize::from(is_large);
                started.push(scheduled.new_run());
                orders.start.push(scheduled.grant(is_large));
            }
        }

        // A time in the past is that of a run for which the scraper has no slot.
        let is_next_known = next_at_ms > now_ms && next_at_ms != i64::MAX;
        orders.next_in_ms = is_next_known.then(|| next_at_ms.abs_diff(now_ms));

        // The runs count at once, so that no other scraper gets their hosts before this one polls again.
        for run in &started {
            self.set_holder(&run.site, &poll.scraper);
        }
        if let Some(scraper) = self.scrapers.get_mut(&poll.scraper) {
            scraper.slots = poll.slots - started.len();
            scraper.running.extend(started);
        }
    }

    /// Returns whether a due run goes to a `scraper` that has `run_count` runs already, or waits for another scraper.
    fn goes_to(&self, scheduled: &ScheduledSite, due_at_ms: i64, scraper: &str, run_count: usize, now_ms: i64) -> bool {
        let holder = self.holder(&scheduled.site.id);
        let comes_first = |id: &str, other: &Scraper| {
            // The holder gets one poll to take the run. It has the site's pages in its cache, and it may have begun the
            // run without a leader. A holder that has not polled this leader yet is awaited too: `None` is less than
            // any time.
            let is_awaited_holder = holder == Some(id) && other.polled_at_ms < Some(due_at_ms);
            let is_less_busy = other.slots > 0 && other.running.len() + IMBALANCE_RUNS_MIN <= run_count;
            is_awaited_holder || (is_less_busy && now_ms - due_at_ms < BALANCE_WAIT_MS)
        };

        let eligible = || self.eligible_scrapers(scheduled, now_ms);
        eligible().any(|(id, _)| id == scraper)
            && !eligible().any(|(id, other)| id != scraper && comes_first(id, other))
    }

    /// Returns the living scrapers that may run a site, with their ids.
    ///
    /// A site from the API may go to any scraper. A site from files goes only to a scraper whose file has it. A scraper with
    /// outdated settings gets it only if none with the current ones is alive.
    fn eligible_scrapers<'a>(
        &'a self,
        scheduled: &'a ScheduledSite,
        now_ms: i64,
    ) -> impl Iterator<Item = (&'a str, &'a Scraper)> {
        let declared_by = &scheduled.declared_by;
        let is_current_alive = declared_by.iter().any(|it| it.is_current && self.alive(&it.id, now_ms).is_some());
        let may_run = move |id: &str| {
            declared_by.is_empty() || declared_by.iter().any(|it| it.id == id && (it.is_current || !is_current_alive))
        };

        let all = self.scrapers.iter().map(|(id, scraper)| (id.as_str(), scraper));
        all.filter(move |(id, scraper)| scraper.alive_until_ms > now_ms && may_run(id))
    }
}

impl ScheduledSite {
    /// Returns a run of this site, as the scraper's next poll will report it.
    fn new_run(&self) -> Running {
        Running {
            site: self.site.id.clone(),
            hosts: self.hosts.clone(),
            version: Some(self.version),
            ..Running::default()
        }
    }

    /// Returns the grant of a run, without the parts that come from the database.
    fn grant(&self, is_large: bool) -> Grant {
        Grant {
            site: self.site.clone(),
            version: self.version,
            wanted_at_ms: self.wanted_at_ms,
            is_large,
            settings: None,
            expectation: None,
            cadence: None,
            routine: None,
        }
    }
}
