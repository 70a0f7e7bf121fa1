//! Checks the network addresses of a site's pages. Private addresses are refused unless the configuration allows them.
//!
//! A page can redirect to an address that only the scraper's network can reach (server-side request forgery). Checking
//! the host name is not enough, because its owner can change the address at any time. So names are checked when they
//! are resolved for a connection, and addresses in URLs before that.

use std::{collections::BTreeSet, net::IpAddr};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use symphony_config::{is_listed, is_local, is_public};
use thiserror::Error;
use url::{Host, Url};

/// The allowed addresses of a site.
#[derive(serde::Serialize)]
pub(crate) struct Destinations {
    /// Hosts that may have private addresses.
    private_hosts: BTreeSet<String>,
    /// Whether all hosts may have private addresses.
    private_network: bool,
    /// The setting that would allow a private address.
    remedy: &'static str,
}

/// A host without a public address.
#[derive(Debug, Error)]
#[error("{host} is at {address}, which is not a public address: if that is intended, set {remedy}")]
pub(crate) struct NotPublic {
    host: String,
    address: IpAddr,
    remedy: &'static str,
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
        let private_hosts = private.filter_map(Url::host_str).map(str::to_owned).collect();
        Self { private_hosts, private_network, remedy: "private_network for this site or feed" }
    }

    /// Allows public addresses, and the hosts of `api.private_hosts` if a start page is on one of them. So a site that
    /// starts only on the internet cannot lead the scraper to these hosts.
    pub(crate) fn public_or_listed(start: &[Url], listed: &[String]) -> Self {
        let mut private_hosts = BTreeSet::new();
        if start.iter().any(|url| is_listed(url, listed)) {
            private_hosts.extend(listed.iter().map(|host| host.to_ascii_lowercase()));
        }
        Self {
            private_hosts,
            private_network: false,
            remedy: "api.private_network or api.private_hosts on the web nodes",
        }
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
        Err(NotPublic { host: host.to_owned(), address, remedy: self.remedy })
    }

    /// Refuses a URL whose host has a private address, for a request through a proxy. A name that this machine
    /// cannot resolve is left to the proxy.
    pub(crate) async fn check_name(&self, url: &Url) -> Result<(), NotPublic> {
        let Some(host) = url.domain().filter(|host| !self.may_be_private(host)) else { return Ok(()) };
        let found = tokio::net::lookup_host((host, 0)).await.into_iter().flatten();
        match found.map(|at| at.ip()).find(|address| !is_public(*address)) {
            Some(address) => Err(NotPublic { host: host.to_owned(), address, remedy: self.remedy }),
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
        let remedy = self.remedy;
        Box::pin(async move {
            let found: Vec<_> = tokio::net::lookup_host((host.as_str(), 0)).await?.collect();
            let allowed: Vec<_> = found.iter().copied().filter(|at| may_be_private || is_public(at.ip())).collect();
            match found.first() {
                Some(refused) if allowed.is_empty() => Err(NotPublic { host, address: refused.ip(), remedy }.into()),
                _ => Ok(Box::new(allowed.into_iter()) as Addrs),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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

    #[test]
    fn listed_hosts_are_open_only_to_a_site_that_starts_on_one() {
        let listed = ["Shop".to_owned(), "10.0.0.1".to_owned()];
        let cases = [
            ("http://shop:8093/", "shop", true),
            ("http://shop:8093/", "10.0.0.1", true),
            ("http://shop:8093/", "rabbitmq", false),
            ("http://rabbitmq/", "rabbitmq", false),
            ("http://shop.example.com/", "shop", false),
        ];
        for (start, host, expected) in cases {
            let destinations = Destinations::public_or_listed(&[Url::parse(start).unwrap()], &listed);
            assert_eq!(destinations.may_be_private(host), expected, "{start} {host}");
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
