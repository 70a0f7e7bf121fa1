//! Finds the phrases of a list in a text.

use std::{cmp::Reverse, sync::OnceLock};

use super::words::phrases_for;

const BUCKETS: usize = 1024;

/// A list of lowercase phrases, separated by `|`. A phrase matches whole words, or with a final `*` also their start.
pub struct Phrases {
    list: &'static str,
    /// The meanings in the table of words whose phrases stand in for the list.
    meanings: &'static [&'static str],
    /// The phrases and whether each is a stem, by [`bucket`], the longest first.
    buckets: OnceLock<Vec<Vec<(&'static str, bool)>>>,
}

impl Phrases {
    /// Returns a list, which is indexed at its first use.
    pub const fn new(list: &'static str) -> Self {
        Self { list, meanings: &[], buckets: OnceLock::new() }
    }

    /// Returns the phrases of some meanings in `words.txt`. Their names may change in any release.
    pub const fn from_meanings(meanings: &'static [&'static str]) -> Self {
        Self { list: "", meanings, buckets: OnceLock::new() }
    }

    /// Returns the phrases, without the `*` of a stem.
    pub fn all(&self) -> impl Iterator<Item = &'static str> {
        self.written().map(|phrase| phrase.trim_end_matches('*'))
    }

    /// Returns whether a lowercase text has one of the phrases.
    pub fn occur_in(&self, text: &str) -> bool {
        self.find(text).is_some()
    }

    /// Returns the text before and after the first phrase in a lowercase text. The longest phrase wins.
    pub fn find<'a>(&self, text: &'a str) -> Option<(&'a str, &'a str)> {
        let buckets = self.buckets.get_or_init(|| self.index());
        let mut in_word = false;
        text.char_indices().find_map(|(at, char)| {
            let was_in_word = std::mem::replace(&mut in_word, is_letter(char));
            if (was_in_word && in_word) || char == ' ' {
                return None;
            }
            let (before, rest) = text.split_at(at);
            // Most words start no phrase, which spares the call.
            buckets.get(bucket(rest)?)?.first()?;
            Some((before, self.strip(rest)?))
        })
    }

    /// Returns the rest of a lowercase text that starts with a phrase.
    pub fn strip<'a>(&self, text: &'a str) -> Option<&'a str> {
        let buckets = self.buckets.get_or_init(|| self.index());
        buckets.get(bucket(text)?)?.iter().find_map(|(phrase, is_stem)| {
            // Most phrases differ in their last byte. Comparing each as a whole took 5 % of the time of reading a page.
            if text.as_bytes().get(phrase.len().wrapping_sub(1)) != phrase.as_bytes().last() {
                return None;
            }
            let after = text.strip_prefix(phrase)?;
            (*is_stem || !phrase.ends_with(is_letter) || !after.starts_with(is_letter)).then_some(after)
        })
    }

    fn written(&self) -> impl Iterator<Item = &'static str> {
        let listed = self.list.split('|').filter(|_| self.meanings.is_empty());
        listed.chain(self.meanings.iter().flat_map(|meaning| phrases_for(meaning)))
    }

    fn index(&self) -> Vec<Vec<(&'static str, bool)>> {
        let mut phrases: Vec<_> = self.written().map(|it| (it.trim_end_matches('*'), it.ends_with('*'))).collect();
        phrases.sort_by_key(|(phrase, _)| Reverse(phrase.len()));

        let mut buckets = vec![Vec::new(); BUCKETS];
        for (phrase, is_stem) in phrases {
            if let Some(bucket) = bucket(phrase).and_then(|index| buckets.get_mut(index)) {
                bucket.push((phrase, is_stem));
            }
        }
        buckets
    }
}

/// Hashes the first two bytes. With a binary search instead, the phrases took a third of the time of reading a page.
fn bucket(text: &str) -> Option<usize> {
    let [first, second] = text.as_bytes().first_chunk()?.map(usize::from);
    Some((first * 31 + second) % BUCKETS)
}

/// Returns whether a character is a letter of a script with spaces between its words. The first two arms spare the
/// tables of Unicode, which took 1.5 % of the time of reading a page.
fn is_letter(char: char) -> bool {
    match char {
        '\0'..='\x7f' => char.is_ascii_alphabetic(),
        'а'..='я' => true,
        _ => !is_unspaced(char) && char.is_alphabetic(),
    }
}

/// Returns whether a sign is Thai, Chinese, Japanese or Korean, where spaces do not delimit words.
pub fn is_unspaced(char: char) -> bool {
    matches!(char, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}')
}
