//! Reads the last stored list of a feed and its prices, with which a new list is compared.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_model::{
    feed::{LastList, PriceList},
    item::Money,
    records::Token,
};
use symphony_protocols::sql::DatabaseError;

use crate::definitions::rows;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const KEEP: &str = "INSERT INTO last_lists (feed, list) VALUES ($1, $2) ON CONFLICT (feed) DO UPDATE SET list = $2";

/// New settings let a stored list wait again. It keeps its report until it is read. A report may quote a NUL from a file,
/// and PostgreSQL reads no JSON with one.
const LAST_STORED: &str = r"
    SELECT id FROM price_lists
    WHERE feed = $1 AND started_at_ms > 0 AND state <> 'outdated' AND report <> '{}'
    AND CAST(replace(report, '\u0000', '\ufffd') AS JSON) ->> 'refusal' IS NULL
    ORDER BY started_at_ms DESC LIMIT 1";

const PRICES: &str = "
    SELECT id, price_currency, price_micros FROM items
    WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))
    AND gone_at_ms IS NULL AND price_micros IS NOT NULL";

#[derive(Deserialize)]
struct PriceRow {
    id: String,
    price_currency: String,
    price_micros: i64,
}

impl Store {
    /// Returns what a feed remembers of its last stored list.
    pub async fn last_list(&self, feed: &str) -> Result<Option<LastList>, DatabaseError> {
        self.read("SELECT list FROM last_lists WHERE feed = $1", &[&feed]).await?.value()
    }

    /// Returns the row of the list that a feed has stored last, for a feed of a release that remembered nothing.
    pub async fn last_stored_list(&self, feed: &str) -> Result<Option<PriceList>, DatabaseError> {
        let Some(id) = self.read(LAST_STORED, &[&feed]).await?.value()? else { return Ok(None) };
        self.price_list(id).await
    }

    /// Sets what a feed remembers.
    pub async fn keep_last_list(&self, token: &Token, feed: &str, last: &LastList) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        keep(&mut write, feed, last).await?;
        write.commit().await
    }

    /// Returns whether a feed has items, even gone ones.
    pub async fn feed_has_items(&self, feed: &str) -> Result<bool, DatabaseError> {
        Ok(!rows::with_items(&mut self.session().await?, &[feed]).await?.is_empty())
    }

    /// Returns the prices of those of some items that have one and are not gone, by their ids.
    pub async fn present_prices(&self, ids: &[&str]) -> Result<HashMap<String, Money>, DatabaseError> {
        let rows: Vec<PriceRow> = self.read(PRICES, &[&value::keys(ids.iter())?]).await?.all()?;
        Ok(rows.into_iter().map(|row| (row.id, Money::of_micros(row.price_micros, row.price_currency))).collect())
    }
}

pub(crate) async fn keep(write: &mut Write, feed: &str, last: &LastList) -> Result<(), DatabaseError> {
    write.session.run(KEEP, &[&feed, &value::json(last)?]).await.map(drop)
}
