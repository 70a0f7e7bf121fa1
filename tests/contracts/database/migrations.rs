//! Databases of earlier releases are migrated, and those of later ones are used or refused.

use std::{fs, path::Path};

use sqlx::{
    AnyConnection, AssertSqlSafe, Connection as _, SqlSafeStr as _,
    migrate::{Migration, Migrator},
};
use symphony_model::{change::ChangeKind, listing::ItemSelection, records::LedgerEntry};
use symphony_store::DatabaseError;
use symphony_tests::database::Database;

use super::{
    changes::{all, priced},
    dead_files::state,
    guard::{carry, execute, is_sqlite},
    open_as_leader, promises,
    retention::EVERYTHING,
};

promises! {
    quick: [
        a_database_from_before_there_were_limits_is_brought_up_to_date,
        retention_starts_when_its_migration_came_to_an_existing_database,
        the_prices_in_the_inbox_become_changes_and_outlive_it,
        a_database_of_a_build_with_crlf_opens_and_one_with_other_statements_does_not,
        release_0_1_finds_no_migration_that_it_does_not_know,
        a_failed_migration_leaves_the_database_of_the_earlier_release,
        what_a_later_release_has_added_is_ignored_and_what_it_has_changed_is_refused,
    ],
}

/// The last migrations of releases 0.0 and 0.1.
const RELEASE_0_0: i64 = 10;
const RELEASE_0_1: i64 = 14;

async fn a_database_from_before_there_were_limits_is_brought_up_to_date(url: String) {
    let mut session = open_as(RELEASE_0_0, &url).await;
    for statement in [
        "INSERT INTO fence (resource, term, holder, url, raised_at_ms) VALUES ('leader', 1, 1, 'http://one', 0)",
        "BEGIN",
        &carry(&url, 1, 1),
        "INSERT INTO files (sha256, path, size, content_type, modified_at_ms, stored_at_ms, term, content) \
         SELECT 'aa', '/a', 7, 'text/csv', 1, 5, 1, content FROM (SELECT CAST('' AS $BYTES) AS content) AS empty",
        "INSERT INTO file_ledger (path, size, modified_at_ms, sha256, stored_at_ms, term) \
         VALUES ('/a', 7, 1, 'aa', 5, 1)",
        if is_sqlite(&url) { "DELETE FROM token" } else { "SELECT 1" },
        "COMMIT",
    ] {
        let bytes = if is_sqlite(&url) { "BLOB" } else { "BYTEA" };
        execute(&mut session, &statement.replace("$BYTES", bytes)).await.unwrap();
    }

    let (database, token) = open_as_leader(&url).await;
    let start_ms = database.retention_start_ms().await.unwrap().expect("it predates retention");
    assert!((5..=database.now_ms().await.unwrap()).contains(&start_ms));
    assert_eq!(Database::open(&url).await.unwrap().retention_start_ms().await.unwrap(), Some(start_ms));
    assert_eq!(database.ledger(None, 10).await.unwrap(), [LedgerEntry { file: state("/a", 1), stored_at_ms: 5 }]);
    assert_eq!(database.delete_expired(&token, &EVERYTHING).await.unwrap().files, 1);
    assert!(database.has_file("/a", 7, 1).await.unwrap());
}

async fn retention_starts_when_its_migration_came_to_an_existing_database(url: String) {
    let mut session = open_as(RELEASE_0_1, &url).await;
    let zone = if is_sqlite(&url) { "" } else { "+00" };
    for (versions, day) in [("< 11", 1), (">= 11", 2)] {
        let time = format!("'1970-01-0{day} 00:00:00{zone}'");
        let update = format!("UPDATE _sqlx_migrations SET installed_on = {time} WHERE version {versions}");
        execute(&mut session, &update).await.unwrap();
    }
    assert_eq!(Database::open(&url).await.unwrap().retention_start_ms().await.unwrap(), Some(86_400_000));
}

async fn the_prices_in_the_inbox_become_changes_and_outlive_it(url: String) {
    let mut session = open_as(RELEASE_0_1, &url).await;
    let price = |amount| format!(r#"{{"amount":"{amount}","currency":"EUR"}}"#);
    let messages = [(1, 249), (3, 199), (2, 249)]
        .map(|(at_ms, amount)| format!("('m{at_ms}', '', 1, {at_ms}, '00000001', {at_ms}, '{}')", price(amount)));
    for statement in [
        "INSERT INTO fence (resource, term, holder, url, raised_at_ms) VALUES ('leader', 1, 1, 'http://one', 0)",
        "BEGIN",
        &carry(&url, 1, 1),
        &format!(
            "INSERT INTO items (id, site, url, title, fields, search_text, scraped_at_ms, first_stored_at_ms, \
             stored_at_ms, term, revision) VALUES ('00000001', 'shop', 'u', 'Café', '{{\"price\":{}}}', 'café', 3, 1, 3, 1, 3)",
            price(199)
        ),
        &format!(
            "INSERT INTO inbox (message_id, body_hash, term, stored_at_ms, item_id, scraped_at_ms, price) VALUES {}",
            messages.join(", ")
        ),
        if is_sqlite(&url) { "DELETE FROM token" } else { "SELECT 1" },
        "COMMIT",
    ] {
        execute(&mut session, statement).await.unwrap();
    }

    let (database, token) = open_as_leader(&url).await;
    assert_eq!(database.delete_expired(&token, &EVERYTHING).await.unwrap().messages, 3);
    let before = database.item("00000001").await.unwrap();
    for summarized in [1, 0] {
        assert_eq!(database.catch_up_items(&token).await.unwrap(), summarized);
    }
    let found =
        database.items(&ItemSelection { search: Some("cafe".into()), ..ItemSelection::default() }).await.unwrap();
    assert_eq!(found.rows, Vec::from_iter(before));
    let change: i64 = sqlx::query_scalar("SELECT price_change FROM items").fetch_one(&mut session).await.unwrap();
    assert_eq!(change, -2008);

    database.store_items(&token, &[priced(4, "€99.50")]).await.unwrap();
    let changes = all(&database).await;
    let changes: Vec<_> = changes.iter().map(|it| (it.id, it.kind, it.at_ms, it.values.price_change())).collect();
    let changed = ChangeKind::Changed;
    assert_eq!(changes, [(1, ChangeKind::New, 1, None), (2, changed, 3, Some(-2008)), (3, changed, 4, Some(-5000))]);
}

async fn a_database_of_a_build_with_crlf_opens_and_one_with_other_statements_does_not(url: String) {
    let mut session = open_with_line_ends(RELEASE_0_1, &url, "\r\n").await;
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(4, "€99.50")]).await.unwrap();
    assert_eq!(all(&database).await.len(), 1);
    // That build can still open it, as during a rolling upgrade.
    open_with_line_ends(RELEASE_0_1, &url, "\r\n").await;

    let other = "UPDATE _sqlx_migrations SET checksum = (SELECT checksum FROM _sqlx_migrations WHERE version = 1)";
    execute(&mut session, other).await.unwrap();
    assert!(matches!(Database::open(&url).await, Err(DatabaseError::Invalid(_))));
}

async fn release_0_1_finds_no_migration_that_it_does_not_know(url: String) {
    let (database, _) = open_as_leader(&url).await;
    assert_eq!(database.retention_start_ms().await.unwrap(), None, "a new database has no older data");
    open_as(RELEASE_0_1, &url).await;
}

async fn a_failed_migration_leaves_the_database_of_the_earlier_release(url: String) {
    let mut session = open_as(RELEASE_0_0, &url).await;
    // Migration 14 adds this column.
    execute(&mut session, "ALTER TABLE inbox ADD COLUMN price TEXT").await.unwrap();
    assert!(matches!(Database::open(&url).await, Err(DatabaseError::Invalid(_))));
    open_as(RELEASE_0_0, &url).await;
}

async fn what_a_later_release_has_added_is_ignored_and_what_it_has_changed_is_refused(url: String) {
    open_as_leader(&url).await;
    let mut session = AnyConnection::connect(&url).await.unwrap();
    let note = |table| {
        format!(
            "INSERT INTO {table} (version, description, success, checksum, execution_time) \
             SELECT 9999, 'later', success, checksum, 0 FROM _sqlx_migrations WHERE version = 1"
        )
    };
    execute(&mut session, &note("_sqlx_additions")).await.unwrap();
    Database::open(&url).await.unwrap();
    execute(&mut session, &note("_sqlx_migrations")).await.unwrap();
    let refusal = Database::open(&url).await.unwrap_err();
    assert!(matches!(&refusal, DatabaseError::Invalid(why) if why.contains("later version")), "{refusal}");
}

/// Opens the database as a release whose last migration is `last`. Panics if that release would refuse it.
async fn open_as(last: i64, url: &str) -> AnyConnection {
    open_with_line_ends(last, url, "\n").await
}

/// The same for a release that was built from files with these line ends.
async fn open_with_line_ends(last: i64, url: &str, line_end: &str) -> AnyConnection {
    let kind = if is_sqlite(url) { "sqlite" } else { "postgres" };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../adapters/store/migrations").join(kind);
    let all = Migrator::new(folder).await.unwrap();
    let checked_out = |migration: &Migration| {
        let sql = AssertSqlSafe(migration.sql.as_str().replace('\n', line_end)).into_sql_str();
        Migration::new(migration.version, migration.description.clone(), migration.migration_type, sql, migration.no_tx)
    };
    let known = all.iter().filter(|migration| migration.version <= last).map(checked_out).collect();
    if let Some(path) = url.strip_prefix("sqlite:").map(Path::new).filter(|path| !path.exists()) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::File::create(path).unwrap();
    }
    sqlx::any::install_default_drivers();
    let mut session = AnyConnection::connect(url).await.unwrap();
    Migrator::with_migrations(known).run_direct(None, &mut session, false).await.unwrap();
    session
}
