//! Moves waiting alerts into rows of `mails`.

use std::collections::HashMap;

use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::{Alert, Channel, Envelope},
    change::{Change, ChangeSummary},
};

use crate::database::{Database, DatabaseError, MailText, Token, changes, mails, value, write::Write};

/// Most alerts that one mail stands for. They are deleted in one transaction.
const MAIL_ALERTS_MAX: u32 = 250_000;

/// Most changes of each kind that are read for a mail.
pub(in crate::database) const EXAMPLES_MAX: u32 = 500;

/// Most channels that are returned at once.
const CHANNELS_MAX: u32 = 2_000;

/// Channels, and alerts, after which a transaction bundles no more. It keeps a promotion waiting.
const STEP_MAX: (usize, u64) = (50, 1_000);

/// Most alerts of a channel that share their statements with those of other channels.
const FEW: usize = Bundle::WEBHOOK_ALERTS_MAX as usize;

/// The waiting alerts of a channel.
#[doc(hidden)]
#[derive(Debug)]
pub enum Bundle {
    /// For a mail: all are counted, and the first are read.
    Mail(ChangeSummary),
    /// For a webhook: the oldest, in their order.
    Webhook(Vec<Alert>),
}

impl Bundle {
    /// Most alerts that one request to a webhook carries.
    pub const WEBHOOK_ALERTS_MAX: u32 = 100;
}

#[doc(hidden)]
impl Database {
    /// Returns the hashes of the channels that have an alert that is due.
    pub async fn due_channels(&self) -> Result<Vec<String>, DatabaseError> {
        // The inner query lets the clock be read once, so that the index is used.
        let select = format!(
            "SELECT DISTINCT channel_hash FROM alerts WHERE held_for = '' AND due_at_ms <= (SELECT {}) \
             LIMIT {CHANNELS_MAX}",
            self.dialect.now_ms
        );
        let rows: Vec<(String,)> = self.session().await?.fetch_all(sqlx::query(AssertSqlSafe(select))).await?;
        Ok(rows.into_iter().map(|row| row.0).collect())
    }

    /// Moves the waiting alerts of the first channels into one row of `mails` each, which `word` writes. Returns for
    /// each of these the channel and the number of its alerts, unless it has none. Call it again for the other channels.
    pub async fn bundle_alerts(
        &self,
        token: &Token,
        channel_hashes: &[String],
        word: impl Fn(&Channel, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Channel, u64)>>, DatabaseError> {
        let mut write = self.write(token).await?;
        let step = Waiting::read(&mut write, channel_hashes).await?;
        let ids: Vec<_> = step.iter().flatten().flat_map(Waiting::taken).map(|(_, id)| id).collect();
        let changes = changes::with_ids(&mut write, &ids).await?;
        let changes: HashMap<_, _> = changes.into_iter().map(|change| (change.id, change)).collect();
        let (mut bundled, mut taken, mut alerts) = (Vec::new(), Vec::new(), 0);
        for waiting in step {
            let Some(waiting) = waiting else {
                bundled.push(None);
                continue;
            };
            let (bundle, count) = waiting.bundle(&mut write, &changes).await?;
            taken.extend(waiting.taken());
            let (text, envelope) = word(&waiting.channel, bundle);
            mails::insert_in(&mut write, &text.with_key(waiting.key), &envelope).await?;
            bundled.push(Some((waiting.channel, count)));
            alerts += count;
            if alerts >= STEP_MAX.1 {
                break;
            }
        }
        let delete = format!(
            "DELETE FROM alerts WHERE (channel_hash, change_id) IN \
             (SELECT value ->> 0, CAST(value ->> 1 AS BIGINT) FROM {})",
            self.dialect.rows
        );
        write.session.execute(sqlx::query(AssertSqlSafe(delete)).bind(value::rows(&taken)?)).await?;
        write.commit().await?;
        Ok(bundled)
    }
}

/// The oldest waiting alerts of a channel.
struct Waiting<'a> {
    hash: &'a str,
    channel: Channel,
    /// The key of their mail.
    key: String,
    /// The ids of up to [`FEW`] changes in ascending order, with the JSON of their events.
    alerts: Vec<(i64, String)>,
    /// The id of the change after these, if more alerts wait.
    next: Option<i64>,
}

impl<'a> Waiting<'a> {
    /// Reads and locks the alerts of as many of the first channels as one transaction may bundle.
    async fn read(write: &mut Write, hashes: &'a [String]) -> Result<Vec<Option<Self>>, DatabaseError> {
        let hashes = hashes.iter().take(STEP_MAX.0);
        let oldest = format!(
            "FROM alerts WHERE channel_hash = wanted.value ->> 0 AND held_for = '' ORDER BY change_id LIMIT {FEW} + 1"
        );
        let join = if write.dialect.is_sqlite() {
            format!("alerts ON channel_hash = wanted.value ->> 0 AND change_id IN (SELECT change_id {oldest})")
        } else {
            format!("LATERAL (SELECT * {oldest} FOR UPDATE) AS oldest")
        };
        let select = format!(
            "SELECT channel_hash, channel, change_id, events FROM {} AS wanted CROSS JOIN {join} ORDER BY change_id",
            write.dialect.rows
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(value::keys(hashes.clone())?);
        let mut by_hash: HashMap<String, (String, i64, Vec<_>)> = HashMap::new();
        for (hash, channel, id, events) in write.session.fetch_all(query).await? {
            by_hash.entry(hash).or_insert((channel, id, Vec::new())).2.push((id, events));
        }
        let (mut step, mut count) = (Vec::new(), 0);
        for hash in hashes {
            let Some((channel, first, mut alerts)) = by_hash.remove(hash) else {
                step.push(None);
                continue;
            };
            // The time tells this alert from one of a database that was restored or replaced.
            let key = format!("alert-{hash}-{first}-{}", write.now_ms);
            let next = alerts.get(FEW).map(|(id, _)| *id);
            alerts.truncate(FEW);
            count += alerts.len() as u64;
            step.push(Some(Self { hash, channel: value::parse(&channel)?, key, alerts, next }));
            if count >= STEP_MAX.1 {
                break;
            }
        }
        Ok(step)
    }

    fn is_long_mail(&self) -> bool {
        self.next.is_some() && self.channel.webhook.is_none()
    }

    /// Returns the keys of the alerts of the bundle; none for a long mail, which finds its own.
    fn taken(&self) -> impl Iterator<Item = (&'a str, i64)> {
        self.alerts.iter().filter(|_| !self.is_long_mail()).map(|(id, _)| (self.hash, *id))
    }

    /// Returns the bundle and the number of its alerts. `changes` has those that are [taken](Self::taken).
    async fn bundle(&self, write: &mut Write, changes: &HashMap<i64, Change>) -> Result<(Bundle, u64), DatabaseError> {
        if let Some(next) = self.next {
            if self.is_long_mail() {
                return long_mail(write, self.hash, next).await;
            }
            // The rest of a digest follows at once.
            let hurry = sqlx::query("UPDATE alerts SET due_at_ms = 0 WHERE channel_hash = $1 AND change_id = $2");
            write.session.execute(hurry.bind(self.hash).bind(next)).await?;
        }
        let alerts = self.alerts.iter().filter_map(|(id, events)| Some((changes.get(id)?.clone(), events)));
        let bundle = if self.channel.webhook.is_some() {
            let alerts = alerts.map(|(change, events)| Ok(Alert { events: value::parse(events)?, change }));
            Bundle::Webhook(alerts.collect::<Result<_, DatabaseError>>()?)
        } else {
            let mut summary = ChangeSummary::default();
            for (change, _) in alerts {
                *summary.counts.entry(change.kind).or_default() += 1;
                summary.first.push(change);
            }
            Bundle::Mail(summary)
        };
        Ok((bundle, self.alerts.len() as u64))
    }
}

/// Counts and deletes the waiting alerts of a channel, and reads the first changes of each kind. The change `known` has
/// one of them.
async fn long_mail(write: &mut Write, channel_hash: &str, known: i64) -> Result<(Bundle, u64), DatabaseError> {
    const WAITING: &str = "FROM alerts WHERE channel_hash = $1 AND held_for = ''";
    let query = |sql: String| sqlx::query(AssertSqlSafe(sql)).bind(channel_hash.to_owned());
    let select = format!(
        "SELECT kind, total, id, last FROM (SELECT id, kind, COUNT(*) OVER (PARTITION BY kind) AS total, \
         ROW_NUMBER() OVER (PARTITION BY kind ORDER BY id) AS place, MAX(id) OVER () AS last FROM changes \
         WHERE id IN (SELECT change_id {WAITING} ORDER BY change_id LIMIT {MAIL_ALERTS_MAX})) AS ranked \
         WHERE place <= {EXAMPLES_MAX}"
    );
    let rows: Vec<(String, i64, i64, i64)> = write.session.fetch_all(query(select)).await?;
    let first = changes::with_ids(write, &rows.iter().map(|row| row.2).collect::<Vec<_>>()).await?;
    let counts = rows.iter().map(|(kind, total, ..)| Ok((changes::parse_kind(kind)?, value::unsigned(*total)?)));
    let summary = ChangeSummary { counts: counts.collect::<Result<_, DatabaseError>>()?, first };
    let delete = query(format!("DELETE {WAITING} AND change_id <= $2")).bind(rows.last().map_or(known, |row| row.3));
    Ok((Bundle::Mail(summary), write.session.execute(delete).await?))
}
