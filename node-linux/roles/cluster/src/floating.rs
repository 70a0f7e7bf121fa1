//! `node.floating`: keeps addresses on the leader, and never on two nodes at once.
//!
//! 1. An address gets a lifetime that ends within the lease, and is renewed. So the kernel removes it in time, even if
//!    this process is frozen or killed.
//! 2. The node keeps a claim on its exclusive lease until the addresses are gone. So a successor can add them at once.
//! 3. Program and hook get the lifetime as their lease. So they start after the addresses, and end before them.
//!
//! - `place`, `slot`, `addresses`, `renewal`: where an address belongs, and how it gets and stays there.
//! - `peers`, `prober`, `alarms`: what the other members and the network say, and what follows from it.
//!
//! The terms of these modules:
//!
//! - The *place* of an address is its interface, and the prefix that it has there.
//! - A *stray* is a floating address that another tool has put on a member. The leader *withholds* such an address: it does
//!   not add it.
//! - A *rival* is another machine that answers on the network for an address that this node has.
//! - A *neighbour* is a machine in `node.floating_neighbours`, such as the gateway.
//! - A *bystander* is a member that never leads, such as a witness. It only reports its strays.
//!
//! A node hands over if it cannot set one, or if its link is down. The host keeps its own source addresses and routes,
//! so `ip address` may show another prefix than the configured one, and a copy on `lo`.

mod addresses;
mod alarms;
mod error;
mod peers;
mod place;
mod prober;
mod renewal;
mod slot;

use std::{
    io,
    net::IpAddr,
    sync::{Arc, Weak},
    thread,
    time::Duration,
};

use symphony_adapters::{
    driver::{Commander, Driver, Holders, Lease, LeaseHold, Status},
    http::Health,
    interface::{Address, Removals},
    lease::BootTime,
};
use symphony_client::WebClient;
use symphony_raft::MemberKind;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use self::{
    addresses::Addresses,
    alarms::{Alarms, reached_only_by_others},
    peers::Peers,
    prober::{Findings, Prober, Targets},
    renewal::RenewalSchedule,
};
pub use self::{
    addresses::{check, find_strays},
    error::AddressError,
};
use crate::{
    claim::Leases,
    election::directory::AddressBook,
    job::{FloatingReport, JobMonitor},
};

/// Time between two polls of the interfaces, while this node lacks the addresses. A failed leader retries as often.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a node that has failed stays reluctant. A poll does not show whether it would fail again.
const FAILURE_COUNTS_FOR: Duration = Duration::from_secs(60);

/// Starts to keep the addresses, until the election ends. Returns the leases for program and hook.
///
/// It has a thread of its own, because calls to the kernel block, and nothing must delay a renewal.
pub(crate) fn start(
    driver: &Driver,
    monitor: JobMonitor,
    health: &Health,
    book: &AddressBook,
    client: &WebClient,
) -> io::Result<(Leases, thread::JoinHandle<()>)> {
    let (offered, leases) = watch::channel(Weak::new());
    let keeper = Keeper {
        addresses: Addresses::new(monitor.settings()),
        status: driver.status(),
        commander: driver.commander(),
        peers: Peers::start(driver.commander(), book.clone(), client),
        prober: Prober::start(&monitor.settings().floating_neighbours)?,
        alarms: Alarms::new(health.clone()),
        cut_off_from: Vec::new(),
        failure: None,
        monitor,
        offered,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let thread = thread::Builder::new().name("floating".into()).spawn(move || runtime.block_on(keeper.run()))?;
    Ok((Leases::Addresses(leases), thread))
}

struct Keeper {
    addresses: Addresses,
    status: watch::Receiver<Status>,
    commander: Commander,
    monitor: JobMonitor,
    peers: Peers,
    prober: Prober,
    alarms: Alarms,
    /// The neighbours that are silent here, but not on another voter.
    cut_off_from: Vec<IpAddr>,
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
                let problem = self.addresses.poll().err();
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
                self.report_as_bystander();
            }
            if let Ok(Err(_)) = timeout(POLL_INTERVAL, self.status.changed()).await {
                return;
            }
        }
    }

    /// Keeps the addresses for the time of one claim, and drops it when they are gone.
    async fn keep(&mut self, mut hold: LeaseHold) {
        let mut schedule = RenewalSchedule::new(self.monitor.settings());
        // The claims of program and hook on the lifetime of the addresses. None until all addresses are there.
        let mut holders = None::<Arc<Holders>>;
        let mut is_ending = false;
        let mut had_rival = false;
        // If the subscription fails, a removed address is only noticed at the next renewal.
        let removals = Removals::subscribe().ok();
        while hold.lease().is_some() {
            is_ending |= hold.is_release_requested();
            if is_ending && holders.is_none() {
                break;
            }

            // When a rival has gone, clients may still send to its Ethernet address. So announce the addresses again.
            let has_rival = !self.prober.findings().rivals.is_empty();
            if std::mem::replace(&mut had_rival, has_rival) && !has_rival {
                schedule.announce_again();
            }

            let withheld = self.strays_of_peers();
            let result = schedule.renew(&mut self.addresses, &hold, &withheld);
            match (&holders, self.addresses.lease()) {
                (Some(holders), lease) => holders.renew(lease.unwrap_or(Lease::new(BootTime::now(), Duration::ZERO))),
                (None, Some(lease)) if result.is_ok() && self.addresses.has_all() => {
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
                () = sleep(schedule.interval()) => {}
                Some(()) = self.loss_of_own_address(removals.as_ref()) => self.addresses.vacate(),
            }
        }
        drop(holders);
        self.prober.set_targets(Targets { places: self.addresses.places(), ..Targets::default() });
        if let Err(error) = self.addresses.remove() {
            tracing::warn!(%error, "waiting until the kernel has removed the floating addresses");
            sleep(self.addresses.expiry_in()).await;
        }
    }

    /// Waits until the machine loses its own address beside a floating one. Returns none if that cannot be heard.
    async fn loss_of_own_address(&self, removals: Option<&Removals>) -> Option<()> {
        let places = self.addresses.places();
        let is_own =
            |Address { link, net }| places.iter().any(|place| place.link.index == link && place.own == Some(net));
        removals?.next(is_own).await.ok()
    }

    /// Returns the addresses that another member has from another tool.
    fn strays_of_peers(&self) -> Vec<IpAddr> {
        let peers = self.peers.latest();
        let wanted = self.monitor.settings().floating.iter().map(|it| it.net.addr());
        wanted.filter(|ip| peers.iter().any(|peer| peer.report.has_stray(*ip))).collect()
    }

    fn report(&mut self, problem: Option<&AddressError>) {
        self.failure.take_if(|failure| failure.at.elapsed() > FAILURE_COUNTS_FOR);
        let problem = problem.map(ToString::to_string).or_else(|| Some(self.failure.as_ref()?.error.clone()));
        let term = self.status.borrow().term;
        let addresses = &self.addresses;
        self.prober.set_targets(Targets {
            places: addresses.places(),
            held: addresses.held(),
            term,
            lease: addresses.lease(),
        });

        let Findings { reached, silent, rivals } = self.prober.findings();
        let mut report = FloatingReport {
            addresses: self.monitor.settings().floating.iter().map(|it| it.net.to_string()).collect(),
            active: addresses.has_all(),
            problem,
            reached_neighbours: reached,
            silent_neighbours: silent,
            cut_off: false,
        };
        let peers = self.peers.latest();
        self.cut_off_from = reached_only_by_others(&report, &peers, &self.cut_off_from);
        report.cut_off = !self.cut_off_from.is_empty();

        self.alarms.update(&report, &peers, &rivals);
        metrics::gauge!("symphony_floating_active").set(u8::from(report.active));
        self.monitor.set_stray_addresses(addresses.strays());
        self.monitor.set_floating(Some(report));
    }

    /// Reports on a member that never leads.
    fn report_as_bystander(&mut self) {
        // A witness need not be allowed to open a netlink socket.
        let strays = self.addresses.read().map(|()| self.addresses.strays()).unwrap_or_default();
        self.prober.set_targets(Targets::default());
        self.alarms.update_as_bystander(&strays);
        self.monitor.set_stray_addresses(strays);
        self.monitor.set_floating(None);
    }
}
