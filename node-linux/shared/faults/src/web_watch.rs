//! A web node's cycle: it collects the managers' faults for its pages, and adds those that only a web node can see.
//!
//! No manager can report the faults of managers and replicas. So the leader puts their notices into the outbox, where they
//! wait for a manager. All input and output goes through [`WebIo`], so the stories run this same cycle in virtual time.

use std::time::Duration;

use symphony_model::alert::Notice;

use super::{Fault, FaultLog, MailedFault, Observation, Subject, wording};

/// The surroundings of a [`WebWatch`].
pub trait WebIo: Send {
    /// Returns the milliseconds since the Unix epoch.
    fn now_ms(&self) -> i64;

    /// Returns the term, if this node leads a cluster and may write.
    fn leading_term(&self) -> Option<u64>;

    /// Returns the faults of all managers, each once; none if no manager reports. Adds the silent managers to `own`.
    fn ask_managers(&mut self, own: &mut Observation) -> impl Future<Output = Option<Vec<Fault>>> + Send;

    /// Adds the faults of lost replicas to `own`. Returns whether the database has answered.
    fn observe_replicas(&mut self, own: &mut Observation) -> impl Future<Output = bool> + Send;

    /// Returns the faults in the report on the cluster, which otherwise a manager reports.
    fn cluster_faults(&mut self) -> impl Future<Output = Vec<Fault>> + Send;

    /// Hands the faults to the pages.
    fn show(&mut self, faults: Vec<Fault>);

    /// Returns the faults that leaders have reported; none if the database does not answer.
    fn read_mailed(&mut self) -> impl Future<Output = Option<Vec<MailedFault>>> + Send;

    /// Stores the faults that leaders have reported, and returns whether that has succeeded.
    fn store_mailed(&mut self, mailed: &[MailedFault]) -> impl Future<Output = bool> + Send;

    /// Adds a notice to the outbox, and returns whether that has succeeded.
    fn enqueue(&mut self, notice: &Notice) -> impl Future<Output = bool> + Send;

    /// Returns the base URL of the pages.
    fn pages(&self) -> String;
}

/// The faults that one web node knows.
pub struct WebWatch {
    /// The faults of managers and replicas.
    own: FaultLog,
    /// For the pages, while no manager reports. A manager sends the notices about these faults after its return.
    stand_in: FaultLog,
    /// The term in which `own` has taken over what earlier leaders have reported.
    restored_term: Option<u64>,
    /// Whether the database lacks the latest notice's effect on `own`.
    is_unsaved: bool,
}

impl WebWatch {
    /// Returns the watch of a node that starts, for the setting `mail.fault_after`.
    #[must_use]
    pub fn new(fault_after: Duration) -> Self {
        let log = FaultLog::new(fault_after);
        Self { own: log.clone(), stand_in: log, restored_term: None, is_unsaved: false }
    }

    /// Observes, `step` after the cycle before. The leader also adds the notice that is due to the outbox.
    pub async fn run_cycle(&mut self, io: &mut impl WebIo, step: Duration) {
        self.observe(io, step).await;
        match io.leading_term() {
            Some(term) => self.report(io, term).await,
            None => self.own.forget_ended(),
        }
    }

    async fn observe(&mut self, io: &mut impl WebIo, step: Duration) {
        let mut seen = Observation::default();
        let reported = io.ask_managers(&mut seen).await;
        if io.leading_term().is_some() && !io.observe_replicas(&mut seen).await {
            seen.unknown.extend([Subject::ManagerReplica, Subject::ScraperReplica]);
        }
        seen.explain_replicas(reported.as_deref().unwrap_or_default());
        self.own.update(seen, step, io.now_ms());

        let of_cluster = if reported.is_none() { io.cluster_faults().await } else { Vec::new() };
        self.stand_in.update(Observation::new(of_cluster), step, io.now_ms());
        self.stand_in.forget_ended();

        let mut faults = reported.unwrap_or_else(|| self.stand_in.shown());
        faults.extend(self.own.shown());
        faults.sort_by_key(|fault| fault.subject);
        io.show(faults);
    }

    /// Stops at the first failure of the database. The next cycle tries again.
    async fn report(&mut self, io: &mut impl WebIo, term: u64) {
        if self.restored_term != Some(term) {
            let Some(mailed) = io.read_mailed().await else { return };
            self.own.restore(mailed);
            self.restored_term = Some(term);
        }

        let news = self.own.due(io.now_ms());
        if let Some(notice) = wording::notice(&news, Some(&io.pages())) {
            if !io.enqueue(&notice).await {
                return;
            }
            self.own.note_mail(&news, io.now_ms());
            self.is_unsaved = true;
        }
        if self.is_unsaved {
            self.is_unsaved = !io.store_mailed(&self.own.mailed()).await;
        }
    }
}
