//! Tells users about changes: the settings of the leader, and the wording of mails and of requests to webhooks.

mod letter;
mod line;
mod list_notices;
mod notices;
pub mod webhook;

use std::time::Duration;

use symphony_config::{Additions, Config, PathPattern};
use symphony_model::{
    alert::{Rule, Rules},
    feed::FeedSettings,
    run::is_report,
};
use tokio::sync::Notify;

pub(crate) use self::list_notices::{list_page, standing};
pub use self::{
    line::Line,
    notices::{Notices, encoded, many},
};

/// What a leader reads and reports.
pub(crate) struct Alerting {
    pub(crate) rules: Rules,
    /// The price lists that become items.
    pub(crate) feeds: Vec<FeedSettings>,
    pub(crate) notices: Notices,
    /// Whether each run that has changed something causes a mail.
    pub(crate) mails_runs: bool,
    /// Whether each report causes a mail.
    pub(crate) mails_reports: bool,
    /// `retention.changes`.
    pub(crate) changes_kept: Option<Duration>,
    /// Tells the outbox that a run has ended.
    pub(crate) run_ended: Notify,
}

impl Alerting {
    /// Reads the settings. `own_url` is the base URL of this node.
    pub(crate) fn new(config: &Config, additions: &Additions, own_url: &str) -> Self {
        let pages = additions.web.public_url.as_ref().or(config.web.managers.first());
        Self {
            rules: Rules::from_iter(rules(additions)),
            feeds: additions.feeds.clone(),
            notices: Notices::new(pages.map_or(own_url, String::as_str)),
            mails_runs: additions.mail.run_digest.unwrap_or(additions.alerts.is_empty()),
            mails_reports: additions.mail.reports,
            changes_kept: additions.retention.changes,
            run_ended: Notify::new(),
        }
    }

    /// Returns the first feed whose pattern fits a path. The scraper's reports belong to none.
    pub(crate) fn feed_of(&self, path: &str) -> Option<&FeedSettings> {
        let fits = |feed: &&FeedSettings| PathPattern::try_from(feed.path.clone()).is_ok_and(|it| it.matches_end(path));
        self.feeds.iter().filter(|_| !is_report(path)).find(fits)
    }
}

/// For programs that serve the routes by themselves. They have no settings for alerts, and get a mail for every file.
impl Default for Alerting {
    fn default() -> Self {
        Self { mails_reports: true, ..Self::new(&Config::default(), &Additions::default(), "") }
    }
}

/// Returns the rules of `[[alerts]]`.
pub fn rules(additions: &Additions) -> Vec<Rule> {
    additions.alerts.iter().enumerate().map(|(index, settings)| settings.rule(index)).collect()
}
