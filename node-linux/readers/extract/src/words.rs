//! Words that say what the number beside them is, from the table `model/src/text/words.txt`.

use std::sync::OnceLock;

use symphony_model::text::phrases_for;

use crate::{
    line::{is_gap, is_letter},
    style::Role,
};

/// The single words of one meaning.
pub struct Words {
    meaning: &'static str,
    words: OnceLock<Vec<&'static str>>,
}

impl Words {
    const fn new(meaning: &'static str) -> Self {
        Self { meaning, words: OnceLock::new() }
    }

    /// Returns whether a word in lower case is one of these. In scripts without spaces, it may be a part of `word`.
    pub fn has(&self, word: &str) -> bool {
        let unspaced = !word.chars().all(is_letter);
        let words = self.words.get_or_init(|| phrases_for(self.meaning).collect());
        words.iter().any(|&it| it == word || (unspaced && !it.starts_with(is_letter) && word.contains(it)))
    }

    /// Returns whether a text starts with one of these, after any gap.
    pub fn start(&self, text: &str) -> bool {
        first_word(text).is_some_and(|(word, _)| self.has(&word))
    }
}

/// Returns the words of a text in lower case.
pub fn words(text: &str) -> impl DoubleEndedIterator<Item = String> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// Returns the word that a text starts with after any gap, in lower case, and the rest.
pub fn first_word(text: &str) -> Option<(String, &str)> {
    let text = text.trim_start_matches(is_gap);
    let (word, rest) = text.split_at(text.find(|c: char| !c.is_alphabetic()).unwrap_or(text.len()));
    (!word.is_empty()).then(|| (word.to_lowercase(), rest))
}

/// Returns whether the text after a number makes it a percentage, a measure or a count.
pub(crate) fn is_quantity(after: &str) -> bool {
    let after = after.trim_start_matches(is_gap);
    after.starts_with(['%', '×', '"', '″', '°', '★']) || UNITS.start(after.trim_start_matches(['-', '+']))
}

/// Returns whether a word is usual beside a price.
pub fn is_label(word: &str) -> bool {
    PRICE.has(word) || NEUTRAL.has(word) || has_role(word)
}

/// Returns whether a word says what an amount stands for, as "was", "now" and "save" do.
pub fn has_role(word: &str) -> bool {
    role_of(word).is_some()
}

/// Returns the role that a word gives to an amount.
pub(crate) fn role_of(word: &str) -> Option<Role> {
    ROLES.iter().find(|(words, _)| words.has(word)).map(|&(_, role)| role)
}

static ROLES: [(Words, Role); 6] = [
    (Words::new("word: former"), Role::Former),
    (Words::new("word: regular"), Role::Regular),
    (Words::new("word: current"), Role::Current),
    (Words::new("word: saving"), Role::Saving),
    (Words::new("word: fee"), Role::Fee),
    (Words::new("word: secondary"), Role::Secondary),
];

/// Words for "price".
pub static PRICE: Words = Words::new("word: price");

/// Words beside prices that do not change their role.
static NEUTRAL: Words = Words::new("word: neutral");

/// Words that cancel a fee: "free shipping".
pub static FREE: Words = Words::new("word: free");

/// Words between a count and its price: "3 for".
pub static FOR: Words = Words::new("word: for");

/// Words between a price and its unit.
pub static PER: Words = Words::new("word: per");

/// Units that are the item itself.
pub static EACH: Words = Words::new("word: each");

/// Words between the ends of a range.
pub(crate) static TO: Words = Words::new("word: to");

/// Words before numbers that are no prices.
pub(crate) static NO_PRICE: Words = Words::new("word: no price");

static UNITS: Words = Words::new("word: unit");

/// Measures and times that make a unit price: "/ kg".
pub static MEASURE: Words = Words::new("measure");

/// The first word of a condition after an amount: "for members".
pub static CONDITION_START: Words = Words::new("condition start");
