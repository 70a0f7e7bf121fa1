//! Collects the warnings and notes for the report on a list.

use std::collections::BTreeMap;

use symphony_model::lists::ListReport;
use symphony_model::{feed::ColumnRole, text::with_separators};

/// What is doubtful about a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Doubt {
    Currency,
    OtherCurrency,
    Separator,
    SaleDates,
    InheritedKey,
    CheckDigit,
    DamagedGtin,
    DamagedSku,
    DamagedStock,
    Characters,
    LongText,
    NoPrice,
    OtherPrice,
    Bulk,
    Label,
    Rounded,
    Hidden,
    Charge,
    Scale,
    AboveHeadings,
}

/// The warnings and notes about a list.
#[derive(Default)]
pub(crate) struct Remarks {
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
    fn sentence(self) -> &'static str {
        match self {
            Self::Currency => "the currency is not stated, or only by a sign that several use: set `currency`",
            Self::OtherCurrency => {
                "a cell names another currency than the price has: set `columns.currency` to its column, or to \"\""
            }
            Self::Separator => {
                "the prices have both decimal separators, and each is read by its own: `decimal` allows only one"
            }
            Self::SaleDates => {
                "the dates of a sale price are unclear, so it is left out: write them as 2027-03-31, or set `columns.sale_price = \"\"`"
            }
            Self::InheritedKey => "an empty cell of the `key` takes the value above it: fill it in if that is wrong",
            Self::CheckDigit => "the EAN has a wrong length or check digit, and is kept as it is",
            Self::DamagedGtin => {
                "a spreadsheet has damaged the EAN, so the row is read without it: export the column as text"
            }
            Self::DamagedSku => {
                "a spreadsheet has damaged the article number, so the row is read without it: export the column as text"
            }
            Self::DamagedStock => {
                "the stock is a formula without a result, so the row is read without it: open and save the file in a spreadsheet"
            }
            Self::Characters => "some characters cannot be read: set `encoding`, such as \"windows-1252\"",
            Self::LongText => {
                "the row is larger than 64 KiB, so its longest texts are left out: `ignore` can name their column"
            }
            Self::NoPrice => "the price is empty, 0 or on request, so the item has none",
            Self::OtherPrice => "the price is empty, so the next best column counts: set `columns.price` to avoid that",
            Self::Bulk => {
                "the unit may be 100 or 1,000 pieces: set `columns.price_unit` to divide by it, or `price_per = 1`"
            }
            Self::Label => "the price's number format may name a unit: set `price_per` to its pieces, or to 1",
            Self::Rounded => "the price is rounded to the places of its cell or currency",
            Self::Hidden => "hidden rows are read like the others",
            Self::Charge => "a note with an amount, such as a charge, is left out",
            Self::Scale => "a note says that prices are in cents or for several pieces: set `price_per` to divide them",
            Self::AboveHeadings => {
                "prices above the headings are left out: set `heading_rows` if the table starts earlier"
            }
        }
    }

    /// Returns whether prices may be wrong or lost, which deserves a mail.
    fn is_serious(self) -> bool {
        !matches!(
            self,
            Self::Currency
                | Self::CheckDigit
                | Self::Characters
                | Self::LongText
                | Self::NoPrice
                | Self::Rounded
                | Self::InheritedKey
        )
    }
}

impl Remarks {
    /// Adds a choice that may be wrong, with its remedy. The text must not change with the rows of the list.
    pub(crate) fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    /// Adds a choice that leaves little doubt.
    pub(crate) fn note(&mut self, text: String) {
        self.notes.push(text);
    }

    /// Counts a row with a doubt.
    pub(crate) fn count(&mut self, row: u32, doubt: Doubt) {
        self.rows.entry(doubt).or_insert(AffectedRows { count: 0, first: row }).count += 1;
    }

    /// Adds the warnings and notes to a report. They name their `sheet` if one is given.
    pub(crate) fn report(self, sheet: Option<&str>, report: &mut ListReport) {
        if let Some(reading) = &mut report.reading {
            let serious = self.rows.keys().filter(|doubt| doubt.is_serious()).map(|doubt| doubt.sentence().to_owned());
            add_new(&mut reading.doubts, self.warnings.iter().cloned().chain(serious));

            let damaged = [(Doubt::DamagedGtin, ColumnRole::Gtin), (Doubt::DamagedSku, ColumnRole::Sku)];
            let damaged = damaged.into_iter().filter(|(doubt, _)| self.rows.contains_key(doubt));
            add_new(&mut reading.damaged_fields, damaged.map(|(_, role)| role.name().to_owned()));
        }

        report.warnings.extend(self.warnings.iter().map(|text| on_sheet(sheet, text)));
        report.notes.extend(self.notes.iter().map(|text| on_sheet(sheet, text)));
        for (doubt, AffectedRows { count, first }) in self.rows {
            let texts = if doubt == Doubt::Rounded { &mut report.notes } else { &mut report.warnings };
            let sentence = on_sheet(sheet, doubt.sentence());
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
