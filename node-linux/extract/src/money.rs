//! Reads amounts of money: `€ 1.234,50`, `1,234.50 USD`, `12.30 €`, `£5`, `CHF 12.–`.

use std::{cmp::Ordering, fmt};

use scraper::ElementRef;
use serde_json::{Value, json};

use crate::{
    locale::{Currency, Locale},
    text::text_of,
};

use crate::number::{Decimal, ThreeDigits, find, is_negative};

/// An amount of money.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Money {
    /// A decimal number with a point and the currency's usual number of decimal digits: `12.30`.
    pub amount: String,
    /// [`Currency::UNKNOWN`] if nothing names it.
    pub currency: Currency,
}

impl Money {
    /// Returns `{"amount":"12.30","currency":"EUR"}`.
    pub fn to_json(&self) -> Value {
        json!({ "amount": self.amount, "currency": self.currency.code() })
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
    pub price: Option<Money>,
    /// A crossed-out or former price beside it.
    pub old_price: Option<Money>,
    /// Why `price` may be wrong.
    pub doubt: Option<Doubt>,
}

/// Why a price may be wrong. It is displayed as a sentence that names the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Doubt {
    /// Nothing names the currency.
    Currency,
    /// A separator may be decimal or separate thousands.
    Separator,
    /// Several amounts could be the price.
    SeveralPrices,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Currency => "the currency is unknown; set `currency` for the site",
            Self::Separator => "the separator may be decimal or separate thousands; set `decimal` for the site",
            Self::SeveralPrices => "several amounts could be the price; use a narrower selector",
        })
    }
}

/// Reads the price that an element shows.
pub fn of_element(element: ElementRef<'_>, locale: &Locale<'_>) -> Reading {
    of_text(&text_of(element), locale)
}

/// Reads the first price among the matches of a selector.
pub fn of_matches<'a>(matches: impl Iterator<Item = ElementRef<'a>>, locale: &Locale<'_>) -> Reading {
    matches.map(|it| of_element(it, locale)).find(|it| it.price.is_some()).unwrap_or_default()
}

/// Reads the price in a text for people.
pub fn of_text(text: &str, _locale: &Locale<'_>) -> Reading {
    let price = money(text).and_then(|it| {
        let currency = it.get("currency")?.as_str()?.parse().unwrap_or(Currency::UNKNOWN);
        Some(Money { amount: it.get("amount")?.as_str()?.to_owned(), currency })
    });
    Reading { price, ..Reading::default() }
}

/// Reads a value for machines, in which a point is decimal.
pub fn of_data(amount: &str, currency: Option<&str>, locale: &Locale<'_>) -> Reading {
    let plain = amount.contains('.') && amount.parse::<f64>().is_ok();
    of_text(&format!("{amount}{} {}", if plain { "0000" } else { "" }, currency.unwrap_or_default()), locale)
}

/// Returns whether the element itself is crossed out.
pub fn is_crossed_out(element: ElementRef<'_>) -> bool {
    matches!(element.value().name(), "del" | "s" | "strike")
}

/// Returns whether a text has the sign, word or code of a currency.
pub fn has_currency(text: &str) -> bool {
    MARKS.iter().any(|(mark, _)| text.contains(mark)) || CODES.iter().any(|code| text.contains(code))
}

/// Code of ISO 4217 for "no currency". It is used if there is no currency, or a sign that several currencies share.
const UNKNOWN: &str = "XXX";

/// Returns the first amount in a text as `{"amount":"12.30","currency":"EUR"}`, with the usual number of decimal
/// digits. Without a currency in the text, returns the first number with the currency `XXX`. `$` means US dollar, and
/// `¥` yen.
///
/// A single separator before exactly three digits separates thousands, unless the currency has three decimal digits.
fn money(text: &str) -> Option<Value> {
    let numbers = find(text);
    let (number, currency) = numbers
        .iter()
        .find_map(|number| Some((number, currency(number.before, number.after)?)))
        .or_else(|| Some((numbers.first()?, UNKNOWN)))?;
    let minor = minor_digits(currency);
    let decimal = number.read(if minor == 3 { ThreeDigits::Decimal } else { ThreeDigits::Group })?;
    let (before, _) = strip_mark_behind(number.before);
    let negative = is_negative(before) || is_negative(number.before);
    let zero = decimal.whole == "0" && decimal.fraction.bytes().all(|digit| digit == b'0');
    let decimal = Decimal { negative: negative && !zero, fraction: fit(decimal.fraction, minor), ..decimal };
    Some(json!({ "amount": decimal.to_string(), "currency": currency }))
}

/// Returns the decimal digits that the currency has, and more only if they are not zero.
fn fit(mut fraction: String, minor: usize) -> String {
    while fraction.len() > minor && fraction.ends_with('0') {
        fraction.pop();
    }
    while fraction.len() < minor {
        fraction.push('0');
    }
    fraction
}

/// Prefers a code over a sign: `$5 CAD`.
fn currency(before: &str, after: &str) -> Option<&'static str> {
    let before = before.trim_end_matches(|c: char| c.is_whitespace() || matches!(c, '-' | '−'));
    let after = strip_dash(after).trim_start();
    code_behind(before)
        .or_else(|| code_ahead(after))
        .or_else(|| strip_mark_behind(before).1)
        .or_else(|| mark_ahead(after))
}

/// Removes the dash of prices without cents: `12,-` or `12.–`.
fn strip_dash(after: &str) -> &str {
    match after.strip_prefix(['.', ',']) {
        Some(rest) if rest.starts_with(['-', '–', '—']) => rest.trim_start_matches(['-', '–', '—']),
        _ => after,
    }
}

fn code_behind(before: &str) -> Option<&'static str> {
    let start = before.len().checked_sub(3)?;
    let code = CODES.iter().find(|code| before.get(start..) == Some(code))?;
    let apart = before.get(..start)?.chars().next_back().is_none_or(|c| !c.is_alphanumeric());
    apart.then_some(code)
}

fn code_ahead(after: &str) -> Option<&'static str> {
    let code = CODES.iter().find(|code| after.starts_with(**code))?;
    let apart = after.chars().nth(3).is_none_or(|c| !c.is_alphanumeric());
    apart.then_some(code)
}

fn strip_mark_behind(before: &str) -> (&str, Option<&'static str>) {
    let trimmed = before.trim_end_matches(|c: char| c.is_whitespace() || matches!(c, '-' | '−'));
    let hit = MARKS.iter().find_map(|(mark, code)| {
        let rest = trimmed.strip_suffix(mark)?;
        let word = mark.chars().next().is_some_and(char::is_alphabetic);
        (!word || rest.chars().next_back().is_none_or(|c| !c.is_alphanumeric())).then_some((rest, *code))
    });
    match hit {
        Some((rest, code)) => (rest, Some(code)),
        None => (before, None),
    }
}

fn mark_ahead(after: &str) -> Option<&'static str> {
    MARKS.iter().find_map(|(mark, code)| {
        let rest = after.strip_prefix(mark)?;
        let word = mark.chars().next_back().is_some_and(char::is_alphabetic);
        (!word || rest.chars().next().is_none_or(|c| !c.is_alphanumeric())).then_some(*code)
    })
}

/// Returns the decimal digits of a currency (ISO 4217).
fn minor_digits(currency: &str) -> usize {
    match currency {
        "CLP" | "ISK" | "JPY" | "KRW" | "PYG" | "UGX" | "VND" | "XAF" | "XOF" | "XPF" => 0,
        "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
        _ => 2,
    }
}

/// Signs and words. Longer ones come before those that they contain. `kr` is missing, because three currencies share
/// it.
const MARKS: &[(&str, &str)] = &[
    ("NZ$", "NZD"),
    ("HK$", "HKD"),
    ("NT$", "TWD"),
    ("US$", "USD"),
    ("CA$", "CAD"),
    ("AU$", "AUD"),
    ("MX$", "MXN"),
    ("A$", "AUD"),
    ("C$", "CAD"),
    ("R$", "BRL"),
    ("S$", "SGD"),
    ("$", "USD"),
    ("€", "EUR"),
    ("£", "GBP"),
    ("¥", "JPY"),
    ("₹", "INR"),
    ("₩", "KRW"),
    ("₽", "RUB"),
    ("₺", "TRY"),
    ("₴", "UAH"),
    ("₫", "VND"),
    ("₪", "ILS"),
    ("₦", "NGN"),
    ("₱", "PHP"),
    ("₸", "KZT"),
    ("฿", "THB"),
    ("zł", "PLN"),
    ("Kč", "CZK"),
    ("Ft", "HUF"),
    ("lei", "RON"),
    ("лв.", "BGN"),
    ("лв", "BGN"),
    ("Fr.", "CHF"),
    ("SFr.", "CHF"),
    ("euros", "EUR"),
    ("euro", "EUR"),
    ("Euro", "EUR"),
    ("eur", "EUR"),
    ("Eur", "EUR"),
];

/// Current codes of ISO 4217.
pub(crate) const CODES: &[&str] = &[
    "AED", "AFN", "ALL", "AMD", "AOA", "ARS", "AUD", "AWG", "AZN", "BAM", "BBD", "BDT", "BGN", "BHD", "BIF", "BMD",
    "BND", "BOB", "BRL", "BSD", "BTN", "BWP", "BYN", "BZD", "CAD", "CDF", "CHF", "CLP", "CNY", "COP", "CRC", "CUP",
    "CVE", "CZK", "DJF", "DKK", "DOP", "DZD", "EGP", "ERN", "ETB", "EUR", "FJD", "FKP", "GBP", "GEL", "GHS", "GIP",
    "GMD", "GNF", "GTQ", "GYD", "HKD", "HNL", "HTG", "HUF", "IDR", "ILS", "INR", "IQD", "IRR", "ISK", "JMD", "JOD",
    "JPY", "KES", "KGS", "KHR", "KMF", "KPW", "KRW", "KWD", "KYD", "KZT", "LAK", "LBP", "LKR", "LRD", "LSL", "LYD",
    "MAD", "MDL", "MGA", "MKD", "MMK", "MNT", "MOP", "MRU", "MUR", "MVR", "MWK", "MXN", "MYR", "MZN", "NAD", "NGN",
    "NIO", "NOK", "NPR", "NZD", "OMR", "PAB", "PEN", "PGK", "PHP", "PKR", "PLN", "PYG", "QAR", "RON", "RSD", "RUB",
    "RWF", "SAR", "SBD", "SCR", "SDG", "SEK", "SGD", "SHP", "SLE", "SOS", "SRD", "SSP", "STN", "SYP", "SZL", "THB",
    "TJS", "TMT", "TND", "TOP", "TRY", "TTD", "TWD", "TZS", "UAH", "UGX", "USD", "UYU", "UZS", "VES", "VND", "VUV",
    "WST", "XAF", "XCD", "XOF", "XPF", "YER", "ZAR", "ZMW", "ZWG",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_is_read_whatever_the_place_it_comes_from() {
        let cases = [
            ("€ 1.234,50", "1234.50", "EUR"),
            ("1,234.50 USD", "1234.50", "USD"),
            ("12.30 €", "12.30", "EUR"),
            ("£5", "5.00", "GBP"),
            ("€1.234", "1234.00", "EUR"),
            ("$1,234", "1234.00", "USD"),
            ("KWD 1.234", "1.234", "KWD"),
            ("1 234,50\u{a0}€", "1234.50", "EUR"),
            ("CHF 1'234.50", "1234.50", "CHF"),
            ("Fr. 12.–", "12.00", "CHF"),
            ("12,- €", "12.00", "EUR"),
            ("₹12,34,567.00", "1234567.00", "INR"),
            ("¥1,200", "1200", "JPY"),
            ("¥ 980", "980", "JPY"),
            ("-€5.00", "-5.00", "EUR"),
            ("€ -5", "-5.00", "EUR"),
            ("- 5,20 EUR", "-5.20", "EUR"),
            ("-€0.00", "0.00", "EUR"),
            ("Price: US$ 9.99 incl. VAT", "9.99", "USD"),
            ("$5 CAD", "5.00", "CAD"),
            ("2 for €5", "5.00", "EUR"),
            ("Was £12.00 Now £9.00", "12.00", "GBP"),
            ("€5 – €8", "5.00", "EUR"),
            ("All 7 for 12.30 EUR", "12.30", "EUR"),
            ("129,00 zł", "129.00", "PLN"),
            ("1 299 Kč", "1299.00", "CZK"),
            ("199 kr", "199.00", "XXX"),
            ("12.30", "12.30", "XXX"),
            ("EUR 0,1234", "0.1234", "EUR"),
            ("19.9900 EUR", "19.99", "EUR"),
            ("5 euros", "5.00", "EUR"),
            ("5 Euromillions", "5.00", "XXX"),
        ];
        for (text, amount, currency) in cases {
            assert_eq!(money(text), Some(json!({ "amount": amount, "currency": currency })), "{text:?}");
        }
        for text in ["", "free", "€", "call us", "1.2.3 €"] {
            assert_eq!(money(text), None, "{text:?}");
        }
    }
}
