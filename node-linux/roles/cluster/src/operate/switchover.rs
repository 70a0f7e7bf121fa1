//! A switchover: the leader hands over, and waits until its successor works.
//!
//! A program may take longer to stop or to start than a request may last. The response is then a refusal with the
//! member `resume`: the path at which the client goes on waiting.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use symphony_adapters::{driver::DriverError, http::Problem};
use symphony_raft::{Command, CommandError, NodeId};
use tokio::time::{Instant, sleep, timeout};

use super::{
    Cluster, ClusterReport, MemberReport, MemberState,
    actions::{HANDOVER_TIMEOUT, unfinished},
    conflict,
    report::{NodeReport, obstacles},
};
use crate::{
    duration::millis,
    job::{CheckState, ProgramReport, ProgramState},
};

/// Longest wait for the successor, once it is elected.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(30);
/// Time between two polls of a switchover that has not begun, or whose program is stopping.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// How long the successor's program must run to count as started.
const PROGRAM_PROOF_MS: u64 = 500;

/// Response to `POST /v1/cluster/switchover`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Switchover {
    /// The old leader.
    pub from: u16,
    /// The new leader, which accepts writes. It is the old one if that was asked for.
    pub to: u16,
    /// Its term.
    pub term: u64,
    /// Milliseconds in which the program ran nowhere, or without a program, in which no leader accepted writes: at most
    /// this many, on the clock of the old leader.
    pub gap_ms: u64,
    /// A member that will get the leadership soon, because it has a higher priority.
    pub preferred: Option<u16>,
    /// The state of the new leader's program, if it reports one.
    pub program: Option<ProgramState>,
    /// Milliseconds that the old leader's program took to stop, if it ran.
    pub stop_ms: Option<u64>,
    /// Whether the node that led already has started its program again.
    #[serde(default)]
    pub restarted: bool,
    /// Where the voters disagree about the floating addresses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The successor, once it works.
struct WorkingLeader {
    at: Instant,
    program: Option<ProgramState>,
}

impl Cluster {
    /// Lets the leader hand over, and returns when its successor works.
    pub(super) async fn switchover(&self, to: Option<u16>) -> Result<Switchover, Problem> {
        if let Some(to) = to {
            self.member(to).await?;
        }
        let report = self.report().await?;
        let Some(leader) = report.leader.as_ref().map(|leader| leader.id) else {
            return Err(conflict(format!("there is no leader: {}", report.no_leader.unwrap_or_default())));
        };
        let successors = report.members.iter().filter(|member| to.map_or(member.id != leader, |to| member.id == to));
        let obstacle = |member: &MemberReport| {
            member
                .obstacle()
                .or_else(|| report.floating_obstacle(member))
                .or_else(|| failing_check(&report, leader, member))
        };
        if let Some(why) = obstacles(successors.clone(), obstacle) {
            return Err(conflict(format!("node {leader} stays leader: {why}")));
        }

        // The election knows nothing of addresses, and might choose a voter that lacks one.
        let must_choose = successors.clone().any(|member| report.lost_address(member).is_some());
        let fit = successors.filter(|member| must_choose && obstacle(member).is_none());
        // Prefer a voter with floating addresses, then one that is not reluctant, then the highest priority.
        let chosen = fit.max_by_key(|member| (member.floating.is_some(), !member.reluctant, member.priority));
        let to = to.or(chosen.map(|member| member.id));

        let done = self.hand_over_at(leader, to, None).await?;
        let able = report.members.iter().filter(|member| member.obstacle().is_none());
        let willing = able.filter(|member| !member.reluctant || member.id == done.to);
        let best = willing.max_by_key(|member| (member.priority, member.id == done.to)).map(|member| member.id);
        let warnings = report.floating_disagreements(done.to);
        Ok(Switchover { preferred: best.filter(|best| *best != done.to), warnings, ..done })
    }

    /// Lets node `from` carry out [`Self::hand_over`].
    pub(super) async fn hand_over_at(
        &self,
        from: u16,
        to: Option<u16>,
        begun_in: Option<u64>,
    ) -> Result<Switchover, Problem> {
        if from == self.id {
            return self.hand_over(to, begun_in).await;
        }
        self.relay(from, &format!("/v1/cluster/switchover?node={from}{}", query(to, begun_in))).await
    }

    /// Carries out a switchover on the leader, where one clock can measure the whole gap. With `begun_in`, only waits
    /// for the one that was begun in that term.
    pub(super) async fn hand_over(&self, to: Option<u16>, begun_in: Option<u64>) -> Result<Switchover, Problem> {
        let from = self.id;
        let deadline = Instant::now() + HANDOVER_TIMEOUT;
        let old_term = begun_in.unwrap_or_else(|| self.status.borrow().term);
        let resume = format!("/v1/cluster/switchover?from={from}{}", query(to, Some(old_term)));
        if to == Some(from) {
            let ended = [ProgramState::Failed, ProgramState::Finished, ProgramState::Stopping];
            let restarted = begun_in.is_none() && self.monitor.program().is_some_and(|it| ended.contains(&it.state));
            if restarted {
                self.accept_call(true);
            }

            let WorkingLeader { program, .. } =
                self.until_working(from, old_term, Instant::now(), deadline, &resume).await?;
            return Ok(Switchover {
                from,
                to: from,
                term: old_term,
                gap_ms: 0,
                preferred: None,
                program,
                stop_ms: None,
                restarted,
                warnings: Vec::new(),
            });
        }

        let began_at = if begun_in.is_some() { None } else { Some(self.begin_transfer(to, deadline).await?) };
        let (term, leader) = self.until_elected(old_term, deadline, &resume).await?;
        if leader == from || to.is_some_and(|to| to != leader) {
            return Err(conflict(format!("the successor did not take over in time, and node {leader} was elected")));
        }

        // The successor's program may fail and come back, so read the times of the stop first.
        let stop = self.monitor.latest_stop().filter(|stop| began_at.is_none_or(|began| stop.ended_at >= began));
        let since = began_at.unwrap_or_else(Instant::now);
        let WorkingLeader { at, program } = self.until_working(leader, term, since, deadline, &resume).await?;
        let gap_from = stop.map(|stop| stop.ended_at).or(began_at).unwrap_or(deadline - HANDOVER_TIMEOUT);
        let stop_ms = stop.map(|stop| millis(stop.ended_at - stop.asked_at));
        Ok(Switchover {
            from,
            to: leader,
            term,
            // Round up, because the gap is reported as an upper bound.
            gap_ms: millis(at - gap_from) + 1,
            preferred: None,
            program,
            stop_ms,
            restarted: false,
            warnings: Vec::new(),
        })
    }

    /// Returns a time just before this node began to hand over. A successor that has just started, or is reluctant,
    /// gets time to become ready.
    async fn begin_transfer(&self, to: Option<u16>, deadline: Instant) -> Result<Instant, Problem> {
        if let Some(to) = to.filter(|_| self.monitor.program().is_some()) {
            // The operator has chosen this successor, so its failures are forgotten. If the call does not reach it, the
            // transfer is tried anyway, because it may not be reluctant.
            self.call(&self.member(to).await?, true).await;
        }

        let deadline = deadline.min(Instant::now() + 4 * self.election_timeout_max);
        let mut has_called = to.is_some();
        loop {
            let now = Instant::now();
            match self.commander.command(Command::Transfer(to.map(NodeId))).await {
                Ok(()) => return Ok(now),
                Err(DriverError::Command(CommandError::NoSuccessor)) if !has_called => {
                    has_called = true;
                    self.prepare_successor().await;
                }
                Err(DriverError::Command(CommandError::NoSuccessor)) if now < deadline => sleep(RETRY_INTERVAL).await,
                Err(error) => {
                    return Err(conflict(format!("node {} cannot hand over: {error}; see `symphony status`", self.id)));
                }
            }
        }
    }

    /// Returns the next term and its leader.
    async fn until_elected(&self, old_term: u64, deadline: Instant, resume: &str) -> Result<(u64, u16), Problem> {
        let from = self.id;
        let mut status = self.status.clone();
        let mut led_at = Instant::now();
        loop {
            let elected = status.wait_for(|status| status.term > old_term && status.leader.is_some());
            let elected = timeout(RETRY_INTERVAL, elected).await.map(|new| new.ok().map(|new| (new.term, new.leader)));
            match elected {
                Ok(Some((term, Some(NodeId(leader))))) => return Ok((term, leader)),
                Ok(_) => return Err(conflict(format!("node {from} has stopped"))),
                Err(_) => {}
            }

            // A lease that can be claimed means that the transfer was given up.
            if self.commander.hold_lease().await.is_ok_and(|hold| hold.is_some_and(|hold| hold.term() == old_term)) {
                return Err(conflict(format!("node {from} stays leader: its successor is no longer available")));
            }
            if self.status.borrow().is_leader() {
                led_at = Instant::now();
            }
            if Instant::now() >= deadline {
                return Err(self.still_stopping(resume).unwrap_or_else(|| {
                    if led_at.elapsed() < SUCCESSOR_TIMEOUT {
                        return unfinished(format!("the successor of node {from} is not elected yet"), resume);
                    }
                    conflict(format!("node {from} has stepped down, but knows no successor; see `symphony status`"))
                }));
            }
        }
    }

    /// Waits until the new leader accepts writes and, if it has a program, until that runs. A failure of the program
    /// counts from `since` on.
    async fn until_working(
        &self,
        leader: u16,
        term: u64,
        since: Instant,
        deadline: Instant,
        resume: &str,
    ) -> Result<WorkingLeader, Problem> {
        let member = self.member(leader).await?;
        let start = Instant::now();
        let works = |node: &NodeReport| {
            node.accepts_writes && node.term >= term && node.floating.as_ref().is_none_or(|floating| floating.active)
        };
        loop {
            let report = self.report_of(&member).await;
            let now = Instant::now();
            let program = report.as_ref().ok().and_then(|node| node.program.as_ref());
            match (&report, program) {
                (_, Some(program)) if has_failed_within(program, now - since) => {
                    let why = program.last_failure.as_deref().unwrap_or_default();
                    return Err(conflict(format!(
                        "node {leader} took over, but its program failed: {why}; see `symphony status`"
                    )));
                }
                (Ok(node), None) if works(node) => {
                    return Ok(WorkingLeader { at: now, program: None });
                }
                (Ok(node), Some(program)) if works(node) && has_started(program) => {
                    let at = now.checked_sub(Duration::from_millis(program.for_ms)).unwrap_or(now);
                    return Ok(WorkingLeader { at, program: Some(program.state) });
                }
                _ if now < deadline.min(start + SUCCESSOR_TIMEOUT) => {}
                (_, Some(program)) if program.state == ProgramState::Starting => {
                    return Err(unfinished(
                        format!("the program on node {leader} has not passed its check yet"),
                        resume,
                    ));
                }
                // A leader without a lease waits for an earlier one to end, or soon steps down.
                (Ok(node), _) if node.state == MemberState::Leader && node.lease_ms.is_none() => {
                    return Err(unfinished(format!("node {leader} has no lease yet"), resume));
                }
                (_, Some(program))
                    if now < start + SUCCESSOR_TIMEOUT
                        || program.state == ProgramState::Running && program.for_ms < PROGRAM_PROOF_MS =>
                {
                    return Err(unfinished(format!("node {leader} has not started its program yet"), resume));
                }
                _ if now < start + SUCCESSOR_TIMEOUT => {
                    return Err(unfinished(format!("node {leader} has not confirmed yet that it works"), resume));
                }
                _ => return Err(conflict(format!("node {leader} was elected, but {}", why_not_working(report)))),
            }
            // Poll after a twentieth of the time so far, so that polling adds at most about 5 per cent to the measured gap.
            sleep((start.elapsed() / 20).min(2 * RETRY_INTERVAL)).await;
        }
    }
}

fn has_started(program: &ProgramReport) -> bool {
    program.state == ProgramState::Finished
        || program.state == ProgramState::Running && program.for_ms >= PROGRAM_PROOF_MS
}

fn has_failed_within(program: &ProgramReport, time: Duration) -> bool {
    // In a resumed switchover, the program may have failed before this node heard of the election.
    program.failed_ms_ago.is_some_and(|ago| ago <= millis(time + RETRY_INTERVAL))
}

fn why_not_working(report: Result<NodeReport, Problem>) -> String {
    let what = match &report {
        Ok(node) if node.floating.as_ref().is_some_and(|floating| !floating.active) => "lacks the floating address",
        Ok(node) if node.accepts_writes => "its program does not run",
        _ => "does not confirm that it accepts writes",
    };
    let why = match report {
        Ok(node) if node.alarms.is_empty() => "see `symphony status` and its log".to_owned(),
        Ok(node) => node.alarms.join("; "),
        Err(problem) => problem.detail.unwrap_or_default(),
    };
    format!("{what}: {why}")
}

/// Returns why the check of a member speaks against it. One that tests the program fails on every follower.
fn failing_check(report: &ClusterReport, leader: u16, member: &MemberReport) -> Option<String> {
    let check = member.check.as_ref().filter(|check| check.state == CheckState::Failing)?;
    (member.id != leader && !report.check_needs_program())
        .then(|| format!("node {} fails its check ({})", member.id, check.detail.as_deref().unwrap_or_default()))
}

fn query(to: Option<u16>, begun_in: Option<u64>) -> String {
    let to = to.map(|to| format!("&to={to}")).unwrap_or_default();
    to + &begun_in.map(|term| format!("&term={term}")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(state: ProgramState, for_ms: u64, failed_ms_ago: Option<u64>) -> ProgramReport {
        ProgramReport { state, for_ms, detail: None, failures: 0, last_failure: None, failed_ms_ago }
    }

    #[test]
    fn a_program_has_started_after_half_a_second_or_when_it_is_done() {
        for (state, for_ms, expected) in [
            (ProgramState::Running, 499, false),
            (ProgramState::Running, 500, true),
            (ProgramState::Finished, 0, true),
            (ProgramState::Starting, 60_000, false),
            (ProgramState::Failed, 60_000, false),
        ] {
            assert_eq!(has_started(&program(state, for_ms, None)), expected, "{state:?} for {for_ms} ms");
        }
    }

    #[test]
    fn only_a_failure_during_the_switchover_counts() {
        let switchover = Duration::from_secs(2);
        for (failed_ms_ago, expected) in [(None, false), (Some(0), true), (Some(2_000), true), (Some(3_000), false)] {
            let program = program(ProgramState::Standby, 0, failed_ms_ago);
            assert_eq!(has_failed_within(&program, switchover), expected, "{failed_ms_ago:?}");
        }
    }
}
