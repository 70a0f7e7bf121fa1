//! UDP: a socket, and the members' addresses.

use std::{collections::BTreeMap, io, net::SocketAddr, time::Duration};

use symphony_raft::NodeId;
use tokio::{
    net::{UdpSocket, lookup_host},
    sync::watch,
    task::JoinSet,
};

use crate::task;

/// The current addresses of the members.
pub type AddressBook = BTreeMap<NodeId, SocketAddr>;

/// Time between two look-ups of a name; a member that is moved is found within it.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(5);

/// The same while a name is unknown.
const LOOKUP_INTERVAL_UNKNOWN: Duration = Duration::from_millis(500);

/// Longest look-up of one name.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Opens a socket at `listen`; port 0 takes a free one.
///
/// # Errors
/// The address is in use, or does not belong to this machine.
pub async fn bind(listen: SocketAddr) -> io::Result<UdpSocket> {
    UdpSocket::bind(listen).await
}

/// The members' names: `host:port` of their sockets.
pub type Names = BTreeMap<NodeId, String>;

/// Looks up the members' names again and again, in a task of its own, so a slow name server delays no heartbeat. The
/// task ends when the receiver is dropped.
pub fn resolve(names: Names) -> watch::Receiver<AddressBook> {
    resolve_changing(watch::channel(names).1)
}

/// Like [`resolve`], for names that change.
pub fn resolve_changing(mut all_names: watch::Receiver<Names>) -> watch::Receiver<AddressBook> {
    let (sender, receiver) = watch::channel(AddressBook::new());
    task::spawn(async move {
        loop {
            let names = all_names.borrow_and_update().clone();
            sender.send_modify(|book| book.retain(|id, _| names.contains_key(id)));
            // One task for each name, so that the name of a dead member does not delay a new one.
            let _lookups: JoinSet<()> = names.into_iter().map(|(id, name)| look_up(id, name, sender.clone())).collect();
            tokio::select! {
                () = sender.closed() => return,
                Ok(()) = all_names.changed() => {}
            }
        }
    });
    receiver
}

/// Keeps the address of one member up to date. The last address stays while the name is unknown.
async fn look_up(id: NodeId, name: String, book: watch::Sender<AddressBook>) {
    loop {
        let mut interval = LOOKUP_INTERVAL_UNKNOWN;
        match tokio::time::timeout(LOOKUP_TIMEOUT, lookup_host(&name)).await {
            Ok(Ok(mut addresses)) => {
                if let Some(address) = addresses.next() {
                    book.send_if_modified(|book| book.insert(id, address) != Some(address));
                    interval = LOOKUP_INTERVAL;
                }
            }
            Ok(Err(error)) => tracing::debug!(member = id.0, name, %error, "name not found"),
            Err(_) => tracing::debug!(member = id.0, name, "name server silent"),
        }
        tokio::time::sleep(interval).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn names_and_addresses_are_found_and_unknown_ones_do_not_hold_the_others_up() {
        let names = [(1, "127.0.0.1:7400"), (2, "localhost:7401"), (3, "no.such.name.invalid:7402")];
        let mut book = resolve(names.map(|(id, name)| (NodeId(id), name.to_owned())).into());
        let found = tokio::time::timeout(Duration::from_secs(20), book.wait_for(|book| book.len() == 2)).await;
        let found = found.unwrap().unwrap().clone();
        assert_eq!(found[&NodeId(1)], SocketAddr::from(([127, 0, 0, 1], 7400)));
        assert_eq!(found[&NodeId(2)].port(), 7401);
    }
}
