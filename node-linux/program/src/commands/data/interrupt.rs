//! Lets a command delete its temporary files when a signal ends it.

use std::{fs, future::pending, io, process::ExitCode};

use tokio::{
    runtime,
    signal::unix::{SignalKind, signal},
};

/// A shell reports this plus the number of the signal that has ended a process.
const EXIT_SIGNAL_BASE: i32 = 128;

/// Runs `work` to its end, or drops it at SIGINT, SIGTERM or SIGHUP.
pub(super) fn run(work: impl Future<Output = ExitCode>) -> io::Result<ExitCode> {
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    let code = runtime.block_on(async {
        tokio::select! {
            biased;
            code = wait_for(SignalKind::interrupt()) => code,
            code = wait_for(SignalKind::terminate()) => code,
            code = wait_for(SignalKind::hangup()) => code,
            code = work => Ok(code),
        }
    });
    // A thread may wait for standard input for ever.
    runtime.shutdown_background();
    code
}

async fn wait_for(kind: SignalKind) -> io::Result<ExitCode> {
    if is_ignored(kind) {
        return pending().await;
    }
    signal(kind)?.recv().await;
    Ok(u8::try_from(EXIT_SIGNAL_BASE + kind.as_raw_value()).map_or(ExitCode::FAILURE, ExitCode::from))
}

/// Returns whether the parent, such as `nohup`, has made this process ignore a signal.
fn is_ignored(kind: SignalKind) -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| u128::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_some_and(|mask| mask & (1 << (kind.as_raw_value() - 1)) != 0)
}
