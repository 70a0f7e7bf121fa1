//! Tells users about changes: the settings of the leader, and the wording of mails and of requests to webhooks and services.

mod inert;
mod letter;
mod line;
mod list_notices;
mod notices;
mod refusal;
pub mod sample;
pub(crate) mod services;
pub mod trial;
pub mod webhook;

use symphony_config::Config;
use symphony_model::alert::Rule;
use tokio::sync::{Notify, watch};

pub(crate) use self::list_notices::{list_page, standing};
pub use self::{
    line::Line,
    notices::{Notices, encoded, many},
};
use crate::preferences::General;

/// The wording by which a leader reports changes.
pub(crate) struct Alerting {
    /// `web.public_url`, and the base URL of the pages if nobody has set one.
    public_url: Option<String>,
    usual_url: String,
    general: watch::Receiver<General>,
    /// Tells the outbox that a run has ended.
    pub(crate) run_ended: Notify,
}

impl Alerting {
    /// Reads the settings. Links lead to `usual_url` unless they name another.
    pub(crate) fn new(config: &Config, usual_url: String, general: watch::Receiver<General>) -> Self {
        Self { public_url: config.web.public_url.clone(), usual_url, general, run_ended: Notify::new() }
    }

    pub(crate) fn notices(&self) -> Notices {
        let general = self.general.borrow();
        Notices::new(self.public_url.as_ref().or(general.public_url.as_ref()).unwrap_or(&self.usual_url))
    }
}

/// Returns the rules of `[[alerts]]`.
pub fn rules(config: &Config) -> Vec<Rule> {
    config.alerts.iter().enumerate().map(|(index, settings)| settings.rule(index)).collect()
}
