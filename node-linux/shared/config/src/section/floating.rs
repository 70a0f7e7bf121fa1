//! An entry of `node.floating`.

use std::{fmt, net::IpAddr, str::FromStr};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// Longest name of an interface, in bytes.
const NAME_SIZE_MAX: usize = 15;

/// An address for the leader, written as for `ip address add`: `192.0.2.10/24`, or `192.0.2.10/24 dev eth0`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct FloatingAddress {
    /// The address, with the length of its subnet's prefix.
    pub net: IpNet,
    /// The name of the interface. By default, the one with an address in whose subnet this one lies.
    pub interface: Option<String>,
}

impl TryFrom<String> for FloatingAddress {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let expected =
            || format!("{text:?}: expected an address like \"192.0.2.10/24\" or \"2001:db8::10/64 dev eth0\"");
        let (net, interface) = match text.split_whitespace().collect::<Vec<_>>()[..] {
            [net] => (net, None),
            [net, "dev", name] if name.len() <= NAME_SIZE_MAX => (net, Some(name.to_owned())),
            _ => return Err(expected()),
        };
        // The parser of `IpNet` takes 010 for 10, which other programs take for 8.
        let (address, length) = net.split_once('/').ok_or_else(expected)?;
        let parsed = IpAddr::from_str(address).ok().zip(length.parse().ok().filter(|length| *length > 0));
        let net = parsed.and_then(|(address, length)| IpNet::new(address, length).ok()).ok_or_else(expected)?;
        let address = net.addr();
        let is_edge = net.prefix_len() + 1 < net.max_prefix_len()
            && (address == net.network() || address.is_ipv4() && address == net.broadcast());
        if is_edge || address.is_unspecified() || address.is_loopback() || address.is_multicast() {
            return Err(format!("{net} cannot be the address of a machine; choose a free one of your subnet"));
        }
        Ok(Self { net, interface })
    }
}

impl From<FloatingAddress> for String {
    fn from(address: FloatingAddress) -> Self {
        address.to_string()
    }
}

impl fmt::Display for FloatingAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.net)?;
        self.interface.iter().try_for_each(|name| write!(f, " dev {name}"))
    }
}
