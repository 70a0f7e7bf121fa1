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

use super::{RunError, listen_with};
use crate::config::Config;
pub use server::{serve, site};

pub(super) async fn run(config: Config, shutdown: CancellationToken) -> Result<(), RunError> {
    let listener = listen_with(config.shop.listen, &config, &config.tls.load()?).await?;
    serve(listener, config.shop, shutdown).await.map_err(RunError::system("serve HTTP"))
}
