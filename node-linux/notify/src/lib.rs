//! Tells users about changes: the settings of the leader, and the wording of mails and of requests to webhooks and services.

pub mod dry_run;
mod escape;
mod letter;
mod line;
mod list_notices;
mod notices;
mod refusal;
pub mod sample;
pub mod services;
pub mod webhook;

use symphony_config::Config;
use symphony_model::alert::Rule;

pub use self::list_notices::{list_page, standing};
pub use self::{
    line::Line,
    notices::{Notices, encoded, many},
};

/// Returns the rules of `[[alerts]]`.
pub fn rules(config: &Config) -> Vec<Rule> {
    config.alerts.iter().enumerate().map(|(index, settings)| settings.rule(index)).collect()
}
