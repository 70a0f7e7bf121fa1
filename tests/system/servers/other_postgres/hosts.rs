//! URLs with sockets, IPv6 addresses and several hosts.

use std::{net::TcpListener, time::Duration};

use symphony_config::Sources;
use symphony_model::records::Outcome;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    database::{Database, incoming, open_as_leader},
    proxy::Proxy,
    servers::postgres::{PASSWORD, Postgres},
};

use super::{assert_stores, database_name, execute, number};

pub(super) async fn sockets_and_lists_of_hosts_connect(server: &Postgres) {
    let url = server.create_database();
    let (name, port, closed) = (database_name(&url), server.port(), free_port());
    let folder = server.socket_folder().to_str().unwrap();
    let account = format!("symphony:{PASSWORD}");
    for url in [
        format!("postgresql:///{name}?host={folder}&port={port}&user=symphony&password={PASSWORD}"),
        format!("postgresql://{account}@/{name}?host={folder}&port={port}&sslmode=require"),
        format!("postgresql://{account}@{}:{port}/{name}", folder.replace('/', "%2F")),
        format!("postgres://{account}@127.0.0.1:{closed},localhost:{port}/{name}?target_session_attrs=primary"),
        format!("postgres://{account}@?host=127.0.0.1,{folder}&port={closed},{port}&dbname={name}"),
    ] {
        let variables = vec![("SYMPHONY_DATABASE__URL".into(), url.clone().into())];
        Sources { file: Some("/dev/null".into()), variables, ..Sources::default() }.load().unwrap();
        Database::open(&url).await.expect(&url).ping().await.expect(&url);
    }
}

pub(super) async fn an_ipv6_address_connects() {
    let server = Postgres::start_with(&["listen_addresses=127.0.0.1,::1"]);
    assert_stores(&server.create_database().replace("127.0.0.1", "[::1]")).await;
}

pub(super) async fn a_silent_host_does_not_hide_the_next_one(server: &Postgres) {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    assert_stores(&server.create_database().replace('@', &format!("@{},", silent.local_addr().unwrap()))).await;
}

pub(super) async fn writes_follow_a_failover() {
    let mut first = Postgres::start_with(&["synchronous_commit=remote_apply"]);
    let on_first = first.create_database();
    let second = first.start_standby();
    execute(&on_first, "ALTER SYSTEM SET synchronous_standby_names = '*'").await;
    execute(&on_first, "SELECT pg_reload_conf()").await;
    let synchronous = "SELECT COUNT(*) FROM pg_stat_replication WHERE sync_state = 'sync'";
    until("a synchronous standby", async || (number(&on_first, synchronous).await == 1).then_some(())).await;
    let on_second = on_first.replace(&format!(":{}/", first.port()), &format!(":{}/", second.port()));

    // The standby comes first. Without `target_session_attrs`, it is used while there is no primary.
    let both = on_first.replace('@', &format!("@127.0.0.1:{},", second.port()));
    let (strict, token) = open_as_leader(&format!("{both}?target_session_attrs=read-write")).await;
    let lenient = Database::open(&both).await.unwrap();
    assert_eq!(lenient.store_items(&token, &[incoming(1)]).await.unwrap(), [Outcome::Stored]);

    first.crash();
    assert!(strict.ping().await.is_err());
    assert_eq!(until("a read from the standby", async || lenient.counts().await.ok()).await.items, 1);
    execute(&on_second, "SELECT pg_promote()").await;
    for (database, item) in [(&strict, 2), (&lenient, 3)] {
        until("a write to the new primary", async || database.store_items(&token, &[incoming(item)]).await.ok()).await;
    }
    assert_eq!(number(&on_second, "SELECT COUNT(*) FROM items").await, 3);
}

pub(super) async fn a_former_primary_that_wakes_up_is_not_used_again() {
    let (former, successor) = (Postgres::start_with(&["log_connections=on"]), Postgres::start());
    let (on_former, on_successor) = (former.create_database(), successor.create_database());
    let (_, token) = open_as_leader(&on_successor).await;
    let to_former = Proxy::start(&on_former).await;
    let to_successor = Proxy::start(&on_successor).await;
    let both = to_former.url().replace("/test", &format!(",127.0.0.1:{}/test", to_successor.port()));
    // The second search must outlast the logins at the successor, also on a busy machine.
    let database = Database::open(&format!("{both}?application_name=node&connect_timeout=20")).await.unwrap();
    let logins = || former.log().matches("application_name=node").count();
    let attempts_after = |before| {
        let database = &database;
        let to_former = &to_former;
        until("an attempt at the former primary", move || async move {
            let _ = tokio::time::timeout(Duration::from_millis(500), database.ping()).await;
            to_former.connections() > before
        })
    };

    // One search has moved on to the successor. Before it ends, a second one begins to wait for the former primary.
    to_former.pause();
    to_successor.pause();
    let before = logins();
    attempts_after(to_former.connections()).await;
    until("an attempt at the successor", async || to_successor.connections() > 0).await;
    attempts_after(to_former.connections()).await;
    to_successor.resume();
    until("the successor", async || database.ping().await.is_ok()).await;
    to_former.resume();
    until("a late login", async || (logins() > before).then_some(())).await;
    let sessions = "SELECT COUNT(*) FROM pg_stat_activity WHERE application_name = 'node'";
    until("the end of its session", async || (number(&on_former, sessions).await == 0).then_some(())).await;
    assert_eq!(database.store_items(&token, &[incoming(1)]).await.unwrap(), [Outcome::Stored]);
}
