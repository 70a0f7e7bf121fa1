//! Reads prices: `€ 1.234,50`, `$49<sup>95</sup>`, `<del>£12</del> £9`, `CHF 12.–`.
//!
//! An element is flattened into a line that keeps its edges and styles. `amount` finds the numbers in it with their
//! signs and labels, and `price` chooses among them.
//!
//! A parser of plain text would not do, because the text of a page no longer shows what is crossed out or hidden.
//!
//! An unknown currency is `XXX`. `1.234` and `1,234` are usually read as thousands. A crossed-out amount becomes
//! `old_price`, unless only a style sheet crosses it out.

mod amount;
mod price;

use std::{cmp::Ordering, fmt};

use scraper::ElementRef;
use serde_json::{Value, json};
use symphony_model::item::Money;

use crate::{
    line::Line,
    locale::{Currency, Locale, Separator, sign::Sign},
    number::decimal::{Decimal, ambiguous_separator},
    style::{announces_other_amount, is_hidden},
};
pub use crate::{locale::sign::has_currency, style::is_crossed_out};

/// Most crossed-out or hidden prices that are passed over among the matches of a selector.
const PASSED_MAX: usize = 64;

/// A price as a page states it. An item stores it as [`Money`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StatedPrice {
    /// A decimal number with a point and the currency's usual number of decimal digits: `12.30`.
    pub amount: String,
    /// [`Currency::UNKNOWN`] if nothing names it.
    pub currency: Currency,
}

impl StatedPrice {
    /// Returns `{"amount":"12.30","currency":"EUR"}`.
    pub fn to_json(&self) -> Value {
        json!(Money { amount: self.amount.clone(), currency: self.currency.code().to_owned() })
    }

    /// Returns the amount as a number, for comparisons.
    pub fn value(&self) -> f64 {
        self.amount.parse().unwrap_or_default()
    }

    /// Compares the amounts, whatever their currencies.
    pub fn cmp_amount(&self, other: &Self) -> Ordering {
        self.value().total_cmp(&other.value())
    }
}

/// The prices that an element or a text shows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    /// The price to pay.
    pub price: Option<StatedPrice>,
    /// A crossed-out or former price beside it.
    pub old_price: Option<StatedPrice>,
    /// Why `price` may be wrong, or why an amount was not taken for it.
    pub doubt: Option<Doubt>,
}

/// Why a price may be wrong. It is displayed as a sentence that names the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Doubt {
    /// Nothing names the currency, or the hints disagree.
    Currency,
    /// A separator may be decimal or separate thousands.
    Separator,
    /// Several amounts could be the price.
    SeveralPrices,
    /// Digits side by side may be one amount or two.
    Digits,
    /// The only amount is crossed out or hidden.
    NotShown,
    /// The words around the only amount suggest a discount, a fee or a count.
    NoPrice,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Currency => "the page does not make the currency clear; set `currency` for the site",
            Self::Separator => "an amount like 1.234 may have thousands or decimal digits; set `decimal` for the site",
            Self::SeveralPrices => "several amounts could be the price; use a narrower selector",
            Self::Digits => "digits side by side may be one amount or two; use a narrower selector",
            Self::NotShown => "the only amount is crossed out or hidden; if it is meant, select its own element",
            Self::NoPrice => {
                "the amount may be a discount, a fee or a count; if it is meant, select it without its label"
            }
        })
    }
}

/// Reads the price that an element shows. It does not matter whether the element itself is crossed out or hidden.
pub fn from_element(element: ElementRef<'_>, locale: &Locale<'_>) -> Reading {
    price::read(&Line::from_element(element), locale, None, announces_other_amount(element))
}

/// Reads the first price among the matches of a selector. It prefers the matches that the fewest elements cross out or
/// hide, counting the match and its ancestors.
pub fn from_matches<'a>(matches: impl Iterator<Item = ElementRef<'a>>, locale: &Locale<'_>) -> Reading {
    let mut passed = Vec::new();
    let mut without_price = Reading::default();
    for element in matches {
        let reading = from_element(element, locale);
        if reading.price.is_none() {
            if without_price.doubt.is_none() {
                without_price = reading;
            }
            continue;
        }
        let upwards = std::iter::once(element).chain(element.ancestors().filter_map(ElementRef::wrap));
        let flaws = upwards.map(|it| usize::from(is_crossed_out(it)) + usize::from(is_hidden(it))).sum::<usize>()
            + usize::from(matches!(reading.doubt, Some(Doubt::NotShown | Doubt::NoPrice)));
        passed.push((flaws, reading));
        if flaws == 0 || passed.len() > PASSED_MAX {
            break;
        }
    }
    passed.into_iter().min_by_key(|(flaws, _)| *flaws).map_or(without_price, |(_, reading)| reading)
}

/// Reads the price in a text for people.
pub fn from_text(text: &str, locale: &Locale<'_>) -> Reading {
    price::read(&Line::from_text(text), locale, None, false)
}

/// Reads a value for machines, with the code or sign that the data gives as its currency.
///
/// In a plain number, a point is decimal, as schema.org says. Anything else is read like [`from_text`].
pub fn from_data(amount: &str, currency: Option<&str>, locale: &Locale<'_>) -> Reading {
    let stated = currency.map(str::trim).filter(|it| !it.is_empty()).map(|name| {
        let spelled = || Sign::starting(name).filter(|(_, rest)| rest.is_empty()).map(|(sign, _)| sign);
        name.parse().map(Sign::from_currency).ok().or_else(spelled).unwrap_or(Sign::from_currency(Currency::UNKNOWN))
    });
    let amount = amount.trim();
    let Some(mut decimal) = plain_number(amount) else {
        return price::read(&Line::from_text(amount), locale, stated, false);
    };
    let (currency, is_certain) = locale.currency(stated);
    let mut doubt = (!is_certain).then_some(Doubt::Currency);
    // Some shops write `19.990` for thousands of a currency that has no fractions.
    if currency.has_whole_prices() && ambiguous_separator(amount).is_some() {
        match locale.settings().decimal {
            Some(Separator::Comma) => decimal = decimal.scaled(3),
            Some(Separator::Point) => {}
            None => doubt = doubt.or(Some(Doubt::Separator)),
        }
    }
    price::money(decimal, currency).map(|it| Reading { price: Some(it), old_price: None, doubt }).unwrap_or_default()
}

/// Reads a number as JSON writes it.
fn plain_number(text: &str) -> Option<Decimal> {
    let number = text.parse::<f64>().ok().filter(|it| it.is_finite())?;
    // Exponents are expanded, and the noise of binary fractions is rounded away: 19.990000000000002.
    let is_noisy = text.contains(['e', 'E']) || text.split_once('.').is_some_and(|(_, fraction)| fraction.len() > 10);
    let digits = if is_noisy { format!("{:.8}", number.abs()) } else { text.trim_start_matches(['+', '-']).to_owned() };
    Some(Decimal { negative: number < 0.0, ..Decimal::read(&digits, true)? })
}
