//! Tells the leader that this manager runs, so that the loss of one of several managers is noticed.

use symphony_client::WebClient;
use symphony_faults::{
    replicas::{CHECK_IN_EVERY, CHECK_IN_PATH, CheckIn},
    stages::SOURCE_TIMEOUT,
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::known_leader::KnownLeader;

pub(crate) struct CheckIns {
    /// The port on which this manager listens.
    pub(crate) port: u16,
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
}

impl CheckIns {
    /// Checks in until `stop`. Says goodbye only if an operator has asked for the `shutdown`.
    pub(crate) async fn run(self, stop: CancellationToken, shutdown: CancellationToken) {
        let repeat = async {
            loop {
                self.send(false).await;
                sleep(CHECK_IN_EVERY).await;
            }
        };
        stop.run_until_cancelled(repeat).await;

        if shutdown.is_cancelled() {
            self.send(true).await;
        }
    }

    async fn send(&self, is_leaving: bool) {
        let Some(leader) = self.known_leader.current() else { return };
        let name = format!("{}:{}", rustix::system::uname().nodename().to_string_lossy(), self.port);
        let check_in = CheckIn { name, is_leaving };

        // Other tasks report a leader that does not answer.
        if let Err(error) = self.client.post_json::<()>(&leader.url, CHECK_IN_PATH, &check_in, SOURCE_TIMEOUT).await {
            tracing::debug!(%error, "the leader has not taken the check-in");
        }
    }
}
