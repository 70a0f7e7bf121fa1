//! The first stage of the outbox. An alert is written with its change, and later moves into a row of `mails`.
//!
//! Both steps are transactions under the fence, so no alert is lost and none is created twice. The second step bundles
//! the alerts of a channel, so that a burst of changes causes few mails.

use std::collections::{BTreeSet, HashMap, hash_map::Entry};

use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use symphony_model::{
    alert::{Channel, Event, new_low, told},
    change::{Change, ChangeQuery},
    item::weight::Weight,
    update::Raised,
};
use symphony_protocols::sql::DatabaseError;

use crate::changes::history::{self, First};
use crate::mails::channels;
use crate::query::row;
use crate::query::value::{self, batch_row};
use crate::sites::{runs, tracked};
use crate::write::Write;

/// Earlier changes of an item that are read to tell a new low or a repeat.
const HISTORY_MAX: u32 = 200;

const INSERT: &str = "
    INSERT INTO alerts (channel, channel_hash, change_id, events, held_for, due_at_ms, rank, offer_change)
    SELECT value ->> 0 AS channel, value ->> 1 AS channel_hash, CAST(value ->> 2 AS BIGINT) AS change_id,
        value ->> 3 AS events, value ->> 4 AS held_for, CAST(value ->> 5 AS BIGINT) AS due_at_ms,
        CAST(value ->> 6 AS BIGINT) AS rank, value ->> 7 AS offer_change
    FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT (channel_hash, change_id) DO NOTHING";

const WAITING: &str = "
    SELECT COALESCE((SELECT item_id FROM changes WHERE id = alerts.change_id), '') AS item_id, events FROM alerts
    WHERE channel_hash = $1 AND change_id = $2 FOR UPDATE";

const MERGE: &str = "
    UPDATE alerts SET offer_change = NULLIF($3, ''), rank = $4, events = $5 WHERE channel_hash = $1 AND change_id = $2";

batch_row! {
    struct NewAlert<'a> for INSERT {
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

#[derive(Deserialize)]
struct WaitingAlert {
    item_id: String,
    events: String,
}

/// Removes the events about variants that their tracked products do not follow.
pub(crate) async fn drop_other_variants(
    write: &mut Write,
    alerts: &mut Vec<Raised>,
    changes: &[Change],
) -> Result<(), DatabaseError> {
    let names: BTreeSet<String> = alerts.iter().filter_map(|alert| alert.offer.variant_of.clone()).collect();
    for name in names {
        if let Some(product) = tracked::read(&mut write.session, &name).await? {
            product.drop_other_variants(&name, alerts, changes);
        }
    }
    Ok(())
}

/// Removes the events `target` and `any_fall` that the history of their item rules out. Their `changes` must be stored.
pub(crate) async fn drop_repeats(
    write: &mut Write,
    alerts: &mut Vec<Raised>,
    changes: &[Change],
) -> Result<(), DatabaseError> {
    for alert in &mut *alerts {
        if !new_low::may_repeat(&alert.events) {
            continue;
        }
        let place = changes.partition_point(|change| change.id < alert.change_id);
        let Some(change) = changes.get(place).filter(|change| change.values.old_price.is_some()) else { continue };

        let earlier = earlier_changes(write, change).await?;
        new_low::drop_repeats(&mut alert.events, alert.offer.target.as_ref(), change, earlier.iter());
    }
    alerts.retain(|alert| !alert.events.is_empty());
    Ok(())
}

/// Returns the changes of an item before this one, the latest first.
pub(super) async fn earlier_changes(write: &mut Write, change: &Change) -> Result<Vec<Change>, DatabaseError> {
    let query = ChangeQuery { item: Some(change.item_id.clone()), ..ChangeQuery::default() };
    let last_id = change.id - 1;
    let earlier =
        history::between(&mut write.session, &query, 0, last_id, First::Latest, HISTORY_MAX, Weight::PAGE_MAX);
    Ok(earlier.await?.rows)
}

/// Stores alerts, once for each of their receivers. Some are held: those of tracked products, and those about new
/// items in a first run.
pub(crate) async fn insert(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    if alerts.is_empty() {
        return Ok(());
    }
    let rows = rows(write, alerts).await?;
    write.session.run(INSERT, &[&value::rows(&rows)?]).await.map(drop)
}

/// Works like [`insert`] for the alerts of a product's check. Another alert may still wait for the same change and receiver:
/// a rule raises `price_fell` with the change, and `target` only at the end of the check.
///
/// A person gets one line about an item. A webhook gets both alerts, as it does if the first has left already. The table holds
/// one alert for each hash and change, so the second alert waits under another hash.
pub(crate) async fn insert_after_check(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    // The earlier alerts of the check move along, so that they keep their order.
    let mut moved_hashes = BTreeSet::new();
    for alert in alerts.iter().rev() {
        for mut new in rows(write, std::slice::from_ref(alert)).await? {
            let waiting = write.session.run(WAITING, &[&new.channel_hash, &new.change_id]).await?;
            if let Some(WaitingAlert { item_id, events }) = waiting.all()?.pop() {
                let is_same_item = alert.offer.change.as_ref().is_none_or(|change| change.item_id == item_id);
                if is_same_item && alert.channel.webhook.is_none() {
                    merge(write, &new, row::parse(&events)?, &alert.events).await?;
                    continue;
                }
                moved_hashes.insert(new.channel_hash.clone());
            }

            if moved_hashes.contains(&new.channel_hash) {
                new.channel_hash = short_hash(&new.channel_hash);
            }
            write.session.run(INSERT, &[&value::rows(&[new])?]).await?;
        }
    }
    Ok(())
}

/// Makes one alert of a `new` one and one that waits with `events`. All events count: a reached target is news even if
/// the fall is not.
async fn merge(
    write: &mut Write,
    new: &NewAlert<'_>,
    mut events: Vec<Event>,
    new_events: &[Event],
) -> Result<(), DatabaseError> {
    events.retain(|event| !new_events.contains(event));
    events.extend(new_events);

    let events = value::json(&events)?;
    let offer_change = new.offer_change.as_deref();
    write.session.run(MERGE, &[&new.channel_hash, &new.change_id, &offer_change, &new.rank, &events]).await.map(drop)
}

pub(super) fn short_hash(text: &str) -> String {
    hex::encode(Sha256::digest(text).get(..12).unwrap_or_default())
}

/// Returns a row for each alert and receiver.
async fn rows<'a>(write: &mut Write, alerts: &'a [Raised]) -> Result<Vec<NewAlert<'a>>, DatabaseError> {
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
