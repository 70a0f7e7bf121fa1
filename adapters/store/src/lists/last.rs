//! Reads the last stored list of a feed and its items, with which a new list is compared.
//!
//! The table `price_lists` has a row for each received list. The table `last_lists` has one row for each feed: a
//! `LastList`, which says how the feed's last stored list was read, for example which column was the key.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::Value;
use symphony_adapters::sql::DatabaseError;
use symphony_model::lists::{ItemSummary, KeptEncoding, LastList, ListReading, ReceivedList};
use symphony_model::{
    feed::link,
    item::Money,
    number::{FeedExport, NumberColumns},
    records::Token,
};

use crate::definitions::rows;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const KEEP: &str = "INSERT INTO last_lists (feed, list) VALUES ($1, $2) ON CONFLICT (feed) DO UPDATE SET list = $2";

/// Finds a feed's latest list that was begun and not refused.
///
/// It tests the report, and not for the state `stored`: new settings put a stored list back to waiting, but the list
/// keeps its report until it is read again. `replace` is there because a report may quote a NUL from a file, and
/// PostgreSQL reads no JSON with one.
const LAST_STORED: &str = r"
    SELECT id FROM price_lists
    WHERE feed = $1 AND started_at_ms > 0 AND state <> 'outdated' AND report <> '{}'
    AND CAST(replace(report, '\u0000', '\ufffd') AS JSON) ->> 'refusal' IS NULL
    ORDER BY started_at_ms DESC LIMIT 1";

/// Finds the list that tells a feed's [`KeptEncoding`]. Those in UTF-8 come last, because a list with nothing but ASCII
/// counts as that.
const LAST_ENCODED: &str = r"
    SELECT id FROM price_lists
    WHERE feed = $1 AND started_at_ms > 0 AND report <> '{}'
    AND CAST(replace(report, '\u0000', '\ufffd') AS JSON) ->> 'refusal' IS NULL
    ORDER BY report LIKE '%, UTF-8%', started_at_ms DESC LIMIT 1";

/// Items that one query reads with their fields, which may have 64 KiB each.
const SUMMARIES_PAGE_LEN: usize = 100;

const SUMMARIES: &str = "
    SELECT id, title, CAST(fields AS TEXT) AS fields, price_currency, price_micros
    FROM items WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND gone_at_ms IS NULL";

const NEWEST_LISTS: &str = "
    SELECT feed, path, modified_at_ms FROM (
        SELECT feed, path, modified_at_ms,
            ROW_NUMBER() OVER (PARTITION BY feed ORDER BY COALESCE(arrival_order, arrived_at_ms) DESC, id DESC) AS place
        FROM price_lists WHERE state IN ('storing', 'stored')) AS lists
    WHERE place = 1";

#[derive(Deserialize)]
struct SummaryRow {
    id: String,
    title: String,
    fields: HashMap<String, Value>,
    price_currency: Option<String>,
    price_micros: Option<i64>,
}

#[derive(Deserialize)]
struct NewestListRow {
    feed: String,
    path: String,
    modified_at_ms: i64,
}

#[derive(Deserialize)]
struct LastListRow {
    feed: String,
    list: LastList,
}

impl Store {
    /// Returns how the last stored list of a feed was read; none if `last_lists` has no row for the feed.
    pub async fn last_list(&self, feed: &str) -> Result<Option<LastList>, DatabaseError> {
        let mut last = self.read("SELECT list FROM last_lists WHERE feed = $1", &[&feed]).await?.value()?;
        if let Some(LastList { reading, .. }) = &mut last
            && reading.kept_encoding == KeptEncoding::Unknown
            && let Some(id) = self.read(LAST_ENCODED, &[&feed]).await?.value()?
            && let Some(list) = self.received_list(id).await?
        {
            reading.kept_encoding = KeptEncoding::from_list(&list);
        }
        Ok(last)
    }

    /// Returns the columns with numbers of each feed, by its name.
    pub async fn number_columns(&self) -> Result<HashMap<String, NumberColumns>, DatabaseError> {
        Ok(self.last_readings().await?.filter_map(|(feed, reading)| Some((feed, reading.numbers?))).collect())
    }

    /// Returns how the columns of each feed are exported, by its name.
    pub async fn feed_exports(&self) -> Result<HashMap<String, FeedExport>, DatabaseError> {
        let export = |(feed, reading): (String, ListReading)| {
            let cells = reading.export_cells();
            Some((feed, FeedExport::new(reading.numbers?, cells)))
        };
        Ok(self.last_readings().await?.filter_map(export).collect())
    }

    async fn last_readings(&self) -> Result<impl Iterator<Item = (String, ListReading)>, DatabaseError> {
        let rows: Vec<LastListRow> = self.read("SELECT feed, list FROM last_lists", &[]).await?.all()?;
        Ok(rows.into_iter().map(|row| (row.feed, row.list.reading)))
    }

    /// Returns the row in `price_lists` of the list that a feed has stored last.
    ///
    /// This is the fallback if [`Store::last_list`] returns none. Release 0.2.0 has no table `last_lists`, so after an
    /// upgrade from it, a feed has stored lists but no row there.
    pub async fn last_stored_list(&self, feed: &str) -> Result<Option<ReceivedList>, DatabaseError> {
        let Some(id) = self.read(LAST_STORED, &[&feed]).await?.value()? else { return Ok(None) };
        self.received_list(id).await
    }

    /// Stores the value that [`Store::last_list`] returns for a feed.
    pub async fn keep_last_list(&self, token: &Token, feed: &str, last: &LastList) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        keep(&mut write, feed, last).await?;
        write.commit().await
    }

    /// Returns whether a feed has items, even gone ones.
    pub async fn feed_has_items(&self, feed: &str) -> Result<bool, DatabaseError> {
        Ok(!rows::with_items(&mut self.session().await?, &[feed]).await?.is_empty())
    }

    /// Returns a summary of each item with one of these ids. Items that are gone are left out.
    pub async fn present_summaries(
        &self,
        ids: &[String],
        detail_fields: &[String],
    ) -> Result<Vec<ItemSummary>, DatabaseError> {
        let summary = |SummaryRow { id, title, fields, price_currency, price_micros }| {
            let price = price_micros.zip(price_currency).map(|(micros, code)| Money::of_micros(micros, code));
            ItemSummary::new(id, &title, price, detail_fields, |name| fields.get(name)?.as_str())
        };
        let mut summaries = Vec::new();
        for page in ids.chunks(SUMMARIES_PAGE_LEN) {
            let rows = self.read(SUMMARIES, &[&value::keys(page.iter())?]).await?.all()?;
            summaries.extend(rows.into_iter().map(summary));
        }
        Ok(summaries)
    }

    /// Returns the modification time of each feed's newest stored list.
    ///
    /// A feed whose newest list came from a link is left out: each request of the link confirms that list, however old
    /// it is.
    pub async fn uploaded_list_times(&self) -> Result<HashMap<String, i64>, DatabaseError> {
        let rows: Vec<NewestListRow> = self.read(NEWEST_LISTS, &[]).await?.all()?;
        let uploaded = rows.into_iter().filter(|row| !link::is_path_of_link(&row.path));
        Ok(uploaded.map(|row| (row.feed, row.modified_at_ms)).collect())
    }
}

pub(crate) async fn keep(write: &mut Write, feed: &str, last: &LastList) -> Result<(), DatabaseError> {
    write.session.run(KEEP, &[&feed, &value::json(last)?]).await.map(drop)
}
