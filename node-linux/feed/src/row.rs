//! From a row to an item.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use symphony_extract::{locale::Separator, product};
use symphony_model::{
    feed::{ColumnRole, RowProblem},
    item::Item,
    stock::Stock,
};

use crate::{
    amount::Amount,
    layout::Layout,
    price::sign_of,
    refusal::start_of,
    table::{Cell, Row},
};

/// Largest row that becomes an item, in bytes.
const ROW_SIZE_MAX: usize = 64 * 1024;

/// The id of an item.
pub(crate) type Id = [u8; 16];

/// What became of a row.
pub(crate) enum Outcome {
    Item(Item, Doubts),
    /// It is no item, but this.
    Skipped(&'static str),
    Bad(RowProblem),
}

/// What is doubtful about an item.
#[derive(Clone, Copy, Default)]
pub(crate) struct Doubts {
    pub(crate) currency: bool,
    pub(crate) check_digit: bool,
    pub(crate) characters: bool,
    pub(crate) no_price: bool,
}

/// A problem with the cell of a column.
type CellProblem = (usize, String);

impl Layout {
    /// Returns the id of the item that a row is about, even if the row is bad; none if its key is empty.
    ///
    /// # Errors
    /// The key is damaged, so the row may be about any item.
    pub(crate) fn id(&self, row: &Row) -> Result<Option<Id>, CellProblem> {
        let (mut hash, mut is_empty) = (Sha256::new().chain_update("feed\0").chain_update(&self.feed), true);
        for column in &self.headings.key {
            hash.update([0]);
            let Some(cell) = row.cell(*column) else { continue };
            let is_gtin = self.headings.roles.get(&ColumnRole::Gtin) == Some(column);
            let key = if is_gtin {
                gtin(cell).map(|it| it.map(|it| format!("{it:0>14}")))
            } else {
                intact(cell).map(|it| Some(it.to_owned()))
            };
            if let Some(key) = key.map_err(|text| (*column, text))? {
                hash.update(key);
                is_empty = false;
            }
        }
        Ok(hash.finalize().first_chunk().copied().filter(|_| !is_empty))
    }

    /// Reads a row below the headings.
    pub(crate) fn read(&self, row: &Row) -> Outcome {
        let bad = |column, text| Outcome::Bad(RowProblem { row: row.number, column, text });
        if let Some(what) = self.headings.why_no_item(row) {
            return Outcome::Skipped(what);
        }
        if row.width > self.width_max || (row.width > 0 && row.cells.len() > self.headings.row.width) {
            let counts = format!("it has {} cells, but there are {} headings", row.width, self.headings.row.width);
            return bad(None, format!("{counts}: put cells that hold the separator in quotes"));
        }
        if row.cells.iter().map(|cell| cell.text.len()).sum::<usize>() > ROW_SIZE_MAX {
            return bad(None, "it is larger than the limit of 64 KiB: shorten its texts".to_owned());
        }
        self.item(row).unwrap_or_else(|(column, text)| bad(Some(self.name_of(column)), text))
    }

    fn item(&self, row: &Row) -> Result<Outcome, CellProblem> {
        let no_key = "it is empty, so the item cannot be told from others: fill it in, or set `key` to other columns";
        let id =
            self.id(row)?.ok_or_else(|| (self.headings.key.first().copied().unwrap_or_default(), no_key.to_owned()))?;
        let cell = |role| self.headings.roles.get(&role).and_then(|column| Some((*column, row.cell(*column)?)));
        let (mut fields, mut doubts) = (BTreeMap::new(), Doubts::default());
        let mut add = |name: &str, value: Value| drop(fields.insert(name.to_owned(), value));
        if let Some((column, sku)) = cell(ColumnRole::Sku) {
            add("sku", intact(sku).map_err(|text| (column, text))?.into());
        }
        if let Some((column, number)) = cell(ColumnRole::Gtin)
            && let Some(number) = gtin(number).map_err(|text| (column, text))?
        {
            doubts.check_digit = product::gtin(&number).is_none();
            add("gtin", number.into());
        }
        if let Some((_, name)) = cell(ColumnRole::Name) {
            add("name", name.text.as_str().into());
        }
        let mut price = None;
        if let Some((column, amount)) = cell(ColumnRole::Price) {
            let unknown = |cell: &Cell| format!("{:?} is no currency: write a code such as EUR", start_of(&cell.text));
            let sign =
                cell(ColumnRole::Currency).map(|(column, cell)| sign_of(cell).ok_or_else(|| (column, unknown(cell))));
            price = self.prices.read(amount, sign.transpose()?).map_err(|text| (column, text))?;
        }
        doubts.no_price = price.is_none() && self.headings.roles.contains_key(&ColumnRole::Price);
        if let Some(price) = price {
            doubts.currency = !price.is_certain;
            add("price", json!(price.money));
        }
        if let Some((_, cell)) = cell(ColumnRole::Availability) {
            let (stock, detail) = stock(cell, self.prices.separator());
            stock.into_iter().for_each(|stock| add("availability", stock.name().into()));
            detail.into_iter().for_each(|detail| add("stock", detail));
        }
        for (name, cell) in self.others.iter().filter_map(|(column, name)| Some((name, row.cell(*column)?))) {
            add(name, cell.text.as_str().into());
        }
        doubts.characters = row.cells.iter().any(|cell| cell.text.contains(char::REPLACEMENT_CHARACTER));
        let text = |role| cell(role).map(|(_, cell)| cell.text.clone());
        let key = || self.headings.key.iter().find_map(|column| Some(row.cell(*column)?.text.clone()));
        let (title, url) =
            (text(ColumnRole::Name).or_else(key).unwrap_or_default(), text(ColumnRole::Url).unwrap_or_default());
        Ok(Outcome::Item(
            Item { id: hex::encode(id), site: self.feed.clone(), url, title, fields, scraped_at_ms: 0 },
            doubts,
        ))
    }
}

/// Returns the text of an identifier, unless a spreadsheet has damaged it.
fn intact(cell: &Cell) -> Result<&str, String> {
    let text = cell.text.as_str();
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b','));
    let is_rounded = |(digits, power): (&str, &str)| {
        is_digits(digits)
            && power.strip_prefix('+').or(digits.contains(['.', ',']).then_some(power)).is_some_and(is_digits)
    };
    if text.split_once(['E', 'e']).is_some_and(is_rounded) {
        return Err(lost_digits(text));
    }
    if ["#N/A", "#NV", "#REF!", "#VALUE!", "#NAME?"].contains(&text) || text.starts_with("###") {
        return Err(format!("{:?} is an error of the spreadsheet: correct the cell", start_of(text)));
    }
    Ok(text)
}

fn lost_digits(text: &str) -> String {
    format!(
        "{:?} has lost digits in a spreadsheet: format the column as text, and enter or export it again",
        start_of(text)
    )
}

/// Returns the digits of a GTIN; none for a filler such as `-` or `0`.
fn gtin(cell: &Cell) -> Result<Option<String>, String> {
    let text = intact(cell)?;
    let digits = text
        .trim_end_matches(".00")
        .trim_end_matches(".0")
        .trim_end_matches(",00")
        .replace([' ', '-', '.', ',', '\''], "");
    if !digits.bytes().any(|byte| matches!(byte, b'1'..=b'9')) {
        return Ok(None);
    }
    // A spreadsheet drops the zeros at the start of a number.
    let filled = if (9..12).contains(&digits.len()) { format!("{digits:0>12}") } else { digits.clone() };
    match product::gtin(&filled) {
        Some(number) => Ok(Some(number)),
        None if digits.len() >= 12 && digits.ends_with("000000") => Err(lost_digits(text)),
        None => Ok(Some(digits)),
    }
}

/// Returns the stock in a cell, and what the cell says beyond that: a number of pieces, or an unknown text.
fn stock(cell: &Cell, separator: Option<Separator>) -> (Option<Stock>, Option<Value>) {
    let text = cell.text.as_str();
    let digits = text.strip_prefix('-').unwrap_or(text);
    let amount = if cell.is_number { Amount::of_number(digits) } else { Amount::of_text(digits) };
    if let Some(amount) = amount.filter(|_| digits.starts_with(|char: char| char.is_ascii_digit())) {
        // Some programs write twelve pieces as `12,000`.
        let pieces = amount.whole(separator).map(|pieces| if digits == text { pieces } else { -pieces });
        let stock = if digits != text || pieces == Some(0) { Stock::OutOfStock } else { Stock::InStock };
        return (Some(stock), Some(pieces.map_or_else(|| text.into(), Value::from)));
    }
    let bounded = text.trim_start_matches(['>', '<', '=', '≥', ' ']).trim_end_matches(['+', ' ']);
    match Stock::of_value(&text.into()) {
        Some(stock) => (Some(stock), None),
        None => (
            bounded.parse::<u32>().is_ok_and(|pieces| pieces > 1 || !text.starts_with('<')).then_some(Stock::InStock),
            Some(text.into()),
        ),
    }
}
