//! Options of all commands that read the configuration.

use std::{ffi::OsStr, path::PathBuf};

use clap::{Arg, Args, Command, builder::TypedValueParser, error::ErrorKind};
use symphony_config::Setting;

/// Options that may stand before or after the command. Those after it take precedence.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// Configuration file [default: symphony.toml in the working directory, if there is one]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Set a key, such as node.id=2; lists and tables are written as in TOML
    #[arg(long = "set", value_name = "SECTION.KEY=VALUE", value_parser = SettingParser)]
    settings: Vec<Setting>,
    /// Format of the log
    #[arg(long, value_name = "FORMAT", value_parser = ["text", "json"])]
    log_format: Option<String>,
}

impl Options {
    /// Returns the configuration keys that the options set.
    pub(crate) fn settings(&self) -> impl Iterator<Item = Setting> {
        let format = setting("--log-format", "log.format", self.log_format.as_ref());
        self.settings.iter().cloned().chain(format)
    }
}

/// Returns the key that `flag` sets, if it was given.
pub(crate) fn setting(flag: &str, key: &str, value: Option<&String>) -> Option<Setting> {
    value.map(|value| Setting { flag: flag.to_owned(), key: key.to_owned(), value: value.clone() })
}

/// Reads `--set`. After the error of a plain function, clap would repeat the value, which may be a secret.
#[derive(Clone)]
struct SettingParser;

impl TypedValueParser for SettingParser {
    type Value = Setting;

    fn parse_ref(&self, command: &Command, _: Option<&Arg>, text: &OsStr) -> Result<Setting, clap::Error> {
        let refusal = "invalid value for '--set': expected SECTION.KEY=VALUE";
        let parts = text.to_str().and_then(|text| text.split_once('='));
        let (key, value) = parts.ok_or_else(|| command.clone().error(ErrorKind::ValueValidation, refusal))?;
        Ok(Setting { flag: format!("--set {key}"), key: key.to_owned(), value: value.to_owned() })
    }
}

/// Options of `serve`, and of the commands that work on its data.
#[derive(Debug, Args)]
pub(crate) struct DataOptions {
    #[command(flatten)]
    pub(crate) options: Options,
    /// Folder of all data, except for a database that database.url names
    #[arg(long = "data", value_name = "DIR", default_value = crate::data_folder::DEFAULT)]
    pub(crate) folder: PathBuf,
}
