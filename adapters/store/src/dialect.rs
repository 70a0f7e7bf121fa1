//! All that differs between PostgreSQL and SQLite, except their migrations.
//!
//! Statements elsewhere in this crate are written for PostgreSQL. For SQLite, `translate` replaces the `phrases` in their
//! text, so a statement must spell such a phrase exactly as it is listed here. What cannot be translated that way is a
//! field of `Dialect`.

use symphony_adapters::sql::Connector;

/// The statements and expressions of one database.
pub struct Dialect {
    /// Phrases of PostgreSQL with their replacements. They apply to every statement, in this order.
    phrases: &'static [(&'static str, &'static str)],
    /// Settings of the connection that runs migrations.
    pub(crate) migration_setup: &'static str,
    /// Shortens the waits of a migration for its tables. All other statements on a table wait behind it.
    pub(crate) migration_patience: Option<&'static str>,
    /// Returns a row if the table `$1` exists where a migration would create it.
    pub(crate) has_table: &'static str,
    /// Adds the token of term `$1` and holder `$2` to the transaction, and locks the fence until the transaction ends.
    /// Returns the time in milliseconds, or no row if the token is not the current one.
    pub(crate) take_token: &'static str,
    /// The same for today's schema. It returns no row if `$3` is not null, and not the id of the database's owner. After the
    /// time `now_ms`, it returns `revision` and `checksum` of the definitions.
    pub(crate) begin_write: &'static str,
    /// Waits for the writes in progress, and keeps later ones waiting until the transaction ends. None if every transaction
    /// that writes does that anyway, as in SQLite.
    pub(crate) stop_writes: Option<&'static str>,
    /// Returns the `name` of each table in the list `$1` that is locked against writes, and the `process` with the lock.
    /// None if a lock always covers the whole database.
    pub(crate) locked_tables: Option<&'static str>,
    /// Returns one of the items with the keys `$1` whose row another transaction has locked. None if there are no such locks.
    pub(crate) locked_item: Option<&'static str>,
    /// Returns the number by which the server knows this connection, if other connections can be ended.
    pub(crate) own_number: Option<&'static str>,
    /// Lets the commit wait for neither the disk nor a standby. None if a single transaction cannot choose that.
    pub(crate) skip_sync: Option<&'static str>,
    /// Commits a transaction that has a token.
    pub(crate) commit: &'static str,
    /// Runs the checks that a commit would run, and rolls the transaction back.
    pub(crate) end_trial: &'static str,
    /// Gives a long transaction more memory: for its changed pages.
    pub(crate) raise_memory: &'static str,
    /// Commits such a transaction, and restores the usual settings.
    pub(crate) commit_long: &'static str,
    /// Locks and returns the oldest `$2` waiting alerts for each hash in the keys `$1`.
    pub(crate) waiting_alerts: &'static str,
    /// Estimates the rows of three tables in constant time; -1 if there is no estimate.
    pub(crate) estimates: &'static str,
    /// Most bytes of a file's content in one statement.
    pub(crate) content_part_len: usize,
    /// Whether each `value ->> 3` of a statement keeps its own copy of the row. See `query::large_rows`.
    pub(crate) copies_row_per_column: bool,
    /// Is 1 if `$PATH` is the path of a report, and else 0. It must be the expression of the indexes.
    is_report: &'static str,
    /// The names of an item's fields, one on each line.
    pub(crate) field_names: &'static str,
    /// The bytes that an item's fields take in the table. It does not read them.
    pub(crate) fields_size: &'static str,
    /// Condition: the item has the field `$FIELD`.
    pub(crate) has_field: &'static str,
    /// Condition: the field `$FIELD` of the item has the value `$VALUE` as text. Money is compared by its amount.
    pub(crate) field_is: &'static str,
    /// Begins a transaction that reads the database as it is at one moment.
    pub(crate) snapshot: &'static str,
    /// Returns the `name` and the `kind` of each column of the table `$1`: `number`, `serial`, `text`, `json` or `bytes`.
    pub(crate) columns: &'static str,
    /// Reads `$COLUMNS` of `$SOME` items once for each row of the query `$EACH`.
    for_each: &'static str,
}

impl Dialect {
    pub(crate) fn new(connector: &Connector) -> &'static Self {
        if connector.is_sqlite() { &SQLITE } else { &POSTGRES }
    }

    /// Returns a statement of PostgreSQL in this dialect.
    pub(crate) fn translate(&self, statement: String) -> String {
        self.phrases
            .iter()
            .fold(statement, |text, (old, new)| if text.contains(old) { text.replace(old, new) } else { text })
    }

    /// Returns an expression that is 1 if this column has the path of a scraper's report, and else 0.
    pub(crate) fn is_report(&self, column: &str) -> String {
        self.is_report.replace("$PATH", column)
    }

    /// Returns a query that reads `columns` of some items once for each row of the query `each`. `some` has the clauses
    /// from `FROM` on, and calls the value of that row `one.column1`.
    pub fn for_each(&self, each: &str, columns: &str, some: &str) -> String {
        self.for_each.replace("$COLUMNS", columns).replace("$SOME", some).replace("$EACH", each)
    }
}

/// Returns [`Dialect::take_token`] or [`Dialect::begin_write`].
macro_rules! take_token {
    ($database:ident) => {
        take_token!($database, "", "")
    };
    ($database:ident, begin_write) => {
        take_token!(
            $database,
            ", (SELECT revision FROM definition_head) AS revision, (SELECT checksum FROM definition_head) AS checksum",
            "AND COALESCE(owner, '') = COALESCE($3, owner, '')"
        )
    };
    // FOR SHARE blocks promotions until the transaction ends. FOR KEY SHARE would not, because they change no key.
    (postgres, $columns:literal, $condition:literal) => {
        concat!(
            "SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT) AS now_ms",
            $columns,
            " FROM fence, set_config('symphony.token', $1::bigint || ':' || $2::bigint, true),
                pg_advisory_xact_lock_shared('fence'::regclass::oid::int, 0)
            WHERE resource = 'leader' AND term = $1 AND holder = $2 ",
            $condition,
            " FOR SHARE OF fence"
        )
    };
    (sqlite, $columns:literal, $condition:literal) => {
        concat!(
            "INSERT INTO token (term, holder)
            SELECT term, holder FROM fence WHERE resource = 'leader' AND term = $1 AND holder = $2 ",
            $condition,
            " RETURNING CAST(unixepoch('subsec') * 1000 AS INTEGER) AS now_ms",
            $columns
        )
    };
}

static POSTGRES: Dialect = Dialect {
    phrases: &[],
    migration_setup: "
        SET lock_timeout = '30s'; SET statement_timeout = 0; SET client_min_messages = 'warning';
        SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout'",
    // Autovacuum yields its lock only after `deadlock_timeout`, which is one second by default.
    migration_patience: Some("SET LOCAL lock_timeout = '1500ms'"),
    has_table: "SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = $1",
    take_token: take_token!(postgres),
    begin_write: take_token!(postgres, begin_write),
    // Writes lock the row of the fence FOR SHARE, and such a lock overtakes a transaction that waits to update the row. So
    // overlapping writes could keep that transaction waiting for ever. Advisory locks are granted in order.
    stop_writes: Some("SELECT 1 FROM pg_advisory_xact_lock('fence'::regclass::oid::int, 0)"),
    locked_tables: Some(
        "SELECT relname::text AS name, pid::bigint AS process, granted AS is_granted
        FROM pg_locks JOIN pg_class ON pg_class.oid = relation JOIN pg_namespace ON pg_namespace.oid = relnamespace
        WHERE locktype = 'relation' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND nspname = current_schema() AND relname = ANY (string_to_array($1, ','))
        AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
        ORDER BY granted DESC, waitstart, relname",
    ),
    // A row without `xmax` has no lock, which spares most rows the attempt to lock them.
    locked_item: Some(
        "SELECT id FROM items AS seen
        WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND xmax <> '0'
        AND NOT EXISTS (SELECT 1 FROM items WHERE id = seen.id FOR NO KEY UPDATE SKIP LOCKED)",
    ),
    own_number: Some("SELECT pg_backend_pid()::bigint"),
    skip_sync: Some("SET LOCAL synchronous_commit = off"),
    commit: "COMMIT",
    end_trial: "SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK",
    raise_memory: "SET LOCAL work_mem = '32MB'",
    commit_long: "COMMIT",
    waiting_alerts: "
        SELECT channel_hash, channel, change_id, events, offer_change, record FROM jsonb_array_elements($1::jsonb) AS wanted
        CROSS JOIN LATERAL (
            SELECT * FROM alerts WHERE channel_hash = wanted.value ->> 0 AND held_for = ''
            ORDER BY change_id LIMIT $2 FOR UPDATE
        ) AS oldest ORDER BY change_id",
    estimates: "SELECT
        (SELECT CAST(reltuples AS BIGINT) FROM pg_class WHERE oid = 'items'::regclass) AS items,
        (SELECT CAST(reltuples AS BIGINT) FROM pg_class WHERE oid = 'files'::regclass) AS files,
        (SELECT CAST(reltuples AS BIGINT) FROM pg_class WHERE oid = 'mails'::regclass) AS mails",
    // The driver copies each statement several times.
    content_part_len: 8 * 1024 * 1024,
    copies_row_per_column: false,
    is_report: "(CAST($PATH ~ '-[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}(-part[0-9]{3}of[0-9]{3})?[.](csv|json)$' AS INTEGER))",
    field_names: r"array_to_string(ARRAY(SELECT jsonb_object_keys(fields)), E'\n')",
    fields_size: "pg_column_size(fields)",
    has_field: "fields ? $FIELD",
    field_is: "COALESCE(fields -> $FIELD ->> 'amount', fields ->> $FIELD) = $VALUE",
    snapshot: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
    columns: "
        SELECT attname::text AS name, CASE WHEN attidentity <> '' THEN 'serial' WHEN atttypid = 'bigint'::regtype THEN 'number'
            WHEN atttypid = 'jsonb'::regtype THEN 'json' WHEN atttypid = 'bytea'::regtype THEN 'bytes' ELSE 'text' END AS kind
        FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
    for_each: "SELECT chosen.* FROM ($EACH) AS one, LATERAL (SELECT $COLUMNS $SOME) AS chosen",
};

static SQLITE: Dialect = Dialect {
    phrases: &[
        // Matches one of the text keys `$1`. PostgreSQL gets ANY, because with IN it would read all of a table that has
        // fewer than some ten thousand rows.
        (
            "= ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
            "IN (SELECT value ->> 0 FROM jsonb_each($1))",
        ),
        // The same for keys that are numbers.
        (
            "= ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))",
            "IN (SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_each($1))",
        ),
        // PostgreSQL can join by ANY only through the index. With `=`, it would read all of a small table for one row.
        ("= ANY (ARRAY[later.id])", "= later.id"),
        // A row of PostgreSQL without `xmax` has no lock. SQLite has no locks on rows.
        ("xmax <> '0'", "false"),
        // `json_each` would write and parse the row again for each of its elements.
        ("jsonb_array_elements($1::jsonb)", "jsonb_each($1)"),
        // The database's clock counts, because those of leaders differ. `now()` would be the time when the transaction
        // began, and it may have waited for the fence since.
        ("EXTRACT(EPOCH FROM clock_timestamp())", "unixepoch('subsec')"),
        ("FOR UPDATE SKIP LOCKED", ""),
        ("FOR UPDATE", ""),
        ("position(convert_to($1, 'UTF8') in content)", "instr(content, CAST($1 AS BLOB))"),
        ("'changes_packed'::regclass::oid::bigint", "0"),
        ("AS JSON)", "AS TEXT)"),
        ("AS BYTEA", "AS BLOB"),
        ("json_agg(", "json_group_array("),
        ("json_build_array(", "json_array("),
        ("json_build_object(", "json_object("),
        ("OVERRIDING SYSTEM VALUE", ""),
        ("gen_random_uuid()", "hex(randomblob(16))"),
    ],
    migration_setup: "PRAGMA busy_timeout = 30000",
    migration_patience: None,
    has_table: "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = $1",
    take_token: take_token!(sqlite),
    begin_write: take_token!(sqlite, begin_write),
    stop_writes: None,
    locked_tables: None,
    locked_item: None,
    own_number: None,
    skip_sync: None,
    commit: "DELETE FROM token; COMMIT",
    end_trial: "ROLLBACK",
    // With a checkpoint after 1,000 pages, each long transaction would write its pages twice. The others keep that
    // default, because the log never shrinks.
    raise_memory: "PRAGMA cache_size = -32768; PRAGMA wal_autocheckpoint = 20000",
    commit_long: "DELETE FROM token; COMMIT; PRAGMA cache_size = -2000; PRAGMA wal_autocheckpoint = 1000",
    // SQLite has no LATERAL.
    waiting_alerts: "
        SELECT channel_hash, channel, change_id, events, offer_change, record FROM json_each($1) AS wanted
        CROSS JOIN alerts ON channel_hash = wanted.value ->> 0 AND change_id IN (
            SELECT change_id FROM alerts WHERE channel_hash = wanted.value ->> 0 AND held_for = ''
            ORDER BY change_id LIMIT $2
        ) ORDER BY change_id",
    // Rows are deleted from the oldest on, so there are few gaps between the first and the last.
    estimates: "SELECT
        (SELECT COALESCE(MAX(rowid), 0) FROM items) - (SELECT COALESCE(MIN(rowid), 1) - 1 FROM items) AS items,
        (SELECT COALESCE(MAX(rowid), 0) FROM files) - (SELECT COALESCE(MIN(rowid), 1) - 1 FROM files) AS files,
        (SELECT COALESCE(MAX(rowid), 0) FROM mails) - (SELECT COALESCE(MIN(rowid), 1) - 1 FROM mails) AS mails",
    // Appending rewrites all that is there. In parts of 8 MiB, a file of 56 MiB took 427 MiB of writes instead of 115,
    // and 66 MiB more memory.
    content_part_len: 64 * 1024 * 1024,
    copies_row_per_column: true,
    is_report: "(replace($PATH, '.json', '.csv') GLOB
    '*-[12][0-9][0-9][0-9][01]???T[0-2]?????Z-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f].csv'
    OR replace($PATH, '.json', '.csv') GLOB
    '*-[12][0-9][0-9][0-9][01]???T[0-2]?????Z-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]-part???of???.csv')",
    field_names: "(SELECT group_concat(key, char(10)) FROM json_each(items.fields))",
    fields_size: "octet_length(fields)",
    // `json_each` instead of a JSON path, because a field may have any name.
    has_field: "EXISTS (SELECT 1 FROM json_each(items.fields) AS field WHERE field.key = $FIELD)",
    field_is: "EXISTS (SELECT 1 FROM json_each(items.fields) AS field WHERE field.key = $FIELD AND $VALUE =
        CASE WHEN field.type = 'object' THEN COALESCE(field.value ->> 'amount', field.value)
        WHEN field.type IN ('true', 'false') THEN field.type ELSE CAST(field.value AS TEXT) END)",
    snapshot: "BEGIN",
    // The number of an item is only its row's key, which SQLite gives anew.
    columns: "
        SELECT name, CASE type WHEN 'INTEGER' THEN 'number' WHEN 'BLOB' THEN 'bytes' ELSE 'text' END AS kind
        FROM pragma_table_info($1) WHERE name <> 'number' ORDER BY cid",
    for_each: "SELECT $COLUMNS FROM ($EACH) AS one CROSS JOIN items WHERE number IN (SELECT number $SOME)",
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_are_told_by_the_indexed_expressions() {
        assert!(include_str!("../migrations/sqlite/0022_lists.sql").contains(&SQLITE.is_report("path")));
        assert!(include_str!("../migrations/postgres/0022_lists.sql").contains(&POSTGRES.is_report("path")));
    }
}
