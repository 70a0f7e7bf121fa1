//! The prices at which a product could be bought, and which of them are worth an alert.
//!
//! Each answer comes from the whole series, as the manual words it.

use crate::page::Price;

/// What the user wants to hear of.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wishes {
    pub(crate) target: Option<Price>,
    pub(crate) falls: bool,
    pub(crate) rises: bool,
    pub(crate) back: bool,
}

/// Prices in one currency, the oldest first.
#[derive(Clone, Default)]
pub(crate) struct Series {
    cents: Vec<u32>,
    /// The place of the price that held when the target was set.
    target_since: usize,
}

impl Series {
    /// Adds a price, and returns whether the user wants to hear of it.
    pub(crate) fn push(&mut self, price: Price, wishes: Wishes) -> bool {
        let target = wishes.target.filter(|target| target.currency == price.currency);
        let is_wanted = target.is_some_and(|target| self.meets_target(price.cents, target.cents))
            || (wishes.falls && self.is_fall(price.cents))
            || (wishes.rises && self.cents.last().is_some_and(|last| price.cents > *last));
        self.cents.push(price.cents);
        is_wanted
    }

    pub(crate) fn note_new_target(&mut self) {
        self.target_since = self.cents.len().saturating_sub(1);
    }

    pub(crate) fn lowest(&self) -> Option<u32> {
        self.cents.iter().copied().min()
    }

    /// Returns whether a price is below the target, and no better one was told since the price was above it and 5 % higher.
    fn meets_target(&self, cents: u32, target: u32) -> bool {
        let mut below =
            self.cents[self.target_since..].iter().rev().take_while(|it| **it < target || **it * 100 < cents * 105);
        cents < target && below.all(|earlier| cents < *earlier)
    }

    /// Returns whether a price falls, unless it has been this low before and not 5 % above that since.
    fn is_fall(&self, cents: u32) -> bool {
        let mut near = self.cents.iter().rev().take_while(|earlier| **earlier * 100 < cents * 105);
        !self.cents.is_empty() && near.all(|earlier| cents < *earlier)
    }
}
