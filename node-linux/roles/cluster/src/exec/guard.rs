//! The guard: a process between the node and one run of its program, which ends the program in time.
//!
//! ```text
//! node ── guard ─┬─ program ── its children
//!                └─ sentinel
//! ```
//!
//! The guard's standard input is a socket, on which the node sends deadlines. At the first deadline, or when the socket
//! closes, the guard stops the program. It sends its reports over the same socket, because a write to a full standard
//! error would block it. It sleeps until a line arrives, a child ends, or its timer fires.
//!
//! The node sends two deadlines with each renewal: SIGTERM when half of the lease is left, and SIGKILL when a tenth is
//! left. So with a lease of 2 s that is not renewed, the program gets SIGTERM after 1 s, and SIGKILL after 1.8 s.
//!
//! The program's process begins as the *gate*, which waits while the guard moves it into a cgroup. After the first
//! deadlines have arrived, the gate executes the program. The *sentinel* is a shell that reads a pipe from the guard. If
//! the guard dies, the pipe closes, and the sentinel kills the program.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs,
    io::{self, Read as _, Write as _},
    os::{
        fd::{AsFd as _, OwnedFd},
        unix::{net::UnixStream, process::CommandExt as _},
    },
    process::{Child, Command, ExitCode, Stdio},
    sync::Arc,
    time::Duration,
};

use clap::Parser;
use futures_util::future::OptionFuture;
use rustix::process::{Pid, Signal, setsid};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use symphony_adapters::lease::BootTime;
use tokio::signal::{unix as signals, unix::SignalKind};

use super::{
    Job,
    cgroup::Cgroup,
    descendants,
    link::{Deadlines, GuardReport, Link},
    wake_timer::WakeTimer,
};
use crate::processes;

/// First argument of the processes of this file. They are not for users, so `--help` does not list them.
const INTERNAL: &str = "internal";

/// Longest time that the children of a program get to stop, after the program has ended by itself. It is short, because the
/// job runs on no node meanwhile.
const LEFTOVER_TIME_MAX: Duration = Duration::from_secs(1);

/// The sentinel kills the program if the guard dies. It is a shell, so that a signal to all processes of Symphony
/// misses it.
const SENTINEL: &str = r#"trap '' HUP INT TERM
read -r _
[ -z "$CGROUP" ] || echo 1 > "$CGROUP/cgroup.kill"
kill -s KILL -- "-$PROGRAM"
[ -z "$CGROUP" ] || { sleep 1; rmdir "$CGROUP"; }"#;

#[derive(Parser)]
enum Internal {
    Guard {
        #[arg(value_parser = humantime::parse_duration)]
        stop_timeout: Duration,
        #[arg(long)]
        no_cgroup: bool,
        #[arg(last = true)]
        command: Vec<OsString>,
    },
    /// Becomes the program when a line arrives. Until then the guard can confine it, and it has no children.
    Gate { program: OsString, arguments: Vec<OsString> },
}

/// Runs this process as a guard or a gate; returns none if it is neither.
pub fn main() -> Option<ExitCode> {
    env::args_os().nth(1).filter(|first| first == INTERNAL)?;
    let Ok(mut parent) = io::stdin().as_fd().try_clone_to_owned().map(UnixStream::from) else {
        return Some(ExitCode::FAILURE);
    };
    let error = match Internal::parse_from(env::args_os().skip(1)) {
        Internal::Guard { stop_timeout, no_cgroup, command } => match guard(&parent, stop_timeout, no_cgroup, &command)
        {
            Ok(code) => return Some(code.into()),
            Err(error) => format!("cannot guard the program: {error}"),
        },
        Internal::Gate { program, arguments } => {
            format!("cannot run {}: {}", program.display(), gate(&parent, &program, &arguments))
        }
    };
    // The parent may be gone.
    let _ = writeln!(parent, "{}", GuardReport::Error(&error));
    Some(ExitCode::FAILURE)
}

/// Returns the command that starts a guard. Its exit code is that of a program that has ended by itself.
pub(super) fn command(stop_timeout: Duration, job: &Job) -> Command {
    let mut command = internal("guard");
    command.arg(humantime::format_duration(stop_timeout).to_string()).args(job.no_cgroup.then_some("--no-cgroup"));
    command.arg("--").args(&job.command);
    command
}

fn internal(name: &str) -> Command {
    // This path stays valid when an upgrade replaces the file.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("symphony").args([INTERNAL, name]);
    command
}

/// Executes the program, which closes the socket to the guard. Returns only after an error.
fn gate(mut guard: &UnixStream, program: &OsStr, arguments: &[OsString]) -> io::Error {
    match guard.read_exact(&mut [0]) {
        Ok(()) => Command::new(program).args(arguments).stdin(Stdio::null()).exec(),
        Err(error) => error,
    }
}

fn guard(node: &UnixStream, stop_timeout: Duration, no_cgroup: bool, command: &[OsString]) -> io::Result<u8> {
    detach()?;
    processes::adopt_orphans()?;
    tokio::runtime::Builder::new_current_thread().enable_io().build()?.block_on(async {
        let mut guard = Guard::prepare(Link::new(node.try_clone()?)?, no_cgroup, command)?;
        // No early return from here on: the program may run.
        let exit_code = guard.watch().await;
        guard.stop(if exit_code.is_some() { stop_timeout.min(LEFTOVER_TIME_MAX) } else { stop_timeout }).await;
        guard.kill();
        Ok(exit_code.unwrap_or(0))
    })
}

struct Guard {
    node: Link,
    /// The latest deadlines; none before the first.
    deadlines: Option<Deadlines>,
    /// None when the gate has executed the program, or has failed to.
    gate: Option<Link>,
    program: Pid,
    cgroup: Option<Cgroup>,
    sentinel: Child,
    timer: WakeTimer,
    ended_children: signals::Signal,
}

impl Guard {
    /// Starts the gate and the sentinel.
    fn prepare(node: Link, no_cgroup: bool, command: &[OsString]) -> io::Result<Self> {
        let timer = WakeTimer::new()?;
        let ended_children = signals::signal(SignalKind::child())?;
        let (gate, gates_socket) = UnixStream::pair()?;
        let gate = Some(Link::new(gate)?);
        let program = Pid::from_child(
            &internal("gate").arg("--").args(command).stdin(OwnedFd::from(gates_socket)).process_group(0).spawn()?,
        );
        let warn = |error: &io::Error| {
            node.send(GuardReport::Warning(&format!(
                "the program runs without a cgroup ({error}); with systemd, set Delegate=yes, or pass --no-cgroup"
            )));
        };
        let cgroup = if no_cgroup { None } else { Cgroup::around(program).inspect_err(warn).ok() };
        if let Some(cgroup) = &cgroup {
            node.send(GuardReport::Cgroup(&cgroup.path().to_string_lossy()));
        }
        let sentinel = start_sentinel(program, cgroup.as_ref())?;
        Ok(Self { node, deadlines: None, gate, program, cgroup, sentinel, timer, ended_children })
    }

    /// Lets the program run. Returns its exit code if it ends by itself, and none when it must stop.
    async fn watch(&mut self) -> Option<u8> {
        let mut is_gate_open = false;
        loop {
            let ended = descendants::reap().into_iter().find(|(child, _)| *child == self.program);
            self.receive();
            if let Some(Deadlines { stop_at, .. }) = self.deadlines {
                if stop_at <= now() || !self.wake_at(stop_at) {
                    self.node.send(if stop_at.is_zero() { GuardReport::Stopping } else { GuardReport::LeaseRunsOut });
                    return None;
                }
                if !std::mem::replace(&mut is_gate_open, true) {
                    self.gate.iter().for_each(|gate| gate.send(""));
                }
            }

            if let Some((_, code)) = ended {
                self.node.send(GuardReport::Exited);
                return Some(code);
            }
            self.next_event().await;
        }
    }

    /// Asks all processes to stop. Returns when they have, after `time`, or when the lease is about to end.
    async fn stop(&mut self, time: Duration) {
        let began = now();
        let sentinel = Some(Pid::from_child(&self.sentinel));
        let mut left = descendants::list(sentinel);
        processes::signal(&left, Signal::TERM);
        // A stopped process cannot handle the signal.
        processes::signal(&left, Signal::CONT);
        while !left.is_empty() {
            let kill_at = self.deadlines.unwrap_or_default().kill_at.min(began + time);
            if kill_at <= now() || !self.wake_at(kill_at) {
                let waited = now().saturating_sub(began).as_millis();
                let warning = format!("the program has not stopped within {waited} ms, and is killed");
                self.node.send(GuardReport::Warning(&warning));
                return;
            }
            self.next_event().await;
            self.receive();
            if !descendants::reap().is_empty() {
                left = descendants::list(sentinel);
            }
        }
    }

    fn kill(&self) {
        if let Some(Err(error)) = self.cgroup.as_ref().map(Cgroup::kill) {
            self.node.send(GuardReport::Warning(&format!("cannot kill the program's cgroup: {error}")));
        }
        let warning = "a process of the program survives SIGKILL, so this node cannot hand over; end that process, or \
                       stop this machine";
        descendants::kill_all(|| self.node.send(GuardReport::Warning(warning)));
        self.node.send(GuardReport::Gone);
    }

    /// Reads new lines from the node and the gate. The end of the node's stream stops the program.
    fn receive(&mut self) {
        while let Some(line) = self.node.receive() {
            self.deadlines = Some(Deadlines::parse(&line).unwrap_or_default());
        }
        if self.node.is_closed() {
            self.deadlines.get_or_insert_default().stop_at = Duration::ZERO;
        }
        let Some(gate) = &mut self.gate else { return };
        match gate.receive() {
            Some(error) => self.node.send(error),
            None if gate.is_closed() => self.node.send(GuardReport::Started),
            None => return,
        }
        self.gate = None;
    }

    /// Sets the timer. Returns false if it fails, because the program must not run without it.
    fn wake_at(&self, deadline: Duration) -> bool {
        let report = |error: &io::Error| self.node.send(GuardReport::Error(&format!("cannot set a timer: {error}")));
        self.timer.set(deadline).inspect_err(report).is_ok()
    }

    async fn next_event(&mut self) {
        let gate = OptionFuture::from(self.gate.as_ref().map(Link::readable));
        tokio::select! {
            () = self.node.readable() => {}
            Some(()) = gate => {}
            _ = self.ended_children.recv() => {}
            () = self.timer.woken() => {}
        }
    }
}

/// Keeps signals for the node away from this process: those of the terminal, to its process group, and to its name.
fn detach() -> io::Result<()> {
    setsid()?;
    // Without this name, it is called "exe".
    let _ = fs::write("/proc/self/comm", "lease-guard");
    for signal in [SIGHUP, SIGINT, SIGTERM] {
        // The program would inherit an ignored signal, but does not inherit a handler.
        signal_hook::flag::register(signal, Arc::default())?;
    }
    Ok(())
}

fn start_sentinel(program: Pid, cgroup: Option<&Cgroup>) -> io::Result<Child> {
    Command::new("/bin/sh")
        .args(["-c", SENTINEL])
        .env_clear()
        .env("PROGRAM", program.as_raw_nonzero().to_string())
        .envs(cgroup.map(|cgroup| ("CGROUP", cgroup.path())))
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .map_err(|error| io::Error::other(format!("/bin/sh: {error}")))
}

fn now() -> Duration {
    BootTime::now().since_boot()
}
