//! Decides which currency a row gets from the objects around it. The statement nearest to the price counts.

use std::cmp::Reverse;

use symphony_model::feed::{ColumnRole, FeedSettings};

use super::members::Member;
use crate::{
    cell::Cell,
    formats::names,
    refusal::{Refusal, quoted},
    values::price::{has_digit, sign_of},
};

/// The heading of the column for a currency from outside the rows.
pub(super) const HEADING: &str = "currency";

/// A currency outside the rows.
#[derive(Clone)]
pub(super) struct StatedCurrency {
    path: String,
    cell: Cell,
}

/// The different currencies that are nearest to an array.
pub(super) struct ArrayCurrency {
    nearest: Vec<StatedCurrency>,
    /// The heading of the price, as far as it is known before the columns are chosen.
    price_heading: String,
}

impl StatedCurrency {
    /// Returns none unless the value is the currency of prices. `"currency": {"code": "EUR"}` counts too.
    pub(super) fn parse(path: &str, value: &str) -> Option<Self> {
        let cell = Cell::from_text(value);
        let is_named = path.rsplit('/').take(2).any(is_currency) && !names::has_other_price_in(path);
        (is_named && is_code(&cell)).then(|| Self { path: path.to_owned(), cell })
    }

    /// Returns the number of the objects that are around both this currency and an array.
    fn shared_depth(&self, array: &str) -> usize {
        self.path.split('/').zip(array.split('/')).take_while(|(own, other)| own == other).count()
    }

    fn distance(&self, array: &str) -> impl Ord + use<> {
        let depth = self.path.split('/').position(is_currency);
        // A symbol such as "kr" may stand beside the code.
        let is_symbol = self.cell.text.len() != 3;
        (Reverse(self.shared_depth(array)), depth, is_symbol)
    }
}

impl ArrayCurrency {
    /// Returns none if no currency applies to the array. One that is nearer to another of the `priced` arrays does not.
    pub(super) fn find(
        stated: &[StatedCurrency],
        array: &str,
        priced: &[&str],
        settings: &FeedSettings,
    ) -> Option<Self> {
        let applies =
            |it: &&StatedCurrency| priced.iter().all(|other| it.shared_depth(other) <= it.shared_depth(array));
        let mut nearest: Vec<_> = stated.iter().filter(applies).cloned().collect();
        let least = nearest.iter().map(|it| it.distance(array)).min()?;
        nearest.retain(|it| it.distance(array) == least);
        nearest.dedup_by_key(|it| it.cell.text.to_uppercase());

        let price_heading = settings.columns.get(&ColumnRole::Price).map_or("price", String::as_str).to_owned();
        let is_settled = settings.currency.is_some() || price_heading.is_empty();
        (nearest.len() == 1 || !is_settled).then_some(Self { nearest, price_heading })
    }

    /// Returns a row's cell in the column of currencies. Refuses a row that depends on an ambiguous currency.
    pub(super) fn cell_for(&self, row: &[Member]) -> Result<Cell, Refusal> {
        match (within_price(row, &self.price_heading), self.nearest.as_slice()) {
            (Some(own), _) => Ok(own),
            (None, [only]) => Ok(only.cell.clone()),
            (None, several) => {
                let paths = quoted(several.iter().map(|it| it.path.as_str()));
                Err(Refusal(format!("the JSON states different currencies in {paths}: set `currency`")))
            }
        }
    }
}

pub(super) fn is_currency(name: &str) -> bool {
    names::is_in(names::CURRENCIES, &names::plain(name))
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
