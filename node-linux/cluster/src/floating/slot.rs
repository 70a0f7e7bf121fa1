//! One floating address on this machine: what the kernel's list says of it, and what this process has done with it.

use std::{
    io,
    net::IpAddr,
    time::{Duration, Instant},
};

use symphony_config::FloatingAddress;
use symphony_protocols::{
    address_lifetime::LIFETIME_MAX,
    interface::{Address, Assigned, Grant, Interfaces},
};

use super::{
    AddressError,
    place::{Place, if_present},
};

/// How long a holder waits for its subnet, as when a DHCP client removes an address and sets the next one.
const SUBNET_PATIENCE: Duration = Duration::from_secs(3);
/// How long it waits for an interface that is switched off, as for a new name, or that is new.
const LINK_PATIENCE: Duration = Duration::from_millis(500);
/// How long it reports a copy from another tool before it hands over, so that its successor knows of the copy.
const STRAY_PATIENCE: Duration = Duration::from_millis(1500);

pub(super) struct Slot {
    wanted: FloatingAddress,
    /// The machine's own addresses whose subnets contain this one.
    around: Vec<Address>,
    /// The longest lifetime of a copy that this process has not added, in seconds.
    copy_seconds: Option<u32>,
    /// The latest place that worked.
    last: Option<Place>,
    /// Since when there is no such place.
    lost_at: Option<Instant>,
    /// What this process has added, and has not removed.
    added: Option<Address>,
    /// Whether that is still there.
    is_present: bool,
    /// Whether it precedes the machine's own IPv4 addresses, which makes it the source on routes without a subnet.
    is_ahead: bool,
}

/// Why an address has no place.
pub(super) struct Obstacle {
    pub(super) error: AddressError,
    /// Whether it has lasted too long to be a step of a reconfiguration.
    pub(super) is_lasting: bool,
}

impl Slot {
    pub(super) fn new(wanted: FloatingAddress) -> Self {
        Self {
            wanted,
            around: Vec::new(),
            copy_seconds: None,
            last: None,
            lost_at: None,
            added: None,
            is_present: false,
            is_ahead: false,
        }
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.wanted.net.addr()
    }

    pub(super) fn place(&self) -> Option<&Place> {
        self.last.as_ref().filter(|_| self.lost_at.is_none())
    }

    /// Returns the place, if this process has the address there.
    pub(super) fn held(&self) -> Option<&Place> {
        self.place().filter(|place| self.is_present && self.added == Some(place.address))
    }

    pub(super) fn is_added(&self) -> bool {
        self.added.is_some()
    }

    /// Returns whether another tool has put the address on this machine. A node's own copy has a shorter lifetime.
    pub(super) fn is_stray(&self) -> bool {
        self.copy_seconds.is_some_and(|seconds| seconds > LIFETIME_MAX)
    }

    /// Returns whether a list lacks the address or its subnet, although they were there before.
    pub(super) fn misses_in(&self, list: &[Assigned]) -> bool {
        let ip = self.ip();
        let was_there = self.is_present || self.copy_seconds.is_some();
        let own = self.place().and_then(|place| place.own);
        was_there && list.iter().all(|it| it.address.net.addr() != ip)
            || own.is_some_and(|own| list.iter().all(|it| it.address.net != own))
    }

    /// Takes note of the machine's addresses. Those in `floating` are not its own.
    pub(super) fn observe(&mut self, list: &[Assigned], floating: &[IpAddr]) {
        let ip = self.ip();
        let known = std::mem::take(&mut self.around);
        // An address that never had a long lifetime floats too: it belongs to another cluster on this machine.
        let is_own = |it: &Assigned| {
            !floating.contains(&it.address.net.addr()) && (it.seconds > LIFETIME_MAX || known.contains(&it.address))
        };
        let related: Vec<_> = list.iter().filter(|it| it.address.net.contains(&ip)).collect();
        self.around = related.iter().filter(|it| is_own(it)).map(|it| it.address).collect();

        // An address with a longer lifetime than a node sets belongs to another tool now.
        self.added.take_if(|added| related.iter().any(|it| it.address == *added && it.seconds > LIFETIME_MAX));
        let is_added = |it: &Assigned| Some(it.address) == self.added;
        let copies = related.iter().filter(|it| it.address.net.addr() == ip && !is_added(it));
        self.copy_seconds = copies.map(|it| it.seconds).max();
        self.is_present = related.iter().any(|it| is_added(it));

        self.is_ahead = self.added.is_some_and(|added| {
            let on_link = list.iter().filter(|it| it.address.link == added.link && it.is_global);
            let mut sources = on_link.filter(|it| it.address.net.addr().is_ipv4());
            sources.find(|it| is_added(it) || is_own(it)).is_some_and(is_added) && sources.any(is_own)
        });
    }

    pub(super) fn find_place(&self, interfaces: &mut Interfaces) -> Result<Place, AddressError> {
        Place::find(&self.wanted, &self.around, self.last.as_ref(), interfaces)
    }

    /// Finds the place anew, and checks that this node could have the address there.
    pub(super) fn locate(&mut self, interfaces: &mut Interfaces) -> Result<(), Obstacle> {
        let (error, patience) = match self.find_place(interfaces) {
            _ if self.copy_seconds.is_some() => (AddressError::Foreign(self.ip()), STRAY_PATIENCE),
            Ok(place) if place.link.is_up => {
                self.last = Some(place);
                self.lost_at = None;
                return Ok(());
            }
            Ok(Place { link, .. }) => {
                let is_unplugged = link.is_enabled && self.place().is_some_and(|last| last.link.index == link.index);
                (AddressError::LinkDown(link.name), if is_unplugged { Duration::ZERO } else { LINK_PATIENCE })
            }
            Err(error @ AddressError::LinkDown(_)) => (error, LINK_PATIENCE),
            Err(error) => (error, SUBNET_PATIENCE),
        };
        let lost_at = self.lost_at.get_or_insert_with(Instant::now);
        Err(Obstacle { error, is_lasting: lost_at.elapsed() >= patience })
    }

    /// Removes the address from where it no longer belongs. Returns the place at which to set it, if there is one.
    pub(super) fn prepare(&mut self, interfaces: &mut Interfaces, is_withheld: bool) -> io::Result<Option<Place>> {
        // On `lo`, the address can wait for its subnet without harm.
        let place = self.last.clone().filter(|place| self.lost_at.is_none() || place.is_on_loopback());
        let place = place.filter(|_| !is_withheld && self.copy_seconds.is_none());
        if self.is_ahead || self.added != place.as_ref().map(|place| place.address) {
            self.remove(interfaces)?;
        }

        if let Some(place) = place.as_ref().filter(|_| !self.is_added()) {
            if self.ip().is_ipv4() && place.has_route() {
                if_present(interfaces.promote_secondaries(place.link.index))?;
            }
            self.set_label(interfaces, true);
        }
        Ok(place)
    }

    /// Adds or renews the address. Returns whether it was not there.
    pub(super) fn set(&mut self, interfaces: &mut Interfaces, place: &Place, seconds: u32) -> io::Result<bool> {
        let is_renewal = self.is_added();
        let grant = Grant { seconds, is_renewal, has_route: place.has_route(), has_host_scope: place.is_on_loopback() };
        if if_present(interfaces.set(place.address, grant))?.is_none() {
            return Ok(false);
        }

        self.added = Some(place.address);
        let is_new = !std::mem::replace(&mut self.is_present, true);
        if is_new {
            let interface = &place.link.name;
            tracing::info!(address = %self.wanted.net, interface, "the floating address is on this machine");
        }
        Ok(is_new)
    }

    /// Removes the address, if this process has added it. It does not trust the list, which may have gaps.
    pub(super) fn remove(&mut self, interfaces: &mut Interfaces) -> io::Result<()> {
        let Some(added) = self.added else { return Ok(()) };
        interfaces.remove(added)?;
        self.added = None;
        self.is_present = false;
        self.set_label(interfaces, false);
        tracing::info!(address = %self.wanted.net, "the floating address is given up");
        Ok(())
    }

    fn set_label(&self, interfaces: &mut Interfaces, has_label: bool) {
        // A killed node leaves its label behind, and the address also works without one.
        if let IpAddr::V6(ip) = self.ip()
            && let Err(error) = interfaces.set_label(ip, has_label)
        {
            tracing::debug!(address = %ip, %error, "cannot change the label of the floating address");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_floating_address_of_another_cluster_is_not_the_machines_own() {
        let assigned = |net: &str, seconds| Assigned {
            address: Address { link: 2, net: net.parse().unwrap() },
            seconds,
            is_global: true,
        };
        let ours = assigned("10.0.0.9/24", 1);
        let mut slot = Slot::new(FloatingAddress::try_from("10.0.0.9/24 dev eth0".to_owned()).unwrap());
        slot.added = Some(ours.address);

        // The last one is a DHCP lease that runs out.
        for (seconds, is_own) in [(LIFETIME_MAX, false), (3600, true), (1, true)] {
            slot.observe(&[ours, assigned("10.0.0.8/24", seconds)], &[slot.ip()]);
            assert_eq!(slot.around.len(), usize::from(is_own), "{seconds}");
            assert_eq!(slot.is_ahead, is_own, "{seconds}");
        }
    }
}
