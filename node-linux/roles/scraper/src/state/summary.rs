//! Counts the values of each field for the report of a run, with minimum, mean and maximum.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use symphony_model::item::{Item, Money, Source};

/// The fields of a run, by name.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Summary(BTreeMap<String, FieldSummary>);

#[derive(Debug, Default, Serialize)]
struct FieldSummary {
    /// Number of items with the field.
    present: u64,
    /// Whether its column comes last, so that the others stay where release 0.2 has them.
    #[serde(skip)]
    is_last: bool,
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "numbers")]
    numbers: Option<Tally>,
    /// Amounts by currency.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", serialize_with = "amounts")]
    money: BTreeMap<String, Tally>,
}

#[derive(Debug)]
struct Tally {
    count: u32,
    min: f64,
    sum: f64,
    max: f64,
}

#[derive(Serialize)]
struct Spread<T> {
    count: u32,
    min: T,
    mean: T,
    max: T,
}

impl Summary {
    pub(crate) fn add(&mut self, item: &Item) {
        for (name, value) in item.values() {
            let field = self.0.entry(name.to_owned()).or_default();
            field.present += 1;
            field.is_last |= name == "mpn" && item.source(name).is_some_and(|source| source != Source::Selector);
            if let Some(number) = value.as_f64() {
                field.numbers.get_or_insert(Tally::EMPTY).add(number);
            } else if let Some(Money { amount, currency }) = Money::of(value)
                && let Ok(amount) = amount.parse()
            {
                field.money.entry(currency).or_insert(Tally::EMPTY).add(amount);
            }
        }
    }

    /// Returns the name of each field, and whether it holds money.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&str, bool)> {
        let with = |is_last| self.0.iter().filter(move |(_, field)| field.is_last == is_last);
        with(false).chain(with(true)).map(|(name, field)| (name.as_str(), !field.money.is_empty()))
    }
}

impl Tally {
    const EMPTY: Self = Self { count: 0, min: f64::INFINITY, sum: 0.0, max: f64::NEG_INFINITY };

    fn add(&mut self, value: f64) {
        let Self { count, min, sum, max } = *self;
        *self = Self { count: count.saturating_add(1), min: min.min(value), sum: sum + value, max: max.max(value) };
    }

    fn spread<T>(&self, show: impl Fn(f64) -> T) -> Spread<T> {
        let Self { count, min, sum, max } = *self;
        Spread { count, min: show(min), mean: show(sum / f64::from(count)), max: show(max) }
    }
}

fn numbers<S: Serializer>(tally: &Option<Tally>, serializer: S) -> Result<S::Ok, S::Error> {
    tally.as_ref().map(|tally| tally.spread(|number| number)).serialize(serializer)
}

fn amounts<S: Serializer>(tallies: &BTreeMap<String, Tally>, serializer: S) -> Result<S::Ok, S::Error> {
    let spread = |tally: &Tally| tally.spread(|amount| format!("{amount:.2}"));
    serializer.collect_map(tallies.iter().map(|(currency, tally)| (currency, spread(tally))))
}
