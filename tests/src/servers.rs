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
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use libtest_mimic::{Failed, Trial};

/// Where Debian keeps programs that are not on everyone's path.
const FURTHER_FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/local/sbin"];

/// Below Linux's ephemeral ports, so that no outgoing connection takes a port that was found free.
const PORTS: Range<u16> = 12_000..30_000;

/// Ports reserved for the short-lived data connections of FTP servers.
pub const PASSIVE_PORTS: RangeInclusive<u16> = 30_000..=32_767;

/// Returns the path of the program of that name, if it is installed.
#[must_use]
pub fn find_program(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = env::split_paths(&path).chain(FURTHER_FOLDERS.iter().map(PathBuf::from));
    // Debian's PostgreSQL programs on the path are slow wrappers.
    postgresql_folders()
        .into_iter()
        .chain(folders)
        .map(|folder| folder.join(name))
        .find(|program| is_executable(program))
}

/// Returns the programs that are not installed.
#[must_use]
pub fn missing<'a>(programs: &[&'a str]) -> Vec<&'a str> {
    programs.iter().copied().filter(|program| find_program(program).is_none()).collect()
}

/// Returns Debian's folders of PostgreSQL programs, one for each version, the latest first.
fn postgresql_folders() -> Vec<PathBuf> {
    let versions = Path::new("/usr/lib/postgresql").read_dir().into_iter().flatten().flatten();
    let mut folders: Vec<_> = versions.map(|version| version.path().join("bin")).collect();
    folders.sort();
    folders.reverse();
    folders
}

fn is_executable(program: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    program.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
}

/// Returns a test that needs `programs`: ignored where one is missing, or failed if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
pub fn trial(name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    let missing = missing(programs);
    if !missing.is_empty() {
        return impossible(name, &missing.join(", "));
    }
    Trial::test(name, move || {
        test();
        Ok(())
    })
}

/// Returns a test whose requirement `need` is missing. It is ignored, or fails if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
pub fn impossible(name: &str, need: &str) -> Trial {
    let reason = format!("needs {need}");
    let is_required = env::var_os("SYMPHONY_REQUIRE_SERVERS").is_some();
    let message = reason.clone();
    Trial::test(name, move || Err(Failed::from(message))).with_kind(reason).with_ignored_flag(!is_required)
}

/// Returns a loopback port outside the ephemeral range that is free for TCP and UDP. A lock file reserves it against
/// other callers until this process ends.
#[must_use]
pub fn free_port() -> u16 {
    // One folder for each user, because users cannot open each other's lock files.
    let user = fs::metadata("/proc/self").expect("Linux has /proc").uid();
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
