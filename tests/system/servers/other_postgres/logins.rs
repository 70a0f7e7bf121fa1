//! Logins, which cost a slow server far more than statements.

use futures_util::future::join_all;
use symphony_adapters::sql::Database;
use symphony_test_support::until;
use symphony_tests::{proxy::Proxy, servers::postgres::Postgres};

pub(super) async fn many_callers_wait_for_one_login_at_a_slow_server(server: &Postgres) {
    let proxy = Proxy::start(&server.create_database()).await;
    let (database, _) = Database::connect(&format!("{}?connect_timeout=60", proxy.url()), None).await.unwrap();
    let before = proxy.connections();

    proxy.pause();
    assert!(join_all((0..10).map(|_| database.session())).await.iter().all(Result::is_err));
    until("a login", async || proxy.connections() > before).await;
    assert_eq!(proxy.connections() - before, 1);

    // The pool still grows to its full size.
    proxy.resume();
    let mut sessions = Vec::new();
    while sessions.len() < 10 {
        sessions.push(until("another connection", async || database.session().await.ok()).await);
    }
}

pub(super) async fn many_callers_wait_only_once_for_a_silent_host(server: &Postgres) {
    let url = server.create_database();
    let first = Proxy::start(&url).await;
    let second = Proxy::start(&url).await;
    let both = first.url().replace("/test", &format!(",127.0.0.1:{}/test", second.port()));
    // On a busy machine, the second host must not count as silent too.
    let (database, _) = Database::connect(&format!("{both}?connect_timeout=20"), None).await.unwrap();
    let before = first.connections();

    first.pause();
    join_all((0..10).map(|_| database.session())).await;
    until("ten logins at the second host", async || second.connections() >= 10).await;
    assert_eq!(first.connections() - before, 1);
}

pub(super) async fn a_refused_lock_leaves_its_connection_as_it_was(server: &Postgres) {
    let url = server.create_database();
    let (holder, _) = Database::connect(&url, None).await.unwrap();
    let (other, _) = Database::connect(&url, None).await.unwrap();
    let _lock = holder.try_lock("a").await.unwrap().unwrap();
    let process_and_timeout = async || -> (i64, String) {
        let query = sqlx::query("SELECT pg_backend_pid()::bigint, current_setting('idle_session_timeout')");
        other.session().await.unwrap().query(query).await.unwrap().one().unwrap()
    };

    // A busy machine may make the pool replace a connection.
    let timeout = until("a connection that outlives a refusal", async || {
        let (before, _) = process_and_timeout().await;
        assert!(other.try_lock("a").await.unwrap().is_none());
        let (after, timeout) = process_and_timeout().await;
        (after == before).then_some(timeout)
    });
    assert_eq!(timeout.await, "0");
}
