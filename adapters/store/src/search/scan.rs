//! Reading all items of a list, each exactly once, while they change.
//!
//! A change moves an item within every order but that of the ids. So a scan reads by id, and needs no transaction that
//! would keep the database from cleaning up. It first looks ahead and notes the positions. If that reaches the end of
//! the list, the items are returned in the list's order.

use std::{collections::HashMap, vec};

use symphony_model::listing::{ItemSelection, ListedItem};
use symphony_protocols::sql::DatabaseError;

use crate::query::value::{self, Values};
use crate::search::list::{Found, ItemList};
use crate::search::order::{Order, Position};
use crate::search::row::{self, ListedRow};
use crate::store::Store;

/// Most items of a list that a scan sorts. It holds their positions in memory.
const SORTED_MAX: usize = 50_000;

/// Bytes of items that a batch should have.
const BATCH_SIZE: usize = 1024 * 1024;

/// Most and fewest items in a batch.
const BATCH_LEN_MAX: usize = 1_000;
const BATCH_LEN_MIN: usize = 10;

/// The items of a list that are not read yet.
pub struct ItemScan<'a> {
    store: &'a Store,
    list: ItemList<'a>,
    rest: Rest,
    batch_len: usize,
    /// Bytes of the largest item so far.
    size_max: usize,
}

enum Rest {
    Sorted(vec::IntoIter<Position>),
    After(Option<Position>),
    Nothing,
}

impl Store {
    /// Begins to read a whole list. `inspect` sees each item of a short list, and the first ones of a long list.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for an invalid filter.
    pub async fn scan_items(
        &self,
        selection: &ItemSelection,
        mut inspect: impl FnMut(&ListedItem),
    ) -> Result<ItemScan<'_>, DatabaseError> {
        let mut list = ItemList::new(self, selection)?;
        list.order = Order::ID;
        let mut scan = ItemScan { store: self, list, rest: Rest::After(None), batch_len: BATCH_LEN_MIN, size_max: 0 };
        let mut positions = Vec::new();
        while let Some(rows) = scan.read().await? {
            for (item, position) in rows {
                inspect(&item);
                positions.push(position);
            }
            if positions.len() > SORTED_MAX {
                return Ok(ItemScan { rest: Rest::After(None), ..scan });
            }
        }
        positions.sort_unstable_by(|one, other| scan.list.sort.compare(one, other));
        Ok(ItemScan { rest: Rest::Sorted(positions.into_iter()), batch_len: BATCH_LEN_MIN, ..scan })
    }
}

impl ItemScan<'_> {
    /// Returns the next batch, which may be empty; none after the last one.
    pub async fn next(&mut self) -> Result<Option<Vec<ListedItem>>, DatabaseError> {
        Ok(self.read().await?.map(|rows| rows.into_iter().map(|(item, _)| item).collect()))
    }

    async fn read(&mut self) -> Result<Option<Vec<(ListedItem, Position)>>, DatabaseError> {
        let (rows, size_max) = match &mut self.rest {
            Rest::Nothing => return Ok(None),
            Rest::Sorted(positions) if positions.len() == 0 => return Ok(None),
            Rest::Sorted(positions) => {
                let ids: Vec<_> = positions.take(self.batch_len).map(|position| position.id).collect();
                by_ids(self.store, &ids).await?
            }
            Rest::After(after) => {
                let Found { rows, next, size_max } = self.list.page(after.as_ref(), self.batch_len).await?;
                self.rest = next.map_or(Rest::Nothing, |next| Rest::After(Some(next)));
                (rows, size_max)
            }
        };
        self.size_max = self.size_max.max(size_max);
        // A sorted list may have its large items side by side. In the order of the ids, which are hashes, sizes are mixed.
        let size_max = if matches!(self.rest, Rest::Sorted(_)) { self.size_max } else { size_max };
        if let Some(len) = BATCH_SIZE.checked_div(size_max) {
            self.batch_len = len.min(2 * self.batch_len).clamp(BATCH_LEN_MIN, BATCH_LEN_MAX);
        }
        Ok(Some(rows))
    }
}

/// Returns items in the order of their ids in `ids`, and the size of the largest.
pub(crate) async fn by_ids(
    store: &Store,
    ids: &[String],
) -> Result<(Vec<(ListedItem, Position)>, usize), DatabaseError> {
    let select = format!(
        "{} WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
        row::select(Order::ID)
    );
    let values = Values::new(&[&value::keys(ids.iter())?])?;
    let rows: Vec<ListedRow> = store.session().await?.run_composed(select, values).await?.all()?;
    let size_max = row::size_max(&rows);
    let mut rows: HashMap<_, _> = rows.into_iter().map(|found| (found.id.clone(), found)).collect();
    let rows = ids.iter().filter_map(|id| rows.remove(id)).map(row::read);
    Ok((rows.collect::<Result<_, _>>()?, size_max))
}
