//! Keeps this node's copy of the managers' faults, and adds those that only a web node can see.
//!
//! No manager can report the faults of managers and replicas. So the leader puts their notices into the outbox, where they
//! wait for a manager.

use std::time::Duration;

use futures_util::future::join_all;
use symphony_cluster::operate::Cluster;
use symphony_model::{alert::Recipients, records::Token};
use symphony_pipeline::{
    faults::{ClusterHealth, FAULTS_PATH, Fault, FaultList, FaultLog, Observation, Subject, observe_every, wording},
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_protocols::{http::ClientError, unix_time::now_ms};
use symphony_store::DatabaseError;
use tokio::time::{Instant, sleep};

use super::{as_over_http, database_health};
use crate::{
    WebState,
    managers::{MANAGER_ADVICE, Managers},
};

/// Longest wait for a manager, which answers from its memory.
const MANAGER_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest wait for the database to take a notice. The pages get no new faults meanwhile.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// The name under which the database keeps the faults that leaders have reported.
const PREFERENCE: &str = "mailed_faults_of_leaders";

/// Updates [`WebState::faults`], until dropped.
pub(crate) async fn watch(web: WebState, managers: Managers, cluster: Cluster) {
    let fault_after = web.config.mail.fault_after;
    let mut own = OwnFaults { log: FaultLog::new(fault_after), restored_term: None, is_unsaved: false };
    // For the pages, while no manager reports. A manager sends the notices about these faults after its return.
    let mut stand_in = FaultLog::new(fault_after);
    let mut observed_at = Instant::now();
    loop {
        sleep(observe_every(fault_after)).await;
        web.database.rest().await;

        let mut seen = Observation::default();
        let reported = ask_managers(&managers, &mut seen).await;
        let token = web.leadership.current().promoted;
        if let Some(token) = &token {
            observe_replicas(&web, token, &mut seen).await;
        }
        seen.explain_replicas(reported.as_deref().unwrap_or_default());
        let of_cluster = if reported.is_none() { cluster_faults(&web, &cluster).await } else { Vec::new() };

        let step = observed_at.elapsed();
        observed_at += step;
        own.log.update(seen, step, now_ms());
        stand_in.update(Observation::new(of_cluster), step, now_ms());
        stand_in.forget_ended();

        let mut faults = reported.unwrap_or_else(|| stand_in.shown());
        faults.extend(own.log.shown());
        faults.sort_by_key(|fault| fault.subject);
        web.faults.send_replace(faults);

        // The manager of `symphony serve` is a part of this process.
        let Some(token) = token.filter(|_| !web.is_standalone) else {
            own.log.forget_ended();
            continue;
        };
        if let Err(error) = within(REPORT_TIMEOUT, own.report(&web, &token)).await {
            tracing::debug!(error, "cannot report the faults of managers and replicas yet");
        }
    }
}

/// The faults of managers and replicas.
struct OwnFaults {
    log: FaultLog,
    /// The term in which the log has taken over what earlier leaders have reported.
    restored_term: Option<u64>,
    /// Whether the database lacks the latest notice's effect on the log.
    is_unsaved: bool,
}

impl OwnFaults {
    /// Adds the notice that is due to the outbox.
    async fn report(&mut self, web: &WebState, token: &Token) -> Result<(), DatabaseError> {
        if self.restored_term != Some(token.term) {
            self.log.restore(web.database.preference(PREFERENCE).await?.unwrap_or_default());
            self.restored_term = Some(token.term);
        }

        let news = self.log.due(now_ms());
        if let Some(notice) = wording::notice(&news, Some(&web.alerting.pages())) {
            web.database.report(token, &wording::key(&notice), &notice, &Recipients::default()).await?;
            self.log.note_mail(&news, now_ms());
            self.is_unsaved = true;
        }
        if self.is_unsaved {
            web.database.set_preference(token, PREFERENCE, &self.log.mailed()).await?;
            self.is_unsaved = false;
        }
        Ok(())
    }
}

async fn observe_replicas(web: &WebState, token: &Token, seen: &mut Observation) {
    if !web.is_standalone && within(SOURCE_TIMEOUT, web.replicas.observe(&web.database, token, seen)).await.is_err() {
        seen.unknown.extend([Subject::ManagerReplica, Subject::ScraperReplica]);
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
    let Some(health) = as_over_http::<ClusterHealth>(report) else { return Vec::new() };

    let mut faults = health.member_faults(!database_health::is_up(&web.health), now_ms());
    faults.extend(Fault::from_certificates(health.certificate_alarms().collect(), now_ms()));
    faults
}
