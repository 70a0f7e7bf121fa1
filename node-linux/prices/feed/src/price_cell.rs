//! Reads the price in a cell. Its decimal separator is that of the whole column, unless the column has both.
//!
//! One `5,50` makes `1,234` a price of 1.234. In a column with both separators, `5,50` and `7.50` are read with a
//! warning, and `1,234` makes its row bad.

use symphony_extract::locale::{Currency, Separator, Sign};
use symphony_feed::{
    cell::{Cell, NOT_COMPUTED},
    excerpt,
    values::{
        amount::Amount,
        money::{CellAmount, Unit, amount_of, is_withheld, read_label, sign_of},
    },
};
use symphony_model::item::Money;

/// Counts the decimal separators and collects the currencies in a column of prices.
#[derive(Debug, Default)]
pub(crate) struct PriceStatistics {
    points: u64,
    commas: u64,
    /// The first two signs of currencies that differ.
    signs: Vec<Sign>,
}

/// How the cells of a column are read.
#[derive(Debug)]
pub(crate) struct PriceColumn {
    separator: Option<Separator>,
    /// Whether some cells contradict the others.
    is_mixed: bool,
    /// The currencies for cells that name none, or only by a shared sign such as `$`. The best comes first.
    hints: Vec<Sign>,
}

/// A price, and whether something has stated its currency.
pub(crate) struct Price<'c> {
    pub(crate) money: Money,
    pub(crate) is_certain: bool,
    pub(crate) is_rounded: bool,
    pub(crate) unit: Option<Unit<'c>>,
}

impl PriceStatistics {
    /// Notes the price of a row, and the cell of its currency.
    pub(crate) fn add(&mut self, CellAmount { amount, sign, .. }: &CellAmount<'_>, currency: Option<&Cell>) {
        match amount.separator() {
            Some(Separator::Point) => self.points += 1,
            Some(Separator::Comma) => self.commas += 1,
            None => {}
        }
        if let Some(sign) =
            currency.and_then(sign_of).or(*sign).filter(|sign| self.signs.len() < 2 && !self.signs.contains(sign))
        {
            self.signs.push(sign);
        }
    }

    /// Decides how the column is read.
    ///
    /// `setting` is the decimal separator of the settings, and `stated` are currencies for the whole column.
    pub(crate) fn decide(self, setting: Option<Separator>, stated: impl Iterator<Item = Sign>) -> PriceColumn {
        let Self { points, commas, signs } = self;
        let usual = (points != commas).then_some(if points > commas { Separator::Point } else { Separator::Comma });
        let common = Some(signs).filter(|signs| signs.len() == 1).unwrap_or_default();
        let is_mixed = setting.is_none() && points > 0 && commas > 0;
        PriceColumn { separator: setting.or(usual), is_mixed, hints: stated.chain(common).collect() }
    }
}

impl PriceColumn {
    /// Returns the decimal separator, if the column leaves no doubt.
    pub(crate) fn separator(&self) -> Option<Separator> {
        self.separator.filter(|_| !self.is_mixed)
    }

    /// Returns whether a cell has another decimal separator than most of the column.
    pub(crate) fn has_rare_separator(&self, cell: &Cell) -> bool {
        self.is_mixed
            && amount_of(cell).and_then(|it| it.amount.separator()).is_some_and(|it| Some(it) != self.separator)
    }

    /// Returns the price in a cell; none if the supplier gives none. The error is the problem with its remedy.
    pub(crate) fn read<'c>(&self, cell: &'c Cell, currency: Option<Sign>) -> Result<Option<Price<'c>>, String> {
        let text = || excerpt(&cell.text);
        let Some(CellAmount { amount, sign, unit, .. }) = amount_of(cell) else {
            return match cell {
                _ if cell.lacks_result => Err(NOT_COMPUTED.to_owned()),
                _ if cell.is_percent => Err("a percentage is no price: correct the cell or its format".to_owned()),
                _ if is_withheld(cell) => Ok(None),
                _ => Err(format!("{:?} is no price: correct the cell, or leave it empty", text())),
            };
        };
        let own = amount.separator();
        let Some(micros) = amount.micros(if self.is_mixed { own } else { self.separator }) else {
            return Err(match own {
                None => {
                    format!("{:?} may have a decimal or a thousands separator: set `decimal` to \",\" or \".\"", text())
                }
                Some(_) => {
                    format!("{:?} has another decimal separator than the column: correct it, or `decimal`", text())
                }
            });
        };
        // Lists have 0 for products whose price is on request.
        if micros == 0 {
            return Ok(None);
        }

        let stated = || sign.iter().chain(&currency);
        let fits = |currency: &Currency| stated().all(|sign| sign.stands_for(*currency));
        let exact = stated().chain(&self.hints).filter_map(|sign| sign.only_currency()).find(fits);
        let usual = stated().chain(&self.hints).map(|sign| sign.usual_currency()).find(fits);
        let Some(currency) = exact.or(usual).or_else(|| stated().next().is_none().then_some(Currency::UNKNOWN)) else {
            return Err(format!("{:?} has another currency than the row's column of currencies: correct one", text()));
        };

        // Only the currency tells how far a number may be rounded.
        let rounded = cell.rounded(currency.minor_digits());
        let number = cell.is_number.then(|| Amount::from_number(&rounded)?.micros(None));
        let micros = number.flatten().unwrap_or(micros);
        Ok(Some(Price {
            money: Money::of_micros(micros, currency.code().to_owned()),
            is_certain: exact.is_some(),
            is_rounded: rounded != cell.text,
            unit,
        }))
    }
}

/// Returns whether the format of a number shows a text that is not understood, and may change the price.
pub(crate) fn has_unclear_label(cell: &Cell) -> bool {
    let has_meaning = |char: char| char.is_alphanumeric() || matches!(char, '%' | '‰');
    cell.label.as_deref().is_some_and(|label| label.contains(has_meaning) && read_label(label).1.is_none())
}
