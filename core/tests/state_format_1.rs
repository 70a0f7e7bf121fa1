//! States of release 0.0.

use symphony_raft::{Boot, DocumentVersion, Incarnation, KnownPeer, NodeId, Session, StateError, Term, Timing};

use crate::common::{Host, START, State, config, peer::acquainted_state, voters};

/// Salt, boot 3, term 300, a vote for node 2, not retired, and two peers, each with id, salt, boot and session.
const STATE: &[u8] = b"own salt\x03\xac\x02\x01\x02\x00\x02\x03salt of3\x05\x81\x01\x02salt of2\x04\x07";

#[test]
fn a_state_keeps_term_vote_and_incarnations_and_takes_the_members_from_the_configuration() {
    let state = State::decode_format_1(STATE).unwrap();
    assert_eq!((state.id(), state.boot()), (None, Boot(3)));
    let host = Host::new(config(1, &voters(3), Timing::LOCAL, 5), state, START);
    let state = host.node.state();
    assert_eq!((state.salt(), state.boot(), state.is_retired()), (*b"own salt", Boot(4), false));
    assert_eq!((state.id(), state.term(), state.vote()), (Some(NodeId(1)), Term(300), Some(NodeId(2))));
    let peer = |id, salt: &[u8; 8], boot, session| KnownPeer {
        id: NodeId(id),
        incarnation: Incarnation { salt: *salt, boot: Boot(boot), session: Session(session) },
    };
    assert_eq!(state.peers(), [peer(3, b"salt of3", 5, 129), peer(2, b"salt of2", 4, 7)]);
    assert_eq!(state.document().version(), DocumentVersion::FIRST);
    assert!(state.document().members().eq(voters(3)));
}

#[test]
fn a_state_has_numbers_of_variable_width_and_no_further_bytes() {
    let bytes = [1, 2, 3, 4, 5, 6, 7, 8, 3, 0xAC, 2, 1, 0xC8, 1, 0, 1, 2, 9, 9, 9, 9, 9, 9, 9, 9, 4, 0x80, 1];
    let incarnation = Incarnation { salt: [9; 8], boot: Boot(4), session: Session(128) };

    let state = State::decode_format_1(&bytes).unwrap();
    assert_eq!((state.salt(), state.boot(), state.is_retired()), ([1, 2, 3, 4, 5, 6, 7, 8], Boot(3), false));
    assert_eq!((state.term(), state.vote()), (Term(300), Some(NodeId(200))));
    assert_eq!(state.peers(), [KnownPeer { id: NodeId(2), incarnation }]);

    assert_eq!(State::decode_format_1(&[&bytes[..], &[0]].concat()), Err(StateError::Corrupt));
}

#[test]
fn a_cut_state_is_damaged_and_one_of_a_later_format_is_unknown() {
    for length in 0..STATE.len() {
        assert_eq!(State::decode_format_1(&STATE[..length]), Err(StateError::Corrupt), "{length}");
    }
    let mut later = acquainted_state().encode(&mut [0; State::SIZE_MAX]).unwrap().to_vec();
    assert!(!State::is_of_later_format(&later) && !State::is_of_later_format(STATE));
    later[0] += 1;
    assert!(State::is_of_later_format(&later));
    assert_eq!(State::decode_format_1(&later), Err(StateError::UnknownFormat));
}
