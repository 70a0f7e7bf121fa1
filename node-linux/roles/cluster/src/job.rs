//! The job of a node: the state of its program and its check, and whether the node should lead.
//!
//! A node is *reluctant* while its check fails, while it cannot have the floating addresses or reach its database, and for
//! a while after its program has failed: see [`Command::SetReluctant`].
//! The core never hands over to a reluctant node. So a leader that has no better successor
//! first *calls* one, which suspends that node's reluctance.

mod report;
mod state;

use std::{ffi::OsString, net::IpAddr, sync::Arc, time::Duration};

use symphony_adapters::driver::{Commander, EndCode, Status};
use symphony_config as config;
use symphony_raft::Command;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

pub use report::{CheckReport, CheckState, FloatingReport, JobEvent, JobEventKind, ProgramReport, ProgramState};
pub(crate) use state::RunEnd;
use state::State;

/// What to run on the leader.
#[derive(Clone, Debug)]
pub struct Job {
    /// The program and its arguments.
    pub command: Vec<OsString>,
    /// Whether the program runs without a cgroup of its own.
    pub no_cgroup: bool,
}

/// Why a node hands over, as a code and in the words of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HandoverReason {
    pub(crate) code: EndCode,
    pub(crate) text: &'static str,
}

pub(crate) const PROGRAM_FAILED: HandoverReason =
    HandoverReason { code: EndCode::ProgramFailed, text: "handed over, because its program failed" };
pub(crate) const CHECK_FAILED: HandoverReason =
    HandoverReason { code: EndCode::Unhealthy, text: "handed over, because its check failed" };
const CHECK_PENDING: HandoverReason =
    HandoverReason { code: EndCode::Unhealthy, text: "handed over, because its check had no result yet" };
const DATABASE_LOST: HandoverReason =
    HandoverReason { code: EndCode::Unhealthy, text: "handed over, because it could not reach the database" };
pub(crate) const ADDRESS_FAILED: HandoverReason = HandoverReason {
    code: EndCode::AddressFailed,
    text: "handed over, because it could not have the floating address",
};

/// The times at which a run of the program stopped.
#[derive(Clone, Copy)]
pub(crate) struct StopTimes {
    /// When the program was asked to stop.
    pub(crate) asked_at: Instant,
    /// When its last process had ended.
    pub(crate) ended_at: Instant,
}

/// The state of a node's job. Cheap to clone.
#[derive(Clone)]
pub(crate) struct JobMonitor {
    settings: Arc<config::Node>,
    state: watch::Sender<State>,
}

impl JobMonitor {
    pub(crate) fn new(settings: config::Node) -> Self {
        let settings = Arc::new(settings);
        Self { state: watch::Sender::new(State::new(Arc::clone(&settings))), settings }
    }

    /// Notes that this node has a program.
    pub(crate) fn add_program(&self) {
        self.state.send_modify(|state| state.add_program(Instant::now()));
    }

    pub(crate) fn settings(&self) -> &config::Node {
        &self.settings
    }

    pub(crate) fn program(&self) -> Option<ProgramReport> {
        self.state.borrow().program_report(Instant::now())
    }

    pub(crate) fn check(&self) -> Option<CheckReport> {
        self.state.borrow().check_report()
    }

    pub(crate) fn floating(&self) -> Option<FloatingReport> {
        self.state.borrow().floating.clone()
    }

    pub(crate) fn set_floating(&self, report: Option<FloatingReport>) {
        self.state.send_if_modified(|state| std::mem::replace(&mut state.floating, report) != state.floating);
    }

    /// Returns the floating addresses that another tool has put on this machine.
    pub(crate) fn stray_addresses(&self) -> Vec<IpAddr> {
        self.state.borrow().stray_addresses.clone()
    }

    pub(crate) fn set_stray_addresses(&self, strays: Vec<IpAddr>) {
        self.state
            .send_if_modified(|state| std::mem::replace(&mut state.stray_addresses, strays) != state.stray_addresses);
    }

    pub(crate) fn set_lacks_database(&self, lacks: bool) {
        self.state.send_if_modified(|state| std::mem::replace(&mut state.lacks_database, lacks) != lacks);
    }

    /// Waits until this node cannot have the floating addresses.
    pub(crate) async fn address_failed(&self) {
        self.wait_for(|state| state.lacks_address().then_some(())).await;
    }

    /// Returns the term in which the program has exited with 0, unless it is to start again.
    pub(crate) fn finished_term(&self) -> Option<u64> {
        self.state.borrow().finished_term()
    }

    /// Waits until an operator wants a finished program to start again.
    pub(crate) async fn restart_requested(&self) {
        self.wait_for(|state| state.finished_term().is_none().then_some(())).await;
    }

    /// Returns the latest events, the oldest first.
    pub(crate) fn events(&self, node: u16) -> Vec<JobEvent> {
        self.state.borrow().events(node)
    }

    pub(crate) fn is_reluctant(&self) -> bool {
        self.state.borrow().reluctance(Instant::now()).is_some()
    }

    /// Returns the number of the program's run, unless it is stopping or has stopped. Without a program, a leadership
    /// is a run.
    pub(crate) fn current_run(&self) -> Option<u64> {
        self.state.borrow().current_run()
    }

    /// Returns when the program's latest run was asked to stop, and when its last process had ended.
    pub(crate) fn latest_stop(&self) -> Option<StopTimes> {
        self.state.borrow().latest_stop
    }

    /// Notes that this node is about to start its program.
    pub(crate) fn record_launch(&self, term: u64) {
        self.state.send_modify(|state| state.launch(Instant::now(), term));
    }

    pub(crate) fn record_start(&self) {
        self.state.send_modify(|state| state.start(Instant::now()));
    }

    pub(crate) fn record_stopping(&self, why: &str) {
        self.state.send_modify(|state| state.begin_stop(Instant::now(), why));
    }

    pub(crate) fn record_end(&self, end: RunEnd) {
        self.state.send_modify(|state| state.end(Instant::now(), end));
    }

    /// Counts the result of a check that began during `run`.
    pub(crate) fn record_check(&self, run: Option<u64>, result: Result<(), String>) {
        self.state.send_modify(|state| state.count_check(Instant::now(), run, result));
    }

    /// Suspends the reluctance for `time`. If `is_repaired`, also forgets how the program has ended.
    pub(crate) fn call(&self, time: Duration, is_repaired: bool) {
        self.state.send_modify(|state| state.call(Instant::now() + time, is_repaired));
    }

    pub(crate) async fn run_changed(&self, run: Option<u64>) {
        self.wait_for(|state| (state.current_run() != run).then_some(())).await;
    }

    /// Waits until the running program has failed its check, and returns the last result.
    pub(crate) async fn check_failed(&self) -> String {
        self.wait_for(State::failure_of_run).await
    }

    /// Waits until the program's last failure no longer counts.
    pub(crate) async fn repaired(&self) {
        self.wait_for(|state| (!state.has_failed()).then_some(())).await;
    }

    /// Tells the election whether this node is reluctant, until the election ends.
    pub(crate) async fn report_reluctance(self, mut status: watch::Receiver<Status>, commander: Commander) {
        let mut state = self.state.subscribe();
        let mut reported = None;
        loop {
            let now = Instant::now();
            let led_term = Some(status.borrow_and_update()).and_then(|status| status.lease.and(Some(status.term)));
            self.state.send_if_modified(|state| state.lead(now, led_term));
            let (reluctance, is_unhealthy, next_change) = {
                let state = state.borrow_and_update();
                (state.reluctance(now), state.is_unhealthy(), state.next_change(now))
            };
            // A reluctant leader hands over by itself, but the election tries that ever more rarely if successors have not
            // lasted. A failed check need not wait for that, because `node.check_failures` and `node.check_passes` already
            // keep it from flapping.
            if reluctance.is_some() && is_unhealthy && led_term.is_some() {
                commander.explain_as(CHECK_FAILED.code, CHECK_FAILED.text).await;
                let _ = commander.command(Command::Transfer(None)).await;
            }

            if std::mem::replace(&mut reported, reluctance) != reluctance {
                commander.set_reluctant(reluctance.map(|reason| (reason.code, reason.text))).await;
            }
            tokio::select! {
                _ = state.changed() => {}
                () = sleep_until(next_change.unwrap_or(now)), if next_change.is_some() => {}
                changed = status.changed() => if changed.is_err() {
                    return;
                },
            }
        }
    }

    async fn wait_for<T>(&self, find: impl Fn(&State) -> Option<T>) -> T {
        let mut state = self.state.subscribe();
        loop {
            if let Some(found) = find(&state.borrow_and_update()) {
                return found;
            }
            // It cannot fail, because `self` is a sender.
            let _ = state.changed().await;
        }
    }
}
