//! One step in the history of an amount, as a chart draws it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::item::Money;

/// From this time on, the product had this price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PriceStep")]
pub struct AmountStep {
    /// When the price was found.
    pub at_ms: i64,
    /// Null while the product is gone, or shows no price.
    pub price: Option<Money>,
    /// Whether the product could be bought.
    pub kind: StepKind,
    /// Whether each check that has read this price had a doubt about it. Left out if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_doubted: bool,
}

/// Whether a product could be bought.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// The product could be bought.
    Offered,
    /// The product was sold out.
    SoldOut,
    /// The shop did not list the product.
    Gone,
}

impl AmountStep {
    /// Returns the price if the product could be bought for it in this currency.
    pub fn offered_in(&self, currency: &str) -> Option<&Money> {
        self.price.as_ref().filter(|price| self.kind == StepKind::Offered && price.currency == currency)
    }

    /// Returns whether the step has this amount, or has none either.
    pub fn has_price(&self, price: Option<&Money>) -> bool {
        self.price.as_ref().zip(price).map_or(self.price.as_ref() == price, |(own, other)| own.is_same(other))
    }
}
