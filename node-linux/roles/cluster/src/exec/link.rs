//! The lines that a node and its guard exchange, and the guard's end of a socket.

use std::{
    fmt::{self, Display},
    io::{self, BufRead as _, BufReader, Write as _},
    os::unix::net::UnixStream,
    time::Duration,
};

use tokio::io::Interest;

/// From the node to the guard. Both times are since boot.
#[derive(Clone, Copy, Default)]
pub(super) struct Deadlines {
    /// When the program gets SIGTERM; zero if the node asks for that.
    pub(super) stop_at: Duration,
    /// When it gets SIGKILL at the latest.
    pub(super) kill_at: Duration,
}

/// From the guard to the node.
#[derive(Clone, Copy)]
pub(super) enum GuardReport<'a> {
    /// The folder of the program's cgroup.
    Cgroup(&'a str),
    /// The program was executed.
    Started,
    /// The program gets SIGTERM, as the node has asked.
    Stopping,
    /// The program gets SIGTERM, because no later deadline has arrived.
    LeaseRunsOut,
    /// The program's first process has ended by itself.
    Exited,
    /// All processes of the program have ended.
    Gone,
    /// Why the program did not start.
    Error(&'a str),
    /// A line for the node's log.
    Warning(&'a str),
}

/// A socket that never blocks.
pub(super) struct Link {
    socket: BufReader<UnixStream>,
    /// The same socket, only to wait for it. Reads must not depend on what the runtime has noticed so far.
    readiness: tokio::net::UnixStream,
    line: String,
    is_closed: bool,
}

impl Deadlines {
    pub(super) fn parse(line: &str) -> Option<Self> {
        let (stop_at, kill_at) = line.split_once(' ')?;
        let time = |micros: &str| micros.parse().ok().map(Duration::from_micros);
        Some(Self { stop_at: time(stop_at)?, kill_at: time(kill_at)? })
    }
}

impl Display for Deadlines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.stop_at.as_micros(), self.kill_at.as_micros())
    }
}

impl<'a> GuardReport<'a> {
    pub(super) fn parse(line: &'a str) -> Self {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("cgroup", path) => Self::Cgroup(path),
            ("started", "") => Self::Started,
            ("stopping", "") => Self::Stopping,
            ("expiring", "") => Self::LeaseRunsOut,
            ("exited", "") => Self::Exited,
            ("gone", "") => Self::Gone,
            ("error", text) => Self::Error(text),
            ("warning", text) => Self::Warning(text),
            _ => Self::Warning(line),
        }
    }
}

impl Display for GuardReport<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cgroup(path) => write!(f, "cgroup {path}"),
            Self::Started => f.write_str("started"),
            Self::Stopping => f.write_str("stopping"),
            Self::LeaseRunsOut => f.write_str("expiring"),
            Self::Exited => f.write_str("exited"),
            Self::Gone => f.write_str("gone"),
            Self::Error(text) => write!(f, "error {text}"),
            Self::Warning(text) => write!(f, "warning {text}"),
        }
    }
}

impl Link {
    /// Call it in the context of a tokio runtime.
    pub(super) fn new(socket: UnixStream) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let readiness = tokio::net::UnixStream::from_std(socket.try_clone()?)?;
        Ok(Self { socket: BufReader::new(socket), readiness, line: String::new(), is_closed: false })
    }

    /// Returns the next line, if one has arrived.
    pub(super) fn receive(&mut self) -> Option<String> {
        match self.socket.read_line(&mut self.line) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Ok(_) if self.line.pop() == Some('\n') => return Some(std::mem::take(&mut self.line)),
            _ => self.is_closed = true,
        }
        None
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Waits until more may have arrived; for ever if the socket is closed.
    pub(super) async fn readable(&self) {
        if self.is_closed {
            std::future::pending::<()>().await;
        }
        let _ = self.readiness.readable().await;
        // Make the next wait depend on new data.
        let _ = self.readiness.try_io(Interest::READABLE, || Err::<(), _>(io::ErrorKind::WouldBlock.into()));
    }

    pub(super) fn send(&self, line: impl Display) {
        // The other side may be gone.
        let _ = self.socket.get_ref().write_all(format!("{line}\n").as_bytes());
    }
}
