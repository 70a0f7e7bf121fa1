//! What tells the item of a managed site from others. The grant and the result of a check carry it, and the application
//! compares it.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::item::Money;

/// The numbers, titles, pages and price of a product's variants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Identity {
    /// The GTINs of the variants.
    pub gtins: BTreeSet<String>,
    /// The shop's article numbers.
    pub skus: BTreeSet<String>,
    /// The manufacturer's part numbers.
    pub mpns: BTreeSet<String>,
    /// The price of the cheapest variant.
    pub price: Option<Money>,
    /// The prices of some dearer variants.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_prices: Vec<Money>,
    /// The price that the page has crossed out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crossed_out: Option<Money>,
    /// The titles of the variants.
    pub titles: BTreeSet<String>,
    /// The titles that the product has had before, the latest first. They return at the end of a campaign.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub former_titles: Vec<String>,
    /// The pages that show the variants.
    pub pages: BTreeSet<String>,
}
