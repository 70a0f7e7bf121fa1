//! Backups with few rights, and a server that reports damage.

use std::path::Path;

use sqlx::{Connection as _, PgConnection, migrate::Migrator};
use symphony_store::Store;
use symphony_tests::servers::postgres::Postgres;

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
            assert_eq!(items_in_backup(&reader).await, 1, "migration {}", migration.version);
        }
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

async fn items_in_backup(url: &str) -> u64 {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("saved");
    symphony_store::backup(url, &file, None).await.unwrap();
    assert!(symphony_store::prepare_restore(&file).await.unwrap().has_checksum);

    let restored = Store::open(&format!("sqlite:{}", file.display()), None).await.unwrap();
    let counts = restored.counts().await.unwrap();
    restored.close().await;
    counts.items
}
