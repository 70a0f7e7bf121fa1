//! Chooses the columns with the stock, and reads their cells.

use serde_json::Value;
use symphony_extract::locale::Separator;
use symphony_model::{
    feed::{ColumnRole, FeedMemory, FeedSettings},
    stock::Stock,
    text::{Phrases, fold},
};

use crate::{
    amount::Amount,
    headings::Headings,
    key::Roles,
    remarks::Remarks,
    roles,
    sample::Sample,
    table::Cell,
    vocabulary::{ORDER_VALUE, QUANTITY, SHOP, TOTALS, is_in, is_unit},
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

/// Puts the column of the availability into `roles`, and that of the count if there are both.
pub(crate) fn choose(
    headings: &Headings,
    sample: &Sample,
    (settings, memory): (&FeedSettings, &FeedMemory),
    roles: &mut Roles,
    remarks: &mut Remarks,
) {
    let mut all = headings.candidates.of(ColumnRole::Availability).to_vec();
    all.retain(|column| !roles.values().any(|taken| taken == column));
    let is_set = settings.columns.contains_key(&ColumnRole::Availability);
    let quantities: Vec<_> = roles::find_all(&headings.row, QUANTITY).collect();
    let is_flag = |column: &usize| {
        let counts = sample.counts(*column);
        !quantities.contains(column) && counts.filled > 0 && counts.amounts == counts.zeros + counts.ones
    };
    // A column of counts may hold only 0 and 1 by chance, so the heading decides between two.
    let flag = all.iter().copied().filter(is_flag).min_by_key(|column| {
        (!is_question(headings.text(*column)), sample.counts(*column).amounts == sample.counts(*column).filled)
    });
    let is_count = |column: &usize| {
        Some(*column) != flag && 2 * sample.counts(*column).with_digit >= sample.counts(*column).filled
    };
    let is_ordered = |column: &usize| {
        let was_stock = match memory {
            FeedMemory::Reading(last) => last.headings.values().any(|heading| heading == headings.text(*column)),
            FeedMemory::New | FeedMemory::Items => false,
        };
        let counts = sample.counts(*column);
        let is_unused = counts.filled == counts.zeros && sample.rows > 0 && !settings.changes_only && !was_stock;
        let has_sum = [TOTALS, ORDER_VALUE].iter().any(|list| roles::find(&headings.row, list).is_some());
        !is_set && quantities.contains(column) && (has_sum || (is_unused && flag.is_none()))
    };
    let (ordered, all): (Vec<_>, Vec<_>) = all.iter().copied().partition(is_ordered);
    let count = all.iter().copied().filter(is_count).min_by_key(|column| sample.counts(*column).filled == 0);
    let best = if is_set { all.first().copied() } else { flag.or(count).or(all.first().copied()) };
    let set_count = headings.candidates.of(ColumnRole::Stock).first().copied();
    let count = if settings.columns.contains_key(&ColumnRole::Stock) { set_count } else { count };
    roles.extend(best.or(count).map(|column| (ColumnRole::Availability, column)));
    roles.extend(count.filter(|count| best.is_some_and(|best| best != *count)).map(|it| (ColumnRole::Stock, it)));
    if let Some(column) =
        best.filter(|it| !is_set && quantities.contains(it) && roles::find(&headings.row, SHOP).is_none())
    {
        let name = headings.name_of(column);
        remarks.note(format!("column {name} is read as the stock; `columns.availability = \"\"` makes it a text"));
    }
    if let Some(column) = ordered.first().filter(|_| best.is_none()) {
        let name = headings.name_of(*column);
        let setting = headings.setting(*column);
        remarks.note(format!(
            "column {name} seems to be for an order; `columns.availability = {setting:?}` makes it the stock"
        ));
    }
}

/// Returns whether a heading asks for yes or no, so that 1 is no number of pieces.
pub(crate) fn is_question(heading: &str) -> bool {
    heading.ends_with('?')
        || heading.get(..3).is_some_and(|start| is_in("is_ is-", &start.to_lowercase().replace(' ', "_")))
}

/// Returns the stock in a cell, and what the cell says beyond that: a number of pieces, or its text.
pub(crate) fn read(cell: &Cell, separator: Option<Separator>) -> (Option<Stock>, Option<Value>) {
    // An apostrophe keeps a spreadsheet from taking `-3` for a formula.
    let text = cell.text.strip_prefix('\'').unwrap_or(&cell.text);
    let in_brackets = || text.strip_prefix('(')?.strip_suffix(')');
    let negative = text.strip_prefix(['-', '−', '–']).or_else(|| text.strip_suffix('-')).or_else(in_brackets);
    let digits = negative.unwrap_or(text);
    if let Some(amount) = if cell.is_number { Amount::of_number(digits) } else { count(digits) } {
        // Some programs write twelve pieces as `12,000`.
        let pieces = amount.whole(separator).map(|pieces| if negative.is_some() { -pieces } else { pieces });
        let stock = if negative.is_some() || amount.roughly() == 0.0 { Stock::OutOfStock } else { Stock::InStock };
        return (Some(stock), Some(pieces.map_or_else(|| text.into(), Value::from)));
    }
    let folded = fold(text);
    if let Some(stock) = of_bound(&folded) {
        return (stock, Some(text.into()));
    }
    // "In stock, ships in 5 days" is in stock.
    let is_there =
        || Stock::of_statement(text).is_some() && (text.contains([',', ';', '(']) || SHIPPING.occur_in(&folded));
    let is_later = || is_delayed(&folded) && !is_there();
    match Stock::of_value(&text.into()) {
        Some(Stock::InStock) | None if is_later() || ON_ORDER.occur_in(&folded) => {
            (Some(Stock::Preorder), Some(text.into()))
        }
        Some(stock) => (Some(stock), None),
        None if is_in(YES, &folded) => (Some(Stock::InStock), None),
        None if is_in(NO, &folded) => (Some(Stock::OutOfStock), None),
        None => (None, Some(text.into())),
    }
}

/// Reads a number that may have a unit, as in "12 pcs".
fn count(text: &str) -> Option<Amount> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let has_unit = unit.is_empty() || is_unit(fold(unit).trim_end_matches('.'));
    Amount::of_text(number.trim_end()).filter(|_| has_unit && text.starts_with(|char: char| char.is_ascii_digit()))
}

/// Reads a bound such as ">0", "<1", "10+" or "1-5". The inner value is none if the bound allows both.
fn of_bound(text: &str) -> Option<Option<Stock>> {
    let value = |rest: &str| count(rest.trim()).map(|amount| amount.roughly());
    let after = |signs: &[&str]| value(signs.iter().find_map(|sign| text.strip_prefix(sign))?);
    let range =
        || text.split_once(['-', '–']).filter(|(_, most)| value(most).is_some()).and_then(|(least, _)| value(least));
    let of_truth = |is_in| Some(if is_in { Stock::InStock } else { Stock::OutOfStock });
    if let Some(least) = after(&[">=", "=>", "≥"]).or_else(|| value(text.strip_suffix('+')?)).or_else(range) {
        Some((least > 0.0).then_some(Stock::InStock))
    } else if after(&[">", "+"]).or_else(|| value(MORE.strip(text)?)).is_some() {
        Some(of_truth(true))
    } else if let Some(most) = after(&["<=", "=<", "≤", "="]) {
        Some(of_truth(most > 0.0))
    } else {
        after(&["<"]).or_else(|| value(LESS.strip(text)?)).map(|limit| of_truth(limit > 1.0))
    }
}

/// Returns whether a folded text names a wait of several days or more.
fn is_delayed(text: &str) -> bool {
    let number = text.split(|char: char| !char.is_ascii_digit()).find_map(|digits| digits.parse::<u32>().ok());
    // "Week 12.05" may be any date.
    let counts_weeks = WEEKS.find(text).is_some_and(|(before, _)| !before.is_empty() || text.starts_with("kw"));
    counts_weeks || (DAYS.occur_in(text) && number.is_some_and(|days| days > PROMPT_DAYS_MAX))
}
