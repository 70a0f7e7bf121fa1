//! `node.floating` on macOS, which refuses. Its safety relies on Linux to remove the addresses of a frozen node.

use std::{io, net::IpAddr, thread};

use symphony_adapters::{driver::Driver, http::Health};
use symphony_client::WebClient;
use symphony_config as config;

use crate::{NodeError, claim::Leases, election::directory::AddressBook, job::JobMonitor};

const REFUSAL: NodeError = NodeError::NeedsLinux("a floating address");

/// Refuses all addresses.
pub fn check(_: &config::Node) -> Result<(), NodeError> {
    Err(REFUSAL)
}

/// Refuses to look for the addresses of other tools.
pub fn find_strays(_: &config::Node) -> Result<Vec<IpAddr>, NodeError> {
    Err(REFUSAL)
}

pub(crate) fn start(
    _: &Driver,
    _: JobMonitor,
    _: &Health,
    _: &AddressBook,
    _: &WebClient,
) -> io::Result<(Leases, thread::JoinHandle<()>)> {
    Err(io::Error::other(REFUSAL))
}
