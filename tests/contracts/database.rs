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
mod prices;
mod problems;
mod products;
mod races;
mod retention;
mod runs;
mod search;
mod traces;
mod watchlist;

use std::{future::Future, pin::Pin};

use symphony_adapters::database::DatabaseError;
use symphony_tests::database::{assert_fenced, incoming, item, leader, message, open_as_leader, promote};

/// The name of a test, and the test, which takes the URL of an empty database.
pub(crate) type Case = (&'static str, fn(String) -> Proof);

/// A running test. It panics on failure.
pub(crate) type Proof = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Returns all tests.
#[must_use]
pub(crate) fn cases() -> Vec<Case> {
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
        search::cases(),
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

fn assert_invalid<T: std::fmt::Debug>(result: Result<T, DatabaseError>) {
    assert!(matches!(result, Err(DatabaseError::Invalid(_))), "not invalid: {result:?}");
}
