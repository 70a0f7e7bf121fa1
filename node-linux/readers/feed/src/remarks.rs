//! Collects the warnings and notes for the report on a list.

use std::collections::BTreeMap;

use symphony_model::lists::ListReport;
use symphony_model::{feed::ColumnRole, text::with_separators};

/// What is doubtful about a row. An application defines further doubts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Doubt {
    /// Its place in a report. The lowest comes first.
    pub rank: u8,
    /// How a user is told.
    pub weight: Weight,
    /// The doubt and its remedy.
    pub sentence: &'static str,
}

/// How much a [`Doubt`] matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// The report has a note.
    Note,
    /// The report has a warning.
    Warning,
    /// Values may be wrong or lost, so the warning also deserves a mail.
    Serious,
}

/// The warnings and notes about a list.
#[derive(Default)]
pub struct Remarks {
    warnings: Vec<String>,
    notes: Vec<String>,
    rows: BTreeMap<Doubt, AffectedRows>,
}

/// The rows that have one doubt.
struct AffectedRows {
    count: u64,
    first: u32,
}

impl Doubt {
    pub(crate) const INHERITED_KEY: Self = Self {
        rank: 50,
        weight: Weight::Warning,
        sentence: "an empty cell of the `key` takes the value above it: fill it in if that is wrong",
    };

    /// The EAN is left out, so its item keeps the stored one.
    pub const DAMAGED_GTIN: Self = Self {
        rank: 70,
        weight: Weight::Serious,
        sentence: "a spreadsheet has damaged the EAN, so the row is read without it: export the column as text",
    };

    /// The article number is left out, so its item keeps the stored one.
    pub const DAMAGED_SKU: Self = Self {
        rank: 80,
        weight: Weight::Serious,
        sentence: "a spreadsheet has damaged the article number, so the row is read without it: export the column as text",
    };

    pub(crate) const CHARACTERS: Self = Self {
        rank: 100,
        weight: Weight::Warning,
        sentence: "some characters cannot be read: set `encoding`, such as \"windows-1252\"",
    };

    pub(crate) const LONG_TEXT: Self = Self {
        rank: 110,
        weight: Weight::Warning,
        sentence: "the row is larger than 64 KiB, so its longest texts are left out: `ignore` can name their column",
    };

    pub(crate) const HIDDEN: Self =
        Self { rank: 170, weight: Weight::Serious, sentence: "hidden rows are read like the others" };

    pub(crate) const ABOVE_HEADINGS: Self = Self {
        rank: 200,
        weight: Weight::Serious,
        sentence: "prices above the headings are left out: set `heading_rows` if the table starts earlier",
    };
}

impl Remarks {
    /// Adds a choice that may be wrong, with its remedy. The text must not change with the rows of the list.
    pub fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    /// Adds a choice that leaves little doubt.
    pub fn note(&mut self, text: String) {
        self.notes.push(text);
    }

    /// Counts a row with a doubt.
    pub fn count(&mut self, row: u32, doubt: Doubt) {
        self.rows.entry(doubt).or_insert(AffectedRows { count: 0, first: row }).count += 1;
    }

    /// Adds the warnings and notes to a report. They name their `sheet` if one is given.
    pub(crate) fn report(self, sheet: Option<&str>, report: &mut ListReport) {
        if let Some(reading) = &mut report.reading {
            let serious =
                self.rows.keys().filter(|doubt| doubt.weight == Weight::Serious).map(|doubt| doubt.sentence.to_owned());
            add_new(&mut reading.doubts, self.warnings.iter().cloned().chain(serious));

            let damaged = [(Doubt::DAMAGED_GTIN, ColumnRole::Gtin), (Doubt::DAMAGED_SKU, ColumnRole::Sku)];
            let damaged = damaged.into_iter().filter(|(doubt, _)| self.rows.contains_key(doubt));
            add_new(&mut reading.damaged_fields, damaged.map(|(_, role)| role.name().to_owned()));
        }

        report.warnings.extend(self.warnings.iter().map(|text| on_sheet(sheet, text)));
        report.notes.extend(self.notes.iter().map(|text| on_sheet(sheet, text)));
        for (doubt, AffectedRows { count, first }) in self.rows {
            let texts = if doubt.weight == Weight::Note { &mut report.notes } else { &mut report.warnings };
            let sentence = on_sheet(sheet, doubt.sentence);
            texts.push(match count {
                1 => format!("{sentence} (row {first})"),
                _ => format!("{sentence} ({} rows, first row {first})", with_separators(&count.to_string())),
            });
        }
    }
}

/// Returns a message that names its sheet, if one is given.
pub(crate) fn on_sheet(sheet: Option<&str>, text: &str) -> String {
    sheet.map_or_else(|| text.to_owned(), |name| format!("on the sheet {name:?}, {text}"))
}

/// Appends those texts that a list lacks.
pub(crate) fn add_new(list: &mut Vec<String>, texts: impl Iterator<Item = String>) {
    for text in texts {
        if !list.contains(&text) {
            list.push(text);
        }
    }
}
