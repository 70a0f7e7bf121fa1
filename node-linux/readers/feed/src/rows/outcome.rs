//! What becomes of a line.

use symphony_model::lists::RowProblem;

use super::article::Article;
use crate::cell::Row;

/// What a row with a sum is called.
pub const TOTAL: &str = "a total";

/// What a row is called that may be the title of a section.
pub const SINGLE_CELL: &str = "a single cell";

/// The item of a line, or why it has none.
pub type Outcome<'r> = Result<Article<'r>, NoItem>;

/// Why a line gives no item.
pub enum NoItem {
    /// It is not meant as one. The text says what it is, such as [`TOTAL`].
    Skipped(&'static str),
    /// It cannot be read.
    Bad {
        /// The cause and the remedy.
        problem: RowProblem,
        /// Whether the key is empty, damaged or in another column, so that only other cells can tell its item.
        /// `keyless` then finds that item, which would otherwise count as gone.
        is_key_lost: bool,
    },
}

impl NoItem {
    /// Rejects a row that is bad as a whole.
    pub fn bad_row(row: &Row, text: String, is_key_lost: bool) -> Self {
        Self::Bad { problem: RowProblem { sheet: None, row: row.number, column: None, text }, is_key_lost }
    }
}
