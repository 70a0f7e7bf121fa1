//! The configuration: a TOML file, environment variables and flags.

pub mod section;
mod site;

use std::{ffi::OsString, path::PathBuf};

pub use section::*;
pub use symphony_config::{ConfigError, Role, Secret, Setting};

/// The sources of a configuration.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Configuration file. The default is `SYMPHONY_CONFIG`, or else `symphony.toml` if it exists.
    pub file: Option<PathBuf>,
    /// Environment variables.
    pub variables: Vec<(OsString, OsString)>,
    /// Flags. The last one for a key wins.
    pub settings: Vec<Setting>,
    /// Role whose required keys are checked.
    pub role: Option<Role>,
}

impl Sources {
    /// Reads, merges and checks all sources. The error has all problems, with the source of each.
    pub fn load(&self) -> Result<Loaded, ConfigError> {
        let Self { file, variables, settings, role } = self.clone();
        let live = symphony_config::Sources { file, variables, settings, role }.load()?;
        Ok(Loaded { config: live.config.clone().into(), live })
    }
}

/// A configuration with the source of each value.
#[derive(Clone, Debug)]
pub struct Loaded {
    /// The configuration. It has only those sites whose settings fit a [`Site`].
    pub config: Config,
    live: symphony_config::Loaded,
}

impl Loaded {
    /// Returns the sites of `[[scraper.sites]]` with all their settings.
    #[must_use]
    pub fn sites(&self) -> &[SiteSettings] {
        &self.live.config.scraper.sites
    }

    /// Returns whether the file, the environment or a flag sets this key, even to its default.
    #[must_use]
    pub fn is_set(&self, section: &str, key: &str) -> bool {
        self.live.is_set(section, key)
    }

    /// Returns the keys that are set, each with its value and its source: `symphony.toml:3`, or the name of a variable
    /// or flag.
    #[must_use]
    pub fn origins(&self) -> Vec<(String, String, String)> {
        self.live.origins()
    }
}
