//! The descendants of this process, including those that have left their process group or lost their parent.

use std::{fs, io, thread::sleep, time::Duration};

use rustix::process::{Pid, Signal, WaitOptions, getpid, kill_process, set_child_subreaper, wait};

/// Time between two rounds of SIGKILL.
const KILL_INTERVAL: Duration = Duration::from_millis(10);
/// Rounds after which a process counts as stuck.
const KILL_ROUNDS: u64 = 100;

/// Makes this process the parent of descendants whose parent ends. So none can leave the tree.
pub(super) fn adopt_orphans() -> io::Result<()> {
    Ok(set_child_subreaper(Some(getpid()))?)
}

/// Returns all descendants, parents first, without `except` and its descendants.
pub(super) fn list(except: Option<Pid>) -> Vec<Pid> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| Pid::from_raw(entry.file_name().to_str()?.parse().ok()?));
    let mut others: Vec<_> = pids.filter(|pid| Some(*pid) != except).map(|pid| (pid, parent_of(pid))).collect();
    let (mut found, mut parents) = (Vec::new(), vec![getpid()]);
    while let Some(next) = parents.pop() {
        for (child, _) in others.extract_if(.., |(_, parent)| *parent == Some(next)) {
            found.push(child);
            parents.push(child);
        }
    }
    found
}

/// Sends a signal to those of the processes that still exist.
pub(super) fn signal(processes: &[Pid], signal: Signal) {
    for process in processes {
        let _ = kill_process(*process, signal);
    }
}

/// Reaps all children that have ended. If `wanted` is one of them, returns its exit code as a shell would.
pub(super) fn reap(wanted: Pid) -> Option<u8> {
    let mut code = None;
    while let Ok(Some((child, status))) = wait(WaitOptions::NOHANG) {
        if child == wanted {
            code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
        }
    }
    code.map(|code| u8::try_from(code).unwrap_or(u8::MAX))
}

/// Kills descendants until the kernel confirms that there is no child. A list alone could miss a process that forks.
pub(super) fn kill_all(on_stuck: impl Fn()) {
    let mut rounds = 0;
    while let Ok(reaped) = wait(WaitOptions::NOHANG) {
        if reaped.is_none() {
            signal(&list(None), Signal::KILL);
            sleep(KILL_INTERVAL);
            rounds += 1;
            if rounds == KILL_ROUNDS {
                on_stuck();
            }
        }
    }
}

fn parent_of(process: Pid) -> Option<Pid> {
    // The format is "PID (NAME) STATE PARENT …", and a name can contain any byte.
    let stat = fs::read(format!("/proc/{}/stat", process.as_raw_nonzero())).ok()?;
    Pid::from_raw(String::from_utf8_lossy(&stat).rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok()?)
}
