//! Role `manager`: delivers items from the queue and files from the FTP server to the leader, and leads users there.

mod audit;
mod backlog;
pub mod compat;
mod consumer;
mod dead_api;
mod dead_letters;
mod files;
mod health;
mod known_leader;
mod leader_api;
mod leader_search;
mod links;
mod live;
mod mail_server;
mod mails;
mod message;
pub mod metric_help;
mod pipeline_api;
mod previews;
mod redirect;
mod relay;
mod retention;
mod role;
mod scraper_previews;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod trace_api;
mod unavailable;
mod webhooks;
mod write_check;

use symphony_config::{self as config, Config};
use symphony_pipeline::{PipelineError, changes, database::open_database, items, leader_api::LeaderApi};
use symphony_protocols::{broker, http::Health, smtp::Mailer, tls::Tls};
use symphony_service::{listen, openapi::Tag};
use symphony_store::Store;
use tokio_util::sync::CancellationToken;

pub use self::{
    files::media_type,
    links::Download,
    previews::{Fetchers, Preview},
    role::ManagerRole,
};

/// Returns the OpenAPI document of a manager that passes these routes on.
pub fn openapi(leader_api: LeaderApi) -> serde_json::Value {
    let mut tags = vec![
        Tag::new("Items", items::routes::<Store>().into_operations()),
        Tag::new("Changes", changes::routes::<Store>().into_operations()),
    ];
    tags.extend(leader_api.tags);
    tags.extend([
        Tag::new("Problems", dead_api::routes().into_operations()),
        Tag::new("Traces", trace_api::routes().into_operations()),
        Tag::new("Leader", leader_api::routes().into_operations()),
    ]);
    symphony_service::openapi::document("Symphony manager", "A manager passes items and files on to the leader.", tags)
}

/// Runs the role until `shutdown`.
pub async fn run(
    config: Config,
    fetchers: Fetchers,
    leader_api: fn() -> LeaderApi,
    shutdown: CancellationToken,
) -> Result<(), PipelineError> {
    let (listener, tls) = listen::open(config.manager.listen, &config).await?;
    let health = Health::new();
    let mailer = mailer(&config.mail, &tls)?;
    let bearer = config.api.bearer()?;
    let broker = broker::open_with_tls(config.broker.url.expose(), &config.broker.queue, &tls).await?;
    let opened = open_database(&config.database, &tls, &health, listener, &shutdown).await?;
    let Some((database, listener)) = opened else { return Ok(()) };
    let manager = ManagerRole {
        config,
        fetches_files: true,
        fetchers: Some(fetchers),
        leader_api,
        broker: broker.clone(),
        database: database.clone(),
        mailer,
        bearer,
        tls,
        health,
    };
    let result = manager.run(listener, shutdown).await;
    broker.close().await;
    database.close().await;
    Ok(result?)
}

/// Returns the mailer, if `mail.url` is set.
pub fn mailer(mail: &config::Mail, tls: &Tls) -> Result<Option<Mailer>, PipelineError> {
    Ok(config::mail_client(mail).map(|settings| Mailer::with_tls(&settings, tls)).transpose()?)
}
