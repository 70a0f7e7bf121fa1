//! Remembers what a slow function has returned for the texts of a column. Most columns of words have only a few texts.
//!
//! A price list with units in its prices, such as `$4.20/kg`, takes twice as long without this.

use std::{collections::HashMap, sync::Mutex};

/// Most texts that are remembered. With one more, all are forgotten.
const TEXTS_MAX: usize = 256;

/// Longest text that is remembered, in bytes.
const TEXT_SIZE_MAX: usize = 80;

/// The results of one function, by its arguments.
#[derive(Debug)]
pub(crate) struct Memo<T>(Mutex<HashMap<String, T>>);

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> Memo<T> {
    /// Returns the result for a text. `compute` must depend on nothing else that differs between calls.
    pub(crate) fn get(&self, text: &str, compute: impl FnOnce() -> T) -> T {
        let Some(mut known) = self.0.lock().ok().filter(|_| text.len() <= TEXT_SIZE_MAX) else { return compute() };
        if let Some(result) = known.get(text) {
            return result.clone();
        }

        let result = compute();
        if known.len() == TEXTS_MAX {
            known.clear();
        }
        known.insert(text.to_owned(), result.clone());
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_limited_number_of_short_texts_is_remembered() {
        let memo = Memo::default();
        let long = "x".repeat(TEXT_SIZE_MAX + 1);
        let ask = |result| ["short", &long].map(|text| memo.get(text, || result));
        assert_eq!([ask(1), ask(2)], [[1, 1], [1, 2]]);

        for number in 0..TEXTS_MAX {
            memo.get(&number.to_string(), || 0);
        }
        assert_eq!(ask(3), [3, 3]);
    }
}
