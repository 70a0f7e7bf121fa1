//! The amounts of money in the settings of a rule.

use crate::item::Money;

/// The settings of a rule for the events about money. The pipeline only asks whether a rule has any, and in which currency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MoneyLimits {
    /// Limit of [`Event::PriceBelow`](super::Event::PriceBelow).
    pub below: Option<Limit>,
    /// Least fall for [`Event::PriceFell`](super::Event::PriceFell), in hundredths of a percent.
    pub fell: Option<i64>,
    /// Limit of [`Event::Target`](super::Event::Target).
    pub target: Option<Limit>,
    /// Least rise for [`Event::PriceRose`](super::Event::PriceRose), in hundredths of a percent.
    pub rose: Option<i64>,
    /// The site for [`Event::Cheaper`](super::Event::Cheaper).
    pub compared_site: Option<String>,
}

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
