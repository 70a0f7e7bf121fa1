//! Names and addresses of hosts, as URLs and settings have them.

use std::net::IpAddr;

/// Returns whether `host` is `localhost` or a loopback address. An IPv6 address may stand in brackets.
#[must_use]
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
