//! Makes the ledger agree with the database before a run. So a run publishes what the database lacks, whichever scraper
//! had the site before, and whatever was lost or restored since.
//!
//! The queue keeps the order of messages. Once the start of the run is stored, every earlier message is stored or lost,
//! and the database is what the run must compare with. The grant of a routine run has that already.
//!
//! Without a leader, a run compares with its folder. It then cannot tell the database that a product has moved to
//! another URL. If another scraper takes the site before the next regular run, it may report that product as gone, and
//! as new.

use std::{
    collections::{BTreeMap, HashSet},
    io,
    time::Duration,
};

use symphony_model::{
    clock::is_ahead,
    item::Item,
    work::{BODY_SIZE_MAX, BaselinePage, IDS_MAX, SiteRef, WorkAnswer, WorkRequest},
};
use symphony_protocols::{backoff::Backoff, task};
use tokio::time::{Instant, sleep, timeout};

use super::{SiteRunner, begin::Opened};
use crate::{
    fetch::picture,
    hash::Hash128,
    leader::Leader,
    memory::SMALL_ITEMS_MAX,
    publish::run_messages::RunReporter,
    state::{
        handover::{Hint, Notes},
        known_pages::is_address_of,
        ledger::{Ledger, Published},
        seen,
    },
};

/// Longest wait for one response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Backoff between requests.
const BACKOFF_FIRST: Duration = Duration::from_millis(10);
const BACKOFF_LONGEST: Duration = Duration::from_millis(500);
/// Time after which the start is published again. The queue may have been lost with it.
const START_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// How a run reaches the database.
pub(crate) struct Comparison {
    pub(crate) leader: Leader,
    /// Longest wait for each step, after which the run compares with its folder; none if the folder may be outdated.
    pub(crate) timeout: Option<Duration>,
    /// Whether the run covers all items of the site. A single run covers only those behind its start pages,
    /// because another may read other pages under the same name.
    pub(crate) owns_site: bool,
}

/// The requests of one run.
pub(super) struct Baseline<'a> {
    pub(super) runner: &'a SiteRunner,
    pub(super) comparison: &'a Comparison,
}

/// A run whose ledger agrees with the database.
pub(super) struct Compared {
    /// The hash of the notes that the database has.
    notes: Option<String>,
}

impl Baseline<'_> {
    /// Takes over what the database has. Returns none if the leader has not answered in time.
    pub(super) async fn adopt(
        &self,
        opened: &mut Opened,
        reporter: &mut RunReporter<'_>,
    ) -> io::Result<Option<Compared>> {
        let page = match opened.routine.take() {
            Some(routine) => Some(routine.baseline),
            None => self.in_time(self.first_page(opened, reporter)).await.transpose()?,
        };
        let Some(BaselinePage { mut items, mut next, notes, now_ms }) = page else { return Ok(None) };
        let mut offered = HashSet::new();
        let mut differing = Vec::new();
        loop {
            if items.len() > SMALL_ITEMS_MAX {
                self.runner.job.budget.enlarge().await;
            }
            // Other programs may store items of this site, with ids of their own.
            for (id, at_ms) in items.iter().filter_map(|(id, at_ms)| Some((id.parse().ok()?, *at_ms))) {
                let can_be_visited = |known: &Published| {
                    !self.runner.plan.explores() || opened.addresses.get(&id).is_some_and(|it| is_address_of(it, known))
                };
                let is_stored = |known: &Published| known.scraped_at_ms == at_ms && can_be_visited(known);
                let agrees = |known: &Published| !known.gone && (is_stored(known) || known.refused.is_some());
                if offered.insert(id) && !opened.ledger.published.get(&id).is_some_and(agrees) {
                    differing.push(id.to_string());
                }
            }
            let Some(after) = next else { break };
            let request = WorkRequest::Baseline { site: self.site(), started_at_ms: 0, after: Some(after) };
            let Some(WorkAnswer::Baseline(page)) = self.ask(&request).await else { return Ok(None) };
            items = page.items;
            next = page.next;
        }

        // Another scraper of this version may have read the outdated items.
        let mut is_current = differing.is_empty() && !opened.upgrade.has_outdated_items();
        let lacking = opened.ledger.published.iter_mut().filter(|(id, it)| !it.gone && !offered.contains(*id));
        for (_, published) in lacking.filter(|(_, published)| published.refused.is_none()) {
            published.gone = true;
            published.message_id = self.predecessor(None);
            is_current = false;
        }
        let is_adopted = is_current || self.adopt_items(opened, differing, now_ms).await?;
        Ok(is_adopted.then_some(Compared { notes }))
    }

    /// Retires the items that the start pages no longer lead to, and leaves the notes for the next scraper. If either
    /// fails, the next run repeats it.
    pub(super) async fn hand_over(&self, compared: Compared, notes: Notes, dropped: &[Hash128], at_ms: i64) {
        let retire = |ids: &[Hash128]| WorkRequest::Retire {
            site: self.site(),
            ids: ids.iter().map(Hash128::to_string).collect(),
            at_ms,
        };
        let hash = Some(notes.hash()).filter(|hash| compared.notes.as_ref() != Some(hash));
        let notes = hash.and_then(|hash| Some((hash, serde_json::to_string(&notes).ok()?)));
        let notes = notes.filter(|(_, notes)| notes.len() < BODY_SIZE_MAX / 2);
        let keep = notes.map(|(hash, notes)| WorkRequest::KeepNotes { site: self.site(), hash, notes });
        let requests: Vec<_> = keep.into_iter().chain(dropped.chunks(IDS_MAX).map(retire)).collect();
        for request in requests {
            if let Err(error) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
                return tracing::debug!(site = self.runner.plan.name, %error, "the leader has not taken the notes");
            }
        }
    }

    /// Fetches the picture of a tracked product for the leader.
    pub(super) async fn hand_over_picture(&self, source: String) {
        let fetcher = self.runner.fetcher.without_retries();
        let picture = picture::fetch(&fetcher, &source).await;
        let request = WorkRequest::KeepPicture { site: self.site(), source, picture };
        if let Err(error) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
            tracing::debug!(site = self.runner.plan.name, %error, "the leader has not taken the picture");
        }
    }

    /// Waits a while for the start of a routine check to be stored. The leader then knows that its result is on the way, and
    /// puts its alert into one message with those of the shop's other products.
    pub(super) async fn wait_for_start(&self, reporter: &RunReporter<'_>) {
        if self.runner.job.product.is_none() {
            return;
        }
        reporter.try_start(&self.runner.job.stop).await;

        let request = WorkRequest::Baseline { site: self.site(), started_at_ms: reporter.started_at_ms, after: None };
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let stored = async {
            while let Ok(WorkAnswer::Waiting) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
                sleep(backoff.next_wait_without_jitter()).await;
            }
        };
        let _ = timeout(START_AGAIN_AFTER, stored).await;
    }

    /// Publishes the start of the run, and waits until it is stored.
    async fn first_page(&self, opened: &mut Opened, reporter: &mut RunReporter<'_>) -> io::Result<BaselinePage> {
        // Requests that come too early only add to the load that has made the queue slow.
        let queue_time = &self.runner.shared.queue_time;
        let first_wait = queue_time.borrow().mul_f32(0.7).clamp(BACKOFF_FIRST, BACKOFF_LONGEST);
        let mut backoff = Backoff::new(first_wait, BACKOFF_LONGEST);
        let mut published_at = None::<Instant>;
        loop {
            if published_at.is_none_or(|at| at.elapsed() > START_AGAIN_AFTER) {
                let published = timeout(START_AGAIN_AFTER, reporter.start_again()).await;
                published_at = matches!(published, Ok(Ok(()))).then(Instant::now);
            }
            sleep(backoff.next_wait_without_jitter()).await;
            let waited = published_at.map(|at| at.elapsed()).unwrap_or_default();
            let request =
                WorkRequest::Baseline { site: self.site(), started_at_ms: reporter.started_at_ms, after: None };
            match self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
                Ok(WorkAnswer::Baseline(page)) => {
                    queue_time.send_replace(waited);
                    if !self.runner.adopt_database_clock(page.now_ms, &mut opened.ledger, reporter).await? {
                        return Ok(page);
                    }
                    published_at = None;
                }
                Ok(WorkAnswer::StartAfter(at_ms)) => {
                    self.runner.start_after(at_ms, opened, reporter).await?;
                    published_at = None;
                }
                _ => {}
            }
        }
    }

    /// Takes over the notes, and the items with these ids. Returns false if the leader has not answered in time.
    async fn adopt_items(&self, opened: &mut Opened, mut ids: Vec<String>, now_ms: i64) -> io::Result<bool> {
        let Some(WorkAnswer::Notes(notes)) = self.ask(&WorkRequest::Notes { site: self.site() }).await else {
            return Ok(false);
        };
        let Opened { ledger, history, upgrade, addresses, .. } = opened;
        let plan = &self.runner.plan;
        let Notes { items: mut hints, stored_routes, reader, .. } =
            notes.as_deref().and_then(Notes::parse).unwrap_or_default();
        history.adopt(stored_routes);
        // Without notes, the folder knows better which version has read the items that agree.
        let agreeing = ledger.present().map(|(id, _)| *id).filter(|_| notes.is_some());
        upgrade.adopt(&reader, ids.iter().filter_map(|id| id.parse().ok()).chain(agreeing));
        ids.sort_unstable();
        let mut rest = ids.as_slice();
        while !rest.is_empty() {
            let asked = rest.iter().take(IDS_MAX).cloned().collect();
            let request = WorkRequest::Items { site: self.site(), ids: asked };
            let Some(WorkAnswer::Items(items)) = self.ask(&request).await else { return Ok(false) };
            let done = items.last().map_or(IDS_MAX, |last| rest.partition_point(|id| *id <= last.id).max(1));
            rest = rest.get(done..).unwrap_or_default();
            let mut adopted = Vec::new();
            for (id, item) in items.into_iter().filter_map(|item| Some((item.id.parse().ok()?, item))) {
                let own = ledger.published.get(&id);
                let hint = hints.remove(&id).or_else(|| own?.sighting.as_ref().map(Hint::from_sighting));
                let sighting = hint.unwrap_or_else(|| Hint::usual(plan)).sighting(&item);
                if self.comparison.owns_site || own.is_some() || history.leads_to(sighting.page_id, &plan.start) {
                    // A run without a leader has taken this item for a new one, and the leader has known better.
                    if let Some(alias) = sighting.alias.as_deref()
                        && ledger.published.get(alias).is_some_and(|published| published.gone)
                    {
                        ledger.published.remove(alias);
                    }
                    ledger.insert(id, Published { sighting: Some(sighting), ..self.published(&item, now_ms) });
                    addresses.extend(plan.explores().then(|| (id, item.url.as_str().into())));
                    adopted.push(item);
                }
            }
            let folder = self.runner.folder.clone();
            task::blocking(move || seen::add_earlier(&folder, &adopted)).await??;
        }
        self.adopt_gone_aliases(ledger, hints, now_ms);
        Ok(true)
    }

    /// Adds the gone items that have an alias, so that they keep their ids if they come back.
    fn adopt_gone_aliases(&self, ledger: &mut Ledger, hints: BTreeMap<Hash128, Hint>, now_ms: i64) {
        for (id, hint) in hints {
            if hint.alias.is_some() && !ledger.published.contains_key(&id) {
                let item = Item {
                    id: id.to_string(),
                    site: String::new(),
                    url: String::new(),
                    title: String::new(),
                    fields: BTreeMap::new(),
                    scraped_at_ms: now_ms,
                };
                let published =
                    Published { sighting: Some(hint.sighting(&item)), gone: true, ..self.published(&item, now_ms) };
                ledger.insert(id, Published { scraped_at_ms: 0, ..published });
            }
        }
    }

    /// Returns the state of a stored item. A time from a clock that was ahead is not passed on to later messages.
    fn published(&self, item: &Item, now_ms: i64) -> Published {
        Published {
            content: Hash128::from_content(item),
            message_id: self.predecessor(Some(item.scraped_at_ms)),
            scraped_at_ms: if is_ahead(item.scraped_at_ms, now_ms) { now_ms } else { item.scraped_at_ms },
            queued_at_ms: None,
            refused: None,
            seen_at_ms: now_ms.min(symphony_protocols::unix_time::now_ms() - 1),
            gone: false,
            sighting: None,
        }
    }

    /// Returns what stands for the id of the stored message. An item that cannot be stored then keeps one message id.
    fn predecessor(&self, scraped_at_ms: Option<i64>) -> Hash128 {
        Hash128::digest(&(&self.runner.plan.name, scraped_at_ms))
    }

    async fn ask(&self, request: &WorkRequest) -> Option<WorkAnswer> {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let attempts = async {
            loop {
                match self.comparison.leader.ask(request, RESPONSE_TIMEOUT).await {
                    Ok(response) => return response,
                    Err(_) => sleep(backoff.next_wait()).await,
                }
            }
        };
        self.in_time(attempts).await
    }

    async fn in_time<T>(&self, step: impl Future<Output = T>) -> Option<T> {
        let result = timeout(self.comparison.timeout.unwrap_or(Duration::MAX), step).await.ok();
        if result.is_none() {
            tracing::info!(site = self.runner.plan.name, "the database is behind or away: comparing with the folder");
        }
        result
    }

    fn site(&self) -> SiteRef {
        SiteRef { id: self.runner.plan.id.clone(), name: self.runner.plan.name.clone() }
    }
}
