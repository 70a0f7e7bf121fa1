//! Runs the timed cases of the database contract against SQLite, and tests specific to SQLite.

use std::time::Duration;

use futures_util::future::try_join_all;
use libtest_mimic::Trial;
use sha2::{Digest as _, Sha256};
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};
use symphony_model::{
    change::ChangeQuery,
    records::{NewFile, Outcome, Retention},
};
use symphony_tests::{
    database::{Database, assert_fenced, incoming, leader, open_as_leader, promote, run},
    servers::trial,
};

use crate::contracts::database::{cases, run_on_sqlite};

pub(crate) fn trials() -> Vec<Trial> {
    let timed = cases().into_iter().filter(|case| case.is_timed);
    let mut trials: Vec<_> = timed.map(|case| in_new_file(case.name, case.prove)).collect();
    trials.extend([
        in_new_file("a_promotion_waits_for_an_open_write", a_promotion_waits_for_an_open_write),
        trial("sqlite::many_nodes_that_make_the_file_at_once_all_open_it", &[], || run(many_nodes_make_the_file())),
        in_new_file("writers_take_turns_in_the_order_in_which_they_come", writers_take_turns),
        in_new_file("a_token_cannot_be_committed", a_token_cannot_be_committed),
        in_new_file("deleted_files_make_room_for_new_ones", deleted_files_make_room_for_new_ones),
    ]);
    trials
}

/// Returns a test that gets the URL of a database that does not exist yet.
fn in_new_file<F: Future<Output = ()> + 'static>(name: &str, case: fn(String) -> F) -> Trial {
    trial(&format!("sqlite::{name}"), &[], move || run_on_sqlite(case))
}

async fn a_promotion_waits_for_an_open_write(url: String) {
    let (old, token) = open_as_leader(&url).await;
    let new = Database::open(&url).await.unwrap();
    let mut writer = SqliteConnection::connect(&url).await.unwrap();
    let open_write = writer.begin_with("BEGIN IMMEDIATE").await.unwrap();

    let next = leader(2, 2);
    let mut promotion = Box::pin(promote(&new, &next));
    let early = tokio::time::timeout(Duration::from_millis(300), &mut promotion).await;
    assert!(early.is_err(), "promoted while a write was open");
    assert_eq!(new.leader().await.unwrap(), Some(leader(1, 1)));

    open_write.commit().await.unwrap();
    promotion.await;
    assert_fenced(old.store_items(&token, &[incoming(1)]).await, Some(&next));
}

async fn many_nodes_make_the_file() {
    for _ in 0..10 {
        let folder = tempfile::tempdir().unwrap();
        let nodes: Vec<_> = (0..6)
            .map(|_| {
                let url = format!("sqlite:{}", folder.path().join("data/symphony.db").display());
                tokio::spawn(async move { Database::open(&url).await })
            })
            .collect();
        for node in nodes {
            node.await.unwrap().unwrap().ping().await.unwrap();
        }
    }
}

/// A committed token row would let later writes pass without a token.
async fn a_token_cannot_be_committed(url: String) {
    let (_database, _) = open_as_leader(&url).await;
    let mut session = SqliteConnection::connect(&url).await.unwrap();
    let never = "INSERT OR IGNORE INTO never (id) VALUES (0)";
    for (setting, attempt, refusal) in [
        ("PRAGMA foreign_keys = ON", "PRAGMA foreign_keys = OFF", "FOREIGN KEY"),
        ("PRAGMA foreign_keys = OFF", "PRAGMA foreign_keys = ON", "a token wants PRAGMA foreign_keys = ON"),
        ("PRAGMA foreign_keys = ON; PRAGMA ignore_check_constraints = ON", never, "never is empty"),
    ] {
        sqlx::raw_sql(setting).execute(&mut session).await.unwrap();
        let script = format!("BEGIN IMMEDIATE; INSERT INTO token (term, holder) VALUES (1, 1); {attempt}; COMMIT");
        let error = sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut session).await.unwrap_err().to_string();
        assert!(error.contains(refusal), "{setting}: {error}");
        sqlx::raw_sql("ROLLBACK").execute(&mut session).await.unwrap();
        let left: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM token").fetch_one(&mut session).await.unwrap();
        assert_eq!(left, 0, "{setting}");
    }
}

async fn writers_take_turns(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let batches: Vec<_> = (0..20).map(|number| [incoming(number)]).collect();
    try_join_all(batches.iter().map(|batch| database.store_items(&token, batch))).await.unwrap();
    let feed = database.marked_change_feed(&ChangeQuery::default()).await.unwrap().unwrap().0;
    let stored: Vec<_> = feed.rows.into_iter().map(|change| change.item_id).collect();
    assert_eq!(stored, batches.into_iter().map(|[entry]| entry.item.id).collect::<Vec<_>>());
}

async fn deleted_files_make_room_for_new_ones(url: String) {
    const FILE_SIZE: usize = 200_000;

    let (database, token) = open_as_leader(&url).await;
    let retention = Retention { files_size: Some(10 * FILE_SIZE as u64), ..Retention::default() };
    let mut sizes = Vec::new();
    for round in 0..20_u8 {
        for number in 0..10 {
            let mut content = vec![number; FILE_SIZE];
            content[0] = round;
            let sha256 = hex::encode(Sha256::digest(&content));
            let file = NewFile {
                path: format!("/{round}/{number}"),
                modified_at_ms: 1,
                content_type: "text/csv".into(),
                sha256,
                content,
            };
            assert_eq!(database.store_file(&token, &file).await.unwrap(), Outcome::Stored);
        }
        let expired = database.expired(&retention).await.unwrap();
        while database.delete_expired(&token, &expired).await.unwrap().files > 0 {}
        sizes.push(std::fs::metadata(url.trim_start_matches("sqlite:")).unwrap().len());
    }
    // 40 MB were written and 2 MB are kept. At most 4 MB were stored at any time.
    assert!(sizes[19] < 6_000_000, "{sizes:?}");
}
