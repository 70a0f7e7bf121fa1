//! Backups with few rights, and a server that reports damage.

use std::{fs, path::Path};

use sqlx::{Connection as _, PgConnection, SqliteConnection, migrate::Migrator};
use symphony_model::records::Incoming;
use symphony_store::{RestoreTarget, Store};
use symphony_tests::{
    database::{incoming, open_as_leader},
    servers::postgres::Postgres,
};

use super::{execute, new_account};

/// The last migration of the first release.
const OLDEST_SCHEMA: i64 = 10;

/// The last migration that is noted in sqlx's own table.
const BASE_LAST: i64 = 14;

const ADD_ITEM: &str = "
    INSERT INTO fence (resource, term, holder, url, raised_at_ms) VALUES ('leader', 1, 1, '', 0);
    SET symphony.token = '1:1';
    INSERT INTO items (id, site, url, title, fields, search_text, scraped_at_ms, first_stored_at_ms, stored_at_ms, term, revision)
    VALUES ('00000001', 'shop', 'u', 'Lamp', '{}', 'lamp', 1, 1, 1, 1, 1)";

pub(super) async fn a_read_only_account_saves_every_version_of_the_schema(server: &Postgres) {
    let owner = server.create_database();
    let (account, reader) = new_account(&owner).await;
    execute(&owner, &format!("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {account}")).await;
    execute(&owner, &format!("ALTER ROLE {account} SET default_transaction_read_only = on")).await;
    let mut session = PgConnection::connect(&owner).await.unwrap();

    let all = Migrator::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../adapters/store/migrations/postgres"))
        .await
        .unwrap();
    for migration in all.iter() {
        let mut step = Migrator::with_migrations(vec![migration.clone()]);
        step.set_ignore_missing(true);
        if migration.version > BASE_LAST {
            step.dangerous_set_table_name("_sqlx_additions");
        }
        step.run_direct(None, &mut session, false).await.unwrap();
        if migration.version == OLDEST_SCHEMA {
            execute(&owner, ADD_ITEM).await;
        }
        if migration.version >= OLDEST_SCHEMA {
            // An earlier release reads only format 1.
            let format = if all.iter().any(|other| other.version > migration.version) { "1" } else { "2" };
            assert_eq!(items_in_backup(&reader, format).await, 1, "migration {}", migration.version);
        }
    }
}

pub(super) async fn only_a_restore_to_a_file_builds_the_indexes_of_a_backup(server: &Postgres) {
    let [source, target] = [(); 2].map(|()| server.create_database());
    let (database, token) = open_as_leader(&source).await;
    // The large items end some statements early.
    let mut messages: Vec<_> = (0..250).map(incoming).collect();
    messages.iter_mut().step_by(70).for_each(|message| message.item.url = "x".repeat(1_100_000));
    database.store_items(&token, &messages).await.unwrap();

    let folder = tempfile::tempdir().unwrap();
    let [file, copied] = ["file", "copied"].map(|name| folder.path().join(name));
    symphony_store::backup(&source, &file, None).await.unwrap();
    assert_eq!(format_of(&file), "2");
    fs::copy(&file, &copied).unwrap();

    symphony_store::prepare_restore(&file, RestoreTarget::File).await.unwrap();
    symphony_store::prepare_restore(&copied, RestoreTarget::Copy).await.unwrap();
    assert_has_whole_schema(&file).await;
    assert!(schema(&copied).await.iter().all(|statement| !statement.starts_with("CREATE INDEX")));
    symphony_store::copy(&url_of(&copied), &target, None).await.unwrap();

    for url in [url_of(&file), target] {
        let restored = Store::open(&url, None).await.unwrap();
        for Incoming { item, .. } in &messages {
            assert!(restored.item(&item.id).await.unwrap().unwrap().stored.item == *item, "{}", item.id);
        }
        restored.close().await;
    }
}

/// A trigger stands in for a broken page.
pub(super) async fn damage_that_a_statement_meets_fails_the_health_check(server: &Postgres) {
    let url = server.create_database();
    let store = Store::open(&url, None).await.unwrap();
    let damage = "CREATE FUNCTION broken() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE data_corrupted; END $$; \
                  CREATE TRIGGER broken BEFORE UPDATE ON _sqlx_pulse EXECUTE FUNCTION broken()";
    execute(&url, damage).await;
    store.ping().await.unwrap();
    store.renew_pulse().await.unwrap_err();
    store.ping().await.unwrap_err();
}

async fn items_in_backup(url: &str, format: &str) -> u64 {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("saved");
    symphony_store::backup(url, &file, None).await.unwrap();
    assert_eq!(format_of(&file), format);
    assert!(symphony_store::prepare_restore(&file, RestoreTarget::File).await.unwrap().has_checksum);
    assert_has_whole_schema(&file).await;

    let restored = Store::open(&url_of(&file), None).await.unwrap();
    let counts = restored.counts().await.unwrap();
    restored.close().await;
    counts.items
}

async fn assert_has_whole_schema(file: &Path) {
    let new = file.with_file_name("new");
    Store::open(&url_of(&new), None).await.unwrap().close().await;
    assert_eq!(schema(file).await, schema(&new).await);
}

async fn schema(file: &Path) -> Vec<String> {
    let mut session = SqliteConnection::connect(&url_of(file)).await.unwrap();
    let select = sqlx::query_scalar("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name");
    let statements = select.fetch_all(&mut session).await.unwrap();
    session.close().await.unwrap();
    statements
}

/// Returns the second word of the last line.
fn format_of(backup: &Path) -> String {
    let content = fs::read(backup).unwrap();
    String::from_utf8_lossy(&content).lines().last().unwrap().split(' ').nth(1).unwrap().to_owned()
}

fn url_of(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}
