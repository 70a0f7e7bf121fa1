//! Recognizes a total without a label: its amount is the sum of the prices above it.

use symphony_feed::{
    cell::Row,
    columns::layout::Layout,
    rows::outcome::{NoItem, Outcome, TOTAL},
    values::money::amount_of,
    vocabulary::is_total,
};
use symphony_model::item::Money;

use super::skipped_rows::NOTE;

/// The prices so far, by which a sum without a label is told from the price of a product whose key is lost.
#[derive(Default)]
pub(crate) struct Sums {
    all: Sum,
    section: Sum,
}

#[derive(Clone, Copy, Default)]
struct Sum {
    micros: i64,
    prices: u32,
}

impl Sums {
    /// Adds the price of an item to the sums. Corrects the `outcome` of another row, if the sums show that it is or is not a
    /// total. `amount` reads the price cell of such a row.
    pub(crate) fn add(
        &mut self,
        layout: &Layout,
        row: &Row,
        amount: impl Fn() -> Option<Money>,
        outcome: &mut Outcome<'_>,
    ) {
        let own = || amount()?.micros();
        let is_sum =
            |least: u32| [self.all, self.section].iter().any(|it| it.prices >= least && own() == Some(it.micros));
        let has_only_numbers = || row.filled().all(|(_, cell)| amount_of(cell).is_some());
        let has_plain_label = || row.filled().any(|(_, cell)| is_total(&cell.text));
        match outcome {
            Err(NoItem::Bad { is_key_lost: true, .. })
                if has_only_numbers() && is_sum(2) && layout.id(row) == Ok(None) =>
            {
                *outcome = Err(NoItem::Skipped(TOTAL));
            }
            // "Total Quartz" may be an oil after all.
            Err(NoItem::Skipped(TOTAL)) if own().is_some() && !is_sum(1) && !has_plain_label() => {
                *outcome = Err(NoItem::Skipped(NOTE));
            }
            _ => {}
        }

        match outcome {
            Ok(article) => {
                let price = article.price().and_then(Money::micros).unwrap_or_default();
                for sum in [&mut self.all, &mut self.section] {
                    *sum = Sum { micros: sum.micros.saturating_add(price), prices: sum.prices + 1 };
                }
            }
            Err(NoItem::Skipped(_)) => self.section = Sum::default(),
            Err(NoItem::Bad { .. }) => {}
        }
    }
}
