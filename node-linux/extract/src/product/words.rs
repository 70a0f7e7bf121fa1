//! Finds the phrases of a list in a text.

use std::sync::OnceLock;

/// A list of lowercase phrases, separated by `|`. A phrase matches whole words, or with a final `*` also their start.
pub(super) struct Words {
    list: &'static str,
    sorted: OnceLock<Vec<(&'static str, bool)>>,
}

impl Words {
    pub(super) const fn new(list: &'static str) -> Self {
        Self { list, sorted: OnceLock::new() }
    }

    /// Returns whether a lowercase text has one of the phrases.
    pub(super) fn occur_in(&self, text: &str) -> bool {
        self.find(text).is_some()
    }

    /// Returns the text before and after the first phrase in a lowercase text. The longest phrase wins.
    pub(super) fn find<'a>(&self, text: &'a str) -> Option<(&'a str, &'a str)> {
        let mut in_word = false;
        for (at, char) in text.char_indices() {
            let starts = !(in_word && is_letter(char));
            in_word = is_letter(char);
            if starts && char != ' ' {
                let (before, rest) = text.split_at(at);
                if let Some(after) = self.strip(rest) {
                    return Some((before, after));
                }
            }
        }
        None
    }

    /// Returns the rest of a lowercase text that starts with a phrase.
    pub(super) fn strip<'a>(&self, text: &'a str) -> Option<&'a str> {
        let sorted = self.sorted.get_or_init(|| {
            let phrases = self.list.split('|').map(|it| it.strip_suffix('*').map_or((it, false), |stem| (stem, true)));
            let mut sorted: Vec<_> = phrases.collect();
            sorted.sort_unstable();
            sorted
        });
        let first = text.chars().next()?;
        let end = sorted.partition_point(|(phrase, _)| *phrase <= text);
        let alike = sorted.get(..end)?.iter().rev().take_while(|(phrase, _)| phrase.starts_with(first));
        alike.into_iter().find_map(|(phrase, is_stem)| {
            let after = text.strip_prefix(phrase)?;
            (*is_stem || !phrase.ends_with(is_letter) || !after.starts_with(is_letter)).then_some(after)
        })
    }
}

/// Returns the words of a lowercase text, sorted and without repeats. In a script without spaces, each sign is a word.
pub(super) fn word_set(text: &str) -> Vec<&str> {
    let runs = text.split(|char: char| !char.is_alphanumeric());
    let mut words: Vec<_> = runs.flat_map(|run| run.split_inclusive(is_unspaced)).collect();
    words.sort_unstable();
    words.dedup();
    words
}

/// Returns how many words of a set are in another.
pub(super) fn shared(words: &[&str], others: &[&str]) -> usize {
    words.iter().filter(|word| others.binary_search(word).is_ok()).count()
}

/// Returns the share of words that two sets have in common, from 0 to 1 (Dice's coefficient).
pub(super) fn likeness(words: &[&str], others: &[&str]) -> f64 {
    2.0 * shared(words, others) as f64 / (words.len() + others.len()).max(1) as f64
}

fn is_letter(char: char) -> bool {
    char.is_alphabetic() && !is_unspaced(char)
}

/// Returns whether a sign is Thai, Chinese, Japanese or Korean, where spaces do not delimit words.
fn is_unspaced(char: char) -> bool {
    matches!(char, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}')
}
