//! One process at a time claims a mail, sends it, and records the outcome. A digest is several mails that are sent as one.

use std::time::Duration;

use serde::Deserialize;
use symphony_model::{
    alert::{Envelope, HttpTarget},
    records::{ClaimedDigest, ClaimedMail, MailOutcome, NewMail, Token},
};
use symphony_protocols::sql::DatabaseError;

use crate::query::value::{self, Values};
use crate::store::Store;

/// Claims up to `$3` mails from the time `$1` until `$2`. Without MATERIALIZED, the planner may select the rows several
/// times and exceed the limit.
const CLAIM: &str = "
    WITH due AS MATERIALIZED (
        SELECT id FROM mails WHERE state = 'waiting' AND due_at_ms <= $1 AND claimed_until_ms <= $1 AND digest IS NULL
        AND webhook IS NULL ORDER BY due_at_ms, id LIMIT $3 FOR UPDATE SKIP LOCKED)
    UPDATE mails SET claimed_until_ms = $2 WHERE id IN (SELECT id FROM due)
    RETURNING id, key, subject, body, attempts, digest, claimed_until_ms";

/// Claims up to `$3` requests, of receivers that are not paused. A webhook has up to 8 at once, and a service one. The
/// stored [`HttpTarget`] of a webhook is its URL.
///
/// Two processes choose the same rows. The last line gives each to one of them.
const CLAIM_REQUESTS: &str = "
    WITH due AS MATERIALIZED (
        SELECT id FROM (
            SELECT id, webhook, claimed_until_ms,
                ROW_NUMBER() OVER (PARTITION BY webhook ORDER BY claimed_until_ms <= $1, due_at_ms, id) AS place
            FROM mails WHERE state = 'waiting' AND due_at_ms <= $1 AND webhook IS NOT NULL
            AND webhook NOT IN (SELECT webhook FROM mails WHERE paused_until_ms > $1)
        ) AS ranked WHERE claimed_until_ms <= $1 AND place <= CASE WHEN lower(webhook) LIKE 'http%' THEN 8 ELSE 1 END
        ORDER BY place, id LIMIT $3)
    UPDATE mails SET claimed_until_ms = $2 WHERE id IN (SELECT id FROM due)
    AND claimed_until_ms <= $1 AND due_at_ms <= $1 AND state = 'waiting'
    RETURNING id, key, subject, body, attempts, digest, claimed_until_ms";

const PAUSE: &str = "UPDATE mails SET paused_until_ms = $2 WHERE id = $1 AND webhook IS NOT NULL";

/// Returns a mail that can be claimed now, or a request to a webhook if `$1` is 1.
const ANY_DUE: &str = "
    SELECT id FROM mails, (SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT) AS now_ms) AS clock
    WHERE state = 'waiting' AND due_at_ms <= now_ms AND claimed_until_ms <= now_ms AND (webhook IS NOT NULL) = ($1 = 1)
    AND NOT EXISTS (SELECT 1 FROM mails AS other WHERE other.paused_until_ms > now_ms AND other.webhook = mails.webhook)
    LIMIT 1";

/// The outer query repeats the condition on the claim, because another process may have claimed the digest meanwhile.
const CLAIM_OLD_DIGEST: &str = "
    UPDATE mails SET claimed_until_ms = $2 WHERE state = 'waiting' AND claimed_until_ms <= $1 AND digest = (
        SELECT digest FROM mails WHERE state = 'waiting' AND claimed_until_ms <= $1 AND due_at_ms <= $1
        AND digest IS NOT NULL ORDER BY due_at_ms, id LIMIT 1)
    RETURNING id, key, subject, body, attempts, digest, claimed_until_ms";

/// Makes a digest of `$4` to `$3` mails. They all go to the same recipients, and are plain text.
const CLAIM_NEW_DIGEST: &str = "
    WITH due AS MATERIALIZED (
        SELECT id FROM mails WHERE state = 'waiting' AND due_at_ms <= $1 AND claimed_until_ms <= $1 AND digest IS NULL
        AND accepted_for IS NULL AND recipients IS NULL AND html IS NULL AND webhook IS NULL
        ORDER BY due_at_ms, id LIMIT $3 FOR UPDATE SKIP LOCKED)
    UPDATE mails SET claimed_until_ms = $2, digest = (SELECT MIN(id) FROM due)
    WHERE id IN (SELECT id FROM due) AND (SELECT COUNT(*) FROM due) >= $4
    RETURNING id, key, subject, body, attempts, digest, claimed_until_ms";

// The next statements are for the mail `$1`. `Store::record` makes them apply to the mails of the digest `$1`.
const ACCEPTED: &str = "UPDATE mails SET accepted_for = $2 WHERE id = $1 AND state = 'waiting'";
/// It does not check the claim: the mail was sent, whatever another process has recorded since.
const SENT: &str =
    "UPDATE mails SET state = 'sent', settled_at_ms = $2, last_error = NULL WHERE id = $1 AND state <> 'sent'";
const RETRY: &str = "
    UPDATE mails SET attempts = attempts + 1, due_at_ms = $2, claimed_until_ms = 0, last_error = $3
    WHERE id = $1 AND state = 'waiting' AND claimed_until_ms = $4";
const DEAD: &str = "
    UPDATE mails SET attempts = attempts + 1, state = 'dead', settled_at_ms = $2, last_error = $3
    WHERE id = $1 AND state = 'waiting' AND claimed_until_ms = $4";

#[derive(Deserialize)]
struct ClaimedRow {
    id: i64,
    key: String,
    subject: String,
    body: String,
    attempts: u32,
    digest: Option<i64>,
    claimed_until_ms: i64,
}

#[derive(Default, Deserialize)]
struct EnvelopeRow {
    recipients: Option<String>,
    html: Option<String>,
    webhook: Option<String>,
    accepted_for: Option<String>,
}

impl Store {
    /// Claims up to `limit` due mails that are not in a digest. Nobody else can claim them for the time `claim_for`.
    pub async fn claim_mails(
        &self,
        token: &Token,
        limit: u32,
        claim_for: Duration,
    ) -> Result<Vec<ClaimedMail>, DatabaseError> {
        self.claim(token, CLAIM, limit, claim_for).await
    }

    /// As [`Store::claim_mails`], for the rows that go to a webhook or a service.
    pub async fn claim_webhooks(
        &self,
        token: &Token,
        limit: u32,
        claim_for: Duration,
    ) -> Result<Vec<ClaimedMail>, DatabaseError> {
        // Most installations have no webhook, and need no write transaction for them.
        let any = self.read(ANY_DUE, &[&true]).await?;
        if any.is_empty() { Ok(Vec::new()) } else { self.claim(token, CLAIM_REQUESTS, limit, claim_for).await }
    }

    /// Lets no request go to the receiver of a claimed row for some time. Call it before the row is settled.
    pub async fn pause_receiver(&self, id: i64, pause: Duration) -> Result<(), DatabaseError> {
        self.record(PAUSE, false, |now_ms| Values::new(&[&id, &value::after(now_ms, pause)])).await.map(drop)
    }

    /// Returns whether there is a mail to claim. Unlike a claim, this writes nothing.
    pub async fn has_due_mails(&self) -> Result<bool, DatabaseError> {
        Ok(!self.read(ANY_DUE, &[&false]).await?.is_empty())
    }

    /// Makes all waiting mails due now.
    pub async fn hurry_mails(&self, token: &Token) -> Result<(), DatabaseError> {
        let hurry = "UPDATE mails SET due_at_ms = $1 WHERE state = 'waiting' AND due_at_ms > $1 AND webhook IS NULL";
        let write = self.write(token).await?;
        let now_ms = write.now_ms;
        write.finish(hurry, &[&now_ms]).await.map(drop)
    }

    /// Claims a digest that was not sent. If there is none, makes one of `mails_min` to `mails_max` due mails.
    pub async fn claim_digest(
        &self,
        token: &Token,
        mails_min: u32,
        mails_max: u32,
        claim_for: Duration,
    ) -> Result<Option<ClaimedDigest>, DatabaseError> {
        let mut write = self.write(token).await?;
        let now_ms = write.now_ms;
        let claim = value::after(write.now_ms, claim_for);
        let mut rows: Vec<ClaimedRow> = write.session.run(CLAIM_OLD_DIGEST, &[&now_ms, &claim]).await?.all()?;
        if rows.is_empty() {
            rows = write.session.run(CLAIM_NEW_DIGEST, &[&now_ms, &claim, &mails_max, &mails_min]).await?.all()?;
        }
        write.commit().await?;
        Ok(rows.first().and_then(|row| row.digest).map(|id| ClaimedDigest { id, mails: claimed(rows), claim }))
    }

    /// Returns how to send a mail, and the addresses for which the server has accepted it or the digest that begins
    /// with it.
    pub async fn mail_envelope(&self, id: i64) -> Result<(Envelope, Vec<String>), DatabaseError> {
        let row = self.read("SELECT recipients, html, webhook, accepted_for FROM mails WHERE id = $1", &[&id]).await?;
        let EnvelopeRow { recipients, html, webhook, accepted_for } = row.first()?.unwrap_or_default();
        let lines = |text: Option<String>| text.iter().flat_map(|text| text.lines()).map(str::to_owned).collect();
        Ok((Envelope { to: lines(recipients), html, webhook: webhook.map(HttpTarget::from) }, lines(accepted_for)))
    }

    /// Sets these addresses for a mail, and for all others of its digest if it was sent `as_digest`.
    pub async fn set_mail_accepted_for(
        &self,
        id: i64,
        as_digest: bool,
        addresses: &[String],
    ) -> Result<(), DatabaseError> {
        self.record(ACCEPTED, as_digest, |_| Values::new(&[&id, &addresses.join("\n")])).await.map(drop)
    }

    /// Records the outcome of sending a claimed mail.
    ///
    /// This works under any leader, because the mail was sent or not regardless of who leads now. Success is always
    /// recorded. A failure is recorded only while the claim is the latest, because another process may be sending the
    /// mail. After an error, try again, or the mail is sent a second time when the claim ends.
    pub async fn settle_mail(&self, mail: &ClaimedMail, outcome: &MailOutcome) -> Result<(), DatabaseError> {
        self.settle(mail.id, false, mail.claim, outcome).await
    }

    /// Records the outcome of sending a digest. See [`Store::settle_mail`].
    pub async fn settle_digest(&self, digest: &ClaimedDigest, outcome: &MailOutcome) -> Result<(), DatabaseError> {
        self.settle(digest.id, true, digest.claim, outcome).await
    }

    /// Returns whether a mail waits for another attempt.
    pub async fn has_delayed_mails(&self) -> Result<bool, DatabaseError> {
        let delayed = "SELECT id FROM mails WHERE state = 'waiting' AND attempts > 0 AND webhook IS NULL LIMIT 1";
        Ok(!self.read(delayed, &[]).await?.is_empty())
    }

    async fn claim(
        &self,
        token: &Token,
        statement: &'static str,
        limit: u32,
        claim_for: Duration,
    ) -> Result<Vec<ClaimedMail>, DatabaseError> {
        let mut write = self.write(token).await?;
        let claim = value::after(write.now_ms, claim_for);
        let rows = write.session.run(statement, &[&write.now_ms, &claim, &limit]).await?;
        write.commit().await?;
        rows.all().map(claimed)
    }

    async fn settle(&self, id: i64, is_digest: bool, claim: i64, outcome: &MailOutcome) -> Result<(), DatabaseError> {
        let settled = match outcome {
            MailOutcome::Sent => self.record(SENT, is_digest, |now_ms| Values::new(&[&id, &now_ms])).await?,
            MailOutcome::Retry { delay, error } => {
                self.record(RETRY, is_digest, |now_ms| {
                    Values::new(&[&id, &value::after(now_ms, *delay), error, &claim])
                })
                .await?
            }
            MailOutcome::Dead { error } => {
                self.record(DEAD, is_digest, |now_ms| Values::new(&[&id, &now_ms, error, &claim])).await?
            }
        };
        if settled == 0 {
            let column = if is_digest { "digest" } else { "id" };
            tracing::info!(
                column,
                id,
                ?outcome,
                "the outcome of a mail was not recorded: it is sent, or claimed again"
            );
        }
        Ok(())
    }

    /// Changes a mail or the mails of a digest under the current leader, and returns how many. `values` gets the time.
    async fn record(
        &self,
        update: &'static str,
        is_digest: bool,
        values: impl FnOnce(i64) -> Result<Values, DatabaseError>,
    ) -> Result<u64, DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        let update = if is_digest { update.replace("WHERE id = $1", "WHERE digest = $1") } else { update.to_owned() };
        let changed = write.session.run_composed(update, values(write.now_ms)?).await?.changed();
        write.commit().await.map(|()| changed)
    }
}

fn claimed(mut rows: Vec<ClaimedRow>) -> Vec<ClaimedMail> {
    rows.sort_unstable_by_key(|row| row.id);
    let mail = |ClaimedRow { id, key, subject, body, attempts, claimed_until_ms: claim, .. }| ClaimedMail {
        id,
        mail: NewMail { key, subject, body },
        attempts,
        claim,
    };
    rows.into_iter().map(mail).collect()
}
