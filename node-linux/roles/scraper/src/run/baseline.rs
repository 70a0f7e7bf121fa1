//! Makes the ledger agree with the database before a run. So a run publishes what the database lacks, whichever scraper
//! had the site before, and whatever was lost or restored since.
//!
//! - The *ledger* has the last state that this scraper has published of each item. It is kept in the site's *folder* on
//!   this scraper's disk.
//! - The *baseline* lists the site's items that the database has and that are not gone, each with its id and its time
//!   of scraping.
//! - The *notes* are what the site's last run has left in the database for the next one. They say which version of the
//!   reader has read the items, and have a *hint* for an item whose page or alias cannot be told from the item.
//! - The *routes* say which page has led to which. The folder keeps the routes of earlier runs as the `history`, and
//!   the notes have a copy for other scrapers.
//! - An item that has moved to another URL keeps its id. Its *alias* is the id that the new URL would give it.
//!
//! For example, this scraper has read a site at 8:00, and another scraper at 9:00. [`Baseline::adopt`] then finds:
//!
//! | item | ledger | baseline | what happens to the ledger | so the run |
//! |---|---|---|---|---|
//! | lamp | 8:00 | 8:00 | nothing | publishes it only if it has changed since |
//! | chair | 8:00 | 9:00 | it gets the stored item | compares it with the state of 9:00 |
//! | sofa | none | 9:00 | it gets the stored item | does not take it for new |
//! | table | 8:00 | none | the item is marked as gone | publishes it again if it finds it |
//!
//! The baseline must not lack messages that are still in the queue. So the run first publishes its start, and waits
//! until that is stored. The queue keeps the order, so every earlier message is stored or lost by then. A routine run
//! need not wait, because its grant has the baseline.
//!
//! Without a leader, a run compares with the ledger as the folder has it. It then cannot leave a new alias in the
//! notes. If another scraper takes the site before the next run with a leader, that scraper may report the moved item
//! as gone, and as new.

mod checked_run;

use std::{
    collections::{BTreeMap, HashSet},
    io,
    time::Duration,
};

use symphony_adapters::{backoff::Backoff, task};
use symphony_model::{
    clock::is_ahead,
    item::Item,
    work::{BODY_SIZE_MAX, BaselinePage, IDS_MAX, SiteRef, WorkAnswer, WorkRequest},
};
use tokio::time::{Instant, sleep, timeout};

use super::{SiteRunner, begin::Opened};
use crate::{
    hash::Hash128,
    leader::{Leader, RESPONSE_TIMEOUT},
    memory::SMALL_ITEMS_MAX,
    publish::run_messages::RunReporter,
    state::{
        handover::{Hint, Notes},
        known_pages::is_address_of,
        ledger::{Ledger, Published},
        seen,
    },
};

/// Backoff between requests.
const BACKOFF_FIRST: Duration = Duration::from_millis(10);
const BACKOFF_LONGEST: Duration = Duration::from_millis(500);
/// Time after which the start is published again. The queue may have been lost with it.
const START_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The first request for the baseline waits for this share of the time that the latest start took to pass the queue.
const FIRST_WAIT_SHARE: f32 = 0.7;

/// How a run reaches the database.
pub(crate) struct Comparison {
    pub(crate) leader: Leader,
    /// Longest wait for each step, after which the run compares with the ledger as the folder has it. None if that
    /// ledger may be stale, so that the run must wait for the leader.
    pub(crate) timeout: Option<Duration>,
    /// Whether the run covers all items of the site. A one-off run covers only those behind its start pages, because
    /// another run may read other pages under the same site name.
    pub(crate) owns_site: bool,
}

/// Makes the requests of one run to the leader.
pub(super) struct Baseline<'a> {
    pub(super) runner: &'a SiteRunner,
    pub(super) comparison: &'a Comparison,
}

/// The proof that a run's ledger agrees with the database.
pub(super) struct Compared {
    /// The hash of the notes that the database has.
    notes_hash: Option<String>,
}

impl Baseline<'_> {
    /// Changes the ledger so that it agrees with the database. Returns none if the leader has not answered in time.
    pub(super) async fn adopt(
        &self,
        opened: &mut Opened,
        reporter: &mut RunReporter<'_>,
    ) -> io::Result<Option<Compared>> {
        let first_page = match opened.routine.take() {
            Some(routine) => Some(routine.baseline),
            None => self.within_timeout(self.first_page(opened, reporter)).await.transpose()?,
        };
        let Some(BaselinePage { mut items, mut next, notes: notes_hash, now_ms }) = first_page else { return Ok(None) };

        // The baseline has only ids and times, page by page. They tell which items must be fetched whole.
        let mut stored_ids = HashSet::new();
        let mut differing_ids = Vec::new();
        loop {
            if items.len() > SMALL_ITEMS_MAX {
                self.runner.job.budget.enlarge().await;
            }
            for (id, scraped_at_ms) in &items {
                // Other programs may store items of this site, with ids of their own. The run leaves those alone.
                let Ok(id) = id.parse::<Hash128>() else { continue };
                if stored_ids.insert(id) && !self.ledger_agrees(opened, id, *scraped_at_ms) {
                    differing_ids.push(id.to_string());
                }
            }

            let Some(after) = next else { break };
            // The leader checks `started_at_ms` only for the first page, which waits for the start of the run.
            let request = WorkRequest::Baseline { site: self.site(), started_at_ms: 0, after: Some(after) };
            let Some(WorkAnswer::Baseline(page)) = self.ask(&request).await else { return Ok(None) };
            items = page.items;
            next = page.next;
        }

        let has_lost_items = self.mark_unstored_as_gone(&mut opened.ledger, &stored_ids);
        // The folder calls an item outdated if only another version of the reader has read it. Another scraper may have
        // read it with this version since, which only the notes can tell.
        let needs_notes = has_lost_items || !differing_ids.is_empty() || opened.upgrade.has_outdated_items();
        if needs_notes && !self.adopt_notes_and_items(opened, differing_ids, now_ms).await? {
            return Ok(None);
        }
        Ok(Some(Compared { notes_hash }))
    }

    /// Leaves the notes for the next scraper, and retires the `dropped` items, to which the start pages no longer lead. If
    /// either fails, the next run repeats it.
    pub(super) async fn hand_over(&self, compared: Compared, notes: Notes, dropped: &[Hash128], at_ms: i64) {
        let mut requests = Vec::new();

        // The notes travel as a text within JSON. Escaping may double their size.
        let hash = notes.hash();
        if compared.notes_hash.as_ref() != Some(&hash)
            && let Ok(notes) = serde_json::to_string(&notes)
            && notes.len() < BODY_SIZE_MAX / 2
        {
            requests.push(WorkRequest::KeepNotes { site: self.site(), hash, notes });
        }

        for chunk in dropped.chunks(IDS_MAX) {
            let ids = chunk.iter().map(Hash128::to_string).collect();
            requests.push(WorkRequest::Retire { site: self.site(), ids, at_ms });
        }

        for request in requests {
            if let Err(error) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
                tracing::debug!(site = self.runner.plan.name, %error, "the leader has not taken the notes");
                return;
            }
        }
    }

    /// Publishes the start of the run, waits until it is stored, and returns the first page of the baseline.
    async fn first_page(&self, opened: &mut Opened, reporter: &mut RunReporter<'_>) -> io::Result<BaselinePage> {
        // Requests that come too early only add to the load that has made the queue slow.
        let queue_time = &self.runner.shared.queue_time;
        let first_wait = queue_time.borrow().mul_f32(FIRST_WAIT_SHARE).clamp(BACKOFF_FIRST, BACKOFF_LONGEST);
        let mut backoff = Backoff::new(first_wait, BACKOFF_LONGEST);
        let mut limit = RESPONSE_TIMEOUT;

        // None while the start must be published, for the first time or again.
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
            match self.comparison.leader.ask_in_series(&request, &mut limit).await {
                Ok(WorkAnswer::Baseline(page)) => {
                    queue_time.send_replace(waited);
                    // If this machine's clock is far from the database's, the run starts again by the database's clock.
                    let has_new_start =
                        self.runner.adopt_database_clock(page.now_ms, &mut opened.ledger, reporter).await?;
                    if !has_new_start {
                        return Ok(page);
                    }
                    published_at = None;
                }
                // A later run is stored, so the leader would ignore this start.
                Ok(WorkAnswer::StartAfter(at_ms)) => {
                    self.runner.start_after(at_ms, opened, reporter).await?;
                    published_at = None;
                }
                // The start is still in the queue, or no leader answers.
                _ => {}
            }
        }
    }

    /// Returns whether the ledger may keep its state of an item that the database has with this time of scraping.
    fn ledger_agrees(&self, opened: &Opened, id: Hash128, scraped_at_ms: i64) -> bool {
        let Some(known) = opened.ledger.published.get(&id).filter(|known| !known.gone) else { return false };
        // The latest state is a dead letter, so the database has an older one. The ledger keeps its state, or every run
        // would publish that dead letter again.
        if known.refused.is_some() {
            return true;
        }

        // A crawl that looks for items by itself also visits the known ones, for which it needs their URLs.
        let has_url = || opened.addresses.get(&id).is_some_and(|url| is_address_of(url, known));
        known.scraped_at_ms == scraped_at_ms && (!self.runner.plan.explores() || has_url())
    }

    /// Marks the items of the ledger that the baseline lacks as gone, so that the run publishes them again if it finds them.
    /// Dead letters stay as they are. Returns whether it has marked any item.
    fn mark_unstored_as_gone(&self, ledger: &mut Ledger, stored_ids: &HashSet<Hash128>) -> bool {
        let mut has_marked = false;
        for (id, published) in &mut ledger.published {
            if !published.gone && published.refused.is_none() && !stored_ids.contains(id) {
                published.gone = true;
                published.message_id = self.substitute_message_id(None);
                has_marked = true;
            }
        }
        has_marked
    }

    /// Takes over the notes, and the items with these ids. Returns false if the leader has not answered in time.
    async fn adopt_notes_and_items(&self, opened: &mut Opened, mut ids: Vec<String>, now_ms: i64) -> io::Result<bool> {
        let Some(WorkAnswer::Notes(notes)) = self.ask(&WorkRequest::Notes { site: self.site() }).await else {
            return Ok(false);
        };
        let Notes { items: mut hints, stored_routes, reader, .. } =
            notes.as_deref().and_then(Notes::parse).unwrap_or_default();
        opened.history.adopt(stored_routes);

        // Decide which items are outdated. If there are notes, they decide for all items. Without notes, the items that
        // are taken from the database count as outdated, and the others stay as the folder has recorded them.
        let decided_by_notes = opened.ledger.present().map(|(id, _)| *id).filter(|_| notes.is_some());
        let differing = ids.iter().filter_map(|id| id.parse::<Hash128>().ok());
        opened.upgrade.adopt(&reader, differing.chain(decided_by_notes));

        ids.sort_unstable();
        let mut rest = ids.as_slice();
        while !rest.is_empty() {
            let asked = rest.iter().take(IDS_MAX).cloned().collect();
            let request = WorkRequest::Items { site: self.site(), ids: asked };
            let Some(WorkAnswer::Items(items)) = self.ask(&request).await else { return Ok(false) };

            // The items come in the order of their ids, and a large response lacks the last ones. So the next request begins
            // after the last item that has come.
            let answered = match items.last() {
                // The minimum of one id keeps the loop going forward, whatever the response has.
                Some(last) => rest.partition_point(|id| *id <= last.id).max(1),
                // The database has none of the items that this request has asked for.
                None => IDS_MAX,
            };
            rest = rest.get(answered..).unwrap_or_default();

            let mut adopted = Vec::new();
            for item in items {
                let Ok(id) = item.id.parse::<Hash128>() else { continue };
                if self.adopt_item(opened, id, &item, hints.remove(&id), now_ms) {
                    adopted.push(item);
                }
            }

            // The ledger has only hashes. The whole items go into the folder's file of seen items, from which a run
            // restores a field that has vanished.
            let folder = self.runner.folder.clone();
            task::blocking(move || seen::add_earlier(&folder, &adopted)).await??;
        }

        self.adopt_gone_aliases(&mut opened.ledger, hints, now_ms);
        Ok(true)
    }

    /// Puts a stored item into the ledger, with the `hint` that the notes have about it. Returns false, and changes nothing, if
    /// this run does not cover the item.
    fn adopt_item(&self, opened: &mut Opened, id: Hash128, item: &Item, hint: Option<Hint>, now_ms: i64) -> bool {
        let Opened { ledger, history, addresses, .. } = opened;
        let plan = &self.runner.plan;

        let known = ledger.published.get(&id);
        // Without a hint in the notes, the ledger's last sighting tells the item's page and alias. Without that
        // sighting too, the item counts as found at its own URL, with no alias.
        let hint = hint.or_else(|| known?.sighting.as_ref().map(Hint::from_sighting));
        let sighting = hint.unwrap_or_else(|| Hint::usual(plan)).sighting(item);

        // A one-off run covers the items of its ledger, and those whose routes begin at one of its start pages.
        let is_covered =
            self.comparison.owns_site || known.is_some() || history.leads_to(sighting.page_id, &plan.start);
        if !is_covered {
            return false;
        }

        // A run without a leader may have taken this moved item for a new one, and published it under its alias. The
        // leader has stored it under its old id, so the ledger's entry for the alias is wrong. The baseline lacks that
        // id, so `mark_unstored_as_gone` has marked the entry. An entry that is not gone is another item, and stays.
        if let Some(alias) = sighting.alias.as_deref()
            && ledger.published.get(alias).is_some_and(|published| published.gone)
        {
            ledger.published.remove(alias);
        }

        ledger.insert(id, Published { sighting: Some(sighting), ..self.ledger_entry(item, now_ms) });
        if plan.explores() {
            addresses.insert(id, item.url.as_str().into());
        }
        true
    }

    /// Adds the gone items that have an alias, so that they keep their ids if they come back. `hints` are those that
    /// are left after the stored items have taken theirs.
    fn adopt_gone_aliases(&self, ledger: &mut Ledger, hints: BTreeMap<Hash128, Hint>, now_ms: i64) {
        for (id, hint) in hints {
            if hint.alias.is_some() && !ledger.published.contains_key(&id) {
                // The baseline has no gone items, so an empty item stands in for the content. The time of the last
                // message is not known either. The next message must be later than that time, so 0 sets no bound.
                let item = Item {
                    id: id.to_string(),
                    site: String::new(),
                    url: String::new(),
                    title: String::new(),
                    fields: BTreeMap::new(),
                    scraped_at_ms: now_ms,
                };
                let sighting = Some(hint.sighting(&item));
                ledger.insert(
                    id,
                    Published { sighting, gone: true, scraped_at_ms: 0, ..self.ledger_entry(&item, now_ms) },
                );
            }
        }
    }

    /// Returns the ledger's entry for a stored item. `now_ms` is the time of the database.
    fn ledger_entry(&self, item: &Item, now_ms: i64) -> Published {
        Published {
            content: Hash128::from_content(item),
            message_id: self.substitute_message_id(Some(item.scraped_at_ms)),
            // A time from a clock that was ahead is not passed on to later messages.
            scraped_at_ms: if is_ahead(item.scraped_at_ms, now_ms) { now_ms } else { item.scraped_at_ms },
            queued_at_ms: None,
            refused: None,
            // This run has not seen the item yet. So the time must be earlier than this machine's clock, even if the
            // database's clock is ahead: `Ledger::forget` takes only an earlier time for "not seen".
            seen_at_ms: now_ms.min(symphony_adapters::unix_time::now_ms() - 1),
            gone: false,
            sighting: None,
        }
    }

    /// Returns a substitute for the id of an item's last message, which the baseline does not tell.
    ///
    /// [`Ledger::record`] derives the id of the next message from the substitute. The substitute is the same in every
    /// run, so a state that the database never takes is always published under the same message id.
    fn substitute_message_id(&self, scraped_at_ms: Option<i64>) -> Hash128 {
        Hash128::digest(&(&self.runner.plan.name, scraped_at_ms))
    }

    /// Repeats a request until the leader answers. Returns none if that takes too long.
    async fn ask(&self, request: &WorkRequest) -> Option<WorkAnswer> {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let mut limit = RESPONSE_TIMEOUT;
        let attempts = async {
            loop {
                match self.comparison.leader.ask_in_series(request, &mut limit).await {
                    Ok(response) => return response,
                    Err(_) => sleep(backoff.next_wait()).await,
                }
            }
        };
        self.within_timeout(attempts).await
    }

    /// Runs a step for at most [`Comparison::timeout`].
    async fn within_timeout<T>(&self, step: impl Future<Output = T>) -> Option<T> {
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
