//! The floating addresses on this machine, and the time for which the kernel keeps them.

use std::{io, net::IpAddr, time::Duration};

use symphony_adapters::{
    address_lifetime::{REMOVAL_DELAY_MAX, REMOVAL_LEAD_MAX, lifetime_within},
    interface::{Announcer, Interfaces},
    lease::{BootTime, Lease},
};
use symphony_config as config;

use super::{
    AddressError,
    place::{Place, Wanted},
    slot::{Obstacle, Slot},
};

/// The part of [`REMOVAL_DELAY_MAX`] that is for the request to the kernel.
const REQUEST_TIME_MAX: Duration = Duration::from_millis(100);
/// Most readings of the kernel's list of addresses in a row.
///
/// A list that changed while it was read may have gaps. So if such a list lacks an address, it is read again. The number is
/// limited, because on a host of containers every list may change while it is read.
const READINGS_MAX: usize = 3;

/// Checks the rights of this process, and that each address has an interface. Changes nothing.
pub fn check(settings: &config::Node) -> Result<(), AddressError> {
    let mut addresses = Addresses::new(settings);
    addresses.require_rights()?;
    addresses.read()?;
    let interfaces = connect(&mut addresses.interfaces)?;
    addresses.slots.iter().try_for_each(|slot| slot.find_place(interfaces).map(drop))
}

/// Returns the addresses that another tool has put on this machine. That needs no rights.
pub fn find_strays(settings: &config::Node) -> Result<Vec<IpAddr>, AddressError> {
    let mut addresses = Addresses::new(settings);
    addresses.read()?;
    Ok(addresses.strays())
}

/// All addresses of the settings. They share one lifetime.
pub(super) struct Addresses {
    slots: Vec<Slot>,
    interfaces: Option<Interfaces>,
    /// None until the process has proved its rights.
    announcer: Option<Announcer>,
    /// The time in which none expires.
    lease: Option<Lease>,
    /// The time after which all are certainly gone.
    expiry: Option<Lease>,
}

impl Addresses {
    pub(super) fn new(settings: &config::Node) -> Self {
        let wanted = |address| Wanted { address, is_only_on_loopback: settings.floating_only_on_loopback };
        let slots = settings.floating.iter().cloned().map(wanted).map(Slot::new).collect();
        Self { slots, interfaces: None, announcer: None, lease: None, expiry: None }
    }

    /// Returns the time in which no address expires.
    pub(super) fn lease(&self) -> Option<Lease> {
        self.lease.filter(|lease| lease.remaining().is_some())
    }

    /// Returns the time after which the kernel has certainly removed them.
    pub(super) fn expiry_in(&self) -> Duration {
        self.expiry.and_then(Lease::remaining).unwrap_or_default()
    }

    /// Returns the places of the addresses that have one.
    pub(super) fn places(&self) -> Vec<Place> {
        self.slots.iter().filter_map(Slot::place).cloned().collect()
    }

    /// Returns the places of the addresses that this node has now.
    pub(super) fn held(&self) -> Vec<Place> {
        self.slots.iter().filter_map(Slot::held).filter(|_| self.lease().is_some()).cloned().collect()
    }

    pub(super) fn has_all(&self) -> bool {
        self.held().len() == self.slots.len()
    }

    /// Returns the addresses that another tool has put on this machine.
    pub(super) fn strays(&self) -> Vec<IpAddr> {
        self.slots.iter().filter(|slot| slot.is_stray()).map(Slot::ip).collect()
    }

    /// Reads the machine's addresses.
    pub(super) fn read(&mut self) -> Result<(), AddressError> {
        let interfaces = connect(&mut self.interfaces)?;
        let mut list = interfaces.addresses()?;
        for _ in 1..READINGS_MAX {
            if list.is_whole || !self.slots.iter().any(|slot| slot.misses_in(&list.entries)) {
                break;
            }
            list = interfaces.addresses()?;
        }

        let floating: Vec<_> = self.slots.iter().map(Slot::ip).collect();
        self.slots.iter_mut().for_each(|slot| slot.observe(&list.entries, &floating));
        Ok(())
    }

    /// Checks that this node could have the addresses now.
    pub(super) fn poll(&mut self) -> Result<(), AddressError> {
        self.read()?;
        self.require_rights()?;
        self.locate()?.into_iter().next().map_or(Ok(()), |obstacle| Err(obstacle.error))
    }

    /// Finds the place of each address, by the latest list. Returns why some have none.
    pub(super) fn locate(&mut self) -> Result<Vec<Obstacle>, AddressError> {
        let interfaces = connect(&mut self.interfaces)?;
        Ok(self.slots.iter_mut().filter_map(|slot| slot.locate(interfaces).err()).collect())
    }

    /// Gives the addresses a lifetime of `seconds`, if that fits into the lease. `left` returns the remaining lease.
    ///
    /// Removes the addresses in `withheld`. Returns whether an address was added, and not only renewed.
    pub(super) fn set(
        &mut self,
        seconds: u32,
        left: impl Fn() -> Duration,
        withheld: &[IpAddr],
    ) -> Result<bool, AddressError> {
        let interfaces = connect(&mut self.interfaces)?;
        let began = BootTime::now();
        let lifetime = Duration::from_secs(seconds.into());
        let mut is_new = false;
        for slot in &mut self.slots {
            let ip = slot.ip();
            for copy in slot.prepare(interfaces, withheld.contains(&ip)).map_err(refused(ip))? {
                // This process can be frozen at any moment, so it looks at the lease just before and after the request.
                if lifetime_within(left()) < seconds {
                    return Ok(is_new);
                }

                is_new |= slot.set(interfaces, copy, seconds).map_err(refused(ip))?;
                self.expiry = Some(Lease::new(BootTime::now(), lifetime + REMOVAL_DELAY_MAX));
                if lifetime_within(left() + REQUEST_TIME_MAX) < seconds {
                    return self.remove().map(|()| false);
                }
            }
        }
        self.lease = Some(Lease::new(began, lifetime.saturating_sub(REMOVAL_LEAD_MAX)));
        Ok(is_new)
    }

    /// Removes each floating address from its interface if the machine has lost its own address there.
    ///
    /// Otherwise the floating address would keep the interface's routes alive. Without it, Linux deletes them, before a
    /// script adds the new ones. Errors are ignored: the next renewal brings the address back, and repeats what fails here.
    pub(super) fn vacate(&mut self) {
        if self.read().is_ok()
            && let Some(interfaces) = &mut self.interfaces
        {
            self.slots.iter_mut().for_each(|slot| drop(slot.vacate(interfaces)));
        }
    }

    /// Announces each address that this node has once.
    pub(super) fn announce(&self) {
        let Some(announcer) = &self.announcer else { return };
        for Place { net, link, .. } in self.held() {
            if let Err(error) = announcer.announce(&link, net.addr()) {
                tracing::warn!(address = %net, %error, "cannot announce the floating address");
            }
        }
    }

    /// Removes the addresses that this process has added.
    pub(super) fn remove(&mut self) -> Result<(), AddressError> {
        self.lease = None;
        if !self.slots.iter().any(Slot::is_added) {
            return Ok(());
        }

        // Somebody may have taken one over.
        self.read()?;
        let interfaces = connect(&mut self.interfaces)?;
        self.slots.iter_mut().rev().try_for_each(|slot| slot.remove(interfaces).map_err(refused(slot.ip())))
    }

    fn require_rights(&mut self) -> Result<(), AddressError> {
        if self.announcer.is_some() {
            return Ok(());
        }
        let announcer = match (connect(&mut self.interfaces)?.may_change(), Announcer::open()) {
            (true, Ok(announcer)) => Ok(announcer),
            (false, Ok(_)) => Err("CAP_NET_ADMIN"),
            (true, Err(_)) => Err("CAP_NET_RAW"),
            (false, Err(_)) => Err("CAP_NET_ADMIN and CAP_NET_RAW"),
        };
        self.announcer = Some(announcer.map_err(AddressError::Rights)?);
        Ok(())
    }
}

fn connect(interfaces: &mut Option<Interfaces>) -> Result<&mut Interfaces, AddressError> {
    let opened = interfaces.take().map_or_else(Interfaces::open, Ok);
    Ok(interfaces.insert(opened.map_err(|_| AddressError::Rights("a netlink socket"))?))
}

fn refused(ip: IpAddr) -> impl Fn(io::Error) -> AddressError {
    move |error| AddressError::Refused(ip, error)
}
