//! What a feed remembers of its last stored list.

use crate::feed::ColumnRole;
use serde::{Deserialize, Serialize};

use super::{
    EmptyKeyCells, KeyColumn, ListColumn, ListKey, ListReading, ReceivedList, news::row_fingerprints,
    outline::is_same_name,
};

/// The last stored list of a feed. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastList {
    /// How it was read, with what only earlier lists have told.
    pub reading: ListReading,
    /// Its rows that could not be read.
    pub bad_rows: u64,
    /// The texts of the first problems, which releases up to 0.2.4 have stored in place of `fingerprints`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<String>,
    /// A hash of each problem that its report names; none up to release 0.2.4.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fingerprints: Vec<u32>,
    /// SHA-256 of its file.
    pub sha256: Option<String>,
    /// The [version](crate::change::reading) that has read it; none up to release 0.2.1.
    pub reader: Option<u32>,
    /// In a feed of changes: another version has read the items from before this time.
    pub reader_since_ms: Option<i64>,
}

impl LastList {
    /// Removes the id of an erased item, and all that is quoted of any row.
    pub fn forget(&mut self, item_id: &str) {
        self.problems.clear();
        self.reading.forget(item_id);
    }

    /// Returns what a feed remembers when it has stored a list after the `last` one.
    pub fn new(list: &ReceivedList, last: Option<&Self>) -> Self {
        let mut reading = list.report.reading.clone().unwrap_or_else(|| reading_of_columns(list));
        reading.kept_encoding = super::KeptEncoding::from_list(list);
        if let Some(Self { reading: before, .. }) = last {
            reading.decimal = reading.decimal.or_else(|| before.decimal.clone());
            reading.add_earlier_fields(before);
            // A list of changes may have only some of the columns.
            if list.settings.changes_only {
                if reading.heading(ColumnRole::Price).is_none() {
                    reading.divisor = before.divisor;
                    reading.outline.clone_from(&before.outline);
                }
                if let Some((numbers, earlier)) = reading.numbers.as_mut().zip(before.numbers.as_ref()) {
                    numbers.add_earlier(earlier);
                }
                reading.headings = before.headings.clone().into_iter().chain(reading.headings).collect();
                reading.inferred = before.inferred.clone().into_iter().chain(reading.inferred).collect();
            }
        }
        Self {
            reading,
            bad_rows: list.report.bad_rows,
            problems: Vec::new(),
            fingerprints: row_fingerprints(&list.report),
            sha256: Some(list.sha256.clone()),
            reader: None,
            reader_since_ms: None,
        }
    }

    /// Returns whether the feed may have items that left the supplier's lists long ago.
    ///
    /// The versions that store no outline mark no item as gone while a row lacks its key.
    pub fn may_have_leftovers(&self) -> bool {
        self.reading.outline.is_none() && self.bad_rows > 0
    }

    /// Takes what an earlier version has not stored from a new reading of the same file.
    pub fn complete(&mut self, again: ListReading) {
        if self.reading.fields.is_none() {
            self.reading.fields = again.fields;
            for (sheet, again) in self.reading.further_sheets.iter_mut().zip(again.further_sheets) {
                sheet.fields = again.fields;
            }
        }
        if self.reading.numbers.is_none() {
            self.reading.export_cells = Some(self.reading.export_cells());
            self.reading.numbers = again.numbers;
        }
        if self.reading.outline.is_none() {
            self.reading.outline = again.outline;
            self.reading.sheet = again.sheet;
            self.reading.confirmed_currency = again.confirmed_currency;
        }
    }
}

/// Returns the key and the column of prices of a list that a release has stored without its reading.
fn reading_of_columns(ReceivedList { settings, report, .. }: &ReceivedList) -> ListReading {
    const KEYS: [ColumnRole; 3] = [ColumnRole::Sku, ColumnRole::Gtin, ColumnRole::Name];
    let with_role = |role: ColumnRole| report.columns.iter().find(|column| column.field == role.name());
    let role_of = |column: &ListColumn| KEYS.into_iter().find(|role| role.name() == column.field);
    let named = |heading: &String| {
        let column = report.columns.iter().find(|column| is_same_name(&column.heading, heading));
        KeyColumn { heading: heading.clone(), role: column.and_then(role_of) }
    };
    let mut columns: Vec<_> = settings.key.iter().map(named).collect();
    let usual = KEYS.into_iter().find_map(with_role).filter(|_| columns.is_empty());
    columns.extend(usual.map(|column| KeyColumn { heading: column.heading.clone(), role: role_of(column) }));
    let price = with_role(ColumnRole::Price).map(|column| (column.field.clone(), column.heading.clone()));
    let empty_cells = if columns.len() > 1 { EmptyKeyCells::Empty } else { EmptyKeyCells::default() };
    let key = ListKey { columns, spare: None, is_set: !settings.key.is_empty(), empty_cells };
    ListReading { headings: price.into_iter().collect(), key, ..ListReading::default() }
}
