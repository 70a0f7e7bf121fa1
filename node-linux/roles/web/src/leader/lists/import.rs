//! One price list: checks all of it, and then stores its items in steps.
//!
//! 1. The whole list is read and checked. If it cannot be read, it is *refused*.
//! 2. It is compared with the present items of its feed, and judged. If it needs a person's decision, it is *held*.
//! 3. Its items are stored in *steps* of one transaction each. The items that it lacks are marked as gone in the last steps.
//!
//! A list that is refused, held or outdated is *set aside*: none of its items is stored. A list is *begun* once its first
//! step is stored. If its leader dies then, the next leader reads it again, and continues without judging it a second time.

use std::sync::atomic::{AtomicBool, Ordering};

use symphony_adapters::task;
use symphony_feed::{CheckedList, StoredItems, TableReader};
use symphony_model::{
    feed::{ListState, link},
    lists::{
        EarlierLists, FeedMemory, FormerList, LastList, ListFields, ListJudgement, ListReport, ReceivedList, judge,
    },
    records::Token,
};
use symphony_store::{DatabaseError, ListStep, NextList, Store};
use tokio::{sync::oneshot, time::Instant};

use super::{
    compare::{self, Compared},
    former, late,
    missing::Missing,
    steps::{BATCH_ITEMS, Steps},
    unreadable,
};
use crate::{WebState, alerting::Alerting, definitions::Definitions, stored_file};

/// Most attempts to read a list. A list that needs more memory than a node has must not kill one leader after the other.
const READ_ATTEMPTS_MAX: i64 = 3;

const DAMAGED: &str = "the file is damaged: save and upload it again";

/// Works on a list until it is stored or set aside. After an error, the next call continues.
pub(super) async fn import(
    WebState { database, alerting, application, definitions, has_scraped_items, .. }: &WebState,
    token: &Token,
    NextList { mut list, is_outdated, newer }: NextList,
) -> Result<(), DatabaseError> {
    let (last, memory) = compare::last_list(database, token, &list.settings.name).await?;
    let reader = application.table_reader();
    let preceding = database.preceding_list(&list).await?.map(Box::new);
    let mut import = Import { reader, database, alerting, definitions, has_scraped_items, token, last, preceding };
    let is_begun = list.state == ListState::Storing;
    if is_outdated && !is_begun {
        return import.set_aside(list, ListState::Outdated).await;
    }

    let mut fields = None;
    if list.settings.changes_only {
        fields = late::set_by(database, reader, &newer, &memory).await?;
        if fields.is_none() {
            return import.set_aside(list, ListState::Outdated).await;
        }
    }

    let has_leftovers = import.last.as_ref().is_some_and(LastList::may_have_leftovers);
    let former = former::read(database, reader, token, &list, import.last.as_mut()).await?;
    let last = import.last.as_ref();
    let memory = last.map_or(memory, |last| FeedMemory::Reading(last.reading.clone()));

    let needs_comparison = list.needs_comparison();
    let (report, checked) = import.read(&list, memory).await?;
    let earlier_differences = std::mem::replace(&mut list.report, report).differences;
    list.doubts = Vec::new();
    let Some(mut checked) = checked else { return import.set_aside(list, ListState::Refused).await };
    let Compared { items, gone, effect } =
        compare::items(database, &list, &mut checked, last, former.as_ref().filter(|_| has_leftovers)).await?;

    if is_begun {
        // The leader that began the list has judged it. The notice leaves with the last step.
        list.report.differences = earlier_differences;
    } else {
        list.effect = effect;
        list.stored_row = 0;
        let judgement =
            judge(&list, last.filter(|_| needs_comparison), &items, |pair, findings| reader.compare(pair, findings));
        let is_held = matches!(judgement, ListJudgement::Hold { .. });
        judgement.record(&mut list);
        if is_held {
            return import.set_aside(list, ListState::Held).await;
        }
    }
    drop(items);

    let fields = fields.map(|fields| ListFields { own: checked.fields(), ..fields });
    import.store(list, checked, fields, gone, former.as_ref()).await
}

fn refused(reason: &str) -> (ListReport, Option<CheckedList>) {
    (ListReport { refusal: Some(reason.to_owned()), ..ListReport::default() }, None)
}

struct Import<'a> {
    reader: &'static dyn TableReader,
    database: &'a Store,
    alerting: &'a Alerting,
    definitions: &'a Definitions,
    has_scraped_items: &'a AtomicBool,
    token: &'a Token,
    /// The list that the feed has stored before this one.
    last: Option<LastList>,
    /// See [`EarlierLists::preceding`].
    preceding: Option<Box<ReceivedList>>,
}

impl Import<'_> {
    fn earlier(&self) -> EarlierLists<'_> {
        EarlierLists { last: self.last.as_ref(), preceding: self.preceding.as_deref() }
    }

    async fn read(
        &self,
        list: &ReceivedList,
        memory: FeedMemory,
    ) -> Result<(ListReport, Option<CheckedList>), DatabaseError> {
        let Self { database, token, .. } = self;
        // A list that is begun has been read before, and must be completed.
        if list.attempts >= READ_ATTEMPTS_MAX && list.state != ListState::Storing {
            return Ok(refused(
                "three leaders have ended while they read it: give the web nodes more memory, and retry",
            ));
        }
        let now_ms = list.reading_time_ms(database.now_ms().await?);
        let content = stored_file::content(database, &list.sha256).await?;
        // The count rises before the reading, and is reset after it. So it counts the readings that have never ended.
        database.count_list_attempts(token, list.id, list.attempts + 1).await?;
        let settings = list.settings.clone();
        let reader = self.reader;
        // The fingerprints of the stored items are loaded while another thread checks the list. It waits for them only when
        // it needs them to find the changed rows.
        let (sender, stored) = oneshot::channel();
        let stored = || stored.blocking_recv().unwrap_or_default();
        let checking =
            task::blocking(move || symphony_feed::check_changes(reader, content, &settings, &memory, now_ms, stored));
        let loading = async {
            let mut stored = StoredItems::default();
            // A list of changes may be much shorter than its feed.
            if !list.settings.changes_only {
                database.visit_fingerprints(&list.settings.name, |id, it| stored.add(&id, it)).await?;
            }
            // The receiver is gone if the list was refused before it was compared.
            let _ = sender.send(stored);
            Ok::<_, DatabaseError>(())
        };
        let (checked, loaded) = tokio::join!(checking, loading);
        database.count_list_attempts(token, list.id, 0).await?;
        loaded.map(|()| checked.unwrap_or_else(|_| refused(DAMAGED)))
    }

    async fn set_aside(&self, mut list: ReceivedList, state: ListState) -> Result<(), DatabaseError> {
        list.state = state;
        let mail = self.alerting.notices().list_outcome(&list, self.earlier());
        self.database.set_list_aside(self.token, &mut list, mail).await?;
        log(&list);
        Ok(())
    }

    async fn store(
        &self,
        mut list: ReceivedList,
        checked: CheckedList,
        fields: Option<ListFields>,
        mut missing: Missing,
        former: Option<&FormerList>,
    ) -> Result<(), DatabaseError> {
        let Self { database, alerting, definitions, has_scraped_items, token, last, .. } = self;
        // A step may end among the items of blocks side by side, which share rows. Storing one again changes nothing.
        let after = u32::try_from(list.stored_row).unwrap_or(u32::MAX).saturating_sub(2);
        let (mut steps, read) = Steps::new(checked, after);
        let storing = async move {
            while !matches!(list.state, ListState::Stored | ListState::Outdated) {
                let rows = steps.next().await.ok_or_else(unreadable)?;
                let gone = if steps.has_more() { Vec::new() } else { missing.take(BATCH_ITEMS) };
                let end = (!steps.has_more() && missing.is_empty()).then(|| LastList::new(&list, last.as_ref()));
                let reader_since_ms = last.as_ref().and_then(|last| last.reader_since_ms);
                let old_numbers = last.as_ref().and_then(|last| last.reading.numbers.as_ref());
                let step = ListStep { rows, gone, end, former, reader_since_ms, old_numbers };
                let begun = Instant::now();
                let defined = definitions.current().await?;
                let mail = |list: &ReceivedList| alerting.notices().list_outcome(list, self.earlier());
                database.store_list_step(token, &mut list, step, &defined.rules, fields.as_ref(), mail).await?;
                steps
                    .pace(begun.elapsed(), has_scraped_items.swap(false, Ordering::Relaxed), database.is_sqlite())
                    .await;
            }
            log(&list);
            Ok(())
        };
        tokio::join!(task::blocking(read), storing).1
    }
}

fn log(list: &ReceivedList) {
    let ReceivedList { settings, path, state, effect, report, .. } = list;
    let feed = &settings.name;
    let state = state.name();
    // A refusal may quote the answer to a link, and that may repeat its key.
    let refusal = report.refusal.as_ref().filter(|_| !link::is_path_of_link(path));
    tracing::info!(
        feed,
        path,
        state,
        refusal,
        items = report.items,
        bad_rows = report.bad_rows,
        ?effect,
        "price list read"
    );
    metrics::counter!("symphony_price_lists_total", "outcome" => state).increment(1);
}
