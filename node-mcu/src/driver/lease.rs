//! A lease, as the leader's work sees it.

use embassy_futures::select::{Either, select};
use embassy_time::{Duration, Timer};
use symphony_raft::{Term, supervisor::ConfirmTask};

use super::shared::Shared;
use crate::{board::now, log};

/// The time in which no other node leads. Heartbeats renew it.
#[derive(Clone, Copy)]
pub struct Lease<'d> {
    shared: &'d Shared,
    number: u64,
    term: Term,
    /// [`Shared::failed_runs`] when the work began.
    failed_runs: u32,
}

impl<'d> Lease<'d> {
    /// Returns the fencing token. Send it with every command to a device, and let the device refuse lower ones.
    #[must_use]
    pub const fn token(&self) -> Term {
        self.term
    }

    /// Returns how much longer the lease lasts without a renewal; none if it has ended. Load a hardware timer with it.
    ///
    /// This time holds even if the work fails or is dropped: no other node works before it is over. Only work that
    /// returns without an error gives it up, and must switch its outputs off before.
    ///
    /// Work that keeps asking only after that time raises [`symphony_raft::Alarm::WorkInterrupted`], because its timer
    /// has run out. To look at the lease without a timer, use [`crate::Status::lease`].
    #[must_use]
    pub fn remaining(&self) -> Option<Duration> {
        let remaining = self.time_left()?;
        self.shared.tell(remaining.into(), self.failed_runs);
        Some(remaining)
    }

    /// Waits until the node wants to hand over, or no longer leads. Finish the work then, and return.
    ///
    /// The hand-over waits for that. A node that is cut off loses its lease without this warning.
    pub async fn handover_wanted(&self) {
        self.shared.wait_for(|latest| latest.is_ending || latest.number != self.number).await;
    }

    /// Waits for a lease under which work may start, other than `previous`, and until the shared value is committed.
    pub(super) async fn next(shared: &'d Shared, previous: Option<Self>) -> Self {
        let previous = previous.map(|lease| lease.number);
        loop {
            let latest = shared.wait_for(|latest| !latest.is_ending && Some(latest.number) != previous).await;

            let mut task = ConfirmTask::default();
            if shared.finish(|node| task.step(node.node_mut(), now())).await.is_err() {
                log::warn!("the work starts with a value that no majority has confirmed");
            }

            // The lease may have ended during the confirmation.
            if shared.lease() == latest {
                return Self {
                    shared,
                    number: latest.number,
                    term: latest.term,
                    failed_runs: shared.failed_runs.get(),
                };
            }
        }
    }

    /// Holds the lease while `work` runs. Returns its result; none if the lease has ended before.
    pub(super) async fn run<E>(self, work: &mut impl AsyncFnMut(Self) -> Result<(), E>) -> Option<Result<(), E>> {
        let mut hold = self.shared.hold();
        // `select` polls in this order. The block also puts the call of `work` behind the first check.
        let Either::Second(result) = select(self.ended(), async { work(self).await }).await else { return None };
        hold.has_ended_in_order = result.is_ok();
        Some(result)
    }

    /// Waits until the lease has ended. It reads the clock at every poll, so it does not depend on the runner.
    async fn ended(&self) {
        while let Some(left) = self.time_left() {
            select(self.shared.wait_for(|_| self.time_left().is_none()), Timer::after(left)).await;
        }
    }

    /// Returns the rest of the lease, without a promise to the work.
    fn time_left(&self) -> Option<Duration> {
        let left = self.shared.held_lease()?;
        (self.shared.lease().number == self.number).then(|| Duration::from_micros_floor(left.as_micros()))
    }
}
