//! Finds the few rules that may choose an item, so that a change is not checked against all.
//!
//! Each rule is filed under one thing that its items must have: a word, or else the value of a field, or else a site.
//! The candidates for an item are the rules that are filed under its words, its values and its site, and the rules that
//! name none of these.

mod managed;

use std::collections::{HashMap, HashSet};

use aho_corasick::AhoCorasick;
use serde_json::Value;

pub use self::managed::Scope;
use super::Rule;
use crate::{
    item::{Item, nested},
    text::fold,
};

/// Indexes into `Rules::all`.
type Places = Vec<usize>;

/// Rules, each filed under one thing that its items must have.
#[derive(Debug, Default)]
pub struct Rules {
    all: Vec<Rule>,
    /// Finds the words in a text. Its patterns are numbered as `by_word`.
    words: Option<AhoCorasick>,
    by_word: Vec<Places>,
    /// By the path of a field, and then by its value.
    by_value: HashMap<String, HashMap<String, Places>>,
    by_site: HashMap<String, Places>,
    others: Places,
    /// The sites that the application manages, with or without a rule.
    managed_sites: HashSet<String>,
}

impl Rules {
    /// Returns all rules, in their order.
    pub fn iter(&self) -> impl Iterator<Item = &Rule> {
        self.all.iter()
    }

    /// Returns all rules that [choose](Rule::chooses) an item of their site, and possibly others, in their order. `text`
    /// returns the item's [`crate::text::searchable`].
    pub fn candidates<'t>(&self, item: &Item, text: impl FnOnce() -> &'t str) -> impl Iterator<Item = &Rule> {
        let mut places = self.others.clone();
        places.extend(self.by_site.get(&item.site).into_iter().flatten());
        for (path, by_value) in &self.by_value {
            nested::get(item, path).into_iter().for_each(|field| add_by_value(&mut places, by_value, field));
        }
        if let Some(words) = &self.words {
            let mut found: Vec<_> = words.find_overlapping_iter(text()).map(|it| it.pattern().as_usize()).collect();
            found.sort_unstable();
            found.dedup();
            places.extend(found.into_iter().filter_map(|word| self.by_word.get(word)).flatten());
        }
        places.sort_unstable();
        places.dedup();
        places.into_iter().filter_map(|place| self.all.get(place))
    }
}

impl FromIterator<Rule> for Rules {
    fn from_iter<I: IntoIterator<Item = Rule>>(rules: I) -> Self {
        let all: Vec<_> = rules.into_iter().collect();
        let mut uses: HashMap<&str, usize> = HashMap::new();
        all.iter().flat_map(|rule| &rule.words).for_each(|word| *uses.entry(word).or_default() += 1);
        let mut index = Self::default();
        let mut by_word = HashMap::<&str, Places>::new();
        for (place, rule) in all.iter().enumerate() {
            // The word that the fewest rules share brings the fewest candidates.
            let word = rule.words.iter().filter(|word| !word.is_empty()).min_by_key(|word| uses.get(word.as_str()));
            let places = match (word, rule.field.as_ref().zip(rule.value.as_ref()), &rule.site) {
                (Some(word), ..) => by_word.entry(word).or_default(),
                (None, Some((name, value)), _) => {
                    index.by_value.entry(name.clone()).or_default().entry(value.clone()).or_default()
                }
                (None, None, Some(site)) => index.by_site.entry(site.clone()).or_default(),
                (None, None, None) => &mut index.others,
            };
            places.push(place);
        }
        let (words, by_word): (Vec<_>, Vec<_>) = by_word.into_iter().unzip();
        match AhoCorasick::new(&words) {
            Ok(finder) if !words.is_empty() => (index.words, index.by_word) = (Some(finder), by_word),
            _ => index.others.extend(by_word.into_iter().flatten()),
        }
        Self { all, ..index }
    }
}

/// Adds the rules whose value a field may have.
fn add_by_value(places: &mut Places, by_value: &HashMap<String, Places>, field: &Value) {
    match field {
        Value::String(text) => places.extend(by_value.get(&fold(text)).into_iter().flatten()),
        Value::Array(values) => values.iter().for_each(|value| add_by_value(places, by_value, value)),
        // A number has many spellings, such as `5` and `5.0`, so it cannot be looked up. All rules for this field are
        // candidates.
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => {
            places.extend(by_value.values().flatten());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::text;

    fn rule(site: &str, words: &str, field: &str, value: &str) -> Rule {
        let some = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
        let words = words.split(' ').map(str::to_owned).collect();
        Rule { site: some(site), words, field: some(field), value: some(value), ..Rule::default() }
    }

    fn item(title: &str, kind: &Value) -> Item {
        let item =
            json!({"id": "a", "site": "s", "url": "u", "title": title, "fields": {"kind": kind}, "scraped_at_ms": 1});
        serde_json::from_value(item).unwrap()
    }

    #[test]
    fn each_rule_that_chooses_an_item_is_a_candidate_once() {
        let mut all = Vec::new();
        for site in ["", "s", "t"] {
            for words in ["", "oak", "oak table", "tab", "able", "cafe", "table lamp"] {
                all.extend([rule(site, words, "", ""), rule(site, words, "other", "mobel")]);
                all.extend(["", "mobel", "4", "4.0", "true", "12.5"].map(|value| rule(site, words, "kind", value)));
            }
        }
        let rules: Rules = all.iter().cloned().collect();
        let price = json!({"amount": "12.50", "currency": "EUR"});
        for title in ["", "Oak table, oak", "Café TABLE lamp"] {
            for kind in json!(["Möbel", ["x", "Möbel", "MOBEL"], 4, [4.0], "4", true, null, price]).as_array().unwrap()
            {
                let item = item(title, kind);
                let text = text::searchable(&item);
                let chooses = |rule: &&Rule| rule.site.as_deref() != Some("t") && rule.chooses(&item, &text);
                let found: Vec<_> = rules.candidates(&item, || &text).filter(chooses).collect();
                assert_eq!(found, all.iter().filter(chooses).collect::<Vec<_>>(), "{title} {kind}");
            }
        }
    }

    #[test]
    fn a_nested_value_chooses_its_items() {
        let rules = Rules::from_iter(["open", "failed"].map(|state| rule("", "", "kind.state", state)));
        let item = item("", &json!({"state": "Failed"}));
        let chosen: Vec<_> = rules.candidates(&item, || "").filter(|rule| rule.chooses(&item, "")).collect();
        assert_eq!(chosen, [&rule("", "", "kind.state", "failed")]);
    }

    #[test]
    fn rules_for_other_items_are_no_candidates() {
        let of = |number: u32| {
            let key = format!("x{number}y");
            [rule("", &format!("table {key}"), "", ""), rule("", "", "kind", &key), rule(&key, "", "", "")]
        };
        let rules: Rules = (0..100).flat_map(of).collect();
        let item = item("Table x7y", &json!("X8Y"));
        let text = text::searchable(&item);
        let found: Vec<_> = rules.candidates(&item, || &text).collect();
        assert_eq!(found, [&of(7)[0], &of(8)[0], &of(8)[1]]);
    }
}
