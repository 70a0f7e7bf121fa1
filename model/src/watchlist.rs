//! Tracked products. Each owns a site from the API with one address and `products_only`, and one rule.
//!
//! A module uses only those above it:
//!
//! - `site`: the settings of a product. `target`: reads a typed target.
//! - `titles`: compares titles. `identity`: whether a page still shows the product.
//! - `strangers`: other products that an earlier release has stored in its place.
//! - `variant_label`: names a variant before it has an id.
//! - `facts`: the inputs of a check. `check_log`: which changes each check has brought. `failing`: failed checks.
//! - `offer`: which variant counts. `step`: one price of the product. `exclusion`: the prices that do not count.
//! - `recent`: the usual price. `verdict`: whether a price is good. `history`: the prices that the product has had.
//! - `renumbering`: finds a chosen variant under a new SKU.
//! - `product`: what is stored about it. `problem`: its problems in words. `replay`: derives its history from the facts.
//! - `same_product`: asks whether another title or address is the same product, and takes the user's answer.
//! - `picture`: when a check fetches its picture.
//! - `recognition`: what a check has seen. `alert`: what that raises. `lost_checks`: checks without a result.
//! - `check`: the steps of a check.
//! - `view`: its form in the API. `selection`: the filters and the order of the list.
//! - `order`: the other orders of the list.
//! - `outage`: which failures are worth a notice. A product only stores the kinds of its outages.
//! - `unchanged`: recognises a check that changes nothing.
//! - `tracked`: changes its site and its rule together.

mod alert;
mod check;
mod check_log;
mod exclusion;
mod facts;
mod failing;
mod history;
mod identity;
mod lost_checks;
mod offer;
mod order;
mod outage;
mod picture;
mod problem;
mod product;
mod recent;
mod recognition;
mod renumbering;
mod replay;
mod same_product;
mod selection;
mod site;
mod step;
mod strangers;
mod target;
#[cfg(test)]
mod tests;
mod titles;
mod tracked;
mod unchanged;
mod variant_label;
mod verdict;
mod view;

pub use self::{
    exclusion::IgnoredPrice,
    facts::{Check, StoredFacts},
    history::History,
    identity::Identity,
    offer::{ProductOffer, named_by},
    order::Order,
    outage::{HealthNotice, Outage, OutageCheck, OutageId, OutageReport, Outages},
    problem::ProductProblem,
    product::{ExpectedProduct, Product, ProductSummary},
    recent::PriceRange,
    selection::{ListedProduct, Show, WatchlistFilter, best_offers, sort},
    site::TrackedSite,
    step::{PriceStep, StepKind},
    strangers::strangers,
    target::{parse_target, target_text},
    tracked::TrackedProduct,
    unchanged::ProductHead,
    variant_label::variant_label,
    verdict::{Rating, Verdict},
    view::{OtherOffer, ProductAlert, ProductRow, ProductView},
};
pub use crate::health::Health;
