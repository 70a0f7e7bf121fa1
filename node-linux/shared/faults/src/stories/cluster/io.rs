//! The input and output of the real cycles.

use symphony_model::alert::Notice;

use super::{Cluster, Mail, Part};
use crate::{
    Fault, MailClaim, MailGrant, MailedFault, Observation, Outlet, ReporterIo, Subject, WebIo, replicas::Roster,
};

/// The cluster as one manager or web node reaches it.
pub(super) struct Seen<'a> {
    pub(super) cluster: &'a mut Cluster,
    pub(super) index: usize,
}

impl ReporterIo for Seen<'_> {
    fn now_ms(&self) -> i64 {
        self.cluster.now_ms()
    }

    async fn read_mailed(&mut self) -> Option<Vec<MailedFault>> {
        Some(self.cluster.database()?.of_managers.clone())
    }

    async fn store_mailed(&mut self, mailed: &[MailedFault]) -> bool {
        self.cluster.database().map(|database| database.of_managers = mailed.to_vec()).is_some()
    }

    async fn claim(&mut self, claim: &MailClaim) -> Option<MailGrant> {
        let cluster = &self.cluster;
        let web = (0..cluster.claims.len()).find(|index| cluster.is_up(Part::Web(*index)))?;
        Some(cluster.claims[web].grant(claim.clone(), &cluster.reported(), cluster.now()))
    }

    fn outlet(&self) -> Outlet {
        Outlet::Open
    }

    async fn send(&mut self, new: Option<&Notice>) -> bool {
        self.cluster.send(self.index, new.map(|notice| Mail { body: notice.text.body.clone() }));
        true
    }
}

impl WebIo for Seen<'_> {
    fn now_ms(&self) -> i64 {
        self.cluster.now_ms()
    }

    fn leading_term(&self) -> Option<u64> {
        (self.cluster.leader == Some(self.index)).then_some(self.cluster.history.len() as u64)
    }

    async fn ask_managers(&mut self, own: &mut Observation) -> Option<Vec<Fault>> {
        let cluster = &self.cluster;
        if (0..cluster.managers.len()).any(|index| cluster.is_up(Part::Manager(index))) {
            return Some(cluster.reported());
        }
        let cause = format!("no answer at {}", cluster.now_s);
        own.faults.push(Fault::new("manager", Subject::Manager, "Manager", &cause, "Start it.", cluster.now_ms()));
        None
    }

    async fn observe_replicas(&mut self, own: &mut Observation) -> bool {
        let now = self.cluster.now();
        let now_ms = self.cluster.now_ms();
        if !self.cluster.is_up(Part::Database) {
            return false;
        }
        let Cluster { webs, database, .. } = &mut *self.cluster;
        let roster = webs[self.index].as_mut().unwrap().roster.get_or_insert_with(|| Roster::new(now));
        roster.update(&mut database.replicas, now);
        roster.observe(&database.replicas, own, now, now_ms);
        true
    }

    async fn cluster_faults(&mut self) -> Vec<Fault> {
        Vec::new()
    }

    fn show(&mut self, faults: Vec<Fault>) {
        self.cluster.web(self.index).shown = faults;
    }

    async fn read_mailed(&mut self) -> Option<Vec<MailedFault>> {
        Some(self.cluster.database()?.of_leaders.clone())
    }

    async fn store_mailed(&mut self, mailed: &[MailedFault]) -> bool {
        self.cluster.database().map(|database| database.of_leaders = mailed.to_vec()).is_some()
    }

    async fn enqueue(&mut self, notice: &Notice) -> bool {
        self.cluster.database().map(|database| database.outbox.push(Mail { body: notice.text.body.clone() })).is_some()
    }

    fn pages(&self) -> String {
        String::new()
    }
}
