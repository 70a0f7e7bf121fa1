//! The floating addresses on this machine: where they belong, and which of them this process has added.

use std::{io, net::IpAddr, time::Duration};

use symphony_config::FloatingAddress;
use symphony_protocols::{
    interface::{
        Address, Announcer, Grant, Interfaces, LIFETIME_MAX, Link, REMOVAL_DELAY_MAX, REMOVAL_LEAD_MAX, lifetime_within,
    },
    lease::{BootTime, Lease},
};
use thiserror::Error;

/// The part of [`REMOVAL_DELAY_MAX`] that is for the request to the kernel.
const REQUEST_TIME_MAX: Duration = Duration::from_millis(100);

/// Why a node cannot have the floating addresses.
#[derive(Debug, Error)]
pub enum AddressError {
    /// The process lacks rights.
    #[error(
        "this process lacks {0}; run it as root, or with CAP_NET_ADMIN, CAP_NET_RAW and sockets of the families \
         AF_NETLINK and AF_PACKET"
    )]
    Rights(&'static str),
    /// No interface is in the subnet.
    #[error("no interface is in the subnet of {0}; bring one up, or name one: \"{0} dev NAME\"")]
    NoSubnet(FloatingAddress),
    /// Several are.
    #[error("several interfaces are in the subnet of {0}; name one: \"{0} dev NAME\"")]
    Ambiguous(FloatingAddress),
    /// The named interface does not exist.
    #[error("there is no interface {0}; `ip link` lists them")]
    NoInterface(String),
    /// The interface is switched off, or has no carrier.
    #[error("the link {0} is down")]
    LinkDown(String),
    /// Somebody else has configured the address.
    #[error("{0} is on this machine already, and not from this node; remove it there, or choose another address")]
    Foreign(IpAddr),
    /// No lifetime fits into the lease.
    #[error(
        "a lease of {} ms is too short for an address; give all members, boards too, this node's \
         node.election_timeout_min, or raise it for a slow network", .0.as_millis()
    )]
    ShortLease(Duration),
    /// The kernel has refused an address.
    #[error("the kernel refuses {0}: {1}")]
    Refused(IpAddr, #[source] io::Error),
    /// Another request has failed.
    #[error("cannot ask the kernel for its interfaces: {0}")]
    System(#[from] io::Error),
}

impl AddressError {
    /// Returns whether a node notices this without an attempt to set the addresses.
    pub(super) fn is_found_by_polling(&self) -> bool {
        !matches!(self, Self::ShortLease(_) | Self::Refused(..) | Self::System(_))
    }
}

/// Checks the rights of this process, and that each address has an interface. Changes nothing.
pub fn check(wanted: &[FloatingAddress]) -> Result<(), AddressError> {
    let mut kernel = Kernel::open()?;
    let present = kernel.interfaces.addresses()?;
    wanted.iter().try_for_each(|wanted| kernel.link_of(wanted, &present).map(drop))
}

/// All addresses of the settings. They come and go together.
pub(super) struct Addresses {
    wanted: Vec<FloatingAddress>,
    kernel: Option<Kernel>,
    places: Vec<Place>,
    /// The addresses that this process has added.
    added: Vec<Address>,
    /// The time for which all are certainly there.
    lease: Option<Lease>,
    /// The time after which all are certainly gone.
    expiry: Option<Lease>,
}

struct Kernel {
    interfaces: Interfaces,
    announcer: Announcer,
}

/// Where an address belongs.
struct Place {
    address: Address,
    link: Link,
}

impl Addresses {
    pub(super) fn new(wanted: &[FloatingAddress]) -> Self {
        Self { wanted: wanted.to_vec(), kernel: None, places: Vec::new(), added: Vec::new(), lease: None, expiry: None }
    }

    /// Returns the time for which the addresses are certainly on this machine.
    pub(super) fn lease(&self) -> Option<Lease> {
        self.lease.filter(|lease| lease.remaining().is_some())
    }

    /// Returns the time after which the kernel has certainly removed them.
    pub(super) fn expiry_in(&self) -> Duration {
        self.expiry.and_then(Lease::remaining).unwrap_or_default()
    }

    /// Finds the interface of each address, and checks that this node could have it.
    pub(super) fn place(&mut self) -> Result<(), AddressError> {
        let kernel = Kernel::get_or_open(&mut self.kernel)?;
        let present = kernel.interfaces.addresses()?;
        self.places.clear();
        for wanted in &self.wanted {
            refuse_foreign(wanted.net.addr(), &present, &self.added)?;
            let link = kernel.link_of(wanted, &present)?;
            self.places.push(Place { address: Address { link: link.index, net: wanted.net }, link });
        }
        self.places.iter().try_for_each(|place| require_up(&place.link))
    }

    /// Checks that the links of the addresses are still up.
    pub(super) fn check_links(&mut self) -> Result<(), AddressError> {
        let kernel = Kernel::get_or_open(&mut self.kernel)?;
        for Place { link, .. } in &mut self.places {
            *link = kernel.interfaces.link(link.index)?;
            require_up(link)?;
        }
        Ok(())
    }

    /// Gives all addresses a lifetime of `seconds`, if the lease, of which `left` tells the rest, allows it. Returns
    /// whether one was not there.
    pub(super) fn set(&mut self, seconds: u32, left: impl Fn() -> Duration) -> Result<bool, AddressError> {
        let interfaces = &mut Kernel::get_or_open(&mut self.kernel)?.interfaces;
        let present = interfaces.addresses()?;
        let began = BootTime::now();
        let mut is_new = false;
        self.added.retain(|address| is_own(address, &present));
        let lifetime = Duration::from_secs(seconds.into());
        for &Place { address, .. } in &self.places {
            let ip = address.net.addr();
            let is_renewal = self.added.contains(&address);
            refuse_foreign(ip, &present, &self.added)?;
            let others =
                present.iter().map(|(it, _)| it).filter(|it| it.link == address.link && !self.added.contains(it));
            let subnets: Vec<_> = others.map(|other| other.net.trunc()).collect();
            if !is_renewal && ip.is_ipv4() && !subnets.contains(&address.net.trunc()) {
                interfaces.promote_secondaries(address.link).map_err(|error| AddressError::Refused(ip, error))?;
            }
            let has_route = !subnets.iter().any(|subnet| subnet.contains(&ip));
            // This process can be frozen at any moment, so it looks at the lease just before and after the request.
            if lifetime_within(left()) < seconds {
                return Ok(is_new);
            }

            let result = interfaces.set(address, Grant { seconds, is_renewal, has_route });
            result.map_err(|error| AddressError::Refused(ip, error))?;
            self.expiry = Some(Lease::new(BootTime::now(), lifetime + REMOVAL_DELAY_MAX));
            if !is_renewal {
                self.added.push(address);
                is_new = true;
                tracing::info!(address = %address.net, "the floating address is on this machine");
            }
            if lifetime_within(left() + REQUEST_TIME_MAX) < seconds {
                return self.remove().map(|()| false);
            }
        }
        self.lease = Some(Lease::new(began, lifetime.saturating_sub(REMOVAL_LEAD_MAX)));
        Ok(is_new)
    }

    /// Announces each address once.
    pub(super) fn announce(&self) {
        let Some(kernel) = &self.kernel else { return };
        for Place { address, link } in &self.places {
            if let Err(error) = kernel.announcer.announce(link, address.net.addr()) {
                tracing::warn!(address = %address.net, %error, "cannot announce the floating address");
            }
        }
    }

    /// Removes the addresses that this process has added.
    pub(super) fn remove(&mut self) -> Result<(), AddressError> {
        self.lease = None;
        let Some(Kernel { interfaces, .. }) = self.kernel.as_mut().filter(|_| !self.added.is_empty()) else {
            return Ok(());
        };
        let present = interfaces.addresses()?;
        while let Some(address) = self.added.last().copied() {
            if is_own(&address, &present) {
                interfaces.remove(address).map_err(|error| AddressError::Refused(address.net.addr(), error))?;
            }
            self.added.pop();
            tracing::info!(address = %address.net, "the floating address is given up");
        }
        Ok(())
    }
}

impl Kernel {
    fn open() -> Result<Self, AddressError> {
        let mut interfaces = Interfaces::open().map_err(|_| AddressError::Rights("a netlink socket"))?;
        match (interfaces.may_change(), Announcer::open()) {
            (true, Ok(announcer)) => Ok(Self { interfaces, announcer }),
            (false, Ok(_)) => Err(AddressError::Rights("CAP_NET_ADMIN")),
            (true, Err(_)) => Err(AddressError::Rights("CAP_NET_RAW")),
            (false, Err(_)) => Err(AddressError::Rights("CAP_NET_ADMIN and CAP_NET_RAW")),
        }
    }

    fn get_or_open(slot: &mut Option<Self>) -> Result<&mut Self, AddressError> {
        let kernel = slot.take().map_or_else(Self::open, Ok)?;
        Ok(slot.insert(kernel))
    }

    /// Returns the named interface, or else the one with the smallest subnet around the address.
    fn link_of(&mut self, wanted: &FloatingAddress, present: &[(Address, u32)]) -> Result<Link, AddressError> {
        if let Some(name) = &wanted.interface {
            return self.interfaces.link_named(name).map_err(|error| match error.raw_os_error() {
                Some(libc::ENODEV) => AddressError::NoInterface(name.clone()),
                _ => error.into(),
            });
        }
        let ip = wanted.net.addr();
        let around = present.iter().map(|(it, _)| it).filter(|it| it.net.contains(&ip) && it.net.addr() != ip);
        let best = around.clone().max_by_key(|it| it.net.prefix_len());
        let best = best.ok_or_else(|| AddressError::NoSubnet(wanted.clone()))?;
        if around.clone().any(|it| it.net.prefix_len() == best.net.prefix_len() && it.link != best.link) {
            return Err(AddressError::Ambiguous(wanted.clone()));
        }
        Ok(self.interfaces.link(best.link)?)
    }
}

/// Returns whether an address that this process has added is there, and nobody has given it a longer life.
fn is_own(added: &Address, present: &[(Address, u32)]) -> bool {
    present.iter().any(|(address, seconds)| address == added && *seconds <= LIFETIME_MAX)
}

fn refuse_foreign(ip: IpAddr, present: &[(Address, u32)], added: &[Address]) -> Result<(), AddressError> {
    let is_foreign =
        |address: &Address| address.net.addr() == ip && !(added.contains(address) && is_own(address, present));
    if present.iter().any(|(address, _)| is_foreign(address)) { Err(AddressError::Foreign(ip)) } else { Ok(()) }
}

fn require_up(link: &Link) -> Result<(), AddressError> {
    if link.is_up { Ok(()) } else { Err(AddressError::LinkDown(link.name.clone())) }
}
