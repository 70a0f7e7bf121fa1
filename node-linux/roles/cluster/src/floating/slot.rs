//! One floating address on this machine: what the kernel's list says of it, and what this process has done with it.
//!
//! A *copy* is the address on one interface. An IPv4 address may have two: one on `lo`, and one on the interface through
//! which clients reach it.
//!
//! When the address loses its place, the node does not hand over at once, because the machine may be in the middle of a
//! reconfiguration. It waits for a *patience* that depends on the cause, and not at all if the link has lost its carrier.

use std::{
    io,
    net::IpAddr,
    time::{Duration, Instant},
};

use symphony_adapters::{
    address_lifetime::LIFETIME_MAX,
    interface::{Address, Assigned, Grant, Interfaces, Link},
};

use super::{
    AddressError,
    place::{Place, Wanted, if_present},
};

/// How long a holder waits for its subnet, as when a DHCP client removes an address and sets the next one.
const SUBNET_PATIENCE: Duration = Duration::from_secs(3);
/// How long a holder waits for an interface that is new, or that is switched off, as it is while it gets a new name.
const LINK_PATIENCE: Duration = Duration::from_millis(500);
/// How long a holder reports a copy from another tool before it hands over, so that its successor knows of the copy.
const STRAY_PATIENCE: Duration = Duration::from_millis(1500);

pub(super) struct Slot {
    wanted: Wanted,
    /// The machine's own addresses whose subnets contain this one.
    around: Vec<Assigned>,
    /// The longest lifetime of a copy that this process has not added, in seconds.
    copy_seconds: Option<u32>,
    /// The latest place that worked.
    last: Option<Place>,
    /// Since when the address has had no place that works.
    lost_at: Option<Instant>,
    /// The copies that this process has added, and has not removed.
    added: Vec<Added>,
}

/// A copy of the address that this process has added.
#[derive(Clone, Copy)]
struct Added {
    address: Address,
    /// Whether it is still there.
    is_present: bool,
    /// Whether it is the first IPv4 address of a subnet, as after the machine's own one was removed.
    is_primary: bool,
    /// Whether it precedes the machine's own IPv4 addresses, which makes it the source of outgoing connections.
    is_ahead: bool,
}

/// Why an address has no place.
pub(super) struct Obstacle {
    pub(super) error: AddressError,
    /// Whether it has lasted too long to be a step of a reconfiguration.
    pub(super) is_lasting: bool,
}

impl Slot {
    pub(super) fn new(wanted: Wanted) -> Self {
        Self { wanted, around: Vec::new(), copy_seconds: None, last: None, lost_at: None, added: Vec::new() }
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.wanted.address.net.addr()
    }

    pub(super) fn place(&self) -> Option<&Place> {
        self.last.as_ref().filter(|_| self.lost_at.is_none())
    }

    /// Returns the place, if this process has the address there.
    pub(super) fn held(&self) -> Option<&Place> {
        self.place().filter(|place| place.copies().all(|copy| self.is_present(copy)))
    }

    pub(super) fn is_added(&self) -> bool {
        !self.added.is_empty()
    }

    /// Returns whether another tool has put the address on this machine. A node's own copy has a shorter lifetime.
    pub(super) fn is_stray(&self) -> bool {
        self.copy_seconds.is_some_and(|seconds| seconds > LIFETIME_MAX)
    }

    /// Returns whether a list lacks the address or its subnet, although they were there before.
    pub(super) fn misses_in(&self, list: &[Assigned]) -> bool {
        let ip = self.ip();
        let own = self.place().and_then(|place| place.own);
        self.added.iter().any(|copy| copy.is_present && list.iter().all(|it| it.address != copy.address))
            || self.copy_seconds.is_some() && list.iter().all(|it| it.address.net.addr() != ip)
            || own.is_some_and(|own| list.iter().all(|it| it.address.net != own))
    }

    /// Takes note of the machine's addresses. Those in `floating` are not its own.
    pub(super) fn observe(&mut self, list: &[Assigned], floating: &[IpAddr]) {
        let ip = self.ip();
        let known: Vec<_> = self.around.iter().map(|own| own.address).collect();
        // An address that never had a long lifetime floats too: it belongs to another cluster on this machine.
        let is_own = |it: &Assigned| {
            !floating.contains(&it.address.net.addr()) && (it.seconds > LIFETIME_MAX || known.contains(&it.address))
        };
        let related: Vec<_> = list.iter().filter(|it| it.address.net.contains(&ip)).collect();
        self.around = related.iter().filter(|it| is_own(it)).map(|it| **it).collect();

        // An address with a longer lifetime than a node sets belongs to another tool now.
        self.added.retain(|copy| !related.iter().any(|it| it.address == copy.address && it.seconds > LIFETIME_MAX));
        let foreign = related.iter().filter(|it| it.address.net.addr() == ip && !self.has_added(it.address));
        self.copy_seconds = foreign.map(|it| it.seconds).max();

        for copy in &mut self.added {
            let Address { link, net } = copy.address;
            let is_copy = |it: &Assigned| it.address == Address { link, net };
            let listed = related.iter().find(|it| is_copy(it));
            copy.is_present = listed.is_some();
            copy.is_primary = ip.is_ipv4() && has_subnet(copy.address) && listed.is_some_and(|it| !it.is_secondary);

            let on_link = list.iter().filter(|it| it.address.link == link && it.is_global);
            let mut sources = on_link.filter(|it| it.address.net.addr().is_ipv4());
            let shares_subnet = sources.clone().any(|it| is_own(it) && it.address.net.trunc() == net.trunc());
            let is_first = sources.find(|it| is_copy(it) || is_own(it)).is_some_and(is_copy);
            copy.is_ahead = (copy.is_primary && shares_subnet) || (is_first && sources.any(is_own));
        }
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

    /// Removes the address from where it no longer belongs. Returns the copies to set, in their order.
    pub(super) fn prepare(&mut self, interfaces: &mut Interfaces, is_withheld: bool) -> io::Result<Vec<Address>> {
        let Some(place) = self.last.clone().filter(|_| !is_withheld && self.copy_seconds.is_none()) else {
            return self.remove(interfaces).map(|()| Vec::new());
        };
        // On `lo`, the address can wait for its subnet without harm.
        let copies: Vec<_> =
            place.copies().filter(|copy| self.lost_at.is_none() || place.on_loopback == Some(*copy)).collect();
        // The copy on `lo` must be added first: see `Place::copies`. So if it is missing, the other copy is removed too.
        let keeps_order = place.on_loopback.is_none_or(|first| self.is_present(first));
        self.remove_if(interfaces, |copy| copy.is_ahead || !keeps_order || !copies.contains(&copy.address))?;

        if !self.is_added() && !copies.is_empty() {
            if self.ip().is_ipv4() && place.own.is_none() && place.on_link.is_some_and(has_subnet) {
                if_present(interfaces.promote_secondaries(place.link.index))?;
            }
            self.set_label(interfaces, true);
        }
        Ok(copies)
    }

    /// Adds or renews a copy. Returns whether it was not there.
    pub(super) fn set(&mut self, interfaces: &mut Interfaces, address: Address, seconds: u32) -> io::Result<bool> {
        let Some(place) = &self.last else { return Ok(false) };
        let grant = Grant {
            seconds,
            is_renewal: self.has_added(address),
            // A secondary address needs the route once it is promoted, or the machine cannot reach its gateway.
            has_route: has_subnet(address),
            has_host_scope: place.on_loopback == Some(address),
        };
        if if_present(interfaces.set(address, grant))?.is_none() {
            return Ok(false);
        }

        let is_new = !self.is_present(address);
        if is_new {
            if !self.added.iter().any(|copy| copy.is_present) {
                let interface = &place.link.name;
                tracing::info!(address = %self.wanted.address.net, interface, "the floating address is on this machine");
            }
            self.added.retain(|copy| copy.address != address);
            self.added.push(Added { address, is_present: true, is_primary: false, is_ahead: false });
        }

        // Ordering the routes fails if the addresses have just been flushed. The next renewal tries again.
        if let IpAddr::V4(ip) = self.ip()
            && place.on_loopback.is_some_and(|other| other != address)
            && let Err(error) = interfaces.demote_loopback_route(ip)
        {
            tracing::debug!(address = %ip, %error, "cannot order the local routes of the floating address");
        }
        Ok(is_new)
    }

    /// Removes the copies that this process has added. It does not trust the list, which may have gaps.
    pub(super) fn remove(&mut self, interfaces: &mut Interfaces) -> io::Result<()> {
        self.remove_if(interfaces, |_| true)
    }

    /// Removes the copy on the interface, if the machine's own address there has gone, or has fallen behind it.
    pub(super) fn vacate(&mut self, interfaces: &mut Interfaces) -> io::Result<()> {
        let Some(place) = self.last.as_ref().filter(|place| place.own.is_some()) else { return Ok(()) };
        let alone = place.on_link.filter(|copy| self.around.iter().all(|own| own.address.link != copy.link));
        self.remove_if(interfaces, |copy| copy.is_ahead || Some(copy.address) == alone)
    }

    fn remove_if(&mut self, interfaces: &mut Interfaces, must_go: impl Fn(&Added) -> bool) -> io::Result<()> {
        while let Some(Added { address, is_primary, .. }) = self.added.iter().copied().rfind(&must_go) {
            if is_primary {
                if_present(interfaces.promote_secondaries(address.link))?;
            }
            interfaces.remove(address)?;
            // The route outlives a copy that went just while the routes were ordered.
            if let (Link::LOOPBACK, IpAddr::V4(ip)) = (address.link, self.ip()) {
                interfaces.remove_loopback_route(ip)?;
            }

            self.added.retain(|copy| copy.address != address);
            if !self.is_added() {
                self.set_label(interfaces, false);
                tracing::info!(address = %self.wanted.address.net, "the floating address is given up");
            }
        }
        Ok(())
    }

    fn has_added(&self, address: Address) -> bool {
        self.added.iter().any(|copy| copy.address == address)
    }

    fn is_present(&self, address: Address) -> bool {
        self.added.iter().any(|copy| copy.address == address && copy.is_present)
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

fn has_subnet(Address { net, .. }: Address) -> bool {
    net.prefix_len() < net.max_prefix_len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assigned(net: &str, seconds: u32) -> Assigned {
        Assigned {
            address: Address { link: 2, net: net.parse().unwrap() },
            seconds,
            is_global: true,
            is_secondary: false,
        }
    }

    fn slot_with(Assigned { address, .. }: Assigned) -> Slot {
        let wanted = Wanted { address: address.net.to_string().try_into().unwrap(), is_only_on_loopback: false };
        let added = vec![Added { address, is_present: true, is_primary: false, is_ahead: false }];
        Slot { added, ..Slot::new(wanted) }
    }

    #[test]
    fn a_promoted_address_is_ahead_even_behind_another_subnet() {
        let ours = assigned("10.0.0.9/24", 1);
        let own = assigned("10.0.0.1/24", u32::MAX);
        let other = assigned("10.1.0.1/24", u32::MAX);
        let mut slot = slot_with(ours);
        for (primary, secondary, is_ahead) in [(own, ours, false), (ours, own, true)] {
            slot.observe(&[other, primary, Assigned { is_secondary: true, ..secondary }], &[slot.ip()]);
            assert_eq!(slot.added[0].is_ahead, is_ahead);
        }
    }

    #[test]
    fn the_floating_address_of_another_cluster_is_not_the_machines_own() {
        let ours = assigned("10.0.0.9/24", 1);
        let mut slot = slot_with(ours);

        // The last one is a DHCP lease that runs out.
        for (seconds, is_own) in [(LIFETIME_MAX, false), (3600, true), (1, true)] {
            slot.observe(&[ours, assigned("10.0.0.8/24", seconds)], &[slot.ip()]);
            assert_eq!(slot.around.len(), usize::from(is_own), "{seconds}");
            assert_eq!(slot.added[0].is_ahead, is_own, "{seconds}");
        }
    }
}
