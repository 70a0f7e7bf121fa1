//! Decides between the declared stock and the statements of the page. The first rule that applies wins.
//!
//! The *declared* stock comes from the page's data. A *statement* is a visible text such as "In stock", which
//! `visible::page::stock` has scored. A *notice* is a message for when the product is back, as "Notify me" offers it. The
//! comment of each rule is an example, with the result after the last colon.

use symphony_model::stock::Stock;

use crate::{
    Source,
    entry::{Entry, availability},
    evidence::Evidence,
    visible::page::Statement,
};

const RULES: &[Rule] = &[
    Rule { name: "the page clearly says sold out, and nothing can be bought", apply: clearly_sold_out },
    Rule { name: "the shown field declares its own stock", apply: declared_by_field },
    Rule { name: "a meta element corrects an offer without a price", apply: corrected_by_meta },
    Rule { name: "a notice is offered in place of the declared offer", apply: only_notice },
    Rule { name: "the declared stock stands", apply: declared },
    Rule { name: "the likeliest statement of the page", apply: likeliest_statement },
    Rule { name: "only a meta element tells the stock", apply: meta },
];

struct Rule {
    name: &'static str,
    apply: fn(&StockCase<'_>) -> Option<Stock>,
}

/// The candidates for the stock of one entry.
pub(super) struct StockCase<'a> {
    pub(super) evidence: &'a Evidence<'a>,
    pub(super) declared: Option<Stock>,
    /// The likeliest statement of the page.
    pub(super) best: Option<&'a Statement>,
    pub(super) has_price: bool,
}

impl<'a> StockCase<'a> {
    pub(super) fn new(entry: &Entry, evidence: &'a Evidence<'a>) -> Self {
        Self {
            evidence,
            declared: entry.get("availability").and_then(Stock::from_name),
            best: evidence.page.statement(),
            has_price: entry.price.is_some(),
        }
    }

    /// Returns whether the markup, or the lack of a price, supports the words "sold out".
    pub(super) fn bears_out(&self, sold_out: &Statement) -> bool {
        self.evidence.page.bears_out(sold_out) || self.evidence.shown.best().is_none()
    }

    /// Gives the entry the stock of the first rule that applies.
    pub(super) fn decide(&self, entry: &mut Entry) -> Option<Stock> {
        let (name, stock) = RULES.iter().find_map(|rule| Some((rule.name, (rule.apply)(self)?)))?;
        entry.stock_rule = name;
        if Some(stock) != self.declared {
            entry.texts.insert("availability", (stock.name().to_owned(), Source::Page));
        }
        Some(stock)
    }
}

/// Declared in stock, but "Availability: sold out" and no buy button: sold out. Words on a button do not count,
/// because scripts replace many of them.
fn clearly_sold_out(case: &StockCase<'_>) -> Option<Stock> {
    let best = case.best.filter(|it| it.stock == Stock::OutOfStock && it.is_firm() && !it.is_button)?;
    (!case.evidence.page.can_buy && case.bears_out(best)).then_some(best.stock)
}

/// Declared in stock, but `<p itemprop=availability content=BackOrder>On backorder</p>`: pre-order.
fn declared_by_field(case: &StockCase<'_>) -> Option<Stock> {
    let best = case.best.filter(|it| it.is_firm() && it.stock != Stock::InStock)?;
    let mut around = case.evidence.page.outline.around(best.piece).take(2).map(|part| part.element);
    let field = around.find(|it| it.attr("itemprop") == Some("availability"))?;
    (availability(field.attr("href").or(field.attr("content"))?)? == best.stock.name()).then_some(best.stock)
}

/// Declared in stock without a price, and `<meta name=productstatus content=discontinued>`: sold out.
fn corrected_by_meta(case: &StockCase<'_>) -> Option<Stock> {
    meta(case).filter(|it| {
        *it != Stock::InStock && case.declared == Some(Stock::InStock) && case.best.is_none() && !case.has_price
    })
}

/// Declared in stock, but "Notify me" and no buy button: sold out.
fn only_notice(case: &StockCase<'_>) -> Option<Stock> {
    let page = case.evidence.page;
    let is_unopposed = page.buy_box.is_none() && case.best.is_none_or(|it| it.stock == Stock::OutOfStock);
    (case.declared == Some(Stock::InStock) && page.deferral.is_some() && is_unopposed).then_some(Stock::OutOfStock)
}

/// Declared in stock, and "XL: sold out": in stock.
fn declared(case: &StockCase<'_>) -> Option<Stock> {
    case.declared
}

/// "Image not available", and "In stock" above the buy button: in stock.
fn likeliest_statement(case: &StockCase<'_>) -> Option<Stock> {
    Some(case.best?.stock)
}

/// `<meta name=availability content="in stock">`: in stock.
fn meta(case: &StockCase<'_>) -> Option<Stock> {
    case.evidence.metadata.stock()
}
