//! Reads some items, changes them in memory, and writes them with their changes and alerts.

use std::collections::{BTreeMap, HashMap, btree_map::Entry};

use symphony_model::{
    alert::{Rule, Rules},
    change::{Change, ChangeKind},
    gtin,
};

use super::{
    offers::Offers,
    row,
    state::{ItemState, MessageKind},
};
use crate::{
    database::{DatabaseError, alerts::Raised, changes, value, watches, write::Write},
    item::Item,
};

/// Some items within a transaction. No other transaction changes any item until this one ends.
pub(in crate::database) struct Update<'a> {
    write: &'a mut Write,
    states: BTreeMap<String, ItemState>,
    /// The watches of these items, as rules.
    watches: HashMap<String, Vec<Rule>>,
    rules: &'a Rules,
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
        rules: &'a Rules,
    ) -> Result<Self, DatabaseError> {
        let ids = value::keys(ids)?;
        let last_id = changes::lock(write).await?;
        let states = row::read(write, &ids).await?;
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
        row::write(write, &states).await?;
        changes::insert(write, &changes).await?;
        alerts.insert(write, &changes).await
    }

    fn record(&mut self, change: Change) {
        self.last_id += 1;
        let mut change = Change { id: self.last_id, ..change };
        if let Some(state) = self.states.get(&change.item_id) {
            self.offers.compare(&state.item, &mut change);
            let watches = self.watches.get(&change.item_id).map(Vec::as_slice).unwrap_or_default();
            self.alerts.examine(&change, &state.item, self.rules, watches);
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
