//! The guard: a process between the node and one run of its program, which ends the program in time.
//!
//! ```text
//! node ── guard ─┬─ program ── its children
//!                └─ sentinel
//! ```
//!
//! The guard's standard input is a socket. The node writes deadlines to it, a line each, in microseconds since boot. At
//! the deadline, or when the socket closes, the guard stops the program. It answers with warnings for the node's log,
//! because a write to a full standard error would block it.

use std::{
    env,
    ffi::OsString,
    fmt::Display,
    fs,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    os::{
        fd::AsFd as _,
        unix::{net::UnixStream, process::CommandExt as _},
    },
    process::{Child, Command, ExitCode, Stdio},
    sync::Arc,
    thread::sleep,
    time::Duration,
};

use clap::Parser;
use rustix::{
    io::Errno,
    process::{Pid, Signal, setsid, test_kill_process},
};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use symphony_adapters::lease::BootTime;
use thiserror::Error;

use super::{Job, Schedule, cgroup::Cgroup, descendants};

/// The guard's report that the program did not end by itself.
pub(super) const STOPPING: &str = "stopping";

/// First argument of the processes of this file. They are not for users, so `--help` does not list them.
const INTERNAL: &str = "internal";

/// The sentinel wakes a guard that got SIGSTOP, and kills the program if the guard dies. It is a shell, so that a
/// signal to all processes of Symphony misses it.
const SENTINEL: &str = r#"trap '' HUP INT TERM
while sleep "$INTERVAL"; do kill -s CONT "$PPID"; done &
read -r _
[ -z "$CGROUP" ] || echo 1 > "$CGROUP/cgroup.kill"
kill -s KILL -- "-$PROGRAM" "$!"
[ -z "$CGROUP" ] || { sleep 1; rmdir "$CGROUP"; }"#;

/// Why a guard or a gate failed.
#[derive(Debug, Error)]
pub enum GuardError {
    /// The system refused something to the guard.
    #[error("cannot guard the program: {0}")]
    Guard(io::Error),
    /// The program did not start.
    #[error("cannot run {}: {error}", program.display())]
    Run {
        /// The name of the program.
        program: OsString,
        /// Error of the system.
        error: io::Error,
    },
}

#[derive(Parser)]
enum Internal {
    Guard {
        #[arg(value_parser = humantime::parse_duration)]
        lease: Duration,
        #[arg(long)]
        no_cgroup: bool,
        #[arg(last = true)]
        command: Vec<OsString>,
    },
    /// Becomes the program when a line arrives. Until then the guard can confine it, and it has no children.
    Gate { program: OsString, arguments: Vec<OsString> },
}

/// Runs this process as a guard or a gate; returns none if it is neither.
pub fn main() -> Option<Result<ExitCode, GuardError>> {
    env::args_os().nth(1).filter(|first| first == INTERNAL)?;
    Some(match Internal::parse_from(env::args_os().skip(1)) {
        Internal::Guard { lease, no_cgroup, command } => {
            guard(Schedule { lease }, no_cgroup, &command).map_err(GuardError::Guard)
        }
        Internal::Gate { .. } if io::stdin().read_exact(&mut [0]).is_err() => Ok(ExitCode::FAILURE),
        Internal::Gate { program, arguments } => {
            let error = Command::new(&program).args(arguments).stdin(Stdio::null()).exec();
            Err(GuardError::Run { program, error })
        }
    })
}

/// Returns the command that starts a guard. Its exit code is that of a program that has ended by itself.
pub(super) fn command(lease: Duration, job: &Job) -> Command {
    let mut command = internal("guard");
    command.arg(humantime::format_duration(lease).to_string()).args(job.no_cgroup.then_some("--no-cgroup"));
    command.arg("--").args(&job.command);
    command
}

fn internal(name: &str) -> Command {
    // This path stays valid when an upgrade replaces the file.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("symphony").args([INTERNAL, name]);
    command
}

fn guard(schedule: Schedule, no_cgroup: bool, command: &[OsString]) -> io::Result<ExitCode> {
    detach()?;
    descendants::adopt_orphans()?;
    let mut node = NodeLink::new()?;
    let gate = internal("gate").arg("--").args(command).stdin(Stdio::piped()).process_group(0).spawn()?;
    let program = Pid::from_child(&gate);
    let warn = |error: &io::Error| {
        node.report(format_args!(
            "the program runs without a cgroup ({error}); with systemd, set Delegate=yes, or pass --no-cgroup"
        ));
    };
    let cgroup = if no_cgroup { None } else { Cgroup::around(program).inspect_err(warn).ok() };
    let sentinel = start_sentinel(schedule, program, cgroup.as_ref())?;

    // No early return from here on: the program may run.
    let mut closed_gate = gate.stdin.as_ref();
    let exit_code = loop {
        node.receive();
        if node.stop_at.is_some_and(|stop_at| stop_at <= now()) {
            node.report(STOPPING);
            break 0;
        }
        if let Some(mut gate) = closed_gate.take_if(|_| node.stop_at.is_some()) {
            // An error means that the gate has ended.
            let _ = writeln!(gate);
        }
        if let Some(code) = descendants::reap(program) {
            break code;
        }
        sleep(schedule.tick());
    };

    // A guard that was late does not give the lost time to the program.
    node.stop_now();
    let kill_at = node.stop_at.unwrap_or_default() + schedule.grace();
    let remaining = || descendants::list(Some(Pid::from_child(&sentinel)));
    let mut known = remaining();
    descendants::signal(&known, Signal::TERM);
    while !known.is_empty() {
        let Some(left) = kill_at.checked_sub(now()) else {
            node.report(format_args!("the program has not stopped within {:?}, and is killed", schedule.grace()));
            break;
        };
        sleep(left.min(schedule.tick()));
        descendants::reap(program);
        // A new list takes long on a machine with many processes, and would delay the kill.
        known.retain(|process| test_kill_process(*process) != Err(Errno::SRCH));
        if known.is_empty() {
            known = remaining();
        }
    }
    if let Some(Err(error)) = cgroup.as_ref().map(Cgroup::kill) {
        node.report(format_args!("cannot kill the program's cgroup: {error}"));
    }
    descendants::signal(&known, Signal::KILL);
    descendants::kill_all(|| node.report("a process of the program survives SIGKILL; end it, or stop this machine"));
    Ok(ExitCode::from(exit_code))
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

fn start_sentinel(schedule: Schedule, program: Pid, cgroup: Option<&Cgroup>) -> io::Result<Child> {
    Command::new("/bin/sh")
        .args(["-c", SENTINEL])
        .env_clear()
        .env("INTERVAL", (schedule.grace() / 2).as_secs_f64().to_string())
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

/// The socket to the node. It never blocks.
struct NodeLink {
    socket: BufReader<UnixStream>,
    line: String,
    /// The latest deadline, since boot; none before the first.
    stop_at: Option<Duration>,
}

impl NodeLink {
    fn new() -> io::Result<Self> {
        let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
        socket.set_nonblocking(true)?;
        Ok(Self { socket: BufReader::new(socket), line: String::new(), stop_at: None })
    }

    /// Reads the deadlines that have arrived. Anything else, such as the end of the stream, stops the program.
    fn receive(&mut self) {
        while !self.socket.read_line(&mut self.line).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock) {
            let Some(Ok(micros)) = self.line.strip_suffix('\n').map(str::parse) else { return self.stop_now() };
            self.stop_at = Some(Duration::from_micros(micros));
            self.line.clear();
        }
    }

    /// Moves a deadline in the future to the present.
    fn stop_now(&mut self) {
        self.stop_at = Some(self.stop_at.unwrap_or(Duration::MAX).min(now()));
    }

    fn report(&self, text: impl Display) {
        // The node may be gone.
        let _ = writeln!(self.socket.get_ref(), "{text}");
    }
}
