//! Lets a command delete its temporary files when a signal ends it.

use std::{future::pending, io, mem, process::ExitCode, ptr};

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
#[expect(unsafe_code, reason = "there is no safe way to ask for the action of a signal")]
fn is_ignored(kind: SignalKind) -> bool {
    // SAFETY: zeros are a valid `sigaction`. Without a new action, the call only fills in the present one.
    let action = unsafe {
        let mut action = mem::zeroed::<libc::sigaction>();
        libc::sigaction(kind.as_raw_value(), ptr::null(), &raw mut action);
        action
    };
    action.sa_sigaction == libc::SIG_IGN
}
