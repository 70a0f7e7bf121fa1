//! Limits for connections that have not logged in.

use std::{
    net::{IpAddr, Ipv6Addr},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use tokio_util::sync::CancellationToken;

/// Most connections that have not logged in.
const GUESTS_MAX: usize = 128;
/// The same for each address.
const GUESTS_PER_ADDRESS_MAX: usize = 16;

/// The connections that have not logged in.
///
/// A new connection is always accepted. If there are too many, the oldest connection of the address with the most is
/// closed. A client that knows the password logs in long before that, so a flood only closes connections of attackers.
#[derive(Debug, Default)]
pub(super) struct Guests {
    /// The oldest first.
    guests: Mutex<Vec<Guest>>,
    next_id: AtomicU64,
}

#[derive(Debug)]
struct Guest {
    id: u64,
    address: IpAddr,
    displaced: CancellationToken,
}

/// Counts a connection until it has logged in. Drop it then.
#[derive(Debug)]
pub(super) struct GuestPlace {
    guests: Arc<Guests>,
    id: u64,
    displaced: CancellationToken,
}

impl Guests {
    pub(super) fn enter(self: &Arc<Self>, address: IpAddr) -> GuestPlace {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let displaced = CancellationToken::new();
        let address = subscriber(address);
        let mut guests = self.lock();
        let count = |address| guests.iter().filter(|guest| guest.address == address).count();
        let crowded = if count(address) >= GUESTS_PER_ADDRESS_MAX {
            Some(address)
        } else if guests.len() >= GUESTS_MAX {
            guests.iter().map(|guest| guest.address).max_by_key(|address| count(*address))
        } else {
            None
        };
        if let Some(oldest) = guests.iter().position(|guest| Some(guest.address) == crowded) {
            guests.remove(oldest).displaced.cancel();
        }
        guests.push(Guest { id, address, displaced: displaced.clone() });
        drop(guests);
        GuestPlace { guests: self.clone(), id, displaced }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Guest>> {
        self.guests.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl GuestPlace {
    /// Waits until this connection has to close for a newer one.
    pub(super) async fn displaced(&self) {
        self.displaced.cancelled().await;
    }
}

impl Drop for GuestPlace {
    fn drop(&mut self) {
        self.guests.lock().retain(|guest| guest.id != self.id);
    }
}

/// Returns the part of an address that identifies a subscriber. For IPv6, these are the first 64 bits, because the
/// subscriber can choose the others.
pub(super) fn subscriber(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => IpAddr::V4(address),
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(host: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, host])
    }

    fn is_in(place: &GuestPlace) -> bool {
        !place.displaced.is_cancelled()
    }

    #[test]
    fn an_address_with_too_many_connections_loses_its_oldest() {
        let guests = Arc::new(Guests::default());
        let other = guests.enter(address(1));
        let places: Vec<_> = (0..GUESTS_PER_ADDRESS_MAX + 3).map(|_| guests.enter(address(2))).collect();
        assert!(is_in(&other));
        assert_eq!(places.iter().position(is_in), Some(3));
        assert!(places[3..].iter().all(is_in));
    }

    #[test]
    fn a_flood_does_not_close_the_connection_of_another_address() {
        let guests = Arc::new(Guests::default());
        let single = guests.enter(address(0));
        let crowd: Vec<_> = (0..4 * GUESTS_MAX).map(|i| guests.enter(address((1 + i % 20) as u8))).collect();
        assert!(is_in(&single));
        assert_eq!(crowd.iter().filter(|place| is_in(place)).count(), GUESTS_MAX - 1);
        assert!(is_in(crowd.last().unwrap()));
    }

    #[test]
    fn a_closed_connection_is_no_longer_counted() {
        let guests = Arc::new(Guests::default());
        for _ in 0..3 * GUESTS_MAX {
            drop(guests.enter(address(1)));
        }
        assert!(guests.lock().is_empty());
    }

    #[test]
    fn all_addresses_of_an_ipv6_subscriber_count_as_one() {
        let subscribers = ["2001:db8::1", "2001:db8::ffff:2", "2001:db8:0:1::1", "::ffff:192.0.2.1"];
        let subscribers = subscribers.map(|address| subscriber(address.parse().unwrap()).to_string());
        assert_eq!(subscribers, ["2001:db8::", "2001:db8::", "2001:db8:0:1::", "192.0.2.1"]);
    }
}
