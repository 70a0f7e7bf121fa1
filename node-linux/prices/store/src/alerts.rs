//! Removes the events about price and stock that stored facts rule out: the chosen variant, and the earlier prices.

use std::collections::BTreeSet;

use symphony_model::{
    change::Change,
    update::{Observer as _, Raised},
};
use symphony_prices_model::alerts::{PriceObserver, change_of, is_about_one_variant, may_repeat};
use symphony_store::{DatabaseError, changes::history, write::Write};

use crate::watchlist::tracked;

/// Removes the events about variants that their tracked products do not follow.
pub(crate) async fn drop_other_variants(
    write: &mut Write,
    alerts: &mut Vec<Raised>,
    changes: &[Change],
) -> Result<(), DatabaseError> {
    let of_variants = alerts.iter().filter(|alert| is_about_one_variant(alert));
    let names: BTreeSet<_> = of_variants.filter_map(|alert| Some(&change_of(alert, changes)?.site)).collect();
    for name in names {
        if let Some(product) = tracked::read(&mut write.session, name).await? {
            product.drop_other_variants(name, alerts, changes);
        }
    }
    Ok(())
}

/// Removes the events `target` and `any_fall` that the history of their item rules out.
pub(crate) async fn drop_repeats(
    write: &mut Write,
    alerts: &mut Vec<Raised>,
    changes: &[Change],
) -> Result<(), DatabaseError> {
    for alert in &mut *alerts {
        if !may_repeat(&alert.events) {
            continue;
        }

        // A first price cannot repeat anything.
        let Some(change) = change_of(alert, changes).filter(|change| change.values.old_price.is_some()) else {
            continue;
        };

        let earlier = history::before(&mut write.session, change).await?;
        PriceObserver::default().drop_repeats(&mut alert.events, &alert.rule, change, &mut earlier.iter());
    }
    alerts.retain(|alert| !alert.events.is_empty());
    Ok(())
}
