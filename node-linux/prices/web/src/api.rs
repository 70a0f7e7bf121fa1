//! The routes under `/v1` for tracked products, watches and comparisons.

pub(crate) mod comparison;
pub(crate) mod comparison_export;
pub(crate) mod imports;
pub(crate) mod watches;
pub(crate) mod watchlist;

use symphony_web::api::Group;

/// Returns all routes, in the order of the OpenAPI document.
pub(crate) fn groups() -> Vec<Group> {
    let imports = imports::routes().map_operations(|operation| operation.fails(421, "This node does not lead."));
    vec![
        Group::new("Watchlist", watchlist::routes()).forwarded(),
        Group::new("Comparison", comparison::routes()).forwarded(),
        Group::new("Imports, previews and settings", imports).private().forwarded(),
        Group::new("Watches and held lists", watches::routes()).private().forwarded(),
    ]
}
