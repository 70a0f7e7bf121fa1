//! Requests `monitor.url` while the cluster can store. A dead machine sends no notice, but the monitor misses the requests.

use std::{sync::Arc, time::Duration};

use symphony_adapters::{backoff::Backoff, tls::Tls};
use symphony_config::Secret;
use symphony_faults::storing::blocks_storing;
use symphony_notify::webhook::{WebhookClient, WebhookError};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::{
    api::pipeline::PipelineSources,
    faults::{Route, RouteErrors},
};

/// Wait after a cycle without a successful request, so that a failover or a lost request does not cost a whole interval.
/// It grows while requests keep failing.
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
            let mut retry = Backoff::new(self.every.min(RETRY_AFTER), self.every);
            loop {
                let began_at = Instant::now();
                if !self.can_store().await {
                    sleep(self.every.min(RETRY_AFTER)).await;
                    continue;
                }

                let error = self.request().await.err().map(|error| error.to_string());
                let next_at = match error {
                    Some(_) => Instant::now() + retry.next_wait(),
                    None => {
                        retry.reset();
                        began_at + self.every
                    }
                };
                self.errors.set(Route::Monitor, error);
                sleep_until(next_at).await;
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
