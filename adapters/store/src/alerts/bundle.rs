//! Combines the alerts that wait for the same recipients into one row of the outbox. There are three kinds of bundle:
//!
//! | bundle | alerts | compared with what the recipients know |
//! |---|---|---|
//! | request to a webhook | the oldest 100, in their order | no |
//! | mail or message | all, if they are at most 100, or 1,000 with limits for numbers | yes, in [`told`] |
//! | long mail or message | up to 250,000 are counted, and the best are listed | no |
//!
//! The column `channel` has the recipients of an alert, and `channel_hash` the hash by which alerts are bundled.

use std::collections::{BTreeSet, HashMap};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Alert, Envelope, Recipients, record::ShortFields},
    change::{Change, ChangeKind, ChangeSummary},
    item::weight::Weight,
    records::{MailText, Token},
};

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

/// Most bundles in one transaction. A long transaction would delay a new leader.
const STEP_BUNDLES_MAX: usize = 50;
/// A transaction takes no further bundle once it has this many alerts, for the same reason.
const STEP_ALERTS_MAX: u64 = 1_000;

/// Most alerts of a bundle that are read one by one. One statement reads them for all bundles of a transaction.
const READ_ALERTS_MAX: usize = Bundle::WEBHOOK_ALERTS_MAX as usize;

/// Most alerts that are read one by one for a mail about limits for numbers.
///
/// All sensors of a table may wobble around their limits with each upload. A long mail is not compared with what the
/// recipients know, so it would report them each time.
const LIMIT_ALERTS_MAX: usize = 1_000;

/// Returns the hashes that have an alert that is due and not deferred. The inner query lets the clock be read once, so that
/// the index is used.
const DUE_HASHES: &str = "
    SELECT DISTINCT channel_hash FROM alerts
    WHERE held_for = '' AND due_at_ms <= (SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT))
    LIMIT 2000";

const DELETE: &str = "
    DELETE FROM alerts WHERE (channel_hash, change_id) IN (
        SELECT value ->> 0, CAST(value ->> 1 AS BIGINT) FROM jsonb_array_elements($1::jsonb))";

/// Makes the alert for the hash `$1` and the change `$2` due now.
const HURRY: &str = "UPDATE alerts SET due_at_ms = 0 WHERE channel_hash = $1 AND change_id = $2";

/// Deletes the alerts of a long mail: those for the hash `$1`, up to the change `$2`.
const DELETE_UP_TO: &str = "DELETE FROM alerts WHERE channel_hash = $1 AND held_for = '' AND change_id <= $2";

/// Counts the changes of the first `$2` alerts for the hash `$1` by their kinds, and returns the best `$3` of each kind.
const EXAMPLES: &str = "
    SELECT id, kind, offer_change, total, last,
        (SELECT record FROM alerts WHERE channel_hash = $1 AND change_id = ranked.id) AS record
    FROM (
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
    /// The JSON of the recipients.
    channel: String,
    change_id: i64,
    events: String,
    /// A change that the application reports in place of the item's change.
    offer_change: Option<Change>,
    record: Option<ShortFields>,
}

#[derive(Deserialize)]
struct ExampleRow {
    id: i64,
    kind: ChangeKind,
    offer_change: Option<Change>,
    record: Option<ShortFields>,
    /// Number of the changes of this kind.
    total: u64,
    /// The highest id among all counted changes.
    last: i64,
}

/// The alerts that become one row of the outbox.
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
    /// Returns the hashes of the recipients for whom an alert is due.
    pub async fn due_recipients(&self) -> Result<Vec<String>, DatabaseError> {
        self.read(DUE_HASHES, &[]).await?.column()
    }

    /// Works like [`Store::bundle_alerts_for`] while the usual recipients are not known.
    pub async fn bundle_alerts(
        &self,
        token: &Token,
        hashes: &[String],
        word: impl Fn(&Recipients, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Recipients, u64)>>, DatabaseError> {
        self.bundle_alerts_for(token, hashes, &[], word).await
    }

    /// Replaces the waiting alerts by rows of `mails`, for as many of the first `hashes` as fit into one transaction. Call
    /// it again for the remaining hashes.
    ///
    /// `word` writes the text of a row. People get only what they have not been told; `usual` has the addresses of the usual
    /// recipients. Returns an entry for each hash that is done: the recipients and the number of their alerts, or none if no
    /// alert has waited.
    pub async fn bundle_alerts_for(
        &self,
        token: &Token,
        hashes: &[String],
        usual: &[String],
        word: impl Fn(&Recipients, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Recipients, u64)>>, DatabaseError> {
        heavy::with_heavy_permit(|| Box::pin(self.bundle_step(token, hashes, usual, &word))).await
    }

    async fn bundle_step(
        &self,
        token: &Token,
        hashes: &[String],
        usual: &[String],
        word: impl Fn(&Recipients, Bundle) -> (MailText, Envelope),
    ) -> Result<Vec<Option<(Recipients, u64)>>, DatabaseError> {
        let mut write = self.write(token).await?;
        let groups = WaitingAlerts::read(&mut write, hashes).await?;

        let mut done = Vec::new();
        let mut taken = Vec::new();
        let mut alert_count = 0;
        for waiting in groups {
            let Some(mut waiting) = waiting else {
                done.push(None);
                continue;
            };
            let changes = waiting.fitting_changes(&mut write).await?;
            let Bundled { bundles, count } = waiting.bundle(&mut write, changes, usual).await?;
            taken.extend(waiting.taken());

            for (index, AddressedBundle { recipients, bundle }) in bundles.into_iter().enumerate() {
                let key = if index == 0 { waiting.key.clone() } else { format!("{}-{index}", waiting.key) };
                let about = match &bundle {
                    Bundle::Mail(changes) => outbox::about_changes(changes.first.iter()),
                    Bundle::Webhook(alerts) => outbox::about_changes(alerts.iter().map(|alert| &alert.change)),
                };
                let (text, envelope) = word(&recipients, bundle);
                outbox::insert_about(&mut write, &text.with_key(key), &envelope, &about).await?;
            }

            done.push(Some((waiting.recipients, count)));
            alert_count += count;
            if alert_count >= STEP_ALERTS_MAX {
                break;
            }
        }
        write.finish(DELETE, &[&value::rows(&taken)?]).await.map(|_| done)
    }
}

/// What the alerts for one hash have become.
struct Bundled {
    /// Usually one. Several if the recipients know different changes, and none if they all know all.
    bundles: Vec<AddressedBundle>,
    /// Number of the alerts, including those that are left out.
    count: u64,
}

struct AddressedBundle {
    recipients: Recipients,
    bundle: Bundle,
}

/// The oldest waiting alerts for one hash.
struct WaitingAlerts<'a> {
    hash: &'a str,
    recipients: Recipients,
    /// The key of their mail in the outbox.
    key: String,
    /// Up to [`READ_ALERTS_MAX`] or [`LIMIT_ALERTS_MAX`], and fewer if their changes are large. They are in the order of their
    /// changes.
    alerts: Vec<AlertRow>,
    /// The change of the alert after these, if more alerts wait.
    next_change_id: Option<i64>,
}

impl<'a> WaitingAlerts<'a> {
    /// Reads and locks the alerts for as many of the first hashes as one transaction may bundle. A hash without alerts gives
    /// none.
    async fn read(write: &mut Write, hashes: &'a [String]) -> Result<Vec<Option<Self>>, DatabaseError> {
        let hashes = hashes.iter().take(STEP_BUNDLES_MAX);
        let select = write.session.dialect.waiting_alerts;

        // The row after the limit shows that more alerts wait.
        let rows = write.session.run(select, &[&value::keys(hashes.clone())?, &(READ_ALERTS_MAX + 1)]).await?;
        let mut by_hash: HashMap<String, Vec<_>> = HashMap::new();
        for alert in rows.all::<AlertRow>()? {
            by_hash.entry(alert.channel_hash.clone()).or_default().push(alert);
        }

        let mut groups = Vec::new();
        let mut alert_count = 0;
        for hash in hashes {
            let mut alerts = by_hash.remove(hash).unwrap_or_default();
            let Some(AlertRow { change_id: first_id, .. }) = alerts.first() else {
                groups.push(None);
                continue;
            };
            // The time keeps the key unique after the database was restored or replaced.
            let key = format!("alert-{hash}-{first_id}-{}", write.now_ms);

            let mut recipients = merged_recipients(&alerts)?;
            let mut len_max = READ_ALERTS_MAX;
            let is_mail_about_limits = recipients.webhook.is_none() && !recipients.limits.is_empty();
            if alerts.len() > len_max && is_mail_about_limits {
                len_max = LIMIT_ALERTS_MAX;
                let only_this = value::keys([hash].into_iter())?;
                alerts = write.session.run(select, &[&only_this, &(len_max + 1)]).await?.all()?;
                recipients = merged_recipients(&alerts)?;
            }

            let next_change_id = alerts.get(len_max).map(|alert| alert.change_id);
            alerts.truncate(len_max);
            alert_count += alerts.len() as u64;
            groups.push(Some(Self { hash, recipients, key, alerts, next_change_id }));
            if alert_count >= STEP_ALERTS_MAX {
                break;
            }
        }
        Ok(groups)
    }

    /// Returns whether more alerts wait for people than were read. A webhook gets a further request instead.
    fn is_long_mail(&self) -> bool {
        self.next_change_id.is_some() && self.recipients.webhook.is_none()
    }

    /// Returns hash and change of each alert of the bundle, for [`DELETE`]. A [long mail](long_mail) deletes its alerts itself.
    fn taken(&self) -> impl Iterator<Item = (&'a str, i64)> {
        self.alerts.iter().filter(|_| !self.is_long_mail()).map(|alert| (self.hash, alert.change_id))
    }

    /// Returns the changes of the alerts that are [taken](Self::taken), by their ids.
    ///
    /// If the changes are too large for memory, the later alerts count as not read. That makes a mail a long one.
    async fn fitting_changes(&mut self, write: &mut Write) -> Result<HashMap<i64, Change>, DatabaseError> {
        let ids: Vec<_> = self.taken().map(|(_, id)| id).collect();
        let FirstRows { mut rows, is_cut, .. } = history::with_ids(write, &ids, Weight::PAGE_MAX).await?;

        if let Some(last) = rows.last().filter(|_| is_cut) {
            let fitting_len = self.alerts.partition_point(|alert| alert.change_id <= last.id);
            self.next_change_id = self.alerts.get(fitting_len).map(|alert| alert.change_id);
            self.alerts.truncate(fitting_len);
        }
        if self.is_long_mail() {
            // A long mail reads its own examples.
            rows.clear();
        }
        Ok(rows.into_iter().map(|change| (change.id, change)).collect())
    }

    /// Turns the alerts into bundles. `changes` are the [fitting changes](Self::fitting_changes).
    async fn bundle(
        &self,
        write: &mut Write,
        mut changes: HashMap<i64, Change>,
        usual: &[String],
    ) -> Result<Bundled, DatabaseError> {
        if let Some(next_change_id) = self.next_change_id {
            if self.is_long_mail() {
                return long_mail(write, self.hash, &self.recipients, next_change_id).await;
            }
            // A webhook gets the rest of its digest at once, although those alerts may not be due yet.
            write.session.run(HURRY, &[&self.hash, &next_change_id]).await?;
        }

        let mut alerts = Vec::new();
        for waiting in &self.alerts {
            // If an alert has a change of its own, the item's change stays in `changes`, as its cause.
            let change = waiting.offer_change.clone().or_else(|| changes.remove(&waiting.change_id));
            if let Some(change) = change {
                alerts.push(Alert { events: row::parse(&waiting.events)?, change });
            }
        }

        let mut bundles = Vec::new();
        if self.recipients.webhook.is_some() {
            bundles.push(AddressedBundle { recipients: self.recipients.clone(), bundle: Bundle::Webhook(alerts) });
        } else {
            for mail in told::tell(write, &self.recipients, usual, &alerts, &changes).await? {
                let records = self.alerts.iter().filter_map(|row| Some((row.change_id, row.record.clone()?))).collect();
                let bundle = Bundle::Mail(ChangeSummary { records, ..mail.changes });
                bundles.push(AddressedBundle { recipients: mail.recipients, bundle });
            }
        }
        Ok(Bundled { bundles, count: self.alerts.len() as u64 })
    }
}

/// Returns the recipients of the first alert, with the rules of all alerts.
fn merged_recipients(alerts: &[AlertRow]) -> Result<Recipients, DatabaseError> {
    let Some(first) = alerts.first() else { return Ok(Recipients::default()) };
    let mut recipients: Recipients = row::parse(&first.channel)?;
    for other in alerts.iter().map(|alert| &alert.channel).collect::<BTreeSet<_>>() {
        recipients.merge(row::parse(other)?);
    }
    Ok(recipients)
}

/// Counts and deletes the waiting alerts for a hash, and reads the best changes of each kind as examples.
///
/// `known_change_id` is the change of one of these alerts. If none of their changes is stored any more, the alerts up to
/// that one are deleted.
async fn long_mail(
    write: &mut Write,
    hash: &str,
    recipients: &Recipients,
    known_change_id: i64,
) -> Result<Bundled, DatabaseError> {
    let rows: Vec<ExampleRow> = write.session.run(EXAMPLES, &[&hash, &MAIL_ALERTS_MAX, &EXAMPLES_MAX]).await?.all()?;

    let ids: Vec<_> = rows.iter().filter(|row| row.offer_change.is_none()).map(|row| row.id).collect();
    let mut examples = history::with_ids(write, &ids, Weight::PAGE_MAX).await?.rows;
    examples.extend(rows.iter().filter_map(|row| row.offer_change.clone()));
    let counts = rows.iter().map(|row| (row.kind, row.total)).collect();
    let records = rows.iter().filter_map(|row| Some((row.id, row.record.clone()?))).collect();
    let bundle = Bundle::Mail(ChangeSummary { counts, first: examples, records });

    let last_id = rows.last().map_or(known_change_id, |row| row.last);
    let count = write.session.run(DELETE_UP_TO, &[&hash, &last_id]).await?.changed();
    Ok(Bundled { bundles: vec![AddressedBundle { recipients: recipients.clone(), bundle }], count })
}
