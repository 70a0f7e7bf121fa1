//! The first stage of the outbox. An alert is written with its change, and later moves into a row of `mails`.
//!
//! Both steps are transactions under the fence, so no alert is lost and none is created twice. The second step bundles
//! the alerts of a rule, so that a burst of changes causes few mails.

use std::{cell::LazyCell, collections::HashMap, time::Duration};

use sha2::{Digest as _, Sha256};
use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::{Alert, Channel, Envelope, Event, Examined, Rule, Rules},
    change::{Change, ChangeKind, ChangeSummary},
    text,
};

use super::{Database, DatabaseError, MailText, Token, changes, mails, value, write::Write};
use crate::item::Item;

/// Most alerts that one mail stands for. They are deleted in one transaction.
const MAIL_ALERTS_MAX: u32 = 250_000;

/// Most changes of each kind that are read for a mail.
pub(super) const EXAMPLES_MAX: u32 = 500;

/// Most channels that are returned at once.
const CHANNELS_MAX: u32 = 2_000;

/// Channels, and alerts, after which a transaction bundles no more. It keeps a promotion waiting.
const STEP_MAX: (usize, u64) = (50, 1_000);

/// The alerts that the changes of a transaction have raised.
#[derive(Default)]
pub(super) struct Raised(Vec<(i64, Channel, Duration, Vec<Event>)>);

impl Raised {
    /// Adds an alert for each rule that reports a change. `item` is the state after it.
    pub(super) fn examine(&mut self, change: &Change, item: &Item, rules: &Rules, watches: &[Rule]) {
        let (examined, text) = (LazyCell::new(|| Examined::new(change)), LazyCell::new(|| text::of_item(item)));
        for rule in rules.candidates(item, || &text).chain(watches) {
            if rule.events(&examined).next().is_some() && rule.chooses(item, &text) {
                self.0.push((change.id, rule.channel.clone(), rule.digest, rule.events(&examined).collect()));
            }
        }
    }

    /// Stores the alerts. Those about new items are held while their site has its first run.
    pub(super) async fn insert(self, write: &mut Write, changes: &[Change]) -> Result<(), DatabaseError> {
        if self.0.is_empty() {
            return Ok(());
        }
        let new = changes.iter().filter(|change| change.kind == ChangeKind::New);
        let sites_of_new: HashMap<_, _> = new.map(|change| (change.id, &change.site)).collect();
        let mut rows = Vec::new();
        for (id, channel, digest, events) in self.0 {
            let channel = value::json(&channel)?;
            let hash = hex::encode(Sha256::digest(&channel).get(..12).unwrap_or_default());
            let due_at_ms = write.now_ms.saturating_add(mails::millis(digest));
            rows.push((channel, hash, id, value::json(&events)?, sites_of_new.get(&id), due_at_ms));
        }
        let insert = format!(
            "INSERT INTO alerts (channel, channel_hash, change_id, events, held_for, due_at_ms) \
             SELECT value ->> 0, value ->> 1, CAST(value ->> 2 AS BIGINT), value ->> 3, COALESCE((SELECT name FROM sites \
             WHERE name = value ->> 4 AND is_known = 0 AND digest_due_at_ms IS NOT NULL), ''), \
             CAST(value ->> 5 AS BIGINT) FROM {} WHERE true ON CONFLICT (channel_hash, change_id) DO NOTHING",
            write.dialect.rows
        );
        write.session.execute(sqlx::query(AssertSqlSafe(insert)).bind(value::rows(&rows)?)).await?;
        Ok(())
    }
}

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
        let (mut bundled, mut alerts) = (Vec::new(), 0);
        for hash in channel_hashes.iter().take(STEP_MAX.0) {
            let of_channel = bundle(&mut write, hash, &word).await?;
            alerts += of_channel.as_ref().map_or(0, |(_, count)| *count);
            bundled.push(of_channel);
            if alerts >= STEP_MAX.1 {
                break;
            }
        }
        write.commit().await?;
        Ok(bundled)
    }
}

async fn bundle(
    write: &mut Write,
    channel_hash: &str,
    word: &impl Fn(&Channel, Bundle) -> (MailText, Envelope),
) -> Result<Option<(Channel, u64)>, DatabaseError> {
    const WAITING: &str = "FROM alerts WHERE channel_hash = $1 AND held_for = ''";
    let query = |sql: String| sqlx::query(AssertSqlSafe(sql)).bind(channel_hash.to_owned());
    let first = format!("SELECT channel, change_id {WAITING} ORDER BY change_id LIMIT 1 {}", write.dialect.for_update);
    let Some((channel, first)): Option<(String, i64)> = write.session.fetch_optional(query(first)).await? else {
        return Ok(None);
    };
    let channel: Channel = value::parse(&channel)?;
    let (last, bundle) = if channel.webhook.is_some() {
        let select =
            format!("SELECT change_id, events {WAITING} ORDER BY change_id LIMIT {}", Bundle::WEBHOOK_ALERTS_MAX);
        let rows: Vec<(i64, String)> = write.session.fetch_all(query(select)).await?;
        (rows.last().map(|row| row.0), Bundle::Webhook(alerts(write, rows.into_iter().collect()).await?))
    } else {
        let select = format!(
            "SELECT kind, total, id, last FROM (SELECT id, kind, COUNT(*) OVER (PARTITION BY kind) AS total, \
             ROW_NUMBER() OVER (PARTITION BY kind ORDER BY id) AS place, MAX(id) OVER () AS last FROM changes \
             WHERE id IN (SELECT change_id {WAITING} ORDER BY change_id LIMIT {MAIL_ALERTS_MAX})) AS ranked \
             WHERE place <= {EXAMPLES_MAX}"
        );
        let rows: Vec<(String, i64, i64, i64)> = write.session.fetch_all(query(select)).await?;
        (rows.last().map(|row| row.3), Bundle::Mail(summary(write, &rows).await?))
    };
    let (text, envelope) = word(&channel, bundle);
    // The time tells this alert from one of a database that was restored or replaced.
    let key = format!("alert-{channel_hash}-{first}-{}", write.now_ms);
    mails::insert_in(write, &text.with_key(key), &envelope).await?;
    let delete = query(format!("DELETE {WAITING} AND change_id <= $2")).bind(last.unwrap_or(first));
    let count = write.session.execute(delete).await?;
    if channel.webhook.is_some() {
        // The rest of a digest follows at once.
        let hurry = format!(
            "UPDATE alerts SET due_at_ms = 0 WHERE (channel_hash, change_id) IN \
             (SELECT channel_hash, change_id {WAITING} ORDER BY change_id LIMIT 1)"
        );
        write.session.execute(query(hurry)).await?;
    }
    Ok(Some((channel, count)))
}

/// Reads the changes of alerts. `events` has the JSON of the events for each id.
async fn alerts(write: &mut Write, events: HashMap<i64, String>) -> Result<Vec<Alert>, DatabaseError> {
    let changes = changes::with_ids(write, &events.keys().copied().collect::<Vec<_>>()).await?;
    let alert =
        |change: Change| Ok(Alert { events: value::parse(events.get(&change.id).map_or("[]", |it| it))?, change });
    changes.into_iter().map(alert).collect()
}

/// Reads some changes. Each row begins with a kind, the number of all changes of that kind, and an id.
async fn summary(write: &mut Write, rows: &[(String, i64, i64, i64)]) -> Result<ChangeSummary, DatabaseError> {
    let first = changes::with_ids(write, &rows.iter().map(|row| row.2).collect::<Vec<_>>()).await?;
    let counts = rows.iter().map(|(kind, total, ..)| Ok((changes::parse_kind(kind)?, value::unsigned(*total)?)));
    Ok(ChangeSummary { counts: counts.collect::<Result<_, DatabaseError>>()?, first })
}
