//! The node's side of one run of the program: it starts the [`guard`], and passes the lease on to it.

use std::{io, os::fd::OwnedFd, path::PathBuf, time::Duration};

use rustix::process::{Pid, Signal};
use symphony_adapters::{backoff::Backoff, driver::Status};
use symphony_service::systemd;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{
        UnixStream,
        unix::{OwnedReadHalf, OwnedWriteHalf},
    },
    process::Command,
    sync::watch,
    time::sleep,
};
use tokio_util::sync::CancellationToken;

use super::{
    Job,
    cgroup::Cgroup,
    guard,
    link::{Deadlines, GuardReport},
};
use crate::{
    claim::Claim,
    job::{JobMonitor, RunEnd},
    orphans::OwnChild,
    processes,
};

/// Backoff between two rounds of SIGKILL after the death of a guard.
const KILL_INTERVAL_MIN: Duration = Duration::from_millis(2);
const KILL_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// A renewal that adds less than a sixteenth of the lease is not sent to the guard, so that the guard wakes less often.
///
/// With a lease of 2 s and a heartbeat of 100 ms, every second renewal is left out. The guard's deadlines are then a little
/// early, and never late.
const RENEWAL_PARTS: u32 = 16;

/// One run of the program.
pub(super) struct Run<'a> {
    pub(super) job: &'a Job,
    pub(super) status: &'a watch::Receiver<Status>,
    pub(super) monitor: &'a JobMonitor,
    pub(super) shutdown: &'a CancellationToken,
}

/// What the guard has reported.
#[derive(Default)]
struct Reports {
    cgroup: Option<PathBuf>,
    error: Option<String>,
    was_stopped: bool,
    is_gone: bool,
}

impl Run<'_> {
    /// Runs the program, and returns when all its processes have ended.
    pub(super) async fn complete(&self, claim: &mut Claim) -> RunEnd {
        let term = claim.hold.term();
        let (mut guard, socket) = match self.start_guard(term) {
            Ok(started) => started,
            Err(error) => return RunEnd::Failed(format!("cannot start its guard: {error}")),
        };
        let session = processes::id_of(&guard.child);
        let (from_guard, to_guard) = socket.into_split();
        let mut failed_check = None;
        let reports = tokio::select! {
            biased;
            reports = self.listen(from_guard, term) => reports,
            never = self.renew(to_guard, claim, &mut failed_check) => never,
        };
        if !reports.is_gone {
            self.monitor.record_stopping("its guard has died");
            kill_leftovers(session, reports.cgroup.map(Cgroup::at)).await;
        }
        match (guard.child.wait().await, failed_check, reports.error) {
            (_, Some(result), _) => RunEnd::Unhealthy(format!("the check failed: {result}")),
            (_, _, Some(error)) => RunEnd::Failed(error),
            _ if reports.was_stopped || self.shutdown.is_cancelled() => RunEnd::Stopped,
            (Ok(exit), ..) if exit.success() => RunEnd::Finished,
            (Ok(exit), ..) if reports.is_gone => RunEnd::Failed(exit.to_string()),
            (Ok(exit), ..) => RunEnd::Failed(format!("its guard has died: {exit}")),
            (Err(error), ..) => RunEnd::Failed(error.to_string()),
        }
    }

    fn start_guard(&self, term: u64) -> io::Result<(OwnChild, UnixStream)> {
        let (socket, guards_socket) = UnixStream::pair()?;
        let mut command = guard::command(self.monitor.settings().stop_timeout, self.job);
        command.env("SYMPHONY_TERM", term.to_string()).env("SYMPHONY_ID", self.status.borrow().id.0.to_string());
        crate::election::export_value(&self.status.borrow(), &mut command);
        for variable in systemd::VARIABLES {
            command.env_remove(variable);
        }
        Ok((OwnChild::spawn(Command::from(command).stdin(OwnedFd::from(guards_socket.into_std()?)))?, socket))
    }

    /// Sends new deadlines after renewals, also while the program stops. Never returns.
    async fn renew<T>(&self, mut guard: OwnedWriteHalf, claim: &mut Claim, failed_check: &mut Option<String>) -> T {
        let mut is_stopping = false;
        let mut sent_end = Duration::ZERO;
        loop {
            let lease = claim.lease();
            let why = if self.shutdown.is_cancelled() {
                Some("this node stops")
            } else if failed_check.is_some() {
                Some("its check fails")
            } else if claim.hold.is_release_requested() {
                Some(if self.status.borrow().is_leader() {
                    "this node hands over"
                } else {
                    "this node no longer leads"
                })
            } else {
                None
            };
            let deadlines = Deadlines {
                stop_at: if why.is_some() { Duration::ZERO } else { lease.end.saturating_sub(lease.length / 2) },
                // The last tenth of the lease is for the kill.
                kill_at: lease.end.saturating_sub(lease.length / 10),
            };
            if let Some(why) = why.filter(|_| !is_stopping) {
                is_stopping = true;
                tracing::info!(term = claim.hold.term(), "asking the program to stop, because {why}");
                self.monitor.record_stopping(why);
            }

            let adds_little = (sent_end..sent_end + lease.length / RENEWAL_PARTS).contains(&lease.end);
            if is_stopping || sent_end.is_zero() || !adds_little {
                sent_end = lease.end;
                // An error means that the guard has ended, which `listen` notices.
                let _ = guard.write_all(format!("{deadlines}\n").as_bytes()).await;
            }
            tokio::select! {
                () = claim.hold.changed() => {}
                () = self.shutdown.cancelled(), if !is_stopping => {}
                result = self.monitor.check_failed(), if !is_stopping => *failed_check = Some(result),
            }
        }
    }

    /// Reads the guard's reports until it has ended.
    async fn listen(&self, guard: OwnedReadHalf, term: u64) -> Reports {
        let mut lines = BufReader::new(guard).lines();
        let mut reports = Reports::default();
        while let Ok(Some(line)) = lines.next_line().await {
            match GuardReport::parse(&line) {
                GuardReport::Cgroup(path) => reports.cgroup = Some(path.into()),
                GuardReport::Started => self.monitor.record_start(),
                GuardReport::Stopping => reports.was_stopped = true,
                GuardReport::LeaseRunsOut => {
                    let why = "no majority has renewed the lease in time";
                    tracing::warn!(term, "asking the program to stop, because {why}");
                    self.monitor.record_stopping(why);
                    reports.was_stopped = true;
                }
                GuardReport::Exited => self.monitor.record_stopping("its first process has ended"),
                GuardReport::Gone => reports.is_gone = true,
                GuardReport::Error(error) => reports.error = Some(error.to_owned()),
                GuardReport::Warning(warning) => tracing::warn!(term, "{warning}"),
            }
        }
        reports
    }
}

/// Kills what is left in the session and the cgroup of a dead guard, and returns when both are empty. The sentinel
/// kills too, but nothing tells when it is done.
async fn kill_leftovers(session: Option<Pid>, cgroup: Option<Cgroup>) {
    let mut backoff = Backoff::new(KILL_INTERVAL_MIN, KILL_INTERVAL_MAX);
    loop {
        let is_populated = cgroup.as_ref().is_some_and(|cgroup| {
            let _ = cgroup.kill();
            cgroup.is_populated()
        });
        let left = session.map(processes::in_session).unwrap_or_default();
        if left.is_empty() && !is_populated {
            return;
        }
        processes::signal(&left, Signal::KILL);
        sleep(backoff.next_wait_without_jitter()).await;
    }
}
