//! Stores a checked price list in short transactions.
//!
//! One long transaction would delay all other writes, and the promotion of the next leader. So the first step commits the
//! decision to store the list, and each step notes how far it has come. Any later leader continues from there.
//!
//! The *reader* is the code that turns a list into items, and each release has another version of it. After an upgrade, a
//! row may differ from its item only because it is read differently. `former` and `reader_since_ms` serve to tell that
//! from a change by the supplier: see `symphony_model::change::reading`.

use symphony_adapters::sql::DatabaseError;
use symphony_model::lists::{FormerList, LastList, ListFields, ReceivedList, RowProblem};
use symphony_model::{
    alert::{Notice, Rules},
    change::{
        ChangeKind, MessageKind,
        reading::{Cause, ItemReading, LIST_READER},
    },
    feed::ListState,
    item::Item,
    notice::Subject,
    number::{ListNumbers, NumberColumns},
    records::Token,
    update::{Arrival, Update},
};

use crate::changes::history;
use crate::definitions::names;
use crate::erasure::barriers::{self, Probe};
use crate::items::update;
use crate::lists::last;
use crate::lists::versions;
use crate::notices::{lifecycle, receivers};
use crate::query::value;
use crate::sites::runs::RunRows;
use crate::store::Store;
use crate::write::Write;

/// Most problems in a report, beyond which refused rows are only counted.
const PROBLEMS_MAX: usize = 20;

const SAVE: &str = "
    UPDATE price_lists SET state = $2, attempts = 0, started_at_ms = $3, stored_row = $4, effect = $5,
        report = COALESCE($6, report), doubts = $7
    WHERE id = $1";

/// The work of one transaction.
#[derive(Debug, Default)]
pub struct ListStep<'a> {
    /// Items, each with the number of its row.
    pub rows: Vec<(u32, Item)>,
    /// Ids of items that the list lacks.
    pub gone: Vec<String>,
    /// What the feed remembers of the list. Only the last step has it.
    pub end: Option<LastList>,
    /// The list before this one, if another version of the reader has read it.
    pub former: Option<&'a FormerList>,
    /// [`LastList::reader_since_ms`] of the list before this one.
    pub reader_since_ms: Option<i64>,
    /// The columns with numbers of the list before this one.
    pub old_numbers: Option<&'a NumberColumns>,
}

impl Store {
    /// Carries out a step, and updates `list`. After an error, read the list again.
    ///
    /// If `fields` are given, items keep their other fields. The last step adds the `mail` for the finished list. The list of
    /// a removed or erased feed is forgotten, and becomes outdated.
    pub async fn store_list_step(
        &self,
        token: &Token,
        list: &mut ReceivedList,
        ListStep { rows, gone, end, former, reader_since_ms, old_numbers }: ListStep<'_>,
        rules: &Rules,
        fields: Option<&ListFields>,
        mail: impl FnOnce(&ReceivedList) -> Option<Notice>,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        let feed = list.settings.name.as_str();
        let now_ms = write.now_ms;
        let is_removed = names::for_messages(&mut write, &[(feed, now_ms)]).await?.is_late(feed, now_ms);
        if is_removed || is_erased(&mut write, list).await? {
            list.state = ListState::Outdated;
            return write.finish("DELETE FROM price_lists WHERE id = $1", &[&list.id]).await.map(drop);
        }
        write.session.run(self.dialect.raise_memory, &[]).await?;
        let is_first = list.state != ListState::Storing;
        if is_first {
            list.state = ListState::Storing;
            list.stored_row = 0;
            list.doubts = Vec::new();
            start(&mut write, list).await?;
        }

        // The clock may have been set back since.
        let reader_since_ms = reader_since_ms.map(|since_ms| since_ms.min(list.started_at_ms));
        // A list of changes names only a few items, so the others stay as an earlier reader has read them. The feed
        // therefore remembers when the present reader began: with this list, if there is a `former` one. A whole list has
        // all items, and needs no such time.
        let reader_since_ms =
            former.map(|_| list.started_at_ms).or(reader_since_ms).filter(|_| list.settings.changes_only);
        let reading = ListReading { rules, fields, former, reader_since_ms, old_numbers };
        let bad_rows = list.report.bad_rows;
        reading.store_rows(&mut write, list, rows).await?;
        if !gone.is_empty() {
            reading.mark_gone(&mut write, list, &gone).await?;
        }

        if let Some(mut remembered) = end {
            list.state = ListState::Stored;
            if let Some(numbers) = &mut remembered.reading.numbers {
                numbers.date_problems(old_numbers.unwrap_or(NumberColumns::NONE), list.started_at_ms);
            }
            let remembered = LastList { reader: Some(LIST_READER), reader_since_ms, ..remembered };
            last::keep(&mut write, &list.settings.name, &remembered).await?;
            finish(&mut write, list, mail(list)).await?;
        }
        save(&mut write, list, is_first || list.report.bad_rows > bad_rows).await?;
        if is_first {
            versions::outdate(&mut write, &list.settings.name).await?;
        }
        write.commit_long().await
    }

    /// Records that a list is held, refused or outdated, and adds the `mail` about that.
    ///
    /// A link may give another file with the same fault every time. Only the last of these waits for an operator.
    pub async fn set_list_aside(
        &self,
        token: &Token,
        list: &mut ReceivedList,
        mail: Option<Notice>,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        if list.is_from_link() {
            versions::replace_repeated(&mut write, list).await?;
        }
        if list.state == ListState::Refused {
            start(&mut write, list).await?;
            finish(&mut write, list, mail).await?;
        } else {
            insert_mail(&mut write, list, mail).await?;
        }
        save(&mut write, list, true).await?;
        write.commit().await
    }
}

/// The settings and the past by which the rows of a list become changes.
struct ListReading<'a> {
    rules: &'a Rules,
    fields: Option<&'a ListFields>,
    former: Option<&'a FormerList>,
    reader_since_ms: Option<i64>,
    old_numbers: Option<&'a NumberColumns>,
}

impl ListReading<'_> {
    /// Stores the rows that differ from their items, and counts them in `list`.
    async fn store_rows(
        &self,
        write: &mut Write,
        list: &mut ReceivedList,
        mut rows: Vec<(u32, Item)>,
    ) -> Result<(), DatabaseError> {
        let &Self { rules, fields, former, reader_since_ms, old_numbers } = self;
        list.stored_row = rows.last().map_or(list.stored_row, |(row, _)| (*row).into());
        let ids = value::keys(rows.iter().map(|(_, item)| &item.id))?;
        let mut update = update::read(write, ids, rules).await?;
        refuse_foreign_ids(write, &update, list, &mut rows).await?;
        let items: Vec<_> =
            rows.into_iter().map(|(_, item)| Item { scraped_at_ms: list.started_at_ms, ..item }).collect();
        update.list.rows_come_and_go = list.settings.rows_come_and_go;
        if let Some(reading) = &list.report.reading {
            update.list.export_times.clone_from(&reading.export_times);
            update.list.damaged_fields.clone_from(&reading.damaged_fields);
            update.list.numbers = ListNumbers {
                new: reading.numbers.clone().unwrap_or_default(),
                old: old_numbers.cloned().unwrap_or_default(),
            };
        }

        let to_arrival = |mut item: Item| {
            let stored = update.states.get(&item.id);
            // Without a `reader_since_ms` this is false, because `None` is less than any `Some`.
            let has_other_reader = stored.is_some_and(|stored| Some(stored.item.scraped_at_ms) < reader_since_ms);
            let cause = match former {
                Some(former) => former.cause_of_row(&item, stored.is_some()),
                None => has_other_reader.then_some(Cause::Unknown),
            };
            let fields = fields.map(|fields| fields.trim(&mut item));
            let differs = update.complete_row(&mut item, fields.as_deref());
            let reading = ItemReading { cause, ..ItemReading::default() };
            // An unchanged row of an earlier reader is stored too. Its new time records that the present reader has read
            // it.
            (differs || has_other_reader).then_some(Arrival { item, kind: MessageKind::New, reading })
        };

        let arrivals: Vec<_> = items.into_iter().filter_map(to_arrival).collect();
        let coming: Vec<_> = arrivals.iter().map(|row| &row.item).collect();
        update::announce(write, &mut update, &coming).await?;
        arrivals.into_iter().for_each(|row| update.receive(row));
        list.effect.new += update.count(&[ChangeKind::New]);
        list.effect.changed += update.count(&[ChangeKind::Changed, ChangeKind::Back]);
        update::save(write, update).await
    }

    /// Marks the items that the list lacks as gone, and counts them in `list`.
    async fn mark_gone(
        &self,
        write: &mut Write,
        list: &mut ReceivedList,
        gone: &[String],
    ) -> Result<(), DatabaseError> {
        let mut update = update::read(write, value::keys(gone.iter())?, self.rules).await?;
        let times = update.states.values().map(|state| state.time_after(list.started_at_ms, write.now_ms));
        let gone_at_ms = times.fold(list.started_at_ms, i64::max);
        let cause = |id: &str| self.former?.cause_of_absence(id);
        list.effect.gone += update.leave_because(&list.settings.name, gone_at_ms, cause);
        update::save(write, update).await
    }
}

/// Turns the rows that have the id of another site's item into bad rows of the list's report.
async fn refuse_foreign_ids(
    write: &mut Write,
    update: &Update<'_>,
    list: &mut ReceivedList,
    rows: &mut Vec<(u32, Item)>,
) -> Result<(), DatabaseError> {
    let coming: Vec<_> = rows.iter().map(|(_, item)| item).collect();
    let mut sites: Vec<_> = update.other_sites(&coming).map(|site| (site, i64::MIN)).collect();
    if sites.is_empty() {
        return Ok(());
    }
    sites.push((&list.settings.name, i64::MIN));
    let names = names::for_messages(write, &sites).await?;

    let report = &mut list.report;
    rows.retain(|(row, item)| {
        let Some(text) = update.refusal(item, &names) else { return true };
        report.bad_rows += 1;
        if report.problems.len() < PROBLEMS_MAX {
            report.problems.push(RowProblem { sheet: None, row: *row, column: None, text });
        }
        false
    });
    Ok(())
}

/// Begins a run of the feed.
async fn start(write: &mut Write, list: &mut ReceivedList) -> Result<(), DatabaseError> {
    history::lock(write).await?;
    let mut runs = RunRows::read(write, &[&list.settings.name]).await?;
    let before = runs.get(&list.settings.name);
    list.started_at_ms = before.next_start_ms(write.now_ms);
    runs.start(&list.settings.name, list.started_at_ms);
    runs.save(write).await
}

/// Ends the run, which causes its summary.
async fn finish(write: &mut Write, list: &ReceivedList, mail: Option<Notice>) -> Result<(), DatabaseError> {
    let mut runs = RunRows::read(write, &[&list.settings.name]).await?;
    runs.finish(&list.settings.name, list.started_at_ms, &list.run_result(write.now_ms))?;
    runs.save(write).await?;
    insert_mail(write, list, mail).await
}

async fn insert_mail(write: &mut Write, list: &ReceivedList, mail: Option<Notice>) -> Result<(), DatabaseError> {
    let Some(notice) = mail else { return Ok(()) };
    let subject = Subject::List { id: list.id, state: list.state };
    let receivers = receivers::usual(write, subject.kind()).await?;
    lifecycle::begin(write, &subject, write.now_ms, &notice, &receivers).await
}

/// Writes the row. The report is large, and is written only `with_report`.
async fn save(write: &mut Write, list: &ReceivedList, with_report: bool) -> Result<(), DatabaseError> {
    let ReceivedList { id, state, started_at_ms, stored_row, effect, report, doubts, .. } = list;
    let effect = value::json(effect)?;
    let report = with_report.then(|| value::json(report)).transpose()?;
    write
        .session
        .run(SAVE, &[id, &state.name(), started_at_ms, stored_row, &effect, &report.as_deref(), &value::json(doubts)?])
        .await
        .map(drop)
}

/// Returns whether the feed of a list is being erased, or the list was erased while it was read.
async fn is_erased(write: &mut Write, list: &ReceivedList) -> Result<bool, DatabaseError> {
    Ok(write.has_erased
        && (barriers::bars(&mut write.session, Probe::site(&list.settings.name)).await?
            || write.session.run("SELECT 1 FROM price_lists WHERE id = $1", &[&list.id]).await?.is_empty()))
}
