//! The first stage of the outbox. An alert is written with its change, and later moves into a row of `mails`.
//!
//! Both steps are transactions under the fence, so no alert is lost and none is created twice. The second step bundles
//! the alerts of a channel, so that a burst of changes causes few mails.

use std::collections::{BTreeSet, HashMap, hash_map::Entry};

use sha2::{Digest as _, Sha256};
use symphony_model::{
    alert::{Channel, Event, told},
    update::Raised,
};
use symphony_protocols::sql::DatabaseError;

use crate::mails::channels;
use crate::query::row;
use crate::query::value::{self, batch_row};
use crate::sites::runs;
use crate::write::Write;

const INSERT: &str = "
    INSERT INTO alerts (channel, channel_hash, change_id, events, held_for, due_at_ms, rank, offer_change)
    SELECT value ->> 0 AS channel, value ->> 1 AS channel_hash, CAST(value ->> 2 AS BIGINT) AS change_id,
        value ->> 3 AS events, value ->> 4 AS held_for, CAST(value ->> 5 AS BIGINT) AS due_at_ms,
        CAST(value ->> 6 AS BIGINT) AS rank, value ->> 7 AS offer_change
    FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT (channel_hash, change_id) DO NOTHING";

batch_row! {
    pub(super) struct NewAlert<'a> for INSERT {
        channel: String,
        channel_hash: String,
        change_id: i64,
        events: String,
        held_for: &'a str,
        due_at_ms: i64,
        rank: i64,
        offer_change: Option<String>,
    }
}

/// Stores alerts, once for each of their receivers. Some are held: those of tracked products, and those about new
/// items in a first run.
pub(crate) async fn insert(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    if alerts.is_empty() {
        return Ok(());
    }
    let rows = rows(write, alerts).await?;
    insert_rows(write, &rows).await
}

pub(super) async fn insert_rows(write: &mut Write, rows: &[NewAlert<'_>]) -> Result<(), DatabaseError> {
    write.session.run(INSERT, &[&value::rows(rows)?]).await.map(drop)
}

pub(super) fn short_hash(text: &str) -> String {
    hex::encode(Sha256::digest(text).get(..12).unwrap_or_default())
}

/// Returns a row for each alert and receiver.
pub(super) async fn rows<'a>(write: &mut Write, alerts: &'a [Raised]) -> Result<Vec<NewAlert<'a>>, DatabaseError> {
    let sites: BTreeSet<_> = alerts.iter().filter_map(|alert| alert.new_on.as_deref()).collect();
    let mut in_first_run = BTreeSet::new();
    for site in sites {
        if runs::read(&mut write.session, site).await?.is_some_and(|runs| runs.has_first_run()) {
            in_first_run.insert(site);
        }
    }

    let usual = channels::read(&mut write.session).await?;
    let mut rows: Vec<NewAlert<'_>> = Vec::new();
    let mut receivers = HashMap::new();
    // The places of the rows that name a limit, by their hashes and changes.
    let mut limit_rows: HashMap<(String, i64), usize> = HashMap::new();
    // Of the alerts about one change, a person gets the first. Only that of their own rule can name a rival or a limit, and
    // one about another field must not be taken for a repeated price.
    let names_limit = |alert: &Raised| !alert.channel.limits.is_empty() && alert.channel.webhook.is_none();
    let mut ordered: Vec<_> = alerts.iter().collect();
    ordered.sort_by_key(|alert| {
        let has_details = alert.channel.rival.is_some() || !told::may_repeat(&alert.events);
        (!names_limit(alert), !has_details)
    });
    for alert in ordered {
        let receivers = match receivers.entry((value::json(&alert.channel)?, alert.digest)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => {
                let split = alert.channel.split(usual.iter().filter(|it| it.alerts), alert.digest);
                let with_hash =
                    |channel: &Channel| Ok((value::json(channel)?, short_hash(&value::json(&channel.bundled_by())?)));
                place.insert(split.iter().map(with_hash).collect::<Result<Vec<_>, DatabaseError>>()?)
            }
        };
        let first_run = alert.new_on.as_deref().filter(|site| in_first_run.contains(site));
        for (channel, hash) in receivers {
            let key = (hash.clone(), alert.change_id);
            if let Some(row) = limit_rows.get(&key).and_then(|place| rows.get_mut(*place)) {
                row.add_reasons(alert)?;
                continue;
            }
            if names_limit(alert) {
                limit_rows.insert(key, rows.len());
            }

            rows.push(NewAlert {
                channel_hash: hash.clone(),
                channel: channel.clone(),
                change_id: alert.change_id,
                events: value::json(&alert.events)?,
                held_for: first_run.or(alert.offer.product.as_deref()).unwrap_or_default(),
                due_at_ms: value::after(write.now_ms, alert.digest),
                rank: alert.rank,
                offer_change: alert.offer.change.as_ref().map(value::json).transpose()?,
            });
        }
    }
    Ok(rows)
}

impl NewAlert<'_> {
    /// Adds the events, limits and rival of another rule's alert about the same change. Otherwise that alert would be left
    /// out together with a number that only wobbles.
    fn add_reasons(&mut self, other: &Raised) -> Result<(), DatabaseError> {
        let mut events: Vec<Event> = row::parse(&self.events)?;
        events.retain(|event| !other.events.contains(event));
        events.extend(&other.events);
        self.events = value::json(&events)?;

        let mut channel: Channel = row::parse(&self.channel)?;
        channel.merge(other.channel.clone());
        self.channel = value::json(&channel)?;
        Ok(())
    }
}
