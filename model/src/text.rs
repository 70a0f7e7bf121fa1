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

/// Separates the words of an item from its amounts. It is white space, so no word of a search has it.
pub const AMOUNTS_MARK: &str = "\x0b\x0c\x0b";

/// Longest amount, in bytes. A GTIN is a word.
const AMOUNT_SIZE_MAX: usize = 10;

/// Returns whether a text looks like a price or a count, or like a part of one.
pub fn is_amount(text: &str) -> bool {
    (1..=AMOUNT_SIZE_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// Returns the text that is searched: title and fields in lower case, one line each. The title is not repeated. Lines with
/// accents follow once more without them. Values that are [amounts](is_amount) come last, after [`AMOUNTS_MARK`], because
/// they change often.
pub fn searchable(item: &Item) -> String {
    let mut text = item.title.to_lowercase();
    let mut amounts = String::new();
    for (_, value) in item.values() {
        push_text((&mut text, &mut amounts), value);
    }
    let folded = |line: &str| Some(fold(line)).filter(|folded| folded != line);
    let plain: Vec<_> = text.lines().filter(|line| !line.is_ascii()).filter_map(folded).collect();
    let words = plain.iter().fold(text, |text, line| text + "\n" + line);
    let words = if words.contains(AMOUNTS_MARK) { words.replace('\x0b', " ") } else { words };
    words + "\n" + AMOUNTS_MARK + &amounts + "\n"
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

fn push_text((words, amounts): (&mut String, &mut String), value: &Value) {
    let line = match value {
        Value::Null => return,
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::String(string) => string.to_lowercase(),
        Value::Array(values) => return values.iter().for_each(|value| push_text((words, amounts), value)),
        Value::Object(map) => return map.values().for_each(|value| push_text((words, amounts), value)),
    };
    if is_amount(&line) {
        amounts.extend(["\n", &line]);
    } else if words.split('\n').next() != Some(&line) {
        words.extend(["\n", &line]);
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
