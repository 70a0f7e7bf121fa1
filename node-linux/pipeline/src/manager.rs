//! Role `manager`: delivers items from the queue and files from the FTP server to the leader, and leads users there.

mod audit;
mod dead_api;
mod dead_letters;
pub(crate) mod errands;
mod files;
mod finder;
mod leader_api;
mod links;
mod live;
mod mail_server;
mod mails;
mod parts;
mod pipeline_api;
mod probe;
mod pump;
mod relay;
mod retention;
mod route;
mod scraper_previews;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod trace_api;
mod traffic;
mod unavailable;
mod webhooks;
mod write_check;

use std::sync::LazyLock;

use symphony_config::{self as config, Config};
use symphony_protocols::{broker, http::Health, smtp::Mailer, tls::Tls};
use symphony_service::listen;
use tokio_util::sync::CancellationToken;

use crate::{PipelineError, database::open_database};
pub use errands::{Fetchers, Preview};
pub use files::media_type;
pub use links::Download;
pub use parts::{ManagerError, ManagerRole};

/// The OpenAPI document of a manager.
pub(crate) static OPENAPI: LazyLock<serde_json::Value> = LazyLock::new(|| {
    let groups = vec![
        ("Items", crate::web::reading::describe()),
        ("Changes", crate::change_feed::describe()),
        ("Comparison", crate::web::comparison::describe()),
        ("Sites, feeds and rules", crate::web::definitions::routes::describe()),
        ("Imports, previews and settings", crate::web::steering::describe()),
        ("Problems", dead_api::describe()),
        ("Traces", trace_api::describe()),
        ("Leader", leader_api::describe()),
    ];
    symphony_service::openapi::document(
        "Symphony manager",
        "A manager passes items and files on to the leader.",
        groups,
    )
});

/// Runs the role until `shutdown`.
pub async fn run(config: Config, fetchers: Fetchers, shutdown: CancellationToken) -> Result<(), PipelineError> {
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
