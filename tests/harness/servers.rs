//! Real servers for tests, each on free loopback ports with a folder of its own, stopped when dropped.

pub mod certificates;
pub mod clock;
pub mod disk;
pub mod dovecot;
pub mod files;
pub mod namespaces;
pub mod oauth;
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
    net::{SocketAddr, TcpListener},
    ops::RangeInclusive,
    panic::Location,
};

use axum::Router;
use libtest_mimic::{Failed, Trial};
use tokio_util::task::AbortOnDropHandle;

pub use self::programs::missing;

/// Ports reserved for the short-lived data connections of FTP servers.
pub const PASSIVE_PORTS: RangeInclusive<u16> = 30_000..=32_767;

/// Returns a test that needs `programs`: ignored where one is missing, or failed if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
#[track_caller]
pub fn trial(name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    let missing = missing(programs);
    if !missing.is_empty() {
        return impossible(name, &missing.join(", "));
    }
    let declared = programs.iter().map(ToString::to_string).collect();
    Trial::test(with_subject(name), move || {
        programs::declare_for_thread(declared);
        test();
        Ok(())
    })
}

/// Returns a test whose requirement `need` is missing. It is ignored, or fails if `SYMPHONY_REQUIRE_SERVERS` is set.
#[must_use]
#[track_caller]
pub fn impossible(name: &str, need: &str) -> Trial {
    let reason = format!("needs {need}");
    let message = reason.clone();
    Trial::test(with_subject(name), move || Err(Failed::from(message)))
        .with_kind(reason)
        .with_ignored_flag(!is_strict())
}

/// Works like [`trial`], for a test that also needs the address `ip` on this machine. Containers often lack `::1`, and
/// macOS has only 127.0.0.1 of its network.
#[must_use]
#[track_caller]
pub fn trial_at(ip: &str, name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    match TcpListener::bind((ip, 0)) {
        Ok(_) => trial(name, programs, test),
        Err(_) => impossible(name, &format!("the loopback address {ip}")),
    }
}

/// Puts the test's folder in `tests/system` before its name, so that `cargo timed-tests prices/` runs one subject.
#[track_caller]
fn with_subject(name: &str) -> String {
    let (_, path) = Location::caller().file().rsplit_once("system/").expect("a test in tests/system");
    let (subject, _) = path.split_once(['/', '.']).expect("a file name with an extension");
    format!("{subject}/{name}")
}

/// Returns whether this machine is meant to run every test, as in CI.
fn is_strict() -> bool {
    env::var_os("SYMPHONY_REQUIRE_SERVERS").is_some()
}

/// Serves `router` on a free port until the handle is dropped. Returns its base URL.
pub async fn serve_router(router: Router) -> (String, AbortOnDropHandle<()>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let service = router.into_make_service_with_connect_info::<SocketAddr>();
    let server = tokio::spawn(async { axum::serve(listener, service).await.expect("a server") });
    (url, AbortOnDropHandle::new(server))
}
