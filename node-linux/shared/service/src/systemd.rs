//! Readiness and watchdog of systemd: see sd_notify(3).
//!
//! A process is ready and alive while its own HTTP server and its election thread answer. Neither needs a quorum or a
//! database. Otherwise the first node of a cluster could not start, and an outage would restart all nodes.

use std::{env, sync::OnceLock, time::Duration};

use sd_notify::NotifyState;
use symphony_adapters::driver::Commander;
use tokio::time::sleep;

use crate::own_client::own_client;

/// Variables that systemd means for this process, not for its children.
pub const VARIABLES: [&str; 3] = ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"];

/// Longest wait for this process's own HTTP server.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after that server has not answered.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The election of this process. Like systemd's socket, it exists once.
static ELECTION: OnceLock<Commander> = OnceLock::new();

/// Makes the watchdog depend on this election.
pub fn watch_election(commander: Commander) {
    ELECTION.get_or_init(|| commander);
}

/// Reports readiness when the server at `base_url` answers, and then feeds the watchdog. Does nothing without systemd.
pub(crate) async fn notify(base_url: String) {
    if env::var_os("NOTIFY_SOCKET").is_none() {
        return;
    }
    let Some(client) = own_client(ANSWER_TIMEOUT) else { return };
    let url = format!("{base_url}/healthz");
    let mut state = NotifyState::Ready;
    loop {
        while let Err(error) = client.get(&url).send().await.and_then(reqwest::Response::error_for_status) {
            tracing::warn!(%error, "systemd is not notified, because this process does not answer its own request");
            sleep(RETRY_INTERVAL).await;
        }
        if let Some(election) = ELECTION.get()
            && election.view().await.is_err()
        {
            return;
        }
        if let Err(error) = sd_notify::notify(&[state]) {
            tracing::warn!(%error, "cannot notify systemd");
        }
        state = NotifyState::Watchdog;
        let Some(timeout) = sd_notify::watchdog_enabled() else { return };
        sleep(timeout / 4).await;
    }
}
