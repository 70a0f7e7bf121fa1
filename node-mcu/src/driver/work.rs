//! Runs work that can fail.

use core::{convert::Infallible, fmt};

use embassy_futures::select::{Either, select};
use embassy_time::Timer;
use symphony_raft::{Retirement, WorkFailure, supervisor::RETIREMENT_ADVICE};

use super::{Handle, Lease, shared::Shared};
use crate::{board::now, log};

/// The node has retired, for example after a chip erase, and will never lead again. Its text says what to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retired {
    /// Why it has retired.
    pub reason: Retirement,
}

impl<'d> Handle<'d> {
    /// Runs `work` in every lease of this node, and moves it to another member if it fails.
    ///
    /// | if | then |
    /// |---|---|
    /// | the work returns an error | the node hands over, and tries again only after a backoff |
    /// | this call is dropped | the same; while no call is left, the node leads only if no other can |
    /// | the work returns `Ok` | it is done for this lease, and the node leads on |
    /// | the work panics | your panic handler stops the board, and the others elect a successor |
    ///
    /// An error or a dropped call raises [`symphony_raft::Alarm::WorkFailed`], and the log has the error. The backoff
    /// doubles from 1 to 64 of the longest election timeouts. The successor waits until the time that
    /// [`Lease::remaining`] has returned is over. A leader that hears no successor steps down, so that others can elect
    /// one.
    ///
    /// Leases and hand-overs are as with [`Self::while_leading`]. In particular, the work must watch
    /// [`Lease::handover_wanted`].
    pub async fn try_while_leading<E: fmt::Debug>(
        &self,
        mut work: impl AsyncFnMut(Lease<'d>) -> Result<(), E>,
    ) -> Result<Infallible, Retired> {
        let _call = Call::begin(self.shared);
        let mut finished = None;
        loop {
            let lease = self.unless_retired(Lease::next(self.shared, finished)).await?;
            let Some(Err(error)) = lease.run(&mut work).await else {
                finished = Some(lease);
                continue;
            };

            log::error!("the leader's work has failed: {}", log::Debug2Format(&error));
            let backoff = self.shared.change(|node| node.supervisor_mut().work_failed(now(), WorkFailure::Error));
            self.unless_retired(Timer::after_micros(backoff.as_micros())).await?;
        }
    }

    async fn unless_retired<T>(&self, future: impl Future<Output = T>) -> Result<T, Retired> {
        match select(self.shared.retired(), future).await {
            Either::First(reason) => Err(Retired { reason }),
            Either::Second(output) => Ok(output),
        }
    }
}

impl fmt::Display for Retired {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this node has retired: {}; {RETIREMENT_ADVICE}", self.reason)
    }
}

#[cfg(not(symphony_log))]
impl defmt::Format for Retired {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "this node has retired: {}; {=str}", self.reason, RETIREMENT_ADVICE);
    }
}

impl core::error::Error for Retired {}

/// A running call of [`Handle::try_while_leading`].
struct Call<'d>(&'d Shared);

impl<'d> Call<'d> {
    fn begin(shared: &'d Shared) -> Self {
        shared.change(|node| node.supervisor_mut().call_began());
        Self(shared)
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        self.0.change(|node| node.supervisor_mut().call_dropped(now()));
    }
}
