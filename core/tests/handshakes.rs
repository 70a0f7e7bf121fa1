//! When handshakes are sent and answered, and what a flood of them costs.

use crate::common::{
    CLUSTER, HEARTBEAT, Host, START, State, TIMEOUT_MAX, config, keys, ms,
    peer::{
        MESSAGE, Peer, REPLY, REQUEST, acquainted_host, acquainted_state, agreeing, full_host, handshake, host,
        host_with_peers, known,
    },
    voters,
};
use symphony_raft::{Config, DatagramError, Incarnation, Member, NodeId, Role, Timing, secure::Handshake};

/// Returns at which of the next milliseconds the node sends a handshake request to a peer.
fn request_times(host: &mut Host, peer: &Peer, millis: u64) -> Vec<u64> {
    let mut times = Vec::new();
    for time in 0..millis {
        let is_request = |(to, datagram): &(_, Vec<u8>)| *to == peer.id && datagram[0] & 15 == REQUEST;
        if host.take_sent().iter().any(is_request) {
            times.push(time);
        }
        host.pass(1);
    }
    times
}

#[test]
fn a_node_asks_its_peers_at_growing_intervals_until_they_reply() {
    let (mut two, mut three) = (Peer::new(2), Peer::new(3));
    let mut host = host(State::with_value([1; 8]));
    assert_eq!(request_times(&mut host, &two, 3000), [0, 50, 150, 350, 750, 1550, 2750]);
    two.meet(&mut host);
    three.meet(&mut host);
    host.take_sent();
    let idle = (host.wake_at - host.now).as_millis();
    assert!(request_times(&mut host, &two, idle).is_empty());
    host.pass(1);
    assert_eq!(host.node.role(), Role::PreCandidate, "only the election wakes it");
}

/// The reply that asks may be lost.
#[test]
fn a_peer_that_has_restarted_is_asked_in_the_reply_and_again_soon() {
    let mut two = Peer::new(2);
    let mut host = host(State::with_value([1; 8]));
    request_times(&mut host, &two, 2000);
    host.receive(&two.request()).unwrap();
    let reply = two.take_latest(&mut host, REPLY);
    assert!(reply.wants_reply() && reply.answers == two.counter);
    assert_eq!(request_times(&mut host, &two, 300), [50, 100, 200]);
    let reply = two.reply(&host, reply.counter, &agreeing());
    assert_eq!(host.receive(&reply), Ok(()));
    assert_eq!(known(&host, &two), two.incarnation);

    // Also if it was known.
    two = two.run(2, 8);
    host.receive(&two.request()).unwrap();
    assert_eq!(request_times(&mut host, &two, 300), [50, 100, 200]);
}

#[test]
fn the_requests_of_one_peer_do_not_hasten_those_to_another() {
    let mut host = host(State::with_value([1; 8]));
    let (mut two, three) = (Peer::new(2), Peer::new(3));
    let mut times = Vec::new();
    for start in (0..1000).step_by(20) {
        host.receive(&two.request()).unwrap();
        times.extend(request_times(&mut host, &three, 20).into_iter().map(|time| start + time));
    }
    assert_eq!(times, [0, 50, 150, 350, 750]);
}

/// The peer may have restarted, and its request may have been lost.
#[test]
fn a_peer_is_asked_after_eight_messages_without_an_answer() {
    let (mut host, mut two, _) = host_with_peers();
    let (mut unanswered, mut was_heard, mut requests) = (0, false, 0);
    for _ in 0..6000 {
        host.pass(10);
        for received in two.take(&mut host) {
            if received.kind == MESSAGE {
                unanswered += 1;
            } else {
                assert_eq!(unanswered, 8);
                (unanswered, was_heard, requests) = (0, false, requests + 1);
            }
        }
        if unanswered == 3 && !was_heard {
            let question = two.question(&host);
            host.receive(&question).unwrap();
            two.take(&mut host);
            (unanswered, was_heard) = (1, true);
        }
    }
    assert!(requests > 3);
}

/// Two nodes may start at the same moment.
#[test]
fn requests_that_cross_are_both_answered() {
    let mut host = host(State::with_value([1; 8]));
    let mut two = Peer::new(2);
    let request = two.take_latest(&mut host, REQUEST);
    assert_eq!(request.counter, 1);
    host.receive(&two.request()).unwrap();
    assert!(two.take_latest(&mut host, REPLY).wants_reply(), "the request may be lost");
    let reply = two.reply(&host, request.counter, &agreeing());
    assert_eq!(host.receive(&reply), Ok(()));
}

/// Two nodes that refuse each other's incarnation would go on for ever.
#[test]
fn a_reply_to_a_reply_does_not_ask_for_another() {
    let mut host = host(State::with_value([1; 8]));
    let mut two = Peer::new(2);
    two.answer(&mut host, &Handshake { wants_reply: true, ..agreeing() }).unwrap();
    let reply = two.take_latest(&mut host, REPLY);
    assert_eq!((reply.wants_reply(), reply.answers), (false, two.counter));
}

/// Its receiver then decrypts it during any flood, if it has not restarted.
#[test]
fn a_request_names_the_known_session_of_its_receiver_and_the_digest_of_the_members() {
    for (mut host, known) in
        [(acquainted_host(), Peer::new(2).incarnation), (host(State::with_value([1; 8])), Incarnation::default())]
    {
        let session = known.session.0;
        let sent = host.sent.clone();
        assert!(sent.len() == 2 && sent.iter().all(|(_, datagram)| datagram[12..16] == session.to_le_bytes()));
        let expected = Handshake { known, ..agreeing() };
        assert_eq!(Peer::new(2).take_latest(&mut host, REQUEST).content, handshake(&expected));
    }
}

/// Such a peer may have had no place for the node, and then has not kept its statement.
#[test]
fn a_node_with_exclusive_leases_declares_them_again_to_a_peer_that_does_not_know_its_session() {
    let config = config(1, &voters(3), Timing::LOCAL, 5).with_exclusive_leases();
    let mut host = Host::new(config, acquainted_state(), START);
    host.poll();
    let mut two = Peer::new(2);
    two.answer(&mut host, &agreeing()).unwrap();

    host.receive(&informed_request(&mut two, &host)).unwrap();
    assert_eq!(request_times(&mut host, &two, HEARTBEAT + 1), [0; 0]);

    host.receive(&two.request()).unwrap();
    assert_eq!(request_times(&mut host, &two, HEARTBEAT + 1), [HEARTBEAT]);
}

/// With several named members, the others would get time to answer.
#[test]
fn the_only_member_that_a_joiner_has_named_retires_it_at_once() {
    let config = Config::join(CLUSTER, NodeId(1), &[Member::voter(2)], Timing::LOCAL, keys(), 5).unwrap();
    let mut host = Host::new(config, State::with_value([1; 8]), START);
    host.poll();

    let other_device = Incarnation { salt: [8; 8], ..host.node.incarnation() };
    Peer::new(2).answer(&mut host, &Handshake { known: other_device, ..agreeing() }).unwrap();
    assert!(host.saved.is_retired());
}

#[test]
fn a_request_with_the_id_of_the_node_itself_is_refused() {
    let mut host = full_host();
    let request = Peer::new(1).request_with_origin(&host);
    assert_eq!(host.receive(&request), Err(DatagramError::Sender));
}

/// Returns a request that names the present session of the node.
fn informed_request(peer: &mut Peer, host: &Host) -> Vec<u8> {
    let session = host.node.incarnation().session;
    peer.encrypt(REQUEST, Incarnation { session, ..Incarnation::default() }, 0, &handshake(&agreeing()))
}

fn forge(datagram: &[u8]) -> Vec<u8> {
    let mut forged = datagram.to_vec();
    forged[40] ^= 1;
    forged
}

/// Passes in datagrams, and returns how many were decrypted.
fn flood(host: &mut Host, datagrams: &[&[u8]]) -> usize {
    let results = (0..1000).map(|turn| host.receive(datagrams[turn % datagrams.len()]));
    results.filter(|result| *result != Err(DatagramError::Flood)).count()
}

#[test]
fn a_flood_of_requests_costs_little_and_does_not_delay_others() {
    let (mut host, mut two, mut three) = host_with_peers();
    host.pass(100);
    assert_eq!(flood(&mut host, &[&forge(&two.request())]), 16);
    assert_eq!(host.receive(&two.request()), Err(DatagramError::Flood));
    for datagram in [two.question(&host), informed_request(&mut two, &host), three.request()] {
        assert_eq!(host.receive(&datagram), Ok(()));
    }
    host.pass(10);
    assert_eq!([host.receive(&two.request()), host.receive(&two.request())], [Ok(()), Err(DatagramError::Flood)]);
    host.pass(160);
    assert_eq!((0..20).filter(|_| host.receive(&two.request()).is_ok()).count(), 16);
}

#[test]
fn all_strangers_share_one_limit() {
    let mut host = full_host();
    let requests: Vec<_> = (10..40).map(|id| Peer::new(id).request_with_origin(&host)).collect();
    assert_eq!(requests.iter().filter(|request| host.receive(request).is_ok()).count(), 16);
}

/// Neither knows the other's session, so genuine requests look like forged ones.
#[test]
fn two_restarted_nodes_meet_during_a_flood() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2).run(2, 9);
    assert_eq!(flood(&mut host, &[&forge(&two.request())]), 1000);
    two.meet(&mut host);
    assert_eq!(known(&host, &two), two.incarnation);
}

/// An attacker can read the present session, and can replay what other incarnations of a peer have sent.
#[test]
fn a_flood_from_refused_incarnations_costs_little_and_does_not_delay_the_peer() {
    let two = Peer::new(2);
    for mut refused in [two.run(0, 8), two.run(1, 8), two.copy(7)] {
        let mut host = acquainted_host();
        let replayed = informed_request(&mut refused, &host);
        assert_eq!(flood(&mut host, &[&replayed, &forge(&replayed)]), 16);
        assert_eq!(host.receive(&two.clone().request()), Ok(()));
        let mut restarted = two.run(2, 9);
        host.receive(&informed_request(&mut restarted, &host)).unwrap();
        let asked = restarted.take_latest(&mut host, REPLY).counter;
        let replies = [&mut refused, &mut restarted].map(|peer| peer.reply(&host, asked, &agreeing()));
        assert_eq!(replies.map(|reply| host.receive(&reply)), [Err(DatagramError::Flood), Ok(())]);
        host.pass(10);
        assert_eq!([host.receive(&replayed), host.receive(&replayed)], [Ok(()), Err(DatagramError::Flood)]);
    }
}

#[test]
fn replayed_requests_do_not_displace_the_latest() {
    let mut two = Peer::new(2);
    let (old, foreign, latest) = (two.run(0, 5).request(), two.copy(8).run(99, 5).request(), two.request());
    for requests in [[&old, &foreign, &latest], [&latest, &old, &foreign], [&foreign, &latest, &old]] {
        let mut host = acquainted_host();
        host.take_sent();
        for request in requests {
            host.node.handle_datagram(host.now, &mut request.clone()).unwrap();
        }
        host.poll();
        assert_eq!(two.take_latest(&mut host, REPLY).answers, two.counter);
        assert_eq!(host.sent.len(), 0);
    }
}

/// Each replay makes the node ask the near peer again. Replies of the far peer take longer than the node waits between two
/// requests, so they answer an earlier one.
#[test]
fn replayed_requests_of_a_near_peer_do_not_keep_a_far_peer_unknown() {
    let mut host = host(State::with_value([1; 8]));
    let (mut near, mut far) = (Peer::new(2), Peer::new(3));
    let replayed = near.run(0, 5).request();
    let mut in_transit = Vec::new();
    for time in 0..10 * TIMEOUT_MAX {
        if time % 25 == 0 {
            let _ = host.receive(&replayed);
        }
        for request in near.take(&mut host).into_iter().filter(|received| received.kind == REQUEST) {
            let reply = near.reply(&host, request.counter, &agreeing());
            let _ = host.receive(&reply);
        }
        for request in far.take(&mut host).into_iter().filter(|received| received.kind == REQUEST) {
            in_transit.push((host.now + ms(80), far.reply(&host, request.counter, &agreeing())));
        }
        let now = host.now;
        for (_, reply) in in_transit.extract_if(.., |(arrival, _)| *arrival <= now) {
            let _ = host.receive(&reply);
        }
        host.pass(1);
    }
    assert_eq!((known(&host, &near), known(&host, &far)), (near.incarnation, far.incarnation));
}
