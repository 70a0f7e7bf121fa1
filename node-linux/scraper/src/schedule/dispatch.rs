//! Decides which runs start: those that the leader hands out, or else the due sites of the file.

use std::{
    collections::{BTreeMap, HashSet},
    future::pending,
    sync::Arc,
    time::Duration,
};

use symphony_config::{Site, is_public_without_fields};
use symphony_model::steering::work::{Grant, KnownSite, Orders, Reach, SiteRef};
use symphony_protocols::task;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::{
    poller::{Contact, News},
    slots::{Slot, Slots, Start},
};
use crate::{
    ScrapeError,
    leader::Leader,
    preview::api::PreviewPolicy,
    run::{Comparison, Surroundings},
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
    around: Arc<Surroundings>,
    shutdown: CancellationToken,
    own: BTreeMap<String, OwnSite>,
    ids: Ids,
    slots: Slots,
    contact: Option<Contact>,
    /// Whether no site has an interval. The scraper ends when each has had its run.
    is_single: bool,
    /// Whether the scraper decides by itself which sites of its file run.
    is_alone: bool,
    /// The way to the database for such runs.
    leader_of_single_run: Option<Leader>,
    /// The sites without an interval of their own that have had no run in this round.
    round: HashSet<String>,
    /// The first error of a site without an interval.
    result: Result<(), ScrapeError>,
}

impl Dispatcher {
    pub(super) fn new(
        sites: Vec<Site>,
        ids: Ids,
        leader: Option<Leader>,
        around: Arc<Surroundings>,
        shutdown: CancellationToken,
    ) -> Self {
        let is_single = around.settings.every.is_none() && sites.iter().all(|site| site.every.is_none());
        let due = Some(Instant::now());
        let own = sites.into_iter().map(|site| (site.name.clone(), OwnSite { hosts: site.hosts(), site, due }));
        Self {
            own: own.collect(),
            is_alone: leader.is_none(),
            contact: leader.map(|leader| Contact::new(leader, ids.scraper.clone(), &around.settings, is_single)),
            slots: Slots::new(Arc::clone(&around), shutdown.clone()),
            leader_of_single_run: None,
            round: HashSet::new(),
            result: Ok(()),
            around,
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
            let contact = self.contact.as_mut().map(|contact| {
                contact.send_if_due(self.own.values().map(|own| &own.site), &self.slots);
                contact.next()
            });
            tokio::select! {
                biased;
                () = self.shutdown.cancelled() => break,
                Some((slot, result)) = self.slots.next_end() => self.ended(&slot, result),
                news = or_never(contact) => self.hear(news).await,
                () = self.around.run_all.notified() => self.contact.iter_mut().for_each(Contact::start_again),
                () = or_never(next_due.map(sleep_until)) => {}
            }
        }
        while let Some((slot, result)) = self.slots.next_end().await {
            self.ended(&slot, result);
        }
        if let Some(contact) = self.contact {
            contact.leave(&self.slots).await;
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
            if self.slots.has_room(&own.hosts) {
                let compare =
                    |leader| Comparison { leader, patience: Some(SINGLE_RUN_DATABASE_TIMEOUT), owns_site: false };
                let start = self.start_of(own, self.ids.of(&own.site));
                self.slots.start(Start { comparison: self.leader_of_single_run.clone().map(compare), ..start }, None);
            }
        }
        later.into_iter().map(|(due, _)| due).min()
    }

    fn start_of(&self, OwnSite { site, .. }: &OwnSite, id: &str) -> Start {
        Start {
            site: SiteRef { id: id.to_owned(), name: site.name.clone() },
            settings: Ok(site.clone()),
            every: site.every.or(self.around.settings.every),
            is_from_file: true,
            comparison: None,
            grant: None,
        }
    }

    async fn hear(&mut self, news: Option<News>) {
        match news {
            None => return,
            Some(News::Sites(sites)) => self.learn(sites).await,
            Some(News::Orders { orders, lease_end }) => self.obey(orders, lease_end),
            Some(News::Alone { lease_end }) => {
                self.is_alone = true;
                let own = self.slots.all().filter(|slot| slot.job.is_from_file);
                own.for_each(|slot| slot.job.pace.lease(Some(lease_end)));
            }
            Some(News::Nothing) => self.is_alone = false,
        }
        if self.is_single && self.is_alone {
            self.contact = None;
        }
    }

    /// Takes the ids of the file's sites from the leader.
    async fn learn(&mut self, sites: Vec<KnownSite>) {
        let is_first = self.around.resting.send_if_modified(|it| !std::mem::replace(&mut it.has_leader, true));
        self.is_alone = self.is_single;
        if self.is_single {
            self.leader_of_single_run = self.contact.as_ref().map(|contact| contact.leader.clone());
        } else if is_first {
            // A site that has had no run here may be another scraper's.
            let had_run = &self.around.findings.borrow();
            self.own.iter_mut().filter(|(name, _)| !had_run.contains_key(*name)).for_each(|(_, own)| own.due = None);
        }
        let mut ids = Ids { scraper: self.contact.as_ref().map(|contact| contact.id.clone()), sites: BTreeMap::new() };
        for KnownSite { site: SiteRef { id, name }, is_paused } in sites {
            if let Some(own) = self.own.get_mut(&name).filter(|_| is_paused) {
                tracing::info!(site = name, "the site is paused, and is not read");
                own.due = None;
            }
            ids.sites.extend((id != name).then_some((name, id)));
        }
        if ids != self.ids {
            self.ids = ids.clone();
            let state = self.around.settings.state.clone();
            if let Err(error) = task::blocking(move || ids.write(&state)).await.flatten() {
                tracing::warn!(%error, "cannot keep the ids of this scraper and its sites in the state folder");
            }
        }
    }

    fn obey(&mut self, orders: Orders, lease_end: Instant) {
        self.around.preview_policy.send_replace(PreviewPolicy::from_orders(&orders));
        let Orders { stop, start, reach, .. } = orders;
        self.is_alone = false;
        self.slots.all().for_each(|slot| slot.job.pace.lease(Some(lease_end)));
        for SiteRef { id, name } in stop {
            self.slots.all().filter(|slot| slot.site.id == id).for_each(|slot| slot.job.stop.cancel());
            self.own.get_mut(&name).into_iter().for_each(|own| own.due = None);
            self.around.progress.send_modify(|progress| progress.forget(&name));
        }
        let Some(leader) = self.contact.as_ref().map(|contact| contact.leader.clone()) else { return };
        for mut grant in start {
            let own = self.own_site(&grant.site);
            let start = match (grant.settings.take(), own) {
                (Some(settings), _) => self.start_from_api(&grant, &settings, &reach),
                (None, Some(own)) => self.start_of(own, &grant.site.id),
                (None, None) => continue,
            };
            let patience = own.filter(|own| start.is_from_file && own.due.is_some()).map(|_| DATABASE_TIMEOUT);
            let comparison = Some(Comparison { leader: leader.clone(), patience, owns_site: true });
            self.slots.start(Start { comparison, grant: Some(grant), ..start }, Some(lease_end));
        }
    }

    /// Finds a site of the file. Another scraper's file may have given it a new name.
    fn own_site(&self, site: &SiteRef) -> Option<&OwnSite> {
        let has_id = |own: &&OwnSite| self.ids.of(&own.site) == site.id;
        self.own.get(&site.name).filter(has_id).or_else(|| self.own.values().find(has_id))
    }

    fn start_from_api(&self, grant: &Grant, settings: &serde_json::Value, reach: &Reach) -> Start {
        let settings = Site::of_settings(settings).map(|mut site| {
            site.name.clone_from(&grant.site.name);
            site.limited_to(reach)
        });
        let usual = self.around.settings.every.unwrap_or(API_EVERY);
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
        self.contact.iter_mut().for_each(|contact| contact.ended(slot));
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
        self.around.progress.send_modify(|progress| progress.runs_finished += u64::from(ends_round));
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
