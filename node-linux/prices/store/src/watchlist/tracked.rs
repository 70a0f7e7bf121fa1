//! Reads the products that sites track.

use std::collections::HashMap;

use symphony_adapters::sql::DatabaseError;
use symphony_prices_model::watchlist::{Product, ProductHead, TrackedSite};
use symphony_store::query::{session::Session, value};

const SELECT: &str = "SELECT name, own_title, summary, baseline, history FROM tracked_products WHERE name = $1";

const SELECT_HEAD: &str = "SELECT name, summary, baseline FROM tracked_products WHERE name = $1";

const SELECT_HEADS: &str = "
    SELECT name, summary, baseline FROM tracked_products
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

pub(crate) async fn read(session: &mut Session, name: &str) -> Result<Option<Product>, DatabaseError> {
    session.run(SELECT, &[&name]).await?.first()
}

/// Returns a product without its history.
pub(crate) async fn read_head(session: &mut Session, name: &str) -> Result<Option<ProductHead>, DatabaseError> {
    session.run(SELECT_HEAD, &[&name]).await?.first()
}

/// Returns the products of those sites that have a row, by their names and without their histories.
pub(crate) async fn read_heads(
    session: &mut Session,
    sites: &[&TrackedSite],
) -> Result<HashMap<String, ProductHead>, DatabaseError> {
    session.run(SELECT_HEADS, &[&value::keys(sites.iter().map(|site| &site.name))?]).await?.by_key()
}
