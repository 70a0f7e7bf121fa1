//! Each system's clock that never steps, and keeps running while the machine sleeps.

use std::time::Duration;

#[cfg(not(target_os = "macos"))]
pub(super) fn since_boot() -> Duration {
    use rustix::time::{ClockId, clock_gettime};

    clock_gettime(ClockId::Boottime).try_into().unwrap_or_default()
}

/// Reads `CLOCK_MONOTONIC_RAW`, which on macOS counts sleep: see its clock_gettime(3). `CLOCK_MONOTONIC` does too, but
/// follows adjustments of the wall clock.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "rustix lacks this clock on macOS")]
pub(super) fn since_boot() -> Duration {
    // SAFETY: this is the declaration of <time.h>, and the function takes no pointer.
    unsafe extern "C" {
        safe fn clock_gettime_nsec_np(clock: libc::clockid_t) -> u64;
    }

    Duration::from_nanos(clock_gettime_nsec_np(libc::CLOCK_MONOTONIC_RAW))
}
