//! Files of earlier and later versions, and damaged ones.

use std::{fs, path::Path};

use sqlx::{ConnectOptions as _, Connection as _, sqlite::SqliteConnectOptions};
use tempfile::tempdir;

use super::EmbeddedBroker;
use crate::broker::{Broker as _, BrokerError, Depth};

/// A queue as releases 0.0 and 0.1 write it, with a message and a dead letter.
const RELEASED: &str = "
CREATE TABLE broker_message (seq INTEGER PRIMARY KEY AUTOINCREMENT, queue TEXT NOT NULL, id TEXT NOT NULL,
    content_type TEXT NOT NULL, body BLOB NOT NULL, redeliveries INTEGER NOT NULL DEFAULT 0, holder INTEGER,
    published_at_ms INTEGER) STRICT;
CREATE TABLE broker_dead (seq INTEGER PRIMARY KEY AUTOINCREMENT, queue TEXT NOT NULL, id TEXT NOT NULL,
    content_type TEXT NOT NULL, body BLOB NOT NULL, redeliveries INTEGER NOT NULL, reason TEXT NOT NULL,
    rejected_at_ms INTEGER NOT NULL) STRICT;
INSERT INTO broker_message VALUES (1, 'items', 'a', 'text/plain', x'31', 0, 0, 5);
INSERT INTO broker_dead VALUES (1, 'items', 'b', 'text/plain', x'32', 0, 'bad', 6);";

async fn execute(path: &Path, sql: &'static str) {
    let mut file = SqliteConnectOptions::new().filename(path).create_if_missing(true).connect().await.unwrap();
    sqlx::raw_sql(sql).execute(&mut file).await.unwrap();
    file.close().await.unwrap();
}

async fn open(path: &Path) -> Result<EmbeddedBroker, BrokerError> {
    EmbeddedBroker::open(&format!("sqlite:{}", path.display()), "items").await
}

#[tokio::test]
async fn a_file_without_a_format_opens_whole_and_gets_one() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("queue.db");
    execute(&path, RELEASED).await;
    // This number belongs to a database in the same file.
    execute(&path, "PRAGMA user_version = 99").await;
    let broker = open(&path).await.unwrap();
    assert_eq!(broker.depth().await.unwrap(), Depth { ready: 1, dead: 1 });
    let mut file = SqliteConnectOptions::new().filename(&path).connect().await.unwrap();
    let formats: Vec<i64> = sqlx::query_scalar("SELECT format FROM broker_format").fetch_all(&mut file).await.unwrap();
    assert_eq!(formats, [1]);
}

#[tokio::test]
async fn a_later_file_is_refused_as_later_and_stays_as_it_is() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("queue.db");
    execute(&path, RELEASED).await;
    execute(&path, "CREATE TABLE broker_format (format INTEGER); INSERT INTO broker_format VALUES (1), (2)").await;
    let before = fs::read(&path).unwrap();
    assert!(matches!(open(&path).await, Err(BrokerError::LaterFormat { format: 2, .. })));
    assert!(fs::read(&path).unwrap() == before);
}

#[tokio::test]
async fn a_damaged_file_is_called_damaged_and_stays_as_it_is() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("queue.db");
    execute(&path, RELEASED).await;
    let whole = fs::read(&path).unwrap();
    for damaged in [&whole[1..], &whole[..200]] {
        fs::write(&path, damaged).unwrap();
        let Err(BrokerError::Configuration(reason)) = open(&path).await else { panic!("not called damaged") };
        assert!(reason.contains("is damaged"), "{reason}");
        assert!(fs::read(&path).unwrap() == damaged);
    }
}
