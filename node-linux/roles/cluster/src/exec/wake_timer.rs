//! A timer of the kernel that sends SIGCONT to this process. So it also wakes a process that got SIGSTOP.

use std::{io, mem, ptr, time::Duration};

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Time between two signals after the deadline, in case the process is stopped again.
const REPEAT_INTERVAL: Duration = Duration::from_millis(10);

/// A timer on `CLOCK_BOOTTIME`: see timer_create(2). It lasts as long as the process, and children do not inherit it.
pub(super) struct WakeTimer {
    id: libc::timer_t,
    signals: Signal,
}

#[expect(unsafe_code, reason = "neither the standard library nor rustix has timers that send signals")]
impl WakeTimer {
    /// Call it in the context of a tokio runtime.
    pub(super) fn new() -> io::Result<Self> {
        let signals = signal(SignalKind::from_raw(libc::SIGCONT))?;
        // Whoever started the node may have blocked the signal.
        // SAFETY: the set is valid with all bytes zero and during the calls, and the last argument may be null.
        unsafe {
            let mut set = mem::zeroed();
            libc::sigaddset(&raw mut set, libc::SIGCONT);
            libc::sigprocmask(libc::SIG_UNBLOCK, &raw const set, ptr::null_mut());
        }

        // SAFETY: this struct of C is valid with all bytes zero.
        let mut event: libc::sigevent = unsafe { mem::zeroed() };
        event.sigev_notify = libc::SIGEV_SIGNAL;
        event.sigev_signo = libc::SIGCONT;
        let mut id = ptr::null_mut();
        // SAFETY: both pointers are valid during the call.
        if unsafe { libc::timer_create(libc::CLOCK_BOOTTIME, &raw mut event, &raw mut id) } != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(Self { id, signals })
    }

    /// Replaces the deadline, which is a time since boot above zero.
    pub(super) fn set(&self, deadline: Duration) -> io::Result<()> {
        // SAFETY: this struct of C is valid with all bytes zero.
        let mut times: libc::itimerspec = unsafe { mem::zeroed() };
        for (field, time) in [(&mut times.it_value, deadline), (&mut times.it_interval, REPEAT_INTERVAL)] {
            field.tv_sec = time.as_secs().try_into().map_err(io::Error::other)?;
            field.tv_nsec = i32::try_from(time.subsec_nanos()).map_err(io::Error::other)?.into();
        }
        // SAFETY: the timer exists, `times` is valid during the call, and the last argument may be null.
        if unsafe { libc::timer_settime(self.id, libc::TIMER_ABSTIME, &raw const times, ptr::null_mut()) } != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(())
    }

    /// Waits for the next SIGCONT.
    pub(super) async fn woken(&mut self) {
        self.signals.recv().await;
    }
}
