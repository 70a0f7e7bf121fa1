//! Finds and signals processes through `/proc`. On macOS it finds none, so only process groups are ended there.

use std::{fs, io, path::Path};

use rustix::process::{Pid, Signal, kill_process};

/// A line of `/proc/PID/stat`: see proc_pid_stat(5).
struct Stat {
    /// A zombie without further threads runs no code.
    has_ended: bool,
    parent: Option<Pid>,
    session: Option<Pid>,
}

/// Makes this process the parent of descendants whose parent ends. So none can leave the tree, and the end of the last
/// one sends SIGCHLD to this process. Does nothing on macOS.
pub(crate) fn adopt_orphans() -> io::Result<()> {
    #[cfg(not(target_os = "macos"))]
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    Ok(())
}

/// Returns the descendants of `root`, parents first, without `except` and its descendants.
pub(crate) fn descendants(root: Pid, except: Option<Pid>) -> Vec<Pid> {
    // Not every kernel lists children. Reading all processes instead takes long on a large machine.
    let everybody: Option<Vec<_>> = (!Path::new("/proc/thread-self/children").exists())
        .then(|| all().filter_map(|process| Some((process, stat(process)?.parent?))).collect());
    let mut found = Vec::new();
    let mut parents = vec![root];
    while let Some(next) = parents.pop() {
        let children = match &everybody {
            Some(pairs) => pairs.iter().filter(|(_, parent)| *parent == next).map(|(child, _)| *child).collect(),
            None => children(next),
        };
        for child in children {
            if Some(child) != except && !found.contains(&child) {
                found.push(child);
                parents.push(child);
            }
        }
    }
    found
}

/// Returns the processes of a session that have not ended.
pub(crate) fn in_session(session: Pid) -> Vec<Pid> {
    all()
        .filter(|process| stat(*process).is_some_and(|stat| !stat.has_ended && stat.session == Some(session)))
        .collect()
}

pub(crate) fn has_ended(process: Pid) -> bool {
    stat(process).is_none_or(|stat| stat.has_ended)
}

/// Sends a signal to those of the processes that still exist.
pub(crate) fn signal(processes: &[Pid], signal: Signal) {
    for process in processes {
        let _ = kill_process(*process, signal);
    }
}

/// Returns the id of a child that has not been reaped.
pub(crate) fn id_of(child: &tokio::process::Child) -> Option<Pid> {
    Pid::from_raw(child.id()?.try_into().ok()?)
}

fn all() -> impl Iterator<Item = Pid> {
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| parse(entry.file_name().to_str()?))
}

fn children(parent: Pid) -> Vec<Pid> {
    let threads = fs::read_dir(format!("/proc/{}/task", parent.as_raw_nonzero())).into_iter().flatten().flatten();
    let lists = threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    lists.flat_map(|list| list.split(' ').filter_map(parse).collect::<Vec<_>>()).collect()
}

fn stat(process: Pid) -> Option<Stat> {
    // The format is "PID (NAME) STATE PARENT GROUP SESSION …", and a name can contain any byte.
    let stat = fs::read(format!("/proc/{}/stat", process.as_raw_nonzero())).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    let state = fields.next()?;
    let parent = fields.next()?;
    let session = fields.nth(1)?;
    let threads = fields.nth(13)?;
    let has_ended = matches!(state, "Z" | "X") && matches!(threads, "0" | "1");
    Some(Stat { has_ended, parent: parse(parent), session: parse(session) })
}

fn parse(text: &str) -> Option<Pid> {
    Pid::from_raw(text.parse().ok().filter(|id| *id > 0)?)
}
