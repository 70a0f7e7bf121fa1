//! The list `[[alerts]]`: which changes are reported, and to whom.

use std::{collections::BTreeMap, fmt, time::Duration};

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, SeqAccess, Visitor},
};
use symphony_model::{
    alert::{Event, HttpTarget, Limit, MoneyLimits, NumberLimit, Recipients, Rule, Scope, Webhook},
    item::Money,
    price::{PERCENTAGE, typed_percentage},
    text::fold,
};

use crate::Secret;

/// A rule. `docs/settings.md` lists its keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AlertSettings {
    pub(crate) name: Option<String>,
    pub(crate) site: Option<String>,
    pub(crate) text: Option<String>,
    pub(crate) field: Option<String>,
    pub(crate) value: Option<String>,
    price_below: Option<PriceLimit>,
    price_fell: Option<Percentage>,
    target: Option<PriceLimit>,
    price_rose: Option<Percentage>,
    cheaper_than: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    any_fall: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) per_product: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    back_in_stock: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    out_of_stock: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    new: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    gone: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changed: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    limits: Vec<NumberLimit>,
    #[serde(with = "crate::duration::option", skip_serializing_if = "Option::is_none")]
    silent: Option<Duration>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) to: Vec<String>,
    pub(crate) webhook: Option<Secret>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) headers: BTreeMap<String, Secret>,
    #[serde(deserialize_with = "urls", skip_serializing_if = "Vec::is_empty")]
    pub(crate) notify: Vec<Secret>,
    #[serde(with = "crate::duration::option")]
    digest: Option<Duration>,
}

impl AlertSettings {
    /// Returns the rule. `index` is its place in the list, from 0.
    pub fn rule(&self, index: usize) -> Rule {
        let events = [
            (self.back_in_stock, Event::BackInStock),
            (self.out_of_stock, Event::OutOfStock),
            (self.new, Event::New),
            (self.gone, Event::Gone),
            (self.any_fall, Event::AnyFall),
        ];
        let webhook = |url: &Secret| {
            let headers = self.headers.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())).collect();
            HttpTarget::Webhook(Webhook { url: url.expose().trim().to_owned(), headers })
        };
        Rule {
            recipients: Recipients {
                rule: self.name.clone().unwrap_or_else(|| format!("alerts[{index}]")),
                to: self.to.clone(),
                webhook: self.webhook.as_ref().map(webhook),
                notify: self.notify.iter().map(|url| url.expose().trim().to_owned()).collect(),
                ..Recipients::default()
            },
            digest: self.digest.unwrap_or_default(),
            site: self.site.clone(),
            words: self.text.iter().flat_map(|text| text.split_whitespace()).map(fold).collect(),
            field: self.field.clone(),
            value: self.value.as_deref().map(fold),
            scope: Scope::Items,
            changed: self.changed.clone(),
            limits: self.limits.clone(),
            silent: self.silent,
            events: events.into_iter().filter_map(|(is_set, event)| is_set.then_some(event)).collect(),
            money: MoneyLimits {
                below: self.price_below.as_ref().and_then(|limit| Limit::from_price(&limit.0)),
                fell: self.price_fell.map(|fall| fall.0),
                target: self.target.as_ref().and_then(|limit| Limit::from_price(&limit.0)),
                rose: self.price_rose.map(|rise| rise.0),
                compared_site: self.cheaper_than.clone(),
            },
        }
    }
}

/// Reads a list of URLs, or a text with spaces or line breaks between them. An error about a text would quote it.
fn urls<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Secret>, D::Error> {
    struct Urls;
    impl<'de> Visitor<'de> for Urls {
        type Value = Vec<Secret>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of URLs")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<Vec<Secret>, E> {
            Ok(text.split_whitespace().map(|url| url.to_owned().into()).collect())
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<Secret>, A::Error> {
            std::iter::from_fn(|| list.next_element().transpose()).collect()
        }
    }
    deserializer.deserialize_any(Urls)
}

/// A price with its currency, such as `"200 EUR"`.
#[derive(Clone, Debug, PartialEq)]
struct PriceLimit(Money);

/// A share in hundredths of a percent, which is written as `10`, `2.5` or `"10%"`.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Percentage(i64);

impl<'de> Deserialize<'de> for PriceLimit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextOrNumber("a price such as \"200 EUR\"", |text| text.parse().map(Self)))
    }
}

impl Serialize for PriceLimit {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{} {}", self.0.amount, self.0.currency))
    }
}

impl<'de> Deserialize<'de> for Percentage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let parse = |text: &str| typed_percentage(text).map(|percent| Self((percent * 100.0).round() as i64));
        deserializer.deserialize_any(TextOrNumber(PERCENTAGE, parse))
    }
}

impl Serialize for Percentage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{}%", self.0 as f64 / 100.0))
    }
}

/// Reads a text or a number. It holds a description of the expected value, and its parser.
struct TextOrNumber<T>(&'static str, fn(&str) -> Result<T, String>);

impl<T> Visitor<'_> for TextOrNumber<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        self.1(text).map_err(E::custom)
    }
}
