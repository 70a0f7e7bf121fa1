//! Messages that can never be stored. Changes are made under the token of the leader that holds the fence.

use sha2::{Digest, Sha256};
use sqlx::AssertSqlSafe;
use symphony_model::api::DeadLetterInfo;

use super::{Database, DatabaseError, value};

/// Most letters that one call of [`Database::expire_letters`] deletes.
const EXPIRED_MAX: u32 = 1000;

/// A letter to keep.
#[derive(Clone, Debug)]
pub struct NewLetter<'a> {
    /// Id of the message; empty if it has none.
    pub message_id: &'a str,
    /// Id of the item, if the body is one.
    pub item_id: Option<String>,
    /// Media type of the body.
    pub content_type: &'a str,
    /// Why the message was rejected.
    pub reason: String,
    /// When it was rejected, in milliseconds since the Unix epoch, if known.
    pub rejected_at_ms: Option<i64>,
    /// The body of the message.
    pub body: &'a [u8],
}

/// Selects letters.
#[derive(Clone, Copy, Debug)]
pub enum LetterFilter<'a> {
    /// Those with this message id, or all.
    Message(Option<&'a str>),
    /// Those with this item, or with its id as their message id.
    Item(&'a str),
}

/// A letter without its body.
#[derive(Clone, Debug)]
pub struct StoredLetter {
    /// Number of the letter. Later letters have higher ones, from 1 on.
    pub number: i64,
    /// Its message id, reason, time, media type and size.
    pub info: DeadLetterInfo,
}

#[doc(hidden)]
impl Database {
    /// Keeps letters in one transaction. A letter that is kept already changes nothing.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    pub async fn keep_letters(&self, letters: &[NewLetter<'_>]) -> Result<(), DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        for letter in letters {
            let item_id = letter.item_id.as_deref().filter(|id| value::check_key("id of the item", id).is_ok());
            let query = sqlx::query(
                "INSERT INTO dead_letters (digest, message_id, item_id, content_type, reason, rejected_at_ms, size, \
                 term, body) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT (digest) DO NOTHING",
            )
            .bind(digest(letter))
            .bind(value::text(letter.message_id))
            .bind(item_id.map(value::text))
            .bind(value::text(letter.content_type))
            .bind(value::text(&letter.reason))
            .bind(letter.rejected_at_ms)
            .bind(value::integer(letter.body.len() as u64)?)
            .bind(write.term)
            .bind(letter.body);
            write.session.execute(query).await?;
        }
        write.commit().await
    }

    /// Returns how many letters there are, and the number of the latest.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn count_letters(&self) -> Result<(u64, i64), DatabaseError> {
        let query = sqlx::query("SELECT COUNT(*), COALESCE(MAX(id), 0) FROM dead_letters");
        let (count, latest): (i64, i64) = self.session().await?.fetch_optional(query).await?.unwrap_or_default();
        Ok((value::unsigned(count)?, latest))
    }

    /// Returns up to `limit` letters with numbers above `after`, the oldest first.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn letters(
        &self,
        filter: LetterFilter<'_>,
        after: i64,
        limit: u32,
    ) -> Result<Vec<StoredLetter>, DatabaseError> {
        let (condition, id) = filter.condition();
        let select = format!(
            "SELECT id, message_id, reason, rejected_at_ms, content_type, size FROM dead_letters \
             WHERE ({condition}) AND id > $2 ORDER BY id LIMIT $3"
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(id).bind(after).bind(i64::from(limit));
        let rows: Vec<(i64, String, String, Option<i64>, String, i64)> = self.session().await?.fetch_all(query).await?;
        let letters = rows.into_iter().map(|(number, message_id, reason, rejected_at_ms, content_type, size)| {
            let size = value::unsigned(size)?;
            let info = DeadLetterInfo { message_id, reason, rejected_at_ms, content_type, size, body: None };
            Ok(StoredLetter { number, info })
        });
        letters.collect()
    }

    /// Returns the body of a letter; none if the letter is gone.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn letter_body(&self, number: i64) -> Result<Option<Vec<u8>>, DatabaseError> {
        let query = sqlx::query("SELECT body FROM dead_letters WHERE id = $1").bind(number);
        Ok(self.session().await?.fetch_optional::<(Vec<u8>,)>(query).await?.map(|row| row.0))
    }

    /// Deletes the letter with this number.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was deleted.
    pub async fn delete_letter(&self, number: i64) -> Result<(), DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        write.session.execute(sqlx::query("DELETE FROM dead_letters WHERE id = $1").bind(number)).await?;
        write.commit().await
    }

    /// Deletes letters. Returns how many.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was deleted.
    pub async fn discard_letters(&self, filter: LetterFilter<'_>) -> Result<u64, DatabaseError> {
        let (condition, id) = filter.condition();
        let mut write = self.write_for_current_leader().await?;
        let query = sqlx::query(AssertSqlSafe(format!("DELETE FROM dead_letters WHERE {condition}"))).bind(id);
        let deleted = write.session.execute(query).await?;
        write.commit().await?;
        Ok(deleted)
    }

    /// Deletes some of the letters that were rejected before `before_ms`, or are not among the latest `letters_max`.
    /// Keeps all that were rejected before `since_ms`. Returns how many were deleted.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was deleted.
    pub async fn expire_letters(&self, since_ms: i64, before_ms: i64, letters_max: u64) -> Result<u64, DatabaseError> {
        let expired = format!(
            "SELECT id FROM dead_letters WHERE COALESCE(rejected_at_ms, $1) >= $2 AND (rejected_at_ms < $3 \
             OR id <= (SELECT id FROM dead_letters ORDER BY id DESC LIMIT 1 OFFSET $4)) ORDER BY id LIMIT {EXPIRED_MAX}"
        );
        let letters_max = value::integer(letters_max)?;
        let query =
            |text| sqlx::query(AssertSqlSafe(text)).bind(i64::MIN).bind(since_ms).bind(before_ms).bind(letters_max);
        // Begin no write transaction unless there is something to delete.
        if self.session().await?.fetch_all::<(i64,)>(query(expired.clone())).await?.is_empty() {
            return Ok(0);
        }
        let mut write = self.write_for_current_leader().await?;
        let deleted = write.session.execute(query(format!("DELETE FROM dead_letters WHERE id IN ({expired})"))).await?;
        write.commit().await?;
        Ok(deleted)
    }
}

impl LetterFilter<'_> {
    /// Returns the condition, and the value of its parameter `$1`.
    fn condition(self) -> (&'static str, String) {
        match self {
            Self::Message(None) => ("$1 = ''", String::new()),
            Self::Message(Some(id)) => ("message_id = $1", value::text(id)),
            Self::Item(id) => ("item_id = $1 OR message_id = $1", value::text(id)),
        }
    }
}

fn digest(NewLetter { message_id, content_type, reason, rejected_at_ms, body, item_id: _ }: &NewLetter<'_>) -> String {
    let head = serde_json::json!([message_id, content_type, reason, rejected_at_ms]).to_string();
    hex::encode(Sha256::new_with_prefix(head).chain_update(body).finalize())
}
