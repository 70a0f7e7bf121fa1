//! Finds lost replicas: managers and scrapers that have vanished without saying goodbye, while others carry on.
//!
//! Replicas often share one address, so a request to that address cannot tell how many there are. Instead, each replica
//! reports to the leader. A process that is stopped in an orderly way says goodbye, so scaling down is no fault.
//!
//! 1. A replica that has reported for 15 s is *established*, and enters the list in the database.
//! 2. A listed replica that has not reported for 15 s, and has not said goodbye, is *lost*.
//! 3. A role has a fault while fewer replicas report than the list expects. If none reports, other checks say so.
//! 4. A new replica takes the place of a lost one in the list as soon as it is established.
//!
//! For example, managers A, B and C report every 4 s, and C is killed after its report at 100 s. From 115 s, the fault
//! says "only 2 of 3 managers report". Manager D begins to report at 300 s. The fault is then gone, and at 316 s D
//! replaces C in the list.

use std::{collections::BTreeMap, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{Fault, Observation, Subject};

/// The route at which the leader takes a [`CheckIn`].
pub const CHECK_IN_PATH: &str = "/v1/check-ins";
/// Time between two check-ins of a manager. Scrapers ask for work more often.
pub const CHECK_IN_EVERY: Duration = Duration::from_secs(4);
/// A replica is silent if the leader has not heard it for this time. A new replica counts only after the leader has heard it
/// for as long.
const SILENCE_LIMIT: Duration = Duration::from_secs(15);
/// Most processes that the leader keeps track of.
const REPLICAS_MAX: usize = 1000;

/// Body of `POST /v1/check-ins`: a manager tells the leader that it runs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CheckIn {
    /// Its host and port, which stay the same through a restart.
    pub name: String,
    /// Whether it is being stopped on purpose.
    pub is_leaving: bool,
}

/// A role that can run several times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaRole {
    /// The role `manager`.
    Manager,
    /// The role `scraper`.
    Scraper,
}

/// A replica that the cluster has relied on. The database keeps the list of these replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replica {
    role: ReplicaRole,
    id: String,
    /// The replica's name for people.
    label: String,
    /// Whether the replica has said goodbye. Such a replica stays in the list. Otherwise it would return as a new replica,
    /// take the place of a lost one, and hide that loss.
    has_left: bool,
}

/// What one leader has heard from the replicas.
#[derive(Debug)]
pub struct Roster {
    began_at: Instant,
    contacts: BTreeMap<(ReplicaRole, String), Contact>,
}

/// What the leader has heard from one replica.
#[derive(Debug)]
struct Contact {
    label: Option<String>,
    /// The start of the reports that have followed each other without a silence or a goodbye.
    first_at: Instant,
    latest_at: Instant,
    has_left: bool,
}

impl Contact {
    fn is_alive(&self, now: Instant) -> bool {
        !self.has_left && now - self.latest_at < SILENCE_LIMIT
    }

    /// Returns whether the replica has reported for at least [`SILENCE_LIMIT`]. That rules out a process that crashes
    /// soon after its start, and a late report that arrives after a goodbye.
    fn is_established(&self, now: Instant) -> bool {
        self.is_alive(now) && self.latest_at - self.first_at >= SILENCE_LIMIT
    }
}

impl Roster {
    /// Returns the roster of a leader that has heard nobody yet.
    #[must_use]
    pub fn new(now: Instant) -> Self {
        Self { began_at: now, contacts: BTreeMap::new() }
    }

    /// Notes that a replica runs. Without a `label`, the replica keeps the label that it has.
    pub fn hear(&mut self, role: ReplicaRole, id: &str, label: Option<&str>, now: Instant) {
        let Some(contact) = self.contact(role, id, now) else { return };
        if now - contact.latest_at >= SILENCE_LIMIT {
            contact.first_at = now;
            contact.has_left = false;
        }
        // A request that was on its way can arrive after the goodbye. Only reports that go on show a new start.
        contact.has_left &= now - contact.first_at < SILENCE_LIMIT;
        contact.latest_at = now;
        if let Some(label) = label {
            contact.label = Some(label.to_owned());
        }
    }

    /// Notes that a replica is being stopped on purpose.
    pub fn hear_goodbye(&mut self, role: ReplicaRole, id: &str, now: Instant) {
        let Some(contact) = self.contact(role, id, now) else { return };
        contact.first_at = now;
        contact.latest_at = now;
        contact.has_left = true;
    }

    /// Enters the goodbyes and the new replicas into the list. A new replica takes the place of a lost one, as when an
    /// orchestrator replaces a container.
    pub fn update(&mut self, listed: &mut Vec<Replica>, now: Instant) {
        for ((role, id), contact) in &self.contacts {
            let own = listed.iter_mut().find(|replica| replica.role == *role && replica.id == *id);
            if let Some(own) = own {
                own.has_left = contact.has_left || (own.has_left && !contact.is_established(now));
            } else if contact.is_established(now) {
                let lost = listed.iter().position(|replica| replica.role == *role && self.is_lost(replica, now));
                let vacant = listed.iter().position(|replica| replica.role == *role && replica.has_left);
                if let Some(place) = lost.or(vacant) {
                    listed.remove(place);
                }
                let label = contact.label.clone().unwrap_or_else(|| id.clone());
                listed.push(Replica { role: *role, id: id.clone(), label, has_left: false });
            }
        }
        self.contacts.retain(|_, contact| now - contact.latest_at < SILENCE_LIMIT);
    }

    /// Removes the lost replicas from the list, because they will not return.
    pub fn forget_lost(&self, listed: &mut Vec<Replica>, now: Instant) {
        listed.retain(|replica| !self.is_lost(replica, now));
    }

    /// Adds a fault for each role that lacks replicas.
    pub fn observe(&self, listed: &[Replica], seen: &mut Observation, now: Instant, now_ms: i64) {
        for role in [ReplicaRole::Manager, ReplicaRole::Scraper] {
            let (id, subject, title, noun) = match role {
                ReplicaRole::Manager => ("manager-replicas", Subject::ManagerReplica, "Lost manager", "manager"),
                ReplicaRole::Scraper => ("scraper-replicas", Subject::ScraperReplica, "Lost scraper", "scraper"),
            };
            let expected: Vec<_> = listed.iter().filter(|replica| replica.role == role && !replica.has_left).collect();
            let alive =
                self.contacts.iter().filter(|((own, _), contact)| *own == role && contact.is_alive(now)).count();
            let is_new_leader = now - self.began_at < SILENCE_LIMIT;
            // If all replicas are silent, either the whole role or the connection to it has failed. Other checks report that.
            // A new leader has not had the time to hear every replica.
            if is_new_leader || (alive == 0 && !expected.is_empty()) {
                seen.unknown.push(subject);
                continue;
            }
            if alive >= expected.len() {
                continue;
            }

            let lost = expected.iter().filter(|replica| self.is_lost(replica, now));
            let labels: Vec<_> = lost.map(|replica| replica.label.as_str()).collect();
            let cause = format!("only {alive} of {} {noun}s report; missing: {}", expected.len(), labels.join(", "));
            let remedy = format!(
                "Start the missing {noun}, or another one in its place. With Docker Compose, `docker compose ps --all` \
                 shows the service of each container. To go on with fewer, forget it under Problems. A \
                 {noun} that you stop on purpose is not reported."
            );
            seen.faults.push(Fault::new(id, subject, title, &cause, &remedy, now_ms));
        }
    }

    fn is_lost(&self, replica: &Replica, now: Instant) -> bool {
        let contact = self.contacts.get(&(replica.role, replica.id.clone()));
        let heard_at = contact.map_or(self.began_at, |contact| contact.latest_at);
        !replica.has_left && now - heard_at >= SILENCE_LIMIT
    }

    fn contact(&mut self, role: ReplicaRole, id: &str, now: Instant) -> Option<&mut Contact> {
        let key = (role, id.to_owned());
        if self.contacts.len() >= REPLICAS_MAX && !self.contacts.contains_key(&key) {
            return None;
        }
        let new = Contact { label: None, first_at: now, latest_at: now, has_left: false };
        Some(self.contacts.entry(key).or_insert(new))
    }
}

impl Observation {
    /// Leaves out the lost replicas that another fault explains. `reported` are the faults of the managers.
    pub fn explain_replicas(&mut self, reported: &[Fault]) {
        if self.has(Subject::Manager) {
            self.set_aside(Subject::ManagerReplica);
        }
        // Scrapers report through the queue and a manager.
        if reported.iter().any(|fault| matches!(fault.subject, Subject::Scraper | Subject::Queue | Subject::Manager)) {
            self.set_aside(Subject::ScraperReplica);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A leader in virtual time, which hears scrapers.
    struct Leader {
        roster: Roster,
        listed: Vec<Replica>,
        now: Instant,
    }

    impl Leader {
        fn with(scrapers: &[&str]) -> Self {
            let now = Instant::now();
            let mut leader = Self { roster: Roster::new(now), listed: Vec::new(), now };
            leader.hears(scrapers);
            leader
        }

        /// Hears these scrapers for a minute. Returns the cause of the fault at the end.
        fn hears(&mut self, scrapers: &[&str]) -> Option<String> {
            for _ in 0..60 {
                self.now += Duration::from_secs(1);
                scrapers.iter().for_each(|id| self.roster.hear(ReplicaRole::Scraper, id, None, self.now));
                self.roster.update(&mut self.listed, self.now);
            }
            let mut seen = Observation::default();
            self.roster.observe(&self.listed, &mut seen, self.now, 0);
            seen.faults.pop().map(|fault| fault.cause)
        }

        fn hears_goodbye(&mut self, id: &str) {
            self.roster.hear_goodbye(ReplicaRole::Scraper, id, self.now);
        }
    }

    #[test]
    fn a_lost_replica_is_a_fault_until_it_returns_also_under_the_next_leader() {
        let mut leader = Leader::with(&["a", "b", "c"]);
        let cause = Some("only 1 of 3 scrapers report; missing: b, c".to_owned());
        assert_eq!(leader.hears(&["a"]), cause);

        leader.roster = Roster::new(leader.now);
        assert_eq!(leader.hears(&["a"]), cause);
        assert_eq!(leader.hears(&["a", "b", "c"]), None);
    }

    #[test]
    fn a_replica_that_says_goodbye_is_not_missed_although_a_late_request_follows() {
        let mut leader = Leader::with(&["a", "b"]);
        leader.hears_goodbye("b");
        leader.roster.hear(ReplicaRole::Scraper, "b", None, leader.now);
        assert_eq!(leader.hears(&["a"]), None);

        leader.hears(&["a", "b"]);
        assert!(leader.hears(&["a"]).is_some(), "after its return, it counts again");
    }

    #[test]
    fn a_new_replica_replaces_a_lost_one_but_a_restarted_one_does_not() {
        let mut leader = Leader::with(&["a", "b"]);
        assert_eq!(leader.hears(&["a", "c"]), None);

        leader.hears(&["a"]);
        leader.hears_goodbye("a");
        assert_eq!(leader.hears(&["a"]).as_deref(), Some("only 1 of 2 scrapers report; missing: c"));
    }

    #[test]
    fn the_owner_can_go_on_with_fewer_replicas() {
        let mut leader = Leader::with(&["a", "b"]);
        leader.hears(&["a"]);
        leader.roster.forget_lost(&mut leader.listed, leader.now);
        assert_eq!((leader.hears(&["a"]), leader.listed.len()), (None, 1));
    }

    #[test]
    fn the_silence_of_all_replicas_is_left_to_other_checks() {
        assert_eq!(Leader::with(&["a", "b"]).hears(&[]), None);
    }
}
