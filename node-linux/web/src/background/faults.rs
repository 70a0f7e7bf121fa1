//! Keeps this node's copy of the managers' faults, and adds those that only a web node can see.

use std::time::Duration;

use futures_util::future::join_all;
use symphony_cluster::operate::Cluster;
use symphony_pipeline::faults::{
    ClusterHealth, FAULTS_PATH, Fault, FaultList, FaultLog, Observation, Subject, observe_every,
};
use symphony_protocols::{http::ClientError, unix_time::now_ms};
use tokio::time::{Instant, sleep};

use super::database_health;
use crate::{
    WebState,
    managers::{MANAGER_ADVICE, Managers},
};

/// Longest wait for a manager, which answers from its memory.
const MANAGER_TIMEOUT: Duration = Duration::from_secs(3);

/// Updates [`WebState::faults`], until dropped.
pub(crate) async fn watch(web: WebState, managers: Managers, cluster: Cluster) {
    let fault_after = web.config.mail.fault_after;
    let mut own_log = FaultLog::new(fault_after);
    let mut observed_at = Instant::now();
    loop {
        sleep(observe_every(fault_after)).await;
        web.database.rest().await;

        let mut own = Observation::default();
        let reported = ask_managers(&managers, &mut own).await;
        if reported.is_none() {
            own.faults.extend(cluster_faults(&web, &cluster).await);
        }
        let step = observed_at.elapsed();
        observed_at += step;
        own_log.update(own, step, now_ms());
        own_log.forget_ended();

        let mut faults = reported.unwrap_or_default();
        faults.extend(own_log.shown());
        faults.sort_by_key(|fault| fault.subject);
        web.faults.send_replace(faults);
    }
}

/// Returns the faults of all managers, each once; none if no manager reports. Adds those that do not answer to `own`.
async fn ask_managers(managers: &Managers, own: &mut Observation) -> Option<Vec<Fault>> {
    let ask = |url| managers.client.get_json::<FaultList>(url, FAULTS_PATH, MANAGER_TIMEOUT);
    let responses = join_all(managers.urls.iter().map(|url| ask(url.as_str()))).await;

    let mut reported: Option<Vec<Fault>> = None;
    for (url, response) in managers.urls.iter().zip(responses) {
        match response {
            Ok(FaultList { mut faults }) => {
                let known = reported.get_or_insert_default();
                faults.retain(|fault| known.iter().all(|known| known.id != fault.id));
                known.extend(faults);
            }
            // A manager of an earlier release lacks the route.
            Err(ClientError::Refused { status: 404, .. }) => {}
            Err(error) => {
                let id = format!("manager-{url}");
                let cause = format!("{url}: {error}");
                own.faults.push(Fault::new(&id, Subject::Manager, "Manager", &cause, MANAGER_ADVICE, now_ms()));
            }
        }
    }
    reported
}

/// Returns the faults of members and certificates, which otherwise a manager reports.
async fn cluster_faults(web: &WebState, cluster: &Cluster) -> Vec<Fault> {
    let Ok(report) = cluster.report().await else { return Vec::new() };
    // The same conversion as over HTTP, so that both roles see the same faults.
    let Ok(health) = serde_json::to_value(report).and_then(serde_json::from_value::<ClusterHealth>) else {
        return Vec::new();
    };

    let mut faults = health.member_faults(!database_health::is_up(&web.health), now_ms());
    faults.extend(Fault::from_certificates(health.certificate_alarms().collect(), now_ms()));
    faults
}
