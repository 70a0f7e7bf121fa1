//! The prices that an item has had.

use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery},
    item::Money,
    listing::ListedItem,
    records::Page,
    watchlist::{PriceStep, StepKind},
};
use symphony_store::{DatabaseError, Store};

/// Changes that are read at once.
const PAGE_LEN: Option<u32> = Some(200);

/// Returns the whole history of an item's price, the oldest step first.
pub(crate) async fn history(database: &Store, row: &ListedItem) -> Result<Vec<PriceStep>, DatabaseError> {
    let item = &row.stored.item;
    let mut query = ChangeQuery { item: Some(item.id.clone()), limit: PAGE_LEN, ..ChangeQuery::default() };
    // Retention may have deleted all changes, and a leader of an earlier release records none.
    let mut steps = Vec::new();
    if let Some(at_ms) = row.gone_at_ms {
        prepend(&mut steps, PriceStep { at_ms, price: None, kind: StepKind::Gone, is_doubted: false });
    }
    let present = PriceStep {
        at_ms: item.scraped_at_ms,
        price: item.price().map(|(_, price)| price),
        kind: StepKind::Offered,
        is_doubted: false,
    };
    let mut present = Some(present);
    let mut before_all = None;
    loop {
        let Page { rows, next } = database.latest_changes(&query).await?;
        for Change { kind, at_ms, values, .. } in rows {
            let is_gone = kind == ChangeKind::Gone;
            // The present state is a step of its own only if no change has recorded it.
            if let Some(present) = present.take_if(|present| present.at_ms > at_ms) {
                prepend(&mut steps, present);
            }
            present = present.filter(|_| is_gone);
            prepend(
                &mut steps,
                PriceStep {
                    at_ms,
                    price: values.price.filter(|_| !is_gone),
                    kind: if is_gone { StepKind::Gone } else { StepKind::Offered },
                    is_doubted: false,
                },
            );
            // An item that is back was gone since an unknown time, so its old price has no end.
            let old = values.old_at_ms.zip(values.old_price).filter(|_| kind != ChangeKind::Back);
            before_all = old.map(|(at_ms, price)| PriceStep {
                at_ms,
                price: Some(price),
                kind: StepKind::Offered,
                is_doubted: false,
            });
        }
        query.cursor = next;
        if query.cursor.is_none() {
            break;
        }
    }
    present.into_iter().chain(before_all).for_each(|step| prepend(&mut steps, step));
    steps.reverse();
    Ok(steps)
}

/// Returns the latest price of a history.
pub(crate) fn latest(steps: &[PriceStep]) -> Option<&Money> {
    steps.iter().rev().find_map(|step| step.price.as_ref())
}

/// Adds an earlier step to a list that has the latest first. It replaces the step after it if that is no change.
fn prepend(steps: &mut Vec<PriceStep>, mut step: PriceStep) {
    if let Some(later) = steps.last() {
        // The clocks of two scrapers differ.
        step.at_ms = step.at_ms.min(later.at_ms);
        let is_same = match (&step.price, &later.price) {
            (Some(price), Some(later)) => price.is_same(later),
            (price, other) => price == other && step.kind == later.kind,
        };
        if is_same {
            steps.pop();
        }
    }
    steps.push(step);
}
