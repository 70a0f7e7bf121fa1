//! The scale of an amount says how it relates to one piece: it may be in cents, or for 100 pieces.

use super::YEARS;
use crate::vocabulary::{MEASURES, is_in, is_unit, words::words};

pub(super) const PER: &str = "per pro je par por pour za за /";

pub(super) const CENTS: &str =
    "cent cents ct eurocent eurocents pence centimes centimos centavos centesimi centen groszach коп";

/// How the amounts of a column relate to the price of one piece.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Scale {
    /// Whether an amount counts cents.
    pub is_in_cents: bool,
    /// The pieces that an amount is for.
    pub per: Option<u32>,
}

impl Scale {
    /// Reads the heading of a column of prices.
    pub fn from_heading(heading: &str) -> Self {
        Self::from_words(&words(heading))
    }

    /// Reads the [`words`] of a heading or a sentence.
    pub fn from_words(words: &[String]) -> Self {
        let word = |at: usize| words.get(at).map_or("", String::as_str);
        let per = (0..words.len()).find_map(|at| {
            let before = at.checked_sub(1).map_or("", word);
            let after = word(at + 1);
            let count = count_of(word(at)).filter(|count| *count > 1 && !YEARS.contains(count))?;
            // A count needs a word for "per" before it, because "Price 100 pcs" may be a tier. After "/", it must also
            // be at least 100 or have a unit, because "Price 01/10" may name a date. "Per 100 g" counts no pieces.
            let is_per = is_in(PER, before) && (before != "/" || count >= 100 || is_unit(after));
            (is_per && !is_in(MEASURES, after)).then_some(count)
        });
        // "Price per ct" is for a carat.
        let is_in_cents = (0..words.len()).any(|at| is_in(CENTS, word(at)) && !is_in(PER, word(at.wrapping_sub(1))));
        Self { is_in_cents, per }
    }

    /// Returns the number by which an amount is divided.
    pub fn divisor(self) -> u32 {
        self.per.unwrap_or(1).saturating_mul(if self.is_in_cents { 100 } else { 1 })
    }
}

pub(super) fn count_of(word: &str) -> Option<u32> {
    match word {
        "dozen" | "doz" | "dutzend" => Some(12),
        "hundred" | "hundert" => Some(100),
        "thousand" | "tausend" | "tsd" | "mille" => Some(1000),
        _ => word.parse().ok(),
    }
}
