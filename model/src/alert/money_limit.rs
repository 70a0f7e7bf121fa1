//! An amount of money in the settings of a rule.

use crate::item::Money;

/// A price that others are compared with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    /// Code of its currency.
    pub currency: String,
    /// Its amount, in millionths.
    pub micros: i64,
}

impl Limit {
    /// Returns a price as a limit; none if its amount is no number.
    pub fn from_price(price: &Money) -> Option<Self> {
        Some(Self { currency: price.currency.clone(), micros: price.micros()? })
    }

    /// Returns the limit as a price.
    pub fn price(&self) -> Money {
        Money::of_micros(self.micros, self.currency.clone())
    }

    /// Returns the next higher limit, so that a price at this limit counts as below it.
    #[must_use]
    pub fn inclusive(&self) -> Self {
        Self { currency: self.currency.clone(), micros: self.micros.saturating_add(1) }
    }
}
