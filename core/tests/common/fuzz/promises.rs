//! The oracle for promises: when the node must neither vote nor campaign.
//!
//! It knows only what the node has told its peers and its program. They rely on that whether or not the node restarts.

use std::collections::BTreeMap;

use symphony_raft::{Body, Duration, Instant, Message, NodeId, Term};

/// All that binds the node.
#[derive(Clone)]
pub(super) struct Promises {
    /// The latest time that this run has seen. For a node, time stands still while its clock is a little behind.
    now: Instant,
    /// When the restart wait ends; none before the first save of this run.
    restart_wait_until: Option<Instant>,
    /// The heartbeats of this run, by their sender and the time on its clock.
    heartbeats: BTreeMap<(NodeId, Instant), Arrival>,
    /// The promises in heartbeat replies, and the leases of earlier runs.
    given: Vec<Promise>,
    /// The lease that the node has reported after the latest event.
    lease: Option<Promise>,
    /// When the exclusive lease ends. Only the program can release it.
    held_until: Instant,
}

/// A promise that the leader of this term, or of a later one, can release.
#[derive(Clone, Copy, Debug)]
struct Promise {
    until: Instant,
    term: Term,
}

/// The first arrival of a heartbeat. A promise counts from then.
#[derive(Clone, Copy)]
struct Arrival {
    at: Instant,
    term: Term,
    is_released: bool,
}

impl Promises {
    pub(super) const fn new(now: Instant) -> Self {
        let heartbeats = BTreeMap::new();
        Self { now, restart_wait_until: None, heartbeats, given: Vec::new(), lease: None, held_until: Instant::MIN }
    }

    pub(super) fn advance(&mut self, now: Instant) {
        self.now = self.now.max(now);
        self.given.retain(|promise| promise.until > self.now);
    }

    /// Begins a run of the node. Its clock may have gone back, so each promise keeps the time that it had left.
    pub(super) fn begin_run(&mut self, now: Instant) {
        // The program may still work under a lease. The new run does not know its term, so any leader can release it.
        let until = self.lease.map_or(Instant::MIN, |lease| lease.until).max(self.held_until);
        self.given.push(Promise { until, term: Term(0) });

        let moved = |promise: &Promise| Promise { until: now + (promise.until - self.now), ..*promise };
        *self = Self { given: self.given.iter().map(moved).collect(), ..Self::new(now) };
    }

    /// Records the save of a state of this run. The first one begins the restart wait.
    pub(super) fn record_save(&mut self, now: Instant, restart_wait: Duration) {
        self.advance(now);
        self.restart_wait_until.get_or_insert(self.now + restart_wait);
    }

    /// Records a fresh message. Until it arrived, the node followed `leader`.
    pub(super) fn record_received(&mut self, now: Instant, from: NodeId, leader: Option<NodeId>, message: Message) {
        self.advance(now);
        let Message { term, body, .. } = message;
        match body {
            Body::Heartbeat { sent, .. } => {
                let arrival = Arrival { at: self.now, term, is_released: false };
                let first = self.heartbeats.entry((from, sent)).or_insert(arrival);
                // A reply does not say which of two heartbeats with the same time it means. Assume the weaker promise.
                first.term = first.term.min(term);
            }
            Body::RequestVote { released_term: Some(released) } => self.release(released),
            Body::TimeoutNow { .. } if leader == Some(from) => self.release(term),
            _ => {}
        }
    }

    /// Records a heartbeat reply of the node.
    pub(super) fn record_reply(&mut self, to: NodeId, echo: Option<Instant>, promise: Duration) {
        if promise == Duration::ZERO {
            return;
        }
        let Some(arrival) = echo.and_then(|sent| self.heartbeats.get(&(to, sent))) else {
            panic!("a promise for a heartbeat that has not arrived");
        };
        if !arrival.is_released {
            self.given.push(Promise { until: arrival.at + promise, term: arrival.term });
        }
    }

    /// Records the leases that the node reports to its program.
    pub(super) fn record_leases(&mut self, term: Term, lease: Option<Duration>, held: Option<Duration>) {
        self.lease = lease.map(|left| Promise { until: self.now + left, term });
        self.held_until = self.held_until.max(self.now + held.unwrap_or(Duration::ZERO));
    }

    /// Records that the program has released its exclusive lease.
    pub(super) fn release_held_lease(&mut self) {
        if self.held_until > self.now {
            self.lease = None;
        }
        self.held_until = Instant::MIN;
    }

    /// Returns when the last of the promises ends, if the node is bound now and that time is known.
    pub(super) fn end(&self) -> Option<Instant> {
        let ends = self.given.iter().chain(&self.lease).map(|promise| promise.until);
        let end = ends.fold(self.restart_wait_until?.max(self.held_until), Instant::max);
        (end > self.now).then_some(end)
    }

    /// Checks that the node may ask for votes or pre-votes. Its own leases do not forbid that.
    #[track_caller]
    pub(super) fn expect_free_to_campaign(&self) {
        let now = self.now;
        assert!(self.restart_wait_until.is_some_and(|end| end <= now), "within the restart wait, at {now:?}");
        assert!(self.given.iter().all(|promise| promise.until <= now), "against {:?}, at {now:?}", self.given);
    }

    /// Checks that the node may help to elect another one: by a pre-vote, or by a request to take over.
    #[track_caller]
    pub(super) fn expect_free_to_support(&self) {
        self.expect_free_to_campaign();
        assert!(self.held_until <= self.now, "while an exclusive lease is held, at {:?}", self.now);
    }

    /// Checks that the node may vote for another one.
    #[track_caller]
    pub(super) fn expect_free_to_vote(&self) {
        self.expect_free_to_support();
        assert!(self.lease.is_none_or(|lease| lease.until <= self.now), "within its own lease, at {:?}", self.now);
    }

    /// Ends the promises to the leaders up to this term, because the last of them has given up.
    fn release(&mut self, term: Term) {
        self.given.retain(|promise| promise.term > term);
        self.lease.take_if(|lease| lease.term <= term);
        for arrival in self.heartbeats.values_mut() {
            arrival.is_released |= arrival.term <= term;
        }
    }
}
