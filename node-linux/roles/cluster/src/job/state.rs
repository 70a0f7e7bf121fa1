//! The state machine of a node's job. A failed run or check makes the node reluctant: it leads only if no other can.
//!
//! The caller passes the time in.
//!
//! A *run* is one execution of the program. On a node without a program, a leadership counts as a run. A *call* from the
//! leader suspends the reluctance for a while, unless the node cannot have the floating addresses.
//!
//! After a failed run, the node is reluctant for ten times as long as the run took, but for 1 to 60 minutes. If it fails
//! again within two hours, the time is at least the previous one, and at least twice that if the previous one had run out.
//! So a program that always fails after 30 s makes its node reluctant for 5 minutes, then for 10, then for 20.

use std::{collections::VecDeque, net::IpAddr, sync::Arc, time::Duration};

use symphony_adapters::unix_time::now_ms;
use symphony_config as config;
use symphony_config::CheckScope;
use tokio::time::Instant;

use super::{
    ADDRESS_FAILED, CHECK_FAILED, CHECK_PENDING, CheckReport, CheckState, DATABASE_LOST, FloatingReport,
    HandoverReason, JobEvent, JobEventKind, PROGRAM_FAILED, ProgramReport, ProgramState, StopTimes,
};
use crate::duration::millis;

/// Shortest and longest time for which a node is reluctant after a failure of its program.
const RELUCTANCE_MIN: Duration = Duration::from_secs(60);
const RELUCTANCE_MAX: Duration = Duration::from_secs(3600);
/// The reluctance lasts at least this many times as long as the failed run. Otherwise a node of high priority whose program
/// takes minutes to fail would lead most of the time.
const RELUCTANCE_PER_RUN: u32 = 10;
/// How many events a node keeps.
const JOB_EVENTS_MAX: usize = 100;

/// How a run of the program ended.
pub(crate) enum RunEnd {
    /// The node stopped it.
    Stopped,
    /// It exited with 0.
    Finished,
    /// It failed for this reason.
    Failed(String),
    /// The node stopped it, because the check had this result.
    Unhealthy(String),
}

pub(super) struct State {
    settings: Arc<config::Node>,
    program: Option<ProgramRecord>,
    check: Option<CheckRecord>,
    pub(super) floating: Option<FloatingReport>,
    pub(super) stray_addresses: Vec<IpAddr>,
    pub(super) lacks_database: bool,
    /// The term and the beginning of the leadership, on a node without a program.
    leadership: Option<(u64, Instant)>,
    failure: Option<Failure>,
    called_until: Option<Instant>,
    pub(super) latest_stop: Option<StopTimes>,
    events: VecDeque<EventRecord>,
}

#[derive(Clone)]
struct EventRecord {
    at_ms: i64,
    kind: JobEventKind,
    detail: Option<String>,
}

struct ProgramRecord {
    /// `Starting` only until the process exists.
    state: ProgramState,
    since: Instant,
    launched_at: Instant,
    detail: Option<String>,
    /// The term of the latest run, unless an operator wants another run in it.
    term: Option<u64>,
    runs: u64,
    failures: u64,
}

struct CheckRecord {
    state: CheckState,
    detail: Option<String>,
    /// Passes in a row.
    passes: u16,
    /// Failures in a row. Those during the grace time do not count.
    failures: u16,
    has_passed_in_run: bool,
    /// The present run began on an unhealthy node, which has not become healthy since.
    began_unhealthy: bool,
    /// The present run began after a call.
    is_excused: bool,
    needs_program: bool,
}

struct Failure {
    at: Instant,
    reluctant_for: Duration,
    detail: String,
    is_of_check: bool,
}

impl State {
    pub(super) fn new(settings: Arc<config::Node>) -> Self {
        let check = settings.check.as_ref().map(|_| CheckRecord {
            state: if settings.check_scope == CheckScope::Node { CheckState::Pending } else { CheckState::Idle },
            detail: None,
            passes: 0,
            failures: 0,
            has_passed_in_run: false,
            began_unhealthy: false,
            is_excused: false,
            needs_program: false,
        });
        Self {
            settings,
            program: None,
            check,
            floating: None,
            stray_addresses: Vec::new(),
            lacks_database: false,
            leadership: None,
            failure: None,
            called_until: None,
            latest_stop: None,
            events: VecDeque::new(),
        }
    }

    pub(super) fn add_program(&mut self, now: Instant) {
        self.leadership = None;
        self.program = Some(ProgramRecord {
            state: ProgramState::Standby,
            since: now,
            launched_at: now,
            detail: None,
            term: None,
            runs: 0,
            failures: 0,
        });
    }

    /// Returns why the node is reluctant.
    pub(super) fn reluctance(&self, now: Instant) -> Option<HandoverReason> {
        if self.lacks_address() {
            return Some(ADDRESS_FAILED);
        }
        let is_active = self.program.as_ref().is_some_and(|program| {
            matches!(program.state, ProgramState::Starting | ProgramState::Running | ProgramState::Stopping)
        });
        if is_active {
            // If the check fails later, the supervisor stops the program and chooses the successor.
            return self
                .check
                .as_ref()
                .filter(|check| check.began_unhealthy && !check.is_excused)
                .map(|_| CHECK_FAILED);
        }

        let failure = self.failure.as_ref().filter(|_| self.reluctant_until().is_some_and(|until| now < until));
        match (failure, self.check.as_ref().map(|check| check.state)) {
            _ if self.is_called(now) => None,
            _ if self.lacks_database => Some(DATABASE_LOST),
            (Some(Failure { is_of_check: false, .. }), _) => Some(PROGRAM_FAILED),
            (Some(_), _) | (_, Some(CheckState::Failing)) => Some(CHECK_FAILED),
            (_, Some(CheckState::Pending)) if self.leadership.is_none() => Some(CHECK_PENDING),
            _ => None,
        }
    }

    pub(super) fn lacks_address(&self) -> bool {
        self.floating.as_ref().is_some_and(|floating| floating.obstacle().is_some())
    }

    pub(super) fn finished_term(&self) -> Option<u64> {
        self.program.as_ref().filter(|program| program.state == ProgramState::Finished)?.term
    }

    /// Notes the term in which this node leads, and returns whether it has changed. Without a program, the check's
    /// grace begins here, because a hook or another program may start something.
    pub(super) fn lead(&mut self, now: Instant, term: Option<u64>) -> bool {
        let has_no_run = self.program.is_some() || self.settings.check_scope == CheckScope::Program;
        if has_no_run || self.leadership.map(|(term, _)| term) == term {
            return false;
        }
        self.leadership = term.map(|term| (term, now));
        self.check.iter_mut().for_each(|check| check.has_passed_in_run = false);
        true
    }

    pub(super) fn is_unhealthy(&self) -> bool {
        self.check.as_ref().is_some_and(|check| check.state == CheckState::Failing)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// Returns when time alone may change the reluctance.
    pub(super) fn next_change(&self, now: Instant) -> Option<Instant> {
        [self.called_until, self.reluctant_until()].into_iter().flatten().filter(|at| *at > now).min()
    }

    pub(super) fn current_run(&self) -> Option<u64> {
        self.run().map(|(number, _)| number)
    }

    /// Returns the check's last result if the running program has failed it too often.
    pub(super) fn failure_of_run(&self) -> Option<String> {
        self.current_run()?;
        self.check.as_ref().filter(|check| check.failures >= self.settings.check_failures)?.detail.clone()
    }

    pub(super) fn launch(&mut self, now: Instant, term: u64) {
        let is_called = self.is_called(now);
        self.called_until = None;
        self.enter(ProgramState::Starting, now);
        if let Some(program) = &mut self.program {
            program.runs += 1;
            program.launched_at = now;
            program.term = Some(term);
        }

        if let Some(check) = &mut self.check {
            check.began_unhealthy = check.state == CheckState::Failing;
            check.is_excused = is_called;
            check.has_passed_in_run = false;
            if check.state == CheckState::Idle {
                check.state = CheckState::Pending;
                check.detail = None;
            }
        }
    }

    pub(super) fn start(&mut self, now: Instant) {
        if self.program.as_ref().is_some_and(|program| program.state == ProgramState::Starting) {
            self.enter(ProgramState::Running, now);
        }
        if let Some(check) = &mut self.check {
            check.passes = 0;
            check.failures = 0;
        }
        self.note(JobEventKind::ProgramStarted, None);
    }

    pub(super) fn begin_stop(&mut self, now: Instant, why: &str) {
        self.enter(ProgramState::Stopping, now);
        if let Some(program) = &mut self.program {
            program.detail = Some(why.to_owned());
        }
    }

    pub(super) fn end(&mut self, now: Instant, end: RunEnd) {
        let Some(program) = &mut self.program else { return };
        let why = program.detail.take();
        let run_time = now - program.launched_at;
        let asked_at = if program.state == ProgramState::Stopping { program.since } else { now };
        self.latest_stop = Some(StopTimes { asked_at, ended_at: now });

        let (state, kind, detail) = match end {
            RunEnd::Stopped => (ProgramState::Standby, JobEventKind::ProgramStopped, why),
            RunEnd::Finished => (ProgramState::Finished, JobEventKind::ProgramFinished, None),
            RunEnd::Failed(ref detail) | RunEnd::Unhealthy(ref detail) => {
                program.failures += 1;
                self.fail(now, run_time, detail.clone(), matches!(end, RunEnd::Unhealthy(_)));
                (ProgramState::Failed, JobEventKind::ProgramFailed, Some(detail.clone()))
            }
        };
        self.enter(state, now);
        self.note(kind, detail);
        if let Some(check) = self.check.as_mut().filter(|_| self.settings.check_scope == CheckScope::Program) {
            check.state = CheckState::Idle;
            check.detail = None;
        }
    }

    pub(super) fn call(&mut self, until: Instant, is_repaired: bool) {
        self.called_until = Some(until);
        if is_repaired {
            self.failure = None;
            let ends =
                |program: &&mut ProgramRecord| matches!(program.state, ProgramState::Stopping | ProgramState::Finished);
            self.program.iter_mut().filter(ends).for_each(|program| program.term = None);
        }
    }

    pub(super) fn count_check(&mut self, now: Instant, run: Option<u64>, result: Result<(), String>) {
        // The run has changed since the check began, so its result is out of date.
        if run != self.current_run() {
            return;
        }
        let in_run_for = self.run().map(|(_, since)| now - since);
        let Some(check) = &mut self.check else { return };
        let before = check.state;
        match result {
            Ok(()) => check.pass(run.is_some(), self.settings.check_passes),
            Err(detail) => {
                check.passes = 0;
                check.detail = Some(detail);
                if !check.has_passed_in_run && in_run_for.is_some_and(|time| time < self.settings.check_grace) {
                    return;
                }
                check.failures = check.failures.saturating_add(1);
                if before == CheckState::Pending && run.is_none() || check.failures >= self.settings.check_failures {
                    check.state = CheckState::Failing;
                }
            }
        }

        let after = check.state;
        let detail = check.detail.clone();
        metrics::gauge!("symphony_check_failing").set(u8::from(after == CheckState::Failing));
        if after == CheckState::Failing && before != after {
            tracing::warn!(error = detail, "the check fails, so this node leads only if no healthy one can");
            self.note(JobEventKind::CheckFailed, detail);
        } else if before == CheckState::Failing && before != after {
            tracing::info!("the check passes again");
            self.note(JobEventKind::CheckPassed, None);
            self.failure.take_if(|failure| failure.is_of_check && run.is_none());
        }
    }

    pub(super) fn program_report(&self, now: Instant) -> Option<ProgramReport> {
        let program = self.program.as_ref()?;
        let is_unproven = self.check.as_ref().is_some_and(|check| !check.has_passed_in_run);
        Some(ProgramReport {
            state: match program.state {
                ProgramState::Running if is_unproven => ProgramState::Starting,
                ProgramState::Finished if program.term.is_none() => ProgramState::Standby,
                ProgramState::Failed if self.failure.is_none() => ProgramState::Standby,
                state => state,
            },
            for_ms: millis(now - program.since),
            detail: program.detail.clone(),
            failures: program.failures,
            last_failure: self.failure.as_ref().map(|failure| failure.detail.clone()),
            failed_ms_ago: self.failure.as_ref().map(|failure| millis(now - failure.at)),
        })
    }

    pub(super) fn check_report(&self) -> Option<CheckReport> {
        let check = self.check.as_ref()?;
        Some(CheckReport { state: check.state, detail: check.detail.clone(), needs_program: check.needs_program })
    }

    pub(super) fn events(&self, node: u16) -> Vec<JobEvent> {
        self.events
            .iter()
            .cloned()
            .map(|EventRecord { at_ms, kind, detail }| JobEvent { at_ms, node, kind, detail })
            .collect()
    }

    /// Returns the number and the start of the present run.
    fn run(&self) -> Option<(u64, Instant)> {
        let running = self.program.as_ref().filter(|program| program.state == ProgramState::Running);
        running.map(|program| (program.runs, program.since)).or(self.leadership)
    }

    fn fail(&mut self, now: Instant, run_time: Duration, detail: String, is_of_check: bool) {
        let recent = self.failure.as_ref().filter(|last| now - last.at < 2 * RELUCTANCE_MAX);
        let earlier = recent.map_or(Duration::ZERO, |last| {
            if now - last.at < last.reluctant_for { last.reluctant_for } else { 2 * last.reluctant_for }
        });
        let reluctant_for = earlier.max(run_time * RELUCTANCE_PER_RUN).clamp(RELUCTANCE_MIN, RELUCTANCE_MAX);
        self.failure = Some(Failure { at: now, reluctant_for, detail, is_of_check });
    }

    fn enter(&mut self, state: ProgramState, now: Instant) {
        if let Some(program) = self.program.as_mut().filter(|program| program.state != state) {
            program.state = state;
            program.since = now;
        }
    }

    fn note(&mut self, kind: JobEventKind, detail: Option<String>) {
        if self.events.len() == JOB_EVENTS_MAX {
            self.events.pop_front();
        }
        self.events.push_back(EventRecord { at_ms: now_ms(), kind, detail });
    }

    fn is_called(&self, now: Instant) -> bool {
        self.called_until.is_some_and(|until| now < until)
    }

    fn reluctant_until(&self) -> Option<Instant> {
        self.failure.as_ref().map(|failure| failure.at + failure.reluctant_for)
    }
}

impl CheckRecord {
    fn pass(&mut self, is_in_run: bool, passes_min: u16) {
        self.passes = self.passes.saturating_add(1);
        self.failures = 0;
        self.has_passed_in_run |= is_in_run;
        if self.state == CheckState::Failing {
            // A program that has just started needs only one pass.
            if self.passes < passes_min && !(is_in_run && self.began_unhealthy) {
                return;
            }
            self.needs_program = is_in_run && self.began_unhealthy;
        }
        self.state = CheckState::Passing;
        self.detail = None;
        self.began_unhealthy = false;
    }
}

#[cfg(test)]
mod tests;
