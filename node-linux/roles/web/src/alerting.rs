//! The links in the leader's notices, and the signal that wakes its outbox.

use std::sync::Arc;

use symphony_config::Config;
use symphony_notify::{Notices, Phrasing, preferences::General};
use tokio::sync::{Notify, watch};

/// The settings that the leader needs to write alerts.
pub struct Alerting {
    /// `web.public_url`, and the base URL of the pages if nobody has set one.
    public_url: Option<String>,
    usual_url: String,
    general: watch::Receiver<General>,
    phrasing: Arc<dyn Phrasing>,
    /// Tells the outbox that a run has ended.
    pub(crate) run_ended: Notify,
}

impl Alerting {
    /// Reads the settings. Links lead to `usual_url` unless they name another.
    pub(crate) fn new(
        config: &Config,
        usual_url: String,
        general: watch::Receiver<General>,
        phrasing: Arc<dyn Phrasing>,
    ) -> Self {
        Self { public_url: config.web.public_url.clone(), usual_url, general, phrasing, run_ended: Notify::new() }
    }

    pub fn notices(&self) -> Notices {
        Notices::new(&self.pages(), self.phrasing.clone())
    }

    /// Returns the base URL of the pages.
    pub(crate) fn pages(&self) -> String {
        let general = self.general.borrow();
        self.public_url.as_ref().or(general.public_url.as_ref()).unwrap_or(&self.usual_url).clone()
    }
}
