//! How a list was read. A feed remembers this for its next list.

use std::collections::BTreeMap;

use crate::{
    feed::{ColumnRole, ExportCells},
    number::NumberColumns,
};
use serde::{Deserialize, Serialize};

use super::{
    KeptEncoding,
    outline::{ListOutline, is_same_name},
};

/// Most fields that a sheet remembers. A heading such as "Stock on 4 May" is new in each list.
const FIELDS_MAX: usize = 300;

/// The choices that were made for a whole list. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListReading {
    /// The heading of each role, by [`ColumnRole::name`]. A column without a heading has its letter.
    pub headings: BTreeMap<String, String>,
    /// The heading or letter of those roles that no known heading has named.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub inferred: BTreeMap<String, String>,
    /// When a date in the list changes its items, as at the end of a sale. This is always a midnight of UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_until_ms: Option<i64>,
    /// The columns that identify an item.
    pub key: ListKey,
    /// The decimal separator of the prices; none if no cell tells it, as in a workbook.
    pub decimal: Option<String>,
    /// The other columns with numbers, of all sheets; none if release 0.2.4 or an earlier one has read the list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub numbers: Option<NumberColumns>,
    /// The columns with numbers of this sheet alone, if all sheets are read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet_numbers: Option<NumberColumns>,
    /// How exports write these columns; none up to release 0.2.5. See [`ListReading::export_cells()`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub export_cells: Option<ExportCells>,
    /// The fields of the columns without a role; none up to release 0.2.7. A feed also remembers those of earlier lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fields: Option<Vec<HeadingField>>,
    /// The headings of all columns, if rows come and go. A list without rows must have them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub all_headings: Vec<String>,
    /// The number by which all prices are divided, such as 100 for cents; none if they count as they are.
    pub divisor: Option<u32>,
    /// The sheets with prices that were left out.
    pub other_sheets: Vec<String>,
    /// The warnings that deserve a mail, without their numbers of rows, so that those of two lists can be compared.
    pub doubts: Vec<String>,
    /// The fields with the time of export. Another value in them alone is no change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub export_times: Vec<String>,
    /// The fields whose columns have damaged cells. A row without such a field leaves it as it is.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub damaged_fields: Vec<String>,
    /// The setting `currency`, once a title has named the same. A title with another currency then overrules the setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmed_currency: Option<String>,
    /// The encoding from an earlier release, which counts in the place of a guess.
    pub kept_encoding: KeptEncoding,
    /// The name of the sheet, in a workbook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    /// Whether the rows of a JSON list are the variants within its objects.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_variants: bool,
    /// The shape of the list; none if an earlier version has read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outline: Option<ListOutline>,
    /// The columns, keys and outlines of the sheets after the first, if all are read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub further_sheets: Vec<ListReading>,
}

/// The field that belongs to a heading.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeadingField {
    /// The start of the heading. A column without one has `#` and its letter.
    pub heading: String,
    /// Name of the field.
    pub field: String,
}

impl HeadingField {
    /// Returns whether a heading differs from its own at most in case, accents and punctuation. `%` is no punctuation.
    pub fn has_heading(&self, heading: &str) -> bool {
        is_same_name(&self.heading, heading)
    }
}

/// The columns from which the id of an item is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListKey {
    /// The columns, in their order in the id.
    pub columns: Vec<KeyColumn>,
    /// The column that identifies a row in which they are empty.
    pub spare: Option<KeyColumn>,
    /// Whether the setting `key` has named them.
    pub is_set: bool,
    /// What an empty cell in them means.
    pub empty_cells: EmptyKeyCells,
}

/// What an empty cell means in a key of several columns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EmptyKeyCells {
    /// A variant takes it from the row above. Release 0.2.1 has read all keys in this way.
    #[default]
    Inherited,
    /// It is empty, unless a workbook merges it with the cell above.
    Merged,
    /// It is empty even then, as in release 0.2.
    Empty,
}

/// A column of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyColumn {
    /// Its heading, or else its letter.
    pub heading: String,
    /// Its role, by which it is found under another heading. A GTIN enters the id with 14 digits.
    pub role: Option<ColumnRole>,
}

/// What a feed knows of its earlier lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
// A reading has only one, so a box would save nothing.
#[allow(clippy::large_enum_variant)]
pub enum FeedMemory {
    /// It has no items, so any key will do.
    #[default]
    New,
    /// It has items, but no reading. Their key is `sku`, or else `gtin`, or else `name`, whatever the cells hold.
    Items,
    /// Its last stored list was read in this way.
    Reading(ListReading),
}

impl FeedMemory {
    /// Returns what the feed knows of one sheet. A sheet with a new name is read like the first.
    pub fn for_sheet(&self, name: &str) -> Self {
        let Self::Reading(last) = self else { return self.clone() };
        Self::Reading(last.sheets().find(|it| it.sheet.as_deref() == Some(name)).unwrap_or(last).clone())
    }

    /// Returns the export that the feed has had, or that a new feed gets.
    pub fn export_cells(&self) -> ExportCells {
        match self {
            Self::New => ExportCells::Numbers,
            Self::Items => ExportCells::Texts,
            Self::Reading(last) => last.export_cells(),
        }
    }

    /// Returns the name of the encoding that the feed keeps from an earlier release.
    pub fn kept_encoding(&self) -> Option<&str> {
        if let KeptEncoding::Name(name) = &self.reading()?.kept_encoding { Some(name) } else { None }
    }

    /// Returns how the last list was read.
    pub fn reading(&self) -> Option<&ListReading> {
        match self {
            Self::Reading(last) => Some(last),
            Self::New | Self::Items => None,
        }
    }
}

impl ListReading {
    /// Returns the reading of each sheet. A file without sheets counts as one.
    pub fn sheets(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(&self.further_sheets)
    }

    /// Returns how exports write the cells. Release 0.2.5 has exported numbers, and the earlier ones texts.
    pub fn export_cells(&self) -> ExportCells {
        let of_release = if self.numbers.is_some() { ExportCells::Numbers } else { ExportCells::Texts };
        self.export_cells.unwrap_or(of_release)
    }

    /// Adds the fields that only the sheets of an `earlier` list have had, so that no other heading gets their names.
    pub(super) fn add_earlier_fields(&mut self, earlier: &Self) {
        let before = earlier.sheets().find(|before| before.sheet == self.sheet).unwrap_or(earlier);
        if let Some(fields) = &mut self.fields {
            for known in before.fields.iter().flatten() {
                if fields.len() < FIELDS_MAX && fields.iter().all(|own| own.field != known.field) {
                    fields.push(known.clone());
                }
            }
        }
        self.further_sheets.iter_mut().for_each(|sheet| sheet.add_earlier_fields(earlier));
    }

    /// Returns the heading of the column with a role.
    pub fn heading(&self, role: ColumnRole) -> Option<&str> {
        self.headings.get(role.name()).map(String::as_str)
    }

    /// See [`LastList::forget`](super::LastList::forget).
    pub(super) fn forget(&mut self, item_id: &str) {
        self.doubts.clear();
        if let Some(outline) = &mut self.outline {
            outline.end.item_ids.retain(|id| id != item_id);
            "(erased)".clone_into(&mut outline.end.quote);
        }
        let columns = self.numbers.iter_mut().chain(&mut self.sheet_numbers).flat_map(|columns| columns.0.values_mut());
        for problem in columns.filter_map(|column| column.problem.as_mut()) {
            "its description was erased, and returns with the next list".clone_into(problem);
        }
        self.further_sheets.iter_mut().for_each(|sheet| sheet.forget(item_id));
    }

    /// Returns whether the list has a doubt that the `last` one did not have.
    pub fn has_new_doubt(&self, last: Option<&Self>) -> bool {
        self.doubts.iter().any(|doubt| last.is_none_or(|last| !last.doubts.contains(doubt)))
            || self.has_newly_ambiguous_column(last)
    }

    fn has_newly_ambiguous_column(&self, last: Option<&Self>) -> bool {
        let known = match last.map(|last| last.numbers.as_ref()) {
            None => NumberColumns::NONE,
            Some(Some(known)) => known,
            // An earlier release has not looked for such columns, and an upgrade causes no mail.
            Some(None) => return false,
        };
        let mut problems = self.numbers.iter().flat_map(NumberColumns::problems);
        problems.any(|(field, _)| known.problems().all(|(other, _)| other != field))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn an_ambiguous_column_is_news_once_and_not_after_an_upgrade() {
        let reading = |numbers: Value| serde_json::from_value::<ListReading>(json!({"numbers": numbers})).unwrap();
        let ambiguous = reading(json!({"weight": {"problem": "set `decimal`"}}));
        let clear = reading(json!({"weight": {"decimal": "."}}));
        let of_earlier_release = reading(Value::Null);

        let is_news =
            [None, Some(&clear), Some(&ambiguous), Some(&of_earlier_release)].map(|last| ambiguous.has_new_doubt(last));
        assert_eq!(is_news, [true, true, false, false]);
    }
}
