//! Writes tables without prices as CSV and XLSX, with any keys, units, dates and headings, and expects every cell back.
//!
//! `TABLES=5000` tries more seeds. A failure names its seed and shows the table.

use std::collections::BTreeMap;

use rand::{
    RngExt as _, SeedableRng as _,
    rngs::SmallRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};
use serde_json::{Value, json};
use symphony_feed::{Scope, check_next};
use symphony_model::item::Item;
use symphony_model::lists::{FeedMemory, ListReport};

use crate::reading::all_items;

const TABLES: u64 = 60;

const KEY_HEADINGS: &str = "Sensor|SKU|Name|ID|Volume|Raum|地点";
const HEADINGS: &str = "Fill|Fill %|Fill*|Stock|Available|In stock?|Quantity|EAN|Description|Price|Currency|Total|Note:|2026|\
                        Last inspection|Exported at|Größe|Colour|Link|Temperature (°C)|%|Weight, net|温度";
const KEYS: &str = "T1|T2|T3|T4|0815|17|C:|D:|Main cold store|Total|Sum of all rooms|Summe|* spare|Date:|Note|Küche; oben|\
                    Hall \"B\", east|2026-05-04|Prices in EUR|冷库";
const WORDS: &str =
    "yes|no|sold out|Only 2 left|n/a|-|Total|on request|EUR|a, b; c|#N/A|<0,010|AB-12.5|4,00638E+12|0042x";
const UNITS: [&str; 7] = ["kg", "g", "t", "°C", "m³", "box", "km/h"];

#[derive(Clone, Debug)]
struct Cell {
    /// What the file shows.
    text: String,
    /// What a workbook holds, unless that is the text.
    typed: Option<Typed>,
}

#[derive(Clone, Debug)]
enum Typed {
    Number { value: f64, format: String },
    Day(u8),
}

#[derive(Clone, Debug)]
struct Column {
    heading: &'static str,
    cells: Vec<Cell>,
}

/// A table as it was read.
struct Stored {
    report: ListReport,
    items: Vec<Item>,
}

impl Cell {
    fn from_text(text: &str) -> Self {
        Self { text: text.to_owned(), typed: None }
    }

    fn from_number(text: String, value: f64, format: &str) -> Self {
        Self { text, typed: Some(Typed::Number { value, format: format.to_owned() }) }
    }

    fn new(random: &mut SmallRng, kind: u32) -> Self {
        let whole = random.random_range(2..50_000_u32);
        let number = f64::from(whole);
        let day = |day: u8| Self { text: format!("2026-05-{day:02}"), typed: Some(Typed::Day(day)) };
        match kind {
            0 => Self::from_number(whole.to_string(), number, "0"),
            1 => Self::from_number(format!("-{whole}.25"), -number - 0.25, "0.00"),
            2 => Self::from_number(format!("{}.{}%", whole / 10, whole % 10), number / 1000.0, "0.0%"),
            3 => {
                let unit = UNITS.choose(random).unwrap();
                Self::from_number(format!("{whole} {unit}"), number, &format!("0\" {unit}\""))
            }
            4 => Self::from_text(&format!("{whole},5 {}", UNITS.choose(random).unwrap())),
            5 => Self::from_number(format!("1{whole:05}0000000010"), (100_000.0 + number) * 1e10 + 10.0, "0"),
            6 => day(4),
            7 => day(random.random_range(1..29)),
            8 => Self::from_text(pick(random, WORDS, 1)[0]),
            _ => Self::from_text(""),
        }
    }
}

impl Stored {
    fn read(file: Vec<u8>, key: &str, memory: &FeedMemory) -> Self {
        let settings =
            serde_json::from_value(json!({"name": "plant", "columns": {"price": ""}, "key": [key]})).unwrap();
        let (report, list) = check_next(crate::APPLICATION, file.into(), &settings, Scope::Whole, memory);
        let items = list.map(|list| all_items(list, &report)).unwrap_or_default();
        Self { report, items }
    }

    /// Returns the field of each heading without a role.
    fn fields(&self) -> BTreeMap<&str, &str> {
        let fields = self.report.reading.iter().flat_map(|reading| reading.fields.iter().flatten());
        fields.map(|named| (named.heading.as_str(), named.field.as_str())).collect()
    }

    /// Returns what the items have of a column.
    fn cells(&self, heading: &str) -> Vec<String> {
        let with_role =
            || self.report.columns.iter().find(|column| column.heading == heading).map(|it| it.field.as_str());
        let field = self.fields().get(heading).copied().or_else(with_role).unwrap_or_default();
        let cell = |item: &Item| match (field, item.fields.get(if field == "availability" { "stock" } else { field })) {
            ("url", None) => item.url.clone(),
            (_, Some(Value::String(text))) => text.clone(),
            (_, other) => other.map(Value::to_string).unwrap_or_default(),
        };
        self.items.iter().map(cell).collect()
    }
}

fn pick(random: &mut SmallRng, list: &'static str, count: usize) -> Vec<&'static str> {
    let mut all: Vec<_> = list.split('|').collect();
    all.shuffle(random);
    all.truncate(count);
    all
}

/// Returns a table whose first column is its key.
fn table(random: &mut SmallRng) -> Vec<Column> {
    let rows = random.random_range(1..9);
    let keys = pick(random, KEYS, rows).into_iter().map(Cell::from_text).collect();
    let mut columns = vec![Column { heading: pick(random, KEY_HEADINGS, 1)[0], cells: keys }];

    let count = random.random_range(1..7);
    for heading in pick(random, HEADINGS, count) {
        let usual = random.random_range(0..9);
        let cell = |_| {
            let kind = if random.random_bool(0.85) { usual } else { random.random_range(0..10) };
            Cell::new(random, kind)
        };
        columns.push(Column { heading, cells: (0..rows).map(cell).collect() });
    }
    columns
}

fn as_csv(columns: &[Column], separator: u8) -> Vec<u8> {
    let mut writer = csv::WriterBuilder::new().delimiter(separator).from_writer(Vec::new());
    writer.write_record(columns.iter().map(|column| column.heading)).unwrap();
    for row in 0..columns[0].cells.len() {
        writer.write_record(columns.iter().map(|column| &column.cells[row].text)).unwrap();
    }
    writer.into_inner().unwrap()
}

fn as_xlsx(columns: &[Column]) -> Vec<u8> {
    let mut workbook = Workbook::new();
    let sheet = workbook.add_worksheet();
    let styled = |code: &str| Format::new().set_num_format(code);
    for (place, column) in (0..).zip(columns) {
        sheet.write_string(0, place, column.heading).unwrap();
        for (row, cell) in (1..).zip(&column.cells) {
            match &cell.typed {
                None => sheet.write_string(row, place, &cell.text),
                Some(Typed::Number { value, format }) => {
                    sheet.write_number_with_format(row, place, *value, &styled(format))
                }
                Some(Typed::Day(day)) => {
                    let day = ExcelDateTime::from_ymd(2026, 5, *day).unwrap();
                    sheet.write_datetime_with_format(row, place, day, &styled("yyyy-mm-dd"))
                }
            }
            .unwrap();
        }
    }
    workbook.save_to_buffer().unwrap()
}

#[test]
fn every_cell_comes_back_and_keeps_its_field_in_any_order_of_the_columns() {
    let tables = std::env::var("TABLES").map_or(TABLES, |count| count.parse().unwrap());
    for seed in 0..tables {
        let random = &mut SmallRng::seed_from_u64(seed);
        let mut columns = table(random);
        let key = columns[0].heading;
        let separator = *b";,\t|".choose(random).unwrap();

        let mut last: Option<Stored> = None;
        for is_workbook in [seed % 2 == 0, seed % 2 == 1] {
            columns.shuffle(random);
            let text = as_csv(&columns, separator);
            let story = format!("seed {seed}, workbook {is_workbook}, key {key}\n{}", String::from_utf8_lossy(&text));
            let memory =
                last.as_ref().and_then(|last| last.report.reading.clone()).map_or(FeedMemory::New, FeedMemory::Reading);
            let stored = Stored::read(if is_workbook { as_xlsx(&columns) } else { text }, key, &memory);

            for Column { heading, cells } in &columns {
                let texts: Vec<_> = cells.iter().map(|cell| cell.text.as_str()).collect();
                let ListReport { refusal, problems, .. } = &stored.report;
                assert_eq!(stored.cells(heading), texts, "{heading}: {refusal:?} {problems:?}, {story}");
            }
            for (heading, field) in last.iter().flat_map(Stored::fields) {
                assert_eq!(stored.fields().get(heading).unwrap_or(&field), &field, "{story}");
            }
            last = Some(stored);
        }
    }
}
