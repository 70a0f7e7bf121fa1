//! Gives the price tracker to the roles of the pipeline, which do not know it.

use std::sync::Arc;

use symphony_notify::Phrasing;
use symphony_prices_web::{PricePhrasing, PriceTracker};
use symphony_routes::leader_api::LeaderApi;
use symphony_web::Parts;

/// Returns the parts for one web node.
pub fn web_parts() -> Parts {
    Parts { application: Arc::new(PriceTracker::default()), manager_openapi: symphony_manager::openapi }
}

/// Returns the routes that a manager passes on to the leader.
pub fn leader_api() -> LeaderApi {
    symphony_web::leader_api(&PriceTracker::default())
}

/// Returns the words for the changes of offers.
pub(crate) fn phrasing() -> Arc<dyn Phrasing> {
    Arc::new(PricePhrasing::default())
}
