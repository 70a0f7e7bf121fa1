//! Decides which runs start: those that the leader hands out, or else the due sites of the file.

use std::{
    collections::{BTreeMap, HashSet},
    future::pending,
    sync::Arc,
    time::Duration,
};

use symphony_adapters::task;
use symphony_config::{Site, is_public_without_fields};
use symphony_model::{
    reach::Reach,
    work::{Grant, KnownSite, Orders, SiteRef},
};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::{
    poller::{PollOutcome, Poller},
    slots::{Slot, Slots, Start},
};
use crate::{
    ScrapeError,
    leader::Leader,
    preview::api::PreviewPolicy,
    run::{Comparison, Shared},
    state::folder::Ids,
};

/// Default time between the runs of a site from the API. It is also the least for a public one without `fields`.
const API_EVERY: Duration = Duration::from_secs(3600);

/// Longest wait for the database if the folder has the site's latest run.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest wait for the database in a single run.
const SINGLE_RUN_DATABASE_TIMEOUT: Duration = Duration::from_secs(10);

/// A site of the file.
struct OwnSite {
    site: Site,
    hosts: Vec<String>,
    /// When it runs if no leader answers; none if another scraper has it, or it has no further run.
    due: Option<Instant>,
}

pub(super) struct Dispatcher {
    shared: Arc<Shared>,
    shutdown: CancellationToken,
    own: BTreeMap<String, OwnSite>,
    ids: Ids,
    slots: Slots,
    poller: Option<Poller>,
    /// Whether no site has an interval. The scraper ends when each has had its run.
    is_single: bool,
    /// Whether the scraper decides by itself which sites of its file run.
    is_alone: bool,
    /// The leader through which a single run compares with the database. None until a leader has answered.
    leader_of_single_run: Option<Leader>,
    /// The sites without an interval of their own that have had no run in this round. A round is one run of each of them,
    /// and counts once in `runs_finished`.
    round: HashSet<String>,
    /// The first error of a site without an interval.
    result: Result<(), ScrapeError>,
}

impl Dispatcher {
    pub(super) fn new(
        sites: Vec<Site>,
        ids: Ids,
        leader: Option<Leader>,
        shared: Arc<Shared>,
        shutdown: CancellationToken,
    ) -> Self {
        let is_single = shared.settings.every.is_none() && sites.iter().all(|site| site.every.is_none());
        let due = Some(Instant::now());
        let own = sites.into_iter().map(|site| (site.name.clone(), OwnSite { hosts: site.hosts(), site, due }));
        Self {
            own: own.collect(),
            is_alone: leader.is_none(),
            poller: leader.map(|leader| Poller::new(leader, ids.scraper.clone(), &shared.settings, is_single)),
            slots: Slots::new(Arc::clone(&shared), shutdown.clone()),
            leader_of_single_run: None,
            round: HashSet::new(),
            result: Ok(()),
            shared,
            shutdown,
            ids,
            is_single,
        }
    }

    /// Runs until the shutdown, or until the end of a single run.
    pub(super) async fn run(mut self) -> Result<(), ScrapeError> {
        loop {
            let next_due = if self.is_alone { self.start_due_sites() } else { None };
            if self.is_single && self.is_alone && self.slots.all().next().is_none() {
                return self.result;
            }
            let poller = self.poller.as_mut().map(|poller| {
                poller.send_if_due(self.own.values().map(|own| &own.site), &self.slots);
                poller.next()
            });
            tokio::select! {
                biased;
                () = self.shutdown.cancelled() => break,
                Some((slot, result)) = self.slots.next_end() => self.ended(&slot, result),
                outcome = or_never(poller) => self.apply_poll(outcome).await,
                () = self.shared.run_all.notified() => self.poller.iter_mut().for_each(Poller::start_again),
                () = or_never(next_due.map(sleep_until)) => {}
            }
        }

        while let Some((slot, result)) = self.slots.next_end().await {
            self.ended(&slot, result);
        }
        if let Some(poller) = self.poller {
            poller.leave(&self.slots).await;
        }
        self.result
    }

    /// Starts the sites of the file that are due. Returns when the next one is.
    fn start_due_sites(&mut self) -> Option<Instant> {
        let now = Instant::now();
        let sites = self.own.values().filter_map(|own| Some((own.due?, own)));
        let (mut due, later): (Vec<_>, Vec<_>) = sites.partition(|(due, _)| *due <= now);
        due.sort_by_key(|(due, _)| *due);
        for (_, own) in due {
            if self.slots.has_capacity(&own.hosts) {
                let compare =
                    |leader| Comparison { leader, timeout: Some(SINGLE_RUN_DATABASE_TIMEOUT), owns_site: false };
                let start = self.start_of(own, self.ids.site_id(&own.site));
                self.slots.start(Start { comparison: self.leader_of_single_run.clone().map(compare), ..start }, None);
            }
        }
        later.into_iter().map(|(due, _)| due).min()
    }

    fn start_of(&self, OwnSite { site, .. }: &OwnSite, id: &str) -> Start {
        Start {
            site: SiteRef { id: id.to_owned(), name: site.name.clone() },
            settings: Ok(site.clone()),
            every: site.every.or(self.shared.settings.every),
            is_from_file: true,
            comparison: None,
            grant: None,
        }
    }

    async fn apply_poll(&mut self, outcome: Option<PollOutcome>) {
        match outcome {
            None => return,
            Some(PollOutcome::Sites(sites)) => self.adopt_site_ids(sites).await,
            Some(PollOutcome::Orders { orders, lease_end }) => self.apply_orders(orders, lease_end),
            Some(PollOutcome::Alone { lease_end }) => {
                self.is_alone = true;
                let own = self.slots.all().filter(|slot| slot.job.is_from_file);
                own.for_each(|slot| slot.job.pace.lease(Some(lease_end)));
            }
            Some(PollOutcome::Nothing) => self.is_alone = false,
        }
        if self.is_single && self.is_alone {
            self.poller = None;
        }
    }

    /// Takes the ids of the file's sites from the leader.
    async fn adopt_site_ids(&mut self, sites: Vec<KnownSite>) {
        let is_first = self.shared.idle_sites.send_if_modified(|it| !std::mem::replace(&mut it.has_leader, true));
        self.is_alone = self.is_single;
        if self.is_single {
            self.leader_of_single_run = self.poller.as_ref().map(|poller| poller.leader.clone());
        } else if is_first {
            // A site that has had no run here may be another scraper's.
            let had_run = &self.shared.findings.borrow();
            self.own.iter_mut().filter(|(name, _)| !had_run.contains_key(*name)).for_each(|(_, own)| own.due = None);
        }

        let mut ids = Ids { scraper: self.poller.as_ref().map(|poller| poller.id.clone()), sites: BTreeMap::new() };
        for KnownSite { site: SiteRef { id, name }, is_paused } in sites {
            if let Some(own) = self.own.get_mut(&name).filter(|_| is_paused) {
                tracing::info!(site = name, "the site is paused, and is not read");
                own.due = None;
            }
            ids.sites.extend((id != name).then_some((name, id)));
        }

        if ids != self.ids {
            self.ids = ids.clone();
            let state = self.shared.settings.state.clone();
            if let Err(error) = task::blocking(move || ids.write(&state)).await.flatten() {
                tracing::warn!(%error, "cannot keep the ids of this scraper and its sites in the state folder");
            }
        }
    }

    fn apply_orders(&mut self, orders: Orders, lease_end: Instant) {
        self.shared.preview_policy.send_replace(PreviewPolicy::from_orders(&orders));
        let Orders { stop, start, reach, .. } = orders;
        self.is_alone = false;
        self.slots.all().for_each(|slot| slot.job.pace.lease(Some(lease_end)));
        for SiteRef { id, name } in stop {
            self.slots.all().filter(|slot| slot.site.id == id).for_each(|slot| slot.job.stop.cancel());
            self.own.get_mut(&name).into_iter().for_each(|own| own.due = None);
            self.shared.progress.send_modify(|progress| progress.forget(&name));
        }
        let Some(leader) = self.poller.as_ref().map(|poller| poller.leader.clone()) else { return };
        for mut grant in start {
            let own = self.own_site(&grant.site);
            let start = match (grant.settings.take(), own) {
                (Some(settings), _) => self.start_from_api(&grant, &settings, &reach),
                (None, Some(own)) => self.start_of(own, &grant.site.id),
                (None, None) => continue,
            };
            let timeout = own.filter(|own| start.is_from_file && own.due.is_some()).map(|_| DATABASE_TIMEOUT);
            let comparison = Some(Comparison { leader: leader.clone(), timeout, owns_site: true });
            self.slots.start(Start { comparison, grant: Some(grant), ..start }, Some(lease_end));
        }
    }

    /// Finds a site of the file. Another scraper's file may have given it a new name.
    fn own_site(&self, site: &SiteRef) -> Option<&OwnSite> {
        let has_id = |own: &&OwnSite| self.ids.site_id(&own.site) == site.id;
        self.own.get(&site.name).filter(has_id).or_else(|| self.own.values().find(has_id))
    }

    fn start_from_api(&self, grant: &Grant, settings: &serde_json::Value, reach: &Reach) -> Start {
        let settings = Site::of_settings(settings).map(|mut site| {
            site.name.clone_from(&grant.site.name);
            site.limited_to(reach)
        });
        let usual = self.shared.settings.every.unwrap_or(API_EVERY);
        let every = match &settings {
            Ok(Site { every: Some(every), .. }) => *every,
            Ok(site) if is_public_without_fields(site) => usual.max(API_EVERY),
            _ => usual,
        };
        Start {
            site: grant.site.clone(),
            settings,
            every: Some(every),
            is_from_file: false,
            comparison: None,
            grant: None,
        }
    }

    fn ended(&mut self, slot: &Slot, result: Result<(), ScrapeError>) {
        self.poller.iter_mut().for_each(|poller| poller.ended(slot));
        let name = &slot.site.name;
        let every = slot.job.every;
        let mut ends_round = true;
        if let Some(own) = self.own.get_mut(name).filter(|_| slot.job.is_from_file) {
            let every = every.filter(|_| !slot.job.stop.is_cancelled());
            own.due = every.and_then(|every| Instant::now().checked_add(every));
            if own.site.every.is_none() {
                if self.round.is_empty() {
                    let common = self.own.iter().filter(|(_, own)| own.site.every.is_none());
                    self.round = common.map(|(name, _)| name.clone()).collect();
                }
                self.round.remove(name);
                ends_round = self.round.is_empty();
            }
        }

        self.shared.progress.send_modify(|progress| progress.runs_finished += u64::from(ends_round));
        if let Err(error) = result {
            tracing::warn!(%error, "site failed");
            match every {
                Some(_) => tracing::error!(%error, "run failed"),
                None if self.result.is_ok() => self.result = Err(error),
                None => {}
            }
        }
    }
}

async fn or_never<T>(future: Option<impl Future<Output = T>>) -> T {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}
