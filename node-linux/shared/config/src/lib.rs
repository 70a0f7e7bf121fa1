//! The configuration: a TOML file, environment variables and flags.
//!
//! A key comes from the first of these that sets it:
//! 1. a flag: `--set node.id=2`, or an option of the role;
//! 2. an environment variable: `SYMPHONY_NODE__ID=2`; an empty one sets nothing;
//! 3. the file: `id = 2` under `[node]`;
//! 4. the default.
//!
//! Values of variables and flags are plain text for text keys, and TOML for others. `KEY_file`
//! (`SYMPHONY_SECTION__KEY_FILE`) names a file with such a value.
//!
//! A new setting is a field of its section with a default, a check in `validate`, and a line with a comment in
//! `symphony.example.toml`, from which `docs/settings.md` is generated. A new list of tables is a `Vec` in [`Config`].
//! The loader finds both through serde.
//!
//! - `section`, `alerts`: every setting, with its default.
//! - `validate`: the checks of values.
//! - `load`, `tree`, `environment`, `secret_file`, `deserialize`: merge file, variables and flags into a [`Config`].
//! - `definition`: sites, feeds and rules as JSON, for the database and the API. `mistake`: why a request is refused.
//! - `public_hosts`: which hosts are private. `feed_download`: the request for the list of a feed with a `url`.
//! - `error`, `origin`, `known_keys`, `secrecy`: messages that name the line of a mistake, and the key that was meant.
//! - `data_before_retention`: exempts data from the default limits if they were stored before anything was deleted.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod account;
mod alerts;
mod data_before_retention;
pub mod definition;
mod deserialize;
pub mod duration;
mod environment;
mod error;
mod feed_download;
mod ftp;
mod known_keys;
pub mod limit;
mod load;
mod mail;
mod mistake;
mod origin;
mod path;
mod pattern;
mod public_hosts;
mod public_url;
mod role;
mod secrecy;
mod secret_file;
pub mod section;
#[cfg(test)]
mod tests;
mod text_file;
mod tree;
mod validate;

pub use symphony_model::secret::Secret;

pub use self::{
    account::without_accounts,
    alerts::AlertSettings,
    error::ConfigError,
    feed_download::list_link,
    ftp::{ftp_client, ftp_server},
    load::{Loaded, Setting, Sources},
    mail::{is_sender, mail_client},
    mistake::Mistake,
    pattern::PathPattern,
    public_hosts::{is_listed, is_local, is_public, is_public_host, is_public_without_fields},
    role::Role,
    secrecy::without_secrets,
    section::*,
    validate::{
        site::{Matcher, decimal_separator, header},
        text::{host_and_port, http_url, page_url},
    },
};
