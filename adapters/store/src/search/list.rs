//! A page of a list of items.
//!
//! If a [`Lookup`] finds few matches, all of them are read. Otherwise the list is read in order, along an index. A
//! search then reads only a window of the next items. That usually fills a page. If not, the page is short, and the
//! next one continues after the window.
//!
//! The indexes of the orders begin with the site, and present and gone items have one each. So a list is merged from
//! ranges of these indexes: one or two for each of its sites.
//!
//! For example, a search over four sites has 30,000 matches, which is too many for a lookup. Each range then has a
//! window of its next 2,500 items. The page ends at the latest where the first of these windows ends, because that range
//! may have unread matches after it.

use std::collections::BTreeSet;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{item::weight::Weight, listing::ItemSelection};

use crate::query::session::{FirstRows, Session};
use crate::query::value::{self, Values};
use crate::search::filter::Filter;
use crate::search::lookup::{HAS_ID, Lookup};
use crate::search::order::{Order, Position};
use crate::search::row::ItemRow;
use crate::sites::listed;
use crate::store::Store;

/// Items in a window, of all sites together.
const WINDOW_LEN: usize = 10_000;

/// Fewest items of each site in a window.
const SITE_WINDOW_LEN_MIN: usize = 1_000;

/// Most sites whose ranges are merged. With more, the items are read by their time, or sorted.
const SITES_MERGED_MAX: usize = 200;

const IS_PRESENT: &str = "gone_at_ms IS NULL";
const IS_GONE: &str = "gone_at_ms IS NOT NULL";

/// A selection of items in an order.
pub(crate) struct ItemList<'a> {
    store: &'a Store,
    filter: Filter,
    hides_gone: bool,
    /// The order that the selection asks for. It leaves out items that have no place in it, such as those without a price
    /// in an order by price.
    pub(crate) sort: Order,
    /// The order in which the items are read. It equals `sort`, except in a scan, which reads by id.
    pub(crate) order: Order,
}

/// Items with their positions in [`ItemList::sort`].
pub(crate) struct Found<T> {
    pub(crate) rows: Vec<(T, Position)>,
    /// The position in [`ItemList::order`] after which the list continues.
    pub(crate) next: Option<Position>,
    /// See [`FirstRows::len_next`].
    pub(crate) len_next: usize,
}

/// The part of a list that a caller asks for.
#[derive(Clone, Copy)]
struct Request<'a> {
    after: Option<&'a Position>,
    limit: usize,
    max: Weight,
}

/// The ranges of indexes that hold a list: one for each combination of a site and a state.
struct Ranges {
    /// None if the index does not begin with the site.
    sites: Option<Vec<String>>,
    /// Conditions for present and gone items.
    states: &'static [&'static str],
}

impl<'a> ItemList<'a> {
    pub(crate) fn new(store: &'a Store, selection: &ItemSelection) -> Result<Self, DatabaseError> {
        let order = Order::new(selection.sort);
        Ok(Self { store, filter: Filter::new(selection)?, hides_gone: selection.hide_gone, sort: order, order })
    }

    /// Returns up to `limit` items after a position, as many as fit into the weight `max`.
    pub(crate) async fn page<R: ItemRow>(
        &self,
        after: Option<&Position>,
        limit: usize,
        max: Weight,
    ) -> Result<Found<R::Item>, DatabaseError> {
        let request = Request { after, limit, max };
        let Some(lookup) = Lookup::new(&self.filter) else {
            return self.in_order::<R>(&mut self.store.session().await?, request).await;
        };

        let mut session = self.store.snapshot().await?;
        let found = Box::pin(self.search::<R>(&mut session, lookup, request)).await?;
        session.connection.end("COMMIT").await.map(|()| found)
    }

    async fn search<R: ItemRow>(
        &self,
        session: &mut Session,
        mut lookup: Lookup<'_>,
        request: Request<'_>,
    ) -> Result<Found<R::Item>, DatabaseError> {
        // With many candidates, a window usually fills the page. If it does not, few of them may be matches.
        let mut short_page = None;
        if lookup.begin(session).await? {
            let found = self.in_order::<R>(session, request).await?;
            if found.rows.len() == request.limit || found.next.is_none() {
                return Ok(found);
            }
            short_page = Some(found);
        }

        match (lookup.finish(session).await?, short_page) {
            (Some(matches), _) => self.among::<R>(session, &matches, request).await,
            (None, Some(found)) => Ok(found),
            (None, None) => self.in_order::<R>(session, request).await,
        }
    }

    /// Returns a page of the items with these ids, which have the words and the field of the filter.
    async fn among<R: ItemRow>(
        &self,
        session: &mut Session,
        ids: &BTreeSet<String>,
        request: Request<'_>,
    ) -> Result<Found<R::Item>, DatabaseError> {
        let mut values = Values::new(&[&value::keys(ids.iter())?])?;
        let mut others = self.scope(&mut values)?;
        others.extend(request.after.map(|after| self.order.is_after(&mut values, after)).transpose()?);
        // IS TRUE hides these conditions from the indexes of the orders, so that the planner uses the ids.
        let mut conditions: Vec<_> = others.iter().map(|condition| format!("({condition}) IS TRUE")).collect();
        conditions.push(HAS_ID.to_owned());

        let keys = format!("SELECT {} FROM items {}", self.order.columns(), all_of(&conditions));
        self.read_first::<R>(session, &keys, values, request).await
    }

    /// Returns a page along the indexes of the order. A search reads only one window of each range.
    async fn in_order<R: ItemRow>(
        &self,
        session: &mut Session,
        request: Request<'_>,
    ) -> Result<Found<R::Item>, DatabaseError> {
        let Request { after, limit, .. } = request;
        let ranges = self.ranges(session).await?;
        if ranges.sites.as_ref().is_some_and(Vec::is_empty) {
            return Ok(Found { rows: Vec::new(), next: None, len_next: limit });
        }

        let mut values = Values::default();
        let mut conditions = self.filter.conditions(&mut values, self.store.dialect)?;
        if self.order == Order::ID {
            conditions.extend(self.scope(&mut values)?);
        }
        let by = self.order.by();
        let window_len = ranges.window_len();
        let keys = self.merged(&mut values, &ranges, after, |range| match conditions.as_slice() {
            [] => format!("{range} LIMIT {limit} + 1"),
            conditions => format!(
                "FROM (SELECT * {range} LIMIT {window_len}) AS items {} {by} LIMIT {limit} + 1",
                all_of(conditions)
            ),
        })?;
        let mut found = self.read_first::<R>(session, &keys, values, request).await?;

        // Cut the page where the first window ends. A full page from a single range needs no cut, because it lies within
        // its window.
        if !conditions.is_empty()
            && (found.next.is_none() || ranges.len() > 1)
            && let Some(end) = self.end_of_window(session, &ranges, after).await?
            && found.next.as_ref().is_none_or(|last| self.order.compare(&end, last).is_lt())
        {
            // After this end, matches of its range may be missing.
            found.rows.retain(|(_, position)| self.order.compare(position, &end).is_le());
            found.next = Some(end);
        }
        Ok(found)
    }

    /// Reads the first items of those whose columns of the order the query `keys` returns.
    async fn read_first<R: ItemRow>(
        &self,
        session: &mut Session,
        keys: &str,
        values: Values,
        Request { limit, max, .. }: Request<'_>,
    ) -> Result<Found<R::Item>, DatabaseError> {
        let select = R::select(self.sort);
        let by = self.order.by();
        let first = format!("SELECT id FROM ({keys}) AS candidates {by} LIMIT {limit} + 1");
        let FirstRows::<R> { rows, is_cut, len_next } =
            session.read_weighed(format!("{select} WHERE id IN ({first}) {by}"), values, max, R::WEIGH).await?;

        let has_more = is_cut || rows.len() > limit;
        let rows: Vec<_> = rows.into_iter().take(limit).map(R::read).collect::<Result<_, _>>()?;
        let next = rows.last().filter(|_| has_more).map(|(_, position)| position.clone());
        Ok(Found { rows, next, len_next })
    }

    /// Returns the conditions that the ranges of [`ItemList::sort`] stand for.
    fn scope(&self, values: &mut Values) -> Result<Vec<String>, DatabaseError> {
        let site = self.filter.site.as_ref().map(|site| values.bind(site)).transpose()?;
        let conditions = [site.map(|site| format!("site = {site}")), self.hides_gone.then(|| IS_PRESENT.to_owned())];
        Ok(conditions.into_iter().chain([self.sort.has_place()]).flatten().collect())
    }

    async fn ranges(&self, session: &mut Session) -> Result<Ranges, DatabaseError> {
        let site = self.filter.site.clone().map(|site| vec![site]);
        let states: &[&str] = match (self.order, self.hides_gone) {
            (Order::ID, _) => return Ok(Ranges { sites: None, states: &["true"] }),
            (Order::LATEST, false) => return Ok(Ranges { sites: site, states: &["true"] }),
            (_, false) => &[IS_PRESENT, IS_GONE],
            (_, true) => &[IS_PRESENT],
        };
        let sites = match site {
            Some(site) => site,
            None => session.run(listed::WITH_ITEMS, &[&"", &(SITES_MERGED_MAX + 1)]).await?.column()?,
        };
        Ok(Ranges { sites: Some(sites).filter(|sites| sites.len() <= SITES_MERGED_MAX), states })
    }

    /// Returns the position at which the first of the ranges' windows ends; none if all reach the end of the list.
    async fn end_of_window(
        &self,
        session: &mut Session,
        ranges: &Ranges,
        after: Option<&Position>,
    ) -> Result<Option<Position>, DatabaseError> {
        let mut values = Values::default();
        let len = ranges.window_len();
        let ends = self.merged(&mut values, ranges, after, |range| format!("{range} LIMIT 1 OFFSET {len} - 1"))?;
        let first = format!("SELECT {}, id FROM ({ends}) AS ends {} LIMIT 1", self.order.position(), self.order.by());
        session.run_composed(first, values).await?.first()
    }

    /// Returns the query for the keys of some items of each range. `some` limits the clauses that read a range in
    /// order, from `FROM` on.
    fn merged(
        &self,
        values: &mut Values,
        ranges: &Ranges,
        after: Option<&Position>,
        some: impl Fn(&str) -> String,
    ) -> Result<String, DatabaseError> {
        let mut conditions: Vec<_> = self.order.has_place().into_iter().collect();
        conditions.extend(after.map(|after| self.order.is_after(values, after)).transpose()?);
        let sites = ranges.sites.iter().flatten().map(|site| values.bind(site));
        let sites = sites.collect::<Result<Vec<_>, _>>()?;
        if !sites.is_empty() {
            conditions.push("site = one.column1".to_owned());
        }
        let columns = self.order.columns();
        let of_state = |state: &&str| {
            let conditions = [conditions.as_slice(), &[(*state).to_owned()]].concat();
            let some = some(&format!("FROM items {} {}", all_of(&conditions), self.order.by()));
            match sites.as_slice() {
                [] => format!("SELECT * FROM (SELECT {columns} {some}) AS chosen"),
                sites => self.store.dialect.for_each(&values_of(sites), &columns, &some),
            }
        };
        Ok(ranges.states.iter().map(of_state).collect::<Vec<_>>().join(" UNION ALL "))
    }
}

impl Ranges {
    fn len(&self) -> usize {
        self.sites.as_ref().map_or(1, Vec::len) * self.states.len()
    }

    /// Returns the items of each range in a window.
    fn window_len(&self) -> usize {
        (WINDOW_LEN / self.sites.as_ref().map_or(1, Vec::len).max(1)).max(SITE_WINDOW_LEN_MIN)
    }
}

/// Returns a query for these values, in the column `column1`.
pub(crate) fn values_of(values: &[String]) -> String {
    format!("VALUES ({})", values.join("), ("))
}

fn all_of(conditions: &[String]) -> String {
    match conditions {
        [] => String::new(),
        conditions => format!("WHERE {}", conditions.join(" AND ")),
    }
}
