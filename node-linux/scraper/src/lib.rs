//! From a web page to an item in the queue. It knows nothing of elections.
//!
//! `schedule` starts a `run` for each site. An item then passes four modules: `fetch` gets its page, `extract` reads
//! it, `remember` decides whether it is news, and `deliver` publishes it.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod deliver;
mod digest;
mod error;
mod extract;
mod fetch;
pub mod metric_help;
mod plan;
pub mod preview;
pub mod progress;
mod remember;
pub mod role;
pub mod run;
mod schedule;

pub use deliver::upload::{Upload, UploadError};
pub use error::ScrapeError;
pub use fetch::destinations::is_public_host;
pub use progress::{Progress, SiteProgress, Totals, findings::Severity};
pub use remember::trace;
pub use schedule::{LatestFindings, Wiring, run, run_sites, run_wired};
