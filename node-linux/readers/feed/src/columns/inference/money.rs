//! Finds the columns of money that no known heading names. A plain table needs none, and is not searched.

use symphony_model::feed::FeedSettings;

use super::profile::Profile;
use crate::{
    columns::{headings::Headings, roles::MoneyCandidate},
    vocabulary::{
        hint::{self, Hint},
        money_heading::MoneyHeading,
    },
};

/// Returns all columns that may be the price.
pub(super) fn find(free: &[Profile<'_>], settings: &FeedSettings) -> Vec<usize> {
    let with_hints = |hints: &[Hint]| -> Vec<_> {
        free.iter().filter(|it| hints.contains(&it.hint) && it.has_amounts() && !it.has_gtins()).collect()
    };
    let named = with_hints(&[Hint::Price]);
    let unnamed = with_hints(&[Hint::Amount, Hint::Unknown]);
    // A list of changes may have only the stock.
    if !named.is_empty() || settings.changes_only {
        let rivals = unnamed.iter().filter(|it| !named.is_empty() && it.has_currency());
        return named.iter().chain(rivals).map(|it| it.column).collect();
    }

    let likely: Vec<_> = unnamed.iter().copied().filter(|it| it.hint == Hint::Amount || !it.has_counts()).collect();
    let possible = match likely.as_slice() {
        [one] if !one.has_evidence() || !one.is_filled() => Vec::new(),
        // Beside weights such as 0.5, the whole numbers may be the prices.
        [one] if !(one.hint == Hint::Amount || one.has_currency() || one.has_cents()) => unnamed,
        [one] if one.has_rates() => unnamed,
        _ => likely,
    };
    possible.iter().map(|it| it.column).collect()
}

/// Returns some columns with the meanings of their headings.
pub(super) fn candidates(headings: &Headings, columns: &[usize]) -> Vec<MoneyCandidate> {
    // Columns can be ranked only if all of their headings are understood. Equal ones are a question to the user.
    let meanings: Option<Vec<_>> = columns.iter().map(|it| hint::money_heading(headings.text(*it))).collect();
    let meanings = meanings.unwrap_or_else(|| vec![MoneyHeading::UNKNOWN; columns.len()]);
    columns.iter().zip(meanings).map(|(column, heading)| MoneyCandidate { column: *column, heading }).collect()
}
