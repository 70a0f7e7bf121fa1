//! Why a node cannot have the floating addresses.

use std::{io, net::IpAddr, time::Duration};

use ipnet::IpNet;
use thiserror::Error;

/// Why a node cannot have the floating addresses.
#[derive(Debug, Error)]
pub enum AddressError {
    /// The process lacks rights.
    #[error(
        "this process lacks {0}; run it as root, or with CAP_NET_ADMIN, CAP_NET_RAW and sockets of the families \
         AF_NETLINK and AF_PACKET"
    )]
    Rights(&'static str),
    /// No interface is in the subnet.
    #[error("no interface is in the subnet of {0}; bring one up, or name one: \"{0} dev NAME\"")]
    NoSubnet(IpNet),
    /// Several are.
    #[error("several interfaces are in the subnet of {0}; name one: \"{0} dev NAME\"")]
    Ambiguous(IpNet),
    /// The machine has lost its own address in the subnet.
    #[error("this machine has lost its own address in the subnet of {0}, which was on {1}; set it again")]
    SubnetGone(IpNet, String),
    /// The named interface does not exist.
    #[error("there is no interface {0}; `ip link` lists them")]
    NoInterface(String),
    /// The interface is switched off, or has no carrier.
    #[error("the link {0} is down")]
    LinkDown(String),
    /// Somebody else has configured the address.
    #[error("{0} is on this machine already, and not from this node; remove it there, or choose another address")]
    Foreign(IpAddr),
    /// No lifetime fits into the lease.
    #[error(
        "a lease of {} ms is too short for an address; give all members, boards too, this node's \
         node.election_timeout_min, or raise it for a slow network", .0.as_millis()
    )]
    ShortLease(Duration),
    /// The kernel has refused an address.
    #[error("the kernel refuses {0}: {1}")]
    Refused(IpAddr, #[source] io::Error),
    /// Another request has failed.
    #[error("cannot ask the kernel for its interfaces: {0}")]
    System(#[from] io::Error),
}

impl AddressError {
    /// Returns whether a node notices this without an attempt to set the addresses.
    pub(super) fn is_found_by_polling(&self) -> bool {
        !matches!(self, Self::ShortLease(_) | Self::Refused(..) | Self::System(_))
    }
}
