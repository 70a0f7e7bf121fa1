//! A claim on the exclusive lease, for the program and the hook.

use std::{sync::Weak, time::Duration};

use symphony_adapters::{
    driver::{Commander, Holders, LeaseHold, Status},
    lease::BootTime,
};
use tokio::sync::watch;

/// Time between two renewals of the floating addresses, for each second of their lifetime. Addresses that live for 3 s
/// are renewed every 300 ms.
pub(crate) const RENEW_EVERY: Duration = Duration::from_millis(100);

/// Where claims come from.
#[derive(Clone)]
pub(crate) enum Leases {
    /// The election, with its heartbeat.
    Election(watch::Receiver<Status>, Commander, Duration),
    /// The lifetime of the floating addresses, which lies within the election's lease.
    Addresses(watch::Receiver<Weak<Holders>>),
}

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
    leases: Leases,
    /// A shorter lease could run out before the next renewal.
    length_min: Duration,
    /// The end of the last claim's lease. The next claim needs a renewal, or it would use a lease that is running out.
    used_until: Duration,
    /// The latest term in which the log has said that the lease is too short.
    warned_term: Option<u64>,
}

impl Leases {
    /// Returns the usual time between two renewals of a short lease.
    pub(crate) fn renewal(&self) -> Duration {
        match self {
            Self::Election(.., heartbeat) => *heartbeat,
            Self::Addresses(_) => RENEW_EVERY,
        }
    }

    async fn hold(&mut self) -> Option<LeaseHold> {
        match self {
            Self::Election(status, commander, _) => {
                status.borrow_and_update().lease?;
                commander.hold_lease().await.ok()?
            }
            Self::Addresses(holders) => holders.borrow_and_update().upgrade()?.add(),
        }
    }

    /// Waits until there may be a new lease. Returns none if the election has ended.
    async fn changed(&mut self) -> Option<()> {
        match self {
            Self::Election(status, ..) => status.changed().await.ok(),
            Self::Addresses(holders) => holders.changed().await.ok(),
        }
    }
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
    pub(crate) fn new(leases: Leases, length_min: Duration) -> Self {
        Self { leases, length_min, used_until: Duration::ZERO, warned_term: None }
    }

    /// Waits for a lease in another term than `except`; none if the election has ended. Cancel safe.
    pub(crate) async fn claim(&mut self, except: Option<u64>) -> Option<Claim> {
        loop {
            if let Some(hold) = self.leases.hold().await.filter(|hold| Some(hold.term()) != except)
                && let Some(claim) = self.when_long_enough(hold).await
            {
                return Some(claim);
            }
            self.leases.changed().await?;
        }
    }

    pub(crate) fn release(&mut self, mut claim: Claim) {
        self.used_until = claim.lease().end;
    }

    /// Waits until the lease has been renewed since the last claim, and has at least `length_min` left. Returns none if
    /// the hold is to be released first.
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
