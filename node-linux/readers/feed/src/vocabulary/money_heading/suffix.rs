//! Reads the number of pieces that an amount is for.
//!
//! A *unit* has a cell of its own, such as "per 100 pcs". A *suffix* follows an amount in its cell, such as "/100 m net".

use std::sync::LazyLock;

use symphony_model::text::fold;

use super::{
    scale::{PER, count_of},
    tax::{GROSS, NET, TAX, WITH, WITHOUT},
};
use crate::{
    memo::Memo,
    vocabulary::{
        MEASURES, WordSet, is_in, is_unit,
        words::{currency_in, words},
    },
};

/// Reads the unit of a price, such as "100", "per 100 pcs" or "m", as a number of pieces. Returns none if it is no
/// unit.
pub fn pieces_of_unit(text: &str) -> Option<u32> {
    static KNOWN: LazyLock<Memo<Option<u32>>> = LazyLock::new(Memo::default);
    KNOWN.get(text, || parse_unit(text))
}

/// Returns whether a word can start what follows the amount of a price, as in "1.20 per m" or "1.20 net".
pub fn starts_suffix(word: &str) -> bool {
    static WORDS: WordSet = WordSet::new(&[PER, NET, GROSS, WITH, WITHOUT, "each ea"]);
    WORDS.contains(&fold(word.trim_matches(['(', ')', '.'])))
}

/// Reads what follows the amount of a price as a number of pieces. Returns none if it has an unknown word.
pub(crate) fn pieces_of_suffix(suffix: &str) -> Option<u32> {
    static KNOWN: LazyLock<Memo<Option<u32>>> = LazyLock::new(Memo::default);
    KNOWN.get(suffix, || parse_suffix(suffix))
}

fn parse_unit(text: &str) -> Option<u32> {
    let words = words(text);
    let words: Vec<_> = words.iter().map(String::as_str).skip_while(|word| is_in(PER, word)).collect();
    let is_word = |word: &&str| word.chars().next().is_some_and(char::is_alphabetic);
    match words.split_first().and_then(|(first, rest)| Some((count_of(first)?, rest))) {
        // "100 g" is the size of one piece, and not 100 pieces.
        Some((_, [unit, ..])) if is_in(MEASURES, unit) => Some(1),
        // Only words may follow the count, as in "100 pcs".
        Some((count, rest)) => rest.iter().all(is_word).then_some(count.max(1)),
        // A unit without a count, such as "m", is one piece.
        None => words.iter().all(is_word).then_some(1),
    }
}

fn parse_suffix(suffix: &str) -> Option<u32> {
    // A suffix is a unit and then words about tax, as in "per 100 pcs excl. 19 % VAT". Either part may be missing.
    let words = words(suffix);
    let is_about_tax = |word: &&String| [NET, GROSS, WITH, WITHOUT, TAX].iter().any(|list| is_in(list, word));
    let (unit, tax) = words.split_at(words.iter().position(|word| is_about_tax(&word)).unwrap_or(words.len()));

    // The second part may have a rate, but no other word or number. A currency would begin another price.
    let is_rate = |word: &String| word == "percent" || count_of(word).is_some();
    let has_rate = tax.iter().any(|word| word == "percent");
    let is_only_tax = tax.iter().all(|word| is_about_tax(&word) || (has_rate && is_rate(word)));
    let pieces = pieces_of_unit(&unit.join(" ")).filter(|_| is_only_tax && currency_in(suffix).is_none())?;

    // "5/7" may be two prices. So a count without a word such as "pcs" must be large and round. The divisors of a
    // million serve as the round numbers: 100, 250, 500 and 1000 are among them, but 120 and 199 are not.
    let has_unit = unit.iter().any(|word| is_unit(word));
    let is_round = pieces >= 100 && 1_000_000_u32.is_multiple_of(pieces);
    let is_clear = has_unit || unit.is_empty() || is_round;
    is_clear.then_some(pieces)
}
