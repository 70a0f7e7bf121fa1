//! Describes the candidates for price and stock, and the rules that chose among them.

use serde_json::json;
use symphony_extract::money::StatedPrice;

use crate::{Source, entry::Entry, evidence::Evidence, visible::outline::only};

/// Most candidates of one kind that are described.
const CANDIDATES_MAX: usize = 12;

/// Returns lines of text. `declared` are the entries of the data before any decision.
pub(crate) fn lines(chosen: Option<&Entry>, declared: &[Entry], evidence: &Evidence<'_>) -> Vec<String> {
    let mut lines = Vec::from_iter(chosen.is_none().then(|| "the page is not about one product".to_owned()));
    let nothing = Entry::default();
    let chosen = chosen.unwrap_or(&nothing);
    lines.extend(price_lines(chosen, declared, evidence));
    lines.extend(stock_lines(chosen, declared, evidence));
    lines
}

fn price_lines(chosen: &Entry, declared: &[Entry], evidence: &Evidence<'_>) -> Vec<String> {
    let mut lines = vec![decision("price", chosen.money().map(money).as_deref(), chosen.price_rule)];
    let prices = declared.iter().filter_map(|it| it.price.as_ref()).take(CANDIDATES_MAX);
    lines.extend(prices.map(|(price, source)| declaration(&money(&price.money), *source)));

    let mut candidates: Vec<_> = evidence.shown.all().collect();
    candidates.sort_by(|a, b| b.score.value.total_cmp(&a.score.value));
    for candidate in candidates.iter().take(CANDIDATES_MAX) {
        let text = evidence.page.outline.text(&candidate.amount.pieces);
        let former = if candidate.is_former { ", a former price" } else { "" };
        lines.push(format!("  {}  \"{text}\"  {}{former}", money(candidate.money()), candidate.score));
    }

    let weaker = candidates.len().saturating_sub(CANDIDATES_MAX);
    lines.extend((weaker > 0).then(|| format!("  amounts with lower scores: {weaker}")));
    let foreign = evidence.page.foreign_amounts().count();
    lines.extend((foreign > 0).then(|| format!("  amounts in menus or of other products: {foreign}")));
    lines
}

fn stock_lines(chosen: &Entry, declared: &[Entry], evidence: &Evidence<'_>) -> Vec<String> {
    let page = evidence.page;
    let mut lines = vec![decision("availability", chosen.get("availability"), chosen.stock_rule)];
    let stocks = declared.iter().filter_map(|it| it.texts.get("availability")).take(CANDIDATES_MAX);
    lines.extend(stocks.map(|(stock, source)| declaration(stock, *source)));
    for statement in page.statements.iter().take(CANDIDATES_MAX) {
        let text = page.outline.text(&only(statement.piece));
        lines.push(format!("  {}  \"{text}\"  {}", statement.stock.name(), statement.score));
    }
    lines.push(format!("  {} buy button works", if page.can_buy { "a" } else { "no" }));
    let button = page.buy_box.as_ref().map(|it| ("the buy box has the button", it.button));
    for (what, piece) in button.into_iter().chain(page.deferral.map(|it| ("a notice is offered by", it))) {
        lines.push(format!("  {what} \"{}\"", page.outline.text(&only(piece))));
    }
    lines
}

fn decision(field: &str, value: Option<&str>, rule: &str) -> String {
    match (value, rule) {
        (None, "") => format!("{field}: none"),
        (Some(value), "") => format!("{field}: {value}, from the data of its variant"),
        (value, rule) => format!("{field}: {}, by the rule \"{rule}\"", value.unwrap_or("none")),
    }
}

fn declaration(value: &str, source: Source) -> String {
    format!("  {value}  declared in {}", json!(source).as_str().unwrap_or_default())
}

fn money(price: &StatedPrice) -> String {
    format!("{} {}", price.amount, price.currency.code())
}
