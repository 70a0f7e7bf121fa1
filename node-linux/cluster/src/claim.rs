//! A claim on the exclusive lease, for the program and the hook.

use std::time::Duration;

use symphony_protocols::{
    driver::{Commander, LeaseHold, Status},
    lease::BootTime,
};
use tokio::sync::watch;

/// Keeps other nodes from getting a lease until it is dropped, or until the lease runs out.
pub(crate) struct Claim {
    pub(crate) hold: LeaseHold,
    /// See [`LeaseTimes::length`].
    length: Duration,
}

/// The lease, as it is now.
#[derive(Clone, Copy)]
pub(crate) struct LeaseTimes {
    /// When it ends, since boot; zero if it has ended.
    pub(crate) end: Duration,
    /// The longest remaining time that was seen. It is below this node's election timeout if a majority has a shorter
    /// one.
    pub(crate) length: Duration,
}

/// Takes one claim after the other.
pub(crate) struct Claimant {
    status: watch::Receiver<Status>,
    commander: Commander,
    /// A shorter lease could run out before the next renewal.
    length_min: Duration,
    /// The end of the last claim's lease. The next claim needs a renewal, or it would use a lease that is running out.
    used_until: Duration,
    /// The latest term in which the log has said that the lease is too short.
    warned_term: Option<u64>,
}

impl Claim {
    pub(crate) fn lease(&mut self) -> LeaseTimes {
        let now = BootTime::now();
        let left = self.hold.lease().and_then(|lease| lease.remaining_at(now));
        self.length = self.length.max(left.unwrap_or_default());
        LeaseTimes { end: left.map_or(Duration::ZERO, |left| now.since_boot() + left), length: self.length }
    }
}

impl Claimant {
    pub(crate) fn new(status: watch::Receiver<Status>, commander: Commander, length_min: Duration) -> Self {
        Self { status, commander, length_min, used_until: Duration::ZERO, warned_term: None }
    }

    /// Waits for a lease in another term than `except`; none if the election has ended. Cancel safe.
    pub(crate) async fn claim(&mut self, except: Option<u64>) -> Option<Claim> {
        loop {
            let has_lease = self.status.borrow_and_update().lease.is_some();
            if has_lease
                && let Some(hold) = self.commander.hold_lease().await.ok()?.filter(|hold| Some(hold.term()) != except)
                && let Some(claim) = self.when_long_enough(hold).await
            {
                return Some(claim);
            }
            self.status.changed().await.ok()?;
        }
    }

    pub(crate) fn release(&mut self, mut claim: Claim) {
        self.used_until = claim.lease().end;
    }

    async fn when_long_enough(&mut self, hold: LeaseHold) -> Option<Claim> {
        /// Renewals after which a short lease is no accident.
        const RENEWALS_MAX: u32 = 10;
        let mut renewals = 0_u32;
        let mut claim = Claim { hold, length: Duration::ZERO };
        while !claim.hold.is_release_requested() {
            claim.length = Duration::ZERO;
            let lease = claim.lease();
            if lease.end > self.used_until && lease.length >= self.length_min {
                return Some(claim);
            }
            let term = claim.hold.term();
            renewals = renewals.saturating_add(1);
            if renewals > RENEWALS_MAX && self.warned_term.replace(term) != Some(term) {
                tracing::warn!(
                    "a lease of {:?} is too short to be used; check the network, and that all members have the same \
                     node.election_timeout_min",
                    lease.length
                );
            }
            claim.hold.changed().await;
        }
        None
    }
}
