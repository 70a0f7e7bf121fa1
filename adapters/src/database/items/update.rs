//! Reads some items, changes them in memory, and writes them with their changes and alerts.

use std::collections::{BTreeMap, HashMap, btree_map::Entry};

use serde::Serialize;
use serde_json::Value;
use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::Rule,
    change::{Change, ChangeKind},
    gtin, text,
};

use super::{
    offers::Offers,
    state::{Dirty, ItemState, MessageKind, Notes},
};
use crate::{
    database::{DatabaseError, alerts::Raised, changes, value, watches, write::Write},
    item::Item,
};

/// Characters of a title that decide its place in a sorted list.
const SORT_TITLE_LEN: usize = 40;

/// Columns that only change with the item's content. Those of [`NOTES`] are written whenever the row is.
const CONTENT: [&str; 8] = ["site", "url", "title", "fields", "scraped_at_ms", "stored_at_ms", "term", "revision"];
const NOTES: [&str; 12] = [
    "gtin",
    "search_text",
    "sort_title",
    "price_currency",
    "price_micros",
    "summarized_at_ms",
    "confirmed_at_ms",
    "gone_at_ms",
    "old_price",
    "price_changed_at_ms",
    "price_change",
    "last_known",
];

/// Some items within a transaction. No other transaction changes any item until this one ends.
pub(in crate::database) struct Update<'a> {
    write: &'a mut Write,
    states: BTreeMap<String, ItemState>,
    /// The watches of these items, as rules.
    watches: HashMap<String, Vec<Rule>>,
    rules: &'a [Rule],
    offers: Offers,
    last_id: i64,
    changes: Vec<Change>,
    alerts: Raised,
}

impl<'a> Update<'a> {
    /// Reads the items with these ids. Their changes are checked against `rules`, and against their watches.
    pub(in crate::database) async fn begin(
        write: &'a mut Write,
        ids: impl Iterator<Item = &String>,
        rules: &'a [Rule],
    ) -> Result<Self, DatabaseError> {
        let ids = value::keys(ids)?;
        let last_id = changes::lock(write).await?;
        let select = format!(
            "SELECT id, site, url, title, CAST(fields AS TEXT), scraped_at_ms, stored_at_ms, revision, confirmed_at_ms, \
             gone_at_ms, old_price, price_changed_at_ms, price_change, last_known \
             FROM items WHERE id IN (SELECT value ->> 0 FROM {})",
            write.dialect.rows
        );
        let rows = write.session.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(ids.as_str())).await?;
        let states: BTreeMap<_, _> = rows.into_iter().map(state).collect::<Result<_, _>>()?;
        let mut watches: HashMap<_, Vec<_>> = HashMap::new();
        if !states.is_empty() {
            for watch in watches::of_items(&mut write.session, write.dialect, ids).await? {
                watches.entry(watch.item_id.clone()).or_default().push(Rule::from(&watch));
            }
        }
        Ok(Self {
            write,
            states,
            watches,
            rules,
            offers: Offers::default(),
            last_id,
            changes: Vec::new(),
            alerts: Raised::default(),
        })
    }

    pub(super) fn now_ms(&self) -> i64 {
        self.write.now_ms
    }

    /// Reads the offers with the GTINs of these items, so that their changes tell which of them they undercut.
    pub(super) async fn compare_offers(&mut self, items: impl Iterator<Item = &Item>) -> Result<(), DatabaseError> {
        let gtins = items.filter_map(gtin::of).collect();
        self.offers = Offers::read(self.write, gtins).await?;
        Ok(())
    }

    /// Applies the rows of a price list. Those that say nothing new cause no write. If `fields` are given, an item keeps
    /// its other fields.
    pub(in crate::database) async fn apply_rows(
        &mut self,
        rows: Vec<Item>,
        fields: Option<&[String]>,
    ) -> Result<(), DatabaseError> {
        let news = rows.into_iter().filter_map(|mut row| {
            let Some(state) = self.states.get(&row.id) else { return Some(row) };
            if let Some(fields) = fields {
                complete(&mut row, fields, &state.item);
            }
            let stored = &state.item;
            let is_same = (&stored.url, &stored.title, &stored.fields) == (&row.url, &row.title, &row.fields);
            (!is_same || state.notes.gone_at_ms.is_some()).then_some(row)
        });
        let news: Vec<_> = news.collect();
        self.compare_offers(news.iter()).await?;
        news.into_iter().for_each(|row| self.apply(row, MessageKind::New));
        Ok(())
    }

    /// Returns the number of the changes of these kinds so far.
    pub(in crate::database) fn count(&self, kinds: &[ChangeKind]) -> u64 {
        self.changes.iter().filter(|change| kinds.contains(&change.kind)).count() as u64
    }

    pub(super) fn apply(&mut self, item: Item, kind: MessageKind) {
        let now_ms = self.now_ms();
        let change = match self.states.entry(item.id.clone()) {
            Entry::Occupied(state) => state.into_mut().apply(item, kind, now_ms),
            Entry::Vacant(place) => {
                let (state, change) = ItemState::new(item, now_ms);
                place.insert(state);
                Some(change)
            }
        };
        change.into_iter().for_each(|change| self.record(change));
    }

    /// Marks the items of a site as gone, except those that were seen after `at_ms`. Returns how many.
    pub(in crate::database) fn leave(&mut self, site: &str, at_ms: i64) -> u64 {
        let now_ms = self.now_ms();
        let of_site = self.states.values_mut().filter(|state| state.item.site == site);
        let changes: Vec<_> = of_site.filter_map(|state| state.leave(at_ms, now_ms)).collect();
        let count = changes.len() as u64;
        changes.into_iter().for_each(|change| self.record(change));
        count
    }

    /// Renews the notes of all items from their `latest` changes.
    pub(super) fn summarize(&mut self, latest: &[Change]) {
        let latest: HashMap<_, _> = latest.iter().map(|change| (&change.item_id, change)).collect();
        self.states.iter_mut().for_each(|(id, state)| state.summarize(latest.get(id).copied()));
    }

    pub(in crate::database) async fn save(self) -> Result<(), DatabaseError> {
        let Self { write, states, changes, alerts, .. } = self;
        let (rows, term) = (write.dialect.rows, write.term);
        for dirty in [Dirty::All, Dirty::Notes] {
            let states = states.values().filter(|state| state.dirty == dirty);
            let states: Vec<_> = states.map(|state| ItemRow::new(state, term)).collect();
            if !states.is_empty() {
                let statement = if dirty == Dirty::All { upsert(rows) } else { update_notes(rows) };
                write.session.execute(sqlx::query(AssertSqlSafe(statement)).bind(value::rows(&states)?)).await?;
            }
        }
        changes::insert(write, &changes).await?;
        alerts.insert(write, &changes).await
    }

    fn record(&mut self, change: Change) {
        self.last_id += 1;
        let mut change = Change { id: self.last_id, ..change };
        if let Some(state) = self.states.get(&change.item_id) {
            self.offers.compare(&state.item, &mut change);
            let rules = self.rules.iter().chain(self.watches.get(&change.item_id).into_iter().flatten());
            self.alerts.examine(&change, &state.item, rules);
        }
        self.changes.push(change);
    }
}

/// Adds the stored values for which a row has no column.
fn complete(row: &mut Item, columns: &[String], stored: &Item) {
    let lacks = |name: &str| !columns.iter().any(|column| column == name);
    row.fields.extend(
        stored.fields.iter().filter(|(name, _)| lacks(name)).map(|(name, value)| (name.clone(), value.clone())),
    );
    if lacks("name") {
        row.title.clone_from(&stored.title);
    }
    if lacks("url") {
        row.url.clone_from(&stored.url);
    }
}

/// The columns of [`CONTENT`] and [`NOTES`].
#[derive(Serialize)]
struct ItemRow<'a> {
    id: &'a str,
    site: &'a str,
    url: &'a str,
    title: &'a str,
    fields: &'a BTreeMap<String, Value>,
    scraped_at_ms: i64,
    stored_at_ms: i64,
    term: i64,
    revision: i64,
    gtin: Option<String>,
    search_text: String,
    sort_title: String,
    price_currency: Option<String>,
    price_micros: Option<i64>,
    summarized_at_ms: i64,
    #[serde(flatten)]
    notes: &'a Notes,
}

impl<'a> ItemRow<'a> {
    fn new(ItemState { item, stored_at_ms, revision, notes, .. }: &'a ItemState, term: i64) -> Self {
        // A currency is part of an index, so it must be short.
        let price = item.price().map(|(_, price)| price).filter(|price| price.currency.len() <= SORT_TITLE_LEN);
        let (price_micros, price_currency) = price.and_then(|price| Some((price.micros()?, price.currency))).unzip();
        Self {
            id: &item.id,
            site: &item.site,
            url: &item.url,
            title: &item.title,
            fields: &item.fields,
            scraped_at_ms: item.scraped_at_ms,
            stored_at_ms: *stored_at_ms,
            term,
            revision: *revision,
            gtin: gtin::of(item),
            search_text: text::of_item(item),
            sort_title: text::fold(item.title.trim_start()).chars().take(SORT_TITLE_LEN).collect(),
            price_currency,
            price_micros,
            summarized_at_ms: *stored_at_ms,
            notes,
        }
    }
}

/// Returns the expression for a column of an [`ItemRow`].
fn member(column: &str) -> String {
    match column {
        "fields" => "value -> 'fields'".to_owned(),
        _ if column.ends_with("_ms") || matches!(column, "term" | "revision" | "price_micros" | "price_change") => {
            format!("CAST(value ->> '{column}' AS BIGINT)")
        }
        _ => format!("value ->> '{column}'"),
    }
}

fn list(columns: &[&str], each: impl Fn(&str) -> String) -> String {
    columns.iter().map(|column| each(column)).collect::<Vec<_>>().join(", ")
}

fn upsert(rows: &str) -> String {
    let columns = [CONTENT.as_slice(), &NOTES].concat();
    format!(
        "INSERT INTO items (id, first_stored_at_ms, {}) SELECT value ->> 'id', {}, {} FROM {rows} WHERE true \
         ON CONFLICT (id) DO UPDATE SET {}",
        columns.join(", "),
        member("stored_at_ms"),
        list(&columns, member),
        list(&columns, |column| format!("{column} = excluded.{column}"))
    )
}

fn update_notes(rows: &str) -> String {
    format!(
        "UPDATE items SET {} FROM (SELECT value ->> 'id' AS id, {} FROM {rows}) AS noted WHERE items.id = noted.id",
        list(&NOTES, |column| format!("{column} = noted.{column}")),
        list(&NOTES, |column| format!("{} AS {column}", member(column)))
    )
}

type Text = Option<String>;
type Number = Option<i64>;
type StateRow = (String, String, String, String, String, i64, i64, i64, Number, Number, Text, Number, Number, Text);

fn state(row: StateRow) -> Result<(String, ItemState), DatabaseError> {
    let (id, site, url, title, fields, scraped_at_ms, stored_at_ms, revision, ..) = row;
    let (.., confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms, price_change, last_known) = row;
    let old_price = old_price.as_deref().map(value::parse).transpose()?;
    let last_known = last_known.as_deref().map(value::parse).transpose()?;
    let notes = Notes { confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms, price_change, last_known };
    let item = Item { id: id.clone(), site, url, title, fields: value::parse(&fields)?, scraped_at_ms };
    Ok((id, ItemState { item, stored_at_ms, revision, notes, dirty: Dirty::Nothing }))
}
