//! Lets parts of the program keep an exclusive lease while they stop: see
//! [`symphony_raft::Config::with_exclusive_leases`].

use tokio::sync::watch;

use super::{Commander, DriverError, Request};
use crate::lease::Lease;

/// A claim on this node's exclusive lease. The node hands over only when all claims are dropped.
///
/// A claim cannot prolong a lease that no quorum renews, or in which the watchdog has expired. So the holder must stop
/// before [`Self::lease`] ends.
#[derive(Clone, Debug)]
pub struct LeaseHold {
    term: u64,
    state: watch::Receiver<HoldState>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct HoldState {
    /// None when the lease has ended.
    lease: Option<Lease>,
    is_release_requested: bool,
}

impl LeaseHold {
    /// Returns the term in which the lease began: its fencing token.
    #[must_use]
    pub const fn term(&self) -> u64 {
        self.term
    }

    /// Returns the time in which no other node can have a lease; none once the node knows that it is over. Heartbeats
    /// extend it, also after a request for release.
    #[must_use]
    pub fn lease(&self) -> Option<Lease> {
        self.state.borrow().lease
    }

    /// Returns whether the holder must stop, because the node wants to hand over or no longer leads.
    #[must_use]
    pub fn is_release_requested(&self) -> bool {
        self.state.borrow().is_release_requested
    }

    /// Waits until the holder must stop. Renewals wake it too, but do not end the wait.
    pub async fn release_requested(&mut self) {
        // An error means that the lease or the driver has ended.
        let _ = self.state.wait_for(|state| state.is_release_requested).await;
    }

    /// Waits for a renewal, a request for release, or the end of the lease. After that end it waits for ever.
    pub async fn changed(&mut self) {
        if self.state.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Commander {
    /// Returns a claim on the exclusive lease; none if this node has no such lease, or has asked for its release.
    /// [`super::Status::lease`] tells when to try again.
    pub async fn hold_lease(&self) -> Result<Option<LeaseHold>, DriverError> {
        self.ask(|answer| Request::Hold { answer }).await
    }
}

/// The granting side of the claims on one lease. The lease ends when this is dropped.
#[derive(Debug)]
pub struct Holders {
    term: u64,
    state: watch::Sender<HoldState>,
}

impl Holders {
    /// Begins a lease without claims.
    #[must_use]
    pub fn new(term: u64, lease: Lease) -> Self {
        Self { term, state: watch::Sender::new(HoldState { lease: Some(lease), is_release_requested: false }) }
    }

    /// Returns a further claim, unless the release was requested.
    #[must_use]
    pub fn add(&self) -> Option<LeaseHold> {
        (!self.is_release_requested()).then(|| LeaseHold { term: self.term, state: self.state.subscribe() })
    }

    /// Replaces the end of the lease.
    pub fn renew(&self, lease: Lease) {
        self.state.send_if_modified(|state| state.lease.replace(lease) != Some(lease));
    }

    /// Asks the holders to stop.
    pub fn request_release(&self) {
        self.state.send_if_modified(|state| !std::mem::replace(&mut state.is_release_requested, true));
    }

    fn is_release_requested(&self) -> bool {
        self.state.borrow().is_release_requested
    }

    /// Waits until the release was requested and all claims are dropped.
    pub async fn released(holders: Option<&Self>) {
        match holders.filter(|holders| holders.is_release_requested()) {
            Some(holders) => holders.state.closed().await,
            None => std::future::pending().await,
        }
    }
}

impl Drop for Holders {
    fn drop(&mut self) {
        self.state.send_replace(HoldState { lease: None, is_release_requested: true });
    }
}
