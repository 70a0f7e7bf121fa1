//! The tracker's words in mails and messages.
//!
//! - `offers` describes price, stock and rivals, and `ranking` puts the best news first.
//! - `verdict` says whether a price is good. `health` words the problems of tracked products.
//!
//! An *offer* is an item that a shop sells, with a price or a stock.

pub(crate) mod health;
mod offers;
mod ranking;
#[cfg(test)]
mod tests;
pub(crate) mod verdict;

use symphony_model::change::{Change, ChangedValues, ValueChange};
use symphony_notify::{Line, Nouns, Phrasing};

use self::verdict::VerdictsById;

/// Describes offers in a shop's words.
#[derive(Default)]
pub struct PricePhrasing {
    /// Empty unless the changes are those of tracked products.
    pub(crate) verdicts: VerdictsById,
}

impl Phrasing for PricePhrasing {
    fn first_parts(&self, line: &Line<'_>) -> Option<Vec<String>> {
        line.change.values.is_of_offer().then(|| offers::first_parts(line))
    }

    fn mentions(&self, values: &ChangedValues, path: &str, field: ValueChange<'_>) -> bool {
        offers::mentions(values, path, field)
    }

    fn nouns(&self) -> Nouns {
        Nouns { item: "product", change: "new price" }
    }

    fn sort(&self, lines: &mut [Line<'_>]) {
        ranking::sort(lines, &self.verdicts);
    }

    fn subject(&self, line: &Line<'_>) -> Option<String> {
        verdict::subject(line, &self.verdicts)
    }

    fn remark(&self, change: &Change) -> Option<String> {
        verdict::explanation(change, &self.verdicts)
    }
}
