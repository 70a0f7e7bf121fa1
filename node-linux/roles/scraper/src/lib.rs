//! The scraper: reads the pages of shops, and publishes their new and changed items to the queue.
//!
//! `schedule` starts a `run` for each site. An item then passes four modules:
//!
//! 1. `fetch` crawls the site, and gets the item's page.
//! 2. `extract` reads the item from the page, by the site's selectors or through `symphony-extract`.
//! 3. `state` compares the item with what earlier runs have published.
//! 4. `publish` sends the item to the queue, and the report of the run to the FTP server.
//!
//! There are three entry points: `role` is the scraper as a service, `preview` reads a site without state, and
//! `download` fetches a supplier's price list.
//!
//! The other modules are shared: `plan` (the compiled settings of a site), `page`, `urls`, `hash`, `memory` (limits
//! over all runs), `progress` (what users see of a run) and `leader` (requests to the leader).
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod download;
mod error;
mod extract;
mod fetch;
mod hash;
mod leader;
mod memory;
pub mod metric_help;
mod page;
mod plan;
pub mod preview;
pub mod progress;
mod publish;
pub mod role;
mod run;
mod schedule;
mod state;
mod urls;

pub use self::{
    download::download,
    error::ScrapeError,
    leader::Leader,
    progress::{
        Progress, SiteProgress, Totals,
        findings::{LatestFindings, Severity},
    },
    publish::upload::{Upload, UploadError},
    schedule::{Connections, run},
    state::trace,
};
