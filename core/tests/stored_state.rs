//! The form of the persistent state for serde.

use symphony_raft::{
    Boot, Document, DocumentVersion, Duration, Incarnation, KnownPeer, Member, NodeId, PersistentState, Session,
    StoredState, Term, Timing,
};

use crate::common::{Cluster, SECOND, State, VALUE_MAX, ms};

type Stored = StoredState<6, VALUE_MAX>;

const PROMISES: [Option<Duration>; 4] = [None, Some(Duration::ZERO), Some(ms(150)), Some(Duration::from_secs(3600))];

/// What releases 0.1 and 0.2 write of [`state`] with postcard.
const RELEASED_POSTCARD: &str = "0101010101010101 02010000 ac02 010200 00 01 0200 0202020202020202 01000000 07000000 \
                                 ac02 03 07 0100 00 00 01 0200 01 00 02 6869";

/// The same with `serde_json`.
const RELEASED_JSON: &str = concat!(
    r#"{"salt":[1,1,1,1,1,1,1,1],"boot":[2,1,0,0],"term":300,"vote":[2,0],"retired":false,"#,
    r#""peers":[{"id":[2,0],"incarnation":{"salt":[2,2,2,2,2,2,2,2],"boot":[1,0,0,0],"session":[7,0,0,0]}}],"#,
    r#""document":{"version":{"term":300,"number":3},"origin":7,"own":{"id":[1,0],"kind":"Voter","priority":0},"#,
    r#""others":[{"id":[2,0],"kind":"Witness","priority":0}],"value":[104,105]}}"#,
);

#[test]
fn postcard_keeps_the_state_and_its_promise() {
    for promise in PROMISES {
        let copy = through_postcard(state().with_promise(promise));
        assert_eq!((copy.promise(), copy), (promise, state()));
    }
}

#[test]
fn json_keeps_the_state_and_its_promise() {
    for promise in PROMISES {
        let text = serde_json::to_string(&Stored::new(state().with_promise(promise))).unwrap();
        let copy = serde_json::from_str::<Stored>(&text).unwrap().into_state();
        assert_eq!((copy.promise(), copy), (promise, state()));
    }
}

#[test]
fn followers_that_restart_with_shorter_timeouts_keep_their_promises() {
    let slow = Timing { election_timeout_min: SECOND * 4, election_timeout_max: SECOND * 5, ..Timing::LOCAL };
    let mut cluster = Cluster::voters(3);
    for id in 1..=3 {
        cluster.timing_of.insert(id, Timing { heartbeat_interval: SECOND, ..slow });
        cluster.start(id);
    }
    let (leader, _) = cluster.next_lease(0);
    cluster.cut_off(leader);

    cluster.timing_of.clear();
    for id in (1..=3).filter(|id| *id != leader) {
        cluster.stop(id);
        cluster.states.insert(id, through_postcard(cluster.states[&id].clone()));
        cluster.start(id);
    }
    let (_, waited) = cluster.next_lease(leader);
    assert!(waited >= slow.election_timeout_min, "{waited:?}");
}

#[test]
fn the_largest_state_fills_the_buffer_for_postcard() {
    let incarnation = Incarnation { salt: [u8::MAX; 8], boot: Boot(u32::MAX), session: Session(u32::MAX) };
    let peer = KnownPeer { id: NodeId(u16::MAX), incarnation };
    let member = Member::voter(u16::MAX).with_priority(u8::MAX);
    let version = DocumentVersion { term: Term(u64::MAX), number: u64::MAX };
    let document = Document::with(version, u32::MAX, member, &[member; 63], &[u8::MAX; 200]).unwrap();
    let state = PersistentState::<63, 200>::with_value([u8::MAX; 8])
        .with_boot(Boot(u32::MAX))
        .with_peers([peer; 63])
        .with_vote(Term(u64::MAX), Some(member.id))
        .with_document(document)
        .with_promise(Some(Duration::MAX));

    let mut buffer = [0; StoredState::<63, 200>::POSTCARD_SIZE_MAX];
    let length = postcard::to_slice(&StoredState::new(state), &mut buffer).unwrap().len();
    assert_eq!(length, buffer.len());
}

#[test]
fn the_serde_form_of_a_bare_state_is_the_released_one() {
    let state = state().with_promise(Some(ms(150)));
    let mut buffer = [0; State::SIZE_MAX];
    assert_eq!(postcard::to_slice(&state, &mut buffer).unwrap(), released_bytes());
    assert_eq!(serde_json::to_string(&state).unwrap(), RELEASED_JSON);
}

#[test]
fn a_bare_state_is_not_mistaken_for_a_stored_one() {
    assert!(postcard::from_bytes::<Stored>(&released_bytes()).is_err());
    assert!(serde_json::from_str::<Stored>(RELEASED_JSON).is_err());
}

/// A later version of this library must read it.
#[test]
fn the_serde_form_of_a_stored_state_is_fixed() {
    let stored = Stored::new(state().with_promise(Some(ms(150))));
    let mut buffer = [0; Stored::POSTCARD_SIZE_MAX];
    let expected = [released_bytes(), vec![0x01, 0xf0, 0x93, 0x09]].concat();
    assert_eq!(postcard::to_slice(&stored, &mut buffer).unwrap(), expected);

    let expected = format!(r#"{{"state":{RELEASED_JSON},"promise_micros":150000}}"#);
    assert_eq!(serde_json::to_string(&stored).unwrap(), expected);
}

fn state() -> State {
    let incarnation = Incarnation { salt: [2; 8], boot: Boot(1), session: Session(7) };
    let version = DocumentVersion { term: Term(300), number: 3 };
    State::with_value([1; 8])
        .with_boot(Boot(258))
        .with_vote(Term(300), Some(NodeId(2)))
        .with_peers([KnownPeer { id: NodeId(2), incarnation }])
        .with_document(Document::with(version, 7, Member::voter(1), &[Member::witness(2)], b"hi").unwrap())
}

fn released_bytes() -> Vec<u8> {
    hex::decode(RELEASED_POSTCARD.replace(' ', "")).unwrap()
}

fn through_postcard(state: State) -> State {
    let mut buffer = [0; Stored::POSTCARD_SIZE_MAX];
    let bytes = postcard::to_slice(&Stored::new(state), &mut buffer).unwrap();
    postcard::from_bytes::<Stored>(bytes).unwrap().into_state()
}
