//! Combines the waiting alerts of each channel into one mail or request in the outbox.

use std::collections::{BTreeSet, HashMap};

use serde::Deserialize;
use symphony_model::{
    alert::{Alert, Channel, Envelope},
    change::{Change, ChangeKind, ChangeSummary},
    item::weight::Weight,
    records::{MailText, Token},
};
use symphony_protocols::sql::DatabaseError;

use crate::alerts::told;
use crate::changes::history::{self, EXAMPLES_MAX};
use crate::heavy;
use crate::mails::outbox;
use crate::query::row;
use crate::query::session::FirstRows;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// Most alerts that one mail stands for. They are deleted in one transaction.
const MAIL_ALERTS_MAX: u32 = 250_000;

/// Most channels and alerts in one transaction. A long one would delay a new leader.
const STEP_CHANNELS_MAX: usize = 50;
const STEP_ALERTS_MAX: u64 = 1_000;

/// Most alerts of a channel that share their statements with those of other channels.
const FEW: usize = Bundle::WEBHOOK_ALERTS_MAX as usize;

/// Most alerts about limits that are compared with what a person knows. All sensors of a table may wobble with each upload.
const LIMIT_ALERTS_MAX: usize = 1_000;

/// The inner query lets the clock be read once, so that the index is used.
const DUE_CHANNELS: &str = "
    SELECT DISTINCT channel_hash FROM alerts
    WHERE held_for = '' AND due_at_ms <= (SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT))
    LIMIT 2000";

const DELETE: &str = "
    DELETE FROM alerts WHERE (channel_hash, change_id) IN (
        SELECT value ->> 0, CAST(value ->> 1 AS BIGINT) FROM jsonb_array_elements($1::jsonb))";

/// Counts the changes of the first `$2` alerts of the channel `$1` by their kinds, and returns the best `$3` of each kind.
const EXAMPLES: &str = "
    SELECT id, kind, offer_change, total, last FROM (
        SELECT id, kind, offer_change, COUNT(*) OVER (PARTITION BY kind) AS total, MAX(id) OVER () AS last,
            ROW_NUMBER() OVER (PARTITION BY kind ORDER BY rank, id) AS place
        FROM (
            SELECT change_id, rank, offer_change FROM alerts WHERE channel_hash = $1 AND held_for = ''
            ORDER BY change_id LIMIT $2
        ) AS waiting JOIN changes ON id = change_id
    ) AS ranked WHERE place <= $3";

#[derive(Deserialize)]
struct AlertRow {
    channel_hash: String,
    channel: String,
    change_id: i64,
    events: String,
    offer_change: Option<Change>,
}

#[derive(Deserialize)]
struct ExampleRow {
    id: i64,
    kind: ChangeKind,
    offer_change: Option<Change>,
    total: u64,
    last: i64,
}

/// The waiting alerts of a channel.
#[derive(Debug)]
pub enum Bundle {
    /// For a mail or a service: all are counted, and the best are read.
    Mail(ChangeSummary),
    /// For a webhook: the oldest, in their order.
    Webhook(Vec<Alert>),
}

impl Bundle {
    /// Most alerts that one request to a webhook carries.
    pub const WEBHOOK_ALERTS_MAX: u32 = 100;
}

impl Store {
    /// Returns the hashes of the channels that have an alert that is due.
    pub async fn due_channels(&self) -> Result<Vec<String>, DatabaseError> {
        self.read(DUE_CHANNELS, &[]).await?.column()
    }

    /// Works like [`Store::bundle_alerts_for`] while the usual recipients are not known.
    pub async fn bundle_alerts(
        &self,
        token: &Token,
        channel_hashes: &[String],
        word: impl Fn(&Channel, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Channel, u64)>>, DatabaseError> {
        self.bundle_alerts_for(token, channel_hashes, &[], word).await
    }

    /// Moves the waiting alerts of the first channels into rows of `mails`, which `word` writes. People get only what they have
    /// not been told; `usual` has the addresses of the usual recipients. Returns for each of these channels the channel and the
    /// number of its alerts, unless it has none. Call it again for the other channels.
    pub async fn bundle_alerts_for(
        &self,
        token: &Token,
        channel_hashes: &[String],
        usual: &[String],
        word: impl Fn(&Channel, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Channel, u64)>>, DatabaseError> {
        heavy::with_heavy_permit(|| Box::pin(self.bundle_step(token, channel_hashes, usual, &word))).await
    }

    async fn bundle_step(
        &self,
        token: &Token,
        channel_hashes: &[String],
        usual: &[String],
        word: impl Fn(&Channel, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Channel, u64)>>, DatabaseError> {
        let mut write = self.write(token).await?;
        let step = Waiting::read(&mut write, channel_hashes).await?;
        let mut bundled = Vec::new();
        let mut taken = Vec::new();
        let mut alerts = 0;
        for waiting in step {
            let Some(mut waiting) = waiting else {
                bundled.push(None);
                continue;
            };
            let changes = waiting.fitting_changes(&mut write).await?;
            let (bundles, count) = waiting.bundles(&mut write, changes, usual).await?;
            taken.extend(waiting.taken());
            for (place, (channel, bundle)) in bundles.into_iter().enumerate() {
                let key = if place == 0 { waiting.key.clone() } else { format!("{}-{place}", waiting.key) };
                let (text, envelope) = word(&channel, bundle);
                outbox::insert(&mut write, &text.with_key(key), &envelope).await?;
            }
            bundled.push(Some((waiting.channel, count)));
            alerts += count;
            if alerts >= STEP_ALERTS_MAX {
                break;
            }
        }
        write.finish(DELETE, &[&value::rows(&taken)?]).await.map(|_| bundled)
    }
}

/// The oldest waiting alerts of a channel.
struct Waiting<'a> {
    hash: &'a str,
    channel: Channel,
    /// The key of their mail.
    key: String,
    /// Up to [`FEW`] or [`LIMIT_ALERTS_MAX`], and fewer if their changes are large. They are in the order of their changes.
    alerts: Vec<AlertRow>,
    /// The id of the change after these, if more alerts wait.
    next: Option<i64>,
}

impl<'a> Waiting<'a> {
    /// Reads and locks the alerts of as many of the first channels as one transaction may bundle.
    async fn read(write: &mut Write, hashes: &'a [String]) -> Result<Vec<Option<Self>>, DatabaseError> {
        let hashes = hashes.iter().take(STEP_CHANNELS_MAX);
        let select = write.session.dialect.waiting_alerts;
        let rows = write.session.run(select, &[&value::keys(hashes.clone())?, &(FEW + 1)]).await?;
        let mut by_hash: HashMap<String, Vec<_>> = HashMap::new();
        for alert in rows.all::<AlertRow>()? {
            by_hash.entry(alert.channel_hash.clone()).or_default().push(alert);
        }
        let mut step = Vec::new();
        let mut count = 0;
        for hash in hashes {
            let mut alerts = by_hash.remove(hash).unwrap_or_default();
            let Some(AlertRow { change_id: first, .. }) = alerts.first() else {
                step.push(None);
                continue;
            };
            // The time tells this alert from one of a database that was restored or replaced.
            let key = format!("alert-{hash}-{first}-{}", write.now_ms);
            let mut channel = merged_channel(&alerts)?;
            let mut len_max = FEW;
            if alerts.len() > FEW && channel.webhook.is_none() && !channel.limits.is_empty() {
                len_max = LIMIT_ALERTS_MAX;
                alerts =
                    write.session.run(select, &[&value::keys([hash].into_iter())?, &(len_max + 1)]).await?.all()?;
                channel = merged_channel(&alerts)?;
            }

            let next = alerts.get(len_max).map(|alert| alert.change_id);
            alerts.truncate(len_max);
            count += alerts.len() as u64;
            step.push(Some(Self { hash, channel, key, alerts, next }));
            if count >= STEP_ALERTS_MAX {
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
        self.alerts.iter().filter(|_| !self.is_long_mail()).map(|alert| (self.hash, alert.change_id))
    }

    /// Returns the changes of the alerts that are [taken](Self::taken). Alerts whose changes do not fit count as further ones.
    async fn fitting_changes(&mut self, write: &mut Write) -> Result<HashMap<i64, Change>, DatabaseError> {
        let ids: Vec<_> = self.taken().map(|(_, id)| id).collect();
        let FirstRows { mut rows, is_cut, .. } = history::with_ids(write, &ids, Weight::PAGE_MAX).await?;
        if let Some(last) = rows.last().filter(|_| is_cut) {
            let left = self.alerts.split_off(self.alerts.partition_point(|alert| alert.change_id <= last.id));
            self.next = left.first().map(|alert| alert.change_id);
        }
        if self.is_long_mail() {
            rows.clear();
        }
        Ok(rows.into_iter().map(|change| (change.id, change)).collect())
    }

    /// Returns the bundles with their recipients, and the number of the alerts. `changes` has those that are
    /// [taken](Self::taken).
    async fn bundles(
        &self,
        write: &mut Write,
        mut changes: HashMap<i64, Change>,
        usual: &[String],
    ) -> Result<(Vec<(Channel, Bundle)>, u64), DatabaseError> {
        if let Some(next) = self.next {
            if self.is_long_mail() {
                let (bundle, count) = long_mail(write, self.hash, next).await?;
                return Ok((vec![(self.channel.clone(), bundle)], count));
            }
            // The rest of a digest follows at once.
            let hurry = "UPDATE alerts SET due_at_ms = 0 WHERE channel_hash = $1 AND change_id = $2";
            write.session.run(hurry, &[&self.hash, &next]).await?;
        }
        let alerts = self.alerts.iter().filter_map(|alert| {
            let change = alert.offer_change.clone().or_else(|| changes.remove(&alert.change_id))?;
            Some((change, &alert.events))
        });
        let alerts = alerts.map(|(change, events)| Ok(Alert { events: row::parse(events)?, change }));
        let alerts: Vec<_> = alerts.collect::<Result<_, DatabaseError>>()?;
        let bundles = if self.channel.webhook.is_some() {
            vec![(self.channel.clone(), Bundle::Webhook(alerts))]
        } else {
            let mails = told::tell(write, &self.channel, usual, &alerts, &changes).await?;
            mails.into_iter().map(|(channel, changes)| (channel, Bundle::Mail(changes))).collect()
        };
        Ok((bundles, self.alerts.len() as u64))
    }
}

/// Returns the channel of the first alert, with the rules of the others.
fn merged_channel(alerts: &[AlertRow]) -> Result<Channel, DatabaseError> {
    let Some(first) = alerts.first() else { return Ok(Channel::default()) };
    let mut channel: Channel = row::parse(&first.channel)?;
    for other in alerts.iter().map(|alert| &alert.channel).collect::<BTreeSet<_>>() {
        channel.merge(row::parse(other)?);
    }
    Ok(channel)
}

/// Counts and deletes the waiting alerts of a channel, and reads the best changes of each kind. The change `known` has
/// one of them. Such a mail stands for over [`FEW`] alerts, and is not compared with what its recipients know already.
async fn long_mail(write: &mut Write, channel_hash: &str, known: i64) -> Result<(Bundle, u64), DatabaseError> {
    let rows: Vec<ExampleRow> =
        write.session.run(EXAMPLES, &[&channel_hash, &MAIL_ALERTS_MAX, &EXAMPLES_MAX]).await?.all()?;
    let ids: Vec<_> = rows.iter().filter(|row| row.offer_change.is_none()).map(|row| row.id).collect();
    let mut first = history::with_ids(write, &ids, Weight::PAGE_MAX).await?.rows;
    first.extend(rows.iter().filter_map(|row| row.offer_change.clone()));
    let summary = ChangeSummary { counts: rows.iter().map(|row| (row.kind, row.total)).collect(), first };
    let delete = "DELETE FROM alerts WHERE channel_hash = $1 AND held_for = '' AND change_id <= $2";
    let last = rows.last().map_or(known, |row| row.last);
    Ok((Bundle::Mail(summary), write.session.run(delete, &[&channel_hash, &last]).await?.changed()))
}
