//! Compares a price list with the last stored one, to find changed columns and suspicious jumps of prices.

use serde::{Deserialize, Serialize};

use super::{ColumnRole, EmptyKeyCells, KeyColumn, ListColumn, ListKey, ListReading, ListReport, PriceList};
use crate::{item::Money, text::fold};

/// A price that is multiplied or divided by this much has jumped. A clearance sale stays below it.
const JUMP_FACTOR: i64 = 4;

/// Fewest prices that can speak for a list. A single one that jumps is a real change, and no fault of a column.
const PRICES_MIN: u64 = 2;

/// Most problems of rows that a feed remembers.
const PROBLEMS_MAX: usize = 20;

/// The last stored list of a feed. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastList {
    /// How it was read, with what only earlier lists have told.
    pub reading: ListReading,
    /// Its rows that could not be read.
    pub bad_rows: u64,
    /// The first of their problems, without the numbers of the rows.
    pub problems: Vec<String>,
    /// SHA-256 of its file.
    pub sha256: Option<String>,
    /// The [version](crate::change::reading) that has read it; none up to release 0.2.1.
    pub reader: Option<u32>,
    /// In a feed of changes: another version has read the items from before this time.
    pub reader_since_ms: Option<i64>,
}

impl LastList {
    /// Returns what a feed remembers when it has stored a list after the `last` one.
    pub fn new(list: &PriceList, last: Option<&Self>) -> Self {
        let mut reading = list.report.reading.clone().unwrap_or_else(|| reading_of_columns(list));
        if let Some(Self { reading: before, .. }) = last {
            reading.decimal = reading.decimal.or_else(|| before.decimal.clone());
            // A list of changes may have only some of the columns.
            if list.settings.changes_only {
                reading.divisor = if price_heading(&reading).is_some() { reading.divisor } else { before.divisor };
                reading.headings = before.headings.clone().into_iter().chain(reading.headings).collect();
                reading.inferred = before.inferred.clone().into_iter().chain(reading.inferred).collect();
            }
        }
        Self {
            reading,
            bad_rows: list.report.bad_rows,
            problems: first_problems(&list.report).cloned().collect(),
            sha256: Some(list.sha256.clone()),
            reader: None,
            reader_since_ms: None,
        }
    }

    /// Returns whether the next list has no bad rows but those that this one had.
    pub fn had_bad_rows_of(&self, report: &ListReport) -> bool {
        report.bad_rows <= self.bad_rows && first_problems(report).all(|text| self.problems.contains(text))
    }

    /// Returns a sentence for each way in which the next list means something else. A setting settles what it names by
    /// its heading. Behind a letter, there may be another column now.
    pub fn doubts(&self, PriceList { settings, report, .. }: &PriceList, moves: &PriceMoves) -> Vec<String> {
        let before = &self.reading;
        let Some(now) = &report.reading else { return Vec::new() };
        let mut doubts = Vec::new();
        for (role, heading) in &now.headings {
            let is_set = settings.columns.iter().any(|(set, named)| set.name() == role && is_same(named, heading));
            let Some(former) = before.headings.get(role).filter(|former| !is_set && !is_same(former, heading)) else {
                continue;
            };
            let is_displaced = report.columns.iter().any(|column| is_same(&column.heading, former));
            // "Price 2026" follows "Price 2025". Any other heading is the same column if its prices have stayed.
            let is_other_price =
                role == ColumnRole::Price.name() && letters(former) != letters(heading) && !moves.are_mostly_same();
            if is_displaced || is_other_price {
                doubts.push(format!("`{role}` comes from the column {heading:?}, and no longer from {former:?}"));
            }
        }
        let is_named = |column: &KeyColumn| settings.key.iter().any(|named| is_same(named, &column.heading));
        if !now.key.columns.iter().all(is_named) && !is_same_key(&before.key, &now.key) {
            doubts.push(format!("items are known by {}, and no longer by {}", names(&now.key), names(&before.key)));
        }
        if let (None, Some(former), Some(decimal)) = (&settings.decimal, &before.decimal, &now.decimal)
            && former != decimal
        {
            doubts.push(format!("the decimal separator is {decimal:?}, and no longer {former:?}"));
        }
        let [former, divisor] = [before, now].map(|reading| reading.divisor.unwrap_or(1));
        if former != divisor && price_heading(now).is_some() && !moves.are_mostly_same() {
            doubts.push(format!("the prices are divided by {divisor}, and no longer by {former}"));
        }
        // Often only some prices are for 100 pieces, so most would stay.
        if price_heading(now).is_some() && moves.jumped > 0 {
            doubts.extend(match [before, now].map(|reading| reading.headings.get(ColumnRole::PriceUnit.name())) {
                [Some(former), None] => Some(format!("the prices are no longer divided by the column {former:?}")),
                [None, Some(unit)] => Some(format!("the prices are now divided by the column {unit:?}")),
                [Some(_), Some(_)] | [None, None] => None,
            });
        }
        doubts
    }
}

/// How the prices of a list compare with those of its stored items.
#[derive(Debug, Default)]
pub struct PriceMoves {
    compared: u64,
    same: u64,
    jumped: u64,
    /// The first jump, in words.
    example: Option<String>,
}

impl PriceMoves {
    /// Counts an item that has a stored price. It also jumps if it loses its price or its currency.
    pub fn add(&mut self, title: &str, stored: &Money, listed: Option<&Money>) {
        let stays_near = |listed: &Money| {
            let old = stored.micros().unwrap_or_default();
            let new = listed.micros().unwrap_or_default();
            (listed.currency == stored.currency || stored.currency == "XXX")
                && old.min(new).saturating_mul(JUMP_FACTOR) > old.max(new)
        };
        self.compared += 1;
        if listed.is_some_and(|listed| listed.is_same(stored)) {
            self.same += 1;
        } else if !listed.is_some_and(stays_near) {
            self.jumped += 1;
            self.example.get_or_insert_with(|| {
                let listed = listed.map_or_else(|| "no price".to_owned(), Money::to_string);
                format!("{title:.60} from {stored} to {listed}")
            });
        }
    }

    /// Returns a sentence if most prices jump.
    pub fn doubt(&self) -> Option<String> {
        let example = self.example.as_ref().filter(|_| self.jumped >= PRICES_MIN && self.jumped > self.compared / 2)?;
        Some(format!("most prices jump, such as that of {example}"))
    }

    fn are_mostly_same(&self) -> bool {
        self.same > self.compared / 2
    }
}

/// Returns the key and the column of prices of a list that a release has stored without its reading.
fn reading_of_columns(PriceList { settings, report, .. }: &PriceList) -> ListReading {
    const KEYS: [ColumnRole; 3] = [ColumnRole::Sku, ColumnRole::Gtin, ColumnRole::Name];
    let with_role = |role: ColumnRole| report.columns.iter().find(|column| column.field == role.name());
    let role_of = |column: &ListColumn| KEYS.into_iter().find(|role| role.name() == column.field);
    let named = |heading: &String| {
        let column = report.columns.iter().find(|column| is_same(&column.heading, heading));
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

fn first_problems(report: &ListReport) -> impl Iterator<Item = &String> {
    report.problems.iter().take(PROBLEMS_MAX).map(|problem| &problem.text)
}

fn price_heading(reading: &ListReading) -> Option<&String> {
    reading.headings.get(ColumnRole::Price.name())
}

fn is_same_key(one: &ListKey, other: &ListKey) -> bool {
    let is_same_column = |(one, other): (&KeyColumn, &KeyColumn)| {
        (one.role.is_some() && one.role == other.role) || is_same(&one.heading, &other.heading)
    };
    one.columns.len() == other.columns.len() && one.columns.iter().zip(&other.columns).all(is_same_column)
}

fn names(key: &ListKey) -> String {
    key.columns.iter().map(|column| format!("{:?}", column.heading)).collect::<Vec<_>>().join(" and ")
}

/// Compares two headings without their case, accents, spaces and punctuation.
fn is_same(one: &str, other: &str) -> bool {
    let plain = |heading| fold(heading).replace(|char: char| char.is_whitespace() || "_-.,:;/()[]*".contains(char), "");
    plain(one) == plain(other)
}

fn letters(heading: &str) -> String {
    fold(heading).replace(|char: char| !char.is_alphabetic(), "")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a list with these headings, of which the first is the key and the second the price.
    fn list(headings: &[&str], settings: &Value) -> PriceList {
        let fields = ["sku", "price"].into_iter().chain(std::iter::repeat("other"));
        let columns =
            headings.iter().zip(fields).map(|(it, field)| json!({"letter": "", "heading": it, "field": field}));
        let key = json!({"columns": [{"heading": headings[0], "role": "sku"}]});
        let reading = json!({"headings": {"sku": headings[0], "price": headings[1]}, "key": key, "decimal": ","});
        let mut settings = settings.clone();
        settings["name"] = json!("a");
        let list = json!({
            "id": 1, "settings": settings, "path": "", "sha256": "", "modified_at_ms": 0, "state": "waiting",
            "attempts": 0, "started_at_ms": 0, "stored_row": 0, "effect": {}, "doubts": [],
            "report": {"columns": columns.collect::<Vec<_>>(), "reading": reading},
        });
        serde_json::from_value(list).unwrap()
    }

    /// Compares prices with 10 EUR.
    fn moves(prices: &[&str]) -> PriceMoves {
        let mut moves = PriceMoves::default();
        for price in prices {
            moves.add("Lamp", &"10 EUR".parse().unwrap(), price.parse().ok().as_ref());
        }
        moves
    }

    #[test]
    fn another_column_of_prices_is_a_doubt_unless_a_setting_or_the_prices_settle_it() {
        let last = LastList::new(&list(&["SKU", "Net 2025"], &json!({})), None);
        for (headings, settings, price, expected) in [
            (&["Item no.", "NET-2025", "Weight"][..], json!({}), "11 EUR", 0),
            (&["SKU", "Net 2026"], json!({}), "11 EUR", 0),
            (&["SKU", "Net 2026", "Net 2025"], json!({}), "10 EUR", 1),
            (&["SKU", "Gross"], json!({}), "12 EUR", 1),
            (&["SKU", "Cost"], json!({}), "10 EUR", 0),
            (&["SKU", "Gross"], json!({"columns": {"price": "Gross"}}), "12 EUR", 0),
            (&["SKU", "Gross"], json!({"columns": {"price": "B"}}), "12 EUR", 1),
        ] {
            assert_eq!(last.doubts(&list(headings, &settings), &moves(&[price])).len(), expected, "{headings:?}");
        }
    }

    #[test]
    fn another_separator_divisor_or_key_is_a_doubt() {
        let first = list(&["SKU", "Price"], &json!({}));
        let doubts = |edit: fn(&mut ListReading)| {
            let mut next = first.clone();
            edit(next.report.reading.as_mut().unwrap());
            LastList::new(&first, None).doubts(&next, &moves(&["11 EUR"])).len()
        };
        assert_eq!(doubts(|reading| reading.decimal = None), 0);
        assert_eq!(doubts(|reading| reading.decimal = Some(".".into())), 1);
        assert_eq!(doubts(|reading| reading.divisor = Some(100)), 1);
        assert_eq!(
            doubts(|it| it.key.columns[0] = KeyColumn { heading: "EAN".into(), role: Some(ColumnRole::Gtin) }),
            1
        );
    }

    #[test]
    fn a_column_of_units_that_comes_or_goes_is_a_doubt_if_a_price_jumps() {
        let plain = list(&["SKU", "Price"], &json!({}));
        let mut with_unit = plain.clone();
        with_unit.report.reading.as_mut().unwrap().headings.insert("price_unit".into(), "Per".into());
        for (first, next) in [(&plain, &with_unit), (&with_unit, &plain)] {
            let doubts = |price| LastList::new(first, None).doubts(next, &moves(&["10 EUR", "10 EUR", price])).len();
            assert_eq!((doubts("11 EUR"), doubts("1000 EUR")), (0, 1));
        }
    }

    #[test]
    fn most_prices_must_jump_for_a_doubt() {
        for (prices, expected) in [
            (&["1000 EUR", "0.10 EUR", "10 EUR"][..], true),
            (&["40 EUR", "2.50 EUR"], true),
            (&["", ""], true),
            (&["10 USD", "10 XXX"], true),
            (&["3 EUR", "3 EUR", "39 EUR"], false),
            (&["1000 EUR", "1000 EUR", "10 EUR", "11 EUR"], false),
            (&["1 EUR"], false),
        ] {
            assert_eq!(moves(prices).doubt().is_some(), expected, "{prices:?}");
        }
    }

    #[test]
    fn the_columns_of_a_release_tell_its_key_and_its_price() {
        let mut stored = list(&["Art.", "Net", "Size"], &json!({}));
        let expected = ListReading { decimal: None, ..stored.report.reading.take().unwrap() };
        let reading = LastList::new(&stored, None).reading;
        assert_eq!((&reading.key, price_heading(&reading)), (&expected.key, price_heading(&expected)));
        stored.settings.key = vec!["size".into(), "art".into()];
        let key = LastList::new(&stored, None).reading.key;
        assert_eq!(key.empty_cells, EmptyKeyCells::Empty);
        assert!(key.is_set && key.columns.iter().map(|column| column.role).eq([None, Some(ColumnRole::Sku)]));
    }
}
