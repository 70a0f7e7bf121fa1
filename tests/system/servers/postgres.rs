//! Runs the database contract against PostgreSQL, and tests races specific to PostgreSQL.

use std::{
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use libtest_mimic::Trial;
use sqlx::{Connection, PgConnection};
use symphony_adapters::sql;
use symphony_model::{
    change::ChangeQuery,
    listing::ItemSelection,
    records::{Outcome, Token},
};
use symphony_store::{DatabaseError, SearchIndexer};
use symphony_test_support::until;
use symphony_tests::{
    database::{Database, assert_fenced, incoming, leader, open_as_leader, run},
    proxy::Proxy,
    servers::{
        self,
        postgres::{PASSWORD, PROGRAMS, Postgres},
    },
};
use tokio::task::JoinHandle;

use crate::contracts::database::{Proof, cases};

/// The server aborts a transaction that is idle for this long.
const IDLE_TIME_MAX: Duration = Duration::from_secs(5);

/// One server for all trials, stopped when the last of them is over.
type Shared = Arc<OnceLock<Postgres>>;

type Write = JoinHandle<Result<Vec<Outcome>, DatabaseError>>;

pub(crate) fn trials() -> Vec<Trial> {
    let server = Shared::default();
    let on_shared_server = |name: &str, case: fn(String) -> Proof| {
        let server = Shared::clone(&server);
        servers::trial(&format!("postgres::{name}"), PROGRAMS, move || {
            run(case(server.get_or_init(Postgres::start).create_database()));
        })
    };
    let mut trials: Vec<_> = cases().into_iter().map(|case| on_shared_server(case.name, case.prove)).collect();
    macro_rules! also {
        ($($case:ident),* $(,)?) => {
            trials.extend([$(on_shared_server(stringify!($case), |url| Box::pin($case(url)))),*])
        };
    }
    also![
        a_promotion_waits_for_an_open_write,
        no_write_overtakes_a_promotion_that_waits,
        a_refused_promotion_waits_for_no_write,
        a_write_that_is_cut_off_leaves_nothing_and_lets_the_promotion_through,
        a_write_whose_caller_went_away_leaves_nothing,
        a_leader_that_pauses_in_a_write_does_not_block_promotion,
        a_leader_that_computes_for_long_keeps_its_write,
        a_promotion_ends_the_write_of_a_frozen_leader_and_no_other_transaction,
        a_wrong_password_is_invalid_and_not_shown,
        a_table_cannot_be_emptied_without_a_token,
        an_unreachable_table_is_unavailable_and_not_the_messages_fault,
        a_turn_is_one_process_s_until_it_ends,
        installations_in_two_schemas_share_no_locks,
        a_search_for_a_rare_word_reads_few_items,
        a_page_of_a_long_history_reads_only_its_own_rows,
        a_table_that_has_grown_is_not_read_with_the_plan_for_a_small_one,
    ];
    trials.push(servers::trial("postgres::a_database_that_comes_back_is_used_again", PROGRAMS, || {
        run(a_database_that_comes_back_is_used_again());
    }));
    trials
}

/// Returns the URL for a leader whose idle transactions its successor does not end.
fn spared(url: &str) -> String {
    format!("{url}{}application_name=spared", if url.contains('?') { '&' } else { '?' })
}

/// Starts a write, and waits until it blocks after it has checked the fence and written the inbox. Returns the session
/// that has locked the table `items`, and the write.
async fn start_held_write(url: &str, database: &Database, token: &Token) -> (PgConnection, Write) {
    let mut holder = PgConnection::connect(url).await.unwrap();
    sqlx::raw_sql("BEGIN; LOCK TABLE items IN SHARE MODE").execute(&mut holder).await.unwrap();
    let write = start_write(database, token, 1);
    blocked(&mut holder, 1).await;
    (holder, write)
}

/// Waits until this many of the database's sessions wait for a lock.
async fn blocked(session: &mut PgConnection, count: i64) {
    let waiting =
        "SELECT COUNT(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let session = tokio::sync::Mutex::new(session);
    until(&format!("{count} sessions that wait"), || async {
        let session = &mut **session.lock().await;
        // The view is a snapshot for the length of a transaction.
        sqlx::query("SELECT pg_stat_clear_snapshot()").execute(&mut *session).await.unwrap();
        (sqlx::query_scalar::<_, i64>(waiting).fetch_one(&mut *session).await.unwrap() == count).then_some(())
    })
    .await;
}

async fn a_turn_is_one_process_s_until_it_ends(url: String) {
    async fn takes(database: &Database) -> bool {
        database.try_lock("a").await.unwrap().is_some()
    }
    let (one, other) = (Database::open(&url).await.unwrap(), Database::open(&url).await.unwrap());
    let turn = one.try_lock("a").await.unwrap();
    assert!(turn.is_some() && !takes(&other).await);
    assert!(!takes(&one).await, "the same process got the lock twice");
    assert!(other.try_lock("b").await.unwrap().is_some(), "locks with different names must be independent");
    drop(turn);
    until("the second process's lock", async || takes(&other).await.then_some(())).await;
    let _turn = until("the first process's lock", || async { one.try_lock("a").await.unwrap() }).await;

    // A lock ends with its holder's connection. Spare the server's other databases, which belong to other trials.
    let mut session = PgConnection::connect(&url).await.unwrap();
    let kill = "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' \
                AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";
    sqlx::raw_sql(kill).execute(&mut session).await.unwrap();
    until("the lock of a closed connection", async || takes(&other).await.then_some(())).await;
}

async fn installations_in_two_schemas_share_no_locks(url: String) {
    let open = async |schema: &str| {
        let mut session = PgConnection::connect(&url).await.unwrap();
        let prepare = format!(
            "CREATE SCHEMA IF NOT EXISTS {schema};
            DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET search_path = {schema}', current_database()); END $$"
        );
        sqlx::raw_sql(sqlx::AssertSqlSafe(prepare)).execute(&mut session).await.unwrap();
        let database = Database::open(&url).await.unwrap();
        assert!(!database.is_locked("a").await.unwrap(), "{schema}");
        let lock = database.try_lock("a").await.unwrap().expect(schema);
        assert!(database.is_locked("a").await.unwrap() && database.try_lock("a").await.unwrap().is_none());
        lock
    };
    let _locks = [open("public").await, open("north").await, open("south").await];
}

fn start_write(database: &Database, token: &Token, number: usize) -> Write {
    let (database, token) = (database.clone(), token.clone());
    tokio::spawn(async move { database.store_items(&token, &[incoming(number)]).await })
}

async fn a_promotion_waits_for_an_open_write(url: String) {
    let (old, token) = open_as_leader(&spared(&url)).await;
    let new = Database::open(&url).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &old, &token).await;
    let promotion = tokio::spawn({
        let new = new.clone();
        async move { new.promote(&leader(2, 2)).await }
    });
    blocked(&mut holder, 2).await;
    assert!(!promotion.is_finished());
    assert_eq!(new.leader().await.unwrap(), Some(leader(1, 1)));

    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    assert_eq!(write.await.unwrap().unwrap(), [Outcome::Stored]);
    promotion.await.unwrap().unwrap();
    assert_eq!(new.counts().await.unwrap().items, 1);
    assert_fenced(old.store_items(&token, &[incoming(2)]).await, Some(&leader(2, 2)));
    assert_eq!(new.counts().await.unwrap().items, 1);
}

async fn no_write_overtakes_a_promotion_that_waits(url: String) {
    let (old, token) = open_as_leader(&spared(&url)).await;
    let new = Database::open(&url).await.unwrap();
    let (mut holder, earlier) = start_held_write(&url, &old, &token).await;
    let promotion = tokio::spawn(async move { new.promote(&leader(2, 2)).await });
    blocked(&mut holder, 2).await;
    let later = start_write(&old, &token, 2);
    blocked(&mut holder, 3).await;
    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();

    assert_eq!(earlier.await.unwrap().unwrap(), [Outcome::Stored]);
    promotion.await.unwrap().unwrap();
    assert_fenced(later.await.unwrap(), Some(&leader(2, 2)));
}

async fn a_refused_promotion_waits_for_no_write(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let late = Database::open(&url).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &database, &token).await;
    for refused in [leader(0, 1), leader(1, 2)] {
        assert_fenced(late.promote(&refused).await, Some(&leader(1, 1)));
    }
    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    assert_eq!(write.await.unwrap().unwrap(), [Outcome::Stored]);
}

async fn a_write_that_is_cut_off_leaves_nothing_and_lets_the_promotion_through(url: String) {
    let (old, token) = open_as_leader(&url).await;
    let new = Database::open(&url).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &old, &token).await;
    sqlx::query(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
         WHERE datname = current_database() AND wait_event_type = 'Lock'",
    )
    .execute(&mut holder)
    .await
    .unwrap();
    let error = write.await.unwrap().unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
    new.promote(&leader(2, 2)).await.unwrap();
    drop(holder);
    assert_eq!(new.counts().await.unwrap().items, 0);
    let outcomes = new.store_items(&leader(2, 2).token, &[incoming(1)]).await.unwrap();
    assert_eq!(outcomes, [Outcome::Stored], "the inbox kept a message that was rolled back");
}

async fn a_write_whose_caller_went_away_leaves_nothing(url: String) {
    let (old, token) = open_as_leader(&spared(&url)).await;
    let new = Database::open(&url).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &old, &token).await;
    write.abort();
    assert!(write.await.unwrap_err().is_cancelled());
    let start = Instant::now();
    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    new.promote(&leader(2, 2)).await.unwrap();
    assert!(start.elapsed() < IDLE_TIME_MAX, "the transaction outlived its caller");
    assert_eq!(new.counts().await.unwrap().items, 0);
    assert_fenced(old.store_items(&token, &[incoming(1)]).await, Some(&leader(2, 2)));
}

async fn a_promotion_ends_the_write_of_a_frozen_leader_and_no_other_transaction(url: String) {
    let (new, token) = open_as_leader(&url).await;
    let proxy = Proxy::start(&url).await;
    let old = Database::open(&proxy.url()).await.unwrap();
    let mut person = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("BEGIN; SELECT 1 FROM fence FOR SHARE").execute(&mut person).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &old, &token).await;
    proxy.pause();
    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    let promotion = tokio::spawn({
        let new = new.clone();
        async move { new.promote(&leader(2, 2)).await }
    });
    blocked(&mut holder, 1).await;
    let is_tried = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle' \
                    AND query LIKE '%pg_terminate_backend%' AND query_start > $1::text::timestamptz + interval '0.3 s'";
    let since: String = sqlx::query_scalar("SELECT now()::text").fetch_one(&mut holder).await.unwrap();
    let holder = tokio::sync::Mutex::new(holder);
    until("an attempt to end idle transactions", async || {
        let is_tried = sqlx::query_scalar::<_, bool>(is_tried).bind(&since);
        is_tried.fetch_one(&mut *holder.lock().await).await.unwrap().then_some(())
    })
    .await;
    sqlx::raw_sql("COMMIT").execute(&mut person).await.expect("the person's transaction was ended");
    promotion.await.unwrap().unwrap();
    proxy.resume();
    let error = write.await.unwrap().unwrap_err();
    assert!(error.to_string().contains("administrator command"), "the server's timeout has ended it: {error}");
    assert_eq!(new.counts().await.unwrap().items, 0);
}

async fn a_leader_that_pauses_in_a_write_does_not_block_promotion(url: String) {
    let (new, token) = open_as_leader(&url).await;
    let proxy = Proxy::start(&url).await;
    let old = Database::open(&spared(&proxy.url())).await.unwrap();
    let (mut holder, write) = start_held_write(&url, &old, &token).await;
    // Cut the leader off while its transaction is open.
    proxy.pause();
    let start = Instant::now();
    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    new.promote(&leader(2, 2)).await.unwrap();
    assert!(start.elapsed() >= IDLE_TIME_MAX, "the promotion did not wait for the open write");
    assert_eq!(new.counts().await.unwrap().items, 0);
    proxy.resume();
    let error = write.await.unwrap().unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
    assert_eq!(new.counts().await.unwrap().items, 0);
    assert_fenced(old.store_items(&leader(1, 1).token, &[incoming(1)]).await, Some(&leader(2, 2)));
}

async fn a_leader_that_computes_for_long_keeps_its_write(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut write = database.write(&token).await.unwrap();

    write.wait_for(tokio::time::sleep(IDLE_TIME_MAX + Duration::from_secs(1))).await.unwrap();

    write.commit().await.expect("the server has ended the transaction");
}

async fn a_wrong_password_is_invalid_and_not_shown(url: String) {
    let error = Database::open(&url.replace(PASSWORD, "hunter2")).await.unwrap_err();
    assert!(matches!(error, DatabaseError::Invalid(_)), "{error}");
    assert!(!format!("{error} {error:?}").contains("hunter2"), "{error}");
    let database = Database::open(&url).await.unwrap();
    assert!(!format!("{database:?}").contains(PASSWORD));
}

async fn a_table_cannot_be_emptied_without_a_token(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    let mut operator = PgConnection::connect(&url).await.unwrap();
    for emptying in
        ["TRUNCATE inbox", "TRUNCATE items", "TRUNCATE file_ledger, files", "TRUNCATE mails", "TRUNCATE fence"]
    {
        let error = sqlx::raw_sql(emptying).execute(&mut operator).await.expect_err(emptying);
        assert_eq!(error.as_database_error().unwrap().code().as_deref(), Some("SY001"), "{emptying}: {error}");
    }
    assert_eq!(database.counts().await.unwrap().items, 1);
}

async fn an_unreachable_table_is_unavailable_and_not_the_messages_fault(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut operator = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("ALTER TABLE items RENAME TO away").execute(&mut operator).await.unwrap();
    let error = database.store_items(&token, &[incoming(1)]).await.unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
    sqlx::raw_sql("ALTER TABLE away RENAME TO items").execute(&mut operator).await.unwrap();
    assert_eq!(database.store_items(&token, &[incoming(1)]).await.unwrap(), [Outcome::Stored]);
}

async fn a_database_that_comes_back_is_used_again() {
    let mut server = tokio::task::spawn_blocking(Postgres::start).await.unwrap();
    let url = server.create_database();
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();

    let mut server = tokio::task::spawn_blocking(move || {
        server.crash();
        server
    })
    .await
    .unwrap();
    assert!(matches!(database.ping().await, Err(DatabaseError::Unavailable(_))));
    let error = database.store_items(&token, &[incoming(2)]).await.unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");

    let _server = tokio::task::spawn_blocking(move || {
        server.resume();
        server
    })
    .await
    .unwrap();
    until("the return of the database", async || database.ping().await.ok()).await;
    assert_eq!(database.store_items(&token, &[incoming(1)]).await.unwrap(), [Outcome::Duplicate]);
    assert_eq!(database.store_items(&token, &[incoming(2)]).await.unwrap(), [Outcome::Stored]);
}

/// The cost is counted in rows, because times are unreliable.
async fn a_search_for_a_rare_word_reads_few_items(url: String) {
    // Ten segments of the index, and a tail of ten items.
    const ITEMS: usize = 40_970;
    const ROWS_READ: &str = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'items'";
    let (database, token) = open_as_leader(&url).await;
    let mut session = PgConnection::connect(&url).await.unwrap();
    let fill = format!(
        "BEGIN; SELECT set_config('symphony.token', '1:1', true); \
         INSERT INTO items SELECT 'item-' || n, 'shop', '', 'Product ' || n, '{{}}', \
         E'product ' || n || E'\\nlamps\\nserial-' || n, n, n, n, 1, 1 FROM generate_series(1, {ITEMS}) AS n; \
         UPDATE items SET derived_at_ms = stored_at_ms; COMMIT",
    );
    for script in [fill, "VACUUM ANALYZE".to_owned()] {
        sqlx::raw_sql(sqlx::AssertSqlSafe(script)).execute(&mut session).await.unwrap();
    }
    session.close().await.unwrap();
    SearchIndexer::default().run(&database, &token, Duration::ZERO).await.unwrap();
    database.close().await;

    let mut session = PgConnection::connect(&url).await.unwrap();
    for search in ["31415", "product 31415", "lamps 31415 al serial-"] {
        let before = statistic(&mut session, ROWS_READ).await;
        let database = Database::open(&url).await.unwrap();
        let query = ItemSelection { search: Some(search.into()), ..ItemSelection::default() };
        let found = database.items(&query).await.unwrap().rows;
        assert_eq!(found.iter().map(|stored| stored.item.id.as_str()).collect::<Vec<_>>(), ["item-31415"]);
        database.close().await;
        let rows = statistic(&mut session, ROWS_READ).await - before;
        assert!((1..50).contains(&rows), "{search}: {rows}");
    }
}

async fn a_page_of_a_long_history_reads_only_its_own_rows(url: String) {
    const ROWS_READ: &str =
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'changes_packed'";
    const FILL: &str = r#"BEGIN; SELECT set_config('symphony.token', '1:1', true);
        INSERT INTO changes_packed (id, kind, item_id, site, at_ms, stored_at_ms, detail)
        SELECT n, 'changed', 'meter', 'plant', n, n, '{"title":"","url":"","fields":{}}' FROM generate_series(1, 50000) AS n;
        COMMIT; ANALYZE"#;
    open_as_leader(&url).await.0.close().await;
    let mut session = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql(FILL).execute(&mut session).await.unwrap();
    session.close().await.unwrap();

    let mut session = PgConnection::connect(&url).await.unwrap();
    for (item, site) in [(Some("meter"), None), (None, Some("plant")), (None, None)] {
        let before = statistic(&mut session, ROWS_READ).await;
        let database = Database::open(&url).await.unwrap();
        let (item, site) = (item.map(Into::into), site.map(Into::into));
        let query = ChangeQuery { item, site, limit: Some(200), ..ChangeQuery::default() };
        assert_eq!(database.history(&query).await.unwrap().rows.len(), 200);
        database.close().await;

        let rows = statistic(&mut session, ROWS_READ).await - before;
        assert!((200..5000).contains(&rows), "{query:?}: {rows}");
    }
}

/// Returns a counter of the server. Waits for all other sessions to end first, because only then are their statistics
/// certain to be flushed.
async fn statistic(session: &mut PgConnection, query: &'static str) -> i64 {
    let others = "SELECT COUNT(*) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()";
    let session = tokio::sync::Mutex::new(session);
    until("the end of all other sessions", || async {
        (sqlx::query_scalar::<_, i64>(others).fetch_one(&mut **session.lock().await).await.unwrap() == 0).then_some(())
    })
    .await;
    sqlx::query_scalar(query).fetch_one(session.into_inner()).await.unwrap()
}

/// Without autovacuum, nothing tells PostgreSQL that the table has grown. The same holds until autovacuum's next visit.
async fn a_table_that_has_grown_is_not_read_with_the_plan_for_a_small_one(url: String) {
    let (database, mut connection) = sql::Database::connect(&url, None).await.unwrap();
    // Returns how often a search for one row reads the whole table. The pool lends the same connection each time.
    let whole_scans = async || {
        let count = || sqlx::query("SELECT pg_stat_get_xact_numscans('numbers'::regclass)");
        let mut session = database.transaction().await.unwrap();
        let (before,): (i64,) = session.query(count()).await.unwrap().one().unwrap();
        let found = session.query(sqlx::query("SELECT n FROM numbers WHERE n = 5")).await.unwrap();
        assert_eq!(found.all::<(i64,)>().unwrap(), [(5,)]);
        let (after,): (i64,) = session.query(count()).await.unwrap().one().unwrap();
        session.end("COMMIT").await.unwrap();
        after - before
    };

    let create = "CREATE TABLE numbers (n BIGINT PRIMARY KEY) WITH (autovacuum_enabled = false); \
                  INSERT INTO numbers SELECT generate_series(1, 10); ANALYZE numbers";
    connection.script(create).await.unwrap();
    assert_eq!(whole_scans().await, 1, "a small table needs no index");

    connection.script("INSERT INTO numbers SELECT generate_series(11, 50000)").await.unwrap();
    until("a new plan", || async { whole_scans().await == 0 }).await;
}
