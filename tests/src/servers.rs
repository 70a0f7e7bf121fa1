//! Real servers for tests, each on free loopback ports with a folder of its own, stopped when dropped.

pub mod certificates;
pub mod clock;
pub mod disk;
pub mod files;
pub mod namespaces;
pub mod pgbouncer;
pub mod postfix;
pub mod postgres;
pub mod process;
pub mod programs;
pub mod rabbitmq;
pub mod shared;
pub mod smtp;
pub mod vsftpd;

use std::{
    env,
    fs::{self, File},
    mem,
    net::{TcpListener, UdpSocket},
    ops::{Range, RangeInclusive},
    thread,
    time::{Duration, Instant},
};

use libtest_mimic::{Failed, Trial};

pub use self::programs::missing;

/// Below Linux's ephemeral ports, so that no outgoing connection takes a port that was found free.
const PORTS: Range<u16> = 12_000..30_000;

/// Ports reserved for the short-lived data connections of FTP servers.
pub const PASSIVE_PORTS: RangeInclusive<u16> = 30_000..=32_767;

/// Returns a test that needs `programs`: ignored where one is missing, or failed if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
pub fn trial(name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    let missing = missing(programs);
    if !missing.is_empty() {
        return impossible(name, &missing.join(", "));
    }
    let declared = programs.iter().map(ToString::to_string).collect();
    Trial::test(name, move || {
        programs::declare_for_thread(declared);
        test();
        Ok(())
    })
}

/// Returns a test whose requirement `need` is missing. It is ignored, or fails if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
pub fn impossible(name: &str, need: &str) -> Trial {
    let reason = format!("needs {need}");
    let message = reason.clone();
    Trial::test(name, move || Err(Failed::from(message))).with_kind(reason).with_ignored_flag(!is_strict())
}

/// Works like [`trial`], for a test that also needs the address `ip` on this machine. Containers often lack `::1`, and
/// macOS has only 127.0.0.1 of its network.
#[must_use]
pub fn trial_at(ip: &str, name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    match TcpListener::bind((ip, 0)) {
        Ok(_) => trial(name, programs, test),
        Err(_) => impossible(name, &format!("the loopback address {ip}")),
    }
}

/// Returns whether this machine is meant to run every test, as in CI.
fn is_strict() -> bool {
    env::var_os("SYMPHONY_REQUIRE_SERVERS").is_some()
}

/// Returns a loopback port outside the ephemeral range that is free for TCP and UDP. A lock file reserves it against
/// other callers until this process ends.
#[must_use]
pub fn free_port() -> u16 {
    // One folder for each user, because users cannot open each other's lock files.
    let user = rustix::process::geteuid().as_raw();
    let folder = env::temp_dir().join(format!("symphony-ports-{user}"));
    fs::create_dir_all(&folder).expect("a folder for lock files");
    loop {
        let port = rand::random_range(PORTS);
        let lock = File::create(folder.join(port.to_string())).expect("a lock file");
        if lock.try_lock().is_ok()
            && TcpListener::bind(("127.0.0.1", port)).is_ok()
            && UdpSocket::bind(("127.0.0.1", port)).is_ok()
        {
            // The system unlocks it when the process ends.
            mem::forget(lock);
            return port;
        }
    }
}

/// Polls `condition` until it holds, and returns whether it did within `deadline`.
#[must_use]
pub fn wait_until(deadline: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let start = Instant::now();
    loop {
        if condition() {
            return true;
        }
        if start.elapsed() > deadline {
            return false;
        }
        thread::sleep(poll_interval(start));
    }
}

/// Returns the pause between two checks of a condition. It grows with the wait, because each check takes processor time
/// from the work that is waited for.
pub(crate) fn poll_interval(waiting_since: Instant) -> Duration {
    (waiting_since.elapsed() / 8).clamp(Duration::from_millis(20), Duration::from_millis(200))
}
