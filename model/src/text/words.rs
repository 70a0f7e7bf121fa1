//! Reads `words.txt`, the table of the words of shops by meaning and language.

use std::{collections::BTreeMap, sync::LazyLock};

/// The codes of the languages in which prices, conditions and the stock are understood.
pub const LANGUAGES: &[&str] = &[
    "en", "de", "fr", "es", "pt", "it", "nl", "pl", "cs", "sk", "hu", "ro", "sv", "no", "da", "fi", "tr", "ru", "uk",
    "bg", "el", "he", "ar", "ja", "zh", "ko", "vi", "id", "th",
];

/// Starts the row that lists the languages without a phrase.
const MISSING: &str = "missing";

static TABLE: LazyLock<BTreeMap<&str, Vec<Row>>> = LazyLock::new(|| {
    let sections = include_str!("words.txt").split("\n[").skip(1).filter_map(|section| section.split_once(']'));
    sections.map(|(meaning, rows)| (meaning, rows.lines().filter_map(Row::parse).collect())).collect()
});

/// Returns the phrases of a meaning in all languages. The names of the meanings may change in any release.
pub fn phrases_for(meaning: &str) -> impl Iterator<Item = &'static str> + use<> {
    debug_assert!(TABLE.contains_key(meaning), "words.txt lacks [{meaning}]");
    let rows = TABLE.get(meaning).into_iter().flatten();
    rows.filter(|row| row.language != MISSING).flat_map(|row| row.phrases.split('|'))
}

struct Row {
    language: &'static str,
    phrases: &'static str,
}

impl Row {
    fn parse(line: &'static str) -> Option<Self> {
        let (language, phrases) = line.split_once(' ').filter(|_| !line.starts_with('#'))?;
        Some(Self { language, phrases })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holes(meaning: &str) -> String {
        let lacks = |language: &&str| TABLE[meaning].iter().all(|row| row.language != *language);
        LANGUAGES.iter().copied().filter(lacks).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn every_hole_is_listed() {
        for (meaning, rows) in TABLE.iter() {
            let listed = rows.iter().find(|row| row.language == MISSING).map_or("", |row| row.phrases);
            assert_eq!(listed, holes(meaning), "[{meaning}]");
        }
    }

    #[test]
    fn the_meanings_that_decide_price_and_stock_have_every_language() {
        let meanings = "buy|price|former price|net|gross|shipping|threshold|saving|instalment|service|measure|member|\
                        with code|used|other offers|stock label|elsewhere|media|sold out|pre-order|in stock";
        for meaning in meanings.split('|') {
            assert_eq!(holes(meaning), "", "[{meaning}]");
        }
    }

    #[test]
    fn phrases_are_in_lower_case_and_not_blank() {
        for phrase in TABLE.keys().flat_map(|meaning| phrases_for(meaning)) {
            assert!(!phrase.is_empty() && phrase == phrase.trim().to_lowercase(), "{phrase:?}");
        }
    }
}
