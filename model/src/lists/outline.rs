//! The shape of a list, apart from its items. The reader writes it, and [`super::judge`] compares two of them.
//!
//! An application writes and compares `terms` and `columns`. They are defined here, because they are stored with the rest.

use crate::text::fold;
use serde::{Deserialize, Serialize};

/// The shape of a list, or of one of its sheets. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListOutline {
    /// The statements of its titles and notes about all prices.
    pub terms: Vec<AmountTerm>,
    /// The columns that have or may get prices.
    pub columns: Vec<AmountSource>,
    /// The number of all columns, if they have no headings.
    pub unnamed_columns: Option<usize>,
    /// The sheets with prices. Only the outline of the first sheet has them.
    pub sheets: Vec<AmountSource>,
    /// How it ends.
    pub end: ListEnd,
}

/// A statement about all prices, such as "Prices in EUR".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AmountTerm {
    /// The aspect of the prices, such as their currency.
    pub subject: TermSubject,
    /// Its meaning, in words that follow "prices are": `in EUR`, `net`, `per 100`.
    pub meaning: String,
    /// The start of its row.
    pub quote: String,
}

/// What an [`AmountTerm`] is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TermSubject {
    /// The currency.
    Currency,
    /// Whether prices include tax.
    Tax,
    /// The pieces that a price is for, or cents.
    Scale,
    /// Whether prices are for dealers or for their customers.
    Audience,
}

/// A column or a sheet with prices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AmountSource {
    /// Its heading, letter or name.
    pub name: String,
    /// The words of the name without its dates, which "Price May 2026" and "Price June 2026" share.
    pub stem: String,
    /// How it relates to the prices that are read.
    pub standing: Standing,
    /// Whether a [copy](Standing::Copy), which equals the price in the first rows, differs from the price in later rows.
    pub differs_further_down: bool,
    /// How a column compares with the prices that are read, in the first rows: true if all its amounts are higher, false if all
    /// are lower. None if neither holds, or if fewer than three rows have both.
    pub is_higher: Option<bool>,
    /// A few of its rows, in words. Only a judgement needs them.
    #[serde(skip)]
    pub examples: Vec<String>,
}

impl AmountSource {
    /// Returns the column or sheet with the same name among those of another list.
    pub fn find_in<'s>(&self, sources: &'s [Self]) -> Option<&'s Self> {
        sources.iter().find(|source| is_same_name(&source.name, &self.name))
    }
}

/// How a column or a sheet relates to the prices that are read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// It is read.
    Read,
    /// It is not read, but may well replace those prices: "Price 2027", or a sheet with the same goods.
    #[serde(rename = "rival")]
    Alternative,
    /// It is not read, and the meaning of its amounts is unknown.
    #[default]
    Unclear,
    /// It is not read, and plainly not what the buyer pays: a recommended price, or freight.
    Minor,
    /// It is not read, and in the first rows its amounts equal the prices that are read.
    Copy,
    /// It has no amounts.
    Empty,
}

/// The end of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListEnd {
    /// Whether the format marks the end, so that a file that has broken off is refused.
    pub is_marked: bool,
    /// The ids of the last few items, in their order.
    pub item_ids: Vec<String>,
    /// Whether a total or a note follows them.
    pub has_footer: bool,
    /// Whether the last row has a line end; none unless the file is CSV or a similar text.
    pub has_line_end: Option<bool>,
    /// Whether the last row is malformed, or has fewer cells, or fewer decimal places in its last cell, than all items above.
    pub is_short: bool,
    /// Whether the last cell of the last row is a price.
    pub ends_in_price: bool,
    /// Whether the last cell of the last row has at least two decimal places, and so has lost none.
    pub has_cents: bool,
    /// The number of the last row.
    pub row: u32,
    /// The start of the last row.
    pub quote: String,
}

/// Compares two headings or names of sheets without their case, accents, spaces and punctuation.
pub(super) fn is_same_name(one: &str, other: &str) -> bool {
    let plain = |name| fold(name).replace(|char: char| char.is_whitespace() || "_-.,:;/()[]*".contains(char), "");
    plain(one) == plain(other)
}
