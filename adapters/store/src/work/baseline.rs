//! Reads the baseline of a scraper's run: the stored items of its site, and the notes of the last scraper.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::{Item, weight::Weight},
    records::Token,
    run::SiteRuns,
    work::{BaselineCursor, BaselinePage, SiteRef},
};

use crate::query::value::{self, Values};
use crate::sites::runs;
use crate::store::Store;

/// Items in a page of the baseline.
const PAGE_LEN: usize = 5000;

const OFFERED: &str = "
    SELECT id, scraped_at_ms, stored_at_ms FROM items
    WHERE site = $1 AND gone_at_ms IS NULL AND (stored_at_ms, id) > ($2, $3) ORDER BY stored_at_ms, id LIMIT $4";

const ITEMS: &str = "
    SELECT id, site, url, title, CAST(fields AS TEXT) AS fields, scraped_at_ms FROM items
    WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) ORDER BY id";

const KEEP_NOTES: &str = "
    INSERT INTO site_notes (site, hash, notes) VALUES ($1, $2, $3)
    ON CONFLICT (site) DO UPDATE SET (hash, notes) = (excluded.hash, excluded.notes)";

#[derive(Deserialize)]
struct OfferedRow {
    id: String,
    scraped_at_ms: i64,
    stored_at_ms: i64,
}

impl Store {
    /// Returns what is known of the runs of the site with this name.
    pub async fn site_runs(&self, name: &str) -> Result<Option<SiteRuns>, DatabaseError> {
        runs::read(&mut self.session().await?, name).await
    }

    /// Returns a page of the items that a site offers. An item that changes meanwhile comes again on a later page.
    pub async fn baseline(&self, site: &SiteRef, after: Option<BaselineCursor>) -> Result<BaselinePage, DatabaseError> {
        let (after_ms, after_id) = after.unwrap_or((i64::MIN, String::new()));
        let rows: Vec<OfferedRow> = self.read(OFFERED, &[&site.name, &after_ms, &after_id, &PAGE_LEN]).await?.all()?;
        Ok(BaselinePage {
            next: rows.get(PAGE_LEN - 1).map(|last| (last.stored_at_ms, last.id.clone())),
            items: rows.into_iter().map(|row| (row.id, row.scraped_at_ms)).collect(),
            notes: self.read("SELECT hash FROM site_notes WHERE site = $1", &[&site.id]).await?.value()?,
            now_ms: self.now_ms().await?,
        })
    }

    /// Returns the items with these ids, in the order of the ids.
    pub async fn items_with_ids(&self, ids: &[String]) -> Result<Vec<Item>, DatabaseError> {
        self.read(ITEMS, &[&value::keys(ids.iter())?]).await?.all()
    }

    /// Works like [`Store::items_with_ids`], but returns only as many as fit on a page, and whether any are left out.
    pub async fn first_items_with_ids(&self, ids: &[String]) -> Result<(Vec<Item>, bool), DatabaseError> {
        let values = Values::new(&[&value::keys(ids.iter())?])?;
        let found = self.session().await?.read_within(ITEMS.to_owned(), values, Weight::PAGE_MAX).await?;
        Ok((found.rows, found.is_cut))
    }

    /// Returns the notes about the site with this id.
    pub async fn site_notes(&self, id: &str) -> Result<Option<String>, DatabaseError> {
        self.read("SELECT notes FROM site_notes WHERE site = $1", &[&id]).await?.value()
    }

    /// Replaces the notes about the site with this id.
    pub async fn keep_site_notes(&self, token: &Token, id: &str, hash: &str, notes: &str) -> Result<(), DatabaseError> {
        value::check_key("id of the site", id)?;
        self.write(token).await?.finish(KEEP_NOTES, &[&id, &hash, &notes]).await.map(drop)
    }
}
