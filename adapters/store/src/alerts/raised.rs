//! The first stage of the outbox: an alert is written to the table `alerts`, in the transaction of its change.
//!
//! Later, `bundle` replaces all alerts for the same recipients by one row of `mails`, so that a burst of changes causes few
//! mails. Both steps are transactions under the fence, so no alert is lost and none is created twice.

use std::collections::{BTreeSet, HashMap, hash_map::Entry};

use sha2::{Digest as _, Sha256};
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Event, Recipients, UsualChannel, told},
    update::Raised,
};

use crate::mails::channels;
use crate::query::row;
use crate::query::value::{self, batch_row};
use crate::sites::runs;
use crate::write::Write;

/// The table holds one alert for each receiver and change. Of several, the first stays.
const INSERT: &str = "
    INSERT INTO alerts (channel, channel_hash, change_id, events, held_for, due_at_ms, rank, offer_change, record)
    SELECT value ->> 0 AS channel, value ->> 1 AS channel_hash, CAST(value ->> 2 AS BIGINT) AS change_id,
        value ->> 3 AS events, value ->> 4 AS held_for, CAST(value ->> 5 AS BIGINT) AS due_at_ms,
        CAST(value ->> 6 AS BIGINT) AS rank, value ->> 7 AS offer_change, value ->> 8 AS record
    FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT (channel_hash, change_id) DO NOTHING";

batch_row! {
    /// A row of `alerts`. `channel` has the JSON of its receiver. `held_for` names the site for which the alert is deferred,
    /// and is empty otherwise.
    pub struct NewAlert<'a> for INSERT {
        channel: String,
        channel_hash: String,
        change_id: i64,
        events: String,
        held_for: &'a str,
        due_at_ms: i64,
        rank: i64,
        offer_change: Option<String>,
        record: Option<String>,
    }
}

/// One of those who get an alert: some mail addresses, a webhook, or a destination of a notification service.
struct StoredReceiver {
    json: String,
    /// Alerts with the same hash are bundled.
    hash: String,
}

/// The primary key of `alerts`.
#[derive(PartialEq, Eq, Hash)]
struct RowKey {
    hash: String,
    change_id: i64,
}

/// Stores alerts, once for each of their receivers. Alerts about new items in a site's first run are deferred, and so are
/// those that the application lets wait.
pub(crate) async fn insert(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    if alerts.is_empty() {
        return Ok(());
    }
    let rows = rows(write, alerts).await?;
    insert_rows(write, &rows).await
}

/// Stores the [`rows`] of some alerts.
pub async fn insert_rows(write: &mut Write, rows: &[NewAlert<'_>]) -> Result<(), DatabaseError> {
    write.session.run(INSERT, &[&value::rows(rows)?]).await.map(drop)
}

/// Returns the first 12 bytes of the SHA-256, in hexadecimal.
pub fn short_hash(text: &str) -> String {
    hex::encode(Sha256::digest(text).get(..12).unwrap_or_default())
}

/// Returns a row for each alert and receiver.
pub async fn rows<'a>(write: &mut Write, alerts: &'a [Raised]) -> Result<Vec<NewAlert<'a>>, DatabaseError> {
    let in_first_run = sites_in_first_run(write, alerts).await?;
    let usual = channels::read(&mut write.session).await?;

    let mut rows: Vec<NewAlert<'_>> = Vec::new();
    // All alerts of a rule have the same receivers, so these are derived once.
    let mut known_receivers = HashMap::new();
    // The indexes in `rows` of the rows that name a limit for a number.
    let mut limit_rows: HashMap<RowKey, usize> = HashMap::new();

    for alert in most_detailed_first(alerts) {
        let receivers = match known_receivers.entry((value::json(&alert.rule.recipients)?, alert.rule.digest)) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(stored_receivers(alert, &usual)?),
        };
        let first_run = alert.new_on.as_deref().filter(|site| in_first_run.contains(site));
        let deferred_for = first_run.or(alert.waits_for.as_deref());

        for receiver in receivers {
            let key = RowKey { hash: receiver.hash.clone(), change_id: alert.change_id };
            if let Some(row) = limit_rows.get(&key).and_then(|index| rows.get_mut(*index)) {
                row.add_reasons(alert)?;
                continue;
            }
            if names_limit(alert) {
                limit_rows.insert(key, rows.len());
            }

            rows.push(NewAlert {
                channel_hash: receiver.hash.clone(),
                channel: receiver.json.clone(),
                change_id: alert.change_id,
                events: value::json(&alert.events)?,
                held_for: deferred_for.unwrap_or_default(),
                due_at_ms: value::after(write.now_ms, alert.rule.digest),
                rank: alert.rank,
                offer_change: alert.shown_change.as_ref().map(value::json).transpose()?,
                record: (!alert.record.is_empty()).then(|| value::json(&alert.record)).transpose()?,
            });
        }
    }
    Ok(rows)
}

/// Returns those sites of the alerts about new items that have their first run.
async fn sites_in_first_run<'a>(write: &mut Write, alerts: &'a [Raised]) -> Result<BTreeSet<&'a str>, DatabaseError> {
    let sites: BTreeSet<_> = alerts.iter().filter_map(|alert| alert.new_on.as_deref()).collect();
    let mut in_first_run = BTreeSet::new();
    for site in sites {
        if runs::read(&mut write.session, site).await?.is_some_and(|runs| runs.is_in_first_run()) {
            in_first_run.insert(site);
        }
    }
    Ok(in_first_run)
}

/// Orders the alerts for [`INSERT`]. If several rules report one change to one person, only the first alert is stored.
///
/// Alerts that name a limit come first, because only the rule's own row has that limit. Then come those that name a
/// compared site, for the same reason, and those that must not be left out as a repetition.
fn most_detailed_first(alerts: &[Raised]) -> Vec<&Raised> {
    let mut ordered: Vec<_> = alerts.iter().collect();
    ordered.sort_by_key(|alert| {
        let has_details = alert.rule.recipients.compared_site.is_some() || !told::may_repeat(&alert.events);
        // False sorts before true.
        (!names_limit(alert), !has_details)
    });
    ordered
}

/// Returns whether an alert is for people, and its rule has a limit for a number.
fn names_limit(alert: &Raised) -> bool {
    !alert.rule.recipients.limits.is_empty() && alert.rule.recipients.webhook.is_none()
}

/// Returns the receivers of an alert. `usual` are the channels of the Settings page.
fn stored_receivers(alert: &Raised, usual: &[UsualChannel]) -> Result<Vec<StoredReceiver>, DatabaseError> {
    let mut receivers = Vec::new();
    for receiver in alert.rule.recipients.split(usual.iter().filter(|it| it.alerts), alert.rule.digest) {
        let json = value::json(&receiver)?;
        let hash = short_hash(&value::json(&receiver.bundled_by())?);
        receivers.push(StoredReceiver { json, hash });
    }
    Ok(receivers)
}

impl NewAlert<'_> {
    /// Adds the events, limits and compared site of another rule's alert about the same change.
    ///
    /// The row of a limit is left out later if its number only wobbles. Without the other rule's events, the other alert
    /// would be lost with it.
    fn add_reasons(&mut self, other: &Raised) -> Result<(), DatabaseError> {
        let mut events: Vec<Event> = row::parse(&self.events)?;
        events.retain(|event| !other.events.contains(event));
        events.extend(&other.events);
        self.events = value::json(&events)?;

        let mut recipients: Recipients = row::parse(&self.channel)?;
        recipients.merge(other.rule.recipients.clone());
        self.channel = value::json(&recipients)?;
        Ok(())
    }
}
