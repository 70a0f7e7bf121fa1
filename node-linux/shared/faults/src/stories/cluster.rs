//! A cluster in virtual time: three web nodes, one or two managers and two scrapers, with the defaults of Compose.

mod io;
mod records;

use std::{collections::BTreeMap, time::Duration};

use futures_util::FutureExt as _;
use serde_json::{Value, json};
use tokio::time::Instant;

use self::{io::Seen, records::Records};
use crate::{
    Fault, FaultLog, Findings, KnownReceivers, LeaderHistory, MailClaims, MailedFault, Observation, Reporter,
    SharedLog, StoredDestinations, WebWatch, WriteHealth,
    batches::BatchLimit,
    replicas::{Replica, ReplicaRole, Roster},
    storing::StoreCheck,
};

const FAULT_AFTER: Duration = Duration::from_secs(90);
const STEP: Duration = Duration::from_secs(5);
/// A flapping part is away for the first seconds of each period. That is too short for a lasting fault.
const FLAP_PERIOD_S: u64 = 100;
const FLAP_AWAY_S: u64 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Database,
    /// The table of the items, which another client locks.
    Table,
    /// The content of the database, which goes back to the time before the owner has entered a mail server.
    Content,
    Queue,
    Ftp,
    Web(usize),
    Manager(usize),
    Scraper(usize),
}

/// A frozen process keeps its memory, and the others lose it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    Stopped,
    Frozen,
    Flapping,
}

#[derive(Debug)]
pub(super) struct Mail {
    pub(super) body: String,
}

pub(super) struct Cluster {
    began_at: Instant,
    now_s: u64,
    /// Each failure with its start.
    failures: BTreeMap<Part, (Failure, u64)>,
    managers: Vec<Option<Manager>>,
    /// None until the node has opened the database.
    webs: [Option<Web>; 3],
    /// The claims at each node, which also takes them while it waits for the database.
    claims: [MailClaims; 3],
    leader: Option<usize>,
    history: Vec<Value>,
    /// Why the latest leadership has ended, if its leader could tell.
    end_code: Option<&'static str>,
    database: Database,
    /// All managers share one.
    state_file: StateFile,
    records: Records,
    /// The mails that have reached the owner.
    pub(super) inbox: Vec<Mail>,
    /// Those that have gone to the server of `[mail]`, which nobody reads.
    pub(super) strays: Vec<Mail>,
}

#[derive(Default)]
struct StateFile {
    unsaved: Vec<MailedFault>,
    receivers: KnownReceivers,
}

#[derive(Default)]
struct Database {
    destinations: StoredDestinations,
    revision: Option<i64>,
    of_managers: Vec<MailedFault>,
    of_leaders: Vec<MailedFault>,
    replicas: Vec<Replica>,
    outbox: Vec<Mail>,
}

struct Manager {
    log: SharedLog,
    /// None while it runs a cycle.
    reporter: Option<Reporter>,
    has_opened_database: bool,
    store_check: StoreCheck,
    batch_limit: BatchLimit,
    receivers: KnownReceivers,
}

struct Web {
    /// None while it runs a cycle.
    watch: Option<WebWatch>,
    /// The faults on its pages.
    shown: Vec<Fault>,
    /// Only the leader has one, from its promotion on.
    roster: Option<Roster>,
    writes: WriteHealth,
}

impl Cluster {
    pub(super) fn new(managers: usize, record_every_s: u64) -> Self {
        let mut cluster = Self {
            began_at: Instant::now(),
            now_s: 0,
            failures: BTreeMap::new(),
            managers: (0..managers).map(|_| None).collect(),
            webs: [None, None, None],
            claims: Default::default(),
            leader: None,
            history: Vec::new(),
            end_code: Some("stopped"),
            database: Database::default(),
            state_file: StateFile::default(),
            records: Records::new(record_every_s),
            inbox: Vec::new(),
            strays: Vec::new(),
        };
        cluster.enter_mail_server();
        cluster
    }

    fn enter_mail_server(&mut self) {
        let server = json!({"host": "mail.example.org", "to": ["owner@example.org"]});
        self.database.destinations.mail_server = serde_json::from_value(server).unwrap();
        self.database.revision = Some(self.now_ms());
    }

    pub(super) fn manager_count(&self) -> usize {
        self.managers.len()
    }

    /// Returns whether a manager has no failure.
    pub(super) fn has_steady_manager(&self) -> bool {
        (0..self.managers.len()).any(|index| !self.failures.contains_key(&Part::Manager(index)))
    }

    pub(super) fn fail(&mut self, part: Part, failure: Failure) {
        self.failures.insert(part, (failure, self.now_s));
        if part == Part::Content {
            self.database = Database { replicas: self.database.replicas.clone(), ..Database::default() };
        }
    }

    pub(super) fn repair(&mut self, part: Part) {
        self.failures.remove(&part);
        if part == Part::Content {
            self.enter_mail_server();
        }
    }

    pub(super) fn stop_on_purpose(&mut self, part: Part) {
        // A part that was just repaired needs a moment to start.
        self.run(STEP.as_secs());
        let now = self.now();
        match (part, self.roster()) {
            (Part::Manager(index), Some(roster)) => roster.hear_goodbye(ReplicaRole::Manager, &index.to_string(), now),
            (Part::Scraper(index), Some(roster)) => roster.hear_goodbye(ReplicaRole::Scraper, &index.to_string(), now),
            _ => {}
        }
        if self.leader.map(Part::Web) == Some(part) {
            self.end_code = Some("stopped");
        }
        self.fail(part, Failure::Stopped);
    }

    /// The leader is restarted before a manager misses it.
    pub(super) fn crash_leader(&mut self) {
        let leader = self.leader.take().unwrap();
        self.webs[leader] = None;
    }

    pub(super) fn restart_managers(&mut self) {
        self.managers.fill_with(|| None);
    }

    pub(super) fn reboot(&mut self) {
        self.restart_managers();
        self.webs = [None, None, None];
        self.claims = Default::default();
        self.leader = None;
        self.end_code = Some("stopped");
    }

    /// Returns the titles of the problems that a web node shows, or else a manager.
    pub(super) fn front_page(&self) -> Vec<String> {
        let web = self.leader.and_then(|index| self.webs[index].as_ref());
        let faults = self.reported().into_iter().chain(web.iter().flat_map(|web| web.shown.clone()));
        let mut titles: Vec<_> = faults.map(|fault| fault.title).collect();
        titles.sort();
        titles.dedup();
        titles
    }

    pub(super) fn run(&mut self, seconds: u64) {
        for _ in 0..seconds.div_ceil(STEP.as_secs()) {
            self.now_s += STEP.as_secs();
            self.start_and_end_processes();
            self.elect();
            self.hear_replicas();
            self.store_records();
            (0..self.managers.len()).for_each(|index| self.run_manager(index));
            (0..self.webs.len()).for_each(|index| self.run_web(index));

            let sender = self.working_managers().next().filter(|_| self.is_up(Part::Database));
            if let Some(sender) = sender {
                let outbox = std::mem::take(&mut self.database.outbox);
                self.send(sender, outbox);
            }
        }
    }

    /// Sends mails through the server that a manager uses.
    fn send(&mut self, manager: usize, mails: impl IntoIterator<Item = Mail>) {
        match self.manager(manager).receivers.destinations.mail_server {
            Some(_) => self.inbox.extend(mails),
            None => self.strays.extend(mails),
        }
    }

    fn is_up(&self, part: Part) -> bool {
        match self.failures.get(&part) {
            Some((Failure::Flapping, since_s)) => (self.now_s - since_s) % FLAP_PERIOD_S >= FLAP_AWAY_S,
            Some(_) => false,
            None => true,
        }
    }

    fn has_memory(&self, part: Part) -> bool {
        self.is_up(part) || self.failures[&part].0 == Failure::Frozen
    }

    fn start_and_end_processes(&mut self) {
        for index in 0..self.managers.len() {
            if !self.has_memory(Part::Manager(index)) {
                self.managers[index] = None;
            } else if self.is_up(Part::Manager(index)) && self.managers[index].is_none() {
                let log = SharedLog::new(FaultLog::new(FAULT_AFTER));
                let name = format!("{index} since {}", self.now_s);
                let reporter = Some(Reporter::new(log.clone(), name, None, self.state_file.unsaved.clone()));
                let receivers = self.state_file.receivers.clone();
                let store_check = StoreCheck::default();
                let batch_limit = BatchLimit::default();
                self.managers[index] =
                    Some(Manager { log, reporter, has_opened_database: false, store_check, batch_limit, receivers });
            }
            if self.is_up(Part::Manager(index)) && self.is_up(Part::Database) {
                self.manager(index).has_opened_database = true;
            }
        }
        for index in 0..self.webs.len() {
            if !self.has_memory(Part::Web(index)) {
                self.webs[index] = None;
                self.claims[index] = MailClaims::default();
            } else if self.is_up(Part::Web(index)) && self.is_up(Part::Database) && self.webs[index].is_none() {
                let web = Web {
                    watch: Some(WebWatch::new(FAULT_AFTER)),
                    shown: Vec::new(),
                    roster: None,
                    writes: WriteHealth::default(),
                };
                self.webs[index] = Some(web);
            }
        }
    }

    fn running_webs(&self) -> Vec<usize> {
        (0..self.webs.len()).filter(|index| self.is_up(Part::Web(*index)) && self.webs[*index].is_some()).collect()
    }

    fn working_managers(&self) -> impl Iterator<Item = usize> + use<'_> {
        let works = |index: &usize| self.managers[*index].as_ref().is_some_and(|manager| manager.has_opened_database);
        (0..self.managers.len()).filter(|index| self.is_up(Part::Manager(*index))).filter(works)
    }

    fn elect(&mut self) {
        let running = self.running_webs();
        if running.len() < 2 {
            // A leader that loses its quorum can tell.
            if self.leader.take().is_some_and(|leader| running.contains(&leader)) {
                self.end_code = Some("quorum_lost");
            }
            return;
        }
        if self.leader.is_some_and(|leader| running.contains(&leader)) {
            return;
        }

        let end_code = self.end_code.take();
        let reason_code = if end_code.is_some() { "stepped_down" } else { "silent" };
        let term = self.history.len() as u64 + 1;
        let at_ms = self.now_ms();
        self.history.push(
            json!({"at_ms": at_ms, "term": term, "reason": "why", "reason_code": reason_code, "end_code": end_code}),
        );
        for web in self.webs.iter_mut().flatten() {
            web.roster = None;
            web.writes = WriteHealth::default();
        }
        // A part that has a failure is the last choice, so that it is not elected again and again.
        self.leader = running.into_iter().min_by_key(|index| self.failures.contains_key(&Part::Web(*index)));
        if self.leader_history().single_failover(term, FAULT_AFTER).is_some() {
            self.database.outbox.push(Mail { body: format!("A failover has begun term {term}") });
        }
    }

    fn leader_history(&self) -> LeaderHistory {
        serde_json::from_value(json!({"changes": self.history})).unwrap()
    }

    fn roster(&mut self) -> Option<&mut Roster> {
        self.webs[self.leader?].as_mut()?.roster.as_mut()
    }

    fn hear_replicas(&mut self) {
        let managers: Vec<_> = self.working_managers().collect();
        let has_way = !managers.is_empty() && self.is_up(Part::Queue);
        let scrapers: Vec<_> = (0..2).filter(|index| has_way && self.is_up(Part::Scraper(*index))).collect();
        let now = self.now();
        let Some(roster) = self.roster() else { return };
        managers.iter().for_each(|index| roster.hear(ReplicaRole::Manager, &index.to_string(), None, now));
        scrapers.iter().for_each(|index| roster.hear(ReplicaRole::Scraper, &index.to_string(), None, now));
    }

    /// Returns what the sources tell a manager.
    fn findings(&mut self, manager: usize) -> Findings {
        let stages = self.stages(manager);
        self.note_claim(&stages);
        let now_ms = self.now_ms();
        let lost_receivers = self.manager(manager).receivers.fault(now_ms);

        let running = self.running_webs();
        let member = |index: usize| json!({"id": index + 1, "state": if running.contains(&index) { "follower" } else { "unreachable" }});
        let leader = self.leader.map(|index| json!({"id": index + 1}));
        let report = json!({"leader": leader, "members": ([0, 1, 2].map(member))});
        Findings {
            stages,
            cluster: (!running.is_empty()).then(|| serde_json::from_value(report).unwrap()),
            letters: Some(Vec::new()),
            certificates: Vec::new(),
            others: self.leader_history().fault(FAULT_AFTER, now_ms).into_iter().chain(lost_receivers).collect(),
        }
    }

    fn run_manager(&mut self, index: usize) {
        if !self.is_up(Part::Manager(index)) {
            return;
        }
        let now_ms = self.now_ms();
        let has_database = self.is_up(Part::Database);
        if has_database {
            let destinations = self.database.destinations.clone();
            let revision = self.database.revision;
            self.manager(index).receivers.follow(destinations, revision);
            self.state_file.receivers = KnownReceivers { are_lost: false, ..self.manager(index).receivers.clone() };
        }

        let observation = match self.manager(index).has_opened_database {
            true => self.findings(index).judge(&[], now_ms),
            false => Observation::without_database(&format!("no answer at {}", self.now_s), now_ms),
        };
        self.manager(index).log.send_modify(|log| log.update(observation, STEP, now_ms));

        let mut reporter = self.manager(index).reporter.take().unwrap();
        let unsaved_before = reporter.unsaved();
        reporter.run_cycle(&mut Seen { cluster: self, index }).now_or_never().unwrap();
        if reporter.unsaved() != unsaved_before {
            self.state_file.unsaved = reporter.unsaved();
        }
        self.manager(index).reporter = Some(reporter);
    }

    fn manager(&mut self, index: usize) -> &mut Manager {
        self.managers[index].as_mut().unwrap()
    }

    /// Returns the faults that the managers show.
    fn reported(&self) -> Vec<Fault> {
        let running = self.managers.iter().enumerate().filter(|(index, _)| self.is_up(Part::Manager(*index)));
        running.filter_map(|(_, manager)| manager.as_ref()).flat_map(|manager| manager.log.borrow().shown()).collect()
    }

    fn run_web(&mut self, index: usize) {
        if !self.running_webs().contains(&index) {
            return;
        }
        let mut watch = self.web(index).watch.take().unwrap();
        watch.run_cycle(&mut Seen { cluster: self, index }, STEP).now_or_never().unwrap();
        self.web(index).watch = Some(watch);
    }

    fn web(&mut self, index: usize) -> &mut Web {
        self.webs[index].as_mut().unwrap()
    }

    /// Returns the database, if it answers.
    fn database(&mut self) -> Option<&mut Database> {
        self.is_up(Part::Database).then_some(&mut self.database)
    }

    fn now(&self) -> Instant {
        self.began_at + Duration::from_secs(self.now_s)
    }

    fn now_ms(&self) -> i64 {
        self.now_s.cast_signed() * 1000
    }
}
