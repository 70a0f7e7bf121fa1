//! Recognizes a total without a label: its amount is the sum of the prices above it.

use symphony_model::item::Money;

use super::{article::Article, parse::Outcome};
use crate::{
    cell::Row,
    columns::layout::{
        Layout,
        skipped_rows::{NOTE, TOTAL},
    },
    values::price::amount_of,
    vocabulary::is_total,
};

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
    /// Adds the price of a row to the sums.
    ///
    /// Returns `outcome`, corrected if the sums show that the row is or is not a total.
    pub(crate) fn add<'r>(
        &mut self,
        layout: &Layout,
        row: &Row,
        mut outcome: Outcome<Article<'r>>,
    ) -> Outcome<Article<'r>> {
        let own = || layout.price(row).ok().flatten().and_then(|(_, price)| price.money.micros());
        let is_sum =
            |least: u32| [self.all, self.section].iter().any(|it| it.prices >= least && own() == Some(it.micros));
        let has_only_numbers = || row.filled().all(|(_, cell)| amount_of(cell).is_some());
        let has_plain_label = || row.filled().any(|(_, cell)| is_total(&cell.text));
        match outcome {
            Outcome::Bad { is_key_lost: true, .. } if has_only_numbers() && is_sum(2) && layout.id(row) == Ok(None) => {
                outcome = Outcome::Skipped(TOTAL);
            }
            // "Total Quartz" may be an oil after all.
            Outcome::Skipped(TOTAL) if own().is_some() && !is_sum(1) && !has_plain_label() => {
                outcome = Outcome::Skipped(NOTE);
            }
            _ => {}
        }

        match &outcome {
            Outcome::Item(article, _) => {
                let price = article.price().and_then(Money::micros).unwrap_or_default();
                for sum in [&mut self.all, &mut self.section] {
                    *sum = Sum { micros: sum.micros.saturating_add(price), prices: sum.prices + 1 };
                }
            }
            Outcome::Skipped(_) => self.section = Sum::default(),
            Outcome::Bad { .. } => {}
        }
        outcome
    }
}
