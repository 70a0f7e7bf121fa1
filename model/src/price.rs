//! Comparing, showing and reading prices. Prices in different currencies are never compared.

use std::{cmp::Ordering, fmt, str::FromStr};

use crate::{item::Money, text::with_separators};

/// A person notices a difference between two prices from this share on, in hundredths of a percent. Restless shops move
/// their prices by up to 4 % without any sale.
pub const CLEAR_DIFFERENCE: i64 = 500;

/// Follows an amount in the currency `XXX`.
pub const UNKNOWN_CURRENCY: &str = " (currency unknown)";

/// What [`typed_percentage`] expects.
pub const PERCENTAGE: &str = "a percentage from 0 to 100, such as 10";

/// Currencies that are shown by their sign.
const SIGNS: [(&str, &str); 4] = [("EUR", "€"), ("GBP", "£"), ("USD", "$"), ("JPY", "¥")];

/// Decimal places of [`Money::micros`].
const PLACES: usize = 6;

impl Money {
    /// Returns the amount in millionths; none if it is no decimal number, or too large. Further digits are dropped.
    pub fn micros(&self) -> Option<i64> {
        let (whole, fraction) = self.amount.split_once('.').unwrap_or((&self.amount, ""));
        let is_plain =
            is_digits(whole.strip_prefix('-').unwrap_or(whole)) && (fraction.is_empty() || is_digits(fraction));
        if !is_plain {
            return None;
        }

        let digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(PLACES);
        let fraction = digits.fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0'));
        let fraction = if whole.starts_with('-') { -fraction } else { fraction };
        whole.parse::<i64>().ok()?.checked_mul(1_000_000)?.checked_add(fraction)
    }

    /// Returns the price with this amount in millionths. It has at least two decimal places.
    pub fn of_micros(micros: i64, currency: String) -> Self {
        let sign = if micros < 0 { "-" } else { "" };
        let size = micros.unsigned_abs();
        let mut fraction = size % 1_000_000;
        let mut places = PLACES;
        while places > 2 && fraction.is_multiple_of(10) {
            fraction /= 10;
            places -= 1;
        }
        Self { amount: format!("{sign}{}.{fraction:0places$}", size / 1_000_000), currency }
    }

    /// Compares two prices; none if their currencies differ, or one is no number.
    pub fn compare(&self, other: &Self) -> Option<Ordering> {
        (self.currency == other.currency).then(|| Some(self.micros()?.cmp(&other.micros()?)))?
    }

    /// Returns whether two prices are the same, such as `199` and `199.00`.
    pub fn is_same(&self, other: &Self) -> bool {
        self == other || self.compare(other) == Some(Ordering::Equal)
    }

    /// Returns the change from `old` to this price in hundredths of a percent: -2000 for a fall by a fifth. A change
    /// below one hundredth counts as one, so that it keeps its sign. Returns none if the prices cannot be compared, or
    /// `old` is not above zero.
    pub fn change_from(&self, old: &Self) -> Option<i64> {
        match self.whole_change_from(old)? {
            0 => self.compare(old).map(|order| order as i64),
            whole => Some(whole),
        }
    }

    /// As [`Money::change_from`], but always rounded towards zero.
    pub fn whole_change_from(&self, old: &Self) -> Option<i64> {
        if self.currency != old.currency {
            return None;
        }
        let old = i128::from(old.micros()?);
        let new = i128::from(self.micros()?);
        (old > 0).then(|| i64::try_from((new - old) * 10_000 / old).ok())?
    }
}

/// Returns the result of [`Money::change_from`] for people, such as `−20 %` or `+0.4 %`.
pub fn percent(change: i64) -> String {
    let sign = if change < 0 { '−' } else { '+' };
    let size = change.unsigned_abs();
    match size {
        0 => "0\u{a0}%".to_owned(),
        // The item is not free.
        9950..10_000 if change < 0 => format!("{sign}99\u{a0}%"),
        1..10 => format!("{sign}0.0{size}\u{a0}%"),
        10..95 => format!("{sign}0.{}\u{a0}%", (size + 5) / 10),
        _ => format!("{sign}{}\u{a0}%", size.saturating_add(50) / 100),
    }
}

/// Shows the amount with the sign or the code of its currency.
impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let amount = with_separators(&self.amount);
        let currency = &self.currency;
        match (SIGNS.iter().find(|(code, _)| code == currency), amount.strip_prefix('-')) {
            (Some((_, sign)), Some(amount)) => write!(f, "−{sign}{amount}"),
            (Some((_, sign)), None) => write!(f, "{sign}{amount}"),
            (None, _) if currency == "XXX" => write!(f, "{amount}{UNKNOWN_CURRENCY}"),
            (None, _) => f.write_str(format!("{amount}\u{a0}{currency}").trim()),
        }
    }
}

/// Reads a price that a user has typed, such as `200 EUR`, `€199.99` or `1.299,00 €`. The error says what to write.
impl FromStr for Money {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name = |char: char| char.is_alphabetic() || SIGNS.iter().any(|(_, sign)| sign.starts_with(char));
        let text = text.trim();
        let amount = text.trim_matches(is_name);
        let name = text.replacen(amount, "", 1).to_ascii_uppercase();
        let amount = typed_amount(amount)?;
        let is_code = name.len() == 3 && name.bytes().all(|byte| byte.is_ascii_uppercase());
        match SIGNS.iter().find(|(_, sign)| *sign == name) {
            Some((code, _)) => Ok(Self { amount, currency: (*code).to_owned() }),
            None if is_code => Ok(Self { amount, currency: name }),
            None => Err(format!("{text:?} needs the code of its currency, such as \"{amount} EUR\"")),
        }
    }
}

/// Reads a percentage that a user has typed, such as `10`, `2,5` or `10 %`. The error says what to write.
pub fn typed_percentage(text: &str) -> Result<f64, String> {
    let percent = text.trim().trim_end_matches('%').trim_end().replace(',', ".").parse::<f64>().ok();
    let percent = percent.filter(|percent| (0.0..=100.0).contains(percent));
    percent.map(f64::abs).ok_or_else(|| format!("expected {PERCENTAGE}, found {text:?}"))
}

/// Reads an amount that a user has typed, with a decimal point or comma. The error says what to write.
pub fn typed_amount(text: &str) -> Result<String, String> {
    let text = text.trim();
    let wrong = || format!("{text:?} is no amount: write a number such as 199 or 199.99");
    let (whole, fraction) = match text.rsplit_once(['.', ',']) {
        Some((whole, fraction)) if is_digits(fraction) => (whole, Some(fraction)),
        Some(_) => return Err(wrong()),
        None => (text, None),
    };
    let groups: Vec<_> = whole.split(|char: char| char.is_whitespace() || ".,'’".contains(char)).collect();
    if !groups.iter().all(|group| is_digits(group)) || groups.iter().skip(1).any(|group| group.len() != 3) {
        return Err(wrong());
    }
    let whole = groups.concat();
    let amount = match fraction {
        Some(fraction) if fraction.len() == 3 && whole != "0" => {
            return Err(format!("{text:?} is ambiguous: write {whole}{fraction} or {whole}.{fraction}0"));
        }
        Some(fraction) => format!("{whole}.{fraction}"),
        None => whole,
    };
    Money { amount: amount.clone(), currency: String::new() }.micros().map(|_| amount).ok_or_else(wrong)
}

/// Returns a number of JSON as an amount: without an exponent, and with whole cents. So 15.5 is `15.50`.
///
/// A floating-point number is rounded to 15 digits, because a computed 19.989999999999995 must not be below 19.99.
pub(crate) fn amount_of_number(number: &serde_json::Number) -> String {
    let float = number.as_f64().filter(|_| number.is_f64());
    let rounded = float.and_then(|float| format!("{float:.14e}").parse::<f64>().ok());
    let text = rounded.map_or_else(|| number.to_string(), |rounded| rounded.to_string());
    match text.split_once('.') {
        Some((whole, fraction)) => format!("{whole}.{fraction:0<2}"),
        None => text,
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn money(amount: &str, currency: &str) -> Money {
        Money { amount: amount.into(), currency: currency.into() }
    }

    #[test]
    fn prices_are_compared_exactly_and_only_within_a_currency() {
        assert_eq!(money("199", "EUR").compare(&money("199.00", "EUR")), Some(Ordering::Equal));
        assert_eq!(money("9.9", "EUR").compare(&money("10", "EUR")), Some(Ordering::Less));
        assert_eq!(money("-0.5", "EUR").micros(), Some(-500_000));
        assert_eq!(money("1", "EUR").compare(&money("2", "USD")), None);
        for amount in ["", ".", "1e3", "+1", "1.2.3", "on request", "1.ä", "99999999999999999999"] {
            assert_eq!(money(amount, "EUR").micros(), None, "{amount}");
        }
    }

    #[test]
    fn a_change_is_a_share_of_the_old_price() {
        let change = |old, new| money(new, "EUR").change_from(&money(old, "EUR")).map(percent);
        let shown = [("249", "199"), ("100", "100.4"), ("100", "99.97"), ("1", "3")].map(|(old, new)| change(old, new));
        assert_eq!(shown.map(Option::unwrap), ["−20\u{a0}%", "+0.4\u{a0}%", "−0.03\u{a0}%", "+200\u{a0}%"]);
        let shown =
            [("290", "289.99"), ("290", "290.01"), ("290", "0.01"), ("2", "2.0")].map(|(old, new)| change(old, new));
        assert_eq!(shown.map(Option::unwrap), ["−0.01\u{a0}%", "+0.01\u{a0}%", "−99\u{a0}%", "0\u{a0}%"]);
        assert_eq!(change("0", "1"), None);
        assert_eq!(money("1", "USD").change_from(&money("2", "EUR")), None);
    }

    #[test]
    fn a_typed_price_is_read_in_every_usual_form_or_refused() {
        for text in ["1299.50 EUR", "EUR 1299,50", "€1,299.50", " 1.299,50\u{a0}€", "1 299,50eur", "1'299.50 EUR"] {
            assert_eq!(text.parse(), Ok(money("1299.50", "EUR")), "{text}");
        }
        assert_eq!("0.125 KWD".parse(), Ok(money("0.125", "KWD")));
        for (text, advice) in [
            ("200", "currency"),
            ("200 euros", "currency"),
            ("€200 USD", "currency"),
            ("1,299 EUR", "ambiguous"),
            ("1.299 EUR", "ambiguous"),
            ("-5 EUR", "no amount"),
            ("1 2 EUR", "no amount"),
            ("EUR", "no amount"),
        ] {
            assert!(text.parse::<Money>().unwrap_err().contains(advice), "{text}");
        }
    }
}
