//! Reads XML as a table: a row for each product, and a column for each element or attribute in it.
//!
//! - `outline`, `products`: the paths of a document; which of them are products.
//! - `columns`: their columns.
//! - `bmecat`: BMEcat, whose prices need rules of their own.
//!
//! Entities from a DTD are neither expanded nor fetched. `bmecat` gives the customer's price, or else the list price,
//! for the smallest order.

mod bmecat;
mod columns;
mod outline;
mod products;

use std::collections::BTreeMap;

use symphony_model::feed::FeedSettings;

use self::{
    columns::{ColumnMap, Target},
    outline::{Event, Outline},
};
use super::{
    encoding::Text,
    inheritance::inherit,
    memory_budget::{LINE_SIZE_MAX, append, long_text},
    names,
};
use crate::{
    cell::{Cell, Row, Step, Visitor, finish},
    refusal::Refusal,
};

/// An open XML file.
pub(crate) struct XmlRecords {
    text: Text,
    /// None for BMEcat.
    columns: Option<(Outline, ColumnMap)>,
}

/// An open product or variant.
#[derive(Default)]
struct Product {
    /// The cells of the product around it, as far as they precede it.
    inherited: Vec<(usize, Cell)>,
    /// Its own values, by their columns.
    values: BTreeMap<usize, Value>,
    /// The currencies that stand beside amounts.
    signs: BTreeMap<usize, String>,
    /// The size of all its texts, in bytes.
    size: usize,
    has_variants: bool,
}

struct Value {
    text: String,
    /// A value replaces one of a lower rank.
    rank: u8,
}

impl XmlRecords {
    /// Reads the whole file for its columns. The setting `sheet` names the element of a product.
    pub(crate) fn open(mut text: Text, settings: &FeedSettings) -> Result<Self, Refusal> {
        if bmecat::is_catalogue(text.reader()?)? {
            return Ok(Self { text, columns: None });
        }
        let outline = Outline::read(text.reader()?)?;
        let columns = ColumnMap::new(&outline, &outline.products(settings.named_sheet())?, settings);
        Ok(Self { text, columns: Some((outline, columns)) })
    }

    /// Returns the format in words.
    pub(crate) fn describe(&self) -> String {
        let name = self.columns.as_ref().map(|(_, columns)| format!("XML with a row for each <{}>", columns.element));
        format!("{}, {}", name.as_deref().unwrap_or("BMEcat"), self.text.describe())
    }

    /// Visits the headings, and then the products.
    pub(crate) fn visit(&mut self, visit: Visitor<'_>) -> Result<(), Refusal> {
        let budget = self.text.budget();
        let text = self.text.reader()?;
        let Some((outline, columns)) = &mut self.columns else { return finish(bmecat::visit(text, visit)) };
        let mut row = Row::default();
        let mut open = Vec::<Product>::new();
        let mut size = 0;
        outline.walk(text, |event| {
            if row.number == 0 {
                pass_headings(&mut row, columns.headings.iter().map(String::as_str), visit)?;
            }
            match event {
                Event::Open(path) if columns.is_product(path) => {
                    if open.iter().map(|product| product.size).sum::<usize>() > LINE_SIZE_MAX {
                        return Err(long_text().into());
                    }
                    let variant = open.last_mut().map(|product| product.variant(columns));
                    open.push(variant.unwrap_or_default());
                }
                Event::Value(path, text) => {
                    if let Some((product, target)) = open.last_mut().zip(columns.target(path)) {
                        product.add(target, text)?;
                    }
                }
                Event::Close(path) if columns.is_product(path) => {
                    let Some(product) = open.pop().filter(|product| !product.has_variants) else { return Ok(()) };
                    // Many variants can inherit a long text.
                    size += product.size as u64;
                    if size > budget.size_max {
                        return Err(budget.too_large().into());
                    }
                    product.fill(&mut row, path, columns)?;
                    row.pass_to(visit)?;
                }
                Event::Open(_) | Event::Close(_) => {}
            }
            Ok(())
        })
    }
}

impl Product {
    /// Returns a variant that has the values so far.
    fn variant(&mut self, columns: &ColumnMap) -> Self {
        self.has_variants = true;
        let inherited = inherit(self.inherited.clone(), self.own_cells(columns), |column| columns.topic(*column));
        Self { inherited, signs: self.signs.clone(), size: self.size, ..Self::default() }
    }

    fn add(&mut self, target: Target, text: &str) -> Result<(), Refusal> {
        self.size += text.len();
        if self.size > LINE_SIZE_MAX {
            return Err(long_text());
        }

        match target {
            Target::Sign(column) => drop(self.signs.insert(column, text.to_owned())),
            Target::Cell { column, rank, is_single } => match self.values.get_mut(&column) {
                Some(known) if known.rank == rank && !is_single && known.text != text => {
                    [" | ", text].iter().try_for_each(|text| append(&mut known.text, text))?;
                }
                Some(known) if known.rank >= rank => {}
                _ => drop(self.values.insert(column, Value { text: text.to_owned(), rank })),
            },
        }
        Ok(())
    }

    fn own_cells(&self, columns: &ColumnMap) -> Vec<(usize, Cell)> {
        let cell = |column: &usize, text: &str| {
            let sign = self.signs.get(column).filter(|_| text.bytes().all(|byte| b"0123456789., ".contains(&byte)));
            match sign {
                Some(sign) => Cell::from_text(&format!("{text} {sign}")),
                None if columns.decimal_column == Some(*column) => decimal(text),
                // Yandex still uses the code of the old rouble.
                None if text == "RUR" => Cell::from_text("RUB"),
                None => Cell::from_text(text),
            }
        };
        self.values.iter().map(|(column, value)| (*column, cell(column, &value.text))).collect()
    }

    fn fill(self, row: &mut Row, path: usize, columns: &ColumnMap) -> Result<(), Refusal> {
        row.number = row.number.saturating_add(1);
        let own = self.own_cells(columns);
        for (column, cell) in inherit(self.inherited, own, |column| columns.topic(*column)) {
            row.set(column, cell)?;
        }

        match columns.currencies.get(&path) {
            Some(currency) if !row.cells.is_empty() => row.set(columns.headings.len() - 1, currency.cell()?),
            _ => Ok(()),
        }
    }
}

fn pass_headings<'a>(row: &mut Row, headings: impl IntoIterator<Item = &'a str>, visit: Visitor<'_>) -> Step {
    row.number = 1;
    headings.into_iter().enumerate().try_for_each(|(column, heading)| row.set(column, Cell::from_text(heading)))?;
    row.pass_to(visit)
}

/// Returns the cell of an amount in a format that prescribes the decimal point.
fn decimal(text: &str) -> Cell {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') && text.parse::<f64>().is_ok();
    Cell { is_number: is_plain, ..Cell::from_text(text) }
}
