//! The prices that an item has had.
//!
//! A history is a list of *steps*: from its time on, the item had a price, had none, or was gone. The steps are derived from
//! the item's changes, from the latest to the first. One change from €10 to €8 gives two steps: €10 from the time of the old
//! values, and €8 from the time of the change.

use symphony_model::{
    change::step::{AmountStep, StepKind},
    change::{Change, ChangeKind, ChangeQuery},
    item::Money,
    listing::ListedItem,
};
use symphony_store::{DatabaseError, Store};

/// A price or another number before and after a change.
pub(super) struct Move<T> {
    kind: ChangeKind,
    at_ms: i64,
    old_at_ms: Option<i64>,
    pub(super) old: Option<T>,
    pub(super) new: Option<T>,
}

impl<T> Move<T> {
    pub(super) fn new(change: &Change, old: Option<T>, new: Option<T>) -> Self {
        Self { kind: change.kind, at_ms: change.at_ms, old_at_ms: change.values.old_at_ms, old, new }
    }

    /// Returns whether this move and an `earlier` one both leave the same value as it is.
    pub(super) fn continues(&self, earlier: &Self) -> bool
    where
        T: PartialEq,
    {
        let are_changes = self.kind == ChangeKind::Changed && earlier.kind == ChangeKind::Changed;
        are_changes
            && earlier.at_ms <= self.at_ms
            && [&self.old, &earlier.new, &earlier.old].iter().all(|it| **it == self.new)
    }
}

/// Returns the whole history of an item's price, the oldest step first.
pub async fn history(database: &Store, row: &ListedItem) -> Result<Vec<AmountStep>, DatabaseError> {
    let item = &row.stored.item;
    let mut scan = database.scan_changes(ChangeQuery { item: Some(item.id.clone()), ..ChangeQuery::default() })?;
    let mut moves = Vec::new();
    while let Some(batch) = scan.next().await? {
        for change in batch {
            let change = change.parse_excerpt(|_, _| false)?;
            moves.push(Move::new(&change, change.values.old_price.clone(), change.values.price.clone()));
        }
    }
    Ok(steps(row, item.price().map(|(_, price)| price), &moves, Money::clone))
}

/// Returns the history that leads to the `present` amount, the oldest step first. `moves` has the latest first.
pub(super) fn steps<T>(
    row: &ListedItem,
    present: Option<Money>,
    moves: &[Move<T>],
    amount: impl Fn(&T) -> Money,
) -> Vec<AmountStep> {
    let offered = |at_ms, price| AmountStep { at_ms, price, kind: StepKind::Offered, is_doubted: false };
    let gone = |at_ms| AmountStep { at_ms, price: None, kind: StepKind::Gone, is_doubted: false };

    // Retention may have deleted all changes, and the first releases have recorded none.
    let mut steps = Vec::new();
    steps.extend(row.gone_at_ms.map(gone));
    let mut present = Some(offered(row.stored.item.scraped_at_ms, present));
    for &Move { kind, at_ms, ref new, .. } in moves {
        let is_gone = kind == ChangeKind::Gone;
        // The present state is a step of its own only if no change has recorded it.
        if let Some(present) = present.take_if(|present| present.at_ms > at_ms) {
            prepend(&mut steps, present);
        }
        present = present.filter(|_| is_gone);
        prepend(&mut steps, if is_gone { gone(at_ms) } else { offered(at_ms, new.as_ref().map(&amount)) });
    }

    // The step of the old price in the earliest change. No change of its own records it. An item that is back was gone since
    // an unknown time, so its old price has no end.
    let earliest = moves.last().filter(|earliest| earliest.kind != ChangeKind::Back);
    let before_all = earliest.and_then(|it| Some(offered(it.old_at_ms?, Some(amount(it.old.as_ref()?)))));
    present.into_iter().chain(before_all).for_each(|step| prepend(&mut steps, step));
    steps.reverse();
    steps
}

/// Returns the latest price of a history.
pub(crate) fn latest(steps: &[AmountStep]) -> Option<&Money> {
    steps.iter().rev().find_map(|step| step.price.as_ref())
}

/// Adds an earlier step to a list that has the latest first. It replaces the step after it if that is no change.
fn prepend(steps: &mut Vec<AmountStep>, mut step: AmountStep) {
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
