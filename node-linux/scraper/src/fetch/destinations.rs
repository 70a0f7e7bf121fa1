//! Checks the network addresses of a site's pages. Private addresses are refused unless the configuration allows them.
//!
//! A page can redirect to an address that only the scraper's network can reach (server-side request forgery). Checking
//! the host name is not enough, because its owner can change the address at any time. So names are checked when they
//! are resolved for a connection, and addresses in URLs before that.

use std::{
    collections::HashSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use thiserror::Error;
use url::{Host, Url};

/// Domains outside the public DNS, which are reserved for local networks or were never delegated. Nobody outside such a
/// network controls their names.
const LOCAL_DOMAINS: &[&str] =
    &["corp", "home", "home.arpa", "internal", "intranet", "lan", "local", "localhost", "private", "svc", "test"];

/// The allowed addresses of a site.
pub(crate) struct Destinations {
    /// Hosts that may have private addresses.
    private_hosts: HashSet<String>,
    /// Whether all hosts may have private addresses.
    private_network: bool,
}

/// A host without a public address.
#[derive(Debug, Error)]
#[error(
    "{host} is at {address}, which is not a public address: if that is intended, set private_network for this site"
)]
pub(crate) struct NotPublic {
    host: String,
    address: IpAddr,
}

impl Destinations {
    /// Allows public addresses, and private ones for hosts of the start pages that are private by name: an IP address,
    /// a name without a dot, or one in a local domain. With `private_network`, allows everything.
    pub(crate) fn new(start: &[Url], private_network: bool) -> Self {
        let private = start.iter().filter(|url| match url.host() {
            Some(Host::Domain(name)) => is_local(name),
            Some(Host::Ipv4(_) | Host::Ipv6(_)) => true,
            None => false,
        });
        Self { private_hosts: private.filter_map(Url::host_str).map(str::to_owned).collect(), private_network }
    }

    /// Refuses a URL with a private address as its host. Names are checked when they are resolved.
    pub(crate) fn check(&self, url: &Url) -> Result<(), NotPublic> {
        let address = match url.host() {
            Some(Host::Ipv4(address)) => IpAddr::V4(address),
            Some(Host::Ipv6(address)) => IpAddr::V6(address),
            Some(Host::Domain(_)) | None => return Ok(()),
        };
        let host = url.host_str().unwrap_or_default();
        if is_public(address) || self.may_be_private(host) {
            return Ok(());
        }
        Err(NotPublic { host: host.to_owned(), address })
    }

    /// Refuses a URL whose host has a private address, for a request through a proxy. A name that this machine
    /// cannot resolve is left to the proxy.
    pub(crate) async fn check_name(&self, url: &Url) -> Result<(), NotPublic> {
        let Some(host) = url.domain().filter(|host| !self.may_be_private(host)) else { return Ok(()) };
        let found = tokio::net::lookup_host((host, 0)).await.into_iter().flatten();
        match found.map(|at| at.ip()).find(|address| !is_public(*address)) {
            Some(address) => Err(NotPublic { host: host.to_owned(), address }),
            None => Ok(()),
        }
    }

    fn may_be_private(&self, host: &str) -> bool {
        self.private_network || self.private_hosts.contains(host)
    }
}

impl Resolve for Destinations {
    fn resolve(&self, name: Name) -> Resolving {
        let host = name.as_str().to_owned();
        let may_be_private = self.may_be_private(&host);
        Box::pin(async move {
            let found: Vec<_> = tokio::net::lookup_host((host.as_str(), 0)).await?.collect();
            let allowed: Vec<_> = found.iter().copied().filter(|at| may_be_private || is_public(at.ip())).collect();
            match found.first() {
                Some(refused) if allowed.is_empty() => Err(NotPublic { host, address: refused.ip() }.into()),
                _ => Ok(Box::new(allowed.into_iter()) as Addrs),
            }
        })
    }
}

/// Returns whether the host of a URL is on the internet, judged by its name or address alone.
pub fn is_public_host(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => !is_local(name),
        Some(Host::Ipv4(address)) => is_public(address.into()),
        Some(Host::Ipv6(address)) => is_public(address.into()),
        None => false,
    }
}

fn is_local(name: &str) -> bool {
    let name = name.trim_end_matches('.');
    let is_in = |domain: &&str| name.strip_suffix(*domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    !name.contains('.') || LOCAL_DOMAINS.iter().any(is_in)
}

/// Private blocks (IANA's registry of special-purpose addresses) with their prefix lengths.
const RESERVED_V4: &[(Ipv4Addr, u32)] = &[
    (Ipv4Addr::new(0, 0, 0, 0), 8),
    (Ipv4Addr::new(10, 0, 0, 0), 8),
    (Ipv4Addr::new(100, 64, 0, 0), 10),
    (Ipv4Addr::new(127, 0, 0, 0), 8),
    // Azure's metadata service, in a public block.
    (Ipv4Addr::new(168, 63, 129, 16), 32),
    (Ipv4Addr::new(169, 254, 0, 0), 16),
    (Ipv4Addr::new(172, 16, 0, 0), 12),
    (Ipv4Addr::new(192, 0, 0, 0), 24),
    (Ipv4Addr::new(192, 0, 2, 0), 24),
    (Ipv4Addr::new(192, 88, 99, 0), 24),
    (Ipv4Addr::new(192, 168, 0, 0), 16),
    (Ipv4Addr::new(198, 18, 0, 0), 15),
    (Ipv4Addr::new(198, 51, 100, 0), 24),
    (Ipv4Addr::new(203, 0, 113, 0), 24),
    // Multicast, reserved and broadcast.
    (Ipv4Addr::new(224, 0, 0, 0), 3),
];

/// Private blocks within the global unicast addresses (2000::/3).
const RESERVED_V6: &[(Ipv6Addr, u32)] = &[
    // Protocol assignments, including Teredo.
    (Ipv6Addr::new(0x2001, 0, 0, 0, 0, 0, 0, 0), 23),
    (Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 0), 32),
    // 6to4 leads to an IPv4 address.
    (Ipv6Addr::new(0x2002, 0, 0, 0, 0, 0, 0, 0), 16),
    (Ipv6Addr::new(0x3fff, 0, 0, 0, 0, 0, 0, 0), 20),
];

fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let is_in =
                |&(block, length): &(Ipv4Addr, u32)| (address.to_bits() ^ block.to_bits()).leading_zeros() >= length;
            !RESERVED_V4.iter().any(is_in)
        }
        IpAddr::V6(address) => match translated(address) {
            Some(address) => is_public(IpAddr::V4(address)),
            None => {
                let is_in = |&(block, length): &(Ipv6Addr, u32)| {
                    (address.to_bits() ^ block.to_bits()).leading_zeros() >= length
                };
                is_in(&(Ipv6Addr::new(0x2000, 0, 0, 0, 0, 0, 0, 0), 3)) && !RESERVED_V6.iter().any(is_in)
            }
        },
    }
}

/// Returns the IPv4 address behind an IPv4-mapped or NAT64 address (RFC 6052).
fn translated(address: Ipv6Addr) -> Option<Ipv4Addr> {
    const NAT64: u128 = Ipv6Addr::new(0x64, 0xff9b, 0, 0, 0, 0, 0, 0).to_bits() >> 32;
    let [.., a, b, c, d] = address.octets();
    address.to_ipv4_mapped().or_else(|| (address.to_bits() >> 32 == NAT64).then_some(Ipv4Addr::new(a, b, c, d)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_that_the_internet_does_not_reach_are_not_public() {
        let private = [
            "0.0.0.0",
            "10.1.2.3",
            "100.64.0.1",
            "100.127.255.255",
            "127.0.0.1",
            "127.255.0.1",
            "168.63.129.16",
            "169.254.169.254",
            "172.16.0.1",
            "172.31.255.255",
            "192.0.0.192",
            "192.168.1.1",
            "198.19.0.1",
            "224.0.0.1",
            "240.0.0.1",
            "255.255.255.255",
            "::",
            "::1",
            "::7f00:1",
            "::ffff:127.0.0.1",
            "::ffff:10.0.0.1",
            "64:ff9b::a00:1",
            "64:ff9b::a9fe:a9fe",
            "64:ff9b:1::1",
            "100::1",
            "2001::1",
            "2001:db8::1",
            "2002:7f00:1::1",
            "3fff::1",
            "5f00::1",
            "fc00::1",
            "fd00:ec2::254",
            "fe80::1",
            "fec0::1",
            "ff02::1",
        ];
        for address in private {
            assert!(!is_public(address.parse().unwrap()), "{address}");
        }
        let public = [
            "1.1.1.1",
            "9.255.255.255",
            "11.0.0.0",
            "100.63.255.255",
            "100.128.0.0",
            "172.15.0.1",
            "172.32.0.1",
            "192.167.1.1",
            "223.255.255.255",
            "2001:200::1",
            "2606:4700::1111",
            "2a00:1450::1",
            "::ffff:1.1.1.1",
            "64:ff9b::101:101",
        ];
        for address in public {
            assert!(is_public(address.parse().unwrap()), "{address}");
        }
    }

    #[test]
    fn only_a_start_page_that_is_private_by_name_opens_its_host() {
        let cases = [
            ("http://shop:8093/", "shop", true),
            ("http://shop.symphony.svc/", "shop.symphony.svc", true),
            ("http://shop.home.arpa/", "shop.home.arpa", true),
            ("http://LOCALHOST/", "localhost", true),
            ("http://10.0.0.1/", "10.0.0.1", true),
            ("http://[::1]/", "[::1]", true),
            ("http://shop:8093/", "rabbitmq", false),
            ("http://10.0.0.1/", "10.0.0.2", false),
            ("http://shop.example.com/", "shop.example.com", false),
            ("http://notlocal.example/", "notlocal.example", false),
        ];
        for (start, host, expected) in cases {
            let start = [Url::parse(start).unwrap()];
            assert_eq!(Destinations::new(&start, false).may_be_private(host), expected, "{start:?} {host}");
            assert!(Destinations::new(&start, true).may_be_private(host));
        }
    }

    #[tokio::test]
    async fn a_name_is_judged_by_the_address_it_leads_to() {
        let start = [Url::parse("http://shop.example.com/").unwrap()];
        let name = || "localhost".parse::<Name>().unwrap();
        let refused = Destinations::new(&start, false).resolve(name()).await.err().unwrap();
        assert!(refused.is::<NotPublic>(), "{refused}");
        assert!(Destinations::new(&start, true).resolve(name()).await.unwrap().next().is_some());
    }
}
