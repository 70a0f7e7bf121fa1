//! Tells users about changes: the settings of the leader, and the wording of mails and of requests to webhooks.

mod letter;
mod line;
mod list_notices;
mod notices;
pub mod webhook;

use symphony_config::Config;
use symphony_model::alert::Rule;
use tokio::sync::Notify;

pub(crate) use self::list_notices::{list_page, standing};
pub use self::{
    line::Line,
    notices::{Notices, encoded, many},
};

/// The wording by which a leader reports changes.
pub(crate) struct Alerting {
    pub(crate) notices: Notices,
    /// Tells the outbox that a run has ended.
    pub(crate) run_ended: Notify,
}

impl Alerting {
    /// Reads the settings. `own_url` is the base URL of this node.
    pub(crate) fn new(config: &Config, own_url: &str) -> Self {
        let pages = config.web.public_url.as_ref().or(config.web.managers.first());
        let notices = Notices::new(pages.map_or(own_url, String::as_str));
        Self { notices, run_ended: Notify::new() }
    }
}

/// Returns the rules of `[[alerts]]`.
pub fn rules(config: &Config) -> Vec<Rule> {
    config.alerts.iter().enumerate().map(|(index, settings)| settings.rule(index)).collect()
}
