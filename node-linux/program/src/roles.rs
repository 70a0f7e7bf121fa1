//! Starts the role that the command line names.

use std::error::Error;

use symphony_config::{Additions, Config, RetentionPolicy, SiteSettings};
use symphony_service::shutdown::Shutdown;

#[expect(deprecated, reason = "programs of earlier releases name it")]
pub use crate::compat::run_error::RunError;
pub use crate::interface::{manager, scraper, shop, web};
use crate::{cli::roles::RoleCommand, dev};

/// Runs the role until `shutdown` is requested and the work in flight is done.
pub(crate) async fn run(
    command: &RoleCommand,
    config: Config,
    additions: Additions,
    mut sites: Vec<SiteSettings>,
    policy: RetentionPolicy,
    shutdown: Shutdown,
) -> Result<(), Box<dyn Error>> {
    let shutdown = shutdown.token().clone();
    match command {
        RoleCommand::Web(_) => symphony_pipeline::web::run(&config, &additions, policy, shutdown).await?,
        RoleCommand::Manager(_) => symphony_pipeline::manager::run(config, additions, policy, shutdown).await?,
        RoleCommand::Scraper(options) => {
            sites.iter_mut().filter(|_| options.once).for_each(|site| site.every = None);
            symphony_scraper::role::run_with(config, additions.scraper, &sites, shutdown).await?;
        }
        RoleCommand::Shop(_) => symphony_shop::run(config, shutdown).await?,
        RoleCommand::Ftp(_) => symphony_pipeline::ftp::run(config, shutdown).await?,
        RoleCommand::Node(_) => symphony_cluster::role::run(&config, additions.node, None, shutdown).await?,
        RoleCommand::Exec(options) => {
            symphony_cluster::role::run(&config, additions.node, Some(options.job()), shutdown).await?;
        }
        RoleCommand::Dev(options) => Box::pin(dev::run(options, config, additions, sites, policy, shutdown)).await?,
    }
    Ok(())
}
