//! The migrations of the schema, embedded in the program.
//!
//! sqlx notes the SHA-384 of each migration in the database that it runs on, and refuses to open a database whose
//! migrations have changed since. A released file therefore never changes.
//!
//! Nodes of two consecutive releases share a database. So a new migration may only add what the earlier release can
//! ignore: tables, indexes, and columns with a default; a renamed table needs a view in its place. It is noted in
//! `_sqlx_additions`, where a node ignores the migrations that it does not know. Every release refuses an unknown
//! migration in sqlx's own table. That is the place for a change that must shut earlier releases out.
//!
//! `sqlx::migrate!` would embed the folders by itself, but its macros build SQLite, PostgreSQL and TLS a second time,
//! for the compiler.

use sha2::{Digest as _, Sha384};
use sqlx::{
    AssertSqlSafe, SqlSafeStr as _,
    migrate::{Migration, MigrationType},
};

/// The table in which sqlx notes migrations.
pub(crate) const BASE_TABLE: &str = "_sqlx_migrations";

/// The last migration that is noted in sqlx's own table.
pub(crate) const BASE_LAST: i64 = 14;

/// The table that notes the later ones.
pub(crate) const ADDITIONS_TABLE: &str = "_sqlx_additions";

/// The name of a migration's file, and its statements for SQLite and for PostgreSQL.
type Files = (&'static str, &'static str, Option<&'static str>);

macro_rules! files {
    ($name:literal) => {
        ($name, files!("sqlite", $name), Some(files!("postgres", $name)))
    };
    ($folder:literal, $name:literal) => {
        include_str!(concat!("../../migrations/", $folder, "/", $name, ".sql"))
    };
}

const FILES: &[Files] = &[
    files!("0001_initial"),
    files!("0002_guard"),
    files!("0003_trace"),
    files!("0004_digest"),
    ("0006_fence", files!("sqlite", "0006_fence"), None),
    files!("0007_constant_time"),
    files!("0008_search"),
    files!("0009_cluster"),
    files!("0010_dead_files"),
    files!("0011_retention"),
    files!("0012_counts"),
    files!("0014_price"),
    files!("0015_retention_start"),
    files!("0016_files"),
    files!("0017_dead_letters"),
    files!("0018_identity"),
    files!("0019_recipients"),
    files!("0020_confirmed"),
    files!("0021_changes"),
    files!("0022_lists"),
    files!("0023_feeds"),
    files!("0024_definitions"),
    files!("0025_turns"),
    files!("0026_links"),
    files!("0027_access"),
    files!("0028_products"),
    files!("0029_prices"),
    files!("0030_replica_identity"),
    files!("0031_clock"),
    files!("0032_watchlist"),
    files!("0033_item_moves"),
    files!("0034_told_news"),
    files!("0035_outdated"),
    files!("0036_ended_runs"),
    files!("0037_product_list"),
    files!("0038_item_history"),
    files!("0039_owner"),
    files!("0040_late_changes"),
    files!("0041_mail_fault"),
    files!("0042_erasure"),
    files!("0043_silence"),
    files!("0044_records"),
    files!("0045_search_segments"),
];

/// Returns the migrations of SQLite or of PostgreSQL.
pub(crate) fn embedded(is_sqlite: bool) -> impl Iterator<Item = Migration> {
    FILES.iter().filter_map(move |&(name, sqlite, postgres)| {
        let (version, description) = name.split_once('_')?;
        // Git may have checked the file out with CRLF, which must not change its checksum.
        let text = if is_sqlite { sqlite } else { postgres? }.replace("\r\n", "\n");
        let statements = AssertSqlSafe(text).into_sql_str();
        Some(Migration::new(
            version.parse().ok()?,
            description.replace('_', " ").into(),
            MigrationType::Simple,
            statements,
            false,
        ))
    })
}

/// Returns whether a checksum in a database is that of this migration.
///
/// Releases up to 0.2.1 noted the checksum of the text with CRLF if they were built from a checkout with such line ends.
pub(crate) fn has_checksum(migration: &Migration, noted: &[u8]) -> bool {
    *noted == *migration.checksum || *noted == *Sha384::digest(migration.sql.as_str().replace('\n', "\r\n"))
}

/// Returns the names of all tables that the migrations of PostgreSQL create or rename, and of those that note them.
pub(crate) fn tables() -> impl Iterator<Item = &'static str> {
    let definitions = FILES.iter().filter_map(|files| files.2).flat_map(|text| text.split("CREATE TABLE ").skip(1));
    let names = definitions.filter_map(|text| text.trim_start_matches("IF NOT EXISTS ").split([' ', '(', '\n']).next());
    names.chain(["changes_packed", BASE_TABLE, ADDITIONS_TABLE])
}

/// Returns the names of [`tables`] with commas between them, as the parameter of a statement.
pub(crate) fn table_list() -> String {
    tables().collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use sqlx::migrate::Migrator;

    use super::*;

    fn migrator(is_sqlite: bool) -> Migrator {
        Migrator::with_migrations(embedded(is_sqlite).collect())
    }

    fn identities(migrator: &Migrator) -> Vec<(i64, String, String)> {
        let identity = |migration: &Migration| {
            (migration.version, migration.description.to_string(), hex::encode(&migration.checksum))
        };
        migrator.iter().map(identity).collect()
    }

    #[tokio::test]
    async fn every_file_is_embedded() {
        for (folder, is_sqlite) in [("migrations/sqlite", true), ("migrations/postgres", false)] {
            let files = Migrator::new(Path::new(folder)).await.unwrap();
            assert_eq!(identities(&migrator(is_sqlite)), identities(&files), "{folder}");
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
        for (is_sqlite, released) in [(true, &sqlite[..]), (false, &postgres)] {
            let embedded = identities(&migrator(is_sqlite));
            for (version, checksum) in released {
                let same = embedded.iter().find(|migration| migration.0 == *version);
                assert!(same.is_some_and(|same| same.2.starts_with(checksum)), "migration {version} has changed");
            }
        }
    }
}
