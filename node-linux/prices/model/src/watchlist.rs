//! Tracked products. Each owns a site from the API with one address and `products_only`, and one rule.
//!
//! Whether a page still shows the product is decided by [`identity`](crate::identity), which the
//! scraper needs too. A module uses only those above it:
//!
//! - `site`: the settings of a product. `target`: reads a typed target.
//! - `strangers`: other products that an earlier release has stored in its place.
//! - `variant_label`: names a variant before it has an id.
//! - `facts`: the inputs of a check. `check_log`: which changes each check has brought. `failing`: failed checks.
//! - `offer`: which variant counts. `exclusion`: the prices that do not count.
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
//!
//! # A check of a tracked product
//!
//! | function | file | what it does |
//! |---|---|---|
//! | `expected` | `node-linux/prices/model/src/watchlist/product.rs` | names the product that the scraper should find; the grant of the run carries that |
//! | `admits` | `node-linux/prices/scraper/src/check.rs` | drops the items of another product; the others are published like any item |
//! | `next_check_at_ms` | `model/src/schedule/cadence.rs` | on the scraper: puts the next check into the shop's round, or plans an early retry |
//! | `store_runs` | `adapters/store/src/run_messages.rs` | stores the run's result, which follows its items in the queue |
//! | `check` | `node-linux/prices/model/src/watchlist/check.rs` | in that transaction: recognises product and variant, and moves the history on |
//! | `catch_up` | `node-linux/prices/model/src/watchlist/lost_checks.rs` | first adds the stored changes of checks whose results were lost |
//! | `advance` | `node-linux/prices/model/src/watchlist/alert.rs` | raises the product's alert |
//! | `note_possible_sale` | `node-linux/prices/model/src/watchlist/same_product.rs` | if another product was found: decides whether to ask about its lower price |
//! | `passed` | `node-linux/prices/model/src/watchlist/outage.rs` | finds the outages that are over, whose unsent notices are withdrawn |
//! | `apply` | `node-linux/prices/model/src/watchlist/outage.rs` | decides whether a failure or a recovery is worth a notice, which goes straight into the outbox |
//!
//! The stored history is a summary. `node-linux/prices/model/src/watchlist/replay.rs` derives it again from the changes, the chosen variant, and a
//! log of where each check has ended. Only the steps whose changes or log are missing are taken as stored.
//!
//! Most checks find nothing new, and take a shorter way:
//!
//! | function | file | what it does |
//! |---|---|---|
//! | `routines` | `adapters/store/src/work/routine.rs` | puts the baseline into the grant, so that the run need not wait for the queue |
//! | `update` | `node-linux/roles/scraper/src/state/files.rs` | leaves the files of the scraper as they are |
//! | `upload` | `node-linux/roles/manager/src/consumer/attempt.rs` | in a cluster: sends the messages of many runs in one request, for one commit |
//! | `is_unchanged_by` | `node-linux/prices/model/src/watchlist/unchanged.rs` | recognises the check without the product's history; the row is not written |
//! | `may_wait` | `node-linux/roles/web/src/schedule/unstored.rs` | in `serve`: the result comes with the next poll, and waits for the rest of its round to share a commit |

mod alert;
mod check;
mod check_log;
mod exclusion;
mod facts;
mod failing;
mod history;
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
mod strangers;
mod target;
#[cfg(test)]
mod tests;
mod tracked;
mod unchanged;
mod variant_label;
mod verdict;
mod view;

pub use self::{
    exclusion::IgnoredPrice,
    facts::{Check, StoredFacts},
    history::History,
    offer::{ProductOffer, named_by},
    order::Order,
    outage::{HealthNotice, Outage, OutageCheck, OutageId, OutageReport, Outages},
    picture::wants_picture,
    problem::ProductProblem,
    product::{Product, ProductSummary},
    recent::PriceRange,
    selection::{ListedProduct, Show, WatchlistFilter, best_offers, sort},
    site::TrackedSite,
    strangers::strangers,
    target::{parse_target, target_text},
    tracked::{TrackedProduct, make_per_product, set_conditions},
    unchanged::ProductHead,
    variant_label::variant_label,
    verdict::{PriceVerdict, Rating},
    view::{OtherOffer, ProductAlert, ProductRow, ProductView},
};
