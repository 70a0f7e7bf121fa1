//! A cursor of the feed notices that the database was restored from a backup.

use std::{fs, path::Path};

use libtest_mimic::Trial;
use serde_json::Value;
use symphony_shop as shop;
use symphony_test_support::until;
use symphony_tests::{
    cluster::Cluster,
    database::{incoming, open_as_leader},
    runtime::block_on,
    servers::{
        postgres::{PROGRAMS, Postgres},
        programs, trial,
    },
    symphony::Visitor,
};

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    let programs = [PROGRAMS, &["pg_dump", "pg_restore"]].concat();
    vec![
        trial("restore::a_cursor_notices_a_restore_of_postgres", &programs, || {
            let (server, folder) = (Postgres::start(), tempfile::tempdir().unwrap());
            let (first, second, dump) =
                (server.create_database(), server.create_database(), folder.path().join("dump"));
            block_on(restored(&first, &second, async || {
                run("pg_dump", &["--format=custom", "--dbname", &first, "--file"], &dump);
                run("pg_restore", &["--exit-on-error", "--dbname", &second], &dump);
            }));
        }),
        trial("restore::a_cursor_notices_a_restore_of_sqlite", &[], || {
            let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
            let [first, second] = folders.each_ref().map(|it| format!("sqlite:{}/symphony.db", it.path().display()));
            block_on(restored(&first, &second, async || {
                for file in fs::read_dir(&folders[0]).unwrap().map(Result::unwrap) {
                    fs::copy(file.path(), folders[1].path().join(file.file_name())).unwrap();
                }
            }));
        }),
    ]
}

/// `copy` makes a backup of the database `first`, and restores it as `second`.
async fn restored(first: &str, second: &str, copy: impl AsyncFnOnce()) {
    let store = async |url: &str, numbers: std::ops::Range<usize>| {
        let (database, token) = open_as_leader(url).await;
        database.store_items(&token, &numbers.map(incoming).collect::<Vec<_>>()).await.unwrap();
        database.close().await;
    };
    store(first, 0..3).await;
    copy().await;
    store(first, 3..6).await;
    let pages = ask(first, &["cursor=0&limit=3", "cursor=0&limit=4", "cursor=now", "site=other", "cursor=-1"]).await;
    let [kept, lost @ ..] = pages.map(|(_, page)| format!("cursor={}", page["cursor"].as_str().unwrap()));
    assert!(ask(first, &lost).await.iter().all(|(status, _)| *status == 200));

    // The new history has more changes than the old one.
    store(second, 10..20).await;
    assert_eq!(ask(second, &lost).await.map(|(status, _)| status), [410; 4]);
    let [marked, plain, bad, negative] = ask(second, &[&kept, "cursor=3", "cursor=3.x", "cursor=-1.5"]).await;
    assert_eq!(marked.1["rows"].as_array().unwrap().len(), 10);
    // PostgreSQL shows that it was restored, so its ids skip those of the lost history.
    let [(next, _), (_, latest)] = ask(second, &["cursor=6", "cursor=-11"]).await;
    assert_eq!((next, &latest["rows"][0]["id"]), (if first.starts_with("sqlite") { 200 } else { 410 }, &3.into()));
    assert_eq!((&marked, bad.0, negative.0), (&plain, 400, 400));

    // A cursor outlives its own change.
    let latest = marked.1["cursor"].as_str().unwrap();
    let (database, token) = open_as_leader(second).await;
    assert_eq!(database.delete_changes(&token, i64::MAX).await.unwrap(), 13);
    database.close().await;
    let [(status, page)] = ask(second, &[format!("cursor={latest}")]).await;
    assert_eq!((status, page["cursor"].as_str()), (200, Some(latest)));
}

/// Starts a manager, and returns status and body of its answer to each query of the feed.
async fn ask<const N: usize>(database: &str, queries: &[impl AsRef<str>; N]) -> [(u16, Value); N] {
    let cluster = Cluster::new(PROGRAM, 1, "sqlite:queue.db", database, "", shop::site("http://127.0.0.1:1"));
    let (_manager, visitor) = (cluster.start("manager", &[]), Visitor::new());
    let url = format!("{}/v1/changes", cluster.manager);
    until("the feed", async || visitor.try_json::<Value>(&url).await).await;
    let mut answers = Vec::new();
    for query in queries {
        let response = visitor.get(&format!("{url}?{}", query.as_ref())).await;
        answers.push((response.status().as_u16(), response.json().await.unwrap()));
    }
    answers.try_into().unwrap()
}

fn run(program: &str, arguments: &[&str], dump: &Path) {
    let output = programs::command(program).args(arguments).arg(dump).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}
