//! The node's clock, storage and program. The oracle judges the node after every call.

use std::sync::Arc;

use symphony_raft::{Change, Command, Duration, Instant, Node, PersistentState};

use super::{
    Subject,
    journal::{self, Entry},
    oracle::Cause,
    setup::Keys,
};

/// At the very end of the clock, all deadlines have passed.
const TIME_MAX: Instant = Instant::from_micros(u64::MAX / 2);

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    pub fn wait(&mut self, time: Duration) {
        self.clock = (self.clock + time).min(TIME_MAX);
        self.now = self.now.max(self.clock);
        // A program may ask for the lease before it polls.
        self.judge(Cause::Other);
        self.poll();
    }

    /// Turns the clock back. After more than a heartbeat interval, the node must start over.
    pub fn turn_clock_back(&mut self, time: Duration) {
        self.catch_up();
        self.clock = self.clock - time;
        self.note(Entry::ClockWentBack);
        if self.has_clock_gone_back() {
            let lease = self.node.lease(self.clock).or(self.node.held_lease(self.clock));
            require!(LeaseIsEarned, lease.is_none(), "has a lease on a clock that went back");
        }
        if self.has_clock_gone_back() && !self.approved.is_retired() {
            // Any call shows the time to the node.
            self.node.handle_saved(self.clock, &self.saved);
            self.judge_start(&Arc::clone(&self.approved));
        }
        self.poll();
    }

    pub fn has_clock_gone_back(&self) -> bool {
        self.now - self.clock > self.options.timing.heartbeat_interval
    }

    /// Lets a busy program poll again.
    pub fn catch_up(&mut self) {
        self.is_busy = false;
        self.poll();
    }

    /// Saves the state that was offered last, unless that has happened.
    pub fn save(&mut self) {
        if self.offered.last().is_some_and(|latest| !Arc::ptr_eq(latest, &self.saved)) {
            self.save_offer(self.offered.len() - 1);
        }
    }

    /// Saves one of the offered states. Storage never returns to an earlier one.
    pub fn save_offer(&mut self, index: usize) {
        self.saved = Arc::clone(&self.offered[index]);
        self.offered.drain(..index);
        self.note(Entry::Saved(self.saved.term(), self.saved.vote(), self.saved.document().version()));
        self.node.handle_saved(self.clock, &self.saved);
        self.judge(Cause::Save);
        self.poll();
    }

    pub fn command(&mut self, command: Command) {
        self.note(Entry::Command(command));
        let result = self.node.handle_command(self.clock, command);
        if let Err(error) = result {
            self.note(Entry::Refused(error));
        }
        self.judge(result.map_or(Cause::Other, |()| Cause::Command(command)));
        self.poll();
    }

    pub fn propose(&mut self, change: Change<'_>) {
        self.note(Entry::Proposed(change.member));
        let result = self.node.change(self.clock, &change);
        self.judge(result.map_or(Cause::Other, |version| Cause::Change(change, version)));
        self.poll();
    }

    pub fn set_keys(&mut self, keys: Keys) {
        self.note(Entry::Keys(keys));
        self.options.keys = keys;
        self.node.set_keys(keys.ring());
    }

    /// Lets the node crash, and starts it with the bytes that it has saved.
    pub fn restart(&mut self) {
        self.note(Entry::Started(self.id, self.options.clone()));
        let mut buffer = vec![0; PersistentState::<PEERS, VALUE>::SIZE_MAX];
        let stored = self.saved.encode(&mut buffer).and_then(PersistentState::decode);
        require!(SavedBeforeSent, stored.as_ref() == Ok(&self.saved), "cannot read the state that it has saved");

        self.node = Node::new(self.options.config(self.id), stored.unwrap(), self.clock);
        self.offered.clear();
        self.judge_start(&Arc::clone(&self.saved));
        self.record_creation();
        self.poll();
    }

    /// Lets events happen to a copy of the node, because they would spoil the rest of the input.
    pub fn on_copy(&self, events: impl FnOnce(&mut Self)) {
        journal::discard_after(|| events(&mut self.clone()));
    }

    pub(super) fn note(&self, entry: Entry) {
        journal::write(self.clock, entry);
    }
}
