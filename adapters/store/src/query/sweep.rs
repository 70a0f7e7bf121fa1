//! Statements that clean up, each with the query that finds its rows.

/// A statement that deletes or changes the rows that a query finds.
///
/// Running the query first saves a write transaction while there is nothing to do.
#[derive(Clone, Copy)]
pub(crate) struct Sweep {
    pub(crate) query: &'static str,
    pub(crate) statement: &'static str,
}

/// Builds a [`Sweep`] whose statement is `CHANGE (ROWS)`.
///
/// For example, `change` is `DELETE FROM inbox WHERE message_id IN`, and `rows` is `SELECT message_id FROM inbox LIMIT 500`.
macro_rules! sweep {
    (change: $change:expr, rows: $rows:expr $(,)?) => {
        Sweep { query: $rows, statement: concat!($change, " (", $rows, ")") }
    };
}

pub(crate) use sweep;
