//! Stores the alerts that the check of a tracked product raises at its end.

use std::collections::BTreeSet;

use serde::Deserialize;
use symphony_model::{alert::Event, update::Raised};
use symphony_protocols::sql::DatabaseError;

use crate::alerts::raised::{self, NewAlert, short_hash};
use crate::query::{row, value};
use crate::write::Write;

const WAITING: &str = "
    SELECT COALESCE((SELECT item_id FROM changes WHERE id = alerts.change_id), '') AS item_id, events FROM alerts
    WHERE channel_hash = $1 AND change_id = $2 FOR UPDATE";

const MERGE: &str = "
    UPDATE alerts SET offer_change = NULLIF($3, ''), rank = $4, events = $5 WHERE channel_hash = $1 AND change_id = $2";

#[derive(Deserialize)]
struct WaitingAlert {
    item_id: String,
    events: String,
}

/// Works like [`raised::insert`] for the alerts of a product's check. Another alert may still wait for the same change and receiver:
/// a rule raises `price_fell` with the change, and `target` only at the end of the check.
///
/// A person gets one line about an item. A webhook gets both alerts, as it does if the first has left already. The table holds
/// one alert for each hash and change, so the second alert waits under another hash.
pub(crate) async fn insert(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    // The earlier alerts of the check move along, so that they keep their order.
    let mut moved_hashes = BTreeSet::new();
    for alert in alerts.iter().rev() {
        for mut new in raised::rows(write, std::slice::from_ref(alert)).await? {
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
            raised::insert_rows(write, &[new]).await?;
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
