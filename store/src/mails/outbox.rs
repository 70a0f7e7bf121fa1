//! The outbox of mails. One process at a time claims a mail and sends it.

use std::time::Duration;

use sqlx::AssertSqlSafe;
use symphony_model::alert::Envelope;

use super::{
    ClaimedDigest, ClaimedMail, Database, DatabaseError, DeadMail, MailOutcome, NewMail, Outcome, Token, value,
    write::Write,
};

#[doc(hidden)]
impl Database {
    /// Returns how to send a mail, and the addresses for which the server has accepted it or the digest that begins
    /// with it.
    pub async fn mail_envelope(&self, id: i64) -> Result<(Envelope, Vec<String>), DatabaseError> {
        type EnvelopeRow = (Option<String>, Option<String>, Option<String>, Option<String>);
        let query = sqlx::query("SELECT recipients, html, webhook, accepted_for FROM mails WHERE id = $1").bind(id);
        let row: Option<EnvelopeRow> = self.session().await?.fetch_optional(query).await?;
        let (to, html, webhook, accepted_for) = row.unwrap_or_default();
        let lines = |text: Option<String>| text.iter().flat_map(|text| text.lines()).map(str::to_owned).collect();
        Ok((Envelope { to: lines(to), html, webhook }, lines(accepted_for)))
    }

    /// As [`Database::claim_mails`], for the rows that go to a webhook.
    pub async fn claim_webhooks(
        &self,
        token: &Token,
        limit: u32,
        claim_for: Duration,
    ) -> Result<Vec<ClaimedMail>, DatabaseError> {
        // Most installations have no webhook, and need no write transaction for them.
        let any = sqlx::query("SELECT id FROM mails WHERE state = 'waiting' AND webhook IS NOT NULL LIMIT 1");
        if self.session().await?.fetch_optional::<(i64,)>(any).await?.is_none() {
            return Ok(Vec::new());
        }
        claim(self, token, "webhook IS NOT NULL", limit, claim_for).await
    }

    /// Sets these addresses for a mail, and for all others of its digest if it was sent `as_digest`.
    pub async fn set_mail_accepted_for(
        &self,
        id: i64,
        as_digest: bool,
        addresses: &[String],
    ) -> Result<(), DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        let column = if as_digest { "digest" } else { "id" };
        let update = format!("UPDATE mails SET accepted_for = $2 WHERE {column} = $1 AND state = 'waiting'");
        write.session.execute(sqlx::query(AssertSqlSafe(update)).bind(id).bind(addresses.join("\n"))).await?;
        write.commit().await
    }

    /// Returns whether a mail waits for another attempt.
    pub async fn has_delayed_mails(&self) -> Result<bool, DatabaseError> {
        let query =
            sqlx::query("SELECT id FROM mails WHERE state = 'waiting' AND attempts > 0 AND webhook IS NULL LIMIT 1");
        Ok(self.session().await?.fetch_optional::<(i64,)>(query).await?.is_some())
    }
}

/// Adds a mail to the outbox as part of a write, once for each key.
pub(super) async fn insert(write: &mut Write, mail: &NewMail) -> Result<Outcome, DatabaseError> {
    insert_in(write, mail, &Envelope::default()).await
}

/// As [`insert`], with recipients, HTML or a webhook.
pub(super) async fn insert_in(
    write: &mut Write,
    mail: &NewMail,
    envelope: &Envelope,
) -> Result<Outcome, DatabaseError> {
    value::check_key("key of the mail", &mail.key)?;
    let query = sqlx::query(
        "INSERT INTO mails (key, subject, body, due_at_ms, created_at_ms, term, recipients, html, webhook) \
         VALUES ($1, $2, $3, $4, $4, $5, NULLIF($6, ''), NULLIF($7, ''), NULLIF($8, '')) ON CONFLICT (key) DO NOTHING",
    )
    .bind(value::text(&mail.key))
    .bind(one_line(&mail.subject))
    .bind(value::text(&mail.body))
    .bind(write.now_ms)
    .bind(write.term)
    .bind(value::text(&envelope.to.join("\n")))
    .bind(value::text(envelope.html.as_deref().unwrap_or_default()))
    .bind(value::text(envelope.webhook.as_deref().unwrap_or_default()));
    Ok(match write.session.execute(query).await? {
        0 => Outcome::Duplicate,
        _ => Outcome::Stored,
    })
}

pub(super) async fn enqueue(database: &Database, token: &Token, mail: &NewMail) -> Result<Outcome, DatabaseError> {
    let mut write = database.write(token).await?;
    let outcome = insert(&mut write, mail).await?;
    write.commit().await?;
    Ok(outcome)
}

pub(super) async fn claim(
    database: &Database,
    token: &Token,
    condition: &'static str,
    limit: u32,
    claim_for: Duration,
) -> Result<Vec<ClaimedMail>, DatabaseError> {
    let mut write = database.write(token).await?;
    // MATERIALIZED: without it, the planner may select the rows several times and exceed the limit.
    let claim = format!(
        "WITH due AS MATERIALIZED ({DUE} AND {condition} ORDER BY due_at_ms, id LIMIT $2 {}) \
         UPDATE mails SET claimed_until_ms = $3 WHERE id IN (SELECT id FROM due) RETURNING {COLUMNS}",
        database.dialect.for_update_skip_locked
    );
    let query = sqlx::query(AssertSqlSafe(claim))
        .bind(write.now_ms)
        .bind(i64::from(limit))
        .bind(write.now_ms.saturating_add(millis(claim_for)));
    let rows = write.session.fetch_all(query).await?;
    write.commit().await?;
    claimed(rows)
}

pub(super) async fn claim_digest(
    database: &Database,
    token: &Token,
    mails_min: u32,
    mails_max: u32,
    claim_for: Duration,
) -> Result<Option<ClaimedDigest>, DatabaseError> {
    let mut write = database.write(token).await?;
    let claim_until_ms = write.now_ms.saturating_add(millis(claim_for));
    // The outer query repeats the condition on the claim, because another process may have claimed the digest
    // meanwhile.
    let claim = format!(
        "UPDATE mails SET claimed_until_ms = $2 \
         WHERE state = 'waiting' AND claimed_until_ms <= $1 AND digest = (SELECT digest FROM mails \
         WHERE state = 'waiting' AND claimed_until_ms <= $1 AND due_at_ms <= $1 AND digest IS NOT NULL \
         ORDER BY due_at_ms, id LIMIT 1) RETURNING {COLUMNS}"
    );
    let query = sqlx::query(AssertSqlSafe(claim)).bind(write.now_ms).bind(claim_until_ms);
    let mut rows: Vec<ClaimedMailRow> = write.session.fetch_all(query).await?;
    if rows.is_empty() {
        // All mails of a digest go to the same recipients, and are plain text.
        let claim = format!(
            "WITH due AS MATERIALIZED ({DUE} AND accepted_for IS NULL AND recipients IS NULL AND html IS NULL \
             AND webhook IS NULL ORDER BY due_at_ms, id LIMIT $2 {}) \
             UPDATE mails SET claimed_until_ms = $3, digest = (SELECT MIN(id) FROM due) \
             WHERE id IN (SELECT id FROM due) AND (SELECT COUNT(*) FROM due) >= $4 RETURNING {COLUMNS}",
            database.dialect.for_update_skip_locked
        );
        let query = sqlx::query(AssertSqlSafe(claim))
            .bind(write.now_ms)
            .bind(i64::from(mails_max))
            .bind(claim_until_ms)
            .bind(i64::from(mails_min));
        rows = write.session.fetch_all(query).await?;
    }
    write.commit().await?;
    let Some((Some(id), claim)) = rows.first().map(|row| (row.5, row.6)) else { return Ok(None) };
    Ok(Some(ClaimedDigest { id, mails: claimed(rows)?, claim }))
}

/// Selects mails that are due at the time `$1`, not claimed and not in a digest.
const DUE: &str = "SELECT id FROM mails WHERE state = 'waiting' AND due_at_ms <= $1 AND claimed_until_ms <= $1 \
                   AND digest IS NULL";

const COLUMNS: &str = "id, key, subject, body, attempts, digest, claimed_until_ms";

type ClaimedMailRow = (i64, String, String, String, i64, Option<i64>, i64);

fn claimed(mut rows: Vec<ClaimedMailRow>) -> Result<Vec<ClaimedMail>, DatabaseError> {
    rows.sort_unstable_by_key(|row| row.0);
    rows.into_iter()
        .map(|(id, key, subject, body, attempts, _, claim)| {
            Ok(ClaimedMail { id, mail: NewMail { key, subject, body }, attempts: value::unsigned(attempts)?, claim })
        })
        .collect()
}

/// Records the outcome for the mails whose `column` (`id` or `digest`) equals `id`. See [`Database::settle_mail`].
pub(super) async fn settle(
    database: &Database,
    column: &'static str,
    (id, claim): (i64, i64),
    outcome: &MailOutcome,
) -> Result<(), DatabaseError> {
    let mut write = database.write_for_current_leader().await?;
    let now_ms = write.now_ms;
    let query = match outcome {
        // Success is recorded without a check of the claim: the mail was sent, whatever another process has recorded
        // since.
        MailOutcome::Sent => sqlx::query(AssertSqlSafe(format!(
            "UPDATE mails SET state = 'sent', settled_at_ms = $2, last_error = NULL \
             WHERE {column} = $1 AND state <> 'sent'"
        )))
        .bind(id)
        .bind(now_ms),
        MailOutcome::Retry { delay, error } => sqlx::query(AssertSqlSafe(format!(
            "UPDATE mails SET attempts = attempts + 1, due_at_ms = $2, claimed_until_ms = 0, last_error = $3 \
             WHERE {column} = $1 AND state = 'waiting' AND claimed_until_ms = $4"
        )))
        .bind(id)
        .bind(now_ms.saturating_add(millis(*delay)))
        .bind(value::text(error))
        .bind(claim),
        MailOutcome::Dead { error } => sqlx::query(AssertSqlSafe(format!(
            "UPDATE mails SET attempts = attempts + 1, state = 'dead', settled_at_ms = $2, last_error = $3 \
             WHERE {column} = $1 AND state = 'waiting' AND claimed_until_ms = $4"
        )))
        .bind(id)
        .bind(now_ms)
        .bind(value::text(error))
        .bind(claim),
    };
    let settled = write.session.execute(query).await?;
    write.commit().await?;
    if settled == 0 {
        tracing::info!(column, id, ?outcome, "the outcome of a mail was not recorded: it is sent, or claimed again");
    }
    Ok(())
}

pub(super) async fn dead(database: &Database, limit: u32) -> Result<(Vec<DeadMail>, u64), DatabaseError> {
    type DeadMailRow = (i64, String, String, String, i64, Option<String>, i64, Option<i64>, i64);
    let query = sqlx::query(
        "SELECT id, key, subject, body, attempts, last_error, created_at_ms, settled_at_ms, COUNT(*) OVER () \
         FROM mails WHERE state = 'dead' ORDER BY settled_at_ms, id LIMIT $1",
    )
    .bind(i64::from(limit));
    let rows: Vec<DeadMailRow> = database.session().await?.fetch_all(query).await?;
    let total = rows.first().map_or(Ok(0), |row| value::unsigned(row.8))?;
    let mails = rows.into_iter().map(|(id, key, subject, body, attempts, error, created_at_ms, settled_at_ms, _)| {
        let (attempts, error) = (value::unsigned(attempts)?, error.unwrap_or_default());
        let given_up_at_ms = settled_at_ms.unwrap_or(created_at_ms);
        Ok(DeadMail { id, key, subject, body, attempts, error, created_at_ms, given_up_at_ms })
    });
    Ok((mails.collect::<Result<_, DatabaseError>>()?, total))
}

pub(super) async fn retry(database: &Database, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
    let mut write = database.write(token).await?;
    let retry = format!(
        "UPDATE mails SET state = 'waiting', attempts = 0, due_at_ms = $1, claimed_until_ms = 0, digest = NULL, \
         settled_at_ms = NULL WHERE state = 'dead'{}",
        if id.is_some() { " AND id = $2" } else { "" }
    );
    let mut query = sqlx::query(AssertSqlSafe(retry)).bind(write.now_ms);
    if let Some(id) = id {
        query = query.bind(id);
    }
    let retried = write.session.execute(query).await?;
    write.commit().await?;
    Ok(retried)
}

pub(super) async fn discard(database: &Database, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
    let mut write = database.write(token).await?;
    let delete = format!("DELETE FROM mails WHERE state = 'dead'{}", if id.is_some() { " AND id = $1" } else { "" });
    let mut query = sqlx::query(AssertSqlSafe(delete));
    if let Some(id) = id {
        query = query.bind(id);
    }
    let discarded = write.session.execute(query).await?;
    write.commit().await?;
    Ok(discarded)
}

/// Returns the milliseconds of a duration, one year at most, so that sums of times do not overflow.
pub(super) fn millis(duration: Duration) -> i64 {
    const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;
    i64::try_from(duration.as_millis()).map_or(YEAR_MS, |ms| ms.min(YEAR_MS))
}

/// Replaces control characters by spaces, because a subject is one line.
fn one_line(subject: &str) -> String {
    subject.chars().map(|char| if char.is_control() { ' ' } else { char }).collect()
}
