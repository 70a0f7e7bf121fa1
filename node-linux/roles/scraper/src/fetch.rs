//! Gets pages: `crawl` chooses them, `robots` and `rate_limit` decide whether and when, and `client` sends the requests.
//! `browser` runs the scripts of a page. `host_cache` keeps connections and robots.txt between runs. `freshness` decides
//! when a cached page must be fetched in full.

pub(crate) mod browser;
pub(crate) mod client;
mod compression;
pub(crate) mod crawl;
pub(crate) mod destinations;
pub(crate) mod freshness;
pub(crate) mod frontier;
pub(crate) mod host_cache;
pub(crate) mod picture;
pub(crate) mod rate_limit;
pub(crate) mod robots;
pub(crate) mod sitemap;
pub(crate) mod steep_falls;
pub(crate) mod visit;
