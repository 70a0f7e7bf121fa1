//! Requests `monitor.url` while the cluster can store. A dead machine sends no notice, but the monitor misses the requests.

use std::{sync::Arc, time::Duration};

use symphony_config::Secret;
use symphony_notify::webhook::{WebhookClient, WebhookError};
use symphony_pipeline::storing::blocks_storing;
use symphony_protocols::tls::Tls;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::{
    api::pipeline::PipelineSources,
    faults::{Route, RouteErrors},
};

/// Longest wait after a cycle without a successful request, so that a failover does not cost a whole interval.
const RETRY_AFTER: Duration = Duration::from_secs(5);

pub(crate) struct Monitor {
    pub(crate) url: Secret,
    pub(crate) every: Duration,
    pub(crate) tls: Tls,
    pub(crate) pipeline: Arc<PipelineSources>,
    pub(crate) errors: RouteErrors,
}

impl Monitor {
    /// Runs until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let work = async {
            loop {
                let began_at = Instant::now();
                if !self.can_store().await {
                    sleep(self.every.min(RETRY_AFTER)).await;
                    continue;
                }
                let error = self.request().await.err().map(|error| error.to_string());
                self.errors.set(Route::Monitor, error);
                sleep_until(began_at + self.every).await;
            }
        };
        shutdown.run_until_cancelled(Box::pin(work)).await;
    }

    async fn can_store(&self) -> bool {
        !self.pipeline.diagnose().await.stages.iter().any(blocks_storing)
    }

    async fn request(&self) -> Result<(), WebhookError> {
        WebhookClient::new(&self.tls)?.call_monitor(self.url.expose()).await
    }
}
