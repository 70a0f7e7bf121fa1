//! Leaders and items for tests of the database.

mod short;

use serde_json::{Value, json};
use symphony_model::{
    item::Item,
    records::{Incoming, Leader, Token},
};
use symphony_store::DatabaseError;
use symphony_test_support::{Wait, in_time};

pub use self::short::Database;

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
