//! Keeps the leader's [`Schedule`] in step with the definitions, and saves it in the database.
//!
//! Scrapers *poll* the leader for work. A *grant* in the response lets a scraper start one run of a site. A *source* is a
//! scraper whose configuration file declares sites. It is *silent* if it has left, or has not polled for so long that it
//! counts as dead.

mod unstored;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use symphony_adapters::http::Bearer;
use symphony_config::Config;
use symphony_model::{
    definition::{DefinitionView, Source},
    records::Token,
    schedule::{DeclaringScraper, Schedule, ScheduledSite},
    work::{Grant, Orders, Poll, Routine, SiteRef},
};
use symphony_store::{DatabaseError, Store};
use tokio::{
    sync::{MappedMutexGuard, Mutex, MutexGuard, watch},
    time::{Instant, timeout},
};

use self::unstored::UnstoredResults;
use crate::{
    alerting::Alerting,
    application::SiteManager,
    definitions::{Defined, DefinedSite, Definitions},
    runs::RunWriter,
};

/// If no scraper polls for this long, the managers were unreachable. No scraper counts as dead for that, so the schedule
/// starts again, as under a new leader.
const OUTAGE_AFTER: Duration = Duration::from_secs(10);

/// Longest wait of a page for the progress of runs.
const PROGRESS_WAIT_MAX: Duration = Duration::from_millis(20);

/// The schedule of this node, while it leads.
pub struct Scheduler {
    database: Store,
    definitions: Definitions,
    config: Arc<Config>,
    bearer: Bearer,
    manager: Arc<dyn SiteManager>,
    loaded: Mutex<Option<Loaded>>,
    /// The scrapers that were silent at the last check, with the term of that check.
    silent: watch::Sender<(u64, Vec<String>)>,
}

struct Loaded {
    schedule: Schedule,
    unstored: UnstoredResults,
    token: Token,
    /// The definitions that its sites come from.
    defined: Option<Arc<Defined>>,
    /// The scrapers that declare a site in them.
    sources: BTreeSet<String>,
    loaded_at: Instant,
    /// The database's time at `loaded_at`.
    loaded_at_ms: i64,
    asked_at: Instant,
}

impl Scheduler {
    pub(crate) fn new(
        database: Store,
        definitions: Definitions,
        config: Arc<Config>,
        bearer: Bearer,
        manager: Arc<dyn SiteManager>,
    ) -> Self {
        Self {
            database,
            definitions,
            config,
            bearer,
            manager,
            loaded: Mutex::default(),
            silent: watch::Sender::default(),
        }
    }

    /// Returns the scrapers that have declared a site, and have not been heard lately.
    pub(crate) fn silent_sources(&self, token: &Token) -> Vec<String> {
        let (term, silent) = &*self.silent.borrow();
        if *term == token.term { silent.clone() } else { Vec::new() }
    }

    /// Updates the list that [`Self::silent_sources`] returns.
    pub(crate) async fn find_silent_sources(&self, token: &Token) -> Result<(), DatabaseError> {
        self.silent.send_replace((token.term, self.load(token, false).await?.silent_sources()));
        Ok(())
    }

    /// Stores the sites of a scraper's file. Returns false if another scraper has its id.
    pub(crate) async fn declare(
        &self,

        token: &Token,
        source: &Source,
        process: u32,
        is_start: bool,
    ) -> Result<bool, DatabaseError> {
        let silent = self.load(token, false).await?.silent_sources();
        let mut loaded = self.load(token, true).await?;
        if !is_start && loaded.schedule.is_taken(&source.id, process, loaded.now_ms()) {
            return Ok(false);
        }
        self.database.declare(token, source, &silent).await?;
        loaded.follow(self.definitions.current().await?);
        let now_ms = loaded.now_ms();
        loaded.schedule.declared(&source.id, process, is_start, now_ms);
        Ok(true)
    }

    /// See [`Schedule::poll`]. No run is handed out before the next leader could know of it.
    pub(crate) async fn poll(
        &self,
        token: &Token,
        poll: &Poll,
        alerting: &Alerting,
    ) -> Result<Option<Orders>, DatabaseError> {
        let mut loaded = self.load(token, true).await?;
        let now_ms = loaded.now_ms();
        let Loaded { schedule, unstored, defined: Some(defined), .. } = &mut *loaded else { return Ok(None) };
        let Some(mut orders) = schedule.poll(poll, now_ms) else { return Ok(None) };

        let repeated = repeated_runs(schedule, defined, &poll.scraper, &orders.start);
        for ended in &poll.ended {
            if let Some(site) = defined.site(&ended.run.site) {
                unstored.add(&site.name, ended, now_ms);
            }
        }
        let unsaved = schedule.unsaved();
        let round_goes_on = unstored.round_goes_on(schedule, now_ms);
        if poll.is_leaving || !unstored.may_wait(&unsaved, &orders.start, round_goes_on, now_ms) {
            let writer =
                RunWriter { database: &self.database, alerting, manager: &*self.manager, defined, fence: token };
            match unstored.take().as_slice() {
                [] => self.database.save_schedules(token, &unsaved).await?,
                results => Box::pin(writer.store_unchanged(results, &unsaved)).await?,
            }
            schedule.saved();
        }

        Box::pin(self.complete_grants(defined, repeated, &mut orders.start)).await?;
        self.manager.complete_grants(&self.database, token, defined, &mut orders.start, now_ms).await?;
        let preview_token = Some(self.bearer.sign(symphony_model::api::SCRAPER_TOKEN_PURPOSE));
        Ok(Some(Orders { reach: self.config.api.reach(), preview_token, ..orders }))
    }

    /// See [`Schedule::make_due`].
    pub async fn make_due(&self, token: &Token, site: &str) -> Result<(), DatabaseError> {
        let mut loaded = self.load(token, false).await?;
        let now_ms = loaded.now_ms();
        loaded.schedule.make_due(site, now_ms);
        Ok(())
    }

    /// Tells how far the runs of some sites have come. It does not wait long for a poll that is being stored.
    pub(crate) async fn add_progress(&self, sites: &mut [DefinitionView]) {
        if sites.iter().any(|site| site.running_since_ms.is_some())
            && let Ok(loaded) = timeout(PROGRESS_WAIT_MAX, self.loaded.lock()).await
            && let Some(Loaded { schedule, .. }) = &*loaded
        {
            let running = sites.iter_mut().filter(|site| site.running_since_ms.is_some());
            running.for_each(|site| site.progress = site.id.as_ref().and_then(|id| schedule.progress(id)));
        }
    }

    /// Drops the schedule, so that it is read again and every scraper declares its sites again.
    pub(crate) async fn forget(&self) {
        self.loaded.lock().await.take();
    }

    /// Drops the schedule, and lets nobody load it until `change` has changed the stored schedules.
    pub(crate) async fn reload_after<T>(&self, change: impl Future<Output = T>) -> T {
        let mut loaded = self.loaded.lock().await;
        loaded.take();
        change.await
    }

    /// Adds its settings to each grant, and what the database knows about its site.
    async fn complete_grants(
        &self,
        defined: &Defined,
        repeated: Vec<(SiteRef, i64)>,
        grants: &mut [Grant],
    ) -> Result<(), DatabaseError> {
        let mut routines = self.database.routines(repeated).await?;

        for grant in grants {
            grant.settings = api_site(defined, grant).map(|site| serde_json::json!(site.settings));
            // A result that skips the queue waits in this node's memory, with its schedule. Only the sole writer of a
            // database may allow that, because it has no successor that must know the schedule.
            let may_skip_queue = self.database.is_sole_writer() && defined.is_managed(&grant.site.name);
            grant.routine = routines.remove(&grant.site.name).map(|routine| Routine { may_skip_queue, ..routine });
        }
        Ok(())
    }

    /// Returns the schedule with the current sites. `is_asked` says that a scraper asks.
    async fn load(&self, token: &Token, is_asked: bool) -> Result<MappedMutexGuard<'_, Loaded>, DatabaseError> {
        let mut guard = self.loaded.lock().await;
        let defined = self.definitions.current().await?;
        let ends_outage = |loaded: &Loaded| is_asked && loaded.asked_at.elapsed() > OUTAGE_AFTER;
        let mut loaded = match guard.take() {
            Some(loaded) if loaded.token == *token && !ends_outage(&loaded) => loaded,
            _ => {
                let schedules = self.database.schedules().await?;
                let now_ms = self.database.now_ms().await?;
                let schedule = Schedule::new(schedules, now_ms);
                let now = Instant::now();

                Loaded {
                    schedule,
                    unstored: UnstoredResults::default(),
                    token: token.clone(),
                    defined: None,
                    sources: BTreeSet::new(),
                    loaded_at: now,
                    loaded_at_ms: now_ms,
                    asked_at: now,
                }
            }
        };
        loaded.follow(defined);
        if is_asked {
            loaded.asked_at = Instant::now();
        }
        Ok(MutexGuard::map(guard, |slot| slot.insert(loaded)))
    }
}

impl Loaded {
    fn now_ms(&self) -> i64 {
        self.loaded_at_ms.saturating_add(self.loaded_at.elapsed().as_millis().try_into().unwrap_or(i64::MAX))
    }

    fn follow(&mut self, defined: Arc<Defined>) {
        if !self.defined.as_ref().is_some_and(|known| Arc::ptr_eq(known, &defined)) {
            self.schedule.set_sites(defined.sites().map(scheduled_site), self.now_ms());
            self.sources = defined.sites().flat_map(|site| &site.declared_by).map(|(id, _)| id.clone()).collect();
            self.defined = Some(defined);
        }
    }

    fn silent_sources(&self) -> Vec<String> {
        self.sources.iter().filter(|source| self.schedule.is_silent(source, self.now_ms())).cloned().collect()
    }
}

/// Returns the sites whose grants may be routine ones, each with the start of its previous run.
///
/// A routine run repeats the previous run of the same scraper. It gets its baseline with the grant: see `Routine`.
fn repeated_runs(schedule: &mut Schedule, defined: &Defined, scraper: &str, grants: &[Grant]) -> Vec<(SiteRef, i64)> {
    let repeated = |grant: &Grant| {
        let previous_start_ms = schedule.take_previous_start(scraper, grant)?;
        // A scraper may run a site of its file without a grant, so those have no routine.
        api_site(defined, grant).map(|_| (grant.site.clone(), previous_start_ms))
    };
    grants.iter().filter_map(repeated).collect()
}

/// Returns the site of a grant, unless a scraper's file declares it.
fn api_site<'a>(defined: &'a Defined, grant: &Grant) -> Option<&'a DefinedSite> {
    defined.site(&grant.site.id).filter(|site| site.declared_by.is_empty())
}

fn scheduled_site(site: &DefinedSite) -> ScheduledSite {
    ScheduledSite {
        site: SiteRef { id: site.id.clone(), name: site.name.clone() },
        hosts: site.hosts.clone(),
        is_active: !site.is_paused && !site.is_busy,
        version: site.version,
        wanted_at_ms: site.wanted_at_ms,
        declared_by: site
            .declared_by
            .iter()
            .cloned()
            .map(|(id, is_current)| DeclaringScraper { id, is_current })
            .collect(),
    }
}
