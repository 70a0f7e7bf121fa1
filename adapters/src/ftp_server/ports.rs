//! Ports for passive data connections.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    ops::RangeInclusive,
};

use tokio::net::{TcpListener, TcpSocket};

/// Most connections that wait to be accepted: one of the client, and others of attackers who guess the port.
const BACKLOG: u32 = 16;

/// The range of ports for passive data connections.
#[derive(Clone, Debug)]
pub(super) struct PassivePorts {
    range: RangeInclusive<u16>,
}

impl PassivePorts {
    /// Checks a range. `0..=0` means any free port. Returns none for another range with port 0, and for an empty one.
    pub(super) fn new(range: RangeInclusive<u16>) -> Option<Self> {
        let is_any = range == (0..=0);
        (is_any || (*range.start() > 0 && !range.is_empty())).then_some(Self { range })
    }

    /// Listens on a free port of the range.
    pub(super) fn listen(&self, address: IpAddr) -> io::Result<TcpListener> {
        let mut outcome = Err(io::Error::from(io::ErrorKind::AddrInUse));
        for port in self.candidates() {
            let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
            // With a small range, a port must be reusable while its last connection is in TIME_WAIT.
            socket.set_reuseaddr(port != 0)?;
            outcome = socket.bind(SocketAddr::new(address, port)).and_then(|()| socket.listen(BACKLOG));
            if outcome.is_ok() {
                break;
            }
        }
        outcome
    }

    /// Returns each port of the range once. Starts with a random one, so that attackers cannot guess the next port.
    fn candidates(&self) -> impl Iterator<Item = u16> + use<> {
        let first = u32::from(*self.range.start());
        let count = u32::try_from(self.range.len()).unwrap_or(1);
        let from = getrandom::u32().unwrap_or(0) % count;
        (0..count).filter_map(move |step| u16::try_from(first + (from + step) % count).ok())
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, net::Ipv4Addr};

    use super::*;

    #[test]
    fn every_port_of_the_range_is_tried_once() {
        let ports = PassivePorts::new(65_530..=65_535).unwrap();
        let tried: Vec<u16> = ports.candidates().collect();
        assert_eq!(tried.len(), 6);
        assert_eq!(tried.into_iter().collect::<BTreeSet<_>>(), (65_530..=65_535).collect());
    }

    #[test]
    fn invalid_ranges_are_refused() {
        assert!(PassivePorts::new(RangeInclusive::new(2, 1)).is_none());
        assert!(PassivePorts::new(0..=100).is_none());
        assert!(PassivePorts::new(0..=0).is_some());
        assert!(PassivePorts::new(1..=u16::MAX).is_some());
    }

    #[tokio::test]
    async fn a_port_in_use_is_not_used_again() {
        let address = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let any = PassivePorts::new(0..=0).unwrap();
        let taken = any.listen(address).unwrap();
        let port = taken.local_addr().unwrap().port();
        let only = PassivePorts::new(port..=port).unwrap();
        assert!(only.listen(address).is_err());
    }
}
