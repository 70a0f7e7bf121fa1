//! The *check*: the run of a managed site, which reads one page and makes sure that it shows the expected item.
//!
//! The pipeline carries these values from the leader to the scraper and back. It reads only the [`Failure`], to retry and to
//! judge the site's health. The application fills and compares the rest. The API shows the types with these comments.

mod expectation;
mod identity;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::{expectation::Expectation, identity::Identity};

/// What a scraper has found at the address of a tracked product.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "ProductResult")]
pub struct CheckResult {
    /// The settings with which it has read the page.
    pub settings: SettingsHashes,
    /// Why it has not read the product.
    pub failure: Option<Failure>,
    /// Id of the item of the variant that the address names.
    pub named_variant: Option<String>,
    /// What the address has shown in place of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other: Option<Box<Identity>>,
}

/// Shows that a user has changed how a product is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SettingsHashes {
    /// Hash of the address.
    pub address: u32,
    /// Hash of the settings that decide which amount is the price.
    pub price: u32,
}

/// Why a check has not read its product.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Failure {
    /// The kind of the failure.
    #[schemars(with = "String")]
    pub cause: ProblemCause,
    /// The error, or the title and the price of the other product. It may be empty.
    pub detail: String,
}

/// The cause of a tracked product's problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProblemCause {
    /// The shop refuses the scraper.
    Blocked,
    /// The page answers 404 or 410.
    Missing,
    /// The page is a list, or shows no product.
    #[serde(rename = "no_product")]
    NoItem,
    /// The page shows the product without a price.
    NoPrice,
    /// The picked amount is no longer the price.
    PickLost,
    /// The page shows another product.
    #[serde(rename = "other_product")]
    OtherItem,
    /// The page no longer has the chosen variant.
    VariantGone,
    /// The price has another currency than the target.
    Currency,
    /// No check has ended for two intervals.
    Overdue,
    /// The page cannot be fetched, for any other reason.
    #[serde(other)]
    Failed,
}

impl Failure {
    /// Longest detail, in characters.
    const DETAIL_LEN_MAX: usize = 200;

    /// Returns a failure whose detail is one short line.
    pub fn new(cause: ProblemCause, detail: &str) -> Self {
        let detail = detail.chars().filter(|char| !char.is_control()).take(Self::DETAIL_LEN_MAX).collect();
        Self { cause, detail }
    }
}

impl From<ProblemCause> for Failure {
    fn from(cause: ProblemCause) -> Self {
        Self::new(cause, "")
    }
}
