//! Text for searching and for people.

mod phrases;
mod words;

use serde_json::Value;
use unicode_normalization::UnicodeNormalization as _;

pub use self::{
    phrases::{Phrases, is_unspaced},
    words::{LANGUAGES, phrases_for},
};
use crate::item::Item;

/// Returns the first `len_max` characters of a text, with `…` after them if there are more.
pub fn shorten(text: &str, len_max: usize) -> String {
    match text.char_indices().nth(len_max) {
        Some((end, _)) => format!("{}…", text.split_at(end).0.trim_end()),
        None => text.to_owned(),
    }
}

/// Returns FNV-1a with 64 bits. Unlike the hash of the standard library, it is the same in every release.
pub fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, &byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

/// Returns a text in lower case and without accents, so that `Café` and `cafe` are equal.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut folded = String::with_capacity(text.len());
    // Only the accents of Latin, Greek and Cyrillic go. In other scripts, marks are vowels or change the consonant.
    let letters = text.nfd().filter(|char| !('\u{300}'..='\u{36f}').contains(char)).nfc();
    for letter in letters.flat_map(char::to_lowercase) {
        match letter {
            'ß' => folded.push_str("ss"),
            'æ' => folded.push_str("ae"),
            'œ' => folded.push_str("oe"),
            'ø' => folded.push('o'),
            'ł' => folded.push('l'),
            'đ' => folded.push('d'),
            'ı' => folded.push('i'),
            'ς' => folded.push('σ'),
            letter => folded.push(letter),
        }
    }
    folded
}

/// Returns the text that is searched: title and fields in lower case, one line each. The title is not repeated. Lines with
/// accents follow once more without them.
pub fn searchable(item: &Item) -> String {
    let mut text = item.title.to_lowercase();
    let title_len = text.find('\n').unwrap_or(text.len());
    for (_, value) in item.values() {
        push_text(&mut text, title_len, value);
    }
    if text.is_ascii() {
        return text;
    }

    let folded = |line: &str| Some(fold(line)).filter(|folded| folded != line);
    let plain: Vec<_> = text.lines().filter(|line| !line.is_ascii()).filter_map(folded).collect();
    plain.iter().fold(text, |text, line| text + "\n" + line)
}

/// Separates thousands by commas. A text that is no number stays as it is.
pub fn with_separators(number: &str) -> String {
    let (sign, unsigned) = number.strip_prefix('-').map_or(("", number), |unsigned| ("-", unsigned));
    let (whole, fraction) = unsigned.find('.').map_or((unsigned, ""), |point| unsigned.split_at(point));
    if whole.is_empty() || !whole.bytes().all(|byte| byte.is_ascii_digit()) {
        return number.to_owned();
    }
    let mut grouped = String::from(sign);
    for (place, digit) in whole.chars().enumerate() {
        if place > 0 && (whole.len() - place) % 3 == 0 {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped.push_str(fraction);
    grouped
}

/// Adds a line for each value, unless it equals the first line, which has `title_len` bytes.
fn push_text(text: &mut String, title_len: usize, value: &Value) {
    let line = match value {
        Value::Null => return,
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::String(string) => string.to_lowercase(),
        Value::Array(values) => return values.iter().for_each(|value| push_text(text, title_len, value)),
        Value::Object(map) => return map.values().for_each(|value| push_text(text, title_len, value)),
    };
    if text.get(..title_len) != Some(&line) {
        text.extend(["\n", &line]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accents_and_case_do_not_matter() {
        for (text, folded) in [
            ("Café CRÈME", "cafe creme"),
            ("Cafe\u{301}", "cafe"),
            ("Größe Łódź Øl İz", "grosse lodz ol iz"),
            ("ΚΑΦΈΣ καφές", "καφεσ καφεσ"),
            ("バス 한국 की", "バス 한국 की"),
        ] {
            assert_eq!(fold(text), folded);
        }
    }
}
