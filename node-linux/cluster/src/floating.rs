//! `node.floating`: keeps addresses on the leader, and never on two nodes at once.
//!
//! 1. An address gets a lifetime that ends within the lease, and is renewed. So the kernel removes it in time, even if
//!    this process is frozen or killed.
//! 2. The node keeps a claim on its exclusive lease until the addresses are gone. So a successor can add them at once.
//! 3. Program and hook get the lifetime as their lease. So they start after the addresses, and end before them.

mod addresses;

use std::{
    io,
    sync::{Arc, Weak},
    thread,
    time::Duration,
};

use symphony_config as config;
use symphony_protocols::{
    backoff::Backoff,
    driver::{Commander, Driver, Holders, Lease, LeaseHold, Status},
    http::{Dependency, Health},
    interface::{REMOVAL_LEAD_MAX, lifetime_within},
    lease::BootTime,
};
use symphony_raft::MemberKind;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use self::addresses::Addresses;
pub use self::addresses::{AddressError, check};
use crate::{
    claim::{Leases, RENEW_EVERY},
    job::{FloatingReport, JobMonitor},
};

/// Time between two polls of the interfaces, while this node lacks the addresses. A failed leader retries as often.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a node that has failed stays reluctant. A poll does not show whether it would fail again.
const FAILURE_COUNTS_FOR: Duration = Duration::from_secs(60);
/// Time for which renewals of the lease may all be too short, before that is a failure.
const SHORT_LEASE_MAX: Duration = Duration::from_secs(2);
/// Backoff between announcements.
const ANNOUNCE_INTERVAL_MIN: Duration = Duration::from_millis(100);
const ANNOUNCE_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// Starts to keep the addresses, until the election ends. Returns the leases for program and hook.
///
/// It has a thread of its own, because calls to the kernel block, and nothing must delay a renewal.
pub(crate) fn start(
    driver: &Driver,
    monitor: JobMonitor,
    health: &Health,
) -> io::Result<(Leases, thread::JoinHandle<()>)> {
    let (offered, leases) = watch::channel(Weak::new());
    let keeper = Keeper {
        addresses: Addresses::new(&monitor.settings().floating),
        status: driver.status(),
        commander: driver.commander(),
        dependency: health.side_task("floating"),
        failure: None,
        monitor,
        offered,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    let thread = thread::Builder::new().name("floating".into()).spawn(move || runtime.block_on(keeper.run()))?;
    Ok((Leases::Addresses(leases), thread))
}

struct Keeper {
    addresses: Addresses,
    status: watch::Receiver<Status>,
    commander: Commander,
    monitor: JobMonitor,
    dependency: Dependency,
    /// The lifetime of the addresses, while this node has them.
    offered: watch::Sender<Weak<Holders>>,
    /// The latest failure as a leader, unless an attempt has succeeded since.
    failure: Option<FailedAttempt>,
}

struct FailedAttempt {
    at: Instant,
    error: String,
}

impl Keeper {
    async fn run(mut self) {
        loop {
            let (has_lease, is_voter) = {
                let status = self.status.borrow_and_update();
                let own = status.members.iter().find(|member| member.id == status.id);
                (status.lease.is_some(), own.is_some_and(|own| own.kind == MemberKind::Voter))
            };
            // A witness may share the settings, and lack the rights.
            if is_voter || has_lease {
                let problem = self.addresses.place().err();
                self.report(problem.as_ref());
                let may_try = problem.is_none()
                    && self.failure.as_ref().is_none_or(|failure| failure.at.elapsed() > POLL_INTERVAL);
                if has_lease
                    && may_try
                    && let Ok(Some(hold)) = self.commander.hold_lease().await
                {
                    self.keep(hold).await;
                    continue;
                }
            } else {
                self.dependency.up();
                self.monitor.set_floating(None);
            }
            if let Ok(Err(_)) = timeout(POLL_INTERVAL, self.status.changed()).await {
                return;
            }
        }
    }

    /// Keeps the addresses for the time of one claim, and drops it when they are gone.
    async fn keep(&mut self, mut hold: LeaseHold) {
        let mut schedule = RenewalSchedule::new(self.monitor.settings());
        let mut holders = None::<Arc<Holders>>;
        let mut is_ending = false;
        while hold.lease().is_some() {
            is_ending |= hold.is_release_requested();
            if is_ending && holders.is_none() {
                break;
            }

            let result = schedule.renew(&mut self.addresses, &hold);
            match (&holders, self.addresses.lease()) {
                (Some(holders), lease) => holders.renew(lease.unwrap_or(Lease::new(BootTime::now(), Duration::ZERO))),
                (None, Some(lease)) if result.is_ok() => {
                    self.failure = None;
                    self.offered
                        .send_replace(Arc::downgrade(holders.insert(Arc::new(Holders::new(hold.term(), lease)))));
                }
                (None, _) => {}
            }

            if let Err(error) = &result {
                self.failure = (!error.is_found_by_polling())
                    .then(|| FailedAttempt { at: Instant::now(), error: error.to_string() });
                is_ending = true;
            }
            self.report(result.as_ref().err());
            holders.iter().filter(|_| is_ending).for_each(|holders| holders.request_release());
            tokio::select! {
                biased;
                () = Holders::released(holders.as_deref()) => break,
                () = hold.changed() => {}
                () = sleep(RENEW_EVERY * schedule.seconds) => {}
            }
        }
        drop(holders);
        if let Err(error) = self.addresses.remove() {
            tracing::warn!(%error, "waiting until the kernel has removed the floating addresses");
            sleep(self.addresses.expiry_in()).await;
        }
    }

    fn report(&mut self, problem: Option<&AddressError>) {
        self.failure.take_if(|failure| failure.at.elapsed() > FAILURE_COUNTS_FOR);
        let problem = problem.map(ToString::to_string).or_else(|| Some(self.failure.as_ref()?.error.clone()));
        match &problem {
            Some(problem) => self.dependency.down(problem),
            None => self.dependency.up(),
        }
        let addresses = self.monitor.settings().floating.iter().map(|it| it.net.to_string()).collect();
        let active = self.addresses.lease().is_some();
        metrics::gauge!("symphony_floating_active").set(u8::from(active));
        self.monitor.set_floating(Some(FloatingReport { addresses, active, problem }));
    }
}

/// The timing of renewals and announcements during one claim.
struct RenewalSchedule {
    /// The usual lifetime. It fits into the lease even if a heartbeat is lost, so that it does not vary.
    seconds: u32,
    heartbeat: Duration,
    /// The latest lease, and since when all were too short.
    short: Option<(Lease, Instant)>,
    announcements: Announcements,
}

impl RenewalSchedule {
    fn new(settings: &config::Node) -> Self {
        Self { seconds: 1, heartbeat: settings.heartbeat, short: None, announcements: Announcements::start() }
    }

    fn renew(&mut self, addresses: &mut Addresses, hold: &LeaseHold) -> Result<(), AddressError> {
        let left = || hold.lease().and_then(Lease::remaining).unwrap_or_default();
        self.seconds = self.seconds.max(lifetime_within(left().saturating_sub(2 * self.heartbeat)));
        let seconds = self.seconds.min(lifetime_within(left()));
        // The addresses are still there for this long.
        let lasts = addresses.lease().and_then(Lease::remaining).unwrap_or_default();
        if Duration::from_secs(seconds.into()) > lasts + REMOVAL_LEAD_MAX + RENEW_EVERY * seconds / 2 {
            self.short = None;
            if addresses.set(seconds, left)? {
                self.announcements = Announcements::start();
            }
        } else if lasts.is_zero() {
            addresses.remove()?;
            self.check_length(hold)?;
        }

        let Announcements { next_at, backoff } = &mut self.announcements;
        if addresses.lease().is_some() && *next_at <= Instant::now() {
            addresses.announce();
            *next_at = Instant::now() + backoff.next_wait_without_jitter();
        }
        addresses.check_links()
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
