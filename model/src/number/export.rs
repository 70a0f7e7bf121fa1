//! Decides which cells of a feed an export writes as numbers.
//!
//! Markers such as `<0,010` and codes such as `0815` are always texts. All other numbers are *plain*. The plain numbers of
//! a column of [quantities](ColumnContent) are numbers: `1.250,5` becomes 1250.5. Those of a column of codes are texts.
//!
//! In a workbook, the plain numbers of a column have one type, because a spreadsheet's sum skips texts. So the export first
//! [notes](FeedExport::note) its items. One `1.250` without a known separator keeps its whole column texts.

use std::collections::BTreeMap;

use serde_json::{Number, Value};

use super::{ColumnContent, NumberColumn, NumberColumns, NumberText, Separator, survives_spreadsheet};
use crate::{
    feed::ExportCells,
    item::Item,
    table::{Cell, fits_spreadsheet},
};

/// The columns of a feed in one export.
#[derive(Debug, Default)]
pub struct FeedExport {
    columns: NumberColumns,
    tallies: BTreeMap<String, Tally>,
}

/// What the noted cells of a column are.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    plain_numbers: u64,
    /// Whether one of them must stay a text.
    has_text: bool,
    /// Cells such as `1.095.120.074`, which may be an IP address or a billion. They are not among the plain numbers yet.
    addresses: u64,
}

impl FeedExport {
    /// Takes the columns of a feed's last list, and its setting `export_cells`.
    pub fn new(mut columns: NumberColumns, cells: ExportCells) -> Self {
        for column in columns.0.values_mut() {
            if column.is_set_to_numbers {
                column.content = ColumnContent::Quantities;
            } else if cells == ExportCells::Texts {
                column.content = ColumnContent::Codes;
            }
        }
        Self { columns, tallies: BTreeMap::new() }
    }

    /// Returns whether [`FeedExport::note`] reads a field.
    pub fn has_column(&self, field: &str) -> bool {
        self.columns.0.contains_key(field)
    }

    /// Notes an item of the export. Call this for the items before the first cell is written.
    pub fn note(&mut self, item: &Item) {
        for (field, column) in &self.columns.0 {
            if let Some(value) = item.fields.get(field) {
                self.tallies.entry(field.clone()).or_default().add(column, value);
            }
        }
    }

    /// Takes over what was noted with the `earlier` columns of the same feed.
    pub fn keep_notes_of(&mut self, earlier: Self) {
        self.tallies = earlier.tallies;
    }

    /// Returns the cell of a value in CSV. Returns none if the value is written as it is stored.
    pub fn csv_cell(&self, field: &str, value: &Value) -> Option<Cell> {
        let column = self.columns.0.get(field).filter(|column| column.content == ColumnContent::Quantities)?;
        self.tally(field).plain_number(column, value.as_str()?)?.to_json(column.decimal).map(Cell::Number)
    }

    /// Returns the cell of a value in a workbook. Returns none if the value is written as it is stored.
    pub fn workbook_cell(&self, field: &str, value: &Value) -> Option<Cell> {
        let column = self.columns.0.get(field)?;
        let tally = self.tally(field);
        if !tally.has_numbers(column) {
            // A whole stock is stored as a number.
            return value.as_number().map(|stock| Cell::Text(stock.to_string()));
        }

        if let Value::Number(number) = value {
            return plain_json_number(number).map(Cell::Measurement);
        }
        let number = tally.plain_number(column, value.as_str()?)?;
        number.to_json(column.decimal).map(Cell::Measurement)
    }

    fn tally(&self, field: &str) -> Tally {
        self.tallies.get(field).copied().unwrap_or_default()
    }
}

impl Tally {
    fn add(&mut self, column: &NumberColumn, value: &Value) {
        if let Value::Number(number) = value {
            self.plain_numbers += u64::from(plain_json_number(number).is_some());
            return;
        }

        let Some(text) = value.as_str() else { return };
        let Some(number) = NumberText::parse(text) else { return };
        if number.may_be_address() {
            self.addresses += 1;
        } else if is_plain(column, text, number) {
            self.plain_numbers += 1;
            self.has_text |= column.content == ColumnContent::Codes || number.to_json(column.decimal).is_none();
        }
    }

    /// Returns whether the plain numbers of the column are numbers in a workbook.
    fn has_numbers(&self, column: &NumberColumn) -> bool {
        // Even among codes, what is stored as a number can stay one, such as a whole stock.
        let has_stored_numbers = self.plain_numbers > 0 && self.addresses == 0;
        !self.has_text && (column.content == ColumnContent::Quantities || has_stored_numbers)
    }

    /// Returns whether a cell such as `1.095.120.074` is a number in this column, and no IP address.
    ///
    /// The content alone cannot tell, because release 0.2.5 has stored columns of addresses as quantities.
    fn has_billions(&self, column: &NumberColumn) -> bool {
        let has_other_numbers = column.has_fractions || self.plain_numbers >= self.addresses.max(1);
        column.decimal != Some(Separator::Point) && (column.is_set_to_numbers || has_other_numbers)
    }

    /// Reads a cell of the column. Returns none for a marker or a code.
    fn plain_number<'a>(&self, column: &NumberColumn, text: &'a str) -> Option<NumberText<'a>> {
        let number = NumberText::parse(text)?;
        let is_plain = if number.may_be_address() { self.has_billions(column) } else { is_plain(column, text, number) };
        is_plain.then_some(number)
    }
}

/// Returns whether a number is no code. `1095120074123` is as long as an EAN, but loses nothing as a number.
fn is_plain(column: &NumberColumn, text: &str, number: NumberText<'_>) -> bool {
    !number.is_code_in(column) || survives_spreadsheet(text)
}

/// Returns a number of a JSON list, unless it is a code: a whole number of which a spreadsheet would lose digits.
fn plain_json_number(number: &Number) -> Option<String> {
    Some(number.to_string()).filter(|json| number.is_f64() || fits_spreadsheet(json))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns a column in CSV, and in a workbook. There, a text is in quotes.
    fn export(column: &Value, setting: ExportCells, values: &Value) -> [String; 2] {
        let values = values.as_array().unwrap();
        let mut export = FeedExport::new(serde_json::from_value(json!({"level": column})).unwrap(), setting);
        for value in values {
            let item =
                json!({"id": "a", "site": "a", "url": "", "title": "", "fields": {"level": value}, "scraped_at_ms": 0});
            export.note(&serde_json::from_value(item).unwrap());
        }

        let in_csv = |value| export.csv_cell("level", value).unwrap_or_else(|| Cell::from_value(value)).into_csv();
        let in_workbook = |value| match export.workbook_cell("level", value).unwrap_or_else(|| Cell::from_value(value))
        {
            Cell::Text(text) => format!("{text:?}"),
            Cell::Number(number) if !fits_spreadsheet(&number) => format!("{number:?}"),
            number => number.into_csv(),
        };
        let csv: Vec<_> = values.iter().map(in_csv).collect();
        let workbook: Vec<_> = values.iter().map(in_workbook).collect();
        [csv.join(" "), workbook.join(" ")]
    }

    #[track_caller]
    fn assert_exports(column: &Value, cases: &[(Value, &str, &str)]) {
        for (values, csv, workbook) in cases {
            assert_eq!(export(column, ExportCells::Numbers, values), [*csv, *workbook], "{column} {values}");
        }
    }

    #[test]
    fn quantities_are_numbers_and_their_markers_and_codes_are_texts() {
        let values = json!(["-10,40", "1.250", "12,5 kg", "0815", "<0,010", "-1+2"]);
        let workbook = r#"-10.40 1250 "12,5 kg" "0815" "<0,010" "-1+2""#;
        assert_exports(&json!({"decimal": ","}), &[(values, "-10.40 1250 12,5 kg 0815 <0,010 '-1+2", workbook)]);
    }

    #[test]
    fn quantities_are_texts_while_one_lacks_its_separator() {
        assert_exports(&json!({}), &[(json!(["1.250", "4,5"]), "1.250 4.5", r#""1.250" "4,5""#)]);
    }

    #[test]
    fn a_long_number_is_a_number_unless_it_is_a_code_that_would_lose_digits() {
        let cases = [
            (json!(["7", "1095120074123"]), "7 1095120074123", "7 1095120074123"),
            (json!(["0.3", "0.30000000000000004"]), "0.3 0.30000000000000004", "0.3 0.30000000000000004"),
            (json!(["7", "1234567890123456"]), "7 1234567890123456", r#"7 "1234567890123456""#),
            (json!([0.3, 0.1 + 0.2]), "0.3 0.30000000000000004", "0.3 0.30000000000000004"),
            (json!([0.1 + 0.2]), "0.30000000000000004", "0.30000000000000004"),
            (json!([7, 1_234_567_890_123_456_u64]), "7 1234567890123456", r#"7 "1234567890123456""#),
            (json!(["4006381333931"]), "4006381333931", "4006381333931"),
        ];
        assert_exports(&json!({"decimal": "."}), &cases);
    }

    #[test]
    fn the_doubtful_columns_of_release_0_2_7_are_numbers_and_its_codes_are_texts() {
        let cells = || json!(["45.20", "840.0"]);
        for content in ["possible_codes", "unknown"] {
            assert_exports(&json!({"content": content}), &[(cells(), "45.20 840.0", "45.20 840.0")]);
        }
        assert_exports(&json!({"content": "codes"}), &[(cells(), "45.20 840.0", r#""45.20" "840.0""#)]);
    }

    #[test]
    fn a_billion_is_no_address_among_quantities() {
        let billion = (json!(["980", "1.095.120.074"]), "980 1095120074", "980 1095120074");
        let hosts = (json!(["10.100.100.101", "10.100.100.102", "0"]), "10.100.100.101 10.100.100.102 0");
        assert_exports(
            &json!({"decimal": ","}),
            &[billion, (hosts.0, hosts.1, r#""10.100.100.101" "10.100.100.102" 0"#)],
        );

        let alone = (json!(["1.095.120.074"]), "1095120074", "1095120074");
        assert_exports(&json!({"decimal": ",", "has_fractions": true}), &[alone]);

        let beside_points = (json!(["61.5", "10.100.100.101"]), "61.5 10.100.100.101", r#"61.5 "10.100.100.101""#);
        assert_exports(&json!({"decimal": ".", "has_fractions": true}), &[beside_points]);
    }

    #[test]
    fn a_feed_of_texts_has_numbers_only_in_named_columns_and_in_a_whole_stock() {
        let guessed = json!({"decimal": ","});
        let named = json!({"decimal": ",", "content": "codes", "is_set_to_numbers": true});
        for (column, values, expected) in [
            (&guessed, json!([4, "12,5 kg"]), ["4 12,5 kg", r#"4 "12,5 kg""#]),
            (&guessed, json!([4, "12,5"]), ["4 12,5", r#""4" "12,5""#]),
            (&named, json!(["1,10", "0815"]), ["1.10 0815", r#"1.10 "0815""#]),
        ] {
            assert_eq!(export(column, ExportCells::Texts, &values), expected);
        }
    }
}
