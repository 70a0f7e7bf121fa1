//! A publisher's records on their way to the table, and what the cluster claims about them.

use symphony_model::pipeline::{Stage, StageName};

use super::{Cluster, FAULT_AFTER, Part};
use crate::{
    faults::{STORAGE, STORAGE_RECOVERY, WriteFailure, WriteKind},
    storing::{LeaderAnswer, blocks_storing},
};

/// One publisher, and the result of its records.
pub(super) struct Records {
    every_s: u64,
    /// When the oldest record was published that is not stored.
    unstored_since_s: Option<u64>,
    /// When a manager has last said "ready", and requested the monitor.
    ready_at_s: u64,
    /// The times at which a manager has done so, although a record had waited for longer than `mail.fault_after`.
    false_claims: Vec<u64>,
}

impl Records {
    pub(super) fn new(every_s: u64) -> Self {
        Self { every_s, unstored_since_s: None, ready_at_s: 0, false_claims: Vec::new() }
    }
}

impl Cluster {
    /// Returns whether a record has waited for longer than `mail.fault_after`.
    pub(in super::super) fn has_overdue_record(&self) -> bool {
        self.records.unstored_since_s.is_some_and(|since_s| self.now_s - since_s > FAULT_AFTER.as_secs())
    }

    pub(in super::super) fn false_claims(&self) -> &[u64] {
        &self.records.false_claims
    }

    /// Returns whether a manager says "ready" now.
    pub(in super::super) fn is_ready(&self) -> bool {
        self.records.ready_at_s == self.now_s
    }

    /// Publishes a record if one is due, and lets the leader write those that wait.
    pub(super) fn store_records(&mut self) {
        if self.now_s.is_multiple_of(self.records.every_s) {
            self.records.unstored_since_s.get_or_insert(self.now_s);
        }
        let Some(leader) = self.leader else { return };
        let now = self.now();
        let can_write = self.is_up(Part::Database) && self.is_up(Part::Table);
        let result = if can_write { Ok(()) } else { Err(format!("no commit at {}", self.now_s)) };

        let has_way = self.is_up(Part::Queue) && self.working_managers().next().is_some();
        if has_way && self.records.unstored_since_s.is_some() {
            match result.clone() {
                Ok(()) => {
                    self.records.unstored_since_s = None;
                    self.web(leader).writes.note_success(WriteKind::Items, now);
                }
                Err(error) => {
                    let failure = WriteFailure { error, lacks_room: false, at: now };
                    self.web(leader).writes.note_failure(WriteKind::Items, failure);
                }
            }
        }
        let writes = &mut self.web(leader).writes;
        if writes.begin_trial().is_some() {
            writes.note_trial(result);
        }
    }

    /// Returns the stages as a manager reports them. The causes differ each time, as real errors do.
    pub(super) fn stages(&self, manager: usize) -> Vec<Stage> {
        let stage = |name, works| match works {
            true => Stage::new(name),
            false => Stage::new(name).failed(format!("no answer at {}", self.now_s), "Start it."),
        };
        let database = stage(StageName::Database, self.is_up(Part::Database));
        let check = &self.managers[manager].as_ref().unwrap().store_check;
        let [leader, database] = check.stages(self.leader_answer(), database, None);

        let has_scraper = self.is_up(Part::Scraper(0)) || self.is_up(Part::Scraper(1));
        let scraper = stage(StageName::Scraper, has_scraper);
        let queue = stage(StageName::Queue, self.is_up(Part::Queue));
        vec![scraper, queue, leader, database, stage(StageName::Files, self.is_up(Part::Ftp))]
    }

    /// Notes what `health pipeline` and the monitor conclude from a manager's stages.
    pub(super) fn note_claim(&mut self, stages: &[Stage]) {
        if stages.iter().any(blocks_storing) {
            return;
        }
        self.records.ready_at_s = self.now_s;
        if self.has_overdue_record() {
            self.records.false_claims.push(self.now_s);
        }
    }

    fn leader_answer(&self) -> LeaderAnswer {
        let Some(leader) = self.leader else { return LeaderAnswer::Absent("no leader is known".into()) };
        let writes = &self.webs[leader].as_ref().unwrap().writes;
        LeaderAnswer::new("1", |name| match name {
            STORAGE => writes.obstacle(),
            STORAGE_RECOVERY => writes.unresolved(self.now()),
            _ => None,
        })
    }
}
