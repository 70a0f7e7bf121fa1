//! Accounts with few rights, and databases with unusual settings.

use std::path::Path;

use sqlx::{Connection as _, PgConnection, migrate::Migrator};
use symphony_model::listing::ItemSelection;
use symphony_tests::{database::Database, servers::postgres::Postgres};

use super::{assert_refused, assert_stores, database_name, execute, new_account, number};

pub(super) async fn an_account_with_row_rights_uses_a_schema_that_is_up_to_date(server: &Postgres) {
    let owner = server.create_database();
    Database::open(&owner).await.unwrap();
    let (account, url) = new_account(&owner).await;
    execute(&owner, &format!("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {account}")).await;
    execute(&owner, "CREATE TABLE of_another_program ()").await;
    assert_stores(&url).await;
}

pub(super) async fn a_missing_right_is_named_at_the_start(server: &Postgres) {
    let owner = server.create_database();
    let (account, url) = new_account(&owner).await;
    assert_refused(&url, "USAGE and CREATE").await;
    Database::open(&owner).await.unwrap();
    assert_refused(&url, &format!("ON ALL TABLES IN SCHEMA public TO {account}")).await;
    execute(&owner, &format!("GRANT ALL ON ALL TABLES IN SCHEMA public TO {account}")).await;
    execute(&owner, &format!("REVOKE DELETE ON mails FROM {account}")).await;
    assert_refused(&url, "mails (DELETE)").await;
}

pub(super) async fn pg_trgm_is_found_in_another_schema(server: &Postgres) {
    let url = server.create_database();
    execute(&url, r#"CREATE SCHEMA "Our extensions"; CREATE EXTENSION pg_trgm SCHEMA "Our extensions""#).await;
    assert_stores(&url).await;
    assert_eq!(number(&url, "SELECT COUNT(*) FROM pg_tables WHERE schemaname = 'Our extensions'").await, 0);
}

pub(super) async fn a_forbidden_pg_trgm_is_named_at_the_start(server: &Postgres) {
    let owner = server.create_database();
    let (account, url) = new_account(&owner).await;
    execute(&owner, &format!("GRANT CREATE ON SCHEMA public TO {account}")).await;
    assert_refused(&url, "CREATE EXTENSION pg_trgm").await;
    execute(&owner, "CREATE EXTENSION pg_trgm").await;
    assert_stores(&url).await;
}

pub(super) async fn a_new_database_must_hold_every_character_and_an_old_one_still_opens(server: &Postgres) {
    let other = server.create_database();
    let url = format!("{other}_latin");
    execute(&other, &format!("CREATE DATABASE {} ENCODING 'LATIN1' TEMPLATE template0", database_name(&url))).await;
    assert_refused(&url, "ENCODING 'UTF8'").await;

    let all = Migrator::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../adapters/store/migrations/postgres"))
        .await
        .unwrap();
    let release_0_1 =
        Migrator::with_migrations(all.iter().filter(|migration| migration.version <= 14).cloned().collect());
    release_0_1.run_direct(None, &mut PgConnection::connect(&url).await.unwrap(), false).await.unwrap();
    assert_stores(&url).await;
}

pub(super) async fn a_search_works_without_standard_conforming_strings(server: &Postgres) {
    let url = server.create_database();
    execute(&url, &format!("ALTER DATABASE {} SET standard_conforming_strings = off", database_name(&url))).await;
    assert_stores(&url).await;
    let database = Database::open(&url).await.unwrap();
    for (search, found) in [("lamps", 1), ("la_ps", 0), ("lamps\\", 0)] {
        let query = ItemSelection { search: Some(search.into()), ..ItemSelection::default() };
        assert_eq!(database.items(&query).await.unwrap().rows.len(), found, "{search}");
    }
}
