//! A program with its children.

use std::{
    fs::{self, File},
    io::Read as _,
    net::{SocketAddr, TcpStream},
    os::unix::process::CommandExt as _,
    path::PathBuf,
    process::{Child, Command, ExitStatus, Stdio},
    thread,
};

use symphony_test_support::wait_until;

/// Lines of each log that a failing test prints.
const LAST_LINES: usize = 15;

/// A running program, leader of its own process group, which is killed when this is dropped.
#[derive(Debug)]
pub struct Process {
    child: Child,
    guard: Guard,
    log: PathBuf,
    /// Bytes that earlier processes have written to the log.
    log_start: usize,
    /// The log, which stays readable if its folder is dropped before this.
    open_log: File,
}

impl Process {
    /// Starts the program with its output in the file `log`.
    #[must_use]
    pub fn start(command: &mut Command, log: PathBuf) -> Self {
        let output = File::create(&log).expect("a log file");
        command.stdout(output);
        Self::start_with_errors_in(command, log)
    }

    /// Starts the program with its standard error in the file `log`. Leaves standard output as `command` has set it.
    #[must_use]
    pub fn start_with_errors_in(command: &mut Command, log: PathBuf) -> Self {
        let errors = File::options().create(true).append(true).open(&log).expect("a log file");
        let log_start = errors.metadata().expect("the size of the log").len() as usize;
        let open_log = File::open(&log).expect("a readable log");
        let child = command.process_group(0).stdin(Stdio::null()).stderr(errors).spawn();
        let child = child.unwrap_or_else(|error| panic!("{command:?}: {error}"));
        Self { guard: Guard::over(&child), child, log, log_start, open_log }
    }

    /// Waits until something listens on `address`.
    ///
    /// # Panics
    /// If the program exits first, or takes too long. The message includes its log.
    pub fn wait_for(&mut self, address: SocketAddr) {
        let child = &mut self.child;
        let mut has_ended = false;
        let listens = wait_until(|| {
            has_ended = child.try_wait().is_ok_and(|status| status.is_some());
            has_ended || TcpStream::connect(address).is_ok()
        });
        assert!(listens && !has_ended, "the server does not listen on {address}; it wrote:\n{}", self.log());
    }

    /// Sends the program itself, not its children, the signal of this name, such as `TERM`.
    ///
    /// # Panics
    /// If it has ended and been waited for.
    pub fn signal(&self, name: &str) {
        let kill = format!("kill -s {name} {}", self.child.id());
        let status = Command::new("/bin/sh").args(["-c", &kill]).status();
        assert!(status.is_ok_and(|status| status.success()), "{kill} fails");
    }

    /// Returns the exit status, or `None` if the program is running.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("the state of our own child")
    }

    /// Returns its process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the program's log.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Returns the log without the lines of earlier processes that had the same file.
    #[must_use]
    pub fn own_log(&self) -> String {
        self.log().split_off(self.log_start)
    }

    /// Prints whether the program runs, and the end of its log.
    fn print_state(&mut self) {
        let state = match self.child.try_wait() {
            Ok(Some(status)) => format!("has ended with {status}"),
            _ => "still runs".to_owned(),
        };

        let mut bytes = Vec::new();
        let _ = self.open_log.read_to_end(&mut bytes);
        let log = String::from_utf8_lossy(&bytes);
        let mut lines: Vec<_> = log.lines().rev().take(LAST_LINES).collect();
        lines.reverse();
        eprintln!("The program of {} {state}. Its log ends:\n{}", self.log.display(), lines.join("\n"));
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if thread::panicking() {
            self.print_state();
        }

        self.guard.end();
        // Kill the child directly too, so that the wait ends even if the shell has failed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns a figure of `/proc/ID/status`, such as `VmHWM`; none if the process has ended. Sizes are in KiB.
#[must_use]
pub fn status_figure(id: u32, name: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?.split_whitespace().next()?.parse().ok()
}

/// A shell that kills a process group when the pipe from this process closes: on drop, and also if this process is
/// itself killed.
#[derive(Debug)]
pub(super) struct Guard(Child);

impl Guard {
    pub(super) fn over(leader: &Child) -> Self {
        let shell = Command::new("/bin/sh")
            .args(["-c", &format!("read -r _; kill -s KILL -- -{}", leader.id())])
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        Self(shell.expect("a shell"))
    }

    pub(super) fn end(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.end();
    }
}
