//! Splits a heading or a sentence into the words that the lists of the vocabulary have, and finds its currencies.

use symphony_extract::locale::Sign;
use symphony_model::text::fold;

use super::is_in;

/// Words that are also found inside others, as in "Listenpreis". The first that a word contains counts, so "prices"
/// must precede "price".
const ROOTS: [&str; 9] = ["prices", "price", "preise", "preis", "prijzen", "prijs", "prix", "precios", "precio"];

/// Other headings that are written as one word.
const COMPOUNDS: [(&str, &str); 6] =
    [("ek", "netto"), ("vk", "netto"), ("vk", "brutto"), ("unit", "cost"), ("tarif", "ht"), ("pu", "ttc")];

/// Returns the folded words of a text, without its currencies. "netPrice" and "Listenpreis" are two words each, "1.000"
/// and "R.R.P." are one, and "/" counts as one.
pub fn words(text: &str) -> Vec<String> {
    // The headings of a Google Merchant feed begin with "g:", which must not be read as the unit gram.
    let chars: Vec<_> = text.strip_prefix("g:").unwrap_or(text).chars().collect();
    let is_digit = |at: usize| chars.get(at).is_some_and(char::is_ascii_digit);
    let is_letter = |at: usize| chars.get(at).is_some_and(|char| char.is_alphabetic());
    let is_initial = |at: usize| is_letter(at) && !is_letter(at.wrapping_sub(1)) && !is_letter(at + 1);
    let mut spaced = String::new();
    let mut last = ' ';
    for (at, char) in chars.iter().copied().enumerate() {
        let groups_digits = last.is_ascii_digit() && (1..=3).all(|step| is_digit(at + step)) && !is_digit(at + 4);
        match char {
            '.' | ',' | ' ' | '\'' if groups_digits => continue,
            '.' if is_initial(at.wrapping_sub(1)) && is_initial(at + 1) => continue,
            '%' => spaced.push_str(" percent "),
            '/' => spaced.push_str(" / "),
            // The units "m2" and "m³" are one word each.
            '²' | '³' | '2' | '3' if last == 'm' && !is_digit(at + 1) => spaced.push(char),
            // Punctuation separates words, but a combining accent belongs to its letter.
            _ if !char.is_alphanumeric() && !('\u{300}'..='\u{36f}').contains(&char) => spaced.push(' '),
            // "100pcs" is two words.
            _ if char.is_numeric() != last.is_numeric() => spaced.extend([' ', char]),
            // "MwSt" is one word.
            _ if last.is_lowercase() && char.is_uppercase() && !spaced.ends_with("Mw") => spaced.extend([' ', char]),
            _ => spaced.push(char),
        }
        last = char;
    }

    let mut words = Vec::new();
    for word in spaced.split_whitespace().filter(|word| money_word(word).is_none()).map(fold) {
        if let Some(parts) = COMPOUNDS.iter().find(|(first, second)| word.strip_prefix(first) == Some(second)) {
            words.extend([parts.0, parts.1].map(str::to_owned));
            continue;
        }
        match ROOTS.iter().find_map(|root| Some((*root, word.split_once(root)?))) {
            // "Preiseinheit" and "Preiserhöhung" keep their "e".
            Some(("preise", (before, after))) if !after.is_empty() => {
                words.extend([before.to_owned(), "preis".to_owned(), format!("e{after}")]);
            }
            Some((root, (before, after))) => words.extend([before, root, after].map(str::to_owned)),
            None => words.push(word),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Returns the parts of a text between spaces and punctuation.
pub fn split_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| char.is_whitespace() || "()[]（）_-/,.:;*".contains(char)).filter(|word| !word.is_empty())
}

/// Returns the first currency that a heading names.
pub fn currency_in(text: &str) -> Option<Sign> {
    split_words(text).find_map(money_word)
}

/// Returns the currency that a word is. Signs with another meaning, such as "ALL", do not count. Nor do words of one or
/// two ASCII letters, such as "Fr" or "Rs", which may mean anything in a heading.
pub fn currency_of_word(word: &str) -> Option<Sign> {
    Sign::whole(word).filter(|sign| !sign.is_weak() && (word.len() > 2 || !word.chars().all(char::is_alphabetic)))
}

/// Returns the currency that a word is, unless it also means a weight.
fn money_word(word: &str) -> Option<Sign> {
    currency_of_word(word).filter(|_| !is_in("peso pesos", &fold(word)))
}
