//! Suppliers' price lists: how they are read, and what became of them.

mod comparison;
mod fields;
mod judgement;
mod keyless;
mod last;
pub mod link;
mod news;
pub mod outline;
mod price_moves;
mod reading;
mod versions;

use std::{
    collections::{BTreeMap, HashSet},
    fmt,
};

use serde::{Deserialize, Serialize};

pub use self::{
    comparison::{ItemComparison, ItemSummary, ListSample, SampledRow},
    fields::ListFields,
    judgement::{ListDifference, ListJudgement, judge},
    keyless::KeylessRows,
    last::LastList,
    news::{EarlierLists, ListNews},
    reading::{EmptyKeyCells, FeedMemory, KeyColumn, ListKey, ListReading},
    versions::ListVersion,
};
use crate::{number::Separator, secret::Secret};

/// The name of code page 850 in [`FeedSettings::encoding`]. All other names are those of the web.
pub const DOS_ENCODING: &str = "cp850";

/// The value of [`FeedSettings::sheet`] for all visible sheets. Spreadsheets allow no such name.
pub const ALL_SHEETS: &str = "*";

/// A table of `[[feeds]]`. `docs/settings.md` lists its keys. The database stores it with each list, as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FeedSettings {
    /// Name of the feed, which is the site of its items.
    pub name: String,
    /// Pattern for the paths of its files; empty if it has only a `url` or uploads.
    #[serde(default)]
    pub path: String,
    /// Whether its lists are uploaded over HTTP, so that it needs neither `path` nor `url`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub upload: bool,
    /// Whether a list has only the items that have changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_only: bool,
    /// Whether any number of rows may leave from one list to the next, as in a table of open alarms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rows_come_and_go: bool,
    /// Name of the file in a ZIP archive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Name of the sheet in a workbook, or [`ALL_SHEETS`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    /// Encoding of a text file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encoding: Option<String>,
    /// Currency of prices that name none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// Decimal separator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decimal: Option<String>,
    /// How exports write the cells with numbers. Without it, the feed keeps the export that it has had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub export_cells: Option<ExportCells>,
    /// Headings or letters of the columns that exports write as numbers, whatever the guess and `export_cells` say.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub number_columns: Vec<String>,
    /// Numbers of the rows with the headings; empty if the list has no headings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heading_rows: Option<Vec<u32>>,
    /// The number by which all prices are divided, whatever the list says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price_per: Option<u32>,
    /// Headings or letters of the columns that identify an item.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key: Vec<String>,
    /// Headings or letters of columns. An empty one says that there is no such column.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub columns: BTreeMap<ColumnRole, String>,
    /// Headings or letters of the columns that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignore: Vec<String>,
    /// Address from which the list is fetched. Its query often holds a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<Secret>,
    /// Time between two requests for `url`, such as `6h`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every: Option<String>,
    /// Account for `url`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Its password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
    /// Headers of requests to the host of `url`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Secret>,
    /// Whether `url` and its redirects may lead to any private address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private_network: bool,
    /// Whether the list at `url` is whole although it seems to announce further pages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignore_totals: bool,
}

impl FeedSettings {
    /// Returns the setting `decimal`.
    pub fn separator(&self) -> Option<Separator> {
        self.decimal.as_deref().map(|mark| if mark == "," { Separator::Comma } else { Separator::Point })
    }

    /// Returns the name of the only sheet that is read, if the settings have one.
    pub fn named_sheet(&self) -> Option<&str> {
        self.sheet.as_deref().filter(|name| *name != ALL_SHEETS)
    }
}

/// How exports write the cells of a feed that hold numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExportCells {
    /// `1.250,5` becomes 1250.5.
    Numbers,
    /// `1.250,5` stays as it is.
    Texts,
}

/// What a column means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ColumnRole {
    /// The supplier's article number.
    Sku,
    /// EAN or UPC.
    Gtin,
    /// Name of the product.
    Name,
    /// Its price.
    Price,
    /// Currency of the price.
    Currency,
    /// Stock, as a number or in words.
    Availability,
    /// Address of its page.
    Url,
    /// A price that replaces the usual one where it is filled.
    SalePrice,
    /// The number of pieces that the price is for.
    PriceUnit,
    /// The number of pieces in stock, beside a column that says yes or no.
    Stock,
    /// When the supplier has written the file. Another value alone is no change of an item.
    ExportTime,
}

impl ColumnRole {
    /// Returns the name in the settings, which for most roles is also that of the field.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sku => "sku",
            Self::Gtin => "gtin",
            Self::Name => "name",
            Self::Price => "price",
            Self::Currency => "currency",
            Self::Availability => "availability",
            Self::Url => "url",
            Self::SalePrice => "sale_price",
            Self::PriceUnit => "price_unit",
            Self::Stock => "stock",
            Self::ExportTime => "export_time",
        }
    }
}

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
    /// How it differs from the last list of its feed. Those that are its [doubts](PriceList::doubts) come first.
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

/// Where a list stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ListState {
    /// It is not read yet.
    Waiting,
    /// It lacks most of the feed's items or has doubts, and waits for an operator.
    Held,
    /// An operator has accepted it, and it is not read yet.
    Accepted,
    /// It is checked, and its items are being stored. If the leader changes, the next one continues.
    Storing,
    /// Its items are stored.
    Stored,
    /// It cannot be read. Nothing has changed.
    Refused,
    /// A newer list of its feed has replaced it. Nothing has changed.
    Outdated,
    /// An operator has dismissed it. Nothing has changed.
    Dismissed,
}

impl ListState {
    /// Returns the name in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Held => "held",
            Self::Accepted => "accepted",
            Self::Storing => "storing",
            Self::Stored => "stored",
            Self::Refused => "refused",
            Self::Outdated => "outdated",
            Self::Dismissed => "dismissed",
        }
    }
}

/// A version of a file that belongs to a feed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct PriceList {
    /// Id of the row.
    pub id: i64,
    /// The settings that it is read with.
    pub settings: FeedSettings,
    /// Path on the FTP server, or that of a [link](link::LinkState::path).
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

impl PriceList {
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
