//! Decides which scraper gets which run.
//!
//! Scrapers poll the leader. A poll reports the runs that go on and those that have ended, and its answer names the runs to
//! stop and to start. `grants` chooses the latter. Only managed sites need `cadence` and `round`.
//!
//! A run has a lease on the hosts of its site for as long as its scraper keeps polling, so one run at a time visits a host.
//! Leases are not stored. A site stays due until its run has ended, and the next leader reserves the site for its last
//! scraper, the holder, until that scraper has polled or timed out.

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

/// Longest time for which a host rests, that is, gets no request.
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
    /// Whether the site may have runs.
    pub is_active: bool,
    /// Version of the site's settings.
    pub version: u64,
    /// When a run was last asked for. This time also identifies that request.
    pub wanted_at_ms: i64,
    /// The scrapers whose configuration files have the site. If there are none, every scraper may run it.
    pub declared_by: Vec<DeclaringScraper>,
}

/// A scraper whose configuration file has a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaringScraper {
    /// Id of the scraper.
    pub id: String,
    /// Whether its file has the settings that count. The files of several scrapers may disagree.
    pub is_current: bool,
}

/// When a site is due, and which scraper had it last. The database stores this. Times are by the database's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct SiteSchedule {
    /// Id of the site.
    pub site: String,
    /// When the next run is due; none if the site has no interval.
    pub due_at_ms: Option<i64>,
    /// The [`ScheduledSite::wanted_at_ms`] that the last run has served. Another value there asks for a further run.
    pub served_at_ms: Option<i64>,
    /// The scraper of the site's latest run.
    pub holder: Option<String>,
    /// Whether the last run needed much memory.
    pub is_large: bool,
    /// Until when the site's hosts get no request.
    pub rest_until_ms: i64,
    /// Start of the latest run that has ended, by its scraper's clock.
    pub ended_run_ms: Option<i64>,
}

/// The sites, the scrapers and their runs, as one leader knows them.
#[derive(Default)]
pub struct Schedule {
    /// By the ids of the sites, like all maps of sites here.
    sites: HashMap<String, ScheduledSite>,
    schedules: HashMap<String, SiteSchedule>,
    /// The due time and the id of each active site, the earliest first.
    by_due_time: BTreeSet<(i64, String)>,
    scrapers: BTreeMap<String, Scraper>,
    /// Until when each host gets no request.
    rests: HashMap<String, i64>,
    /// The sites whose schedules have changed since they were stored.
    unsaved: BTreeSet<String>,
    /// The latest run of each site, if it has ended under this leader and no other was granted since.
    last_runs: HashMap<String, LastRun>,
    /// When this schedule was created from the stored one.
    began_at_ms: i64,
    /// When the sites were set. A request for a run with a later time comes from a clock that was ahead.
    sites_set_at_ms: i64,
}

/// A run that has ended, as far as it decides whether the next one is a routine run.
struct LastRun {
    scraper: String,
    version: Option<u64>,
    wanted_at_ms: Option<i64>,
    started_at_ms: i64,
}

/// A scraper, as its last poll has shown it.
#[derive(Default)]
struct Scraper {
    /// The random number of its process; none until it has declared its sites to this leader.
    process: Option<u32>,
    /// The [`Poll::number`] of its last poll.
    last_poll: u64,
    polled_at_ms: Option<i64>,
    /// When the scraper counts as silent, unless it polls again.
    alive_until_ms: i64,
    running: Vec<Running>,
    /// How many more runs it can take.
    slots: usize,
    /// The sites that the answer to its next poll tells it to stop.
    stop: Vec<SiteRef>,
}

impl Schedule {
    /// Begins with the stored schedules. Their holders count as alive, because they may have runs in progress.
    pub fn new(schedules: Vec<SiteSchedule>, now_ms: i64) -> Self {
        let mut scrapers = BTreeMap::new();
        for holder in schedules.iter().filter_map(|schedule| schedule.holder.clone()) {
            scrapers.insert(holder, Scraper { alive_until_ms: now_ms + SILENT_AFTER_MS, ..Scraper::default() });
        }
        let schedules = schedules.into_iter().map(|schedule| (schedule.site.clone(), schedule)).collect();
        Self { schedules, scrapers, began_at_ms: now_ms, ..Self::default() }
    }

    /// Replaces all sites. The run of a site that is removed, edited or paused is stopped.
    pub fn set_sites(&mut self, sites: impl Iterator<Item = ScheduledSite>, now_ms: i64) {
        self.sites_set_at_ms = now_ms;
        let sites = sites.map(|scheduled| (scheduled.site.id.clone(), scheduled)).collect();
        let old_sites = std::mem::replace(&mut self.sites, sites);

        for (id, old) in old_sites {
            let is_edited_or_paused =
                |new: &ScheduledSite| new.version != old.version || (old.is_active && !new.is_active);
            if self.sites.get(&id).is_none_or(is_edited_or_paused) {
                self.last_runs.remove(&id);
                self.stop_at_holder(old.site);
            }
        }

        self.by_due_time = self.sites.keys().filter_map(|id| Some((self.due_at_ms(id)?, id.clone()))).collect();

        // A rest is stored with its site, but holds for the site's hosts.
        for scheduled in self.sites.values() {
            if let Some(schedule) = self.schedules.get(&scheduled.site.id) {
                extend_rests(&mut self.rests, &scheduled.hosts, schedule.rest_until_ms);
            }
        }
    }

    /// Returns whether a scraper has not polled for long, or has left.
    pub fn is_silent(&self, scraper: &str, now_ms: i64) -> bool {
        // A scraper that this leader does not know yet gets the usual time for its first poll.
        let alive_until_ms =
            self.scrapers.get(scraper).map_or(self.began_at_ms + SILENT_AFTER_MS, |it| it.alive_until_ms);
        now_ms >= alive_until_ms
    }

    /// Returns whether another process that is alive uses the id of a scraper.
    pub fn is_taken(&self, scraper: &str, process: u32, now_ms: i64) -> bool {
        self.alive(scraper, now_ms).and_then(|it| it.process).is_some_and(|other| other != process)
    }

    /// Notes that the scraper `id` has declared its sites.
    ///
    /// If the scraper has just started, the sites of its file become due, except those that another living scraper holds.
    pub fn declared(&mut self, id: &str, process: u32, is_start: bool, now_ms: i64) {
        let scraper = self.scrapers.entry(id.to_owned()).or_default();
        if scraper.process != Some(process) {
            // A new process has none of the former one's runs, and counts its polls from the start.
            *scraper = Scraper { process: Some(process), ..Scraper::default() };
        }
        scraper.alive_until_ms = now_ms + SILENT_AFTER_MS;
        if !is_start {
            return;
        }

        let mut due_sites = Vec::new();
        for ScheduledSite { site, declared_by, .. } in self.sites.values() {
            let is_own = declared_by.iter().any(|declaring| declaring.id == id);
            if is_own && self.holder(&site.id).is_none_or(|holder| holder == id || self.is_silent(holder, now_ms)) {
                due_sites.push(site.id.clone());
            }
        }
        for site in due_sites {
            self.make_due(&site, now_ms);
        }
    }

    /// Makes the site with this id due now. If a run is in progress, no further one follows.
    pub fn make_due(&mut self, site: &str, now_ms: i64) {
        self.edit_schedule(site, |schedule| {
            schedule.due_at_ms = Some(schedule.due_at_ms.map_or(now_ms, |at_ms| at_ms.min(now_ms)));
        });
    }

    /// Returns how far the run of a site has come, by the last poll of its scraper.
    pub fn progress(&self, site: &str) -> Option<RunProgress> {
        let holder = self.scrapers.get(self.holder(site)?)?;
        holder.running.iter().find(|run| run.site == site).map(|run| run.progress)
    }

    /// Applies a poll, and returns the orders for its scraper; none if the scraper has not declared its sites.
    ///
    /// The caller adds to the grants what only the database knows, such as their settings.
    pub fn poll(&mut self, poll: &Poll, now_ms: i64) -> Option<Orders> {
        let scraper = self.scrapers.get_mut(&poll.scraper).filter(|it| it.process == Some(poll.process))?;
        if poll.number <= scraper.last_poll {
            // A delayed poll lacks the runs that were granted since, and would end their leases.
            return Some(Orders::default());
        }

        scraper.last_poll = poll.number;
        scraper.polled_at_ms = Some(now_ms);
        scraper.alive_until_ms = if poll.is_leaving { now_ms } else { now_ms + SILENT_AFTER_MS };
        scraper.running.clone_from(&poll.running);
        let mut orders = Orders { stop: std::mem::take(&mut scraper.stop), ..Orders::default() };

        self.rests.retain(|_, until_ms| *until_ms > now_ms);
        for ended in &poll.ended {
            self.note_end(&poll.scraper, ended, now_ms);
        }
        for run in &poll.running {
            // A stop that was noted earlier may have been meant for an earlier run, so the renewal decides anew.
            orders.stop.retain(|site| site.id != run.site);
            orders.stop.extend(self.renew_lease(&poll.scraper, run, now_ms));
        }

        self.hand_out(poll, &mut orders, now_ms);
        Some(orders)
    }

    /// Returns the start of the run that a grant follows, if the grant may be a [routine](crate::work::Routine) one: it has
    /// the same scraper and settings, and nobody has asked for it.
    ///
    /// Call this for every grant. It forgets the previous run, because the new one may publish messages.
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

    /// Notes that the [unsaved](Self::unsaved()) schedules are stored.
    pub fn saved(&mut self) {
        self.unsaved.clear();
    }

    /// Applies the end of a run: its hosts rest, and its site gets its next due time.
    fn note_end(&mut self, scraper: &str, ended: &Ended, now_ms: i64) {
        let run = &ended.run;
        self.last_runs.remove(&run.site);

        // The hosts rest even if the run does not count.
        let rest_until_ms = rest_end(run, now_ms);
        extend_rests(&mut self.rests, &run.hosts, rest_until_ms);
        let Some(latest_request_ms) = self.sites.get(&run.site).map(|scheduled| scheduled.wanted_at_ms) else {
            // The site has been removed.
            return;
        };
        self.edit_schedule(&run.site, |schedule| schedule.rest_until_ms = schedule.rest_until_ms.max(rest_until_ms));

        // After a stopped run, the site stays due. If another scraper has taken it over, the end of that run counts.
        if ended.was_stopped || self.runs_elsewhere(&run.site, scraper, now_ms) {
            return;
        }

        // Remember this run, so that the next one can be a routine run, which does not wait for the queue. That is
        // wrong if another scraper has held the site meanwhile, because the queue may still have that scraper's
        // messages.
        if let Some(started_at_ms) = ended.started_at_ms
            && self.holder(&run.site) == Some(scraper)
        {
            let last = LastRun {
                scraper: scraper.to_owned(),
                version: run.version,
                wanted_at_ms: ended.wanted_at_ms,
                started_at_ms,
            };
            self.last_runs.insert(run.site.clone(), last);
        }

        self.set_holder(&run.site, scraper);
        self.edit_schedule(&run.site, |schedule| {
            schedule.due_at_ms = next_run_at_ms(ended, now_ms);
            // A run that began without a leader names no request, so an open request stays open. The exception is a
            // site that has served no request yet: its run serves the latest request.
            schedule.served_at_ms = ended.wanted_at_ms.or(schedule.served_at_ms).or(Some(latest_request_ms));
            schedule.is_large = ended.is_large;
            schedule.ended_run_ms = ended.started_at_ms;
        });
    }

    /// Renews the lease of a run. Returns its site if the run must stop.
    fn renew_lease(&mut self, scraper: &str, run: &Running, now_ms: i64) -> Option<SiteRef> {
        extend_rests(&mut self.rests, &run.hosts, rest_end(run, now_ms));
        self.last_runs.remove(&run.site);

        let Some(scheduled) = self.sites.get(&run.site) else {
            // The site has been removed, so only its id is known.
            return Some(SiteRef { id: run.site.clone(), name: run.site.clone() });
        };
        let is_outdated = !scheduled.is_active || run.version.is_some_and(|version| version != scheduled.version);

        // A granted run whose site has another holder was taken over. That scraper may have stored changes since this run has
        // read its baseline. A run that began without a leader has no grant, and may take the site from a silent holder.
        let was_granted = run.version.is_some();
        let other_holder = self.holder(&run.site).filter(|holder| *holder != scraper);
        let is_displaced = other_holder.is_some_and(|holder| was_granted || !self.is_silent(holder, now_ms));

        if is_outdated || is_displaced {
            return Some(scheduled.site.clone());
        }
        self.set_holder(&run.site, scraper);
        None
    }

    /// Returns whether the site's holder is another scraper, and has a run of the site.
    fn runs_elsewhere(&self, site: &str, scraper: &str, now_ms: i64) -> bool {
        let other_holder = self.holder(site).filter(|holder| *holder != scraper);
        let other = other_holder.and_then(|holder| self.alive(holder, now_ms));
        other.is_some_and(|other| other.running.iter().any(|run| run.site == site))
    }

    /// Makes a scraper the holder of a site, and tells the former holder to stop.
    fn set_holder(&mut self, site: &str, scraper: &str) {
        let Some(scheduled) = self.sites.get(site) else { return };
        if self.holder(site) != Some(scraper) {
            self.stop_at_holder(scheduled.site.clone());
            self.edit_schedule(site, |schedule| schedule.holder = Some(scraper.to_owned()));
        }
    }

    /// Lets the answer to the holder's next poll stop a site.
    fn stop_at_holder(&mut self, site: SiteRef) {
        let holder = self.schedules.get(&site.id).and_then(|schedule| schedule.holder.as_ref());
        if let Some(holder) = holder.and_then(|holder| self.scrapers.get_mut(holder)) {
            holder.stop.push(site);
        }
    }

    /// Changes the schedule of a site, moves the site to its new place in `by_due_time`, and marks it as unsaved.
    fn edit_schedule(&mut self, site: &str, edit: impl FnOnce(&mut SiteSchedule)) {
        if let Some(at_ms) = self.due_at_ms(site) {
            self.by_due_time.remove(&(at_ms, site.to_owned()));
        }

        let new_schedule = || SiteSchedule { site: site.to_owned(), ..SiteSchedule::default() };
        edit(self.schedules.entry(site.to_owned()).or_insert_with(new_schedule));

        if let Some(at_ms) = self.due_at_ms(site) {
            self.by_due_time.insert((at_ms, site.to_owned()));
        }
        self.unsaved.insert(site.to_owned());
    }

    /// Returns when an active site is due: by its interval or by a request that no run has served, whichever is earlier.
    fn due_at_ms(&self, site: &str) -> Option<i64> {
        let scheduled = self.sites.get(site).filter(|scheduled| scheduled.is_active)?;
        let schedule = self.schedules.get(site);
        let by_interval = schedule.and_then(|schedule| schedule.due_at_ms);

        let is_served = schedule.is_some_and(|schedule| schedule.served_at_ms == Some(scheduled.wanted_at_ms));
        if is_served {
            return by_interval;
        }
        // A request from a clock that was ahead must not wait until that time has come.
        let requested_at_ms = scheduled.wanted_at_ms.min(self.sites_set_at_ms);
        Some(by_interval.map_or(requested_at_ms, |at_ms| at_ms.min(requested_at_ms)))
    }

    fn holder(&self, site: &str) -> Option<&str> {
        self.schedules.get(site)?.holder.as_deref()
    }

    fn alive(&self, scraper: &str, now_ms: i64) -> Option<&Scraper> {
        self.scrapers.get(scraper).filter(|scraper| scraper.alive_until_ms > now_ms)
    }
}

/// Returns when the run after an ended one is due.
///
/// The exact time keeps the checks of a round in their order. It is ignored if it is far from the relative time, because the
/// clock has then stepped.
fn next_run_at_ms(ended: &Ended, now_ms: i64) -> Option<i64> {
    let approximate_ms = now_ms.saturating_add_unsigned(ended.due_in_ms?);
    let exact_ms = ended.due_at_ms.filter(|at_ms| at_ms.abs_diff(approximate_ms) <= TRANSIT_MAX_MS);
    Some(exact_ms.unwrap_or(approximate_ms))
}

/// Returns until when the hosts of a run get no request.
fn rest_end(run: &Running, now_ms: i64) -> i64 {
    now_ms.saturating_add_unsigned(run.rest_ms.min(REST_MAX_MS))
}

/// Lets some hosts rest at least until `until_ms`.
fn extend_rests(rests: &mut HashMap<String, i64>, hosts: &[String], until_ms: i64) {
    for host in hosts {
        let rest = rests.entry(host.clone()).or_default();
        *rest = until_ms.max(*rest);
    }
}
