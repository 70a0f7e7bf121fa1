//! Reading all items of a list, each exactly once, while they change.
//!
//! A change moves an item within every order but that of the ids. So a scan reads by id, and needs no transaction that
//! would keep the database from cleaning up. It first looks ahead and notes the positions. If that reaches the end of
//! the list, the items are returned in the list's order.

use std::collections::{HashMap, VecDeque};

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::{raw::RawMembers, weight::Weight},
    listing::{ItemSelection, ListedItem},
};

use crate::definitions::names;
use crate::query::session::FirstRows;
use crate::query::value::{self, Values};
use crate::search::list::{Found, ItemList};
use crate::search::order::{Order, Position};
use crate::search::row::{self, FieldsRow, ItemRow, ListedRow, RawFields};
use crate::store::Store;

/// Most items of a list that a scan sorts. It holds their positions in memory.
const SORTED_MAX: usize = 50_000;

/// Items in the first batch, and most items in a batch. [`Weight::STEP_MAX`] limits it, too.
const BATCH_LEN_FIRST: usize = 10;
const BATCH_LEN_MAX: usize = 1_000;

/// Most items in a batch that looks ahead. They are not parsed.
const AHEAD_LEN_MAX: usize = 5_000;

/// The items of a list that are not read yet.
pub struct ItemScan<'a> {
    store: &'a Store,
    list: ItemList<'a>,
    rest: Rest,
    batch_len: usize,
}

enum Rest {
    Sorted(VecDeque<Position>),
    After(Option<Position>),
    Nothing,
}

impl Store {
    /// Begins to read a whole list in the order of the ids. Refuses an invalid filter.
    pub fn scan_items_by_id(&self, selection: &ItemSelection) -> Result<ItemScan<'_>, DatabaseError> {
        let mut list = ItemList::new(self, selection)?;
        list.order = Order::ID;
        Ok(ItemScan { store: self, list, rest: Rest::After(None), batch_len: BATCH_LEN_FIRST })
    }

    /// Begins to read a whole list. Refuses an invalid filter.
    pub async fn scan_items(&self, selection: &ItemSelection) -> Result<ItemScan<'_>, DatabaseError> {
        self.look_ahead::<Position>(selection, |(), _| Ok(())).await
    }

    /// Works like [`Store::scan_items`]. `inspect` first sees the site and the fields of each item of a short list, and of the
    /// first ones of a long list.
    pub async fn survey_items(
        &self,
        selection: &ItemSelection,
        mut inspect: impl FnMut(String, RawMembers<'_>) -> serde_json::Result<()>,
    ) -> Result<ItemScan<'_>, DatabaseError> {
        let inspect = |RawFields { site, json }, Position { id, .. }: &Position| {
            serde_json::from_str(&json)
                .and_then(|fields| inspect(site, fields))
                .map_err(|error| row::damaged(id, &error))
        };
        self.look_ahead::<FieldsRow>(selection, inspect).await
    }

    async fn look_ahead<R: ItemRow>(
        &self,
        selection: &ItemSelection,
        mut inspect: impl FnMut(R::Item, &Position) -> Result<(), DatabaseError>,
    ) -> Result<ItemScan<'_>, DatabaseError> {
        let scan = self.scan_items_by_id(&names::present_selection(self, selection).await?)?;
        let mut positions = Vec::new();
        let mut after = None;
        let mut batch_len = BATCH_LEN_FIRST;
        loop {
            let Found { rows, next, len_next } =
                scan.list.page::<R>(after.as_ref(), batch_len, Weight::STEP_MAX).await?;
            for (item, position) in rows {
                inspect(item, &position)?;
                positions.push(position);
            }
            if positions.len() > SORTED_MAX {
                return Ok(scan);
            }
            if next.is_none() {
                break;
            }
            after = next;
            batch_len = len_next.min(8 * batch_len).clamp(1, AHEAD_LEN_MAX);
        }

        positions.sort_unstable_by(|one, other| scan.list.sort.compare(one, other));
        Ok(ItemScan { rest: Rest::Sorted(positions.into()), ..scan })
    }
}

impl ItemScan<'_> {
    /// Returns the next batch, which may be empty; none after the last one.
    pub async fn next(&mut self) -> Result<Option<Vec<ListedItem>>, DatabaseError> {
        let (rows, len_next) = match &mut self.rest {
            Rest::Nothing => return Ok(None),
            Rest::Sorted(positions) if positions.is_empty() => return Ok(None),
            Rest::Sorted(positions) => {
                let ids: Vec<_> = positions.iter().take(self.batch_len).map(|position| position.id.clone()).collect();
                let found = by_ids(self.store, &ids, Weight::STEP_MAX).await?;
                if found.is_cut {
                    // These rows need not be the first ones of the list. The next batch asks for fewer.
                    (Vec::new(), found.len_next.min(ids.len() / 2))
                } else {
                    positions.drain(..ids.len());
                    (found.rows.into_iter().map(row::read).collect::<Result<_, _>>()?, found.len_next)
                }
            }
            Rest::After(after) => {
                let Found { rows, next, len_next } =
                    self.list.page::<ListedRow>(after.as_ref(), self.batch_len, Weight::STEP_MAX).await?;
                self.rest = next.map_or(Rest::Nothing, |next| Rest::After(Some(next)));
                (rows, len_next)
            }
        };
        self.batch_len = len_next.min(2 * self.batch_len).clamp(1, BATCH_LEN_MAX);
        Ok(Some(rows.into_iter().map(|(item, _)| item).collect()))
    }
}

/// Returns the rows of items in the order of their ids in `ids`. If they exceed the weight `max`, any of them may be missing.
pub(crate) async fn by_ids(store: &Store, ids: &[String], max: Weight) -> Result<FirstRows<ListedRow>, DatabaseError> {
    let select = format!(
        "{} WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
        row::select(Order::ID)
    );
    let values = Values::new(&[&value::keys(ids.iter())?])?;
    let found: FirstRows<ListedRow> = store.session().await?.read_within(select, values, max).await?;
    let mut by_id: HashMap<_, _> = found.rows.into_iter().map(|row| (row.id.clone(), row)).collect();
    Ok(FirstRows { rows: ids.iter().filter_map(|id| by_id.remove(id)).collect(), ..found })
}
