//! Finds out whether a role that is not ready can become so by waiting.

use serde::Deserialize;
use symphony_adapters::{
    broker,
    tls::{Refusal, Tls},
};
use symphony_client::WebClient;
use symphony_cluster::operate::MemberState;
use symphony_config::{Config, Role};
use symphony_faults::DATABASE;

use crate::commands::status::TIMEOUT;

/// The dependency of a manager or scraper that is down while it cannot use the queue.
const BROKER: &str = "broker";

/// A part of a node's answer to `GET /v1/node`.
#[derive(Deserialize)]
struct NodeState {
    state: MemberState,
}

/// Returns the refusal that keeps the role at `url` from being ready, until an operator acts. A database that refuses the
/// login is not among them, because it ends the role at its start.
pub(super) async fn find(role: Role, client: &WebClient, url: &str, config: &Config, tls: &Tls) -> Option<String> {
    let report = client.health_with_token(url).await.ok()?;
    for (name, url) in [(DATABASE, &config.database.url), (BROKER, &config.broker.url)] {
        // The error quotes each host. Of several, one that is still starting may yet have a good certificate.
        let has_one_host = !url.expose().rsplit('@').next().is_some_and(|hosts| hosts.contains(','));
        if let Some(error) = report.error_of(name).filter(|error| has_one_host && Refusal::is_quoted_in(error)) {
            return Some(error);
        }
    }

    match role {
        Role::Manager | Role::Scraper => {
            report.error_of(BROKER)?;
            let refusal = broker::check::refusal(config.broker.url.expose(), &config.broker.queue, tls).await?;
            Some(format!("the broker refuses this role: {refusal}"))
        }
        Role::Web | Role::Node => {
            let node: NodeState = client.get_json(url, "/v1/node", TIMEOUT).await.ok()?;
            (node.state == MemberState::Retired).then(|| "this node has retired".to_owned())
        }
        Role::Shop | Role::Ftp | Role::Dev => None,
    }
}
