//! Role `shop`: a demonstration shop to scrape.

mod catalogue;
mod conditional;
mod image;
mod json_ld;
mod listing;
mod page;
mod price;
mod product;
mod server;
mod sitemap;
#[cfg(test)]
mod tests;
mod words;

use tokio_util::sync::CancellationToken;

use crate::{
    config::Config,
    service::{error::ServiceError, listen},
};
pub use server::{serve, site};

/// Runs the role until `shutdown`.
pub(crate) async fn run(config: Config, shutdown: CancellationToken) -> Result<(), ServiceError> {
    let (listener, _) = listen::open(config.shop.listen, &config).await?;
    serve(listener, config.shop, shutdown).await.map_err(ServiceError::system("serve HTTP"))
}
