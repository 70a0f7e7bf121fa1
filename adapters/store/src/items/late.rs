//! Writes late records into the table `late_changes`. [`symphony_model::change::late`] decides what they become.
//!
//! The stream holds differences, so the state at a record's time is found by undoing the item's later changes. The records
//! of an item are taken from the latest to the first, so that one walk serves them all.
//!
//! Late records are kept beside the stream, in `late_changes`, each with its whole state. A reader of the stream
//! applies differences in turn, so its rows must never change. That table therefore also has the corrected version of
//! the change after a late record, and pages and exports merge the two. A record that comes in time touches none of
//! this.
//!
//! Storing a late record reads all later changes of its item. The record is stored once, under whichever `message_id`
//! it is repeated.

use std::collections::{BTreeMap, VecDeque};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{
        Change, ChangeKind, ChangeQuery,
        late::{Entry, Gap, Insertion, Surroundings},
    },
    item::{Fingerprint, Item, weight::Weight},
};

use crate::changes::history::{self, Bounds, First};
use crate::items::row;
use crate::query::row::parse;
use crate::query::value::{self, batch_row};
use crate::write::Write;

/// Changes that a walk reads at first, and at most. Most late records are just behind their item.
const PAGE_LEN_FIRST: u32 = 8;
const PAGE_LEN_MAX: u32 = 2_000;

/// Most changes with the time of a record that are compared with it.
const SAME_TIME_MAX: usize = 200;

const LAST_ARRIVAL: &str = "SELECT MAX(arrival) FROM late_changes WHERE arrival > 0";

const TIMES: &str = "
    SELECT DISTINCT scraped_at_ms FROM inbox WHERE item_id = $1 AND scraped_at_ms >= $2 AND newer_at_ms IS NULL
    ORDER BY scraped_at_ms";

const IS_STORED: &str =
    "SELECT 1 FROM late_changes WHERE item_id = $1 AND is_late = 1 AND at_ms = $2 AND fingerprint = $3 LIMIT 1";

/// Returns the last late record of the item `$1` up to the time `$2`, and the first one after it.
const NEIGHBOURS: &str = "
    SELECT * FROM (SELECT arrival, place, state FROM late_changes WHERE item_id = $1 AND is_late = 1 AND at_ms <= $2
        ORDER BY at_ms DESC, arrival DESC LIMIT 1) AS previous
    UNION ALL SELECT * FROM (SELECT arrival, place, state FROM late_changes WHERE item_id = $1 AND is_late = 1 AND at_ms > $2
        ORDER BY at_ms, arrival LIMIT 1) AS later";

const SAVE: &str = "
    INSERT INTO late_changes (arrival, is_late, place, item_id, site, at_ms, stored_at_ms, id, kind, detail, state, fingerprint)
    SELECT CAST(value ->> 0 AS BIGINT) AS arrival, CAST(value ->> 1 AS BIGINT) AS is_late,
        CAST(value ->> 2 AS BIGINT) AS place, value ->> 3 AS item_id, value ->> 4 AS site,
        CAST(value ->> 5 AS BIGINT) AS at_ms, CAST(value ->> 6 AS BIGINT) AS stored_at_ms, CAST(value ->> 7 AS BIGINT) AS id,
        value ->> 8 AS kind, value ->> 9 AS detail, value ->> 10 AS state, CAST(value ->> 11 AS BIGINT) AS fingerprint
    FROM jsonb_array_elements($1::jsonb) WHERE true
    ON CONFLICT (arrival) DO UPDATE SET kind = excluded.kind, detail = excluded.detail";

/// Gives the late records that have become changes the ids after `$1`, in the order of their times.
const NUMBER: &str = "
    UPDATE late_changes SET id = $1 + numbered.step, stored_at_ms = $2
    FROM (SELECT arrival, ROW_NUMBER() OVER (ORDER BY at_ms, arrival) AS step FROM late_changes
        WHERE id IS NULL AND kind IS NOT NULL) AS numbered
    WHERE late_changes.arrival = numbered.arrival";

batch_row! {
    struct NewRow<'a> for SAVE {
        arrival: i64,
        is_late: u8,
        place: i64,
        item_id: &'a str,
        site: &'a str,
        at_ms: i64,
        stored_at_ms: i64,
        id: Option<i64>,
        kind: Option<ChangeKind>,
        detail: Option<String>,
        state: Option<String>,
        fingerprint: Option<i64>,
    }
}

/// The late records of a batch, by the ids of their items.
#[derive(Default)]
pub(super) struct LateRecords(BTreeMap<String, Vec<Record>>);

/// A late record. It waits as JSON, which may take a hundredth of the memory.
struct Record {
    at_ms: i64,
    json: String,
}

#[derive(Deserialize)]
struct Neighbour {
    arrival: i64,
    place: i64,
    state: Item,
}

/// The way back through the changes of one item.
struct Walk {
    gap: Gap,
    /// The changes before the gap that are read already, the latest first.
    earlier: VecDeque<Change>,
    query: ChangeQuery,
    /// The highest id that is not read yet; none if all are read.
    unread: Option<i64>,
    page_len: u32,
}

/// Adds the records to the table.
struct Writer<'a> {
    write: &'a mut Write,
    bounds: Bounds,
    last_arrival: i64,
}

impl LateRecords {
    pub(super) fn push(&mut self, item: &Item) -> Result<(), DatabaseError> {
        let record = Record { at_ms: item.scraped_at_ms, json: value::json(item)? };
        self.0.entry(item.id.clone()).or_default().push(record);
        Ok(())
    }

    /// Stores the records. Their items must be saved, and the inbox must know which messages are late.
    pub(super) async fn store(self, write: &mut Write) -> Result<(), DatabaseError> {
        if self.0.is_empty() {
            return Ok(());
        }
        let last_id = history::lock(write).await?;
        let bounds = history::bounds(&mut write.session).await?;
        let last_arrival = write.session.run(LAST_ARRIVAL, &[]).await?.value()?.unwrap_or_default();

        let mut writer = Writer { write, bounds, last_arrival };
        for (id, records) in self.0 {
            writer.add_all(id, records).await?;
        }

        let count = write.session.run(NUMBER, &[&last_id, &write.now_ms]).await?.changed();
        if count > 0 {
            write
                .session
                .run("UPDATE change_ids SET last_late = $1", &[&last_id.saturating_add_unsigned(count)])
                .await?;
        }
        Ok(())
    }
}

impl Writer<'_> {
    async fn add_all(&mut self, id: String, mut records: Vec<Record>) -> Result<(), DatabaseError> {
        // Records with the same time stay in the order of their arrival.
        records.sort_by_key(|record| std::cmp::Reverse(record.at_ms));
        let first_ms = records.last().map(|record| record.at_ms);
        let times_ms: Vec<i64> = self.write.session.run(TIMES, &[&id, &first_ms]).await?.column()?;

        let state = row::read(self.write, &value::keys([&id].iter())?, Weight::UNLIMITED).await?.states.rows.pop();
        let state = state.ok_or_else(|| DatabaseError::Unavailable(format!("the item {id:?} has vanished")))?;
        let mut walk = Walk {
            gap: Gap::latest(state),
            earlier: VecDeque::new(),
            query: ChangeQuery { item: Some(id), ..ChangeQuery::default() },
            unread: Some(self.bounds.last),
            page_len: PAGE_LEN_FIRST,
        };
        for Record { at_ms, json } in records {
            walk.move_to(self.write, at_ms).await?;
            self.add(parse(&json)?, &walk.gap, walk.earlier.make_contiguous(), &times_ms).await?;
        }
        Ok(())
    }

    async fn add(
        &mut self,
        record: Item,
        gap: &Gap,
        earlier: &[Change],
        times_ms: &[i64],
    ) -> Result<(), DatabaseError> {
        let session = &mut self.write.session;
        let at_ms = record.scraped_at_ms;
        let fingerprint = Fingerprint::of(&record);
        if !session.run(IS_STORED, &[&record.id, &at_ms, &fingerprint]).await?.is_empty() {
            return Ok(());
        }

        let first_place = earlier.first().map_or(self.bounds.deleted, |start| start.id);
        let last_place = gap.end().map_or(self.bounds.last, |end| end.id - 1);
        let mut neighbours: Vec<Neighbour> = session.run(NEIGHBOURS, &[&record.id, &at_ms]).await?.all()?;
        neighbours.retain(|neighbour| (first_place..=last_place).contains(&neighbour.place));
        let next = neighbours.extract_if(.., |neighbour| neighbour.state.scraped_at_ms > at_ms).next();
        let next_arrival = next.as_ref().map(|next| next.arrival);
        let place = next.as_ref().map_or(last_place, |next| next.place);

        let previous = neighbours.pop().map(|previous| previous.state);
        let around = Surroundings { earlier, previous, next: next.map(|next| next.state), times_ms };
        let Some(Insertion { added, amended }) = gap.insert(record, around) else { return Ok(()) };

        let now_ms = self.write.now_ms;
        let mut rows = Vec::new();
        for entry in &added {
            self.last_arrival += 1;
            // Only the first entry is the record. Its hash is that of the item as it was sent.
            let fingerprint = rows.is_empty().then_some(fingerprint);
            let state = Some(value::json(&entry.state)?);
            rows.push(NewRow { state, fingerprint, ..new_row(entry, self.last_arrival, place, now_ms)? });
        }
        match (&amended, next_arrival, gap.end()) {
            (Some(entry), Some(arrival), _) => rows.push(new_row(entry, arrival, place, now_ms)?),
            (Some(entry), None, Some(end)) => {
                rows.push(NewRow {
                    is_late: 0,
                    id: Some(end.id),
                    ..new_row(entry, -end.id, end.id, end.stored_at_ms)?
                });
            }
            (None, ..) | (_, None, None) => {}
        }
        self.write.session.write_large_rows(SAVE, value::rows(&rows)?, &[]).await
    }
}

impl Walk {
    /// Moves back to the gap with the time `at_ms`. Afterwards, `earlier` has the changes with that very time, and one more.
    async fn move_to(&mut self, write: &mut Write, at_ms: i64) -> Result<(), DatabaseError> {
        loop {
            while self.earlier.front().is_some_and(|change| Gap::is_before(at_ms, change)) {
                self.earlier.pop_front().into_iter().for_each(|change| self.gap.move_before(change));
            }
            let has_enough =
                self.earlier.len() >= SAME_TIME_MAX || self.earlier.back().is_some_and(|change| change.at_ms != at_ms);
            let Some(last) = self.unread.filter(|_| !has_enough) else { return Ok(()) };

            let Self { query, page_len, .. } = self;
            let page = history::between(&mut write.session, query, 0, last, First::Latest, *page_len, Weight::PAGE_MAX);
            let page = page.await?;
            let has_more = page.is_cut || page.rows.len() == self.page_len as usize;
            self.unread = page.rows.last().filter(|_| has_more).map(|change| change.id - 1);
            self.page_len = u32::try_from(4 * page.rows.len()).map_or(PAGE_LEN_MAX, |len| len.min(PAGE_LEN_MAX));
            self.earlier.extend(page.rows);
        }
    }
}

/// Returns the row of a late record, without its state.
fn new_row(entry: &Entry, arrival: i64, place: i64, stored_at_ms: i64) -> Result<NewRow<'_>, DatabaseError> {
    let Entry { state, change } = entry;
    Ok(NewRow {
        arrival,
        is_late: 1,
        place,
        item_id: &state.id,
        site: &state.site,
        at_ms: state.scraped_at_ms,
        stored_at_ms,
        id: None,
        kind: change.as_ref().map(|change| change.kind),
        detail: change.as_ref().map(|change| value::json(&change.values)).transpose()?,
        state: None,
        fingerprint: None,
    })
}
