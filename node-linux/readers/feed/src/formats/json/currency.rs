//! Recognises the members that state a currency: outside the rows, or within a row's price.

use super::members::Member;
use crate::{
    cell::Cell,
    formats::{
        names::{self, is_currency},
        outer_currency::StatedCurrency,
    },
    values::money::{has_digit, sign_of},
};

/// Returns the currency in a value outside the rows. `"currency": {"code": "EUR"}` counts too.
pub(super) fn outside_rows(path: &str, value: &str) -> Option<StatedCurrency> {
    let cell = Cell::from_text(value);
    let is_named = path.rsplit('/').take(2).any(is_currency);
    if is_named && is_code(&cell) { StatedCurrency::new(path, cell) } else { None }
}

/// Returns the currency that a row's price states, as in `price/currencyCode`. The cell is empty if the amount's own cell
/// has the currency. Among several prices, the one at or within `preferred` counts, and else the first.
pub(super) fn within_price(row: &[Member], preferred: &str) -> Option<Cell> {
    let numbers = || row.iter().filter(|(_, cell)| has_digit(cell));
    let is_preferred = |(heading, _): &&Member| heading == preferred || heading.split('/').next() == Some(preferred);
    let is_price =
        |(heading, _): &&Member| names::is_amount(&names::plain(heading)) && !names::has_other_price_in(heading);
    let (heading, amount) = numbers().find(is_preferred).or_else(|| numbers().find(is_price))?;
    if amount.sign.is_some() {
        return Some(Cell::default());
    }

    let (owner, _) = heading.rsplit_once('/')?;
    row.iter().find_map(|(heading, cell)| {
        let name = names::plain(heading.strip_prefix(owner)?.strip_prefix('/')?);
        ((is_currency(&name) || name.starts_with("currency")) && is_code(cell)).then(|| cell.clone())
    })
}

fn is_code(cell: &Cell) -> bool {
    cell.text.bytes().all(|byte| byte.is_ascii_alphabetic()) && sign_of(cell).is_some()
}
