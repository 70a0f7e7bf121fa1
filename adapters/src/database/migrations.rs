//! The migrations of the schema, embedded in the program.
//!
//! sqlx notes the SHA-384 of each migration in the database that it runs on, and refuses to open a database whose
//! migrations have changed since. A released file therefore never changes.
//!
//! Nodes of two consecutive releases share a database. So a new migration may only add what the earlier release can
//! ignore: tables, indexes, and columns with a default. It is noted in [`ADDITIONS_TABLE`], where a node ignores the
//! migrations that it does not know. Every release refuses an unknown migration in sqlx's own table. That is the place
//! for a change that must shut earlier releases out.
//!
//! `sqlx::migrate!` would embed the folders by itself, but its macros build SQLite, PostgreSQL and TLS a second time,
//! for the compiler.

use std::borrow::Cow;

use sqlx::{
    AnyConnection, AssertSqlSafe, SqlSafeStr as _,
    migrate::{Migrate as _, MigrateError, Migration, MigrationType, Migrator},
};

use super::dialect::Dialect;

/// The last migration that is noted in sqlx's own table.
const BASE_LAST: i64 = 14;

/// The table that notes the later ones.
const ADDITIONS_TABLE: &str = "_sqlx_additions";

/// The migration that came with retention.
const RETENTION: i64 = 11;

/// A migration: version, description and statements.
pub(super) type Embedded = (i64, &'static str, &'static str);

pub(super) const SQLITE: &[Embedded] = &[
    (1, "initial", include_str!("../../migrations/sqlite/0001_initial.sql")),
    (2, "guard", include_str!("../../migrations/sqlite/0002_guard.sql")),
    (3, "trace", include_str!("../../migrations/sqlite/0003_trace.sql")),
    (4, "digest", include_str!("../../migrations/sqlite/0004_digest.sql")),
    (6, "fence", include_str!("../../migrations/sqlite/0006_fence.sql")),
    (7, "constant time", include_str!("../../migrations/sqlite/0007_constant_time.sql")),
    (8, "search", include_str!("../../migrations/sqlite/0008_search.sql")),
    (9, "cluster", include_str!("../../migrations/sqlite/0009_cluster.sql")),
    (10, "dead files", include_str!("../../migrations/sqlite/0010_dead_files.sql")),
    (11, "retention", include_str!("../../migrations/sqlite/0011_retention.sql")),
    (12, "counts", include_str!("../../migrations/sqlite/0012_counts.sql")),
    (14, "price", include_str!("../../migrations/sqlite/0014_price.sql")),
    (15, "retention start", include_str!("../../migrations/sqlite/0015_retention_start.sql")),
    (16, "files", include_str!("../../migrations/sqlite/0016_files.sql")),
    (17, "dead letters", include_str!("../../migrations/sqlite/0017_dead_letters.sql")),
    (18, "identity", include_str!("../../migrations/sqlite/0018_identity.sql")),
    (19, "recipients", include_str!("../../migrations/sqlite/0019_recipients.sql")),
    (20, "confirmed", include_str!("../../migrations/sqlite/0020_confirmed.sql")),
];

pub(super) const POSTGRES: &[Embedded] = &[
    (1, "initial", include_str!("../../migrations/postgres/0001_initial.sql")),
    (2, "guard", include_str!("../../migrations/postgres/0002_guard.sql")),
    (3, "trace", include_str!("../../migrations/postgres/0003_trace.sql")),
    (4, "digest", include_str!("../../migrations/postgres/0004_digest.sql")),
    (7, "constant time", include_str!("../../migrations/postgres/0007_constant_time.sql")),
    (8, "search", include_str!("../../migrations/postgres/0008_search.sql")),
    (9, "cluster", include_str!("../../migrations/postgres/0009_cluster.sql")),
    (10, "dead files", include_str!("../../migrations/postgres/0010_dead_files.sql")),
    (11, "retention", include_str!("../../migrations/postgres/0011_retention.sql")),
    (12, "counts", include_str!("../../migrations/postgres/0012_counts.sql")),
    (14, "price", include_str!("../../migrations/postgres/0014_price.sql")),
    (15, "retention start", include_str!("../../migrations/postgres/0015_retention_start.sql")),
    (16, "files", include_str!("../../migrations/postgres/0016_files.sql")),
    (17, "dead letters", include_str!("../../migrations/postgres/0017_dead_letters.sql")),
    (18, "identity", include_str!("../../migrations/postgres/0018_identity.sql")),
    (19, "recipients", include_str!("../../migrations/postgres/0019_recipients.sql")),
    (20, "confirmed", include_str!("../../migrations/postgres/0020_confirmed.sql")),
];

/// Runs the migrations that are missing. The caller holds the lock and a transaction.
pub(super) async fn run(
    migrations: &[Embedded],
    dialect: &Dialect,
    connection: &mut AnyConnection,
) -> Result<(), MigrateError> {
    let mut base = migrator(migrations.iter().filter(|(version, ..)| *version <= BASE_LAST));
    let mut additions = migrator(migrations.iter().filter(|(version, ..)| *version > BASE_LAST));
    additions.dangerous_set_table_name(ADDITIONS_TABLE);
    additions.set_ignore_missing(true);

    connection.ensure_migrations_table(&base.table_name).await?;
    let applied = connection.list_applied_migrations(&base.table_name).await?;
    let predates_retention = applied.iter().map(|applied| applied.version).max().is_some_and(|last| last < RETENTION);
    for migrator in [&mut base, &mut additions] {
        migrator.set_locking(false).run_direct(None, connection, false).await?;
    }
    if predates_retention {
        let insert = format!("INSERT INTO _sqlx_retention_start (at_ms) SELECT {}", dialect.now_ms);
        sqlx::raw_sql(AssertSqlSafe(insert)).execute(connection).await?;
    }
    Ok(())
}

fn migrator<'a>(migrations: impl IntoIterator<Item = &'a Embedded>) -> Migrator {
    let migrations = migrations.into_iter().map(|(version, description, statements)| {
        let (description, statements) = (Cow::Borrowed(*description), statements.into_sql_str());
        Migration::new(*version, description, MigrationType::Simple, statements, false)
    });
    Migrator::with_migrations(migrations.collect())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn identities(migrator: &Migrator) -> Vec<(i64, String, String)> {
        let identity = |migration: &Migration| {
            (migration.version, migration.description.to_string(), hex::encode(&migration.checksum))
        };
        migrator.iter().map(identity).collect()
    }

    #[tokio::test]
    async fn every_file_is_embedded() {
        for (folder, embedded) in [("migrations/sqlite", SQLITE), ("migrations/postgres", POSTGRES)] {
            let files = Migrator::new(Path::new(folder)).await.unwrap();
            assert_eq!(identities(&migrator(embedded)), identities(&files), "{folder}");
        }
    }

    /// The beginnings of the checksums that existing databases hold.
    #[test]
    fn released_migrations_have_not_changed() {
        let sqlite = [
            (1, "5d1b8e77f092a687"),
            (2, "66a56019e1383493"),
            (3, "d5e92d17d1a856f8"),
            (4, "408c4576284ea8ba"),
            (6, "dea02f8506a5a2c3"),
            (7, "89189677b679ca2b"),
            (8, "eb6968e11553e520"),
            (9, "cb252484a113371c"),
            (10, "54af9d539fa45a43"),
            (11, "436f5720892a6070"),
            (12, "205a5353c3eac8e7"),
        ];
        let postgres = [
            (1, "5148c9f4786f90ea"),
            (2, "a106a5534e78d29a"),
            (3, "8a08585fb558c539"),
            (4, "fd952bf4f3fe210e"),
            (7, "a2e0122face962ca"),
            (8, "2be7725c308a2e40"),
            (9, "cb252484a113371c"),
            (10, "fbd81d7a80d07d4c"),
            (11, "d4e21f42e46f3b44"),
            (12, "205a5353c3eac8e7"),
        ];
        for (embedded, released) in [(SQLITE, &sqlite[..]), (POSTGRES, &postgres)] {
            let embedded = identities(&migrator(embedded));
            for (version, checksum) in released {
                let same = embedded.iter().find(|migration| migration.0 == *version);
                assert!(same.is_some_and(|same| same.2.starts_with(checksum)), "migration {version} has changed");
            }
        }
    }
}
