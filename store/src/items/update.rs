//! Reads the inputs of an [`Update`], and writes its results.

use std::collections::{BTreeSet, HashMap};

use serde::Deserialize;
use symphony_model::{
    alert::Rules,
    change::{OFFERS_MAX, Offer, Offers, Update},
    gtin,
    item::{Item, Money},
    records::Token,
};
use symphony_protocols::sql::DatabaseError;

use crate::alerts::raised;
use crate::alerts::watches;
use crate::changes::history;
use crate::items::row;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// Returns as many items that an earlier release has written as one transaction may update.
const BEHIND: &str = "
    SELECT id, (SELECT MAX(id) FROM changes WHERE item_id = items.id) AS change_id FROM items
    WHERE summarized_at_ms IS NULL OR summarized_at_ms <> stored_at_ms ORDER BY id LIMIT 500";

#[derive(Deserialize)]
struct BehindRow {
    id: String,
    change_id: Option<i64>,
}

#[derive(Deserialize)]
struct OfferRow {
    gtin: String,
    site: String,
    id: String,
    price_currency: String,
    price_micros: i64,
}

impl Store {
    /// Fills in the columns for sorting and searching of some items that an earlier release has written. Returns how
    /// many. Call it until it returns 0.
    pub async fn catch_up_items(&self, token: &Token) -> Result<usize, DatabaseError> {
        let rows: Vec<BehindRow> = self.read(BEHIND, &[]).await?.all()?;
        if rows.is_empty() {
            return Ok(0);
        }
        let (ids, rules) = (value::keys(rows.iter().map(|row| &row.id))?, Rules::default());
        let mut write = self.write(token).await?;
        let latest: Vec<_> = rows.iter().filter_map(|row| row.change_id).collect();
        let latest = history::with_ids(&mut write, &latest).await?;
        let mut update = read(&mut write, ids, &rules).await?;
        update.catch_up(&latest);
        save(&mut write, update).await?;
        write.commit().await.map(|()| rows.len())
    }
}

/// Reads the items with the [`value::keys`] `ids`. No other transaction changes any item until this one ends.
pub(crate) async fn read<'a>(write: &mut Write, ids: String, rules: &'a Rules) -> Result<Update<'a>, DatabaseError> {
    let last_id = history::lock(write).await?;
    let states = row::read(write, &ids).await?;
    let watches =
        if states.is_empty() { Vec::new() } else { write.session.run(watches::OF_ITEMS, &[&ids]).await?.all()? };
    Ok(Update::new(states, &watches, rules, last_id, write.now_ms))
}

pub(crate) fn gtins<'a>(items: impl Iterator<Item = &'a Item>) -> BTreeSet<String> {
    items.filter_map(gtin::of).collect()
}

/// Reads the present offers with these GTINs.
pub(crate) async fn offers(write: &mut Write, gtins: BTreeSet<String>) -> Result<Offers, DatabaseError> {
    if gtins.is_empty() {
        return Ok(Offers::default());
    }
    let select = write.session.dialect.offers;
    let rows = write.session.run(select, &[&value::keys(gtins.iter())?, &OFFERS_MAX]).await?;
    let mut offers: HashMap<_, Vec<_>> = gtins.into_iter().map(|gtin| (gtin, Vec::new())).collect();
    for OfferRow { gtin, site, id, price_currency, price_micros } in rows.all()? {
        let price = Money::of_micros(price_micros, price_currency);
        offers.entry(gtin).or_default().push(Offer { site, item_id: id, price });
    }
    Ok(Offers(offers))
}

/// Writes the items, their changes and their alerts.
pub(crate) async fn save(write: &mut Write, update: Update<'_>) -> Result<(), DatabaseError> {
    row::write(write, &update.states).await?;
    history::insert(write, &update.changes).await?;
    raised::insert(write, &update.alerts).await
}
