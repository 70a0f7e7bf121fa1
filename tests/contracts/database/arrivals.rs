//! The lists of a feed count in the order of their arrival, and the one in force is kept and read again after an upgrade.

use serde_json::json;
use sqlx::{AnyConnection, Connection as _};
use symphony_model::lists::LastList;
use symphony_model::{
    alert::{FractionLimit, Rule, Rules},
    change::reading::LIST_READER,
    definition::{Entry, Kind, Source},
    feed::{FeedSettings, ListState},
    records::{FileState, NewFile, Token},
};
use symphony_store::{ListStep, Store};

use super::{
    alerts::text,
    files::file,
    guard::{carry, execute, is_sqlite},
    notices::{claim, open},
    open_as_leader, promises,
    retention::EVERYTHING,
};

promises! {
    quick: [
        a_later_list_counts_whatever_its_time,
        a_file_that_has_failed_keeps_its_place,
        the_file_of_the_last_list_stays_while_its_feed_does,
        only_a_list_of_another_version_is_read_again,
        the_limits_for_the_fractions_of_release_0_2_7_are_named_once,
    ],
}

/// Stores a file whose content is its path, and then its list unless that is outdated. Returns whether it was stored.
async fn arrive(store: &Store, token: &Token, path: &str, modified_at_ms: i64) -> bool {
    store.store_file(token, &NewFile { modified_at_ms, ..file(path, path.as_bytes()) }, None).await.unwrap();
    let fetched = store.fetched_files(0).await.unwrap().into_iter().find(|file| file.path == path).unwrap();
    store
        .add_received_list(token, &FeedSettings { name: "acme".into(), ..FeedSettings::default() }, &fetched)
        .await
        .unwrap();

    let mut next = store.next_received_list().await.unwrap().unwrap();
    if next.is_outdated {
        next.list.state = ListState::Outdated;
        store.set_list_aside(token, &mut next.list, None).await.unwrap();
        return false;
    }
    let step = ListStep { end: Some(LastList::new(&next.list, None)), ..ListStep::default() };
    store.store_list_step(token, &mut next.list, step, &Rules::default(), None, |_| None).await.unwrap();
    true
}

async fn a_later_list_counts_whatever_its_time(url: String) {
    let (store, token) = open_as_leader(&url).await;
    assert!(arrive(&store, &token, "/a", 3_600_000).await && arrive(&store, &token, "/b", 1).await);
    assert_eq!(store.latest_received_list("acme").await.unwrap().unwrap().path, "/b");
    assert_eq!(store.uploaded_list_times().await.unwrap()["acme"], 1);
}

async fn a_file_that_has_failed_keeps_its_place(url: String) {
    let (store, token) = open_as_leader(&url).await;
    let state = |path: &str| FileState { path: path.into(), size: 2, modified_at_ms: 1 };
    assert!(arrive(&store, &token, "/a", 1).await);
    store.keep_place(&token, &state("/b")).await.unwrap();
    assert!(arrive(&store, &token, "/c", 1).await);
    for failed in ["/b", "/d"] {
        store.keep_place(&token, &state(failed)).await.unwrap();
    }
    assert_eq!([arrive(&store, &token, "/b", 1).await, arrive(&store, &token, "/d", 1).await], [false, true]);
}

async fn the_file_of_the_last_list_stays_while_its_feed_does(url: String) {
    let (store, token) = open_as_leader(&url).await;
    let node = |entries| Source { id: "node-1".into(), label: "node 1".into(), entries };
    let feed = Entry { kind: Kind::Feed, name: "acme".into(), settings: json!({"name": "acme", "path": "*"}) };
    store.declare(&token, &node(vec![feed]), &[]).await.unwrap();
    assert!(arrive(&store, &token, "/a", 1).await && arrive(&store, &token, "/b", 2).await);

    let paths_after_retention = async || {
        Store::delete_expired(&store, &token, &EVERYTHING, 0, &[]).await.unwrap();
        Vec::from_iter(store.fetched_files(0).await.unwrap().into_iter().map(|file| file.path))
    };
    assert_eq!(paths_after_retention().await, ["/b"]);
    store.declare(&token, &node(Vec::new()), &[]).await.unwrap();
    assert_eq!(paths_after_retention().await, [""; 0]);
}

async fn only_a_list_of_another_version_is_read_again(url: String) {
    let (store, token) = open_as_leader(&url).await;
    assert!(arrive(&store, &token, "/a", 1).await && arrive(&store, &token, "/b", 2).await);
    let last = store.last_list("acme").await.unwrap().unwrap();
    for (reader, sha256, expected) in [
        (LIST_READER, last.sha256.clone(), None),
        (LIST_READER - 1, Some("of a refused list".to_owned()), None),
        (LIST_READER - 1, last.sha256.clone(), Some("/b")),
    ] {
        store.keep_last_list(&token, "acme", &LastList { reader: Some(reader), sha256, ..last.clone() }).await.unwrap();
        store.renew_list_after_upgrade(&token, "acme").await.unwrap();
        assert_eq!(store.next_received_list().await.unwrap().map(|next| next.list.path).as_deref(), expected);
    }
}

async fn the_limits_for_the_fractions_of_release_0_2_7_are_named_once(url: String) {
    let (store, token) = open(&url).await;
    store.keep_last_list(&token, "book", &LastList::default()).await.unwrap();
    let as_released = r#"UPDATE last_lists SET list = '{"reading": {"percentages":{"fill": 450000}}}'"#;
    let end = if is_sqlite(&url) { "DELETE FROM token; COMMIT" } else { "COMMIT" };
    let statements = format!("BEGIN; {}; {as_released}; {end}", carry(&url, token.term, 1));
    execute(&mut AnyConnection::connect(&url).await.unwrap(), &statements).await.unwrap();

    let limits = ["fill above 0.8", "fill above 80"].map(|limit| limit.parse().unwrap());
    let rules = || Rules::from_iter([Rule { limits: limits.to_vec(), ..Rule::default() }]);
    for expected in [&["fill above 0.8"][..], &[]] {
        let notice =
            |found: &[FractionLimit]| text(String::from_iter(found.iter().map(|it| it.limit.to_string()))).into();
        store.note_fraction_limits(&token, rules, notice).await.unwrap();
        assert_eq!(claim(&store, &token).await, expected);
    }
}
