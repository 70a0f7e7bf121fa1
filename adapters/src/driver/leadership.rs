//! Runs a program's work while its node leads.

use std::{
    convert::Infallible,
    future::poll_fn,
    pin::pin,
    sync::{Arc, Weak},
    task::Poll,
    time::Duration,
};

use symphony_raft::Term;
use tokio::{sync::watch, time::timeout};

use super::{Commander, Driver, DriverError, LeaseHold, SharedDeadline, WorkReport};

/// A lease, as the work of [`Driver::while_leading`] sees it. A clone that outlives the work does not keep the lease.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Leadership {
    token: Term,
    hold: Weak<LeaseHold>,
    work_deadline: Arc<SharedDeadline>,
    is_handover_wanted: watch::Receiver<bool>,
}

impl Leadership {
    /// Returns the fencing token. Send it with every write, and let the receiver refuse lower ones.
    #[must_use]
    pub const fn token(&self) -> Term {
        self.token
    }

    /// Returns how much longer the lease lasts without a renewal; none if it has ended.
    ///
    /// This time holds even if the work fails, panics or is dropped: no other node works before it is over. Only work that
    /// returns without an error gives the rest of this time up. Such work must stop its timers and threads before it
    /// returns.
    #[must_use]
    pub fn remaining(&self) -> Option<Duration> {
        self.work_deadline.extend_to_lease(|| remaining(self.hold.upgrade()?.as_ref()))
    }

    /// Waits until the node wants to hand over, or no longer leads. Finish the work then, and return.
    ///
    /// The hand-over waits for that. A node that is cut off loses its lease without this warning.
    pub async fn handover_wanted(&self) {
        // An error means that the lease has ended.
        let _ = self.is_handover_wanted.clone().wait_for(|is_wanted| *is_wanted).await;
    }
}

impl Driver {
    /// Runs `work` in every lease of this node. For work that can fail, use [`Self::try_while_leading`].
    ///
    /// The work is never polled after its lease has ended: it is dropped at the `await` where it stands. A hand-over
    /// waits until the work has returned, so the work must watch [`Leadership::handover_wanted`]. If it returns earlier,
    /// the node leads on. Several tasks can call this at once, and a hand-over waits for all of them.
    ///
    /// It cannot stop code that blocks, tasks and threads that the work has spawned, hardware, or a request that is on
    /// its way. Fence those with [`Leadership::token`].
    ///
    /// Inside [`tokio::spawn`], write `async move |lease|`. The compiler cannot prove `Send` if the closure borrows.
    ///
    /// # Errors
    /// [`DriverError::Ended`] when the node stops, [`DriverError::Retired`] when it retires, and
    /// [`DriverError::PlainLeases`] at once.
    pub async fn while_leading(&self, work: impl AsyncFnMut(Leadership)) -> Result<Infallible, DriverError> {
        self.commander().while_leading(work).await
    }
}

impl Commander {
    /// Runs `work` in every lease of this node: see [`Driver::while_leading`].
    pub async fn while_leading(&self, mut work: impl AsyncFnMut(Leadership)) -> Result<Infallible, DriverError> {
        self.check_leases()?;
        self.report(WorkReport::PlainCallBegan)?;
        loop {
            let hold = self.next_lease().await?;
            let Ok(()) = work_in_lease(hold, &self.work_deadline, |lease| never_fails(&mut work, lease)).await;
        }
    }

    pub(super) const fn check_leases(&self) -> Result<(), DriverError> {
        if self.has_exclusive_leases { Ok(()) } else { Err(DriverError::PlainLeases) }
    }

    /// Waits for a lease under which work may start, and until the shared value is committed.
    pub(super) async fn next_lease(&self) -> Result<LeaseHold, DriverError> {
        let mut status = self.status.clone();
        loop {
            status.mark_unchanged();
            if let Some(hold) = self.hold_lease().await? {
                self.confirm_value().await?;
                // The lease may have ended during the confirmation.
                if !hold.is_release_requested() {
                    return Ok(hold);
                }
            }
            self.unless_ended(status.changed()).await?.map_err(|_| DriverError::Ended)?;
        }
    }

    /// Waits for `future`, unless the node retires or stops before.
    pub(super) async fn unless_ended<T>(&self, future: impl Future<Output = T>) -> Result<T, DriverError> {
        let mut retirement = self.retirement.clone();
        tokio::select! {
            output = future => return Ok(output),
            _ = retirement.wait_for(Option::is_some) => {}
        }
        Err(self.retirement.borrow().map_or(DriverError::Ended, DriverError::Retired))
    }
}

async fn never_fails(work: &mut impl AsyncFnMut(Leadership), lease: Leadership) -> Result<(), Infallible> {
    work(lease).await;
    Ok(())
}

/// Runs `work` once. Returns when it fails, when the lease has ended, or when it is done and a hand-over is wanted.
pub(super) async fn work_in_lease<F, E>(
    hold: LeaseHold,
    work_deadline: &Arc<SharedDeadline>,
    work: impl FnOnce(Leadership) -> F,
) -> Result<(), E>
where
    F: Future<Output = Result<(), E>>,
{
    // The hold is declared before the work, so it is dropped after it, also in a panic or a cancellation.
    let hold = Arc::new(hold);
    let (handover, is_handover_wanted) = watch::channel(false);
    let lease = Leadership {
        token: Term(hold.term()),
        hold: Arc::downgrade(&hold),
        work_deadline: Arc::clone(work_deadline),
        is_handover_wanted,
    };

    let mut ended = pin!(watch_lease(LeaseHold::clone(&hold), handover));
    let mut done = pin!(async {
        let run = work_deadline.begin_run();
        work(lease.clone()).await?;
        run.end_in_order();
        lease.handover_wanted().await;
        Ok(())
    });
    poll_fn(|context| {
        // Only the clock is certain. Tokio's timers are late in a busy thread, and stand still in a sleeping machine.
        if ended.as_mut().poll(context).is_ready() || remaining(&hold).is_none() {
            return Poll::Ready(Ok(()));
        }
        done.as_mut().poll(context)
    })
    .await
}

/// Waits until the lease has ended, and passes a request for its release on to `handover`.
async fn watch_lease(mut hold: LeaseHold, handover: watch::Sender<bool>) {
    while let Some(left) = remaining(&hold) {
        if hold.is_release_requested() {
            handover.send_replace(true);
        }
        let _ = timeout(left, hold.changed()).await;
    }
}

fn remaining(hold: &LeaseHold) -> Option<Duration> {
    hold.lease()?.remaining()
}

#[cfg(test)]
mod tests {
    use std::{
        cell::Cell,
        task::{Context, Waker},
    };

    use super::*;
    use crate::{
        driver::{Clock, Holders},
        lease::{BootTime, Lease},
    };

    fn holders(duration: Duration) -> Holders {
        Holders::new(1, Lease::new(BootTime::now(), duration))
    }

    fn work_deadline() -> Arc<SharedDeadline> {
        Arc::new(SharedDeadline::new(Clock::start()))
    }

    /// The test blocks the runtime, so neither a timer nor the driver reports the end.
    #[tokio::test]
    async fn work_is_not_polled_when_only_the_clock_shows_that_the_lease_has_ended() {
        let holders = holders(Duration::from_millis(200));
        let hold = holders.add().unwrap();
        let has_ended = Cell::new(false);
        let mut work = async |_| {
            poll_fn(|_| {
                assert!(!has_ended.get());
                Poll::<()>::Pending
            })
            .await;
        };
        let work_deadline = work_deadline();
        let mut running = pin!(work_in_lease(hold.clone(), &work_deadline, |lease| never_fails(&mut work, lease)));

        while running.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending() {
            std::thread::sleep(remaining(&hold).unwrap_or_default());
            has_ended.set(remaining(&hold).is_none());
        }
    }

    #[tokio::test]
    async fn work_does_not_begin_in_a_lease_that_has_ended() {
        let holders = holders(Duration::ZERO);
        let mut has_begun = false;
        let mut work = async |_| has_begun = true;
        let Ok(()) =
            work_in_lease(holders.add().unwrap(), &work_deadline(), |lease| never_fails(&mut work, lease)).await;
        assert!(!has_begun);
    }

    #[tokio::test]
    async fn cancelled_work_is_dropped_while_the_lease_is_held() {
        struct Guard<'a>(Leadership, &'a Cell<bool>);
        impl Drop for Guard<'_> {
            fn drop(&mut self) {
                self.1.set(self.0.remaining().is_some());
            }
        }

        let holders = holders(Duration::from_secs(3600));
        let was_held = Cell::new(false);
        let mut work = async |lease| {
            let _guard = Guard(lease, &was_held);
            std::future::pending::<()>().await;
        };
        let work_deadline = work_deadline();
        let running = work_in_lease(holders.add().unwrap(), &work_deadline, |lease| never_fails(&mut work, lease));
        timeout(Duration::ZERO, running).await.unwrap_err();
        assert!(was_held.get());
    }
}
