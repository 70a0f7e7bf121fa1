//! Logical replication, which managed services use for major upgrades.

use symphony_tests::servers::postgres::Postgres;

use super::{assert_stores, execute, number};

/// Reads the tables from the schema, so that a new table without a primary key fails this test.
pub(super) async fn every_table_works_in_a_publication(server: &Postgres) {
    let url = server.create_database();
    execute(&url, "CREATE PUBLICATION everything FOR ALL TABLES").await;
    assert_stores(&url).await;
    let without_identity = "
        SELECT COUNT(*) FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'
        AND relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = oid AND indisprimary)";
    assert_eq!(number(&url, without_identity).await, 0);
}
