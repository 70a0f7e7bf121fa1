//! Runs the [`WebWatch`] of this node, with its managers and its database.

use std::time::Duration;

use futures_util::future::join_all;
use symphony_adapters::unix_time::now_ms;
use symphony_cluster::operate::Cluster;
use symphony_faults::{
    ClusterHealth, FAULTS_PATH, Fault, FaultList, MailedFault, Observation, Subject, WebIo, WebWatch, observe_every,
    stages::{SOURCE_TIMEOUT, within},
    wording,
};
use symphony_model::{
    alert::{Notice, Recipients},
    records::Token,
};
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
    let mut watch = WebWatch::new(fault_after);
    let mut io = Surroundings { web, managers, cluster };
    let mut observed_at = Instant::now();
    loop {
        sleep(observe_every(fault_after)).await;
        io.web.database.rest().await;

        let step = observed_at.elapsed();
        observed_at += step;
        Box::pin(watch.run_cycle(&mut io, step)).await;
    }
}

struct Surroundings {
    web: WebState,
    managers: Managers,
    cluster: Cluster,
}

impl Surroundings {
    /// Returns the token of a leader. `symphony serve` has no managers and replicas to report, because it is one process.
    fn token(&self) -> Option<Token> {
        self.web.leadership.current().promoted.filter(|_| !self.web.is_standalone)
    }
}

impl WebIo for Surroundings {
    fn now_ms(&self) -> i64 {
        now_ms()
    }

    fn leading_term(&self) -> Option<u64> {
        self.token().map(|token| token.term)
    }

    async fn ask_managers(&mut self, own: &mut Observation) -> Option<Vec<Fault>> {
        let Managers { urls, client, .. } = &self.managers;
        let ask = |url| client.get_json::<FaultList>(url, FAULTS_PATH, MANAGER_TIMEOUT);
        let responses = join_all(urls.iter().map(|url| ask(url.as_str()))).await;

        let mut reported: Option<Vec<Fault>> = None;
        for (url, response) in urls.iter().zip(responses) {
            match response {
                Ok(FaultList { mut faults }) => {
                    let known = reported.get_or_insert_default();
                    faults.retain(|fault| known.iter().all(|known| known.id != fault.id));
                    known.extend(faults);
                }
                Err(error) => {
                    let id = format!("manager-{url}");
                    let cause = format!("{url}: {error}");
                    own.faults.push(Fault::new(&id, Subject::Manager, "Manager", &cause, MANAGER_ADVICE, now_ms()));
                }
            }
        }
        reported
    }

    async fn observe_replicas(&mut self, own: &mut Observation) -> bool {
        let Some(token) = self.token() else { return false };
        within(SOURCE_TIMEOUT, self.web.replicas.observe(&self.web.database, &token, own)).await.is_ok()
    }

    async fn cluster_faults(&mut self) -> Vec<Fault> {
        let Ok(report) = self.cluster.report().await else { return Vec::new() };
        let Some(health) = as_over_http::<ClusterHealth>(report) else { return Vec::new() };

        let mut faults = health.member_faults(!database_health::is_up(&self.web.health), now_ms());
        faults.extend(health.database_fault(now_ms()));
        faults.extend(Fault::from_certificates(health.certificate_alarms().collect(), now_ms()));
        faults
    }

    fn show(&mut self, faults: Vec<Fault>) {
        self.web.faults.send_replace(faults);
    }

    async fn read_mailed(&mut self) -> Option<Vec<MailedFault>> {
        in_time(self.web.database.preference(PREFERENCE)).await.map(Option::unwrap_or_default)
    }

    async fn store_mailed(&mut self, mailed: &[MailedFault]) -> bool {
        let Some(token) = self.token() else { return false };
        in_time(self.web.database.set_preference(&token, PREFERENCE, &mailed)).await.is_some()
    }

    async fn enqueue(&mut self, notice: &Notice) -> bool {
        let Some(token) = self.token() else { return false };
        in_time(self.web.database.report(&token, &wording::key(notice), notice, &Recipients::default())).await.is_some()
    }

    fn pages(&self) -> String {
        self.web.alerting.pages()
    }
}

/// Returns the database's response, unless it is an error or late.
async fn in_time<T>(request: impl Future<Output = Result<T, DatabaseError>>) -> Option<T> {
    let response = within(REPORT_TIMEOUT, request).await;
    response.inspect_err(|error| tracing::debug!(error, "cannot report the faults of managers and replicas yet")).ok()
}
