//! How commands find a `symphony dev` that runs in their working directory.

use std::{fs, path::Path};

use symphony_config::Config;
use symphony_protocols::http::Bearer;

use super::{
    options::DATA_FOLDER,
    plan::{MANAGER_FILE, TOKEN_FILE, URLS_FILE},
};

/// The latest `symphony dev` in the working directory, as its data folder tells.
pub(crate) struct RunningDev {
    /// Base URLs of its nodes.
    pub(crate) nodes: Vec<String>,
    /// Base URL of its manager.
    pub(crate) manager: Option<String>,
    bearer: Bearer,
}

impl RunningDev {
    /// Reads the data folder. A command that is configured for a cluster must never reach `dev` instead, and gets none.
    pub(crate) fn find(config: &Config) -> Option<Self> {
        if config.api.bearer().is_ok() || !config.node.members.is_empty() {
            return None;
        }
        let read = |name| fs::read_to_string(Path::new(DATA_FOLDER).join(name)).ok();
        Some(Self {
            nodes: read(URLS_FILE)?.lines().map(str::to_owned).collect(),
            manager: read(MANAGER_FILE).map(|url| url.trim().to_owned()),
            bearer: Bearer::new(&read(TOKEN_FILE)?).ok()?,
        })
    }

    /// Returns the token for requests to `url`. The token of `dev` goes to nobody else.
    pub(crate) fn bearer_for(url: &str, dev: Option<Self>, config: &Config) -> Option<Bearer> {
        let dev = dev.filter(|dev| dev.nodes.iter().chain(&dev.manager).any(|own| own == url));
        dev.map(|dev| dev.bearer).or_else(|| config.api.bearer().ok())
    }
}
