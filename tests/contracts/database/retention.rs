//! Retention deletes expired data that is no longer needed, and nothing else.

use std::time::Duration;

use symphony_model::{
    feed::ListState,
    item::Item,
    records::{Counts, Deleted, Expired, FileState, MailOutcome, NewFile, NewMail, Outcome, Retention, Token},
};
use symphony_store::Store;
use symphony_test_support::until;
use symphony_tests::database::Database;

use super::{assert_fenced, dead_files::state, files::file, incoming, item, leader, message, open_as_leader, promises};

promises! {
    quick: [
        what_is_past_its_limit_goes_and_what_is_newer_stays,
        a_waiting_mail_expires_only_if_it_was_never_attempted,
        a_file_stays_while_a_feed_awaits_it,
        the_lists_of_a_file_that_keeps_coming_do_not_pile_up,
        a_stale_leader_deletes_nothing,
        together_files_keep_to_their_size_and_the_newest_stays,
        a_message_that_comes_again_after_it_was_forgotten_changes_nothing,
        an_item_whose_messages_are_forgotten_still_has_a_trace,
        a_file_is_known_for_as_long_as_it_is_on_the_server,
        a_file_that_comes_again_is_as_good_as_new,
        a_second_name_stays_as_long_as_a_file_would,
        a_step_is_small,
        nobody_is_told_twice_who_leads,
        what_was_written_before_a_time_can_be_exempt,
    ],
    timed: [
        alerts_wait_for_a_mail_server_and_a_surplus_is_shown,
    ],
}

/// Limits under which nothing has expired.
const NOTHING: Expired =
    Expired { files: i64::MIN, messages: i64::MIN, mails: i64::MIN, ledger: i64::MIN, dead_mails: i64::MIN };

/// Limits under which everything has expired.
pub(super) const EVERYTHING: Expired =
    Expired { files: i64::MAX, messages: i64::MAX, mails: i64::MAX, ledger: i64::MAX, dead_mails: i64::MAX };

async fn what_is_past_its_limit_goes_and_what_is_newer_stays(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut between = 0;
    for round in [1, 2] {
        database.store_items(&token, &[incoming(round)]).await.unwrap();
        database.store_file(&token, &file(&format!("/{round}"), &[u8::try_from(round).unwrap()])).await.unwrap();
        settle(&database, &token, &MailOutcome::Sent).await;
        if round == 1 {
            between = a_moment(&database).await;
        }
    }
    assert_eq!(delete_all(&database, &token, &NOTHING).await, Deleted::default());
    let old = Expired { files: between, messages: between, mails: between, ..NOTHING };
    // The mail about the leader stays.
    let expected = Deleted { files: 1, messages: 1, mails: 1, ..Deleted::default() };
    assert_eq!(delete_all(&database, &token, &old).await, expected);

    let left = database.files(None, None).await.unwrap().rows;
    assert_eq!(left.iter().map(|file| file.path.as_str()).collect::<Vec<_>>(), ["/2"]);
    assert_eq!(database.counts().await.unwrap(), Counts { items: 2, files: 1, mails_sent: 2, ..Counts::default() });
    let repeated = database.store_items(&token, &[incoming(1), incoming(2)]).await.unwrap();
    assert_eq!(repeated, [Outcome::Stored, Outcome::Duplicate]);

    // The same with maximum ages, as in the configuration.
    let long = Some(Duration::from_secs(3600));
    let retention = Retention { files: long, files_size: None, history: long, dead: long };
    let expired = database.expired(&retention).await.unwrap();
    assert_eq!(delete_all(&database, &token, &expired).await, Deleted::default());
    let now = Some(Duration::ZERO);
    a_moment(&database).await;
    let expired = database.expired(&Retention { files: now, history: now, ..Retention::default() }).await.unwrap();
    let deleted = delete_all(&database, &token, &expired).await;
    assert_eq!((deleted.files, deleted.messages, deleted.mails), (1, 2, 1));
}

async fn a_waiting_mail_expires_only_if_it_was_never_attempted(url: String) {
    let (database, token) = open_as_leader(&url).await;
    settle(&database, &token, &MailOutcome::Dead { error: "550 no".into() }).await;
    for (key, outcome) in [
        ("claimed", None),
        ("retried", Some(MailOutcome::Retry { delay: Duration::ZERO, error: "busy".into(), fault: None })),
        ("untried", None),
    ] {
        let mail = NewMail { key: key.into(), subject: "s".into(), body: "b".into() };
        database.enqueue_mail(&token, &mail).await.unwrap();
        if key != "untried" {
            let claimed = database.claim_mails(&token, 1, Duration::from_secs(600)).await.unwrap().remove(0);
            if let Some(outcome) = outcome {
                database.settle_mail(&claimed, &outcome).await.unwrap();
            }
        }
    }
    // A mail that was never attempted is deleted like a dead one. That happens if no mail server is configured.
    let deleted = delete_all(&database, &token, &EVERYTHING).await;
    assert_eq!(deleted, Deleted { dead_mails: 2, ..Deleted::default() });
    assert_eq!(database.counts().await.unwrap(), Counts { mails_waiting: 2, ..Counts::default() });
}

async fn alerts_wait_for_a_mail_server_and_a_surplus_is_shown(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for number in 0..=1_000 {
        let mail = NewMail { key: format!("alert-{number}"), subject: "s".into(), body: "b".into() };
        database.enqueue_mail(&token, &mail).await.unwrap();
    }
    delete_all(&database, &token, &Expired { dead_mails: a_moment(&database).await, ..NOTHING }).await;
    assert_eq!(database.counts().await.unwrap(), Counts { mails_waiting: 1_000, mails_dead: 1, ..Counts::default() });
}

async fn a_file_stays_while_a_feed_awaits_it(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for path in ["/a", "/b"] {
        database.store_file(&token, &file(path, path.as_bytes())).await.unwrap();
        database.mark_gone(&token, &[FileState { size: 2, ..state(path, 1_000) }]).await.unwrap();
    }
    let unread = database.unread_files(&EVERYTHING, 0).await.unwrap();
    (*database).delete_expired(&token, &EVERYTHING, 0, &unread[..1]).await.unwrap();
    assert_eq!(database.fetched_files(0).await.unwrap(), unread[..1]);
}

async fn the_lists_of_a_file_that_keeps_coming_do_not_pile_up(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let feed = serde_json::from_str(r#"{"name": "a", "path": "a"}"#).unwrap();
    let mut last_ms = 0;
    for modified_at_ms in 1..=3 {
        last_ms = a_moment(&database).await;
        database.store_file(&token, &NewFile { modified_at_ms, ..file("/a", b"x") }).await.unwrap();
        database.mark_gone(&token, &[FileState { size: 1, ..state("/a", modified_at_ms) }]).await.unwrap();
        database.add_received_list(&token, &feed, &database.fetched_files(last_ms).await.unwrap()[0]).await.unwrap();
        let mut list = database.next_received_list().await.unwrap().unwrap().list;
        list.state = ListState::Stored;
        database.set_list_aside(&token, &mut list, None).await.unwrap();
    }
    delete_all(&database, &token, &Expired { files: last_ms, ..EVERYTHING }).await;
    let left = database.received_lists_of_file(&file("/a", b"x").sha256).await.unwrap();
    assert_eq!(left.iter().map(|list| list.modified_at_ms).collect::<Vec<_>>(), [3]);
}

async fn a_stale_leader_deletes_nothing(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    database.store_file(&token, &file("/a", b"a")).await.unwrap();
    settle(&database, &token, &MailOutcome::Dead { error: "no".into() }).await;
    let before = database.counts().await.unwrap();
    let next = leader(2, 2);
    database.promote(&next).await.unwrap();
    assert_fenced(database.delete_expired(&token, &EVERYTHING).await, Some(&next));
    assert_fenced(database.discard_mails(&token, None).await, Some(&next));
    assert_fenced(database.mark_gone(&token, &[state("/a", 1_000)]).await, Some(&next));
    assert_eq!(database.counts().await.unwrap(), Counts { mails_waiting: 1, ..before });
    assert_eq!(database.store_items(&next.token, &[incoming(1)]).await.unwrap(), [Outcome::Duplicate]);
}

async fn together_files_keep_to_their_size_and_the_newest_stays(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for number in 0..10 {
        database.store_file(&token, &file(&format!("/{number}"), &[number; 1_000])).await.unwrap();
        a_moment(&database).await;
    }
    assert_eq!(database.files_size().await.unwrap(), 10_000);
    for (size_max, left) in [(10_000, 10), (9_999, 9), (3_500, 3), (999, 1), (0, 1)] {
        let retention = Retention { files_size: Some(size_max), ..Retention::default() };
        let expired = database.expired(&retention).await.unwrap();
        delete_all(&database, &token, &expired).await;
        let paths: Vec<_> = database.files(None, None).await.unwrap().rows.into_iter().map(|file| file.path).collect();
        let newest: Vec<_> = (0..10).rev().take(left).map(|number| format!("/{number}")).collect();
        assert_eq!(paths, newest, "{size_max}");
    }
}

async fn a_message_that_comes_again_after_it_was_forgotten_changes_nothing(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let state = |number: i64| {
        message(&number.to_string(), Item { title: number.to_string(), scraped_at_ms: number, ..item(1) })
    };
    let messages = [state(1), state(2), state(3)];
    for message in &messages {
        database.store_items(&token, std::slice::from_ref(message)).await.unwrap();
    }
    let before = database.item(&item(1).id).await.unwrap().unwrap();
    a_moment(&database).await;
    assert_eq!(delete_all(&database, &token, &EVERYTHING).await.messages, 3);
    for message in &messages {
        database.store_items(&token, std::slice::from_ref(message)).await.unwrap();
        assert_eq!(database.item(&item(1).id).await.unwrap().unwrap(), before);
    }
}

async fn an_item_whose_messages_are_forgotten_still_has_a_trace(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    let before = database.trace(&item(1).id).await.unwrap().unwrap();
    delete_all(&database, &token, &EVERYTHING).await;
    let trace = database.trace(&item(1).id).await.unwrap().unwrap();
    let ([old], [new]) = (&before.messages[..], &trace.messages[..]) else { panic!("{before:?} {trace:?}") };
    assert_eq!((new.message_id.as_str(), new.scraped_at_ms, new.term), ("", old.scraped_at_ms, old.term));
    assert_eq!(database.trace("none").await.unwrap(), None);
}

async fn a_file_is_known_for_as_long_as_it_is_on_the_server(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let states: Vec<_> = ["/a", "/b", "/c"].map(|path| FileState { size: 1, ..state(path, 1_000) }).into();
    for state in &states {
        database.store_file(&token, &file(&state.path, b"x")).await.unwrap();
    }
    let known = async |index: usize| database.has_file(&states[index].path, 1, 1_000).await.unwrap();
    assert_eq!(delete_all(&database, &token, &EVERYTHING).await.files, 1);
    assert!(known(0).await && known(1).await && known(2).await, "without their content, too");

    let first = database.ledger(None, 1).await.unwrap().remove(0);
    let rest = database.ledger(Some(&first), 10).await.unwrap();
    let mut listed: Vec<_> = [first].into_iter().chain(rest).map(|entry| entry.file).collect();
    listed.sort_by(|one, other| one.path.cmp(&other.path));
    assert_eq!(listed, states);

    // Two are missing for a while; one of them comes back, as when a folder was not mounted.
    database.mark_gone(&token, &states[..2]).await.unwrap();
    assert_eq!(database.ledger(None, 10).await.unwrap().len(), 1);
    assert!(known(1).await);
    assert_eq!(database.ledger(None, 10).await.unwrap().len(), 2);
    assert_eq!(delete_all(&database, &token, &EVERYTHING).await, Deleted { ledger: 1, ..Deleted::default() });
    assert!(!known(0).await && known(1).await && known(2).await);
}

async fn a_file_that_comes_again_is_as_good_as_new(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let again = file("/a", b"a");
    database.store_file(&token, &again).await.unwrap();
    let first = database.file(&again.sha256).await.unwrap().unwrap();
    a_moment(&database).await;
    assert_eq!(database.store_file(&token, &again).await.unwrap(), Outcome::Duplicate);
    let old = Expired { files: first.stored_at_ms + 1, ..NOTHING };
    assert_eq!(delete_all(&database, &token, &old).await, Deleted::default());
    assert_eq!(database.file_content(&again.sha256, 0, 10).await.unwrap(), b"a");
}

async fn a_second_name_stays_as_long_as_a_file_would(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for path in ["/a", "/b"] {
        database.store_file(&token, &file(path, b"x")).await.unwrap();
        database.mark_gone(&token, &[FileState { size: 1, ..state(path, 1_000) }]).await.unwrap();
    }
    let between = a_moment(&database).await;
    database.store_file(&token, &file("/a", b"x")).await.unwrap();
    for (files, listed) in [(i64::MIN, 2), (between, 1)] {
        delete_all(&database, &token, &Expired { files, ..EVERYTHING }).await;
        assert_eq!(database.files(None, None).await.unwrap().rows.len(), listed);
    }
}

async fn a_step_is_small(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let batch: Vec<_> = (0..1_200).map(incoming).collect();
    database.store_items(&token, &batch).await.unwrap();
    for number in 0..10 {
        database.store_file(&token, &file("/a", &[number])).await.unwrap();
    }
    let step = database.delete_expired(&token, &EVERYTHING).await.unwrap();
    assert_eq!((step.messages, step.files), (500, 4));
    let rest = delete_all(&database, &token, &EVERYTHING).await;
    assert_eq!((rest.messages, rest.files), (700, 6));
}

async fn nobody_is_told_twice_who_leads(url: String) {
    let (database, token) = open_as_leader(&url).await;
    settle(&database, &token, &MailOutcome::Sent).await;
    delete_all(&database, &token, &EVERYTHING).await;
    // A leader repeats its promotion if it is unsure of the fence.
    database.promote(&leader(1, 1)).await.unwrap();
    assert_eq!(database.counts().await.unwrap(), Counts { mails_sent: 1, ..Counts::default() });
}

async fn what_was_written_before_a_time_can_be_exempt(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut since = 0;
    for round in [1, 2] {
        since = a_moment(&database).await;
        database.store_items(&token, &[incoming(round)]).await.unwrap();
        database.store_file(&token, &file(&format!("/{round}"), &[u8::try_from(round).unwrap()])).await.unwrap();
    }
    // These happen after that time, also to the older rows.
    settle(&database, &token, &MailOutcome::Sent).await;
    let listed: Vec<_> = database.ledger(None, 10).await.unwrap().into_iter().map(|entry| entry.file).collect();
    database.mark_gone(&token, &listed).await.unwrap();

    let one_of_each = Deleted { files: 1, messages: 1, mails: 1, ledger: 1, ..Deleted::default() };
    assert_eq!(Store::delete_expired(&database, &token, &EVERYTHING, since, &[]).await.unwrap(), one_of_each);
    assert!(database.file(&file("/1", &[1]).sha256).await.unwrap().is_some());
    assert_eq!(delete_all(&database, &token, &EVERYTHING).await, one_of_each);
}

/// Deletes in steps until nothing expired is left, and returns the totals.
async fn delete_all(database: &Database, token: &Token, expired: &Expired) -> Deleted {
    let mut total = Deleted::default();
    loop {
        match database.delete_expired(token, expired).await.unwrap() {
            deleted if deleted == Deleted::default() => return total,
            deleted => total += deleted,
        }
    }
}

/// Records the same outcome for every mail in the outbox.
async fn settle(database: &Database, token: &Token, outcome: &MailOutcome) {
    for mail in database.claim_mails(token, 100, Duration::from_secs(600)).await.unwrap() {
        database.settle_mail(&mail, outcome).await.unwrap();
    }
}

/// Waits until the database's clock has advanced, and returns a time later than all existing rows.
async fn a_moment(database: &Database) -> i64 {
    let before = database.now_ms().await.unwrap();
    until("another millisecond", || async { (database.now_ms().await.unwrap() > before).then_some(()) }).await;
    before + 1
}
