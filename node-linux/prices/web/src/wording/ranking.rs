//! The order of the lines in a mail or a message. The best news comes first, because the first line is also the subject.

use std::cmp::Reverse;

use symphony_model::change::{Change, ChangeKind};
use symphony_notify::Line;
use symphony_prices_model::watchlist::{PriceVerdict, Rating};

use super::{
    offers::new_stock,
    verdict::{self, VerdictsById},
};

/// The place of a line. The lowest rank comes first, and each field decides only if those above it are equal.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    group: Group,
    /// [`Change::rank`]: falls of prices by their size, and then returns.
    importance: i64,
    /// A known item whose price and stock have stayed comes after the new items.
    changes_only_other_fields: bool,
    /// A new item comes after the gone items, and after the changes of a price or a stock.
    is_new: bool,
    /// The largest rise of a price comes first.
    price_change: Reverse<i64>,
    /// The change that was stored first comes first.
    change_id: i64,
}

/// How welcome a change is, the best first. `above_usual` is [`PriceVerdict::above_usual`], so the lowest price comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    /// A tracked product has reached its target, or has a good price.
    Deal { rating: Rating, above_usual: i64 },
    /// A price has fallen, or an item is back or in stock again.
    GoodNews,
    /// The price of a tracked product has fallen, but is still high.
    StillHigh { above_usual: i64 },
    /// Any other change.
    Other,
}

/// Sorts lines, the best news first.
pub(crate) fn sort(lines: &mut [Line<'_>], verdicts: &VerdictsById) {
    lines.sort_by_cached_key(|line| Rank::new(line.change, verdicts.get(&line.change.id)));
}

impl Rank {
    fn new(change: &Change, verdict: Option<&PriceVerdict>) -> Self {
        let Change { id, kind, values, .. } = change;
        let keeps_price_and_stock = values.prices().is_none() && new_stock(values).is_none();
        Self {
            group: Group::new(change, verdict),
            importance: change.rank(),
            changes_only_other_fields: *kind == ChangeKind::Changed && keeps_price_and_stock,
            is_new: *kind == ChangeKind::New,
            price_change: Reverse(values.price_change().unwrap_or_default()),
            change_id: *id,
        }
    }
}

impl Group {
    fn new(change: &Change, verdict: Option<&PriceVerdict>) -> Self {
        // Only a fall of the price and a return have a negative rank.
        let is_good_news = change.rank() < 0;
        let has_fallen = change.values.price_change().is_some_and(i64::is_negative);
        let above_usual = verdict.and_then(PriceVerdict::above_usual).unwrap_or_default();

        match verdict {
            Some(verdict) if verdict.is_deal() && (is_good_news || change.kind == ChangeKind::New) => {
                Self::Deal { rating: verdict.rating, above_usual }
            }
            // The price of this change can no longer be had.
            Some(verdict) if verdict::is_outdated(change, verdict) => Self::Other,
            Some(verdict) if verdict.rating == Rating::High && has_fallen => Self::StillHigh { above_usual },
            _ if is_good_news => Self::GoodNews,
            _ => Self::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use symphony_model::alert::Recipients;

    use super::*;
    use crate::wording::tests::{change, offer};

    #[test]
    fn the_largest_fall_comes_first() {
        let changes = [("rise", "€6", 1), ("stock", "€5", 2), ("small", "€4", 1), ("large", "€1", 1)]
            .map(|(title, price, stock)| change(ChangeKind::Changed, title, offer("€5", 1), offer(price, stock)));
        let recipients = Recipients::default();
        let mut lines: Vec<_> =
            changes.iter().map(|change| Line::new(change, &recipients, &symphony_notify::PlainPhrasing)).collect();

        sort(&mut lines, &VerdictsById::new());
        assert_eq!(lines.iter().map(Line::title).collect::<Vec<_>>(), ["large", "small", "rise", "stock"]);
    }
}
