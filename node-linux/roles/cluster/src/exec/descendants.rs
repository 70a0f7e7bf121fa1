//! The descendants of this process, including those that have left their process group or lost their parent.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, WaitOptions, getpid, wait};
use symphony_adapters::backoff::Backoff;

use crate::processes;

/// Backoff between two rounds of SIGKILL.
const KILL_INTERVAL_MIN: Duration = Duration::from_micros(200);
const KILL_INTERVAL_MAX: Duration = Duration::from_millis(10);
/// Time after which a process counts as stuck.
const KILL_TIME_MAX: Duration = Duration::from_secs(1);

/// Returns all descendants, parents first, without `except` and its descendants.
pub(super) fn list(except: Option<Pid>) -> Vec<Pid> {
    processes::descendants(getpid(), except)
}

/// Reaps all children that have ended, and returns them with their exit codes as a shell would.
pub(super) fn reap() -> Vec<(Pid, u8)> {
    let mut ended = Vec::new();
    while let Ok(Some((child, status))) = wait(WaitOptions::NOHANG) {
        let code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
        ended.push((child, code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)));
    }
    ended
}

/// Kills descendants until the kernel confirms that there is no child. A list alone could miss a process that forks.
pub(super) fn kill_all(on_stuck: impl FnOnce()) {
    let began = Instant::now();
    let mut on_stuck = Some(on_stuck);
    let mut backoff = Backoff::new(KILL_INTERVAL_MIN, KILL_INTERVAL_MAX);
    while let Ok(reaped) = wait(WaitOptions::NOHANG) {
        if reaped.is_none() {
            processes::signal(&list(None), Signal::KILL);
            sleep(backoff.next_wait_without_jitter());
            if let Some(on_stuck) = on_stuck.take_if(|_| began.elapsed() > KILL_TIME_MAX) {
                on_stuck();
            }
        }
    }
}
