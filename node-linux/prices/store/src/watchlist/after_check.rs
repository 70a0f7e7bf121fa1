//! Stores the alerts that the check of a tracked product raises at its end.

use std::collections::BTreeSet;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{alert::Event, update::Raised};
use symphony_store::{
    alerts::raised::{self, NewAlert, short_hash},
    query::{row, value},
    write::Write,
};

/// Returns and locks the alert that waits for the receiver `$1` and the change `$2`, if there is one.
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

/// Works like [`raised::insert`] for the alerts of a product's check, which come the oldest first.
///
/// Another alert may still wait for the same change and receiver: a rule raises `price_fell` with the change, and `target`
/// only at the end of the check. The table holds one alert for each hash and change, so the two must be reconciled:
///
/// - A person gets one line about an item, so two alerts about the same item are merged.
/// - A webhook gets both alerts, as it does if the first has been sent already. A person gets both if they are about two
///   variants. The second alert then waits under another hash: the hash of the receiver's hash.
pub(crate) async fn insert(write: &mut Write, alerts: &[Raised]) -> Result<(), DatabaseError> {
    // When an alert moves to the other hash, the earlier alerts of the check move along, so that they keep their order.
    // That is why the loop runs backwards.
    let mut moved_hashes = BTreeSet::new();
    for alert in alerts.iter().rev() {
        for mut new in raised::rows(write, std::slice::from_ref(alert)).await? {
            let waiting = write.session.run(WAITING, &[&new.channel_hash, &new.change_id]).await?;
            if let Some(WaitingAlert { item_id, events }) = waiting.all()?.pop() {
                let is_same_item = alert.shown_change.as_ref().is_none_or(|change| change.item_id == item_id);
                let is_for_people = alert.rule.recipients.webhook.is_none();
                if is_same_item && is_for_people {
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

/// Merges a `new` alert into the alert that waits with `events`. The events of both are kept: a reached target is news even
/// if the fall is not.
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
