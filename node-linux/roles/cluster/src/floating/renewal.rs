//! When a holder renews its addresses, and when it announces them.
//!
//! A *holder* is the node that has the addresses. Their lifetime is a whole number of seconds, after which the kernel may
//! need another 1.25 s to remove them. Both must fit into the lease, even after two more heartbeats. So with 3.5 s of lease
//! left and a heartbeat of 100 ms, the lifetime is 2 s, and the addresses are renewed at least every 200 ms.

use std::{net::IpAddr, time::Duration};

use symphony_adapters::{
    address_lifetime::{REMOVAL_LEAD_MAX, lifetime_within},
    backoff::Backoff,
    driver::{Lease, LeaseHold},
};
use symphony_config as config;
use tokio::time::Instant;

use super::{AddressError, addresses::Addresses, place::Place};
use crate::claim::RENEW_EVERY;

/// Time for which renewals of the lease may all be too short, before that is a failure.
const SHORT_LEASE_MAX: Duration = Duration::from_secs(2);
/// Backoff between announcements.
const ANNOUNCE_INTERVAL_MIN: Duration = Duration::from_millis(100);
const ANNOUNCE_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// The timing of renewals and announcements during one claim.
pub(super) struct RenewalSchedule {
    /// The usual lifetime. It fits into the lease even if a heartbeat is lost, so that it does not vary.
    seconds: u32,
    heartbeat: Duration,
    /// The latest lease that was too short for any lifetime, and since when every lease has been too short.
    short: Option<(Lease, Instant)>,
    announcements: Announcements,
    /// The places that the announcements are for.
    announced: Vec<Place>,
}

impl RenewalSchedule {
    pub(super) fn new(settings: &config::Node) -> Self {
        Self {
            seconds: 1,
            heartbeat: settings.heartbeat,
            short: None,
            announcements: Announcements::start(),
            announced: Vec::new(),
        }
    }

    /// Returns the longest time until the next call of [`Self::renew`].
    pub(super) fn interval(&self) -> Duration {
        RENEW_EVERY * self.seconds
    }

    pub(super) fn announce_again(&mut self) {
        self.announcements = Announcements::start();
    }

    /// Renews and announces the addresses, except those in `withheld`, if that is due.
    pub(super) fn renew(
        &mut self,
        addresses: &mut Addresses,
        hold: &LeaseHold,
        withheld: &[IpAddr],
    ) -> Result<(), AddressError> {
        let left = || hold.lease().and_then(Lease::remaining).unwrap_or_default();
        self.seconds = self.seconds.max(lifetime_within(left().saturating_sub(2 * self.heartbeat)));
        let seconds = self.seconds.min(lifetime_within(left()));
        // The addresses are still there for this long.
        let lasts = addresses.lease().and_then(Lease::remaining).unwrap_or_default();
        // A renewal is due if it would extend the lifetime by more than half of the time between two renewals.
        let is_due = Duration::from_secs(seconds.into()) > lasts + REMOVAL_LEAD_MAX + RENEW_EVERY * seconds / 2;
        if is_due || !addresses.has_all() {
            addresses.read()?;
        }
        let obstacles = addresses.locate()?;

        if is_due {
            self.short = None;
            if addresses.set(seconds, left, withheld)? {
                self.announce_again();
            }
        } else if lasts.is_zero() {
            addresses.remove()?;
            self.check_length(hold)?;
        }

        // A place changes with its Ethernet address, its carrier and its router flag too.
        if std::mem::replace(&mut self.announced, addresses.held()) != self.announced {
            self.announce_again();
        }
        let Announcements { next_at, backoff } = &mut self.announcements;
        if addresses.lease().is_some() && *next_at <= Instant::now() {
            addresses.announce();
            *next_at = Instant::now() + backoff.next_wait_without_jitter();
        }
        obstacles.into_iter().find(|obstacle| obstacle.is_lasting).map_or(Ok(()), |obstacle| Err(obstacle.error))
    }

    /// Fails if the lease keeps being renewed, but never for long enough. One that only runs out is no failure.
    fn check_length(&mut self, hold: &LeaseHold) -> Result<(), AddressError> {
        let Some(lease) = hold.lease() else { return Ok(()) };
        let (latest, since) = self.short.get_or_insert((lease, Instant::now()));
        if std::mem::replace(latest, lease) != lease && since.elapsed() > SHORT_LEASE_MAX {
            return Err(AddressError::ShortLease(lease.remaining().unwrap_or_default()));
        }
        Ok(())
    }
}

/// When the addresses are announced to the network: at once, and then ever more rarely.
struct Announcements {
    next_at: Instant,
    backoff: Backoff,
}

impl Announcements {
    fn start() -> Self {
        Self { next_at: Instant::now(), backoff: Backoff::new(ANNOUNCE_INTERVAL_MIN, ANNOUNCE_INTERVAL_MAX) }
    }
}
