//! Asks all sources for their faults, and updates the log.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use futures_util::future::join_all;
use symphony_client::WebClient;
use symphony_pipeline::{
    faults::{ClusterHealth, Fault, Observation, Subject},
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_protocols::{tls::Expiry, unix_time::now_ms};
use symphony_service::listen::CERTIFICATE;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{SharedLog, letters::LetterCauses, seconds::SecondsSearch};
use crate::api::pipeline::PipelineSources;

/// Longest wait for the report on the cluster. A node waits up to four seconds for a leader that is silent.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(6);

/// The sources of the faults.
pub(crate) struct Observer {
    pub(crate) log: SharedLog,
    /// Time between two observations.
    pub(crate) every: Duration,
    pub(crate) pipeline: Arc<PipelineSources>,
    /// Base URLs of the web nodes.
    pub(crate) web: Vec<String>,
    /// Sends the token only to private web nodes.
    pub(crate) client: WebClient,
    /// This manager's certificates.
    pub(crate) expiries: Vec<Expiry>,
    /// The stages whose failure is no fault.
    pub(crate) unwatched: Vec<Subject>,
}

impl Observer {
    /// Runs until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let work = async {
            let mut letters = LetterCauses::default();
            let mut seconds = SecondsSearch::new(self.pipeline.seconds_seen.clone());
            let mut observed_at = Instant::now();
            loop {
                sleep(self.every).await;
                self.pipeline.database.rest().await;
                let observation = self.observe(&mut letters, &mut seconds).await;

                let step = observed_at.elapsed();
                observed_at += step;
                self.log.send_modify(|log| log.update(observation, step, now_ms()));
            }
        };
        shutdown.run_until_cancelled(Box::pin(work)).await;
    }

    async fn observe(&self, letters: &mut LetterCauses, seconds: &mut SecondsSearch) -> Observation {
        let cluster = self.ask_cluster().await;
        self.pipeline.cluster.send_replace(cluster.clone());
        let (stages, letters, mut certificates) =
            tokio::join!(self.pipeline.diagnose(), letters.faults(&self.pipeline.letters), self.certificate_alarms());

        let now_ms = now_ms();
        let mut seen = Observation::default();
        seen.faults.extend(stages.iter().filter_map(|stage| Fault::from_stage(stage, now_ms)));
        seen.faults.retain(|fault| !self.unwatched.contains(&fault.subject));
        if seen.has(Subject::Database) {
            // A leader needs the database.
            seen.set_aside(Subject::Leader);
            seen.set_aside(Subject::Publisher);
        } else {
            seen.faults.extend(seconds.fault(&self.pipeline.database).await);
        }
        if seen.has(Subject::Queue) || seen.has(Subject::Files) {
            // A scraper needs both servers.
            seen.set_aside(Subject::Scraper);
        }

        match letters {
            Some(faults) => seen.faults.extend(faults),
            None => seen.set_aside(Subject::Letters),
        }
        match &cluster {
            Some(cluster) => {
                seen.faults.extend(cluster.member_faults(seen.has(Subject::Database), now_ms));
                certificates.extend(cluster.certificate_alarms());
            }
            None => seen.unknown.extend([Subject::Member, Subject::Certificate]),
        }
        seen.faults.extend(Fault::from_certificates(certificates, now_ms));
        seen
    }

    /// Returns the report of the leader, or of the first other node that answers.
    async fn ask_cluster(&self) -> Option<ClusterHealth> {
        for url in self.pipeline.known_leader.nodes(&self.web) {
            match self.client.get_json(&url, "/v1/cluster", CLUSTER_TIMEOUT).await {
                Ok(cluster) => return Some(cluster),
                Err(error) => tracing::debug!(url, %error, "no report on the cluster"),
            }
        }
        None
    }

    /// Returns the alarms about the certificates of this manager and of the scrapers.
    async fn certificate_alarms(&self) -> Vec<String> {
        let ask = async |url: &String| {
            let report = within(SOURCE_TIMEOUT, self.client.health(url)).await.ok()?;
            report.error_of(CERTIFICATE)
        };
        let of_scrapers = join_all(self.pipeline.scrapers.iter().map(ask)).await;
        let own = self.expiries.iter().filter_map(|expiry| expiry.alarm(SystemTime::now()));
        own.chain(of_scrapers.into_iter().flatten()).collect()
    }
}
