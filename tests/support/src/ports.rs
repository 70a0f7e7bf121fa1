//! Loopback ports that no other test uses, also in another process. tests/waiting.py shares the lock files.

use std::{
    env,
    fs::{self, File},
    mem,
    net::{TcpListener, UdpSocket},
    ops::Range,
};

use rustix::process::{Resource, Rlimit, geteuid, getrlimit, setrlimit};

/// Above the program's default ports. Below Linux's ephemeral ports, so that no outgoing connection takes one.
const PORTS: Range<u16> = 12_000..30_000;

/// `symphony dev` takes ten ports, or the next ten if those are taken. This is enough for four at once.
const PORTS_OF_THREAD: u16 = 40;

thread_local! {
    static OF_THREAD: Reservation = Reservation::new(PORTS_OF_THREAD);
}

/// Returns a port that is free for TCP and UDP, and reserves it until this process ends.
#[must_use]
pub fn free_port() -> u16 {
    free_ports(1).start
}

/// Works like [`free_port`], for consecutive ports.
#[must_use]
pub fn free_ports(count: u16) -> Range<u16> {
    let Reservation { ports, locks } = Reservation::new(count);
    // The system unlocks the files when the process ends.
    mem::forget(locks);
    ports
}

/// Returns the environment variable that keeps `symphony dev` and `symphony init --nodes` off the default ports. Its
/// value stays the same within a test, so that a restarted program gets its addresses back.
#[must_use]
pub fn first_port_variable() -> (&'static str, String) {
    ("SYMPHONY_FIRST_PORT", OF_THREAD.with(|reservation| reservation.ports.start.to_string()))
}

/// Consecutive free ports, each with a locked file.
struct Reservation {
    ports: Range<u16>,
    locks: Vec<File>,
}

impl Reservation {
    fn new(count: u16) -> Self {
        allow_more_files();
        loop {
            let first = rand::random_range(PORTS.start..PORTS.end - count);
            let ports = first..first + count;
            if let Some(locks) = ports.clone().map(lock_if_free).collect() {
                return Self { ports, locks };
            }
        }
    }
}

fn lock_if_free(port: u16) -> Option<File> {
    // One folder for each user, because users cannot open each other's lock files.
    let folder = env::temp_dir().join(format!("symphony-ports-{}", geteuid().as_raw()));
    fs::create_dir_all(&folder).expect("a folder for lock files");
    let lock = File::create(folder.join(port.to_string())).expect("a lock file");
    lock.try_lock().ok()?;
    TcpListener::bind(("127.0.0.1", port)).ok()?;
    UdpSocket::bind(("127.0.0.1", port)).ok()?;
    Some(lock)
}

/// Raises the limit of open files, because each reserved port keeps one open.
fn allow_more_files() {
    let limit = getrlimit(Resource::Nofile);
    // macOS refuses an unlimited number. There, the README asks for `ulimit`.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_ports_are_not_given_again() {
        let ports = free_ports(3);
        assert_eq!(ports.len(), 3);
        assert!(ports.map(lock_if_free).all(|lock| lock.is_none()));
    }
}
