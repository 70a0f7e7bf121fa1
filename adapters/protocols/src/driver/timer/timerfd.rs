//! Linux's timer, with a resolution of microseconds. Tokio's has milliseconds, which is a tenth of the shortest
//! election timeouts.

use std::{io, os::fd::OwnedFd, time::Duration};

use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create, timerfd_settime,
};
use tokio::io::unix::AsyncFd;

/// A timer on the clock that keeps running while the machine sleeps.
pub(in crate::driver) struct Timer {
    timer: AsyncFd<OwnedFd>,
}

impl Timer {
    /// Creates a timer. Call it in the context of a tokio runtime.
    #[allow(deprecated, reason = "tokio 1.53 lacks `AsyncFd::register`, and `new` is sound for an owned descriptor")]
    pub(in crate::driver) fn new() -> io::Result<Self> {
        let timer = timerfd_create(TimerfdClockId::Boottime, TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC)?;
        Ok(Self { timer: AsyncFd::new(timer)? })
    }

    /// Waits for at least `wait`. Replaces an earlier wait that was dropped.
    pub(in crate::driver) async fn wait(&self, wait: Duration) {
        if let Err(error) = self.try_wait(wait).await {
            tracing::warn!(%error, "the system's timer fails");
            tokio::time::sleep(wait).await;
        }
    }

    async fn try_wait(&self, wait: Duration) -> io::Result<()> {
        let once = Timespec { tv_sec: 0, tv_nsec: 0 };
        // Zero would stop the timer.
        let value = Timespec::try_from(wait.max(Duration::from_nanos(1))).map_err(io::Error::other)?;
        let settings = Itimerspec { it_interval: once, it_value: value };
        timerfd_settime(self.timer.get_ref(), TimerfdTimerFlags::empty(), &settings)?;
        loop {
            let mut ready = self.timer.readable().await?;
            // After an earlier wait the descriptor may seem readable, although there is nothing to read.
            if let Ok(read) = ready.try_io(|timer| Ok(rustix::io::read(timer.get_ref(), &mut [0; 8])?)) {
                return read.map(|_| ());
            }
        }
    }
}
