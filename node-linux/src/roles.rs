//! The roles. Each has a module that wires its parts together from the configuration.

mod cached;
mod database;
pub(crate) mod dev;
pub(crate) mod exec;
mod ftp;
mod gauge;
pub mod manager;
mod node;
mod node_error;
mod origin;
mod pipeline;
mod pipeline_error;
mod running_node;
pub mod scraper;
pub mod shop;
pub mod web;

use std::error::Error;

#[expect(deprecated, reason = "programs of earlier releases name it")]
pub use crate::compat::run_error::RunError;
use crate::{
    cli::roles::RoleCommand,
    config::{Config, RetentionPolicy, SiteSettings},
    shutdown::Shutdown,
};

/// Runs the role until `shutdown` is requested and the work in flight is done.
pub(crate) async fn run(
    command: &RoleCommand,
    config: Config,
    mut sites: Vec<SiteSettings>,
    policy: RetentionPolicy,
    shutdown: Shutdown,
) -> Result<(), Box<dyn Error>> {
    let shutdown = shutdown.token().clone();
    match command {
        RoleCommand::Web(_) => web::run(&config, policy, shutdown).await?,
        RoleCommand::Manager(_) => manager::run(config, policy, shutdown).await?,
        RoleCommand::Scraper(options) => {
            sites.iter_mut().filter(|_| options.once).for_each(|site| site.every = None);
            scraper::play(config, &sites, shutdown).await?;
        }
        RoleCommand::Shop(_) => shop::run(config, shutdown).await?,
        RoleCommand::Ftp(_) => ftp::run(config, shutdown).await?,
        RoleCommand::Node(_) => node::run(&config, None, shutdown).await?,
        RoleCommand::Exec(options) => node::run(&config, Some(options.job()), shutdown).await?,
        RoleCommand::Dev(options) => dev::run(options, config, sites, policy, shutdown).await?,
    }
    Ok(())
}
