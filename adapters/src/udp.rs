//! UDP: a socket, and the members' addresses.

use std::{collections::BTreeMap, io, net::SocketAddr, time::Duration};

use symphony_raft::NodeId;
use tokio::{
    net::{UdpSocket, lookup_host},
    sync::watch,
    task::JoinSet,
    time::Instant,
};

use crate::{dual_stack, task};

/// Time between two look-ups of a name; a member that is moved is found within it.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(5);

/// The same while a name is unknown.
const LOOKUP_INTERVAL_UNKNOWN: Duration = Duration::from_millis(500);

/// Longest look-up of one name.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Time between two log lines about one name.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Opens a socket at `listen`; port 0 takes a free one. A socket at `[::]` takes IPv4 too.
pub async fn bind(listen: SocketAddr) -> io::Result<UdpSocket> {
    dual_stack::bind_udp(listen).await
}

/// The members' names: `host:port` of their sockets.
pub type Names = BTreeMap<NodeId, String>;

/// The first IPv4 and the first IPv6 address of a member.
pub(crate) type Candidates = [Option<SocketAddr>; 2];

/// Looks up the members' names again and again, and keeps the addresses that a socket at `own` can send to.
///
/// It runs in a task of its own, so a slow name server delays no heartbeat. The task ends when the receiver is dropped.
pub(crate) fn resolve(
    own: SocketAddr,
    mut all_names: watch::Receiver<Names>,
) -> watch::Receiver<BTreeMap<NodeId, Candidates>> {
    let (sender, receiver) = watch::channel(BTreeMap::new());
    task::spawn(async move {
        loop {
            let names = all_names.borrow_and_update().clone();
            sender.send_modify(|book| book.retain(|id, _| names.contains_key(id)));
            // One task for each name, so that the name of a dead member does not delay a new one.
            let mut lookups = JoinSet::new();
            for (id, name) in names {
                lookups.spawn(look_up(own, id, name, sender.clone()));
            }
            tokio::select! {
                () = sender.closed() => return,
                Ok(()) = all_names.changed() => {}
            }
        }
    });
    receiver
}

/// Keeps the address of one member up to date. The last address stays while the name is unknown.
async fn look_up(own: SocketAddr, id: NodeId, name: String, book: watch::Sender<BTreeMap<NodeId, Candidates>>) {
    let mut warned_at = None::<Instant>;
    let mut is_missed = false;
    loop {
        let found = match tokio::time::timeout(LOOKUP_TIMEOUT, lookup_host(&name)).await {
            Ok(Ok(addresses)) => candidates(own, &addresses.collect::<Vec<_>>()),
            Ok(Err(error)) => Err(format!("its name is unknown: {error}")),
            Err(_) => Err("the name server does not answer".to_owned()),
        };
        let interval = if found.is_ok() { LOOKUP_INTERVAL } else { LOOKUP_INTERVAL_UNKNOWN };
        match found {
            Ok(address) => {
                book.send_if_modified(|book| book.insert(id, address) != Some(address));
                if std::mem::take(&mut is_missed) {
                    tracing::info!(member = id.0, name, "found the address of a member");
                }
                if name.parse::<SocketAddr>().is_ok() {
                    // An address in numbers never changes.
                    return;
                }
            }
            Err(cause) if warned_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) => {
                warned_at = Some(Instant::now());
                is_missed = true;
                tracing::warn!(member = id.0, name, "cannot find the address of a member: {cause}");
            }
            Err(_) => {}
        }
        tokio::time::sleep(interval).await;
    }
}

fn candidates(own: SocketAddr, addresses: &[SocketAddr]) -> Result<Candidates, String> {
    let own = dual_stack::canonical(own);
    let first = |is_ipv4| {
        let address = addresses.iter().copied().map(dual_stack::canonical).find(|found| found.is_ipv4() == is_ipv4);
        address.filter(|_| dual_stack::is_dual(own) || own.is_ipv4() == is_ipv4)
    };
    match [first(true), first(false)] {
        [None, None] => Err(format!(
            "it has no {} address, and this node listens on {own}; give the member such an address, or listen on \
             [::]:{}, which takes IPv4 and IPv6",
            if own.is_ipv4() { "IPv4" } else { "IPv6" },
            own.port()
        )),
        found => Ok(found),
    }
}

#[cfg(test)]
mod tests {
    use symphony_test_support::in_time;

    use super::*;

    #[test]
    fn a_socket_gets_the_addresses_of_its_families() {
        let [v6, v4, other] = ["[2001:db8::1]:1", "192.0.2.1:1", "192.0.2.2:1"].map(|text| text.parse().unwrap());
        let of = |own: &str, addresses: &[SocketAddr]| candidates(own.parse().unwrap(), addresses).ok();
        assert_eq!(of("0.0.0.0:1", &[v6, v4, other]), Some([Some(v4), None]));
        assert_eq!(of("[::]:1", &[v6, v4, other]), Some([Some(v4), Some(v6)]));
        assert_eq!(of("[2001:db8::2]:1", &[v4, v6]), Some([None, Some(v6)]));
        assert_eq!(of("0.0.0.0:1", &[v6]), None);
        assert_eq!(of("[2001:db8::2]:1", &[v4]), None);
    }

    #[tokio::test]
    async fn names_and_addresses_are_found_and_unknown_ones_do_not_hold_the_others_up() {
        let names = [(1, "127.0.0.1:7400"), (2, "localhost:7401"), (3, "no.such.name.invalid:7402")];
        let (_, names) = watch::channel(names.map(|(id, name)| (NodeId(id), name.to_owned())).into());
        let mut book = resolve("0.0.0.0:1".parse().unwrap(), names);
        let found = in_time(book.wait_for(|book| book.len() == 2)).await;
        let found = found.unwrap().unwrap().clone();
        assert_eq!(found[&NodeId(1)][0].unwrap(), SocketAddr::from(([127, 0, 0, 1], 7400)));
        assert_eq!(found[&NodeId(2)][0].unwrap().port(), 7401);
    }
}
