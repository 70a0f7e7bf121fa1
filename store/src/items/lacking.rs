//! Finds the messages of a scraper that have not arrived.

use sqlx::AssertSqlSafe;
use symphony_model::api::published::PublishedMessage;

use super::{Database, DatabaseError, value};

#[doc(hidden)]
impl Database {
    /// Returns the items whose message has had no effect, each with whether that message is a dead letter.
    ///
    /// A message has had its effect if its item is at least as late, or if the inbox has its id. Neither alone is
    /// enough: retention deletes ids, and a message may change nothing. A message that was published again has an id
    /// that begins with the first one.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn lacking(&self, messages: &[PublishedMessage]) -> Result<Vec<(String, bool)>, DatabaseError> {
        let is_in = |table: &str| {
            format!(
                "EXISTS (SELECT 1 FROM {table} WHERE {table}.item_id = value ->> 'item' \
                 AND substr({table}.message_id, 1, length(value ->> 'message_id')) = value ->> 'message_id')"
            )
        };
        let select = format!(
            "SELECT value ->> 'item', CAST(CASE WHEN {} THEN 1 ELSE 0 END AS BIGINT) FROM {} \
             WHERE NOT EXISTS (SELECT 1 FROM items WHERE items.id = value ->> 'item' \
             AND items.scraped_at_ms >= CAST(value ->> 'scraped_at_ms' AS BIGINT)) AND NOT {}",
            is_in("dead_letters"),
            self.dialect.rows,
            is_in("inbox"),
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(value::rows(messages)?);
        let rows: Vec<(String, i64)> = self.session().await?.fetch_all(query).await?;
        Ok(rows.into_iter().map(|(item, is_dead)| (item, is_dead != 0)).collect())
    }
}
