//! Decides which items a bad row without a usable key may be about. Only those are kept from being gone.
//!
//! A row with a name or a number keeps the item that has it. A row with neither keeps the items with its price. Such
//! rows also keep all missing items if these are few enough: with three such rows, up to three missing items stay.

use std::collections::HashSet;

use crate::{item::Money, text::fnv};

use super::{ItemSummary, comparison::plain};

/// Most clues that are held. They take about 1 MB.
const CLUES_MAX: usize = 100_000;

/// The clues in the rows of a list whose keys are empty, damaged or out of place.
#[derive(Debug, Default)]
pub struct KeylessRows {
    /// Hashes of names, numbers and prices.
    clues: HashSet<u64>,
    /// The counts of decimal places in rounded numbers, such as 5 for `4.00638E+12`.
    rounded_places: HashSet<usize>,
    /// The number of rows that have neither a name nor a number.
    pub(super) nameless: u64,
}

impl KeylessRows {
    /// Adds a row with the texts that may be its name or its number. Only without any does its price count.
    pub fn add<'t>(&mut self, labels: impl Iterator<Item = &'t str>, price: Option<&Money>) {
        let mut has_label = false;
        for label in labels {
            let text = self.rounded_number(label).unwrap_or_else(|| plain(label));
            has_label |= !text.is_empty();
            self.insert(&text);
        }
        if !has_label {
            self.nameless += 1;
            self.insert(&price.map(price_clue).unwrap_or_default());
        }
    }

    /// Returns whether there are too many such rows to tell their items. They may then be about any item.
    pub fn are_too_many(&self) -> bool {
        self.clues.len() >= CLUES_MAX
    }

    /// Returns whether the list has no such row.
    pub fn is_empty(&self) -> bool {
        self.clues.is_empty() && self.nameless == 0
    }

    /// Returns whether a row has the name or a number of an item.
    pub(super) fn names(&self, item: &ItemSummary) -> bool {
        let labels = || [&item.title].into_iter().chain(&item.sku).chain(&item.gtin);
        let is_rounded =
            |number: f64| self.rounded_places.iter().any(|places| self.has(&format!("{number:.places$e}")));
        self.are_too_many()
            || labels().any(|label| self.has(&plain(label)))
            || labels().filter_map(|label| label.parse().ok()).any(is_rounded)
    }

    /// Returns whether a row without a name has the price of an item.
    pub(super) fn has_price_of(&self, item: &ItemSummary) -> bool {
        item.price.as_ref().is_some_and(|price| self.has(&price_clue(price)))
    }

    /// Returns the clue in a number that a spreadsheet has rounded: `4.00638E+12` or `4006380000000`.
    fn rounded_number(&mut self, text: &str) -> Option<String> {
        let text = Some(text).filter(|text| text.contains("E+") || text.contains("e+") || text.ends_with("000000"))?;
        let clue = format!("{:e}", text.replace(',', ".").parse::<f64>().ok()?);
        self.rounded_places.insert(clue.find('e')?.saturating_sub("4.".len()));
        Some(clue)
    }

    fn insert(&mut self, clue: &str) {
        if !clue.is_empty() && !self.are_too_many() {
            self.clues.insert(fnv(clue.as_bytes()));
        }
    }

    fn has(&self, clue: &str) -> bool {
        self.clues.contains(&fnv(clue.as_bytes()))
    }
}

fn price_clue(price: &Money) -> String {
    format!("price:{}", price.micros().unwrap_or_default())
}
