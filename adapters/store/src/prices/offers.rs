//! What the alerts about offers need from the database: the chosen variant, the earlier prices, and the news about a target.

use std::collections::BTreeSet;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{new_low, told},
    change::Change,
    update::Raised,
};

use crate::alerts::raised::short_hash;
use crate::changes::history;
use crate::prices::watchlist::tracked;
use crate::query::value;
use crate::write::Write;

const ITEMS: &str = "
    SELECT id, url, title FROM items WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const FORGET_SUBJECTS: &str = "
    DELETE FROM told_news WHERE subject = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Removes the events about price and stock that stored facts rule out, and the alerts that have no event left. The
/// `changes` must be stored already.
pub(crate) async fn drop_false_events(
    write: &mut Write,
    alerts: &mut Vec<Raised>,
    changes: &[Change],
) -> Result<(), DatabaseError> {
    Box::pin(drop_other_variants(write, alerts, changes)).await?;
    drop_repeats(write, alerts, changes).await
}

/// Forgets the news about some items, so that reaching a changed target is no repeat.
pub(crate) async fn forget_news(write: &mut Write, item_ids: &[&str]) -> Result<(), DatabaseError> {
    #[derive(Deserialize)]
    struct ItemRow {
        id: String,
        url: String,
        title: String,
    }
    let items: Vec<ItemRow> = write.session.run(ITEMS, &[&value::keys(item_ids.iter())?]).await?.all()?;
    let subjects = value::keys(items.iter().map(|item| short_hash(&told::subject(&item.id, &item.url, &item.title))))?;
    write.session.run(FORGET_SUBJECTS, &[&subjects]).await.map(drop)
}

/// Removes the events about variants that their tracked products do not follow.
async fn drop_other_variants(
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

/// Removes the events `target` and `any_fall` that the history of their item rules out.
async fn drop_repeats(write: &mut Write, alerts: &mut Vec<Raised>, changes: &[Change]) -> Result<(), DatabaseError> {
    for alert in &mut *alerts {
        if !new_low::may_repeat(&alert.events) {
            continue;
        }
        let index = changes.partition_point(|change| change.id < alert.change_id);
        // A first price cannot repeat anything.
        let Some(change) = changes.get(index).filter(|change| change.values.old_price.is_some()) else { continue };

        let earlier = history::before(&mut write.session, change).await?;
        new_low::drop_repeats(&mut alert.events, alert.offer.target.as_ref(), change, earlier.iter());
    }
    alerts.retain(|alert| !alert.events.is_empty());
    Ok(())
}
