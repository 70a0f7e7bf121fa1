//! Starts the role that the command line names.

use std::error::Error;

use futures_util::TryFutureExt as _;
use symphony_config::Config;
use symphony_manager::Fetchers;
use symphony_service::shutdown::Shutdown;

use crate::{cli::roles::RoleCommand, dev, serve};

/// The manager fetches lists and previews with the client of the scraper, so that the same rules hold for both.
pub(crate) const FETCHERS: Fetchers = Fetchers {
    download: |link, known, tls| Box::pin(symphony_scraper::download(link, known, tls)),
    preview: |site, tls, browser| {
        Box::pin(symphony_scraper::preview::for_pages(site, tls, browser).map_err(|error| error.to_string()))
    },
    is_beside_scraper: true,
};

/// Runs the role until `shutdown` is requested and the work in flight is done.
pub(crate) async fn run(command: &RoleCommand, mut config: Config, shutdown: Shutdown) -> Result<(), Box<dyn Error>> {
    let shutdown = shutdown.token().clone();
    match command {
        RoleCommand::Web(_) => Box::pin(symphony_web::run(&config, symphony_manager::openapi, shutdown)).await?,
        RoleCommand::Manager(_) => {
            let fetchers = Fetchers { is_beside_scraper: false, ..FETCHERS };
            symphony_manager::run(config, fetchers, symphony_web::leader_api, shutdown).await?;
        }
        RoleCommand::Scraper(options) => {
            config.scraper.sites.iter_mut().filter(|_| options.once).for_each(|site| site.every = None);
            symphony_scraper::role::run(config, shutdown).await?;
        }
        RoleCommand::Shop(_) => symphony_shop::run(config, shutdown).await?,
        RoleCommand::Ftp(_) => symphony_pipeline::ftp::run(config, shutdown).await?,
        RoleCommand::Node(_) => symphony_cluster::role::run(&config, None, shutdown).await?,
        RoleCommand::Exec(options) => symphony_cluster::role::run(&config, Some(options.job()), shutdown).await?,
        RoleCommand::Dev(options) => Box::pin(dev::run(options, config, shutdown)).await?,
        RoleCommand::Serve(options) => Box::pin(serve::run(&options.data.folder, config, shutdown)).await?,
    }
    Ok(())
}
