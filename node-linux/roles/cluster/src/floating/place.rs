//! Decides where a floating address belongs, and in which form it leaves the machine's own network as it is.
//!
//! - An IPv4 address with the machine's own prefix is a secondary address of the interface, as with keepalived.
//! - Any other address within a subnet of the machine is a single one: /32 or /128. With its prefix, IPv4 would add
//!   routes, and IPv6 would keep the subnet's route for ever after the machine has left that subnet.
//! - An IPv4 address is also on `lo` if possible. There it outlasts a reconfiguration of the interface.
//!
//! The copy on `lo` is left out with `dev`, and if the interface has `arp_ignore` set, is in a VRF, or is of the type
//! ipvlan. With `dev`, the machine need not have an address in the subnet. The node then adds a route of metric 65535,
//! and for IPv4 sets `promote_secondaries`. An IPv6 address is deprecated and has a label of its own. It is the source
//! of connections only while the machine's own is not usable, as during duplicate address detection.
//!
//! A floating IPv4 address leaves the interface with the machine's own. Linux deletes an interface's routes when its
//! last IPv4 address is removed, and uses its first address as the source of connections. So if a DHCP client replaced
//! the machine's address, a floating one that stayed, even a /32, would keep the old routes and become the source. If
//! the next address comes before the floating one has left, as with `ip -batch`, the old routes do stay, and the
//! floating address is the source until the node has corrected that. `node.floating_only_on_loopback` avoids both.

use std::{io, net::IpAddr};

use ipnet::IpNet;
use symphony_adapters::interface::{Address, Assigned, Interfaces, Link};
use symphony_config::FloatingAddress;

use super::AddressError;

/// Where a floating address belongs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Place {
    /// The address, with the prefix that it has on its interface.
    pub(super) net: IpNet,
    /// Its copy on `lo`.
    pub(super) on_loopback: Option<Address>,
    /// Its copy on the interface.
    pub(super) on_link: Option<Address>,
    /// The interface through which clients reach it.
    pub(super) link: Link,
    /// The machine's own address in its subnet.
    pub(super) own: Option<IpNet>,
}

/// The settings of one floating address.
pub(super) struct Wanted {
    pub(super) address: FloatingAddress,
    /// See `node.floating_only_on_loopback`.
    pub(super) is_only_on_loopback: bool,
}

/// Looks up interfaces. None means that there is no such interface.
pub(super) trait Links {
    fn by_index(&mut self, index: u32) -> io::Result<Option<Link>>;
    fn by_name(&mut self, name: &str) -> io::Result<Option<Link>>;
}

impl Place {
    /// Finds the place of an address. `around` has the machine's own addresses whose subnets contain it, and `last` is the
    /// latest place that worked.
    pub(super) fn find(
        Wanted { address: wanted, is_only_on_loopback }: &Wanted,
        around: &[Assigned],
        last: Option<&Self>,
        links: &mut impl Links,
    ) -> Result<Self, AddressError> {
        let ip = wanted.net.addr();
        let named = named_link(wanted, last, links)?;
        let own_on =
            |link: &Link| around.iter().map(|own| own.address).find(|own| own.link == link.index).map(|own| own.net);
        // An address that was in a subnet of the machine follows that subnet to another interface. A link-local address
        // does not, because every interface has that subnet.
        let is_link_local = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        let had_subnet = last.is_some_and(|last| last.own.is_some());
        let follows_subnet = had_subnet && !is_link_local;
        let link = match (named, &wanted.interface) {
            (Some(link), _) if own_on(&link).is_some() || !follows_subnet => link,
            (None, Some(name)) if !follows_subnet => return Err(AddressError::NoInterface(name.clone())),
            _ => link_of_subnet(wanted, around, last, links)?,
        };

        let own = own_on(&link);
        let is_on_loopback = ip.is_ipv4()
            && wanted.interface.is_none()
            && link.is_weak_host
            && link.index != Link::LOOPBACK
            && links.by_index(Link::LOOPBACK)?.is_some_and(|loopback| loopback.is_up);
        // Linux refuses a secondary address with another scope than the primary one.
        let is_primary = |own: &Assigned| {
            own.is_global && own.address.link == link.index && own.address.net.trunc() == wanted.net.trunc()
        };
        let is_secondary = ip.is_ipv4() && !is_only_on_loopback && around.iter().any(is_primary);
        let net = if own.is_none() || is_secondary { wanted.net } else { ip.into() };

        let is_on_link = !is_on_loopback || !is_only_on_loopback;
        let on_loopback = is_on_loopback.then_some(Address { link: Link::LOOPBACK, net: ip.into() });
        let on_link = is_on_link.then_some(Address { link: link.index, net });
        Ok(Self { net, on_loopback, on_link, link, own })
    }

    /// Returns the copies in the order in which they are added. Multicast leaves by the interface of the later one.
    pub(super) fn copies(&self) -> impl Iterator<Item = Address> + use<> {
        self.on_loopback.into_iter().chain(self.on_link)
    }
}

impl Links for Interfaces {
    fn by_index(&mut self, index: u32) -> io::Result<Option<Link>> {
        if_present(self.link(index))
    }

    fn by_name(&mut self, name: &str) -> io::Result<Option<Link>> {
        if_present(self.link_named(name))
    }
}

/// Turns the error for a missing interface into none.
pub(super) fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.raw_os_error() == Some(libc::ENODEV) => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the interface of the settings, even if it has been renamed. For a port, returns its bridge or bond.
fn named_link(wanted: &FloatingAddress, last: Option<&Place>, links: &mut impl Links) -> io::Result<Option<Link>> {
    let Some(name) = &wanted.interface else { return Ok(None) };
    let mut link = links.by_name(name)?;
    if let (None, Some(last)) = (&link, last) {
        link = links.by_index(last.link.index)?;
    }
    while let Some(master) = link.as_ref().and_then(|link| link.port_of) {
        link = links.by_index(master)?;
    }
    Ok(link)
}

/// Returns the interface with the smallest subnet around the address.
///
/// Among several, it prefers one that is no port of a bridge or bond, then one that is up, and then the interface of the
/// `last` place. If that leaves several, it fails.
fn link_of_subnet(
    wanted: &FloatingAddress,
    around: &[Assigned],
    last: Option<&Place>,
    links: &mut impl Links,
) -> Result<Link, AddressError> {
    let is_last = |index| last.is_some_and(|last| last.link.index == index);
    // A wider subnet on another interface is another network, such as the 10.0.0.0/8 of a tunnel.
    let length_min = last.and_then(|last| last.own).map_or(0, |own| own.prefix_len().min(wanted.net.prefix_len()));
    let around =
        around.iter().map(|own| own.address).filter(|own| is_last(own.link) || own.net.prefix_len() >= length_min);
    let length = around.clone().map(|own| own.net.prefix_len()).max();
    let mut candidates = Vec::<Link>::new();
    for own in around.filter(|own| Some(own.net.prefix_len()) == length) {
        if candidates.iter().all(|link| link.index != own.link) {
            candidates.extend(links.by_index(own.link)?);
        }
    }

    let rank = |link: &Link| (link.port_of.is_none(), link.is_up, is_last(link.index));
    let best = candidates.iter().map(rank).max();
    candidates.retain(|link| Some(rank(link)) == best);
    match candidates.pop() {
        Some(link) if candidates.is_empty() => Ok(link),
        Some(_) => Err(AddressError::Ambiguous(wanted.net)),
        None => Err(match last {
            None => AddressError::NoSubnet(wanted.net),
            Some(last) => match links.by_index(last.link.index)? {
                // IPv6 addresses go when their interface is switched off.
                Some(link) if !link.is_up => AddressError::LinkDown(link.name),
                _ => AddressError::SubnetGone(wanted.net, last.link.name.clone()),
            },
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Links for Vec<Link> {
        fn by_index(&mut self, index: u32) -> io::Result<Option<Link>> {
            Ok(self.iter().find(|link| link.index == index).cloned())
        }

        fn by_name(&mut self, name: &str) -> io::Result<Option<Link>> {
            Ok(self.iter().find(|link| link.name == name).cloned())
        }
    }

    type History<'a> = &'a [&'a [(u32, &'a str)]];

    fn place(wanted: &str, history: History<'_>) -> Result<(u32, String), AddressError> {
        Ok(copies(wanted, false, history)?.pop().unwrap())
    }

    /// Returns the last copies, after a machine has had these sets of addresses. It has `lo` and eth2 to eth6. Of
    /// these, eth4 ignores ARP for other interfaces, eth5 is down, and eth6 is a port of eth3.
    fn copies(
        wanted: &str,
        is_only_on_loopback: bool,
        history: History<'_>,
    ) -> Result<Vec<(u32, String)>, AddressError> {
        let link = |index| Link {
            index,
            name: format!("eth{index}"),
            is_weak_host: index != 4,
            is_up: index != 5,
            port_of: (index == 6).then_some(3),
            ..Link::default()
        };
        let mut links: Vec<_> = (1..=6).map(link).collect();
        let wanted = Wanted { address: wanted.to_owned().try_into().unwrap(), is_only_on_loopback };
        let assigned = |address| Assigned { address, seconds: u32::MAX, is_global: true, is_secondary: false };
        let mut last = None;
        for own in history {
            let around: Vec<_> =
                own.iter().map(|&(link, net)| Address { link, net: net.parse().unwrap() }).map(assigned).collect();
            last = Some(Place::find(&wanted, &around, last.as_ref(), &mut links)?);
        }
        Ok(last.unwrap().copies().map(|copy| (copy.link, copy.net.to_string())).collect())
    }

    #[test]
    fn an_address_is_on_its_interface_with_a_prefix_that_adds_no_route() {
        let loopback = (Link::LOOPBACK, "10.0.0.9/32");
        for (wanted, own, expected) in [
            ("10.0.0.9/24", (2, "10.0.0.1/24"), &[loopback, (2, "10.0.0.9/24")][..]),
            ("10.0.0.9/24", (2, "10.0.0.1/16"), &[loopback, (2, "10.0.0.9/32")]),
            ("10.0.0.9/24", (4, "10.0.0.1/24"), &[(4, "10.0.0.9/24")]),
            ("10.0.0.9/24 dev eth2", (2, "10.0.0.1/24"), &[(2, "10.0.0.9/24")]),
            ("fd00::9/64", (2, "fd00::1/64"), &[(2, "fd00::9/128")]),
        ] {
            let found = copies(wanted, false, &[&[own]]).unwrap();
            assert_eq!(found.iter().map(|(link, net)| (*link, net.as_str())).collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn only_on_loopback_an_address_shares_no_prefix_with_the_machine() {
        for (wanted, own, link, net) in [
            ("10.0.0.9/24", &[(2, "10.0.0.1/24")][..], Link::LOOPBACK, "10.0.0.9/32"),
            ("10.0.0.9/24", &[(4, "10.0.0.1/24")], 4, "10.0.0.9/32"),
            ("10.0.0.9/24 dev eth2", &[(2, "10.0.0.1/24")], 2, "10.0.0.9/32"),
            ("10.0.0.9/24 dev eth2", &[], 2, "10.0.0.9/24"),
            ("fd00::9/64", &[(2, "fd00::1/64")], 2, "fd00::9/128"),
        ] {
            assert_eq!(copies(wanted, true, &[own]).unwrap(), [(link, net.to_owned())], "{wanted}");
        }
    }

    #[test]
    fn an_address_follows_its_subnet_to_an_interface_that_works() {
        let on = |link| (link, "fd00::1/64");
        for wanted in ["fd00::9/64", "fd00::9/64 dev eth2"] {
            assert_eq!(place(wanted, &[&[on(2)], &[on(2), on(3)]]).unwrap().0, 2);
            assert_eq!(place(wanted, &[&[on(2)], &[on(3), on(5), on(6)]]).unwrap().0, 3);
            assert!(matches!(place(wanted, &[&[on(2)], &[on(3), on(4)]]), Err(AddressError::Ambiguous(_))));
            assert!(matches!(place(wanted, &[&[on(2)], &[(3, "fd00::1/8")]]), Err(AddressError::SubnetGone(..))));
        }
    }

    #[test]
    fn a_link_local_address_moves_only_to_the_bridge_of_its_interface() {
        let on = |link| (link, "fe80::2/64");
        assert_eq!(place("fe80::1/64 dev eth2", &[&[on(2), on(3)], &[on(3)]]).unwrap().0, 2);
        assert_eq!(place("fe80::1/64 dev eth6", &[&[on(6), on(3)]]).unwrap().0, 3);
    }
}
