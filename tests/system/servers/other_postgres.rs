//! PostgreSQL as other people set it up.

mod accounts;
mod backup;
mod check;
mod hosts;
mod logins;
mod nodes;
mod pooler;
mod replication;
mod tls;

use std::sync::{Arc, OnceLock};

use libtest_mimic::Trial;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use symphony_model::records::Outcome;
use symphony_store::DatabaseError;
use symphony_tests::{
    database::{Database, incoming, open_as_leader, run},
    servers::{
        impossible,
        pgbouncer::PgBouncer,
        postgres::{self, PROGRAMS, Postgres},
        trial, trial_at,
    },
};

pub(crate) fn trials() -> Vec<Trial> {
    let (server, mut trials) = (Arc::<OnceLock<Postgres>>::default(), Vec::new());
    let name = |case: &str| format!("other_postgres::{case}");
    macro_rules! on_shared_server {
        ($programs:expr; $($module:ident::$case:ident),* $(,)?) => {$(
            let shared = Arc::clone(&server);
            trials.push(trial(&name(stringify!($case)), $programs, move || {
                run($module::$case(shared.get_or_init(Postgres::start)));
            }));
        )*};
    }
    macro_rules! alone {
        ($programs:expr; $($module:ident::$case:ident),* $(,)?) => {
            trials.extend([$(trial(&name(stringify!($case)), $programs, || run($module::$case()))),*])
        };
    }
    on_shared_server![PROGRAMS;
        accounts::an_account_with_row_rights_uses_a_schema_that_is_up_to_date,
        accounts::a_missing_right_is_named_at_the_start,
        accounts::pg_trgm_is_found_in_another_schema,
        accounts::a_forbidden_pg_trgm_is_named_at_the_start,
        accounts::a_new_database_must_hold_every_character_and_an_old_one_still_opens,
        accounts::a_search_works_without_standard_conforming_strings,
        backup::a_read_only_account_saves_every_version_of_the_schema,
        backup::damage_that_a_statement_meets_fails_the_health_check,
        backup::only_a_restore_to_a_file_builds_the_indexes_of_a_backup,
        check::the_check_of_a_new_database_leaves_no_table,
        check::the_check_finds_what_would_refuse_the_start,
        hosts::sockets_and_lists_of_hosts_connect,
        hosts::a_silent_host_does_not_hide_the_next_one,
        logins::many_callers_wait_for_one_login_at_a_slow_server,
        logins::many_callers_wait_only_once_for_a_silent_host,
        logins::a_refused_lock_leaves_its_connection_as_it_was,
        replication::every_table_works_in_a_publication,
    ];
    on_shared_server![&[PROGRAMS, &[PgBouncer::PROGRAM]].concat();
        pooler::pgbouncer_works_with_its_default_settings,
        pooler::a_pooler_that_shares_sessions_is_refused_and_keeps_nothing_of_ours,
    ];
    alone![&[PROGRAMS, &["pg_basebackup"]].concat(); hosts::writes_follow_a_failover];
    alone![PROGRAMS;
        hosts::a_former_primary_that_wakes_up_is_not_used_again,
        nodes::a_leader_on_a_standby_is_not_ready,
        nodes::a_leader_without_its_synchronous_standby_is_not_ready,
        tls::a_required_connection_verifies_the_named_authority,
        tls::a_file_of_authorities_excludes_the_public_ones,
    ];
    alone![&[];
        nodes::a_member_with_its_own_database_raises_an_alarm,
        nodes::a_member_with_a_copy_of_the_database_raises_an_alarm,
        check::the_check_of_sqlite_creates_no_file,
    ];
    let ipv6 = name("an_ipv6_address_connects");
    trials.push(trial_at("::1", &ipv6, PROGRAMS, || run(hosts::an_ipv6_address_connects())));
    let beside_backup = name("a_migration_gives_way_to_writes_while_a_backup_runs");
    trials.push(trial(&beside_backup, PROGRAMS, || run(migration_beside_backup(&Postgres::start()))));
    let slow = name("a_migration_may_take_longer_than_any_other_transaction");
    trials.push(match postgres::recent_programs() {
        Some(programs) => trial(&slow, &[], move || run(slow_migration(&Postgres::start_from(&programs)))),
        None => impossible(&slow, "PostgreSQL 17 or later"),
    });
    trials
}

async fn migration_beside_backup(server: &Postgres) {
    let url = server.create_database();
    let (old_leader, token) = open_as_leader(&url).await;
    execute(&url, "DELETE FROM _sqlx_additions WHERE version = 38").await;
    let mut backup = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("BEGIN; LOCK TABLE changes_packed IN ACCESS SHARE MODE").execute(&mut backup).await.unwrap();

    // A write that comes while the migration waits is queued behind it.
    let write = async {
        let waiting = "SELECT COUNT(*) FROM pg_locks WHERE NOT granted";
        symphony_test_support::until("the migration", async || (number(&url, waiting).await > 0).then_some(())).await;
        old_leader.store_items(&token, &[incoming(1)]).await
    };
    let upgrade = async {
        loop {
            match Database::open(&url).await {
                Err(DatabaseError::Unavailable(_)) => {}
                opened => return opened.map(drop),
            }
        }
    };
    let mut upgrade = Box::pin(upgrade);
    tokio::select! {
        stored = Box::pin(write) => assert_eq!(stored.unwrap(), [Outcome::Stored]),
        opened = &mut upgrade => panic!("the migration has not waited: {opened:?}"),
    }

    backup.close().await.unwrap();
    upgrade.await.unwrap();
}

/// A trigger stands in for a large table. Other transactions are ended after 20 s.
async fn slow_migration(server: &Postgres) {
    let url = server.create_database();
    let slow = "CREATE FUNCTION slow() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN \
                PERFORM pg_sleep(21) FROM pg_event_trigger_ddl_commands() WHERE object_identity LIKE '%.mails_sent'; \
                END $$; CREATE EVENT TRIGGER slow ON ddl_command_end EXECUTE FUNCTION slow()";
    execute(&url, slow).await;
    assert_stores(&url).await;
}

async fn execute(url: &str, statements: &str) {
    let mut session = PgConnection::connect(url).await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut session).await.unwrap();
    session.close().await.unwrap();
}

async fn number(url: &str, query: &str) -> i64 {
    let mut session = PgConnection::connect(url).await.unwrap();
    let number = sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(&mut session).await.unwrap();
    session.close().await.unwrap();
    number
}

fn database_name(url: &str) -> &str {
    url.rsplit_once('/').unwrap().1
}

/// Creates an account without any rights, and returns its name and its URL of the same database.
async fn new_account(url: &str) -> (String, String) {
    let account = format!("{}_user", database_name(url));
    execute(url, &format!("CREATE ROLE {account} LOGIN PASSWORD '{}'", postgres::PASSWORD)).await;
    // Before PostgreSQL 15, everybody has this right.
    execute(url, "REVOKE CREATE ON SCHEMA public FROM PUBLIC").await;
    let url = url.replace("//symphony:", &format!("//{account}:"));
    (account, url)
}

/// Asserts that a leader can store an item in a database that has none.
async fn assert_stores(url: &str) {
    let (database, token) = open_as_leader(url).await;
    assert_eq!(database.store_items(&token, &[incoming(1)]).await.unwrap(), [Outcome::Stored]);
    database.close().await;
}

/// Asserts that a role would not start, and would name this remedy.
async fn assert_refused(url: &str, remedy: &str) {
    let opened = Database::open(url).await;
    assert!(matches!(&opened, Err(DatabaseError::Invalid(why)) if why.contains(remedy)), "{opened:?}");
}
