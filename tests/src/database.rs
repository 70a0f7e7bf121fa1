//! Contract tests for the shared database. They run on SQLite and on PostgreSQL.
mod alerts;
mod changes;
mod channels;
mod clock;
mod dead_files;
mod dead_letters;
mod definitions;
mod fence;
mod files;
mod guard;
mod items;
mod large_items;
mod lists;
mod mails;
mod migrations;
mod pages;
mod prices;
mod problems;
mod products;
mod races;
mod retention;
mod runs;
mod traces;
mod watchlist;

use std::{future::Future, pin::Pin};

use serde_json::{Value, json};
use symphony_adapters::{
    database::{Database, DatabaseError, Incoming, Leader, Token},
    item::Item,
};
use symphony_test_support::{Wait, in_time};

/// The name of a test, and the test, which takes the URL of an empty database.
pub type Case = (&'static str, fn(String) -> Proof);

/// A running test. It panics on failure.
pub type Proof = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Returns all tests.
#[must_use]
pub fn cases() -> Vec<Case> {
    [
        fence::cases(),
        guard::cases(),
        migrations::cases(),
        races::cases(),
        retention::cases(),
        items::cases(),
        large_items::cases(),
        changes::cases(),
        prices::cases(),
        alerts::cases(),
        channels::cases(),
        clock::cases(),
        products::cases(),
        definitions::cases(),
        pages::cases(),
        lists::cases(),
        files::cases(),
        dead_files::cases(),
        dead_letters::cases(),
        mails::cases(),
        problems::cases(),
        runs::cases(),
        traces::cases(),
        watchlist::cases(),
    ]
    .concat()
}

/// Defines `cases()`, which lists these functions as tests.
macro_rules! promises {
    ($($name:ident),* $(,)?) => {
        pub(super) fn cases() -> Vec<super::Case> {
            vec![$((stringify!($name), |url| Box::pin($name(url)))),*]
        }
    };
}
use promises;

/// Runs a case to its end.
pub fn run(case: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(async {
        in_time(case).await.expect("the case ends");
    });
}

/// Returns a leader of this term.
#[must_use]
pub fn leader(term: u64, holder: u16) -> Leader {
    Leader { token: Token { term, holder }, url: format!("http://node-{holder}:8080") }
}

/// Opens a database and promotes node 1 in term 1.
pub async fn open_as_leader(url: &str) -> (Database, Token) {
    let database = Database::open(url).await.unwrap();
    let leader = leader(1, 1);
    database.promote(&leader).await.unwrap();
    (database, leader.token)
}

/// Promotes a leader. Retries, because an attempt times out after some seconds if other sessions block it.
///
/// # Panics
/// If the promotion is refused, or does not succeed in time.
pub async fn promote(database: &Database, leader: &Leader) {
    let wait = Wait::start();
    while let Err(error) = database.promote(leader).await {
        assert!(matches!(error, DatabaseError::Unavailable(_)) && !wait.has_stalled(), "{error}");
    }
}

/// Returns a message with an item of its own.
#[must_use]
pub fn incoming(number: usize) -> Incoming {
    message(&format!("message-{number}"), item(number))
}

/// Returns a message.
#[must_use]
pub fn message(message_id: &str, item: Item) -> Incoming {
    Incoming::new(message_id, item)
}

/// Returns an item like those of the demonstration shop.
#[must_use]
pub fn item(number: usize) -> Item {
    Item {
        id: format!("{number:08x}"),
        site: "shop".into(),
        url: format!("http://shop/products/{number}"),
        title: format!("Product {number}"),
        fields: [
            ("category".to_owned(), Value::from("Lamps")),
            ("price".to_owned(), json!({"amount": "12.30", "currency": "EUR"})),
            ("weight".to_owned(), json!(1.5)),
        ]
        .into(),
        scraped_at_ms: 1_000,
    }
}

/// Asserts that the fence refused a write, and that the error names `by` as the current leader.
pub fn assert_fenced<T: std::fmt::Debug>(result: Result<T, DatabaseError>, by: Option<&Leader>) {
    match result {
        Err(DatabaseError::Fenced(leader)) => assert_eq!(leader.as_ref(), by),
        other => panic!("not fenced: {other:?}"),
    }
}

fn assert_invalid<T: std::fmt::Debug>(result: Result<T, DatabaseError>) {
    assert!(matches!(result, Err(DatabaseError::Invalid(_))), "not invalid: {result:?}");
}
