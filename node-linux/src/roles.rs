//! Starts the role that the command line names.

mod ftp;

use std::error::Error;

use symphony_config::Config;
use symphony_manager::Fetchers;
use symphony_prices_scraper::ProductReader;
use symphony_service::shutdown::Shutdown;

use crate::{cli::roles::RoleCommand, dev, launcher::FETCHERS, private_files, serve};

/// Runs the role until `shutdown` is requested and the work in flight is done.
pub(crate) async fn run(command: &RoleCommand, mut config: Config, shutdown: Shutdown) -> Result<(), Box<dyn Error>> {
    let shutdown = shutdown.token().clone();
    private_files::keep(command, &config);
    match command {
        RoleCommand::Web(_) => Box::pin(symphony_web::run(&config, crate::tracker::web_parts(), shutdown)).await?,
        RoleCommand::Manager(_) => {
            let fetchers = Fetchers { is_beside_scraper: false, ..FETCHERS };
            symphony_manager::run(config, fetchers, crate::tracker::leader_api, shutdown).await?;
        }
        RoleCommand::Scraper(options) => {
            config.scraper.sites.iter_mut().filter(|_| options.once).for_each(|site| site.every = None);
            symphony_scraper::role::run(config, &ProductReader, shutdown).await?;
        }
        RoleCommand::Shop(_) => symphony_shop::run(config, shutdown).await?,
        RoleCommand::Ftp(_) => ftp::run(config, shutdown).await?,
        RoleCommand::Node(_) => symphony_cluster::role::run(&config, None, shutdown).await?,
        RoleCommand::Exec(options) => symphony_cluster::role::run(&config, Some(options.job()), shutdown).await?,
        RoleCommand::Dev(options) => Box::pin(dev::run(options, config, shutdown)).await?,
        RoleCommand::Serve(options) => Box::pin(serve::run(&options.data.folder, config, shutdown)).await?,
    }
    Ok(())
}
