//! The scraper: reads the pages of sites, and publishes their new and changed items to the queue.
//!
//! `schedule` starts a `run` for each site. An item then passes four modules:
//!
//! 1. `fetch` crawls the site, and gets the item's page.
//! 2. `extract` reads the item from the page, by the site's selectors.
//! 3. `state` compares the item with what earlier runs have published.
//! 4. `publish` sends the item to the queue, and the report of the run to the FTP server.
//!
//! A site without selectors needs an [`page_reader::PageReader`], such as the price tracker. The program passes it in,
//! and this crate does not depend on it. The search for the pages of such a site is here, in `extract::search` and
//! `fetch::crawl::explore`. It runs only if `SitePlan::explores`.
//!
//! There are three entry points: `role` is the scraper as a service, `preview` reads a site without state, and
//! `download` fetches the file of a table.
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
pub mod page_reader;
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
