//! Tries limits on the present items, and finds those that are muted.
//!
//! | cause | found if | example for `fill above 80` |
//! |---|---|---|
//! | unreadable | one chosen item has a value that the limit cannot judge | `ERR`, or `113 °F` beside `45 °C` |
//! | no value | a source has items, but none of the chosen ones has a value | the column is now called `fill_level` |
//!
//! A rule without a `site` sees many sources, and most of them never have the field. So such a source lacks values only
//! if it has had some, which [`LimitSources`] remembers. If no source has ever had any, the limit lacks them as a whole.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{MutedCause, MutedLimit};
use crate::{
    alert::{NumberLimit, Rule, number_limit::is_missing},
    change::Change,
    item::{Item, nested},
    number::{JudgedUnit, NumberColumns, have_other_units, unit_of},
    table::as_text,
    text,
};

/// Most characters of a title or a value in an example.
const EXAMPLE_LEN_MAX: usize = 60;

/// What the items that were examined so far say about one limit.
#[derive(Debug)]
pub struct LimitSearch<'a> {
    /// The rule of the limit.
    pub rule: &'a Rule,
    limit: &'a NumberLimit,
    unreadable: Examples,
    sources: BTreeMap<String, Source>,
    /// The sources in which a change has removed a value.
    with_removed_value: BTreeSet<String>,
}

/// The result of a whole search.
#[derive(Debug, Default)]
pub struct MutedSearch {
    /// What the next search must know.
    pub sources: LimitSources,
    pub(super) found: BTreeMap<String, MutedLimit>,
}

/// For each field with a limit in a rule without a `site`, the sources that have had a value. The database stores this as
/// JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitSources(BTreeMap<String, BTreeSet<String>>);

/// What the items of one source have in the field of a limit.
#[derive(Debug, Default)]
struct Source {
    has_value: bool,
    has_chosen_value: bool,
    /// The unit of the first chosen value, unless a column tells the unit.
    unit: Option<String>,
    /// The chosen items before the first one with a value.
    chosen: Examples,
}

/// A number of items, and the first of them.
#[derive(Clone, Debug, Default)]
struct Examples {
    count: u64,
    title: String,
    value: String,
}

impl<'a> LimitSearch<'a> {
    /// Returns a search for each limit of a rule.
    pub fn for_rule(rule: &'a Rule) -> impl Iterator<Item = Self> {
        rule.limits.iter().map(move |limit| Self {
            rule,
            limit,
            unreadable: Examples::default(),
            sources: BTreeMap::new(),
            with_removed_value: BTreeSet::new(),
        })
    }

    /// Tries the limit on an item. `columns` are those of the item's feed.
    pub fn examine(&mut self, item: &Item, columns: &NumberColumns) {
        let Self { rule, limit, .. } = *self;
        if rule.site.as_ref().is_some_and(|site| *site != item.site) {
            return;
        }

        // The text of an item is costly, and only a rule with words reads it.
        let is_chosen =
            || rule.chooses(item, &if rule.words.is_empty() { String::new() } else { text::searchable(item) });
        let value = value_of(item, &limit.field, columns).filter(|value| !is_missing(value));
        let source = self.sources.entry(item.site.clone()).or_default();
        let unit = value.filter(|_| *columns.unit(&limit.field) == JudgedUnit::Any).and_then(unit_of);
        let new_unit = unit.filter(|unit| source.unit.as_ref() != Some(unit) && is_chosen());
        let has_second_unit = new_unit.is_some() && source.unit.is_some();
        source.unit = source.unit.take().or(new_unit);
        if has_second_unit || (value.is_some_and(|value| limit.is_muted_by(value, columns)) && is_chosen()) {
            self.unreadable.add(&item.title, value);
        }

        source.has_value |= value.is_some();
        if !source.has_chosen_value && is_chosen() {
            source.has_chosen_value = value.is_some();
            source.chosen.add(&item.title, None);
        }
    }

    /// Notes a recent change. It may have removed a value that no search has seen, or have replaced its unit.
    pub fn examine_change(&mut self, change: &Change) {
        let Some(values) = change.values.field(&self.limit.field) else { return };
        if !values.old.is_none_or(is_missing) && values.new.is_none_or(is_missing) {
            self.with_removed_value.insert(change.site.clone());
        }
        // The present items show a value that is unlike its column, but not one that is unlike its past.
        if self.unreadable.count == 0
            && change.values.other_units.contains(&self.limit.field)
            && have_other_units(values.old, values.new)
        {
            self.unreadable.add(&change.values.title, values.new);
        }
    }

    fn muted(&self, cause: MutedCause, site: Option<&str>, examples: Examples) -> MutedLimit {
        MutedLimit {
            rule: self.rule.recipients.rule.clone(),
            limit: self.limit.clone(),
            cause,
            site: site.map(str::to_owned),
            items: examples.count,
            title: examples.title,
            value: examples.value,
            unconfirmed_since_ms: None,
            ended_at_ms: None,
        }
    }

    /// Returns the sources that show a value now, or have just lost one.
    fn suppliers(&self) -> impl Iterator<Item = &String> {
        let with_value = self.sources.iter().filter(|(_, source)| source.has_chosen_value);
        with_value.map(|(site, _)| site).chain(&self.with_removed_value)
    }

    /// Returns a problem for each of the `expected` sources that lacks values, or else one if all sources lack them.
    fn without_values(&self, expected: &BTreeSet<String>) -> Vec<MutedLimit> {
        let problem = |site, source: &Source| self.muted(MutedCause::NoValue, site, source.chosen.clone());
        let lacking = self.sources.iter().filter(|(site, source)| expected.contains(*site) && source.lacks_values());
        let problems: Vec<_> = lacking.map(|(site, source)| problem(Some(site), source)).collect();

        // A source that has had values and is empty now has nothing to judge, like one that has sent nothing yet.
        let is_never_supplied = expected.is_empty() && self.sources.values().all(Source::lacks_values);
        match self.sources.values().next() {
            Some(source) if is_never_supplied => vec![problem(self.rule.site.as_deref(), source)],
            _ => problems,
        }
    }
}

impl MutedSearch {
    /// Concludes the searches of all limits.
    ///
    /// `known` are the sources of the last search. A source that `is_managed` is a single row, so a rule without a `site`
    /// expects no value from it.
    pub fn new(searches: &[LimitSearch<'_>], known: &LimitSources, is_managed: impl Fn(&str) -> bool) -> Self {
        let mut result = Self::default();
        for search in searches {
            let mut expected = BTreeSet::new();
            if search.rule.site.is_none() {
                let key = format!("{:?} {}", search.rule.recipients.rule, search.limit.field);
                let sources = known.0.get(&key).into_iter().flatten().chain(search.suppliers());
                expected.extend(sources.filter(|site| !is_managed(site)).cloned());
                result.sources.0.insert(key, expected.clone());
            }

            let mut problems = search.without_values(&expected);
            if search.unreadable.count > 0 {
                problems.push(search.muted(MutedCause::Unreadable, None, search.unreadable.clone()));
            }
            for muted in problems {
                result.found.entry(muted.key()).or_insert(muted);
            }
        }
        result
    }
}

impl Source {
    /// Returns whether the limit has nothing to judge here. If the rule chooses no item, all items count: it may choose by
    /// the very field that is lost. They also count if it chooses one, because a single row without a value is no problem.
    fn lacks_values(&self) -> bool {
        if self.chosen.count > 1 { !self.has_chosen_value } else { !self.has_value }
    }
}

impl Examples {
    fn add(&mut self, title: &str, value: Option<&Value>) {
        if self.count == 0 {
            let start = |text: &str| text.chars().take(EXAMPLE_LEN_MAX).collect();
            self.title = start(title);
            self.value = value.map(|value| start(&as_text(value))).unwrap_or_default();
        }
        self.count += 1;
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
