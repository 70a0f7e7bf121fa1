//! Compares our check of the term with others that are known to let a stale write through. Each runs as a race of two
//! sessions: the old leader checks, a new leader is promoted, and the old leader continues.

use std::time::Duration;

use sqlx::{AnyConnection, AssertSqlSafe, Connection};
use symphony_test_support::until;
use symphony_tests::database::Database;

use super::{leader, promises, promote};

promises! {
    timed: [
        without_the_guard_racy_checks_let_a_stale_write_through,
        the_guard_stops_what_racy_checks_let_through,
    ],
}

/// The outcome of the old leader's write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// It appeared after the promotion had returned: the race is lost.
    Stale,
    /// It never appeared.
    Refused,
    /// The promotion waited for it.
    Whole,
}

use Fate::{Refused, Stale, Whole};

/// One way to check the term, and its outcomes without and with the guard.
struct TermCheck {
    name: &'static str,
    /// Statements before the promotion.
    before: &'static [&'static str],
    /// Statements after the promotion has returned or blocked.
    after: &'static [&'static str],
    /// None: PostgreSQL has no such statement.
    postgres: Option<[Fate; 2]>,
    /// None: SQLite has no such statement.
    sqlite: Option<[Fate; 2]>,
}

const CHECK: &str = "SELECT 1 FROM fence WHERE resource = 'leader' AND term = $TERM AND holder = 1";
const WRITE: &str = "INSERT INTO $TABLE (message_id, body_hash, term, stored_at_ms) VALUES ('$TERM', '', $TERM, 0)";
/// Placeholder for setting the transaction's token without checking the fence. Skipped without the guard.
const CARRY: &str = "carry";
const COMMIT: &str = "commit";

const WAYS: [TermCheck; 6] = [
    TermCheck {
        name: "check, then write",
        before: &[CHECK],
        after: &[WRITE],
        postgres: Some([Stale, Refused]),
        sqlite: Some([Stale, Refused]),
    },
    TermCheck {
        name: "check, then write, in one transaction",
        before: &["BEGIN", CHECK],
        after: &[CARRY, WRITE, COMMIT],
        postgres: Some([Stale, Refused]),
        // A snapshot that is no longer the latest cannot be written to (SQLITE_BUSY_SNAPSHOT).
        sqlite: Some([Refused, Refused]),
    },
    TermCheck {
        name: "INSERT … SELECT … WHERE term, with a late commit",
        before: &[
            "BEGIN",
            CARRY,
            "INSERT INTO $TABLE (message_id, body_hash, term, stored_at_ms) SELECT '$TERM', '', $TERM, 0 \
             FROM fence WHERE resource = 'leader' AND term = $TERM AND holder = 1",
        ],
        after: &[COMMIT],
        // The guard locks the fence. The statement itself only reads it.
        postgres: Some([Stale, Whole]),
        sqlite: Some([Whole, Whole]),
    },
    TermCheck {
        name: "FOR KEY SHARE",
        before: &[
            "BEGIN",
            "SELECT 1 FROM fence WHERE resource = 'leader' AND term = $TERM AND holder = 1 FOR KEY SHARE",
        ],
        after: &[CARRY, WRITE, COMMIT],
        postgres: Some([Stale, Refused]),
        sqlite: None,
    },
    TermCheck {
        name: "FOR SHARE",
        before: &["BEGIN", "SELECT 1 FROM fence WHERE resource = 'leader' AND term = $TERM AND holder = 1 FOR SHARE"],
        after: &[CARRY, WRITE, COMMIT],
        postgres: Some([Whole, Whole]),
        sqlite: None,
    },
    TermCheck {
        name: "BEGIN IMMEDIATE",
        before: &["BEGIN IMMEDIATE", CHECK],
        after: &[CARRY, WRITE, COMMIT],
        postgres: None,
        sqlite: Some([Whole, Whole]),
    },
];

async fn without_the_guard_racy_checks_let_a_stale_write_through(url: String) {
    let races = Races::new(&url, "unguarded").await;
    let like = if races.is_sqlite { "AS SELECT * FROM inbox" } else { "(LIKE inbox)" };
    run(&mut races.session().await, &format!("CREATE TABLE unguarded {like}")).await.unwrap();
    for (way, [fate, _]) in races.ways() {
        assert_eq!(races.run(way, fate).await, fate, "{}", way.name);
    }
}

async fn the_guard_stops_what_racy_checks_let_through(url: String) {
    let races = Races::new(&url, "inbox").await;
    for (way, [_, fate]) in races.ways() {
        assert_eq!(races.run(way, fate).await, fate, "{}", way.name);
    }
}

/// Races over one table. Each has two terms of its own.
struct Races {
    url: String,
    is_sqlite: bool,
    table: &'static str,
    new: Database,
}

impl Races {
    async fn new(url: &str, table: &'static str) -> Self {
        let new = Database::open(url).await.unwrap();
        Self { url: url.to_owned(), is_sqlite: url.starts_with("sqlite:"), table, new }
    }

    fn ways(&self) -> Vec<(&'static TermCheck, [Fate; 2])> {
        let fates = |way: &'static TermCheck| if self.is_sqlite { way.sqlite } else { way.postgres };
        WAYS.iter().filter_map(|way| Some((way, fates(way)?))).collect()
    }

    async fn session(&self) -> AnyConnection {
        AnyConnection::connect(&self.url).await.unwrap()
    }

    /// Runs a race, and returns its outcome. `expected` only decides how long to wait on SQLite.
    async fn run(&self, way: &TermCheck, expected: Fate) -> Fate {
        let term = self.new.leader().await.unwrap().map_or(1, |leader| leader.token.term + 1);
        promote(&self.new, &leader(term, 1)).await;
        let mut old = self.session().await;
        for statement in way.before {
            self.say(&mut old, statement, term).await.unwrap_or_else(|error| panic!("{}: {error}", way.name));
        }

        let next = leader(term + 1, 2);
        let promotion = promote(&self.new, &next);
        tokio::pin!(promotion);
        let at_promotion = tokio::select! {
            () = &mut promotion => Some(self.rows(term).await),
            () = self.something_waits(expected) => None,
        };

        let mut refused = false;
        for statement in way.after {
            refused |= self.say(&mut old, statement, term).await.is_err();
        }
        drop(old);
        if at_promotion.is_none() {
            promotion.await;
        }
        let at_the_end = self.rows(term).await;
        assert_eq!(refused, at_the_end == 0, "{}: {at_the_end} rows", way.name);
        match at_promotion {
            Some(rows) if at_the_end > rows => Stale,
            _ if refused => Refused,
            _ => Whole,
        }
    }

    async fn say(&self, session: &mut AnyConnection, statement: &str, term: u64) -> sqlx::Result<()> {
        let guarded = self.table == "inbox";
        let statement = match statement {
            CARRY if !guarded => return Ok(()),
            CARRY if self.is_sqlite => format!("INSERT INTO token (term, holder) VALUES ({term}, 1)"),
            CARRY => format!("SELECT set_config('symphony.token', '{term}:1', true)"),
            COMMIT if self.is_sqlite => "DELETE FROM token; COMMIT".to_owned(),
            other => other.replace("$TABLE", self.table).replace("$TERM", &term.to_string()),
        };
        run(session, &statement).await
    }

    /// Counts the rows that the old leader of a term has written.
    async fn rows(&self, term: u64) -> i64 {
        let count = format!("SELECT COUNT(*) FROM {} WHERE term = {term}", self.table);
        sqlx::query_scalar(AssertSqlSafe(count)).fetch_one(&mut self.session().await).await.unwrap()
    }

    /// Returns once a session of this database waits for a lock. SQLite does not report that. There, it returns after a
    /// fixed time if the promotion should block, and otherwise never, so that a slow promotion can finish.
    async fn something_waits(&self, expected: Fate) {
        if self.is_sqlite {
            return match expected {
                Whole => tokio::time::sleep(Duration::from_millis(300)).await,
                Stale | Refused => std::future::pending().await,
            };
        }
        let waiting = "SELECT COUNT(*) FROM pg_stat_activity \
                       WHERE datname = current_database() AND wait_event_type = 'Lock'";
        until("a promotion that waits", || async {
            let count: i64 = sqlx::query_scalar(waiting).fetch_one(&mut self.session().await).await.unwrap();
            (count > 0).then_some(())
        })
        .await;
    }
}

async fn run(session: &mut AnyConnection, statement: &str) -> sqlx::Result<()> {
    sqlx::raw_sql(AssertSqlSafe(statement.to_owned())).execute(session).await.map(drop)
}
