//! Addresses of network interfaces that the kernel removes by itself, through rtnetlink(7). All calls block.

mod announce;
mod netlink;

use std::{io, net::IpAddr, time::Duration};

pub use ipnet::IpNet;
use netlink_packet_core::{NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REPLACE, NlasIterator, Parseable as _};
use netlink_packet_route::{
    AddressFamily, RouteNetlinkMessage as Request,
    address::{AddressAttribute, AddressFlags, AddressMessage, CacheInfo},
    link::{AfSpecInet, AfSpecUnspec, InetDevConf, LinkAttribute, LinkFlags, LinkHeader, LinkLayerType, LinkMessage},
};

pub use self::announce::Announcer;
use self::netlink::Netlink;

/// Longest time from the end of an address's lifetime to its removal.
///
/// Linux looks for expired addresses at most once a second, and a change of any address moves that look
/// (`check_lifetime` in `net/ipv4/devinet.c`, `addrconf_verify_rtnl` in `net/ipv6/addrconf.c`). Its timer adds up to
/// 80 ms (`kernel/time/timer.c`, with HZ = 100). The rest is for the request and for the kernel's worker.
pub const REMOVAL_DELAY_MAX: Duration = Duration::from_millis(1250);

/// Longest lifetime for which that bound holds, in seconds. A timer is late by up to an eighth of its time, and the
/// kernel rounds it up by 0.25 s.
pub const LIFETIME_MAX: u32 = 6;

/// Longest time by which the kernel removes an address early: `ADDRCONF_TIMER_FUZZ_MINUS`, and a tick.
pub const REMOVAL_LEAD_MAX: Duration = Duration::from_millis(30);

/// Returns the longest lifetime, in seconds, with which an address is gone within `time`. Zero if there is none.
#[must_use]
pub fn lifetime_within(time: Duration) -> u32 {
    u32::try_from(time.saturating_sub(REMOVAL_DELAY_MAX).as_secs()).map_or(LIFETIME_MAX, |it| it.min(LIFETIME_MAX))
}

/// A network interface.
#[derive(Clone, Debug)]
pub struct Link {
    /// The kernel's number for it.
    pub index: u32,
    /// Its name.
    pub name: String,
    /// Whether it is switched on and has a carrier.
    pub is_up: bool,
    /// Its Ethernet address.
    hardware: Option<[u8; 6]>,
}

/// An address on an interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Address {
    /// See [`Link::index`].
    pub link: u32,
    /// The address, with the length of its subnet's prefix.
    pub net: IpNet,
}

/// What [`Interfaces::set`] gives to an address.
#[derive(Clone, Copy, Debug)]
pub struct Grant {
    /// The lifetime in seconds.
    pub seconds: u32,
    /// Whether the address exists. Otherwise an existing one is an error.
    pub is_renewal: bool,
    /// Whether it brings the route to its subnet. It must not share one, because IPv6 would let that expire too.
    pub has_route: bool,
}

/// The interfaces of this machine.
pub struct Interfaces(Netlink);

impl Interfaces {
    /// Connects to the kernel. That needs no rights.
    pub fn open() -> io::Result<Self> {
        Netlink::open().map(Self)
    }

    /// Returns whether this process may change addresses.
    pub fn may_change(&mut self) -> bool {
        // No interface has the index 0, but the kernel checks the rights first.
        let nothing = Address { link: 0, net: IpNet::default() };
        !self.remove(nothing).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    }

    /// Returns all addresses, with the seconds that they have left. A permanent one has [`u32::MAX`].
    pub fn addresses(&mut self) -> io::Result<Vec<(Address, u32)>> {
        let mut found = Vec::new();
        for payload in self.0.ask(Request::GetAddress(AddressMessage::default()), NLM_F_DUMP)? {
            // Other families, such as MCTP, have addresses of other lengths.
            let Ok(AddressMessage { header, attributes, .. }) = AddressMessage::parse(&payload) else { continue };
            let mut own = None;
            let mut seconds = u32::MAX;
            for attribute in attributes {
                match attribute {
                    // On a link to one peer, `Address` is that of the peer.
                    AddressAttribute::Address(address) => own = own.or(Some(address)),
                    AddressAttribute::Local(address) => own = Some(address),
                    AddressAttribute::CacheInfo(times) => seconds = times.ifa_valid,
                    _ => {}
                }
            }
            let net = own.and_then(|address| IpNet::new(address, header.prefix_len).ok());
            found.extend(net.map(|net| (Address { link: header.index, net }, seconds)));
        }
        Ok(found)
    }

    /// Returns the interface with this index.
    pub fn link(&mut self, index: u32) -> io::Result<Link> {
        let mut request = LinkMessage::default();
        request.header.index = index;
        self.get_link(request)
    }

    /// Returns the interface with this name.
    pub fn link_named(&mut self, name: &str) -> io::Result<Link> {
        let mut request = LinkMessage::default();
        request.attributes.push(LinkAttribute::IfName(name.to_owned()));
        self.get_link(request)
    }

    /// Adds an address, or gives it a new lifetime. It is usable at once.
    pub fn set(&mut self, address: Address, Grant { seconds, is_renewal, has_route }: Grant) -> io::Result<()> {
        let mut request = message(address);
        let mut times = CacheInfo::default();
        let mut flags = AddressFlags::empty();
        times.ifa_valid = seconds;
        flags.set(AddressFlags::Noprefixroute, !has_route);
        match address.net {
            IpNet::V4(net) => {
                times.ifa_preferred = seconds;
                request
                    .attributes
                    .extend((net.prefix_len() < 31).then(|| AddressAttribute::Broadcast(net.broadcast())));
            }
            // Without a preferred lifetime, it is not the source of outgoing connections (RFC 6724, rule 3).
            IpNet::V6(_) => flags.insert(AddressFlags::Nodad),
        }
        request.attributes.extend([AddressAttribute::CacheInfo(times), AddressAttribute::Flags(flags)]);
        let mode = if is_renewal { NLM_F_REPLACE } else { NLM_F_EXCL };
        self.0.ask(Request::NewAddress(request), NLM_F_CREATE | mode).map(drop)
    }

    /// Removes an address, if it is there.
    pub fn remove(&mut self, address: Address) -> io::Result<()> {
        match self.0.ask(Request::DelAddress(message(address)), 0) {
            Err(error) if !matches!(error.raw_os_error(), Some(libc::EADDRNOTAVAIL | libc::ENODEV)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Sets `promote_secondaries`. Without it, the first IPv4 address of a subnet takes all others along when it goes.
    pub fn promote_secondaries(&mut self, link: u32) -> io::Result<()> {
        let mut request = LinkMessage::default();
        let mut settings = InetDevConf::default();
        request.header.index = link;
        settings.promote_secondaries = 1;
        let inet = AfSpecUnspec::Inet(vec![AfSpecInet::DevConfRequest(settings)]);
        request.attributes.push(LinkAttribute::AfSpecUnspec(vec![inet]));
        self.0.ask(Request::SetLink(request), 0).map(drop)
    }

    /// Reads only two attributes. The library refuses a whole message if a newer kernel has extended another one.
    fn get_link(&mut self, request: LinkMessage) -> io::Result<Link> {
        /// The size of `struct ifinfomsg`.
        const HEADER_SIZE: usize = 16;
        let payload = self.0.ask(Request::GetLink(request), 0)?.pop().unwrap_or_default();
        let LinkHeader { index, flags, link_layer_type, .. } = LinkHeader::parse(&payload).map_err(io::Error::other)?;
        let is_up = flags.contains(LinkFlags::Up | LinkFlags::LowerUp);
        let mut link = Link { index, name: String::new(), is_up, hardware: None };
        for attribute in NlasIterator::new(payload.get(HEADER_SIZE..).unwrap_or_default()).flatten() {
            let value = attribute.value();
            match attribute.kind() {
                libc::IFLA_IFNAME => String::from_utf8_lossy(value).trim_end_matches('\0').clone_into(&mut link.name),
                libc::IFLA_ADDRESS if link_layer_type == LinkLayerType::Ether => link.hardware = value.try_into().ok(),
                _ => {}
            }
        }
        Ok(link)
    }
}

fn message(Address { link, net }: Address) -> AddressMessage {
    let mut message = AddressMessage::default();
    message.header.index = link;
    message.header.prefix_len = net.prefix_len();
    message.header.family = match net.addr() {
        IpAddr::V4(_) => AddressFamily::Inet,
        IpAddr::V6(_) => AddressFamily::Inet6,
    };
    message.attributes = vec![AddressAttribute::Local(net.addr()), AddressAttribute::Address(net.addr())];
    message
}
