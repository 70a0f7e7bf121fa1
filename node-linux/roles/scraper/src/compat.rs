//! The names by which a test of release 0.2 calls this crate, with the section of the library `symphony`.

use std::sync::Arc;

use symphony_config::{Scraper, Site};
use symphony_protocols::{broker::Broker, tls::Tls};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{Connections, LatestFindings, Progress, ScrapeError, Upload};

/// The fields of [`Connections`], and `scraper.run_messages` as `reports_runs`.
#[expect(missing_docs, reason = "`Connections` describes them")]
pub struct Wiring {
    pub tls: Tls,
    pub broker: Arc<dyn Broker>,
    pub reports_runs: bool,
    pub upload: Arc<dyn Upload>,
    pub progress: watch::Sender<Progress>,
    pub findings: watch::Sender<LatestFindings>,
    pub shutdown: CancellationToken,
}

/// Works like [`run`](crate::run()), with `sites` in the place of those in `settings`.
pub async fn run_wired(
    settings: &(impl Clone + Into<Scraper>),
    sites: &[Site],
    wiring: Wiring,
) -> Result<(), ScrapeError> {
    let Wiring { tls, broker, reports_runs, upload, progress, findings, shutdown } = wiring;
    let settings = Scraper { sites: sites.to_vec(), run_messages: reports_runs, ..settings.clone().into() };
    crate::run(&settings, Connections { tls, broker, leader: None, upload, progress, findings, shutdown }).await
}
