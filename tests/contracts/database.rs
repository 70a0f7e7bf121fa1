//! The cases of the shared database. Each takes the URL of an empty database.

mod alerts;
mod arrivals;
mod changes;
mod channels;
mod clock;
mod dead_files;
mod dead_letters;
mod definitions;
mod erasure;
mod fence;
mod files;
mod guard;
mod history_table;
mod items;
mod large_items;
mod late;
mod lists;
mod mails;
mod migrations;
mod notices;
mod owner;
mod prices;
mod problems;
mod products;
mod races;
mod retention;
mod runs;
mod search;
mod search_index;
mod silence;
mod traces;
mod watchlist;

use std::pin::Pin;

use symphony_store::DatabaseError;
use symphony_tests::database::{assert_fenced, incoming, item, leader, message, open_as_leader, promote, run};

/// A running case. It panics on failure.
pub(crate) type Proof = Pin<Box<dyn Future<Output = ()> + Send>>;

#[derive(Clone, Copy)]
pub(crate) struct Case {
    pub(crate) name: &'static str,
    pub(crate) prove: fn(String) -> Proof,
    pub(crate) is_timed: bool,
}

/// Returns all cases.
#[must_use]
pub(crate) fn cases() -> Vec<Case> {
    [
        fence::cases(),
        owner::cases(),
        guard::cases(),
        migrations::cases(),
        races::cases(),
        retention::cases(),
        items::cases(),
        large_items::cases(),
        changes::cases(),
        late::cases(),
        history_table::cases(),
        erasure::cases(),
        silence::cases(),
        prices::cases(),
        alerts::cases(),
        arrivals::cases(),
        channels::cases(),
        clock::cases(),
        products::cases(),
        definitions::cases(),
        search::cases(),
        search_index::cases(),
        lists::cases(),
        files::cases(),
        dead_files::cases(),
        dead_letters::cases(),
        mails::cases(),
        notices::cases(),
        problems::cases(),
        runs::cases(),
        traces::cases(),
        watchlist::cases(),
    ]
    .concat()
}

/// Runs a case on a SQLite database whose file does not exist yet.
pub(crate) fn run_on_sqlite<F: Future<Output = ()>>(prove: fn(String) -> F) {
    let folder = tempfile::tempdir().unwrap();
    run(prove(format!("sqlite:{}", folder.path().join("data/symphony.db").display())));
}

/// Defines `cases()`, which lists these functions, and a test on SQLite for each quick one.
///
/// A case is timed if it waits for a clock, stores much data, or lets writers compete until a deadline could pass.
macro_rules! promises {
    ($(quick: [$($quick:ident,)+],)? $(timed: [$($timed:ident,)+],)?) => {
        pub(super) fn cases() -> Vec<super::Case> {
            vec![
                $($(super::Case { name: stringify!($quick), prove: |url| Box::pin($quick(url)), is_timed: false },)+)?
                $($(super::Case { name: stringify!($timed), prove: |url| Box::pin($timed(url)), is_timed: true },)+)?
            ]
        }

        mod sqlite {
            $($(
                #[test]
                fn $quick() {
                    crate::contracts::database::run_on_sqlite(super::$quick);
                }
            )+)?
        }
    };
}
use promises;

fn assert_invalid<T: std::fmt::Debug>(result: Result<T, DatabaseError>) {
    assert!(matches!(result, Err(DatabaseError::Invalid(_))), "not invalid: {result:?}");
}
