//! An attacker on the network can drop datagrams, but cannot forge, replay or redirect them.

use crate::common::{
    CLUSTER, Host, KEY_ID, SECRET, message,
    peer::{DOCUMENT, MESSAGE, Peer, REQUEST, acquainted_host, full_host, handshake, restart},
    voters,
};
use proptest::prelude::*;
use symphony_raft::{
    Body, Boot, DATAGRAM_SIZE_MAX, DatagramError, Document, DocumentVersion, Duration, Incarnation, Instant, Key,
    KeyRing, Member, Message, Node, Session, Term, Verdict, decode, encode, secure::Handshake,
};

#[test]
fn a_datagram_is_refused_for_its_first_mistake() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2);
    let good = two.question(&host);
    let with = |at: usize, byte: u8| {
        let mut datagram = good.clone();
        datagram[at] = byte;
        datagram
    };
    let resized = |size: usize| {
        let mut datagram = good.clone();
        datagram.resize(size, 0);
        datagram
    };
    let request = two.request();
    let other_cipher = if cfg!(feature = "ascon") { 0x10 } else { 0x20 };
    let counter_zero = Peer { counter: u32::MAX, ..two.clone() }.question(&host);
    let cases = [
        ("empty", vec![], DatagramError::Malformed),
        ("shorter than a header", resized(19), DatagramError::Malformed),
        ("only a header", resized(20), DatagramError::Malformed),
        ("without a whole tag", resized(35), DatagramError::Malformed),
        ("a handshake without its whole header", request[..35].to_vec(), DatagramError::Malformed),
        ("a handshake without a whole tag", request[..51].to_vec(), DatagramError::Malformed),
        ("cut", resized(good.len() - 1), DatagramError::Forged),
        ("a byte too long", resized(good.len() + 1), DatagramError::Forged),
        ("as long as the longest message", resized(99), DatagramError::Forged),
        ("longer than any message", resized(100), DatagramError::TooLong),
        ("the whole buffer", resized(DATAGRAM_SIZE_MAX), DatagramError::TooLong),
        ("version 0", with(0, 0), DatagramError::Version),
        ("another cipher", with(0, other_cipher), DatagramError::Version),
        ("an unknown kind", with(0, good[0] | 4), DatagramError::Version),
        ("another cluster", with(6, 2), DatagramError::Cluster),
        ("for another node", with(4, 2), DatagramError::Receiver),
        ("from the node itself", with(2, 1), DatagramError::Sender),
        ("from a stranger", with(2, 4), DatagramError::Sender),
        ("from another run of the sender", with(8, 9), DatagramError::Session),
        ("for another run of the receiver", with(12, good[12] ^ 1), DatagramError::Session),
        ("counter 0", counter_zero, DatagramError::Replayed),
        ("an unknown key", with(1, 2), DatagramError::Key),
        ("another counter", with(16, 77), DatagramError::Forged),
    ];
    for (name, datagram, error) in &cases {
        assert_eq!(host.receive(datagram), Err(*error), "{name}");
    }
    assert!(DatagramError::TooLong.to_string().contains("whole buffer"));
    assert!(two.take(&mut host).iter().all(|received| received.kind != MESSAGE));
    assert_eq!(host.receive(&good), Ok(()));
    assert!(two.take(&mut host).iter().any(|received| received.kind == MESSAGE));
    let stats = host.node.stats();
    assert_eq!((stats.datagrams_accepted, stats.datagrams_refused), (1, u32::try_from(cases.len()).unwrap()));
}

/// Its sender is a member, with a fault or of a later version.
#[test]
fn authentic_content_that_cannot_be_decoded_is_refused() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2);
    for content in [&b""[..], &[0; 45], &[0xFF; 45], b"\x00\x09", b"\x00\x02\x01\x00"] {
        let datagram = two.encrypt(MESSAGE, host.node.incarnation(), 0, content);
        assert_eq!(host.receive(&datagram), Err(DatagramError::Malformed));
    }
    let short = two.encrypt(REQUEST, Incarnation::default(), 0, &handshake(&Handshake::default())[..28]);
    assert_eq!(host.receive(&short), Err(DatagramError::Malformed));
}

#[test]
fn a_datagram_counts_once_and_up_to_63_later_ones_may_overtake_it() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2);
    let datagrams: Vec<_> = (0..70).map(|_| two.question(&host)).collect();
    for (number, result) in [
        (69, Ok(())),
        (69, Err(DatagramError::Replayed)),
        (6, Ok(())),
        (6, Err(DatagramError::Replayed)),
        (5, Err(DatagramError::Replayed)),
        (40, Ok(())),
    ] {
        assert_eq!(host.receive(&datagrams[number]), result, "{number}");
    }
}

#[test]
fn the_oldest_datagram_in_the_window_counts_once() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2);
    let datagrams: Vec<_> = (0..64).map(|_| two.question(&host)).collect();
    host.receive(&datagrams[63]).unwrap();

    assert_eq!(host.receive(&datagrams[0]), Ok(()));
    assert_eq!(host.receive(&datagrams[0]), Err(DatagramError::Replayed));
}

/// A forged high counter would shut out the true sender. And with plaintext that is not authentic, an attacker could try out
/// changes.
#[test]
fn a_forged_datagram_does_not_move_the_replay_window_and_is_not_decrypted() {
    let mut host = acquainted_host();
    let mut two = Peer::new(2);
    let mut forged = two.question(&host);
    forged[16..20].fill(0xFF);
    assert_eq!(host.receive(&forged), Err(DatagramError::Forged));
    assert_eq!(host.receive(&two.question(&host)), Ok(()));

    let mut forged = two.encrypt(MESSAGE, host.node.incarnation(), 0, b"plaintext");
    *forged.last_mut().unwrap() ^= 1;
    assert_eq!(host.node.handle_datagram(host.now, &mut forged), Err(DatagramError::Forged));
    assert_ne!(forged[20..29], *b"plaintext");
}

#[test]
fn a_datagram_counts_only_between_the_present_runs_of_both_nodes() {
    let mut host = acquainted_host();
    let two = Peer::new(2);
    let early = two.clone().question(&host);
    let state = host.saved.clone();
    restart(&mut host, state);
    assert_eq!(host.receive(&early), Err(DatagramError::Session));
    let own = host.node.incarnation();
    for (receiver, sender, error) in [
        (Incarnation { boot: Boot(1), ..own }, two.clone(), DatagramError::Forged),
        (Incarnation { salt: [7; 8], ..own }, two.clone(), DatagramError::Forged),
        (own, two.run(2, 7), DatagramError::Forged),
        (own, two.copy(7), DatagramError::Forged),
        (own, two.run(1, 8), DatagramError::Session),
    ] {
        let datagram = sender.clone().encrypt(MESSAGE, receiver, 0, b"\0\0\0");
        assert_eq!(host.receive(&datagram), Err(error), "{receiver:?} {sender:?}");
    }
    assert_eq!(host.receive(&two.clone().question(&host)), Ok(()));
}

#[test]
fn a_node_does_not_accept_its_own_datagrams() {
    let mut host = acquainted_host();
    let question = Peer::new(2).question(&host);
    host.receive(&question).unwrap();
    let sent = host.take_sent();
    assert!(sent.len() >= 3);
    for (_, mut datagram) in sent {
        assert_eq!(host.receive(&datagram), Err(DatagramError::Receiver));
        datagram.copy_within(2..4, 4);
        assert_eq!(host.receive(&datagram), Err(DatagramError::Sender));
        datagram[2] = 2;
        assert!(host.receive(&datagram).is_err());
    }
}

/// Two datagrams with one nonce reveal their contents, and let an attacker forge a third.
#[test]
fn a_visitor_that_becomes_a_peer_gets_no_counter_twice() {
    let mut host = full_host();
    let mut visitor = Peer::new(9);
    let request = visitor.request_with_origin(&host);
    host.receive(&request).unwrap();

    // The request arrives again, and the document that adds the visitor follows before the node has answered.
    host.node.handle_datagram(host.now, &mut request.clone()).unwrap();
    let document = visitor.encrypt(DOCUMENT, host.node.incarnation(), 0, &document_with_node_9(&host));
    host.receive(&document).unwrap();

    let counters: Vec<_> = visitor.take(&mut host).iter().map(|received| received.counter).collect();
    assert!(counters.len() > 1 && counters.is_sorted_by(|earlier, later| earlier < later), "{counters:?}");
}

/// A node that is restored from an old state counts the same boot again.
#[test]
fn the_document_of_a_visitor_counts_only_for_the_present_session() {
    let mut host = full_host();
    let mut visitor = Peer::new(9);
    host.receive(&visitor.request_with_origin(&host)).unwrap();
    let content = document_with_node_9(&host);

    let own = host.node.incarnation();
    let earlier = Incarnation { session: Session(own.session.0 ^ 1), ..own };
    assert_eq!(host.receive(&visitor.encrypt(DOCUMENT, earlier, 0, &content)), Err(DatagramError::Sender));
    assert_eq!(host.receive(&visitor.encrypt(DOCUMENT, own, 0, &content)), Ok(()));
}

/// The visitor then sends its document.
#[test]
fn a_visitor_is_told_the_version_of_the_document_only_if_it_has_a_newer_one() {
    let mut host = full_host();
    let mut visitor = Peer::new(9);
    host.receive(&visitor.request_with_origin(&host)).unwrap();
    host.take_sent();

    let own = host.node.document().version();
    let newer = DocumentVersion { number: own.number + 1, ..own };
    for (document, expected) in [(DocumentVersion::default(), vec![]), (own, vec![]), (newer, vec![own])] {
        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        let size = encode(&Message { document, ..message(0, Body::CompareDocuments) }, &mut buffer).unwrap();
        host.receive(&visitor.encrypt(MESSAGE, host.node.incarnation(), 0, &buffer[..size])).unwrap();

        let told: Vec<_> = visitor.take(&mut host).iter().map(|received| received.message().document).collect();
        assert_eq!(told, expected, "{document:?}");
    }
}

/// Encodes a document of node 9, in which it has replaced node 7.
fn document_with_node_9(host: &Host) -> Vec<u8> {
    let version = DocumentVersion { term: Term(1), number: 2 };
    let origin = host.node.document().origin();
    let document = Document::<6, 0>::with(version, origin, Member::voter(9), &voters(6), &[]).unwrap();
    postcard::to_slice(&document, &mut [0; DATAGRAM_SIZE_MAX]).unwrap().to_vec()
}

#[test]
fn datagrams_of_another_cluster_or_with_another_key_are_refused() {
    let mut host = acquainted_host();
    let mut near_cluster = CLUSTER;
    near_cluster.0[15] ^= 1;
    let mut other_cluster = CLUSTER;
    other_cluster.0[1] ^= 1;
    let two = Peer::new(2);
    for (mut peer, error) in [
        (Peer { key: (KEY_ID, [8; 32]), ..two.clone() }, DatagramError::Forged),
        (Peer { key: (KEY_ID + 1, SECRET), ..two.clone() }, DatagramError::Key),
        (Peer { cluster: near_cluster, ..two.clone() }, DatagramError::Forged),
        (Peer { cluster: other_cluster, ..two.clone() }, DatagramError::Cluster),
    ] {
        let (message, request, reply) =
            (peer.question(&host), peer.request(), peer.reply(&host, 1, &Handshake::default()));
        for datagram in [message, request, reply] {
            assert_eq!(host.receive(&datagram), Err(error));
        }
    }
}

/// First all members accept the new key, then they use it, then they forget the old one.
#[test]
fn keys_are_changed_without_a_gap() {
    let (old, new) = (Key::new(KEY_ID, SECRET), Key::new(2, [4; 32]));
    let mut host = acquainted_host();
    let (mut with_old, mut with_new) = (Peer::new(2), Peer { key: (2, [4; 32]), ..Peer::new(3) });
    for (keys, accepts_old, accepts_new, key_id) in [
        (KeyRing::new(old.clone()), true, false, 1),
        (KeyRing::new(old.clone()).also_accepting(new.clone()), true, true, 1),
        (KeyRing::new(new.clone()).also_accepting(old), true, true, 2),
        (KeyRing::new(new), false, true, 2),
    ] {
        host.node.set_keys(keys);
        host.take_sent();
        for (peer, is_accepted) in [(&mut with_old, accepts_old), (&mut with_new, accepts_new)] {
            let datagram = peer.question(&host);
            assert_eq!(host.receive(&datagram), if is_accepted { Ok(()) } else { Err(DatagramError::Key) });
        }
        let sent = host.take_sent();
        assert!(!sent.is_empty() && sent.iter().all(|(_, datagram)| datagram[1] == key_id));
    }
}

#[test]
fn debug_output_does_not_show_keys() {
    let text = format!("{:?}", KeyRing::new(Key::new(3, [0xAB; 32])));
    assert!(text.contains("Key(3)") && !text.to_lowercase().contains("ab") && !text.contains("171"), "{text}");
}

/// Numbers of every length.
fn time() -> impl Strategy<Value = Instant> {
    (any::<u64>(), 0..64_u32).prop_map(|(number, shift)| Instant::from_micros(number >> shift))
}

fn body() -> impl Strategy<Value = Body> {
    let duration = || time().prop_map(|time| time - Instant::MIN);
    let verdict = || {
        prop_oneof![
            Just(Verdict::Granted),
            duration().prop_map(|ago| Verdict::LeaderHeard { ago }),
            Just(Verdict::JustStarted),
            Just(Verdict::StaleTerm),
            Just(Verdict::AlreadyVoted),
            Just(Verdict::OldDocument),
        ]
    };
    prop_oneof![
        (time(), prop::option::of(time())).prop_map(|(sent, echo)| Body::Heartbeat { sent, echo }),
        (prop::option::of(time()), time(), duration(), any::<bool>())
            .prop_map(|(echo, sent, promise, available)| { Body::HeartbeatReply { echo, sent, promise, available } }),
        time().prop_map(|round| Body::RequestPreVote { round }),
        (time(), verdict(), time())
            .prop_map(|(round, verdict, sent)| { Body::RequestPreVoteReply { round, verdict, sent } }),
        prop::option::of(any::<u64>()).prop_map(|term| Body::RequestVote { released_term: term.map(Term) }),
        (verdict(), time()).prop_map(|(verdict, sent)| Body::RequestVoteReply { verdict, sent }),
        prop::option::of(time()).prop_map(|echo| Body::TimeoutNow { echo }),
    ]
}

proptest! {
    #[test]
    fn a_message_is_decoded_whole_or_not_at_all(term: u64, body in body(), cut: prop::sample::Index) {
        let message = message(term, body);
        let mut buffer = [0; 64];
        let size = encode(&message, &mut buffer).unwrap();
        prop_assert_eq!(decode(&buffer[..size]), Some(message));
        prop_assert_eq!(decode(&buffer[..cut.index(size)]), None);
        prop_assert_eq!(decode(&buffer[..=size]), None);
        prop_assert_eq!(encode(&message, &mut [0; 64][..cut.index(size)]), None);
    }

    #[test]
    fn no_bytes_make_the_decoder_panic(bytes in prop::collection::vec(prop_oneof![0..8_u8, any::<u8>()], 0..60)) {
        let _ = decode(&bytes);
    }
}

/// A handshake is the longest datagram, and the limit for what is received.
#[test]
fn the_longest_message_fits_into_a_datagram() {
    let (time, ago) = (Instant::MAX, Duration::MAX);
    for body in [
        Body::HeartbeatReply { echo: Some(time), sent: time, promise: ago, available: true },
        Body::RequestPreVoteReply { round: time, verdict: Verdict::LeaderHeard { ago }, sent: time },
    ] {
        let mut host = acquainted_host();
        let datagram = Peer::new(2).message(&host, u64::MAX, body);
        assert_eq!((host.receive(&datagram), host.node.term()), (Ok(()), Term(u64::MAX)));
    }
    // A few bytes for a heartbeat, because a leader sends many.
    let mut host = acquainted_host();
    let heartbeat = |host: &Host, term, time| {
        let body = Body::Heartbeat { sent: Instant::from_secs(time), echo: Some(Instant::from_secs(time)) };
        Peer::new(2).message(host, term, body).len()
    };
    assert_eq!([heartbeat(&host, 1, 0), heartbeat(&host, 300, 86_400 * 365)], [43, 56]);
    assert!(host.take_sent().iter().all(|(_, datagram)| datagram.len() == 81), "handshakes");
}

#[test]
fn the_smallest_buffer_holds_the_longest_message_and_the_longest_document() {
    // The header and the tag take 36 bytes. The longest message has 63, and a document without peers and value 32.
    assert_eq!(Node::<1>::BUFFER_SIZE_MIN, 36 + 63);
    assert_eq!(Node::<6, 100>::BUFFER_SIZE_MIN, 36 + 32 + 6 * 4 + 100);
}
