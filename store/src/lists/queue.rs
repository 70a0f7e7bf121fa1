//! The versions of suppliers' files, and where each stands.

mod steps;

use sqlx::AssertSqlSafe;
use symphony_model::feed::{FeedSettings, ListState, PriceList};

pub use self::steps::ListStep;
use super::{Database, DatabaseError, Token, value};

const COLUMNS: &str =
    "id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report";

/// Condition: a newer list of the same feed is stored. A time far in the future is wrong, and must not block all others.
const HAS_NEWER: &str = "EXISTS (SELECT 1 FROM price_lists AS newer WHERE newer.feed = price_lists.feed \
                         AND newer.state IN ('storing', 'stored') AND newer.id <> price_lists.id \
                         AND CASE WHEN newer.modified_at_ms > newer.arrived_at_ms + 86400000 \
                         OR price_lists.modified_at_ms > price_lists.arrived_at_ms + 86400000 THEN newer.id > price_lists.id \
                         ELSE (newer.modified_at_ms, newer.id) > (price_lists.modified_at_ms, price_lists.id) END)";

/// Most rows that one query of a long list returns.
const PAGE_ROWS: usize = 5_000;

type ListRow = (i64, String, String, String, i64, String, i64, i64, i64, String, String);

/// A version of a file whose content is stored.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FetchedFile {
    /// Path on the FTP server.
    pub path: String,
    /// SHA-256 of the content.
    pub sha256: String,
    /// Modification time on the FTP server.
    pub modified_at_ms: i64,
    /// When it was stored.
    pub stored_at_ms: i64,
}

#[doc(hidden)]
impl Database {
    /// Returns the first files that were stored at `since_ms` or later, the oldest first.
    pub async fn fetched_files(&self, since_ms: i64) -> Result<Vec<FetchedFile>, DatabaseError> {
        let select = format!(
            "SELECT path, sha256, modified_at_ms, stored_at_ms FROM file_ledger WHERE stored_at_ms >= $1 \
             AND EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256) ORDER BY stored_at_ms LIMIT {PAGE_ROWS}"
        );
        let rows = self.session().await?.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(since_ms)).await?;
        let file =
            |(path, sha256, modified_at_ms, stored_at_ms)| FetchedFile { path, sha256, modified_at_ms, stored_at_ms };
        Ok(rows.into_iter().map(file).collect())
    }

    /// Lets a file wait to be read, unless the feed has it already.
    pub async fn add_price_list(
        &self,
        token: &Token,
        feed: &FeedSettings,
        file: &FetchedFile,
    ) -> Result<(), DatabaseError> {
        let known = "SELECT id FROM price_lists WHERE feed = $1 AND modified_at_ms = $2 AND sha256 = $3 AND path = $4";
        let insert = "INSERT INTO price_lists (feed, modified_at_ms, sha256, path, arrived_at_ms, settings) \
                      VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (feed, modified_at_ms, sha256, path) DO NOTHING";
        let query =
            |sql| sqlx::query(sql).bind(&*feed.name).bind(file.modified_at_ms).bind(&*file.sha256).bind(&*file.path);
        if self.session().await?.fetch_optional::<(i64,)>(query(known)).await?.is_some() {
            return Ok(());
        }
        let mut write = self.write(token).await?;
        write.session.execute(query(insert).bind(file.stored_at_ms).bind(value::json(feed)?)).await?;
        write.commit().await
    }

    /// Lets those lists of a feed be read again that are not outdated, and that were read with other settings.
    pub async fn renew_price_lists(&self, token: &Token, feed: &FeedSettings) -> Result<(), DatabaseError> {
        let renew = format!(
            "UPDATE price_lists SET settings = $2, state = 'waiting', attempts = 0 WHERE feed = $1 AND settings <> $2 \
             AND state IN ('waiting', 'held', 'accepted', 'refused', 'stored') AND NOT {HAS_NEWER} \
             AND EXISTS (SELECT 1 FROM files WHERE files.sha256 = price_lists.sha256)"
        );
        let mut write = self.write(token).await?;
        write.session.execute(sqlx::query(AssertSqlSafe(renew)).bind(&*feed.name).bind(value::json(feed)?)).await?;
        write.commit().await
    }

    /// Returns the list to work on, and whether a newer one of its feed is stored. One that is begun comes first.
    pub async fn next_price_list(&self) -> Result<Option<(PriceList, bool)>, DatabaseError> {
        let select = format!(
            "SELECT id, CAST(CASE WHEN {HAS_NEWER} THEN 1 ELSE 0 END AS BIGINT) FROM price_lists \
             WHERE state IN ('storing', 'accepted', 'waiting') ORDER BY state <> 'storing', modified_at_ms, id LIMIT 1"
        );
        let next: Option<(i64, i64)> = self.session().await?.fetch_optional(sqlx::query(AssertSqlSafe(select))).await?;
        let Some((id, has_newer)) = next else { return Ok(None) };
        Ok(self.price_lists(&format!("id = {id}"), None).await?.pop().map(|list| (list, has_newer != 0)))
    }

    /// Returns the latest lists with this content, the latest first.
    pub async fn price_lists_of_file(&self, sha256: &str) -> Result<Vec<PriceList>, DatabaseError> {
        self.price_lists("sha256 = $1 ORDER BY id DESC LIMIT 10", Some(sha256)).await
    }

    /// Returns the latest lists that need an operator.
    pub async fn troubled_price_lists(&self) -> Result<Vec<PriceList>, DatabaseError> {
        self.price_lists("state IN ('held', 'refused') ORDER BY id DESC LIMIT 50", None).await
    }

    /// Carries out an operator's decision about a list that is held or refused. Returns whether it was one of these.
    pub async fn decide_price_list(&self, id: i64, state: ListState) -> Result<bool, DatabaseError> {
        // Only a list whose numbers the operator has seen can be accepted.
        let update = "UPDATE price_lists SET state = $2, attempts = 0 \
                      WHERE id = $1 AND (state = 'held' OR (state = 'refused' AND $2 <> 'accepted'))";
        let mut write = self.write_for_current_leader().await?;
        let changed = write.session.execute(sqlx::query(update).bind(id).bind(state.name())).await?;
        write.commit().await.map(|()| changed > 0)
    }

    /// Sets the number of attempts to read a list.
    pub async fn count_list_attempts(&self, token: &Token, id: i64, attempts: i64) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        write
            .session
            .execute(sqlx::query("UPDATE price_lists SET attempts = $2 WHERE id = $1").bind(id).bind(attempts))
            .await?;
        write.commit().await
    }

    /// Calls `visit` with the id of each item of a site that is not gone.
    pub async fn visit_present_ids(&self, site: &str, mut visit: impl FnMut(String)) -> Result<(), DatabaseError> {
        let select = format!(
            "SELECT stored_at_ms, id FROM items WHERE gone_at_ms IS NULL AND site = $1 AND (stored_at_ms, id) > ($2, $3) \
             ORDER BY stored_at_ms, id LIMIT {PAGE_ROWS}"
        );
        let mut after = Some((i64::MIN, String::new()));
        while let Some((at_ms, id)) = after {
            let query = sqlx::query(AssertSqlSafe(select.clone())).bind(site).bind(at_ms).bind(id);
            let rows: Vec<(i64, String)> = self.session().await?.fetch_all(query).await?;
            after = rows.get(PAGE_ROWS - 1).cloned();
            rows.into_iter().for_each(|(_, id)| visit(id));
        }
        Ok(())
    }

    /// Deletes some lists whose files retention has deleted. The newest of each feed stays, to keep older ones out.
    pub async fn forget_price_lists(&self, token: &Token) -> Result<(), DatabaseError> {
        let select = format!(
            "SELECT id FROM price_lists WHERE NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = price_lists.sha256) \
             AND (state IN ('refused', 'outdated', 'dismissed') OR (state = 'stored' AND {HAS_NEWER})) LIMIT 100"
        );
        if self.session().await?.fetch_all::<(i64,)>(sqlx::query(AssertSqlSafe(select.clone()))).await?.is_empty() {
            return Ok(());
        }
        let mut write = self.write(token).await?;
        write
            .session
            .execute(sqlx::query(AssertSqlSafe(format!("DELETE FROM price_lists WHERE id IN ({select})"))))
            .await?;
        write.commit().await
    }

    async fn price_lists(&self, selection: &str, text: Option<&str>) -> Result<Vec<PriceList>, DatabaseError> {
        let query = sqlx::query(AssertSqlSafe(format!("SELECT {COLUMNS} FROM price_lists WHERE {selection}")));
        let query = text.into_iter().fold(query, |query, text| query.bind(value::text(text)));
        self.session().await?.fetch_all(query).await?.into_iter().map(price_list).collect()
    }
}

fn price_list(row: ListRow) -> Result<PriceList, DatabaseError> {
    let (id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report) = row;
    let (settings, state) = (value::parse(&settings)?, value::parse(&value::json(&state)?)?);
    let (effect, report) = (value::parse(&effect)?, value::parse(&report)?);
    Ok(PriceList {
        id,
        settings,
        path,
        sha256,
        modified_at_ms,
        state,
        attempts,
        started_at_ms,
        stored_row,
        effect,
        report,
    })
}
