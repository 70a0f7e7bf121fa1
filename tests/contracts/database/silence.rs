//! Items and feeds that fall silent.

use std::time::Duration;

use symphony_model::{
    alert::{Envelope, Rule, silence::SilenceNews},
    feed::FeedSettings,
    item::Item,
    records::Token,
};
use symphony_store::{FetchedFile, Sender, Store};
use symphony_test_support::until;

use super::{
    alerts::{mails, rule, text},
    incoming, item, message, open_as_leader, promises,
};

promises! {
    quick: [
        a_silence_and_its_end_are_told_once_and_an_unchanged_reading_ends_it,
        only_chosen_items_that_are_not_gone_fall_silent,
        a_feed_is_silent_from_its_latest_list_on,
    ],
}

fn silent() -> Rule {
    Rule { silent: Some(Duration::from_secs(1)), ..rule("quiet", &[]) }
}

/// Returns a time of the database's clock that is after all rows so far, and not after any later one.
async fn next_moment(database: &Store) -> i64 {
    let before_ms = database.now_ms().await.unwrap();
    until("the clock to move", async || database.now_ms().await.ok().filter(|now_ms| *now_ms > before_ms)).await
}

/// Reports the news of the source `shop`, and returns them as `TITLE` for a silence and `TITLE back` for its end.
async fn check(database: &Store, token: &Token, rule: &Rule, sender: Sender, since_ms: i64) -> Vec<String> {
    let mut news = Vec::new();
    database.find_silences(rule, "shop", sender, since_ms, &mut news).await.unwrap();
    let words = |one: &SilenceNews| format!("{}{}", one.title, if one.is_back { " back" } else { "" });
    let told = news.iter().map(words).collect();
    if !news.is_empty() {
        next_moment(database).await;
        database.report_silences(token, rule, news, |_, _, all| (text(all.len()), Envelope::default())).await.unwrap();
    }
    told
}

async fn a_silence_and_its_end_are_told_once_and_an_unchanged_reading_ends_it(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1), incoming(2), incoming(3)]).await.unwrap();
    let since_ms = next_moment(&database).await;
    let unchanged = |number: usize| message(&format!("again-{number}"), Item { scraped_at_ms: 2_000, ..item(number) });
    let check = async || check(&database, &token, &silent(), Sender::Publisher, since_ms).await;

    database.store_items(&token, &[unchanged(3)]).await.unwrap();
    assert_eq!(check().await, ["Product 1", "Product 2"]);
    assert_eq!(check().await, [""; 0]);

    database.store_items(&token, &[unchanged(2)]).await.unwrap();
    assert_eq!(check().await, ["Product 2 back"]);
    assert_eq!(check().await, [""; 0]);
    assert_eq!(mails(&database, &token).await, ["2", "1"]);
}

async fn only_chosen_items_that_are_not_gone_fall_silent(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(11), incoming(12), incoming(23)]).await.unwrap();
    database.remove_item(&token, &item(12).id, None, &Default::default()).await.unwrap();
    let rule = Rule { words: vec!["product 1".into()], ..silent() };
    let since_ms = next_moment(&database).await;
    assert_eq!(check(&database, &token, &rule, Sender::Publisher, since_ms).await, ["Product 11"]);

    database.forget_silences(&token, &[&rule]).await.unwrap();
    assert_eq!(check(&database, &token, &rule, Sender::Publisher, since_ms).await, [""; 0]);
    database.forget_silences(&token, &[]).await.unwrap();
    assert_eq!(check(&database, &token, &rule, Sender::Publisher, since_ms).await, ["Product 11"]);
}

async fn a_feed_is_silent_from_its_latest_list_on(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let feed = FeedSettings { name: "shop".into(), ..FeedSettings::default() };
    let list =
        |at_ms| FetchedFile { path: "/list".into(), sha256: "same".into(), modified_at_ms: at_ms, stored_at_ms: at_ms };
    let check = async |since_ms| check(&database, &token, &silent(), Sender::Feed, since_ms).await;

    assert_eq!(check(500).await, [""; 0]);
    database.add_received_list(&token, &feed, &list(100)).await.unwrap();
    assert_eq!([check(100).await, check(500).await, check(600).await], [&[][..], &["shop"], &[]]);
    database.add_received_list(&token, &feed, &list(700)).await.unwrap();
    assert_eq!([check(600).await, check(600).await], [&["shop back"][..], &[]]);
}
