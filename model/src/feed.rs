//! Feeds: their settings, their links, and the states of their lists. [`lists`](crate::lists) judges the lists.

pub mod link;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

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
    /// Whether the rows of a text file end with a separator that its headings lack.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub trailing_separator: bool,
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

    /// Returns whether an operator may give a list another state. Only one whose numbers they have seen can be accepted.
    pub fn may_become(self, decision: Self) -> bool {
        self == Self::Held || (self == Self::Refused && decision != Self::Accepted)
    }
}
