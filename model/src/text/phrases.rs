//! Finds the phrases of a list in a text.

use std::{cmp::Reverse, sync::OnceLock};

const BUCKETS: usize = 256;

/// A list of lowercase phrases, separated by `|`. A phrase matches whole words, or with a final `*` also their start.
pub struct Phrases {
    list: &'static str,
    /// The phrases and whether each is a stem, by [`bucket`], the longest first.
    buckets: OnceLock<Vec<Vec<(&'static str, bool)>>>,
}

impl Phrases {
    /// Returns a list, which is indexed at its first use.
    pub const fn new(list: &'static str) -> Self {
        Self { list, buckets: OnceLock::new() }
    }

    /// Returns the phrases, without the `*` of a stem.
    pub fn all(&self) -> impl Iterator<Item = &'static str> {
        self.list.split('|').map(|phrase| phrase.trim_end_matches('*'))
    }

    /// Returns whether a lowercase text has one of the phrases.
    pub fn occur_in(&self, text: &str) -> bool {
        self.find(text).is_some()
    }

    /// Returns the text before and after the first phrase in a lowercase text. The longest phrase wins.
    pub fn find<'a>(&self, text: &'a str) -> Option<(&'a str, &'a str)> {
        let mut in_word = false;
        text.char_indices().find_map(|(at, char)| {
            let was_in_word = std::mem::replace(&mut in_word, is_letter(char));
            if (was_in_word && in_word) || char == ' ' {
                return None;
            }
            let (before, rest) = text.split_at(at);
            Some((before, self.strip(rest)?))
        })
    }

    /// Returns the rest of a lowercase text that starts with a phrase.
    pub fn strip<'a>(&self, text: &'a str) -> Option<&'a str> {
        let buckets = self.buckets.get_or_init(|| {
            let mut phrases: Vec<_> =
                self.list.split('|').map(|it| (it.trim_end_matches('*'), it.ends_with('*'))).collect();
            phrases.sort_by_key(|(phrase, _)| Reverse(phrase.len()));
            let of = |index| phrases.iter().copied().filter(|(phrase, _)| bucket(phrase) == Some(index)).collect();
            (0..BUCKETS).map(of).collect()
        });
        buckets.get(bucket(text)?)?.iter().find_map(|(phrase, is_stem)| {
            // Most phrases differ in their last byte. Comparing each as a whole took 5 % of the time of reading a page.
            if text.as_bytes().get(phrase.len().wrapping_sub(1)) != phrase.as_bytes().last() {
                return None;
            }
            let after = text.strip_prefix(phrase)?;
            (*is_stem || !phrase.ends_with(is_letter) || !after.starts_with(is_letter)).then_some(after)
        })
    }
}

/// Hashes the first two bytes. With a binary search instead, the phrases took a third of the time of reading a page.
fn bucket(text: &str) -> Option<usize> {
    let [first, second] = text.as_bytes().first_chunk()?.map(usize::from);
    Some((first * 31 + second) % BUCKETS)
}

fn is_letter(char: char) -> bool {
    !is_unspaced(char) && char.is_alphabetic()
}

/// Returns whether a sign is Thai, Chinese, Japanese or Korean, where spaces do not delimit words.
pub fn is_unspaced(char: char) -> bool {
    matches!(char, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}')
}
