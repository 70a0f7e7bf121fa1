//! A web node starts on the files of an earlier release, or leaves them as they are.

use std::{fs, path::Path};

use serde_json::Value;
use sqlx::{Connection as _, SqliteConnection, migrate::Migrator};
use symphony_adapters::store;
use symphony_shop as shop;
use symphony_test_support::{free_port, until};
use symphony_tests::{cluster::Cluster, symphony::Visitor};

use crate::PROGRAM;

/// The slots that release 0.0 wrote for the only member of a cluster, up to term 6.
const SLOTS: [&str; 2] = [
    "53594d323c010000000000000e00546b3dc7751b90a5060601010000f0cf3d30",
    "53594d323b010000000000000e00546b3dc7751b90a506050101000057828546",
];

/// A slot that it wrote for node 1, whose peers are 2 and 3.
const SLOT_WITH_PEERS: &str = "53594d3202000000000000002300a719d8d1991ff28201000000020200000000\
    000000000000030000000000000000000098c992f5";

#[tokio::test]
async fn the_term_goes_on_and_no_slot_is_left_for_the_earlier_release() {
    let cluster = of_release_0_0(1).await;
    let path = cluster.folder().join("node-1.state");
    let before = store::read(&path).unwrap();
    assert_eq!(before.term().0, 6);
    // With a long timeout, the node saves only its start.
    let patient =
        [("SYMPHONY_NODE__ELECTION_TIMEOUT_MIN", "20m".into()), ("SYMPHONY_NODE__ELECTION_TIMEOUT_MAX", "40m".into())];
    let mut node = cluster.start_node_by(PROGRAM, 1, &patient);
    until("the migration", async || store::read(&path).ok()?.id()).await;
    node.stop();
    assert!(fs::read(&path).unwrap().chunks(4096).all(|slot| slot.starts_with(b"SYM3")));
    let after = store::read(&path).unwrap();
    assert_eq!((after.salt(), after.term(), after.vote()), (before.salt(), before.term(), before.vote()));

    let mut node = cluster.start_node(1);
    let url = format!("{}/leader", cluster.urls()[&1]);
    let leader: Value = until("a leader", async || Visitor::new().try_json(&url).await).await;
    assert_eq!(leader["term"], 7);
    node.stop();
}

#[tokio::test]
async fn a_cluster_with_more_witnesses_than_voters_keeps_its_members() {
    let cluster = of_release_0_0(1).await;
    let path = cluster.folder().join("node-1.state");
    fs::write(&path, state_file(&[SLOT_WITH_PEERS])).unwrap();
    let members = [(1, "voter"), (2, "witness"), (3, "witness")]
        .map(|(id, kind)| format!("{{id={id},address='127.0.0.1:{}',kind='{kind}'}}", free_port()));
    let members = [("SYMPHONY_NODE__MEMBERS", format!("[{}]", members.join(",")))];
    // The second start has the members from the state file.
    for boot in [2, 3] {
        let mut node = cluster.start_node_by(PROGRAM, 1, &members);
        let state = until("the start", async || store::read(&path).ok().filter(|state| state.boot().0 == boot)).await;
        assert_eq!(state.document().members().count(), 3);
        node.stop();
    }
}

#[tokio::test]
async fn a_start_that_fails_changes_neither_state_file_nor_database() {
    let mut later = state_file(&SLOTS);
    later[3] = b'4';
    for (members, state, keys, advice) in [
        (1, later, None, "later version"),
        (1, vec![0; 8192], None, "damaged"),
        (3, state_file(&SLOTS), None, "node.members as they were"),
        (1, state_file(&SLOTS), Some("missing.keys"), "missing.keys"),
    ] {
        let cluster = of_release_0_0(members).await;
        fs::write(cluster.folder().join("node-1.state"), state).unwrap();
        let files = || ["node-1.state", "symphony.db"].map(|name| fs::read(cluster.folder().join(name)).unwrap());
        let before = files();
        let keys = Vec::from_iter(keys.map(|name| ("SYMPHONY_NODE__KEYS", name.to_owned())));
        let mut node = cluster.start_node_by(PROGRAM, 1, &keys);
        assert_ne!(node.wait(), Some(0));
        assert!(node.log().contains(advice), "{}", node.log());
        assert!(files() == before, "{advice}");
    }
}

/// Returns a cluster with the database of release 0.0, and its state file for node 1.
async fn of_release_0_0(members: u16) -> Cluster {
    let site = shop::site("http://127.0.0.1:1");
    let cluster = Cluster::new(PROGRAM, members, "sqlite:queue.db", "sqlite:symphony.db", "", site);
    let url = format!("sqlite:{}?mode=rwc", cluster.folder().join("symphony.db").display());
    let mut session = SqliteConnection::connect(&url).await.unwrap();
    let migrations = Path::new(env!("CARGO_MANIFEST_DIR")).join("../adapters/store/migrations/sqlite");
    Migrator::new(migrations).await.unwrap().run_to(10, &mut session).await.unwrap();
    session.close().await.unwrap();
    fs::write(cluster.folder().join("node-1.state"), state_file(&SLOTS)).unwrap();
    cluster
}

fn state_file(slots: &[&str]) -> Vec<u8> {
    let mut file = vec![0; 4096 + 2048];
    for (place, slot) in file.chunks_mut(4096).zip(slots) {
        hex::decode_to_slice(slot, &mut place[..slot.len() / 2]).unwrap();
    }
    file
}
