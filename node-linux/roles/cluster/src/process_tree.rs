//! A run of the hook or the check, which can be ended with all its children.

use std::{
    io,
    process::{ExitStatus, Stdio},
    time::Duration,
};

use rustix::process::{Signal, kill_process_group};
use symphony_service::systemd;
use tokio::{
    process::{ChildStderr, Command},
    time::sleep,
};

use crate::{orphans::OwnChild, processes};

/// Time between two rounds of SIGKILL, and the rounds after which the remaining processes are given up.
const KILL_INTERVAL: Duration = Duration::from_millis(1);
const KILL_ROUNDS: u32 = 20;

/// A process with its descendants. Its process group is killed if it is dropped while it runs.
pub(crate) struct ProcessTree(OwnChild);

impl ProcessTree {
    /// Starts a command without input.
    #[expect(unsafe_code, reason = "there is no safe way to change a child before it executes its program")]
    pub(crate) fn spawn(command: &mut Command) -> io::Result<Self> {
        for variable in systemd::VARIABLES {
            command.env_remove(variable);
        }
        // The child adopts its orphans, so no descendant leaves the tree while it runs.
        // SAFETY: the function makes two system calls. It neither allocates nor takes a lock.
        unsafe { command.pre_exec(processes::adopt_orphans) };
        OwnChild::spawn(command.stdin(Stdio::null()).process_group(0)).map(Self)
    }

    pub(crate) fn take_stderr(&mut self) -> Option<ChildStderr> {
        self.0.child.stderr.take()
    }

    /// Waits for the first process only. Cancel safe.
    pub(crate) async fn wait(&mut self) -> io::Result<ExitStatus> {
        self.0.child.wait().await
    }

    /// Kills the process and its descendants, unless it has ended by itself.
    pub(crate) async fn kill(self) {
        let Some(root) = processes::id_of(&self.0.child) else { return };
        // The root is killed last, by `drop`, because the descendants are found through it.
        processes::signal(&[root], Signal::STOP);
        for _ in 0..KILL_ROUNDS {
            let mut living = processes::descendants(root, None);
            living.retain(|process| !processes::has_ended(*process));
            if living.is_empty() {
                return;
            }
            processes::signal(&living, Signal::KILL);
            sleep(KILL_INTERVAL).await;
        }
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        if let Some(root) = processes::id_of(&self.0.child) {
            let _ = kill_process_group(root, Signal::KILL);
            processes::signal(&[root], Signal::KILL);
        }
    }
}
