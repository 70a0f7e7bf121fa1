//! `symphony exec`: runs a program while this node leads, and never on two nodes at once.
//!
//! Two rules keep the copies apart:
//!
//! 1. A copy ends before the last lease that its node has seen. The [`guard`] enforces that from another process, so it
//!    also holds if this one is frozen or killed.
//! 2. The node keeps a claim on its exclusive lease until every process of the copy has ended. Until then it does not
//!    hand over, so the next leader can start its copy at once.

mod cgroup;
mod descendants;
pub mod guard;
mod link;
mod run;
mod wake_timer;

use std::time::Duration;

use symphony_adapters::{backoff::Backoff, driver::Status};
use symphony_config as config;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use self::run::Run;
use crate::{
    NodeError,
    claim::{Claimant, Leases},
    executable,
    job::{CHECK_FAILED, HandoverReason, Job, JobMonitor, PROGRAM_FAILED, RunEnd},
    operate::Cluster,
};

/// Backoff before this node starts a program that has failed on it.
const RESTART_MIN: Duration = Duration::from_secs(1);
const RESTART_MAX: Duration = Duration::from_secs(30);

/// With a shorter lease, a busy machine interrupts the program.
const LEASE_ADVISED_MIN: Duration = Duration::from_secs(1);

/// A program for the leader.
pub(crate) struct Program {
    job: Job,
}

impl Program {
    /// Checks the program and the timing now, so that a mistake does not wait for the first failover.
    pub(crate) fn new(job: Job, node: &config::Node) -> Result<Self, NodeError> {
        job.command.first().map(|name| executable::check(name)).transpose().map_err(NodeError::Program)?;
        if node.heartbeat > node.election_timeout_min / 4 {
            return Err(NodeError::SlowHeartbeat);
        }
        if node.election_timeout_min < LEASE_ADVISED_MIN {
            tracing::warn!(
                "the program is restarted if heartbeats go unanswered for {:?}; on all nodes, set \
                 node.election_timeout_min to 2s and node.election_timeout_max to 4s",
                node.election_timeout_min / 2
            );
        }
        Ok(Self { job })
    }

    /// Runs the program in every leadership. Returns after `shutdown`, when all its processes have ended.
    pub(crate) async fn supervise(
        &self,
        status: watch::Receiver<Status>,
        leases: Leases,
        cluster: &Cluster,
        monitor: &JobMonitor,
        shutdown: &CancellationToken,
    ) {
        let running = metrics::gauge!("symphony_program_running");
        let failures = metrics::counter!("symphony_program_failures_total");
        // The program is stopped when half of the lease is left, and a renewal must fit into the other half.
        let length_min = 2 * leases.renewal();
        let mut claimant = Claimant::new(leases, length_min);
        let mut backoff = Backoff::new(RESTART_MIN, RESTART_MAX);
        loop {
            let finished_term = monitor.finished_term();
            let claim = tokio::select! {
                biased;
                () = shutdown.cancelled() => return,
                () = monitor.restart_requested(), if finished_term.is_some() => continue,
                claim = claimant.claim(finished_term) => claim,
            };
            let Some(mut claim) = claim else { return };
            let term = claim.hold.term();
            let started = Instant::now();
            tracing::info!(term, "starting the program");
            monitor.record_launch(term);
            running.set(1);

            let end = Run { job: &self.job, status: &status, monitor, shutdown }.complete(&mut claim).await;
            running.set(0);
            if started.elapsed() > RESTART_MAX {
                backoff.reset();
            }

            let failure = examine_end(&end, term);
            let has_failed = failure.is_some();
            if let Some((error, reason)) = failure {
                tracing::error!(term, error, "the program has failed, so this node hands the leadership over");
                failures.increment(1);
                // This comes before the node is reluctant, which would let the core choose the successor.
                if !claim.hold.is_release_requested() && !cluster.hand_over_after_failure(reason).await {
                    tracing::warn!("no other node can take over; the program starts again if this node still leads");
                }
            }

            monitor.record_end(end);
            claimant.release(claim);
            if has_failed {
                shutdown.run_until_cancelled(timeout(backoff.next_wait(), monitor.repaired())).await;
            }
        }
    }
}

/// Logs the end of a run that did not fail. For a failed run, returns the error and the reason for a hand-over.
fn examine_end(end: &RunEnd, term: u64) -> Option<(&String, HandoverReason)> {
    match end {
        RunEnd::Stopped => {
            tracing::info!(term, "the program has stopped");
            None
        }
        RunEnd::Finished => {
            tracing::info!(term, "the program has finished; it starts again with the next leadership");
            None
        }
        RunEnd::Failed(error) => Some((error, PROGRAM_FAILED)),
        RunEnd::Unhealthy(error) => Some((error, CHECK_FAILED)),
    }
}
