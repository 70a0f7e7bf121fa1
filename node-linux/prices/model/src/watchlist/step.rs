//! One price in the history of a product.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::item::Money;

use super::offer::ProductOffer;

/// From this time on, the product had this price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceStep {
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

impl PriceStep {
    /// Returns the step of an offer. Without one, the product is gone.
    pub(super) fn new(offer: Option<&ProductOffer>, at_ms: i64) -> Self {
        let kind = match offer {
            Some(offer) if offer.is_sold_out => StepKind::SoldOut,
            Some(_) => StepKind::Offered,
            None => StepKind::Gone,
        };
        let price = offer.and_then(|offer| offer.price.clone());
        Self { at_ms, price, kind, is_doubted: offer.is_some_and(|offer| offer.is_doubted) }
    }

    /// Returns the price if the product could be bought for it in this currency.
    pub(super) fn offered_in(&self, currency: &str) -> Option<&Money> {
        self.price.as_ref().filter(|price| self.kind == StepKind::Offered && price.currency == currency)
    }

    pub(super) fn has_price(&self, price: Option<&Money>) -> bool {
        self.price.as_ref().zip(price).map_or(self.price.as_ref() == price, |(own, other)| own.is_same(other))
    }
}
