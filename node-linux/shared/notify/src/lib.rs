//! Words notifications, and sends those that go over HTTP.
//!
//! - `notices`: the wording of alerts, summaries and problems of sites. `line` describes one change, and `draft` lays a
//!   notice out. `file_notices`, `silence_notices`, `wording`: the mails about files, silences, links and leaders.
//!   `text`: helpers.
//! - `list_notices`, `limit_notices`: the problems of tables and of limits. `phrasing`: where an application adds its words.
//! - `webhook`: posts a row of the outbox. `receiver` and `refusal` read the response.
//! - `services`: the request of each notification service, in a file of its name. `escape` keeps a shop's words as text.
//! - `mail`: the mailer of an account, with its tokens. `preferences`: the mail server, the time zone and the base of
//!   links, as the Settings page stores them.
//! - `sample`, `dry_run`: try a channel or a rule.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod draft;
pub mod dry_run;
mod escape;
mod file_notices;
mod limit_notices;
mod line;
mod list_notices;
mod mail;
mod notices;
mod phrasing;
pub mod preferences;
mod receiver;
mod refusal;
pub mod sample;
pub mod services;
mod silence_notices;
mod text;
pub mod webhook;
pub mod wording;

use symphony_config::Config;
use symphony_model::alert::Rule;

pub use self::{
    draft::{Draft, Entry, Note},
    limit_notices::{describe_muted_limit, muted_limit_remedy},
    line::{Line, VALUE_LEN_MAX},
    list_notices::{describe_list_state, list_page},
    mail::MailAccount,
    notices::{LISTED_MAX, Notices},
    phrasing::{Nouns, Phrasing, PlainPhrasing},
    text::{describe_pages, encoded, format_money, many, short_line},
};

/// Returns the rules of `[[alerts]]`.
pub fn rules(config: &Config) -> Vec<Rule> {
    config.alerts.iter().enumerate().map(|(index, settings)| settings.rule(index)).collect()
}
