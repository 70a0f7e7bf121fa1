//! A network interface, as the kernel describes it.

use std::{fs, io};

use netlink_packet_route::link::{LinkFlags, LinkHeader, LinkLayerType};

use super::netlink::attribute;

/// The size of `struct ifinfomsg`.
const HEADER_SIZE: usize = 16;
/// The attribute with the IPv6 settings, of which the first is `forwarding`.
const IFLA_INET6_CONF: u16 = 2;

/// An Ethernet address.
pub type Hardware = [u8; 6];

/// A network interface.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// The kernel's number for it.
    pub index: u32,
    /// Its name.
    pub name: String,
    /// Whether it is switched on.
    pub is_enabled: bool,
    /// Whether it is switched on and has a carrier.
    pub is_up: bool,
    /// How often its carrier has come or gone.
    pub carrier_changes: u32,
    /// Its Ethernet address.
    pub hardware: Option<Hardware>,
    /// The bridge, bond or team that receives its packets.
    pub port_of: Option<u32>,
    /// Whether the machine is an IPv6 router on it.
    pub is_router: bool,
    /// Whether neighbours reach the IPv4 addresses of other interfaces through it (RFC 1122, section 3.3.4.2).
    pub is_weak_host: bool,
}

impl Link {
    /// The index of `lo`, in every network namespace.
    pub const LOOPBACK: u32 = 1;

    /// Reads only some attributes. The library refuses a whole message if a newer kernel has extended another one.
    pub(super) fn parse(payload: &[u8]) -> io::Result<Self> {
        let LinkHeader { index, flags, link_layer_type, .. } = LinkHeader::parse(payload).map_err(io::Error::other)?;
        let attributes = payload.get(HEADER_SIZE..).unwrap_or_default();
        let find = |path: &[u16]| path.iter().try_fold(attributes, |nested, kind| attribute(nested, *kind));
        let number = |path: &[u16]| find(path)?.first_chunk().copied().map(u32::from_ne_bytes);
        let text = |path: &[u16]| String::from_utf8_lossy(find(path).unwrap_or_default()).replace('\0', "");

        let name = text(&[libc::IFLA_IFNAME]);
        let kind = text(&[libc::IFLA_LINKINFO, libc::IFLA_INFO_KIND]);
        let master_kind = text(&[libc::IFLA_LINKINFO, libc::IFLA_INFO_SLAVE_KIND]);
        let is_isolated = master_kind == "vrf" || kind == "ipvlan" || kind == "ipvtap";
        let forwarding = number(&[libc::IFLA_AF_SPEC, libc::AF_INET6 as u16, IFLA_INET6_CONF]);
        Ok(Self {
            index,
            is_enabled: flags.contains(LinkFlags::Up),
            is_up: flags.contains(LinkFlags::Up | LinkFlags::LowerUp),
            carrier_changes: number(&[libc::IFLA_CARRIER_CHANGES]).unwrap_or_default(),
            hardware: hardware(payload).filter(|_| link_layer_type == LinkLayerType::Ether),
            port_of: number(&[libc::IFLA_MASTER]).filter(|_| ["bridge", "bond", "team"].contains(&&*master_kind)),
            is_router: forwarding.is_some_and(|forwarding| forwarding != 0),
            is_weak_host: !is_isolated && answers_all_arp("all") && answers_all_arp(&name),
            name,
        })
    }
}

/// Returns the link-layer address in the description of an interface.
pub(super) fn hardware(payload: &[u8]) -> Option<Hardware> {
    attribute(payload.get(HEADER_SIZE..)?, libc::IFLA_ADDRESS)?.try_into().ok()
}

/// Reads `arp_ignore` from its file, because netlink does not tell the value for `all`.
fn answers_all_arp(name: &str) -> bool {
    fs::read_to_string(format!("/proc/sys/net/ipv4/conf/{name}/arp_ignore")).is_ok_and(|value| value.trim() == "0")
}
