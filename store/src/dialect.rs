//! SQL that differs between SQLite and PostgreSQL.

/// The statements and expressions of one database.
#[derive(Debug)]
pub(super) struct Dialect {
    /// Settings of each connection.
    pub(super) connection_setup: &'static str,
    /// Settings of the connection that runs migrations.
    pub(super) migration_setup: &'static str,
    /// Returns a row if the table `$1` exists where a migration would create it.
    pub(super) has_table: &'static str,
    /// Replaces the pulse by a random value.
    pub(super) renew_pulse: &'static str,
    /// Begins a transaction that may write.
    pub(super) begin: &'static str,
    /// Adds the token of term `$2` and holder `$3` to the transaction, and locks the fence of resource `$1` until the
    /// transaction ends. Returns the time in milliseconds, or no row if the token is not the current one.
    pub(super) take_token: &'static str,
    /// Waits for the writes in progress, and keeps later ones waiting until the transaction ends. None if `begin` does.
    pub(super) stop_writes: Option<&'static str>,
    /// Locks the name `$1` until the connection closes. Returns no row if another connection holds the lock.
    pub(super) take_lock: &'static str,
    /// Returns the number by which the server knows this connection, if other connections can be ended.
    pub(super) own_number: Option<&'static str>,
    /// Commits a transaction that has a token.
    pub(super) commit: &'static str,
    /// Locks the selected rows.
    pub(super) for_update: &'static str,
    /// Locks the selected rows, and leaves out those that are locked already.
    pub(super) for_update_skip_locked: &'static str,
    /// Milliseconds since the Unix epoch, by the database's clock, because the clocks of leaders differ.
    pub(super) now_ms: &'static str,
    /// Condition: the column `content` contains the text `$1`.
    pub(super) content_has_text: &'static str,
    /// The column `content` with the bytes `$2` appended.
    pub(super) content_appended: &'static str,
    /// Most bytes of a content in one statement.
    pub(super) content_part_len: usize,
    /// An estimate of the rows of `$TABLE`, in constant time; -1 if there is none.
    pub(super) rows_estimated: &'static str,
    /// The elements of the JSON array `$1` as rows, in the column `value`.
    pub(super) rows: &'static str,
    /// Follows a column: it is one of the text [keys](super::value::keys) `$1`.
    pub(super) is_key: &'static str,
    /// Joins each row of `wanted` with the items whose ids `$SELECT` returns for it.
    pub(super) join_items: &'static str,
    /// The index that finds items by their text.
    pub(super) text_index: TextIndex,
    /// Condition: the item has the field `$FIELD`.
    has_field: &'static str,
    /// Condition: the field `$FIELD` of the item has the value `$VALUE` as text. Money is compared by its amount.
    field_is: &'static str,
}

/// How a database finds items by their text.
#[derive(Debug)]
pub(super) enum TextIndex {
    /// An index of PostgreSQL's `pg_trgm`, which the planner uses. The planner takes a word for rare if one item in a
    /// hundred has it, so [`super::search`] counts the words in a sample of the table.
    Trigram,
    /// A table of SQLite's FTS5, which counts matches by itself.
    Fts5,
}

impl Dialect {
    pub(super) fn is_sqlite(&self) -> bool {
        std::ptr::eq(self, &SQLITE)
    }

    /// Returns the condition that an item has a field. `field` is the placeholder of its name.
    pub(super) fn has_field(&self, field: &str) -> String {
        self.has_field.replace("$FIELD", field)
    }

    /// Returns the condition that a field has a value. `field` and `value` are the placeholders of its name and text.
    pub(super) fn field_is(&self, field: &str, value: &str) -> String {
        self.field_is.replace("$FIELD", field).replace("$VALUE", value)
    }
}

pub(super) static SQLITE: Dialect = Dialect {
    // FULL: a commit is on disk when it returns, so acknowledged data survives a power failure.
    // The journal of each insert would otherwise go to a temporary file, which takes 6 % of a pass of `dev`.
    connection_setup: "PRAGMA busy_timeout = 5000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; \
                       PRAGMA foreign_keys = ON; PRAGMA temp_store = MEMORY",
    migration_setup: "PRAGMA busy_timeout = 30000",
    has_table: "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = $1",
    renew_pulse: "UPDATE _sqlx_pulse SET pulse = hex(randomblob(16))",
    // IMMEDIATE takes the write lock at once, so that nothing changes between a check and the commit.
    begin: "BEGIN IMMEDIATE",
    take_token: "INSERT INTO token (term, holder) SELECT term, holder FROM fence \
                 WHERE resource = $1 AND term = $2 AND holder = $3 \
                 RETURNING CAST(unixepoch('subsec') * 1000 AS INTEGER)",
    stop_writes: None,
    // One process uses the file, so the lock is always free.
    take_lock: "SELECT 1 WHERE $1 IS NOT NULL",
    own_number: None,
    commit: "DELETE FROM token; COMMIT",
    for_update: "",
    for_update_skip_locked: "",
    now_ms: "CAST(unixepoch('subsec') * 1000 AS INTEGER)",
    content_has_text: "instr(content, CAST($1 AS BLOB)) > 0",
    content_appended: "CAST(content || $2 AS BLOB)",
    // Appending rewrites all that is there. In parts of 8 MiB, a file of 56 MiB took 427 MiB of writes instead of 115,
    // and 66 MiB more memory.
    content_part_len: 64 * 1024 * 1024,
    // Rows are deleted from the oldest on, so there are few gaps between the first and the last.
    rows_estimated: "((SELECT COALESCE(MAX(rowid), 0) FROM $TABLE) - (SELECT COALESCE(MIN(rowid), 1) - 1 FROM $TABLE))",
    rows: "json_each($1)",
    is_key: "IN (SELECT value ->> 0 FROM json_each($1))",
    join_items: "CROSS JOIN items ON items.id IN ($SELECT)",
    text_index: TextIndex::Fts5,
    // `json_each` instead of a JSON path, because a field may have any name.
    has_field: "EXISTS (SELECT 1 FROM json_each(items.fields) AS field WHERE field.key = $FIELD)",
    field_is: "EXISTS (SELECT 1 FROM json_each(items.fields) AS field WHERE field.key = $FIELD AND $VALUE = \
               CASE WHEN field.type = 'object' THEN COALESCE(field.value ->> 'amount', field.value) \
               WHEN field.type IN ('true', 'false') THEN field.type ELSE CAST(field.value AS TEXT) END)",
};

pub(super) static POSTGRES: Dialect = Dialect {
    // - A leader that pauses inside a transaction loses it before a promotion stops waiting for the fence. Since
    //   PostgreSQL 17, `transaction_timeout` does the same for a pause within a statement.
    // - TCP keepalives free the locks of a machine that has lost its network after half a minute. Linux's default is
    //   two hours.
    // - By the application's name, a promotion tells Symphony's transactions from those of other people.
    // - `force_custom_plan`: the best plan of a search depends on its words.
    // - `standard_conforming_strings`: a backslash in a literal is a backslash, as in SQLite.
    connection_setup: "SET idle_in_transaction_session_timeout = '5s'; SET lock_timeout = '10s'; \
                       SET statement_timeout = '15s'; SET default_transaction_isolation = 'read committed'; \
                       SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3; \
                       SELECT set_config(name, '20s', false) FROM pg_settings WHERE name = 'transaction_timeout'; \
                       SELECT set_config('application_name', 'symphony', false) \
                       WHERE current_setting('application_name') = ''; \
                       SET plan_cache_mode = force_custom_plan; SET standard_conforming_strings = on",
    migration_setup: "SET lock_timeout = '30s'; SET statement_timeout = 0; SET client_min_messages = 'warning'; \
                      SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout'",
    has_table: "SELECT 1::bigint FROM pg_tables WHERE schemaname = current_schema() AND tablename = $1",
    renew_pulse: "UPDATE _sqlx_pulse SET pulse = gen_random_uuid()",
    begin: "BEGIN",
    // FOR SHARE blocks promotions until the transaction ends. FOR KEY SHARE would not, because they change no key.
    take_token: "SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT) \
                 FROM fence, set_config('symphony.token', $2::bigint || ':' || $3::bigint, true) \
                 WHERE resource = $1 AND term = $2 AND holder = $3 FOR SHARE OF fence",
    // FOR SHARE overtakes those who wait for the row, so overlapping writes could hold it for ever. Locks of a table are
    // granted in order, and this one lets readers pass.
    stop_writes: Some("LOCK TABLE fence IN EXCLUSIVE MODE"),
    // The timeout frees the lock of a frozen process. It is long enough for a process at work.
    take_lock: "SELECT 1::bigint FROM set_config('idle_session_timeout', '15min', false) \
                WHERE pg_try_advisory_lock(hashtextextended($1, 0))",
    own_number: Some("SELECT pg_backend_pid()::bigint"),
    commit: "COMMIT",
    for_update: "FOR UPDATE",
    for_update_skip_locked: "FOR UPDATE SKIP LOCKED",
    // `clock_timestamp()`, because `now()` is the time when the transaction began, and it may have waited for the fence
    // since.
    now_ms: "CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT)",
    content_has_text: "position(convert_to($1, 'UTF8') in content) > 0",
    content_appended: "content || $2",
    // The driver copies each statement several times.
    content_part_len: 8 * 1024 * 1024,
    rows_estimated: "(SELECT CAST(reltuples AS BIGINT) FROM pg_class WHERE oid = '$TABLE'::regclass)",
    rows: "jsonb_array_elements($1::jsonb)",
    // With IN, the planner reads all of a table that has fewer than some ten thousand rows.
    is_key: "= ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
    join_items: "CROSS JOIN LATERAL ($SELECT) AS found JOIN items ON items.id = found.id",
    text_index: TextIndex::Trigram,
    has_field: "fields ? $FIELD",
    field_is: "COALESCE(fields -> $FIELD ->> 'amount', fields ->> $FIELD) = $VALUE",
};
