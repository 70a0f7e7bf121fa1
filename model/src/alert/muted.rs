//! Finds the limits that cannot judge the value of an item, such as `ERR`, and decides which of them are news.
//!
//! Such a limit is *muted*: `temperature above 30` raises no alert while a sensor sends `ERR`. A search tries the
//! limits on the items, and each limit that it newly finds muted gets a notice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{NumberLimit, Rule};
use crate::{
    item::{Item, nested},
    number::NumberColumns,
    table::as_text,
    text,
};

/// A limit that is muted again within this time has no further notice. A sensor may fail every night.
const REMEMBERED_MS: i64 = 7 * 24 * 3_600_000;

/// Most characters of a title or a value in an example.
const EXAMPLE_LEN_MAX: usize = 60;

/// A limit that cannot judge the values of some items.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MutedLimit {
    /// Name of its rule.
    pub rule: String,
    /// The limit.
    pub limit: NumberLimit,
    /// The number of such items.
    pub items: u64,
    /// The title of one of them.
    pub title: String,
    /// The value of that item.
    pub value: String,
    /// Since when the limit can judge all values again.
    ended_at_ms: Option<i64>,
}

/// The limits that are muted, or were lately. Each has had its notice. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MutedLimits(BTreeMap<String, MutedLimit>);

/// The muted limits among the items that were examined so far.
#[derive(Debug, Default)]
pub struct MutedSearch(BTreeMap<String, MutedLimit>);

impl MutedSearch {
    /// Tries the limits of a rule on an item. `columns` are those of the item's feed.
    pub fn examine(&mut self, rule: &Rule, item: &Item, columns: &NumberColumns) {
        if rule.site.as_ref().is_some_and(|site| *site != item.site) {
            return;
        }

        let start = |text: &str| text.chars().take(EXAMPLE_LEN_MAX).collect();
        let name = &rule.recipients.rule;
        for limit in &rule.limits {
            let Some(value) = value_of(item, &limit.field, columns) else { continue };
            if !limit.is_muted_by(value, columns) || !rule.chooses(item, &text::searchable(item)) {
                continue;
            }

            // The limits of a rule for one field share their problem.
            let muted = self.0.entry(format!("{name:?} {}", limit.field)).or_insert_with(|| MutedLimit {
                rule: name.clone(),
                limit: limit.clone(),
                items: 0,
                title: start(&item.title),
                value: start(&as_text(value)),
                ended_at_ms: None,
            });
            muted.items += u64::from(muted.limit == *limit);
        }
    }
}

impl MutedLimits {
    /// Returns the limits that are muted now.
    pub fn present(&self) -> impl Iterator<Item = &MutedLimit> {
        self.0.values().filter(|muted| muted.ended_at_ms.is_none())
    }

    /// Takes the result of a whole search, and returns the limits that need a notice.
    pub fn update(&mut self, search: MutedSearch, now_ms: i64) -> Vec<MutedLimit> {
        // First mark all limits as ended. The loop below replaces those that are still muted.
        self.0.retain(|_, muted| {
            let ended_at_ms = *muted.ended_at_ms.get_or_insert(now_ms);
            now_ms.saturating_sub(ended_at_ms) < REMEMBERED_MS
        });

        let mut news = Vec::new();
        for (key, muted) in search.0 {
            if self.0.insert(key, muted.clone()).is_none() {
                news.push(muted);
            }
        }
        news
    }
}

/// Returns the value of a field. Among the numbers of a list's stock, a word such as "sold out" becomes the availability.
fn value_of<'a>(item: &'a Item, field: &str, columns: &NumberColumns) -> Option<&'a Value> {
    let is_stock_of_list = field == "stock" && columns.0.contains_key(field);
    match nested::get(item, field) {
        None if is_stock_of_list => nested::get(item, "availability"),
        value => value,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn search(rule: Rule, value: &str) -> MutedSearch {
        let limits = ["t above 5", "t below 1"].map(|limit| limit.parse().unwrap()).into();
        let item =
            json!({"id": "a", "site": "s", "url": "", "title": "Pump", "fields": {"t": value}, "scraped_at_ms": 1});
        let mut search = MutedSearch::default();
        search.examine(&Rule { limits, ..rule }, &serde_json::from_value(item).unwrap(), NumberColumns::NONE);
        search
    }

    #[test]
    fn a_muted_limit_is_told_once_and_again_after_a_good_week() {
        let mut muted = MutedLimits::default();
        for (day, value, told, present) in [
            (0, "4", 0, 0),
            (1, "ERR", 1, 1),
            (20, "n/a", 0, 1),
            (21, "4", 0, 0),
            (27, "ERR", 0, 1),
            (28, "4", 0, 0),
            (35, "ERR", 1, 1),
        ] {
            let news = muted.update(search(Rule::default(), value), day * 24 * 3_600_000);
            assert_eq!((news.len(), muted.present().count()), (told, present), "day {day}");
        }
    }

    #[test]
    fn a_word_in_the_stock_of_a_list_mutes_its_limit() {
        let rule = Rule { limits: vec!["stock below 10".parse().unwrap()], ..Rule::default() };
        for (fields, columns, found) in [
            (json!({"availability": "out_of_stock"}), json!({"stock": {}}), 1),
            (json!({"availability": "out_of_stock", "stock": 0}), json!({"stock": {}}), 0),
            (json!({"availability": "out_of_stock"}), json!({}), 0),
        ] {
            let item =
                json!({"id": "a", "site": "s", "url": "", "title": "Pump", "fields": fields, "scraped_at_ms": 1});
            let mut search = MutedSearch::default();
            search.examine(&rule, &serde_json::from_value(item).unwrap(), &serde_json::from_value(columns).unwrap());
            assert_eq!(search.0.len(), found, "{fields}");
        }
    }

    #[test]
    fn only_an_item_that_the_rule_chooses_mutes_its_limit() {
        for (site, word, found) in [("s", "pump", 1), ("other", "pump", 0), ("s", "boiler", 0)] {
            let rule = Rule { site: Some(site.into()), words: vec![word.into()], ..Rule::default() };
            assert_eq!(search(rule, "ERR").0.len(), found, "{site} {word}");
        }
    }
}
