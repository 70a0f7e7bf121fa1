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
    AssertSqlSafe, SqlSafeStr as _,
    migrate::{AppliedMigration, MigrateError, Migration, MigrationType},
};

use super::{connection::Connection, dialect::Dialect, error, obstacle::Obstacle, postgres::requirements};

/// The table in which sqlx notes migrations.
const BASE_TABLE: &str = "_sqlx_migrations";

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
    (21, "changes", include_str!("../../migrations/sqlite/0021_changes.sql")),
    (22, "lists", include_str!("../../migrations/sqlite/0022_lists.sql")),
    (23, "feeds", include_str!("../../migrations/sqlite/0023_feeds.sql")),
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
    (21, "changes", include_str!("../../migrations/postgres/0021_changes.sql")),
    (22, "lists", include_str!("../../migrations/postgres/0022_lists.sql")),
    (23, "feeds", include_str!("../../migrations/postgres/0023_feeds.sql")),
];

/// The migrations that a database lacks.
pub(super) struct Plan {
    pub(super) missing: Vec<Migration>,
    /// The last migration in [`BASE_TABLE`].
    base_last: Option<i64>,
}

impl Plan {
    /// Compares the database with the `embedded` migrations. It only reads, unlike sqlx's `Migrator`, which needs the
    /// right to create tables even if there is nothing to do.
    pub(super) async fn read(
        connection: &mut Connection,
        dialect: &Dialect,
        embedded: &[Embedded],
    ) -> Result<Self, Obstacle> {
        let base = applied(connection, dialect, BASE_TABLE).await?;
        let additions = applied(connection, dialect, ADDITIONS_TABLE).await?;
        let is_known = |version| version <= BASE_LAST && embedded.iter().any(|known| known.0 == version);
        if let Some(unknown) = base.iter().find(|applied| !is_known(applied.version)) {
            return Err(MigrateError::VersionMissing(unknown.version).into());
        }
        let mut missing = Vec::new();
        for migration in embedded.iter().map(migration) {
            match base.iter().chain(&additions).find(|applied| applied.version == migration.version) {
                Some(applied) if applied.checksum == migration.checksum => {}
                Some(_) => return Err(MigrateError::VersionMismatch(migration.version).into()),
                None => missing.push(migration),
            }
        }
        Ok(Self { missing, base_last: base.iter().map(|applied| applied.version).max() })
    }

    /// Returns whether no migration has run on the database.
    pub(super) fn is_new(&self) -> bool {
        self.base_last.is_none()
    }
}

/// Begins a transaction, and runs the missing migrations in it. Only one process does so at a time: on PostgreSQL by
/// sqlx's advisory lock, which ends with the connection, and on SQLite by the transaction.
pub(super) async fn run_uncommitted(
    connection: &mut Connection,
    dialect: &Dialect,
    embedded: &[Embedded],
) -> Result<(), Obstacle> {
    connection.script(dialect.migration_setup).await?;
    connection.migrator()?.lock().await?;
    connection.begin(dialect.begin).await?;
    // Another process may have run them meanwhile.
    let plan = Plan::read(connection, dialect, embedded).await?;
    for migration in &plan.missing {
        let table = if migration.version <= BASE_LAST { BASE_TABLE } else { ADDITIONS_TABLE };
        connection.migrator()?.ensure_migrations_table(table).await.map_err(error::on_migration)?;
        if !dialect.is_sqlite() && migration.version == requirements::TEXT_INDEX_MIGRATION {
            connection.script(requirements::FIND_TEXT_INDEX).await?;
        }
        connection.migrator()?.apply(table, migration).await.map_err(error::on_migration)?;
    }
    if plan.base_last.is_some_and(|last| last < RETENTION) {
        let insert = format!("INSERT INTO _sqlx_retention_start (at_ms) SELECT {}", dialect.now_ms);
        connection.query(sqlx::query(AssertSqlSafe(insert))).await?;
    }
    Ok(())
}

/// Returns the names of all tables that the migrations create.
pub(super) fn tables(embedded: &[Embedded]) -> impl Iterator<Item = &'static str> {
    let definitions = embedded.iter().flat_map(|(_, _, statements)| statements.split("CREATE TABLE ").skip(1));
    let names = definitions.filter_map(|text| text.trim_start_matches("IF NOT EXISTS ").split([' ', '(', '\n']).next());
    names.chain([BASE_TABLE, ADDITIONS_TABLE])
}

/// Returns the migrations that a table notes; none if the table does not exist.
async fn applied(
    connection: &mut Connection,
    dialect: &Dialect,
    table: &'static str,
) -> Result<Vec<AppliedMigration>, Obstacle> {
    if !connection.query(sqlx::query(dialect.has_table).bind(table)).await?.has_rows() {
        return Ok(Vec::new());
    }
    let migrator = connection.migrator()?;
    match migrator.dirty_version(table).await? {
        Some(version) => Err(MigrateError::Dirty(version).into()),
        None => Ok(migrator.list_applied_migrations(table).await?),
    }
}

fn migration(&(version, description, statements): &Embedded) -> Migration {
    Migration::new(version, Cow::Borrowed(description), MigrationType::Simple, statements.into_sql_str(), false)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use sqlx::migrate::Migrator;

    use super::*;

    fn migrator(embedded: &[Embedded]) -> Migrator {
        Migrator::with_migrations(embedded.iter().map(migration).collect())
    }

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
