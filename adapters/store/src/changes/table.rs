//! Reads the history as a table: item after item, and the changes of each from the latest to the first.
//!
//! A change holds only differences, so a scan begins with the present item, and undoes one change after the other. It holds
//! a batch of items and one of changes, however long the history is.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    ops::Range,
};

use serde::Deserialize;
use serde_json::Value;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{
        Change, ChangeQuery,
        table::{HistoryRow, HistorySelection, PastItem},
    },
    item::{Item, weight::Weight},
};

use crate::changes::scan::{ChangeScan, RawChange};
use crate::definitions::names;
use crate::query::row;
use crate::query::session::FirstRows;
use crate::query::value::{self, Values};
use crate::store::Store;

/// Most items in a batch.
const BATCH_LEN_MAX: usize = 200;

/// Most changes that are read for several items at once.
const SHARED_LEN_MAX: usize = 2_000;

// Each returns up to `$4` items after the id `$1`, with the id of the latest change that they have had.
const OF_SITE: &str = "
    SELECT id, site, CAST(fields AS TEXT) AS fields, (SELECT last FROM change_ids) AS last_id FROM items
    WHERE id > $1 AND site IN ($2, $3) ORDER BY id LIMIT $4";
const OF_ITEM: &str = "
    SELECT id, site, CAST(fields AS TEXT) AS fields, (SELECT last FROM change_ids) AS last_id FROM items
    WHERE id > $1 AND id = $5 AND ($2 = '' OR site IN ($2, $3)) LIMIT $4";

/// Returns for each item with one of the keys `$1` the lowest place in the history that has a time from `$2` on, and the
/// number of such rows. A time that was ahead stands among earlier ones, so the first time before a period does not end a
/// walk.
const FIRST_PLACES: &str = "
    SELECT item_id, MIN(place) AS place, COUNT(*) AS len FROM (
        SELECT item_id, id AS place FROM changes_packed
        WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND at_ms >= $2
        UNION ALL SELECT item_id, place FROM late_changes
        WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND at_ms >= $2
    ) AS since GROUP BY item_id";

/// Returns up to `$4` changes of the items with the keys `$1`, with the ids from `$3` to `$2`.
const SHARED: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND id <= $2 AND id >= $3 LIMIT $4";

const WITH_LATE_RECORDS: &str = "
    SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)
    WHERE (SELECT 1 FROM late_changes WHERE item_id = value ->> 0 LIMIT 1) = 1";

/// The rows of a selection that are not read yet.
pub struct HistoryScan<'a> {
    store: &'a Store,
    selection: HistorySelection,
    period: Range<i64>,
    /// The items that are read already.
    walks: VecDeque<Walk<'a>>,
    /// The id of the last of them; none if no more follow.
    after: Option<String>,
    batch_len: usize,
}

/// The way back through the changes of one item.
struct Walk<'a> {
    item: PastItem,
    /// The id of the earliest change that is needed.
    first_id: i64,
    /// The changes that are read already, the latest last.
    changes: Vec<RawChange>,
    /// The earlier changes; none if all are read.
    rest: Option<ChangeScan<'a>>,
}

#[derive(Deserialize)]
struct ItemRow {
    id: String,
    site: String,
    fields: BTreeMap<String, Value>,
    last_id: i64,
}

#[derive(Deserialize)]
struct PlaceRow {
    place: i64,
    len: usize,
}

impl Store {
    /// Begins to read the history, or returns [`DatabaseError::Invalid`] for an invalid selection.
    pub fn scan_history(&self, selection: &HistorySelection) -> Result<HistoryScan<'_>, DatabaseError> {
        let period = selection.period().map_err(DatabaseError::Invalid)?;
        let selection = selection.clone();
        Ok(HistoryScan {
            store: self,
            selection,
            period,
            walks: VecDeque::new(),
            after: Some(String::new()),
            batch_len: 1,
        })
    }
}

impl HistoryScan<'_> {
    /// Returns the next row; none after the last one.
    pub async fn next(&mut self) -> Result<Option<HistoryRow<'_>>, DatabaseError> {
        self.step(|change, _| change.parse()).await
    }

    /// Works like [`HistoryScan::next`], but the row has no title and no URL, and a field follows only its wanted changes.
    /// `is_wanted` gets the site, and then the same as in [`RawChange::parse_excerpt`].
    pub async fn next_excerpt(
        &mut self,
        is_wanted: impl Fn(&str, &str, &str) -> bool,
    ) -> Result<Option<HistoryRow<'_>>, DatabaseError> {
        self.step(|change, site| change.parse_excerpt(|name, json| is_wanted(site, name, json))).await
    }

    async fn step(
        &mut self,
        parse: impl Fn(RawChange, &str) -> Result<Change, DatabaseError>,
    ) -> Result<Option<HistoryRow<'_>>, DatabaseError> {
        loop {
            let Some(walk) = self.walks.front_mut() else {
                let Some(after) = self.after.take() else { return Ok(None) };
                self.read_items(after).await?;
                continue;
            };
            match (walk.changes.pop(), &mut walk.rest) {
                (Some(change), _) if change.is_late || change.id >= walk.first_id => {
                    let is_in_period = self.period.contains(&change.at_ms);
                    walk.item.step_back(parse(change, walk.item.site())?);
                    if is_in_period {
                        return Ok(self.walks.front().and_then(|walk| walk.item.row()));
                    }
                }
                (None, Some(rest)) => match rest.next().await? {
                    Some(batch) => walk.changes = batch.into_iter().rev().collect(),
                    None => walk.rest = None,
                },
                (Some(_), _) | (None, None) => drop(self.walks.pop_front()),
            }
        }
    }

    /// Reads a batch of items. One more query reads the histories of those that are short and have no late records.
    async fn read_items(&mut self, after: String) -> Result<(), DatabaseError> {
        let mut session = self.store.session().await?;
        let query = ChangeQuery { site: self.selection.site.clone(), ..ChangeQuery::default() };
        let stored = names::stored_selections(&mut session, &query).await?;
        let [former, present] =
            [stored.first(), stored.last()].map(|query| query.and_then(|query| query.site.as_deref()));

        let mut values = Values::new(&[&after, &present.unwrap_or(""), &former.unwrap_or(""), &self.batch_len])?;
        let select = match &self.selection.item {
            Some(id) => values.bind(id).map(|_| OF_ITEM)?,
            None => OF_SITE,
        };
        let items: FirstRows<ItemRow> = session.read_within(select.to_owned(), values, Weight::STEP_MAX).await?;
        let Some(last) = items.rows.last() else { return Ok(()) };
        let last_id = last.last_id;
        self.after = Some(last.id.clone());

        let keys = value::keys(items.rows.iter().map(|row| &row.id))?;
        let firsts: HashMap<String, PlaceRow> =
            session.run(FIRST_PLACES, &[&keys, &self.period.start]).await?.by_key()?;
        let with_late: Vec<String> = session.run(WITH_LATE_RECORDS, &[&keys]).await?.column()?;

        let mut by_item: HashMap<&str, Vec<RawChange>> = HashMap::new();
        let mut shared_len = 0;
        let mut first_id = i64::MAX;
        for (id, first) in firsts.iter().filter(|(id, _)| !with_late.contains(id)) {
            if shared_len + first.len < SHARED_LEN_MAX {
                shared_len += first.len;
                first_id = first_id.min(first.place);
                by_item.insert(id, Vec::new());
            }
        }
        let values = Values::new(&[&value::keys(by_item.keys())?, &last_id, &first_id, &SHARED_LEN_MAX])?;
        let mut shared: FirstRows<RawChange> =
            session.read_weighed(SHARED.to_owned(), values, Weight::STEP_MAX, row::size).await?;

        let is_whole = !shared.is_cut && shared.rows.len() < SHARED_LEN_MAX;
        let have_fitted = is_whole && firsts.values().map(|first| first.len).sum::<usize>() < SHARED_LEN_MAX;
        let len_next = if have_fitted { 2 * self.batch_len } else { self.batch_len / 2 };
        self.batch_len = len_next.min(items.len_next).clamp(1, BATCH_LEN_MAX);

        shared.rows.sort_unstable_by_key(|change| change.id);
        for change in shared.rows {
            if let Some(changes) = by_item.get_mut(change.item_id.as_str()) {
                changes.push(change);
            }
        }
        for ItemRow { id, site, fields, .. } in items.rows {
            let Some(&PlaceRow { place: first_id, .. }) = firsts.get(&id) else { continue };
            let changes = by_item.remove(id.as_str()).filter(|_| is_whole);
            let query = || ChangeQuery {
                item: Some(id.clone()),
                cursor: Some((last_id + 1).to_string()),
                ..ChangeQuery::default()
            };
            let rest = changes.is_none().then(|| self.store.scan_changes(query())).transpose()?;
            let state = Item { id, site, url: String::new(), title: String::new(), fields, scraped_at_ms: 0 };
            self.walks.push_back(Walk {
                item: PastItem::new(state),
                first_id,
                changes: changes.unwrap_or_default(),
                rest,
            });
        }
        Ok(())
    }
}
