//! Reads catalogues in BMEcat 1.2 and 2005.

use std::io::Read;

use super::{decimal, pass_headings};
use crate::{
    cell::{Cell, Row, Step, Stop, Visitor},
    formats::{
        memory_budget::append,
        workbook::plain_number,
        xml::{self, Skipper, Token},
    },
    refusal::Refusal,
};

/// The headings, each with the elements that give its cells.
const COLUMNS: [(&str, &[&str]); 9] = [
    ("sku", &["SUPPLIER_AID", "SUPPLIER_PID"]),
    ("name", &["DESCRIPTION_SHORT"]),
    ("ean", &["EAN", "INTERNATIONAL_PID", "INTERNATIONAL_AID"]),
    ("price", &[]),
    ("currency", &[]),
    ("price unit", &["PRICE_QUANTITY"]),
    ("order unit", &["ORDER_UNIT"]),
    ("manufacturer", &["MANUFACTURER_NAME"]),
    ("mpn", &["MANUFACTURER_AID", "MANUFACTURER_PID"]),
];
const PRICE: usize = 3;
const CURRENCY: usize = 4;

/// The types of prices, the nearest to what the buyer pays first.
const PRICE_TYPES: [&str; 5] = ["net_customer", "net_customer_exp", "net_list", "gros_list", "nrp"];

const SEVERAL_PRICES: &str = "it has several prices of one type, such as for two periods: ask for a catalogue with one";

/// One of the prices of a product.
#[derive(Default)]
struct CataloguePrice {
    kind: usize,
    amount: String,
    currency: String,
    factor: Option<f64>,
    /// The smallest order to which it applies.
    lower_bound: Option<f64>,
}

#[derive(Default)]
struct Catalogue {
    row: Row,
    /// The currency and the factor of prices that state none.
    defaults: CataloguePrice,
    is_in_product: bool,
    price: Option<CataloguePrice>,
    best: Option<CataloguePrice>,
    text: String,
}

/// Returns whether a document is a catalogue.
pub(super) fn is_catalogue(text: impl Read) -> Result<bool, Refusal> {
    let mut is_catalogue = false;
    xml::read(text, |token| {
        let Token::Open(root, _) = token else { return Ok(()) };
        is_catalogue = root.eq_ignore_ascii_case("BMECAT");
        Err(Stop::Enough)
    })?;
    Ok(is_catalogue)
}

/// Visits the headings, and then the products.
pub(super) fn visit(text: impl Read, visit: Visitor<'_>) -> Step {
    let mut catalogue = Catalogue::default();
    let mut skipper = Skipper::default();
    pass_headings(&mut catalogue.row, COLUMNS.map(|(heading, _)| heading), visit)?;
    // These hold the numbers, names and prices of other things.
    let is_aside = |name: &str| {
        let ends = ["_FEATURES", "_REFERENCE", "_CONFIG_DETAILS", "PACKING_UNITS", "_EXTENSIONS", "FORMULAS", "_LONG"];
        ends.iter().any(|end| name.ends_with(end))
    };
    Ok(xml::read(text, |token| if skipper.skips(token, is_aside) { Ok(()) } else { catalogue.add(token, visit) })?)
}

impl Catalogue {
    fn add(&mut self, token: Token<'_>, visit: Visitor<'_>) -> Step {
        match token {
            Token::Text(text) => return Ok(append(&mut self.text, text)?),
            Token::Open("ARTICLE" | "PRODUCT", tag) => {
                self.row.number = self.row.number.saturating_add(1);
                self.is_in_product = tag.get("mode").as_deref() != Some("delete");
                self.row.fault = None;
            }
            Token::Open("ARTICLE_PRICE" | "PRODUCT_PRICE", tag) if self.is_in_product => {
                let kind = tag.get("price_type").unwrap_or_default();
                let kind = PRICE_TYPES.iter().position(|known| *known == kind).unwrap_or(PRICE_TYPES.len());
                self.price = Some(CataloguePrice { kind, ..CataloguePrice::default() });
            }
            Token::Open(..) => {}
            Token::Close("ARTICLE_PRICE" | "PRODUCT_PRICE") => self.end_price(),
            Token::Close("ARTICLE" | "PRODUCT") => self.end_product(visit)?,
            Token::Close(name) => self.end_field(name)?,
        }
        self.text.clear();
        Ok(())
    }

    fn end_field(&mut self, name: &str) -> Result<(), Refusal> {
        let text = self.text.trim();
        let number = || text.replace(',', ".").parse().ok();
        let is_header = self.row.number == 1;
        match (name, self.price.as_mut().or(is_header.then_some(&mut self.defaults))) {
            ("PRICE_AMOUNT", Some(price)) => text.clone_into(&mut price.amount),
            ("PRICE_CURRENCY" | "CURRENCY", Some(price)) => price.currency = text.chars().take(20).collect(),
            ("PRICE_FACTOR", Some(price)) => price.factor = number(),
            ("LOWER_BOUND", Some(price)) => price.lower_bound = number(),
            _ => {
                let column = COLUMNS.iter().position(|(_, names)| names.contains(&name));
                if let Some(column) = column.filter(|column| self.is_in_product && self.row.cell(*column).is_none()) {
                    let is_quantity = name == "PRICE_QUANTITY";
                    self.row.set(column, if is_quantity { decimal(text) } else { Cell::from_text(text) })?;
                }
            }
        }
        Ok(())
    }

    fn end_price(&mut self) {
        let Some(mut price) = self.price.take().filter(|price| !price.amount.is_empty()) else { return };
        if price.currency.is_empty() {
            price.currency.clone_from(&self.defaults.currency);
        }
        let factor = price.factor.or(self.defaults.factor).filter(|factor| factor.total_cmp(&1.0).is_ne());
        if let Some((amount, factor)) = price.amount.replace(',', ".").parse::<f64>().ok().zip(factor) {
            price.amount = plain_number(amount * factor);
        }

        // The lowest rank wins: the best type of price, then the default currency, then the smallest order.
        let rank =
            |it: &CataloguePrice| (it.kind, it.currency != self.defaults.currency, it.lower_bound.unwrap_or(1.0));
        match &self.best {
            Some(best) if rank(best) < rank(&price) => {}
            Some(best) if rank(best) == rank(&price) => {
                if best.currency == price.currency && best.amount != price.amount {
                    self.row.fault = Some(SEVERAL_PRICES);
                }
            }
            _ => {
                self.best = Some(price);
                self.row.fault = None;
            }
        }
    }

    fn end_product(&mut self, visit: Visitor<'_>) -> Step {
        if let Some(price) = self.best.take() {
            self.row.set(PRICE, decimal(&price.amount))?;
            self.row.set(CURRENCY, Cell::from_text(&price.currency))?;
        }
        self.is_in_product = false;
        self.row.pass_to(visit)
    }
}
