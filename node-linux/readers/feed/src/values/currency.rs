//! Recognizes a currency in a cell whose column may hold anything.

use symphony_extract::locale::Sign;

use super::money::{has_digit, sign_of};
use crate::{
    cell::Cell,
    vocabulary::{compact, is_in, is_unit},
};

/// Longest name of a currency, in bytes.
const SIZE_MAX: usize = 20;

/// Codes and signs of currencies that lists more often use for units, sizes and goods.
const OTHER_WORDS: &str = "all top cup kgs gel mop sos std amd ft fr rm sr ks km lb pound pounds";

/// Names of currencies, without spaces and in the singular.
const NAMES: [(&str, &str); 7] = [
    ("USD", "usdollar"),
    ("CAD", "canadiandollar"),
    ("AUD", "australiandollar"),
    ("GBP", "sterling poundsterling poundssterling britishpound"),
    ("CHF", "swissfranc schweizerfranken"),
    ("JPY", "japaneseyen"),
    ("CNY", "chineseyuan renminbi"),
];

/// Returns the currency that is the whole text of a cell, apart from a unit as in `USD/m`.
pub fn named_by(cell: &Cell) -> Option<Sign> {
    let text = cell.text.as_str();
    if text.len() > SIZE_MAX || has_digit(cell) {
        return None;
    }
    let text = match text.split_once('/') {
        Some((currency, unit)) if is_unit(&compact(unit)) => currency.trim_end(),
        _ => code_of_name(text).unwrap_or(text),
    };

    let sign = sign_of(&Cell::from_text(text))?;
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_uppercase());
    let is_letter = text.chars().count() == 1 && text.starts_with(char::is_uppercase);
    let lowercase = text.to_lowercase();
    let is_word = is_letter || sign.is_weak() || is_in("pen try mad bob cop", &lowercase);
    ((is_code || !is_word) && !is_in(OTHER_WORDS, &lowercase)).then_some(sign)
}

fn code_of_name(text: &str) -> Option<&'static str> {
    let name = compact(text);
    NAMES.iter().find(|(_, names)| is_in(names, name.trim_end_matches('s'))).map(|(code, _)| *code)
}
