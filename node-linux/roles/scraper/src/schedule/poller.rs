//! Polls the leader for runs, after declaring the sites of the configuration file.
//!
//! 1. The scraper *declares* the sites of its file, and gets their ids.
//! 2. It then *polls*, about once a second. A poll reports the running and the ended runs, and gets orders to start or stop
//!    runs.
//! 3. Each response to a poll renews the *lease* of all runs for 15 seconds. A run whose lease has ended sends no request,
//!    because another scraper may have its site.
//!
//! If a request fails, `goes_on_alone` decides whether the scraper runs the sites of its file by itself, or waits.

use std::{collections::HashMap, fs, time::Duration};

use futures_util::future::BoxFuture;
use symphony_adapters::broker::request::AskError;
use symphony_config::{Scraper, Site};
use symphony_model::{
    definition::Source,
    lease::{LEASE_MS, SILENT_AFTER_MS},
    work::{Ended, KnownSite, Orders, Poll, WorkAnswer, WorkRequest},
};
use tokio::time::{Instant, sleep_until};

use super::slots::{Slot, Slots, millis};
use crate::{
    hash::Hash128,
    leader::{Leader, RESPONSE_TIMEOUT, timeout_after},
};

/// Longest wait for the response to the last poll of a scraper that stops.
const LAST_POLL_TIMEOUT: Duration = Duration::from_secs(1);
/// Shortest and longest time between polls, unless a run ends.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(250);
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// Time before a request that is urgent: after the end of a run, or while a scraper waits for its first response. Runs
/// that end meanwhile share a poll.
const SOON: Duration = Duration::from_millis(50);
/// Longest wait for the first response while the broker is not connected.
const FIRST_WAIT_DISCONNECTED: Duration = Duration::from_secs(3);
/// Longest wait for the first response while the broker is connected.
const FIRST_WAIT_CONNECTED: Duration = Duration::from_secs(10);
/// Time without a poll after which the leader gives a scraper's sites to others.
const SILENT_AFTER: Duration = Duration::from_millis(SILENT_AFTER_MS.cast_unsigned());
/// Most ended runs in one poll.
const ENDED_MAX: usize = 1000;

/// What a request has brought.
pub(super) enum PollOutcome {
    /// The ids of the file's sites.
    Sites(Vec<KnownSite>),
    /// The runs to start and to stop. The leases of all runs are renewed.
    Orders { orders: Orders, lease_end: Instant },
    /// Nobody answers any scraper, so each goes on with the sites of its file.
    Alone { lease_end: Instant },
    /// The scraper must wait: for its first response, or for its connection.
    Nothing,
}

/// Sends one request at a time to the leader, and decides what a missing response means.
pub(super) struct Poller {
    pub(super) leader: Leader,
    /// The id of this scraper.
    pub(super) id: String,
    label: String,
    process: u32,
    /// A single run asks only for the ids of its sites. It declares none, so the leader schedules none.
    is_single: bool,
    is_declared: bool,
    /// Whether the next declaration asks the leader to make the sites of the file due.
    is_start: bool,
    polls: u64,
    /// When the latest response has arrived, or else when the scraper has started.
    unanswered_since: Instant,
    has_answered: bool,
    /// Whether the log says that no leader answers. The next response clears it.
    has_warned: bool,
    /// When the latest request has ended, with or without a response.
    asked_at: Instant,
    /// Whether this process has stood still for a lease since the latest response.
    has_stalled: bool,
    next_at: Instant,
    /// Longest wait for the next response.
    limit: Duration,
    /// The runs that the leader does not know to have ended, with the time of their end.
    ended: HashMap<String, (Ended, Instant)>,
    pending: Option<PendingRequest>,
}

struct PendingRequest {
    response: BoxFuture<'static, Result<WorkAnswer, AskError>>,
    sent_at: Instant,
    /// The ended runs that the request reports.
    reported: Vec<ReportedEnd>,
}

/// The end of a run that a poll reports.
struct ReportedEnd {
    site: String,
    at: Instant,
}

impl Poller {
    /// Returns a poller. Without an `id`, derives one from the machine and the folder's path, so that it stays the same if
    /// the folder is lost.
    pub(super) fn new(leader: Leader, id: Option<String>, settings: &Scraper, is_single: bool) -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default().trim().to_owned();
        let state = std::path::absolute(&settings.state).unwrap_or_default();
        let system = rustix::system::uname();
        let label = format!("scraper {}:{}", system.nodename().to_string_lossy(), state.display());
        let (id, label) = match leader {
            Leader::InProcess(_) => (id_of(&()), "the scraper of this process".to_owned()),
            Leader::Queue(_) => (id.unwrap_or_else(|| id_of(&(read("/etc/machine-id"), &label))), label),
        };

        Self {
            leader,
            id,
            label,
            process: rand::random(),
            is_single,
            is_declared: false,
            is_start: true,
            polls: 0,
            unanswered_since: Instant::now(),
            has_answered: false,
            has_warned: false,
            asked_at: Instant::now(),
            has_stalled: false,
            next_at: Instant::now(),
            limit: RESPONSE_TIMEOUT,
            ended: HashMap::new(),
            pending: None,
        }
    }

    /// Notes the end of a run, and tells the leader soon.
    pub(super) fn ended(&mut self, slot: &Slot) {
        self.ended.insert(slot.site.id.clone(), (slot.ended(), Instant::now()));
        if !self.has_warned {
            self.next_at = self.next_at.min(Instant::now() + SOON);
        }
    }

    /// Asks the leader to make the sites of the file due, as at the start.
    pub(super) fn start_again(&mut self) {
        self.is_declared = false;
        self.is_start = true;
    }

    /// Sends the next request if it is time for that.
    pub(super) fn send_if_due<'a>(&mut self, sites: impl Iterator<Item = &'a Site>, slots: &Slots) {
        let sent_at = Instant::now();
        if self.pending.is_some() || sent_at < self.next_at {
            return;
        }
        let mut reported = Vec::new();
        let mut limit = self.limit;
        let request = if self.is_single {
            WorkRequest::Identify { names: sites.map(|site| site.name.clone()).collect() }
        } else if self.is_declared {
            WorkRequest::Poll(self.poll(slots, &mut reported))
        } else {
            let source =
                Source { id: self.id.clone(), label: self.label.clone(), entries: sites.map(Site::entry).collect() };
            // A declaration gets a millisecond for each site.
            limit = limit.max(RESPONSE_TIMEOUT + Duration::from_millis(source.entries.len() as u64));
            WorkRequest::Declare { source, process: self.process, is_start: self.is_start }
        };
        let leader = self.leader.clone();
        let response = Box::pin(async move { leader.ask(&request, limit).await });
        self.next_at = sent_at + POLL_INTERVAL_MAX;
        self.pending = Some(PendingRequest { response, sent_at, reported });
    }

    /// Waits for a response, or for the time of the next request. Cancel safe.
    pub(super) async fn next(&mut self) -> Option<PollOutcome> {
        let Some(pending) = &mut self.pending else {
            sleep_until(self.next_at).await;
            return None;
        };
        let response = pending.response.as_mut().await;
        let PendingRequest { sent_at, reported, .. } = self.pending.take()?;
        let now = Instant::now();
        let lease = Duration::from_millis(LEASE_MS);
        // A request may also be lost, as with a frozen manager. While the scraper can keep its sites, it asks again soon.
        if response.is_ok() || now - self.unanswered_since > SILENT_AFTER {
            self.limit = timeout_after(now - sent_at);
        }
        self.has_stalled |= now - std::mem::replace(&mut self.asked_at, now) > lease;
        let response = match response {
            Ok(response) => response,
            Err(error) => {
                return Some(if self.goes_on_alone(&error) {
                    PollOutcome::Alone { lease_end: now + lease }
                } else {
                    PollOutcome::Nothing
                });
            }
        };

        self.has_answered = true;
        self.unanswered_since = now;
        self.has_stalled = false;
        if std::mem::take(&mut self.has_warned) {
            tracing::info!("a leader hands out the runs");
        }
        match response {
            WorkAnswer::Sites(sites) => {
                self.is_declared = true;
                self.is_start = false;
                self.next_at = now;
                return Some(PollOutcome::Sites(sites));
            }
            WorkAnswer::Orders(orders) => {
                for ReportedEnd { site, at } in reported {
                    // A later run of the site may have ended since the poll was sent. That end is still to be reported.
                    if self.ended.get(&site).is_some_and(|(_, ended_at)| *ended_at == at) {
                        self.ended.remove(&site);
                    }
                }
                let pause = orders.next_in_ms.map_or(POLL_INTERVAL_MAX, Duration::from_millis).max(POLL_INTERVAL_MIN);
                self.next_at = self.next_at.min(now + if self.ended.is_empty() { pause } else { SOON });
                return Some(PollOutcome::Orders { orders, lease_end: sent_at + lease });
            }
            WorkAnswer::Duplicate => {
                tracing::warn!("another scraper has a copy of this state folder: taking a new id");
                self.id = id_of(&rand::random::<u64>());
            }
            _ => {}
        }
        self.is_declared = false;
        self.next_at = now + SOON;
        Some(PollOutcome::Nothing)
    }

    /// Tells the leader that other scrapers can have this one's sites at once.
    pub(super) async fn leave(mut self, slots: &Slots) {
        if self.is_declared && !self.is_single && !self.has_warned {
            let poll = Poll { slots: 0, is_leaving: true, ..self.poll(slots, &mut Vec::new()) };
            // Otherwise the leases run out.
            let _ = self.leader.ask(&WorkRequest::Poll(poll), LAST_POLL_TIMEOUT).await;
        }
    }

    fn poll(&mut self, slots: &Slots, reported: &mut Vec<ReportedEnd>) -> Poll {
        self.polls += 1;
        let ended = self.ended.iter().take(ENDED_MAX).map(|(site, (ended, at))| {
            reported.push(ReportedEnd { site: site.clone(), at: *at });
            let mut ended = ended.clone();
            let age_ms = millis(at.elapsed());
            ended.run.rest_ms = ended.run.rest_ms.saturating_sub(age_ms);
            Ended { due_in_ms: ended.due_in_ms.map(|ms| ms.saturating_sub(age_ms)), ..ended }
        });
        // The leader would hand out sites whose end it has not been told.
        let free = if self.ended.len() > ENDED_MAX { 0 } else { slots.free() };
        Poll {
            scraper: self.id.clone(),
            process: self.process,
            number: self.polls,
            running: slots.running(),
            ended: ended.collect(),
            slots: free,
            large_slots: slots.free_for_large(),
            is_leaving: false,
        }
    }

    /// Returns whether the scraper runs the sites of its file by itself after a failed request.
    ///
    /// Until the first response, it does so after a short wait. Later, it does so unless it may be the only one that is cut
    /// off: without a connection, or after a stall, the leader may have given its sites to another scraper.
    fn goes_on_alone(&mut self, error: &AskError) -> bool {
        let first_wait = match error {
            AskError::Nobody(_) => Duration::ZERO,
            AskError::Disconnected(_) => FIRST_WAIT_DISCONNECTED,
            AskError::Unanswered(_) => FIRST_WAIT_CONNECTED,
        };

        if !self.has_answered && self.unanswered_since.elapsed() < first_wait {
            self.next_at = Instant::now() + SOON;
            return false;
        }
        let is_cut_off = self.has_answered
            && match error {
                AskError::Nobody(_) => false,
                AskError::Disconnected(_) => true,
                AskError::Unanswered(_) => self.has_stalled,
            };

        if self.is_single && matches!(error, AskError::Nobody(_)) {
            // A single run often fills a queue that is read later.
            tracing::info!(%error, "no leader answers, so the run compares with its folder");
        } else if !std::mem::replace(&mut self.has_warned, true) {
            let effect = if is_cut_off { "runs wait" } else { "only the sites of the file are read" };
            tracing::warn!(%error, "no leader hands out runs, so {effect}");
        }
        !is_cut_off
    }
}

fn id_of(origin: &impl serde::Serialize) -> String {
    format!("scraper-{:.16}", Hash128::digest(origin).to_string())
}

#[cfg(test)]
mod tests {
    use symphony_adapters::tls::Tls;
    use tempfile::TempDir;

    use super::*;

    async fn poller_in(folder: &TempDir) -> Poller {
        let url = format!("sqlite:{}/queue.db", folder.path().display());
        let leader = Leader::Queue(
            symphony_adapters::broker::open(&url, "items", None, &Tls::new(None).unwrap()).await.unwrap(),
        );
        Poller::new(leader, None, &Scraper::default(), false)
    }

    fn silence() -> Result<WorkAnswer, AskError> {
        Err(AskError::Unanswered(String::new()))
    }

    /// Returns whether the scraper goes on alone after this result of a request. Silence lasts until the timeout.
    async fn is_alone_after(poller: &mut Poller, result: Result<WorkAnswer, AskError>) -> bool {
        let sent_at = Instant::now() - if result.is_ok() { Duration::ZERO } else { poller.limit };
        poller.pending = Some(PendingRequest { response: Box::pin(async { result }), sent_at, reported: Vec::new() });
        matches!(poller.next().await, Some(PollOutcome::Alone { .. }))
    }

    #[tokio::test]
    async fn a_slow_leader_gets_more_time_but_a_lost_poll_is_repeated_soon() {
        let folder = tempfile::tempdir().unwrap();
        let poller = &mut poller_in(&folder).await;
        is_alone_after(poller, silence()).await;
        assert_eq!(poller.limit, RESPONSE_TIMEOUT);

        poller.unanswered_since -= SILENT_AFTER;
        is_alone_after(poller, silence()).await;
        assert_eq!(poller.limit, 3 * RESPONSE_TIMEOUT);

        for result in [Ok(WorkAnswer::Sites(Vec::new())), silence()] {
            is_alone_after(poller, result).await;
            assert!(poller.limit < 3 * RESPONSE_TIMEOUT);
        }
    }

    #[tokio::test]
    async fn a_scraper_that_has_stood_still_for_a_lease_waits_for_the_leader() {
        let folder = tempfile::tempdir().unwrap();
        let poller = &mut poller_in(&folder).await;
        let response = || Ok(WorkAnswer::Sites(Vec::new()));
        assert!(!is_alone_after(poller, response()).await && is_alone_after(poller, silence()).await);

        poller.asked_at -= Duration::from_millis(LEASE_MS + 1);
        assert!(!is_alone_after(poller, silence()).await && !is_alone_after(poller, silence()).await);
        assert!(!is_alone_after(poller, response()).await && is_alone_after(poller, silence()).await);
    }
}
