//! The tables that feeds receive, called lists: how each was read, and whether it is stored, held or outdated.

mod amount_moves;
mod comparison;
mod fields;
mod former;
mod judgement;
mod kept_encoding;
mod keyless;
mod last;
mod news;
pub mod outline;
mod reading;
mod versions;

use std::{collections::HashSet, fmt};

use crate::feed::{FeedSettings, ListState};
use serde::{Deserialize, Serialize};

pub use self::{
    amount_moves::AmountMoves,
    comparison::{ItemComparison, ItemSummary, ListSample, SampledRow},
    fields::ListFields,
    former::{FormerList, FormerRow, FormerRows},
    judgement::{Findings, ListDifference, ListJudgement, SheetPair, judge},
    kept_encoding::KeptEncoding,
    keyless::KeylessRows,
    last::LastList,
    news::{EarlierLists, ListNews},
    reading::{EmptyKeyCells, FeedMemory, HeadingField, KeyColumn, ListKey, ListReading},
    versions::ListVersion,
};

/// How a file was read. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct ListReport {
    /// Why the whole list cannot be used, with the remedy.
    pub refusal: Option<String>,
    /// The format in words, such as `CSV with semicolons, UTF-8`.
    pub format: String,
    /// The columns that have a heading or a value.
    pub columns: Vec<ListColumn>,
    /// Rows that are items.
    pub items: u64,
    /// Rows that cannot be read.
    pub bad_rows: u64,
    /// Rows below the headings that are no items, such as totals.
    pub skipped_rows: u64,
    /// The first of the bad rows.
    pub problems: Vec<RowProblem>,
    /// Doubts about the whole list, with their remedies.
    pub warnings: Vec<String>,
    /// Choices that leave little doubt, such as that of a net price beside a gross one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// How it differs from the last list of its feed. Those that are its [doubts](ReceivedList::doubts) come first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub differences: Vec<ListDifference>,
    /// A few of the items that it lacks, while it is held for lacking most.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub missing_examples: Vec<String>,
    /// The first rows that are not empty.
    pub first_rows: Vec<ShownRow>,
    /// What the feed remembers of the list; none if its columns were not found.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub reading: Option<ListReading>,
}

/// A column, and the field that it becomes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListColumn {
    /// Its letter in a spreadsheet.
    pub letter: String,
    /// Its heading.
    pub heading: String,
    /// Name of the field.
    pub field: String,
}

/// Why a row cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RowProblem {
    /// Name of the sheet, if several are read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    /// Number of the row in a spreadsheet, from 1.
    pub row: u32,
    /// Letter and heading of the column, if the problem has one.
    pub column: Option<String>,
    /// The problem and its remedy.
    pub text: String,
}

impl fmt::Display for RowProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(sheet) = &self.sheet {
            write!(f, "sheet {sheet:?}, ")?;
        }
        match &self.column {
            Some(column) => write!(f, "row {}, column {column}: {}", self.row, self.text),
            None => write!(f, "row {}: {}", self.row, self.text),
        }
    }
}

/// A row as it is in the file, and what became of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ShownRow {
    /// Number of the row, from 1.
    pub row: u32,
    /// The start of each cell, from column A.
    pub cells: Vec<String>,
    /// What became of it, in words.
    pub outcome: String,
    /// Id of its item, if it is one.
    pub item_id: Option<String>,
    /// Whether it cannot be read.
    pub is_bad: bool,
}

/// A version of a file that belongs to a feed. It is a row of `price_lists`, which holds tables of every kind.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ReceivedList {
    /// Id of the row.
    pub id: i64,
    /// The settings that it is read with.
    pub settings: FeedSettings,
    /// Path on the FTP server, or that of a [link](crate::feed::link::LinkState::path).
    pub path: String,
    /// SHA-256 of the content.
    pub sha256: String,
    /// Modification time on the FTP server.
    pub modified_at_ms: i64,
    /// Where it stands.
    pub state: ListState,
    /// Attempts to read it that a leader has begun.
    pub attempts: i64,
    /// When its items count as seen; 0 until they are being stored.
    pub started_at_ms: i64,
    /// The rows up to this one are stored.
    pub stored_row: i64,
    /// What it has changed, or would change.
    pub effect: ListEffect,
    /// How it was read.
    pub report: ListReport,
    /// How it differs from the last list in a way that an operator must confirm, in sentences.
    pub doubts: Vec<String>,
}

/// Numbers of items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListEffect {
    /// Items that the feed had before.
    pub before: u64,
    /// Those of them that the list lacks.
    pub missing: u64,
    /// Items that are new.
    pub new: u64,
    /// Items that have changed or are back.
    pub changed: u64,
    /// Items that were marked as gone.
    pub gone: u64,
}

impl ReceivedList {
    /// Returns the first rows that show how it differs from the last list, each once.
    pub fn evidence(&self) -> Vec<String> {
        const ROWS_MAX: usize = 12;

        let mut seen = HashSet::new();
        let rows = self.report.differences.iter().flat_map(|difference| &difference.evidence);
        rows.filter(|row| seen.insert(*row)).take(ROWS_MAX).chain(&self.report.missing_examples).cloned().collect()
    }

    /// Returns the name of the file.
    pub fn file_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }
}
