//! Decides which of a manager's findings are faults of their own, and which only follow from another fault.

use symphony_model::pipeline::{Stage, StageName, StageState};

use super::{ClusterHealth, Fault, Observation, Subject};

/// The answers of a manager's sources in one cycle.
#[derive(Debug, Default)]
pub struct Findings {
    /// The state of each stage of the pipeline.
    pub stages: Vec<Stage>,
    /// The report on the cluster; none if no web node gives one.
    pub cluster: Option<ClusterHealth>,
    /// The faults of the dead letters; none if they cannot be read.
    pub letters: Option<Vec<Fault>>,
    /// The alarms about the certificates of the manager and of the scrapers.
    pub certificates: Vec<String>,
    /// The faults that other sources have worded themselves.
    pub others: Vec<Fault>,
}

impl Findings {
    /// Returns the faults. Those of the `unwatched` subjects are left out.
    #[must_use]
    pub fn judge(self, unwatched: &[Subject], now_ms: i64) -> Observation {
        let Self { stages, cluster, letters, mut certificates, others } = self;
        let mut seen = Observation::new(others);
        seen.faults.extend(stages.iter().filter_map(|stage| Fault::from_stage(stage, now_ms)));
        seen.faults.retain(|fault| !unwatched.contains(&fault.subject));

        for (name, subject) in [(StageName::Database, Subject::Database), (StageName::Queue, Subject::Queue)] {
            if stages.iter().any(|stage| stage.name == name && stage.state == StageState::Unknown) {
                seen.unknown.push(subject);
            }
        }
        if seen.has(Subject::Database) {
            // A leader needs the database, and so does the search for wrong times.
            seen.set_aside(Subject::Leader);
            seen.set_aside(Subject::Publisher);
        }
        if seen.has(Subject::Queue) {
            // A manager answers scrapers through the queue's server.
            seen.set_aside(Subject::Manager);
        }
        if seen.has(Subject::Queue) && !seen.has(Subject::Scraper) {
            // A scraper that could not publish before the queue failed may still be unable to.
            seen.unknown.push(Subject::Scraper);
        }

        match letters {
            Some(faults) => seen.faults.extend(faults),
            None => seen.set_aside(Subject::Letters),
        }
        match &cluster {
            Some(cluster) => {
                seen.faults.extend(cluster.member_faults(seen.has(Subject::Database), now_ms));
                certificates.extend(cluster.certificate_alarms());
                add_hosts(&mut seen.faults, cluster);
            }
            None => seen.unknown.extend([Subject::Member, Subject::Certificate, Subject::Failovers]),
        }
        seen.faults.extend(Fault::from_certificates(certificates, now_ms));
        seen
    }
}

/// Adds the members' hosts to the faults of leaders, whose causes name nodes only by their ids.
fn add_hosts(faults: &mut [Fault], cluster: &ClusterHealth) {
    let Some(hosts) = cluster.describe_hosts() else { return };
    for fault in faults.iter_mut().filter(|fault| matches!(fault.subject, Subject::Leader | Subject::Failovers)) {
        fault.remedy = format!("{} {hosts}", fault.remedy);
    }
}
