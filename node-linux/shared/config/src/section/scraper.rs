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
    /// The sites to scrape.
    pub sites: Vec<Site>,
    /// Whether the CSV report begins with a byte order mark.
    pub csv_byte_order_mark: bool,
    /// Whether the queue also gets messages about runs: their start, gone items and result.
    pub run_messages: bool,
    /// Most runs at once. An eighth of them may be large.
    pub runs_max: usize,
    /// The browser for sites that need one: a program, or the address of its DevTools; by default the installed Chromium.
    pub browser: Option<String>,
}

impl Default for Scraper {
    fn default() -> Self {
        Self {
            operations: any(8092),
            every: None,
            state: "symphony-data/scraper".into(),
            sites: Vec::new(),
            csv_byte_order_mark: true,
            run_messages: true,
            runs_max: 32,
            browser: None,
        }
    }
}
