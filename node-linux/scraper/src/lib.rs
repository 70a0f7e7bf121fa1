//! From a web page to an item in the queue. It knows nothing of elections.
//!
//! `schedule` starts a `run` for each site. An item then passes four modules: `fetch` gets its page, `extract` reads
//! it, `remember` decides whether it is news, and `deliver` publishes it.
//!
//! - `role`, `schedule`, `leader`: the role; when each site has a run; the requests to the leader.
//! - `run`: one run. `baseline.rs` reads what the database has, `look.rs` crawls, and `settle.rs` writes the state.
//! - `fetch`: `crawl.rs` chooses the pages, `robots.rs` and `pace.rs` decide whether and when, `client.rs` sends
//!   and retries requests, and `browser.rs` runs the scripts of a page.
//! - `extract`: items and links from a page, by the site's selectors or through `symphony-extract`.
//! - `remember`: the state of a site, which `folder.rs` lists; `sort.rs`, `layout.rs` and `gone.rs` compare a run with the journal.
//!   `agreement.rs` decides whether a cached page may be used, and `rereading.rs` what an upgrade has changed.
//! - `deliver`: `publish.rs` sends items to the queue, `again.rs` those that it has lost, and `runs.rs` the
//!   start, gone items and result of a run; `report.rs` writes CSV and JSON, and `upload.rs` sends them by FTP.
//! - `progress`: what users see of a run: figures, findings, terminal.
//! - `plan`, `preview`: the compiled settings of a site; a run without state, for `symphony preview` and the pages.
//! - `download`: fetches a supplier's price list for the manager and for `symphony preview`.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod compat;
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
    compat::{Wiring, run_wired},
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
