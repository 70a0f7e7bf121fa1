//! A lease, as the leader's work sees it.

use embassy_futures::select::{Either, select};
use embassy_time::{Duration, Timer};
use symphony_raft::Term;

use super::shared::Shared;

/// The time in which no other node leads. Heartbeats renew it.
#[derive(Clone, Copy)]
pub struct Lease<'d> {
    shared: &'d Shared,
    number: u64,
    term: Term,
}

impl<'d> Lease<'d> {
    /// Returns the fencing token. Send it with every command to a device, and let the device refuse lower ones.
    #[must_use]
    pub const fn token(&self) -> Term {
        self.term
    }

    /// Returns how much longer the lease lasts without a renewal; none if it has ended. Load a hardware timer with it.
    #[must_use]
    pub fn remaining(&self) -> Option<Duration> {
        let remaining = self.shared.held_lease()?;
        (self.shared.lease().number == self.number).then(|| Duration::from_micros_floor(remaining.as_micros()))
    }

    /// Waits until the node wants to hand over, or no longer leads. Finish the work then, and return.
    ///
    /// The hand-over waits for that. A node that is cut off loses its lease without this warning.
    pub async fn handover_wanted(&self) {
        self.shared.wait_for(|latest| latest.is_ending || latest.number != self.number).await;
    }

    /// Waits for a lease under which work may start, other than `previous`.
    pub(super) async fn next(shared: &'d Shared, previous: Option<Self>) -> Self {
        let previous = previous.map(|lease| lease.number);
        let latest = shared.wait_for(|latest| !latest.is_ending && Some(latest.number) != previous).await;
        Self { shared, number: latest.number, term: latest.term }
    }

    /// Holds the lease while `work` runs. Returns its result; none if the lease has ended before.
    pub(super) async fn run<T>(self, work: &mut impl AsyncFnMut(Self) -> T) -> Option<T> {
        let _hold = self.shared.hold();
        // `select` polls in this order. The block also puts the call of `work` behind the first check.
        match select(self.ended(), async { work(self).await }).await {
            Either::First(()) => None,
            Either::Second(result) => Some(result),
        }
    }

    /// Waits until the lease has ended. It reads the clock at every poll, so it does not depend on the runner.
    async fn ended(&self) {
        while let Some(remaining) = self.remaining() {
            select(self.shared.wait_for(|_| self.remaining().is_none()), Timer::after(remaining)).await;
        }
    }
}
