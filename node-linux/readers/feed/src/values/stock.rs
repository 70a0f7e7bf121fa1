//! Reads the stock in a cell, such as `12 pcs`, `>5`, `yes` or `in 3 weeks`.
//!
//! [`read`] returns the stock, and a *detail*: what the cell says beyond that.
//!
//! | cell | stock | detail |
//! |---|---|---|
//! | `12 pcs` | in stock | the number 12 |
//! | `0` | out of stock | the number 0 |
//! | `2 kg` | in stock | the text |
//! | `only 2 left` | in stock | the text |
//! | `yes` | in stock | none |
//! | `>5` | in stock | the text |
//! | `0-5` | unknown | the text |
//! | `in 3 weeks` | preorder | the text |
//!
//! Some programs write twelve pieces as `12,000`, and others mean twelve thousand. Such a cell is in stock either way.
//! Its detail depends on two [decimal separators](DecimalSeparators):
//!
//! | cell | separator of the prices | of the stock column | detail |
//! |---|---|---|---|
//! | `12,000` | comma | unknown | the number 12 |
//! | `12,000` | point | unknown | the number 12000 |
//! | `12,000` | point | comma | the number 12 |
//! | `12,000` | unknown | comma | the text, because the prices leave two whole numbers possible |
//! | `12,500` | comma | point | the text, because 12.5 is no whole number |

use serde_json::Value;
use symphony_model::{
    number::{Separator, without_minus},
    stock::Stock,
    text::{Phrases, fold},
};

use super::{
    amount::Amount,
    date::{self, Calendar},
    money::has_digit,
};
use crate::{
    cell::Cell,
    vocabulary::{PIECES, hint::matches_any, is_in, is_unit},
};

/// Most days within which a product that is "available" counts as in stock.
const PROMPT_DAYS_MAX: u32 = 2;

/// Short answers that only lists give.
const YES: &str = "y j x + ++ +++ ✓ ✔ wahr vrai sim tak да есть так є много мало";
const NO: &str = "n falsch faux nee nao nie brak нет ні немає";

static MORE: Phrases =
    Phrases::new("more than|over|mehr als|uber|plus de|mas de|meer dan|oltre|ponad|более|больше|понад");
static LESS: Phrases =
    Phrases::new("less than|under|weniger als|unter|moins de|menos de|minder dan|менее|меньше|менше");
static ON_ORDER: Phrases =
    Phrases::new("on order|to order|auf bestellung|sur commande|op bestelling|na zamowienie|под заказ|під замовлення");
static SHIPPING: Phrases =
    Phrases::new("ship*|deliver*|dispatch*|versand*|lieferzeit|lieferung|livraison|expedi*|envio");
static DAYS: Phrases =
    Phrases::new("day*|tag|tage*|werktag*|arbeitstag*|jour*|dia|dias|dag|dagen|werkdag*|giorn*|dni|дн*|день");
static WEEKS: Phrases = Phrases::new(
    "week*|wk|wks|month*|woche*|kw|monat*|semaine*|mois|semana*|mes|meses|weken|maand*|settiman*|mesi|tygod*|tydzien|\
     miesi*|недел*|месяц*|тижн*|тиждень|місяц*",
);

/// Words that show that a later day is not the first day of availability, as in "in stock until 1 May".
static NOT_FROM: Phrases = Phrases::new(
    "since|seit|depuis|updated|stand|may be|restock*|nachschub|nachlieferung|reassort|\
     until|till|through|more|next delivery|best before|exp|expires|bis|weitere|mhd|jusqu*|hasta|tot|fino|до",
);

/// Words with which a second clause says from when the goods are available.
const FROM: &str = "from on in ab a des desde dal vanaf od с з eta expected voraus* ca avail* dispo* liefer* verfug* ship* \
                    deliver* versand* livraison release* pre*";

/// Later times that are no dates.
const LATER: &str = "q1 q2 q3 q4 next nachste* prochain* spring summer autumn fruhjahr sommer herbst winter tomorrow morgen \
                     demain monday tuesday wednesday thursday friday montag dienstag mittwoch donnerstag freitag";

/// What a cell says about the stock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ParsedStock {
    /// None if the cell leaves the stock open, or is not understood.
    pub(crate) stock: Option<Stock>,
    /// The number of pieces, or else the cell's text. None if the cell says no more than `stock`.
    pub(crate) detail: Option<Value>,
}

/// The decimal separators with which a number of pieces is read. Each is none while it is unknown.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DecimalSeparators {
    /// The separator of the list's prices. It decides *whether* a cell is a number of pieces. A cell that gives no
    /// single whole number with it stays a text, as in the stored items.
    pub(crate) prices: Option<Separator>,
    /// The separator of the stock column. It decides *which* number the cell is. While it is unknown, the separator of
    /// the prices decides that too.
    pub(crate) column: Option<Separator>,
}

/// What a bound says about the number of pieces.
#[derive(Clone, Copy)]
enum StockBound {
    /// As in `>0`, `10+` or `1-5`. An upper bound such as `<5` counts as well.
    AboveZero,
    /// As in `<1`.
    Zero,
    /// Both 0 and more pieces, as in `0-5`.
    Open,
}

impl DecimalSeparators {
    /// Returns the number of pieces; none if the cell stays a text.
    fn pieces(self, amount: &Amount) -> Option<i64> {
        let by_prices = amount.whole(self.prices)?;
        if self.column.is_some() { amount.whole(self.column) } else { Some(by_prices) }
    }
}

impl StockBound {
    fn stock(self) -> Option<Stock> {
        match self {
            Self::AboveZero => Some(Stock::InStock),
            Self::Zero => Some(Stock::OutOfStock),
            Self::Open => None,
        }
    }
}

/// Reads a cell like [`read`], but takes goods that come on a later day for a preorder.
pub(crate) fn read_on(cell: &Cell, separators: DecimalSeparators, calendar: &Calendar) -> ParsedStock {
    let parsed = read(cell, separators);
    let is_offered = parsed.stock.map_or_else(|| !date::find_all(&cell.text).is_empty(), |it| it == Stock::InStock);
    if is_offered && names_later_day(&cell.text, calendar) {
        return ParsedStock { stock: Some(Stock::Preorder), detail: Some(cell.text.as_str().into()) };
    }
    parsed
}

/// Returns whether a text says that goods are available from a later day. A day without a year counts as a later one.
fn names_later_day(text: &str, calendar: &Calendar) -> bool {
    // Most cells are a number or one word.
    if !text.contains([' ', '.', '/', '-']) {
        return false;
    }
    let text = fold(text);
    let text = without_aside(&text);
    if NOT_FROM.occur_in(text) {
        return false;
    } else if let Some(date) = date::find_all(text).first() {
        return date.meanings().any(|day| !calendar.has_begun(day));
    }

    // A month such as `2027-03` counts from its first day.
    let ends_with_month = text.rsplit([' ', '-']).nth(1).is_some_and(|year| year.len() == 4 && year.starts_with("20"));
    if ends_with_month && let Some(month) = date::find_all(&format!("{text}-01")).first() {
        return month.meanings().any(|day| !calendar.has_begun(day));
    }

    // "In stock, ships on Monday" is in stock.
    let statement = text.split([',', ';']).next().unwrap_or_default();
    let is_time = |word: &str| is_short_date(word) || date::month_named(word).is_some() || matches_any(word, LATER);
    let words = statement.split([' ', '(', ')', ':', '-']);
    // "12.10 m" is a length, and "next day" is soon.
    let is_other = words.clone().any(is_unit) || DAYS.occur_in(statement) || SHIPPING.occur_in(statement);
    !is_other && words.clone().any(is_time)
}

/// Returns whether a heading asks for yes or no, so that 1 is no number of pieces.
pub(crate) fn is_question(heading: &str) -> bool {
    heading.ends_with('?')
        || heading.get(..3).is_some_and(|start| is_in("is_ is-", &start.to_lowercase().replace(' ', "_")))
}

/// Returns what a cell says about the stock. The tables at the top of this file have examples.
pub(crate) fn read(cell: &Cell, separators: DecimalSeparators) -> ParsedStock {
    let text = cell.text.strip_prefix('\'').unwrap_or(&cell.text);
    let negative = without_minus(text);
    let digits = negative.unwrap_or(text);
    if let Some(amount) = if cell.is_number { Amount::from_number(digits) } else { count(digits) } {
        let pieces = separators
            .pieces(&amount)
            .filter(|_| cell.is_number || split_unit(digits).is_some_and(|(_, unit)| counts_pieces(unit)));
        let pieces = pieces.map(|pieces| if negative.is_some() { -pieces } else { pieces });
        let stock = if negative.is_some() || amount.approximate() == 0.0 { Stock::OutOfStock } else { Stock::InStock };
        return ParsedStock { stock: Some(stock), detail: Some(pieces.map_or_else(|| text.into(), Value::from)) };
    }

    let folded = fold(text);
    if let Some(bound) = parse_bound(&folded) {
        return ParsedStock { stock: bound.stock(), detail: Some(text.into()) };
    }

    // "In stock, ships in 5 days" is in stock.
    let is_there =
        || Stock::from_statement(text).is_some() && (text.contains([',', ';', '(']) || SHIPPING.occur_in(&folded));
    let is_later = || is_delayed(&folded) && !is_there();
    match Stock::from_value(&text.into()) {
        Some(Stock::InStock) | None if is_later() || ON_ORDER.occur_in(&folded) => {
            ParsedStock { stock: Some(Stock::Preorder), detail: Some(text.into()) }
        }
        Some(stock) => ParsedStock { stock: Some(stock), detail: has_digit(cell).then(|| text.into()) },
        None if is_in(YES, &folded) => ParsedStock { stock: Some(Stock::InStock), detail: None },
        None if is_in(NO, &folded) => ParsedStock { stock: Some(Stock::OutOfStock), detail: None },
        None => ParsedStock { stock: None, detail: Some(text.into()) },
    }
}

/// Returns whether a number with this unit, which may be empty, counts pieces.
pub(crate) fn counts_pieces(unit: &str) -> bool {
    unit.is_empty() || is_in(PIECES, fold(unit).trim_end_matches('.'))
}

/// Returns whether a unit is that of a wait, as in `3 weeks`.
pub(crate) fn is_wait(unit: &str) -> bool {
    let unit = fold(unit);
    DAYS.occur_in(&unit) || WEEKS.occur_in(&unit)
}

/// Splits a text such as "12 pcs" before its unit, which may be empty. Returns none if it has other words.
fn split_unit(text: &str) -> Option<(&str, &str)> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    (unit.is_empty() || is_unit(fold(unit).trim_end_matches('.'))).then_some((number.trim_end(), unit))
}

/// Cuts off a second clause that has another subject, as in "in stock (counted 12/10)".
fn without_aside(text: &str) -> &str {
    let Some((statement, rest)) = text.split_once([',', ';', '(']) else { return text };
    let word = rest.split(|char: char| !char.is_alphanumeric()).find(|word| !word.is_empty()).unwrap_or_default();
    let is_time = word.starts_with(char::is_numeric) || date::month_named(word).is_some() || matches_any(word, LATER);
    if is_time || matches_any(word, FROM) { text } else { statement }
}

/// Returns whether a word is like `15.3.`, `15/03` or `03/2027`.
fn is_short_date(word: &str) -> bool {
    let Some((first, second)) = word.trim_end_matches('.').split_once(['.', '/']) else { return false };
    let (Ok(day), Ok(month)) = (first.parse::<u32>(), second.parse::<u32>()) else { return false };
    let is_date = matches!((day, month), (1..=31, 1..=12) | (1..=12, 13..=31 | 2000..=2100));
    is_date && (matches!(second.len(), 2 | 4) || word.ends_with('.'))
}

/// Reads a number that may have a unit, as in "12 pcs".
fn count(text: &str) -> Option<Amount> {
    if !text.starts_with(|char: char| char.is_ascii_digit()) {
        return None;
    }
    Amount::from_text(split_unit(text)?.0)
}

/// Reads a bound such as ">0", "<1", "10+" or "1-5". Returns none if the text is no bound.
fn parse_bound(text: &str) -> Option<StockBound> {
    let value = |rest: &str| count(rest.trim()).map(|amount| amount.approximate());
    let after = |signs: &[&str]| value(signs.iter().find_map(|sign| text.strip_prefix(sign))?);
    let range =
        || text.split_once(['-', '–']).filter(|(_, most)| value(most).is_some()).and_then(|(least, _)| value(least));
    let upper_bound = |allows_pieces| if allows_pieces { StockBound::AboveZero } else { StockBound::Zero };
    if let Some(least) = after(&[">=", "=>", "≥"]).or_else(|| value(text.strip_suffix('+')?)).or_else(range) {
        Some(if least > 0.0 { StockBound::AboveZero } else { StockBound::Open })
    } else if after(&[">", "+"]).or_else(|| value(MORE.strip(text)?)).is_some() {
        Some(StockBound::AboveZero)
    } else if let Some(most) = after(&["<=", "=<", "≤", "="]) {
        Some(upper_bound(most > 0.0))
    } else {
        after(&["<"]).or_else(|| value(LESS.strip(text)?)).map(|limit| upper_bound(limit > 1.0))
    }
}

/// Returns whether a folded text names a wait of several days or more.
fn is_delayed(text: &str) -> bool {
    let number = text.split(|char: char| !char.is_ascii_digit()).find_map(|digits| digits.parse::<u32>().ok());
    // "3 weeks" and "KW 12" are waits. A text that begins with another such word, as in "Week 12.05", may be any date.
    let counts_weeks = WEEKS.find(text).is_some_and(|(before, _)| !before.is_empty() || text.starts_with("kw"));
    counts_weeks || (DAYS.occur_in(text) && number.is_some_and(|days| days > PROMPT_DAYS_MAX))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use symphony_model::number::Separator::{Comma, Point};

    use super::*;

    #[test]
    fn a_cell_gives_a_stock_and_a_detail() {
        for (text, stock, detail) in [
            ("12 pcs", Some(Stock::InStock), Some(json!(12))),
            ("0", Some(Stock::OutOfStock), Some(json!(0))),
            ("2 kg", Some(Stock::InStock), Some(json!("2 kg"))),
            ("0 m", Some(Stock::OutOfStock), Some(json!("0 m"))),
            ("only 2 left", Some(Stock::InStock), Some(json!("only 2 left"))),
            ("yes", Some(Stock::InStock), None),
            (">5", Some(Stock::InStock), Some(json!(">5"))),
            ("<5", Some(Stock::InStock), Some(json!("<5"))),
            ("<1", Some(Stock::OutOfStock), Some(json!("<1"))),
            ("0-5", None, Some(json!("0-5"))),
            ("in 3 weeks", Some(Stock::Preorder), Some(json!("in 3 weeks"))),
        ] {
            let parsed = read(&Cell::from_text(text), DecimalSeparators::default());
            assert_eq!(parsed, ParsedStock { stock, detail }, "{text}");
        }
    }

    #[test]
    fn the_prices_decide_whether_a_cell_is_a_number_and_its_column_decides_which() {
        for (text, prices, column, detail) in [
            ("12,000", Some(Comma), None, json!(12)),
            ("12,000", Some(Point), None, json!(12_000)),
            ("12,000", Some(Point), Some(Comma), json!(12)),
            ("12,000", None, Some(Comma), json!("12,000")),
            ("12,500", Some(Comma), Some(Point), json!("12,500")),
        ] {
            let separators = DecimalSeparators { prices, column };
            let expected = ParsedStock { stock: Some(Stock::InStock), detail: Some(detail) };
            assert_eq!(read(&Cell::from_text(text), separators), expected, "{text} {separators:?}");
        }
    }
}
