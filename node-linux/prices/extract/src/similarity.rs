//! Compares texts by their words.

use symphony_model::text::is_unspaced;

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
pub(super) fn similarity(words: &[&str], others: &[&str]) -> f64 {
    2.0 * shared(words, others) as f64 / (words.len() + others.len()).max(1) as f64
}
