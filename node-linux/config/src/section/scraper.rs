//! Section `[scraper]`.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};

use super::{Site, any};

/// Scraper role.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scraper {
    /// HTTP address of health and metrics.
    pub operations: SocketAddr,
    /// Time from the end of a run to the start of the next; none for a single run.
    #[serde(with = "crate::duration::option")]
    pub every: Option<Duration>,
    /// Folder of the state: published items, cached pages, and files before their upload.
    pub state: PathBuf,
    /// Sites whose settings fit a [`Site`]. [`Loaded::sites`](crate::Loaded::sites) returns all.
    pub sites: Vec<Site>,
}

impl Default for Scraper {
    fn default() -> Self {
        Self { operations: any(8092), every: None, state: "symphony-data/scraper".into(), sites: Vec::new() }
    }
}
