//! PgBouncer between the roles and the server.

use sqlx::{ConnectOptions as _, postgres::PgConnectOptions};
use symphony_test_support::until;
use symphony_tests::{
    database::Database,
    servers::{pgbouncer::PgBouncer, postgres::Postgres},
};

use super::{assert_refused, assert_stores, check::assert_fault};

pub(super) async fn pgbouncer_works_with_its_default_settings(server: &Postgres) {
    let pooler = PgBouncer::start(server, "");
    let url = pooler.url(&server.create_database());
    assert_stores(&url).await;
    let (one, other) = (Database::open(&url).await.unwrap(), Database::open(&url).await.unwrap());
    let lock = one.try_lock("a").await.unwrap();
    assert!(lock.is_some() && other.try_lock("a").await.unwrap().is_none());
    drop(lock);
    drop(until("the end of the lock", async || other.try_lock("a").await.unwrap()).await);
    tokio::join!(one.close(), other.close());
    until("sessions without traces", async || (traces(&url).await == 0).then_some(())).await;
}

pub(super) async fn a_pooler_that_shares_sessions_is_refused_and_keeps_nothing_of_ours(server: &Postgres) {
    let direct = server.create_database();
    for settings in [
        "pool_mode = transaction\ndefault_pool_size = 1\nignore_startup_parameters = extra_float_digits",
        "pool_mode = transaction\nserver_round_robin = 1\nmin_pool_size = 3",
        "pool_mode = statement",
    ] {
        let pooler = PgBouncer::start(server, settings);
        let url = pooler.url(&direct);
        assert_refused(&url, "session mode").await;
        assert_fault(&url, "session mode").await;
        assert_eq!(traces(&url).await, 0, "{settings}");
    }
}

/// Returns the number of timeouts, locks and prepared statements that another client of the pooler finds.
async fn traces(url: &str) -> i64 {
    let count = "SELECT (SELECT COUNT(*) FROM pg_settings WHERE name LIKE '%timeout' AND source = 'session') \
                 + (SELECT COUNT(*) FROM pg_prepared_statements) + (SELECT COUNT(*) FROM pg_locks, pg_database \
                 WHERE locktype = 'advisory' AND database = pg_database.oid AND datname = current_database())";
    let mut client = url.parse::<PgConnectOptions>().unwrap().extra_float_digits(None).connect().await.unwrap();
    sqlx::Row::get(&sqlx::raw_sql(count).fetch_one(&mut client).await.unwrap(), 0)
}
