//! `symphony exec`: runs a program while this node leads, and never on two nodes at once.
//!
//! Two rules keep the copies apart:
//!
//! 1. A copy ends before the last lease that its node has seen. The [`guard`] enforces that from another process, so it
//!    also holds if this one is frozen or killed.
//! 2. A new leader waits for the length of a lease before it starts its copy. A leader that hands over gives its lease
//!    up early, while its copy may still use the rest of it. Every such lease began before the next election.

mod cgroup;
mod descendants;
pub mod guard;

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    os::{fd::OwnedFd, unix::ffi::OsStrExt as _},
    path::Path,
    process::ExitStatus,
    time::Duration,
};

use rustix::fs::{Access, access};
use symphony_adapters::{
    backoff::Backoff,
    driver::{Commander, EndCode, Status},
    lease::BootTime,
};
use symphony_config as config;
use symphony_raft::Command;
use symphony_service::systemd;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::UnixStream,
    sync::watch,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use crate::NodeError;

/// Backoff before this node starts a program that has failed on it.
const RESTART_MIN: Duration = Duration::from_secs(1);
const RESTART_MAX: Duration = Duration::from_secs(30);

/// With a shorter lease, a busy machine interrupts the program.
const LEASE_ADVISED_MIN: Duration = Duration::from_secs(1);

/// What to run on the leader.
#[derive(Clone, Debug)]
pub struct Job {
    /// The program and its arguments.
    pub command: Vec<OsString>,
    /// Whether the program runs without a cgroup of its own.
    pub no_cgroup: bool,
}

/// The times that follow from the length of a lease.
#[derive(Clone, Copy)]
struct Schedule {
    /// No lease is longer than this.
    lease: Duration,
}

impl Schedule {
    /// Returns how much of the lease is left when the program gets SIGTERM.
    fn reserve(self) -> Duration {
        self.lease / 2
    }

    /// Returns the time from SIGTERM to SIGKILL. The last tenth of the lease is for the kill and for clock drift.
    fn grace(self) -> Duration {
        self.reserve() - self.lease / 10
    }

    /// Returns the time between two checks of the lease.
    fn tick(self) -> Duration {
        (self.lease / 40).min(Duration::from_millis(100))
    }
}

/// How one run of the program ended.
enum Outcome {
    /// It was told to stop.
    Stopped,
    /// It ended by itself, or its guard was killed.
    Ended(ExitStatus),
}

/// A program for the leader.
pub(crate) struct Program {
    job: Job,
    schedule: Schedule,
}

impl Program {
    /// Checks the program and the timing now, so that a mistake does not wait for the first failover.
    pub(crate) fn new(job: Job, node: &config::Node) -> Result<Self, NodeError> {
        if let Some(name) = job.command.first().filter(|name| !is_program(name)) {
            return Err(NodeError::NoProgram(name.into()));
        }
        let schedule = Schedule { lease: node.election_timeout_min };
        if node.heartbeat > schedule.reserve() / 2 {
            return Err(NodeError::SlowHeartbeat);
        }
        if schedule.lease < LEASE_ADVISED_MIN {
            tracing::warn!(
                "the program has only {:?} to stop, and a short delay of heartbeats restarts it; on all nodes, set \
                 node.election_timeout_min to 2s and node.election_timeout_max to 4s",
                schedule.grace()
            );
        }
        Ok(Self { job, schedule })
    }

    /// Runs the program in every leadership. Returns after `shutdown`, when all its processes have ended.
    pub(crate) async fn supervise(
        &self,
        mut status: watch::Receiver<Status>,
        commander: Commander,
        shutdown: &CancellationToken,
    ) {
        let running = metrics::gauge!("symphony_program_running");
        let failures = metrics::counter!("symphony_program_failures_total");
        let mut backoff = Backoff::new(RESTART_MIN, RESTART_MAX);
        let mut finished_term = None;
        while let Some(Some(term)) = shutdown.run_until_cancelled(self.next_turn(&mut status, finished_term)).await {
            tracing::info!(term, grace = ?self.schedule.grace(), "starting the program");
            let started = Instant::now();
            running.set(1);
            let outcome = self.run(term, &status, shutdown).await;
            running.set(0);
            if started.elapsed() > RESTART_MAX {
                backoff.reset();
            }
            let error = match outcome {
                Ok(Outcome::Stopped) => {
                    tracing::info!(term, "the program has stopped");
                    continue;
                }
                Ok(Outcome::Ended(exit)) if exit.success() => {
                    tracing::info!(term, "the program has finished; it starts again with the next leadership");
                    finished_term = Some(term);
                    continue;
                }
                Ok(Outcome::Ended(exit)) => exit.to_string(),
                Err(error) => error.to_string(),
            };
            tracing::error!(term, error, "the program has failed, so this node hands the leadership over");
            failures.increment(1);
            commander.explain_as(EndCode::ProgramFailed, "handed over, because its program failed").await;
            if let Err(error) = commander.command(Command::Transfer(None)).await {
                tracing::warn!(%error, "cannot hand over; the program starts again if this node still leads");
            }
            shutdown.run_until_cancelled(sleep(backoff.next_wait())).await;
        }
    }

    /// Waits until the program may start, and returns the term; none if the election has ended.
    async fn next_turn(&self, status: &mut watch::Receiver<Status>, finished_term: Option<u64>) -> Option<u64> {
        loop {
            let leads = |status: &Status| status.lease.is_some() && Some(status.term) != finished_term;
            let term = status.wait_for(leads).await.ok()?.term;
            if self.stop_at(term, &status.borrow()).is_some() {
                tracing::info!(term, "waiting {:?}, until no earlier copy of the program can run", self.schedule.lease);
            }
            sleep(self.schedule.lease).await;
            let status = status.borrow().clone();
            if self.stop_at(term, &status).is_some() {
                return Some(term);
            }
            if status.term == term && status.is_leader() {
                tracing::warn!(
                    "the lease is too short to start the program; check the network, and that all members have the \
                     same node.election_timeout_min"
                );
            }
        }
    }

    /// Returns when the program of `term` must be asked to stop; none if that is now.
    fn stop_at(&self, term: u64, status: &Status) -> Option<BootTime> {
        let now = BootTime::now();
        let left = status.lease.filter(|_| status.term == term)?.remaining_at(now)?;
        Some(now + left.checked_sub(self.schedule.reserve())?)
    }

    /// Runs the program once, and renews its deadline while the lease allows.
    async fn run(
        &self,
        term: u64,
        status: &watch::Receiver<Status>,
        shutdown: &CancellationToken,
    ) -> io::Result<Outcome> {
        let (socket, guards_socket) = UnixStream::pair()?;
        let mut guard = {
            let mut command = guard::command(self.schedule.lease, &self.job);
            command.env("SYMPHONY_TERM", term.to_string()).env("SYMPHONY_ID", status.borrow().id.0.to_string());
            crate::election::export_value(&status.borrow(), &mut command);
            for variable in systemd::VARIABLES {
                command.env_remove(variable);
            }
            tokio::process::Command::from(command).stdin(OwnedFd::from(guards_socket.into_std()?)).spawn()?
        };
        let (reports, mut deadlines) = socket.into_split();
        let renew = async move {
            loop {
                let stop_at = self.stop_at(term, &status.borrow());
                let Some(stop_at) = stop_at.filter(|_| !shutdown.is_cancelled()) else { break };
                // An error means that the guard has ended, which the other branch notices.
                let _ = deadlines.write_all(format!("{}\n", stop_at.since_boot().as_micros()).as_bytes()).await;
                sleep(self.schedule.tick()).await;
            }
            drop(deadlines);
            let why = if shutdown.is_cancelled() {
                "this node stops"
            } else if status.borrow().lease.is_some() {
                "no majority has renewed the lease in time"
            } else {
                "the lease has ended"
            };
            tracing::info!(term, "asking the program to stop, because {why}");
            std::future::pending().await
        };
        let listen = async {
            let (mut reports, mut was_stopped) = (BufReader::new(reports).lines(), false);
            while let Ok(Some(report)) = reports.next_line().await {
                if report == guard::STOPPING {
                    was_stopped = true;
                } else {
                    tracing::warn!(term, "{report}");
                }
            }
            let exit = guard.wait().await?;
            Ok(if was_stopped || shutdown.is_cancelled() { Outcome::Stopped } else { Outcome::Ended(exit) })
        };
        tokio::select! {
            never = renew => never,
            outcome = listen => outcome,
        }
    }
}

/// Returns whether `name` is an executable file, or the name of one in `PATH`.
fn is_program(name: &OsStr) -> bool {
    let is_executable = |path: &Path| path.is_file() && access(path, Access::EXEC_OK).is_ok();
    if name.as_bytes().contains(&b'/') {
        return is_executable(Path::new(name));
    }
    let folders = env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    env::split_paths(&folders).any(|folder| is_executable(&folder.join(name)))
}
