//! Notices about problems: one for the begin, and none that is outdated before it could leave.

use std::time::Duration;

use symphony_model::{
    alert::Recipients,
    feed::{
        FeedSettings, ListState,
        link::{LinkState, ListLink},
    },
    notice::Presence,
    records::Token,
};
use symphony_prices_store::{Prices as _, TrackedSites};
use symphony_store::{FetchedFile, Store};

use super::{alerts::text, open_as_leader, promises};

promises! {
    quick: [
        a_link_that_keeps_failing_has_one_notice,
        the_unsent_notice_of_a_link_that_works_again_is_withdrawn,
        overdue_checks_have_one_notice_until_none_is_overdue,
        overdue_checks_that_release_0_2_4_has_reported_have_no_further_notice,
        a_notice_with_an_unknown_key_is_never_withdrawn,
        a_list_of_changes_follows_the_earlier_version_of_its_file,
    ],
}

/// Returns a store with an empty outbox.
pub(super) async fn open(url: &str) -> (Store, Token) {
    let (database, token) = open_as_leader(url).await;
    let store = Store::from(database);
    claim(&store, &token).await;
    (store, token)
}

/// Returns the subjects of the mails that were not returned before.
pub(super) async fn claim(store: &Store, token: &Token) -> Vec<String> {
    let mails = store.claim_mails(token, 100, Duration::from_secs(7 * 24 * 3600)).await.unwrap();
    mails.into_iter().map(|claimed| claimed.mail.subject).collect()
}

/// Stores requests of a link, each by its count of failures.
async fn note_failures(store: &Store, token: &Token, counts: &[u32]) {
    store.define_links(token, &[(&FeedSettings::default(), ListLink::default())]).await.unwrap();
    for &failures in counts {
        let state = LinkState { failures, ..store.due_link().await.unwrap().unwrap() };
        store.note_link(&state, Duration::ZERO, (failures > 0).then(|| text(failures))).await.unwrap();
    }
}

async fn a_link_that_keeps_failing_has_one_notice(url: String) {
    let (store, token) = open(&url).await;
    note_failures(&store, &token, &[1, 2, 3, 3, 4, 5]).await;
    assert_eq!(claim(&store, &token).await, ["3"]);
}

async fn the_unsent_notice_of_a_link_that_works_again_is_withdrawn(url: String) {
    let (store, token) = open(&url).await;
    note_failures(&store, &token, &[1, 2, 3]).await;
    assert!(store.has_due_mails().await.unwrap());

    note_failures(&store, &token, &[0]).await;
    assert!(!store.has_due_mails().await.unwrap());
}

async fn overdue_checks_have_one_notice_until_none_is_overdue(url: String) {
    use Presence::{Absent, Present, Unconfirmed};
    let (store, token) = open(&url).await;
    for (since_ms, presence) in (0..).zip([Unconfirmed, Present, Absent, Present, Unconfirmed, Present]) {
        store.prices().note_overdue_checks(&token, presence, since_ms, &text(since_ms).into()).await.unwrap();
    }
    assert_eq!(claim(&store, &token).await, ["3"], "the first notice was withdrawn");
}

async fn overdue_checks_that_release_0_2_4_has_reported_have_no_further_notice(url: String) {
    let (store, token) = open(&url).await;
    store.set_preference(&token, "overdue_reported", &true).await.unwrap();
    store.prices().note_overdue_checks(&token, Presence::Present, 1, &text("Overdue").into()).await.unwrap();
    assert_eq!(claim(&store, &token).await, [""; 0]);
}

async fn a_notice_with_an_unknown_key_is_never_withdrawn(url: String) {
    let (store, token) = open(&url).await;
    let keys = ["fault-queue-1", "leader-9", "currency-of-a-later-release", "overdue-again"];
    for key in keys {
        store.report(&token, key, &text(key).into(), &Recipients::default()).await.unwrap();
    }

    store.prices().withdraw_stale_notices(&token, TrackedSites(&[].into()), Duration::ZERO).await.unwrap();
    for presence in [Presence::Present, Presence::Absent] {
        store.prices().note_overdue_checks(&token, presence, 1, &text("Overdue").into()).await.unwrap();
    }
    assert_eq!(claim(&store, &token).await, keys);
}

async fn a_list_of_changes_follows_the_earlier_version_of_its_file(url: String) {
    let (store, token) = open(&url).await;
    for (changes_only, expected) in [(true, ["", "/a", "/a"]), (false, ["", "/a", "/b"])] {
        let feed = FeedSettings { name: changes_only.to_string(), changes_only, ..FeedSettings::default() };
        let mut preceding = Vec::new();
        for (modified_at_ms, path) in (1..).zip(["/a", "/b", "/a"]) {
            let file = FetchedFile { path: path.into(), sha256: String::new(), modified_at_ms, stored_at_ms: 1 };
            store.add_received_list(&token, &feed, &file).await.unwrap();
            let mut list = store.next_received_list().await.unwrap().unwrap().list;
            preceding.push(store.preceding_list(&list).await.unwrap().map(|list| list.path).unwrap_or_default());

            list.state = ListState::Held;
            store.set_list_aside(&token, &mut list, None).await.unwrap();
        }
        assert_eq!(preceding, expected);
    }
}
