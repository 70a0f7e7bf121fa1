//! Decides which scraper gets which run.
//!
//! A run holds the hosts of its site for as long as its scraper keeps polling, so one run at a time visits a host. Leases
//! are not stored: a site stays due until its run has ended, and the next leader keeps it for its last scraper until
//! that one has polled or timed out.

mod cadence;
mod grants;
pub mod round;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Deserialize;

pub use self::cadence::{Cadence, CheckEnd};
use super::work::{Ended, Grant, Orders, Poll, Running, SiteRef};
use crate::lease::{RunProgress, SILENT_AFTER_MS};

/// Longest time for which a host rests.
const REST_MAX_MS: u64 = 24 * 3600 * 1000;

/// Longest time that a grant and a poll take together. A greater difference between the two due times of an [`Ended`] comes
/// from a step of the clock.
const TRANSIT_MAX_MS: u64 = 10_000;

/// A site as its definition has it: the input of the schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduledSite {
    /// The site.
    pub site: SiteRef,
    /// The hosts of its start pages.
    pub hosts: Vec<String>,
    /// Whether it may have runs.
    pub is_active: bool,
    /// Version of its settings.
    pub version: u64,
    /// When a run was last asked for.
    pub wanted_at_ms: i64,
    /// The scrapers whose files have it, and whether their settings count. Without any, every scraper may run it.
    pub declared_by: Vec<(String, bool)>,
}

/// When a site is due, and which scraper had it last. The database stores this. Times are by the database's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct SiteSchedule {
    /// Id of the site.
    pub site: String,
    /// When the next run is due; none if it has no interval.
    pub due_at_ms: Option<i64>,
    /// The [`ScheduledSite::wanted_at_ms`] that the last run has served.
    pub served_at_ms: Option<i64>,
    /// The scraper of its latest run.
    pub holder: Option<String>,
    /// Whether the last run needed much memory.
    pub is_large: bool,
    /// Until when its hosts get no request.
    pub rest_until_ms: i64,
    /// Start of the latest run that has ended, by its scraper's clock.
    pub ended_run_ms: Option<i64>,
}

/// The sites, the scrapers and their runs, as one leader knows them.
#[derive(Default)]
pub struct Schedule {
    sites: HashMap<String, ScheduledSite>,
    schedules: HashMap<String, SiteSchedule>,
    /// The active sites, by the time at which they are due.
    queue: BTreeSet<(i64, String)>,
    scrapers: BTreeMap<String, Scraper>,
    /// Until when each host gets no request.
    rests: HashMap<String, i64>,
    /// The sites whose schedules have changed since they were stored.
    unsaved: BTreeSet<String>,
    /// The latest run of each site, if it has ended under this leader and no other was granted since.
    last_runs: HashMap<String, LastRun>,
    began_at_ms: i64,
    /// When the sites were set. A request for a run with a later time comes from a clock that was ahead.
    sites_set_at_ms: i64,
}

struct LastRun {
    scraper: String,
    version: Option<u64>,
    wanted_at_ms: Option<i64>,
    started_at_ms: i64,
}

#[derive(Default)]
struct Scraper {
    /// None until it has declared its sites.
    process: Option<u32>,
    last_poll: u64,
    polled_at_ms: Option<i64>,
    alive_until_ms: i64,
    running: Vec<Running>,
    slots: usize,
    /// What its next poll tells it to stop.
    stop: Vec<SiteRef>,
}

impl Schedule {
    /// Begins with the stored schedules. Their scrapers count as alive, because they may have runs.
    pub fn new(schedules: Vec<SiteSchedule>, now_ms: i64) -> Self {
        let alive =
            |id: &String| (id.clone(), Scraper { alive_until_ms: now_ms + SILENT_AFTER_MS, ..Scraper::default() });
        let scrapers = schedules.iter().filter_map(|schedule| schedule.holder.as_ref()).map(alive).collect();
        let schedules = schedules.into_iter().map(|schedule| (schedule.site.clone(), schedule)).collect();
        Self { schedules, scrapers, began_at_ms: now_ms, ..Self::default() }
    }

    /// Replaces all sites.
    pub fn set_sites(&mut self, sites: impl Iterator<Item = ScheduledSite>, now_ms: i64) {
        self.sites_set_at_ms = now_ms;
        let before = std::mem::replace(&mut self.sites, sites.map(|wanted| (wanted.site.id.clone(), wanted)).collect());
        for (id, old) in before {
            let has_ended = |new: &ScheduledSite| new.version != old.version || (old.is_active && !new.is_active);
            if self.sites.get(&id).is_none_or(has_ended) {
                self.last_runs.remove(&id);
                self.tell_holder(old.site);
            }
        }
        self.queue = self.sites.keys().filter_map(|id| Some((self.due_at_ms(id)?, id.clone()))).collect();
        for (wanted, schedule) in
            self.sites.values().filter_map(|wanted| Some((wanted, self.schedules.get(&wanted.site.id)?)))
        {
            rest(&mut self.rests, &wanted.hosts, schedule.rest_until_ms);
        }
    }

    /// Returns whether a scraper has not been heard for long, or has left.
    pub fn is_silent(&self, scraper: &str, now_ms: i64) -> bool {
        now_ms >= self.scrapers.get(scraper).map_or(self.began_at_ms + SILENT_AFTER_MS, |it| it.alive_until_ms)
    }

    /// Returns whether another process that is alive uses the id of a scraper.
    pub fn is_taken(&self, scraper: &str, process: u32, now_ms: i64) -> bool {
        self.alive(scraper, now_ms).and_then(|it| it.process).is_some_and(|other| other != process)
    }

    /// Notes that a scraper has declared its sites. At its start they are due, except those that another one has.
    pub fn declared(&mut self, id: &str, process: u32, is_start: bool, now_ms: i64) {
        let scraper = self.scrapers.entry(id.to_owned()).or_default();
        if scraper.process != Some(process) {
            *scraper = Scraper { process: Some(process), ..Scraper::default() };
        }
        scraper.alive_until_ms = now_ms + SILENT_AFTER_MS;
        let is_own = |wanted: &&ScheduledSite| is_start && wanted.declared_by.iter().any(|(source, _)| source == id);
        let is_free = |site: &String| self.holder(site).is_none_or(|it| it == id || self.is_silent(it, now_ms));
        let own: Vec<_> = self.sites.values().filter(is_own).map(|it| it.site.id.clone()).filter(is_free).collect();
        for site in own {
            self.make_due(&site, now_ms);
        }
    }

    /// Makes the site with this id due now. A run that is in progress serves that.
    pub fn make_due(&mut self, site: &str, now_ms: i64) {
        self.change(site, |schedule| {
            schedule.due_at_ms = Some(schedule.due_at_ms.map_or(now_ms, |at_ms| at_ms.min(now_ms)));
        });
    }

    /// Returns how far the run of a site has come, by the last poll of its scraper.
    pub fn progress(&self, site: &str) -> Option<RunProgress> {
        let running = &self.scrapers.get(self.holder(site)?)?.running;
        running.iter().find(|run| run.site == site).map(|run| run.progress)
    }

    /// Returns the orders for a scraper; none if it has not declared its sites. The grants lack their settings.
    pub fn poll(&mut self, poll: &Poll, now_ms: i64) -> Option<Orders> {
        let scraper = self.scrapers.get_mut(&poll.scraper).filter(|it| it.process == Some(poll.process))?;
        if poll.number <= scraper.last_poll {
            return Some(Orders::default());
        }
        scraper.last_poll = poll.number;
        scraper.polled_at_ms = Some(now_ms);
        scraper.alive_until_ms = if poll.is_leaving { now_ms } else { now_ms + SILENT_AFTER_MS };
        scraper.running.clone_from(&poll.running);
        let mut orders = Orders { stop: std::mem::take(&mut scraper.stop), ..Orders::default() };
        self.rests.retain(|_, until_ms| *until_ms > now_ms);
        poll.ended.iter().for_each(|ended| self.end(&poll.scraper, ended, now_ms));
        for run in &poll.running {
            // A stop that was noted earlier may have been meant for an earlier run.
            orders.stop.retain(|site| site.id != run.site);
            orders.stop.extend(self.renew(&poll.scraper, run, now_ms));
        }
        self.hand_out(poll, &mut orders, now_ms);
        Some(orders)
    }

    /// Returns the start of the run that a grant follows, if the grant may be a [routine](crate::work::Routine) one. Call
    /// this for every grant: it forgets that run, because the new one may publish messages.
    pub fn take_previous_start(&mut self, scraper: &str, grant: &Grant) -> Option<i64> {
        let last = self.last_runs.remove(&grant.site.id)?;
        let is_repetition = last.scraper == scraper
            && last.version == Some(grant.version)
            && last.wanted_at_ms == Some(grant.wanted_at_ms);
        is_repetition.then_some(last.started_at_ms)
    }

    /// Returns the schedules that must be stored.
    pub fn unsaved(&self) -> Vec<&SiteSchedule> {
        self.unsaved.iter().filter_map(|site| self.schedules.get(site)).collect()
    }

    /// Notes that they are stored.
    pub fn saved(&mut self) {
        self.unsaved.clear();
    }

    fn end(&mut self, scraper: &str, ended: &Ended, now_ms: i64) {
        let Ended { run, was_stopped, wanted_at_ms, is_large, started_at_ms, .. } = ended;
        self.last_runs.remove(&run.site);
        let rest_until_ms = rest_end(run, now_ms);
        rest(&mut self.rests, &run.hosts, rest_until_ms);
        let Some(first_request_ms) = self.sites.get(&run.site).map(|wanted| wanted.wanted_at_ms) else { return };
        self.change(&run.site, |schedule| schedule.rest_until_ms = schedule.rest_until_ms.max(rest_until_ms));
        if *was_stopped || self.runs_elsewhere(&run.site, scraper, now_ms) {
            return;
        }
        if let Some(started_at_ms) = started_at_ms.filter(|_| self.holder(&run.site) == Some(scraper)) {
            let last = LastRun {
                scraper: scraper.to_owned(),
                version: run.version,
                wanted_at_ms: *wanted_at_ms,
                started_at_ms,
            };
            self.last_runs.insert(run.site.clone(), last);
        }
        self.give(&run.site, scraper);
        self.change(&run.site, |schedule| {
            schedule.due_at_ms = next_run_at_ms(ended, now_ms);
            schedule.served_at_ms = wanted_at_ms.or(schedule.served_at_ms).or(Some(first_request_ms));
            schedule.is_large = *is_large;
            schedule.ended_run_ms = *started_at_ms;
        });
    }

    /// Renews the lease of a run. Returns its site if the run must stop.
    fn renew(&mut self, scraper: &str, run: &Running, now_ms: i64) -> Option<SiteRef> {
        rest(&mut self.rests, &run.hosts, rest_end(run, now_ms));
        self.last_runs.remove(&run.site);
        let Some(wanted) = self.sites.get(&run.site) else {
            return Some(SiteRef { id: run.site.clone(), name: run.site.clone() });
        };
        let is_outdated = !wanted.is_active || run.version.is_some_and(|version| version != wanted.version);
        // Another scraper may have stored changes since this run has read its baseline.
        let is_displaced =
            |holder: &str| holder != scraper && (run.version.is_some() || !self.is_silent(holder, now_ms));
        if is_outdated || self.holder(&run.site).is_some_and(is_displaced) {
            return Some(wanted.site.clone());
        }
        self.give(&run.site, scraper);
        None
    }

    /// Returns whether the site's holder is another scraper, and has a run of it.
    fn runs_elsewhere(&self, site: &str, scraper: &str, now_ms: i64) -> bool {
        let other = self.holder(site).filter(|holder| *holder != scraper).and_then(|it| self.alive(it, now_ms));
        other.is_some_and(|other| other.running.iter().any(|run| run.site == site))
    }

    fn give(&mut self, site: &str, scraper: &str) {
        if let Some(wanted) = self.sites.get(site).filter(|_| self.holder(site) != Some(scraper)) {
            self.tell_holder(wanted.site.clone());
            self.change(site, |schedule| schedule.holder = Some(scraper.to_owned()));
        }
    }

    fn tell_holder(&mut self, site: SiteRef) {
        let holder = self.schedules.get(&site.id).and_then(|schedule| schedule.holder.as_ref());
        if let Some(holder) = holder.and_then(|holder| self.scrapers.get_mut(holder)) {
            holder.stop.push(site);
        }
    }

    fn change(&mut self, site: &str, change: impl FnOnce(&mut SiteSchedule)) {
        if let Some(at_ms) = self.due_at_ms(site) {
            self.queue.remove(&(at_ms, site.to_owned()));
        }
        change(
            self.schedules
                .entry(site.to_owned())
                .or_insert_with(|| SiteSchedule { site: site.to_owned(), ..SiteSchedule::default() }),
        );
        self.queue.extend(self.due_at_ms(site).map(|at_ms| (at_ms, site.to_owned())));
        self.unsaved.insert(site.to_owned());
    }

    fn due_at_ms(&self, site: &str) -> Option<i64> {
        let wanted = self.sites.get(site).filter(|wanted| wanted.is_active)?;
        let schedule = self.schedules.get(site);
        let unserved = Some(wanted.wanted_at_ms)
            .filter(|at_ms| schedule.and_then(|schedule| schedule.served_at_ms) != Some(*at_ms));
        let unserved = unserved.map(|at_ms| at_ms.min(self.sites_set_at_ms));
        unserved.into_iter().chain(schedule.and_then(|schedule| schedule.due_at_ms)).min()
    }

    fn holder(&self, site: &str) -> Option<&str> {
        self.schedules.get(site)?.holder.as_deref()
    }

    fn alive(&self, scraper: &str, now_ms: i64) -> Option<&Scraper> {
        self.scrapers.get(scraper).filter(|scraper| scraper.alive_until_ms > now_ms)
    }
}

fn next_run_at_ms(ended: &Ended, now_ms: i64) -> Option<i64> {
    let about_ms = now_ms.saturating_add_unsigned(ended.due_in_ms?);
    Some(ended.due_at_ms.filter(|at_ms| at_ms.abs_diff(about_ms) <= TRANSIT_MAX_MS).unwrap_or(about_ms))
}

fn rest_end(run: &Running, now_ms: i64) -> i64 {
    now_ms.saturating_add_unsigned(run.rest_ms.min(REST_MAX_MS))
}

fn rest(rests: &mut HashMap<String, i64>, hosts: &[String], until_ms: i64) {
    for host in hosts {
        let rest = rests.entry(host.clone()).or_default();
        *rest = until_ms.max(*rest);
    }
}
