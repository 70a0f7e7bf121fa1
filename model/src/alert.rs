//! Which changes are worth an alert, and where it goes.

mod delivery;
pub mod destination;
mod excursion;
mod http_target;
mod index;
mod need;
pub mod new_low;
mod number_limit;
mod offer_move;
pub mod told;

use std::{borrow::Cow, collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) use self::offer_move::{OfferMove, PriceMove};
pub use self::{
    delivery::{Message, MessageLine, Notice, UsualChannel},
    destination::Destination,
    http_target::HttpTarget,
    index::Rules,
    need::Need,
    number_limit::NumberLimit,
};
use crate::{
    change::{Change, ChangeKind},
    item::{Item, Money, nested},
    text::fold,
};

/// A person notices a difference between two prices from this share on, in hundredths of a percent. Restless shops move
/// their prices by up to 4 % without any sale.
pub(crate) const CLEAR_DIFFERENCE: i64 = 500;

/// Chooses items and events, and names the recipients.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rule {
    /// Where its alerts go.
    pub channel: Channel,
    /// Time for which alerts are collected after the first.
    pub digest: Duration,
    /// Name of the site.
    pub site: Option<String>,
    /// Words that the title or the fields must contain, [folded](fold).
    pub words: Vec<String>,
    /// [Path](nested::get) of a field that the item must have.
    pub field: Option<String>,
    /// Value that this field must have, [folded](fold).
    pub value: Option<String>,
    /// Limit of [`Event::PriceBelow`].
    pub price_below: Option<Limit>,
    /// Least fall for [`Event::PriceFell`], in hundredths of a percent.
    pub price_fell: Option<i64>,
    /// Limit of [`Event::Target`].
    pub target: Option<Limit>,
    /// Least rise for [`Event::PriceRose`], in hundredths of a percent.
    pub price_rose: Option<i64>,
    /// Whose offers the rule follows.
    pub scope: Scope,
    /// Paths of the fields for [`Event::Changed`]. `title` and `url` count as fields, and `*` stands for all.
    pub changed: Vec<String>,
    /// Limits for [`Event::Above`] and [`Event::Below`].
    pub limits: Vec<NumberLimit>,
    /// The site for [`Event::Cheaper`].
    pub cheaper_than: Option<String>,
    /// The other events that it reports.
    pub events: Vec<Event>,
}

/// Whose offers a rule follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// Each item that the rule chooses.
    #[default]
    Items,
    /// Each variant of the [tracked product](crate::watchlist) that owns the rule.
    Variants,
    /// The one variant that counts for the tracked product that owns the rule. The setting is `per_product`.
    Product,
}

/// A price that others are compared with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    currency: String,
    micros: i64,
}

/// The name and the recipients of a rule. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Channel {
    /// Name of the rule; empty for a [`Watch`] and for the alert of a tracked product.
    pub rule: String,
    /// Mail addresses; none for those of `mail.to`.
    pub to: Vec<String>,
    /// The webhook that gets the alerts instead.
    pub webhook: Option<HttpTarget>,
    /// URLs of notification services, until the channel is [split](Channel::split).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notify: Vec<String>,
    /// The notification service that gets the alerts instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<Destination>,
    /// For people: [`Rule::digest`] in seconds, which keeps urgent alerts from taking collected ones along.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest_s: Option<u64>,
    /// [`Rule::cheaper_than`], which the alerts name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rival: Option<String>,
    /// [`Rule::limits`], which the alerts name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<NumberLimit>,
    /// The names of the other rules whose alerts are in the same mail. See [`Channel::merge`].
    #[serde(skip)]
    pub other_rules: BTreeSet<String>,
}

/// Why a rule reports a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The price has come below the limit.
    PriceBelow,
    /// The price has fallen by at least the percentage.
    PriceFell,
    /// The item can be bought again.
    BackInStock,
    /// The item can no longer be bought.
    OutOfStock,
    /// The item is new.
    New,
    /// The item has left its site.
    Gone,
    /// One of the chosen fields has changed.
    Changed,
    /// Another site has become cheaper than the chosen one, for the same [product](crate::change::product).
    Cheaper,
    /// The price has come below the [target](Rule::target_limit), or is at a new low below it.
    Target,
    /// The price has fallen, and is not flapping. For people, a tracked product reports only the falls that make a deal.
    AnyFall,
    /// The price has risen by at least the percentage.
    PriceRose,
    /// A number has come above its limit.
    Above,
    /// A number has come below its limit.
    Below,
}

impl Event {
    /// The events that the check of a product decides, in the order in which its webhook has them. See [`Scope::Product`].
    pub const PER_PRODUCT: [Self; 4] = [Self::Target, Self::AnyFall, Self::PriceRose, Self::BackInStock];

    /// The events that the change of an item decides, and that a product reports only for its chosen variant, if it has one.
    pub(crate) const PER_VARIANT: [Self; 3] = [Self::PriceBelow, Self::PriceFell, Self::OutOfStock];
}

/// A change that a rule reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Why it is reported.
    pub events: Vec<Event>,
    /// The change.
    pub change: Change,
}

/// How a row of the outbox is sent. By default, it is a plain mail to the recipients of `mail.to`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// Other recipients.
    pub to: Vec<String>,
    /// The text as HTML.
    pub html: Option<String>,
    /// Where the text is posted. No mail is sent then.
    pub webhook: Option<HttpTarget>,
}

/// An alert for one item, which a user has set on its page.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Watch {
    /// Id of the item.
    pub item_id: String,
    /// Mail address, or URL of a [`Destination`]; empty for the usual recipients. An item has one watch for each.
    pub recipient: String,
    /// Reports a price that falls below this one.
    pub price_below: Option<Money>,
    /// Reports that the item can be bought again.
    pub back_in_stock: bool,
}

/// A change with the numbers that every rule needs, so that they are read once.
#[derive(Debug)]
pub struct Examined<'a> {
    change: &'a Change,
    offer: OfferMove,
}

impl Channel {
    /// Returns the URL of its webhook.
    pub fn webhook_url(&self) -> Option<&str> {
        self.webhook.as_ref()?.webhook_url()
    }

    /// Returns the part of a [split](Channel::split) channel by which alerts are bundled. People get the alerts of all rules
    /// with the same recipients and `digest` in one mail. A webhook keeps its request for each rule.
    #[must_use]
    pub fn bundled_by(&self) -> Self {
        match self.webhook {
            Some(_) => self.clone(),
            None => Self { rule: String::new(), rival: None, limits: Vec::new(), ..self.clone() },
        }
    }

    /// Adds the rule of another alert in the same bundle.
    pub fn merge(&mut self, other: Self) {
        self.rival = self.rival.take().or(other.rival);
        for limit in other.limits {
            if !self.limits.contains(&limit) {
                self.limits.push(limit);
            }
        }
        if other.rule != self.rule {
            self.other_rules.insert(other.rule);
        }
    }
}

impl Limit {
    /// Returns a price as a limit; none if its amount is no number.
    pub fn from_price(price: &Money) -> Option<Self> {
        Some(Self { currency: price.currency.clone(), micros: price.micros()? })
    }

    /// Returns the limit as a price.
    pub fn price(&self) -> Money {
        Money::of_micros(self.micros, self.currency.clone())
    }

    /// Returns the limit below which a price is at most this one.
    pub(crate) fn inclusive(&self) -> Self {
        Self { currency: self.currency.clone(), micros: self.micros.saturating_add(1) }
    }
}

impl<'a> Examined<'a> {
    /// Examines a change.
    pub fn new(change: &'a Change) -> Self {
        Self { change, offer: OfferMove::from_change(change) }
    }

    fn is(&self, event: Event, rule: &Rule) -> bool {
        let Change { kind, values, .. } = self.change;
        let is_known = matches!(kind, ChangeKind::Changed | ChangeKind::Back);
        match event {
            Event::Cheaper => rule.cheaper_than.as_ref().is_some_and(|chosen| {
                values.undercuts.iter().any(|offer| offer.site == *chosen)
                    || (self.change.site == *chosen && !values.undercut_by.is_empty())
            }),
            Event::Changed => {
                let has_changed = |name: &String| match name.as_str() {
                    "*" => values.differ(),
                    "title" if values.old_title.is_some() => true,
                    "url" if values.old_url.is_some() => true,
                    path => values.field(path).is_some(),
                };
                is_known && rule.changed.iter().any(has_changed)
            }
            Event::Above | Event::Below => {
                rule.limits.iter().any(|limit| limit.event() == event && limit.is_crossed_by(values))
            }
            _ => self.offer.raises(event, rule),
        }
    }
}

impl Rule {
    /// Returns the events of a change that this rule reports, if it [chooses](Rule::chooses) the item.
    pub fn events<'a>(&'a self, examined: &'a Examined<'_>) -> impl Iterator<Item = Event> + 'a {
        let is_of_site = self.site.as_ref().is_none_or(|site| *site == examined.change.site);
        let events =
            [Event::PriceBelow, Event::PriceFell, Event::Changed, Event::Cheaper, Event::Target, Event::PriceRose]
                .iter()
                .chain(&[Event::Above, Event::Below])
                .chain(&self.events);
        events.copied().filter(move |event| is_of_site && examined.is(*event, self))
    }

    /// Returns whether it has any event.
    pub fn has_event(&self) -> bool {
        self.price_below.is_some()
            || self.price_fell.is_some()
            || self.target.is_some()
            || self.price_rose.is_some()
            || self.cheaper_than.is_some()
            || !self.changed.is_empty()
            || !self.limits.is_empty()
            || !self.events.is_empty()
    }

    /// Returns the limit below which a price reaches the target.
    pub fn target_limit(&self) -> Option<Limit> {
        self.target.as_ref().map(|target| self.limit_of_target(target))
    }

    /// Returns the limit of [`Event::PriceBelow`]. The watchlist shows that of a tracked product as its target.
    fn crossing_limit(&self) -> Option<Limit> {
        let limit = self.price_below.as_ref()?;
        Some(if self.is_product_alert() { self.limit_of_target(limit) } else { limit.clone() })
    }

    /// For people, a price at the target has reached it. A webhook keeps its released event, which needs a lower price.
    fn limit_of_target(&self, target: &Limit) -> Limit {
        if self.is_for_people() { target.inclusive() } else { target.clone() }
    }

    /// Returns whether an event is decided after each check of a tracked product, and not for each change.
    pub(crate) fn decides_per_product(&self, event: Event) -> bool {
        let is_fall_for_people = event == Event::PriceFell && self.is_for_people();
        self.scope == Scope::Product && (Event::PER_PRODUCT.contains(&event) || is_fall_for_people)
    }

    /// Returns whether its alerts are mails or messages. See [`Rule::by_audience`].
    pub(crate) fn is_for_people(&self) -> bool {
        self.channel.webhook.is_none()
    }

    /// Returns the rule, or two if it has both a webhook and notification services. People are told less than programs.
    pub(crate) fn by_audience(&self) -> impl Iterator<Item = Cow<'_, Self>> {
        let is_mixed = self.channel.webhook.is_some() && !self.channel.notify.is_empty();
        let parts = is_mixed.then(|| {
            let for_webhook = Channel { notify: Vec::new(), ..self.channel.clone() };
            let for_people = Channel { webhook: None, ..self.channel.clone() };
            Vec::from([for_webhook, for_people].map(|channel| Cow::Owned(Self { channel, ..self.clone() })))
        });
        (!is_mixed).then_some(Cow::Borrowed(self)).into_iter().chain(parts.into_iter().flatten())
    }

    /// Returns whether a tracked product owns the rule.
    pub(crate) fn is_product_alert(&self) -> bool {
        self.scope != Scope::Items
    }

    /// Returns the channel of its alerts. For people, that of a product has no name, like that of a watch.
    pub fn alert_channel(&self) -> Channel {
        let mut channel =
            Channel { rival: self.cheaper_than.clone(), limits: self.limits.clone(), ..self.channel.clone() };
        if self.is_for_people() {
            channel.digest_s = Some(self.digest.as_secs()).filter(|seconds| *seconds > 0);
            if self.is_product_alert() {
                channel.rule.clear();
            }
        }
        channel
    }

    /// Returns whether an item has the words and the field of this rule. `text` is its [`crate::text::searchable`].
    pub fn chooses(&self, item: &Item, text: &str) -> bool {
        let has_value = |field: &Value| self.value.as_ref().is_none_or(|wanted| is_value(field, wanted));
        self.field.as_ref().is_none_or(|path| nested::get(item, path).is_some_and(has_value))
            && self.words.iter().all(|word| text.contains(word.as_str()))
    }
}

impl Watch {
    /// Returns whether its recipient is a URL, which is a secret.
    pub fn has_url(&self) -> bool {
        self.recipient.contains("://")
    }

    /// Returns where its alerts go.
    pub fn channel(&self) -> Channel {
        let own = Some(self.recipient.clone()).filter(|recipient| !recipient.is_empty()).into_iter().collect();
        if self.has_url() {
            Channel { notify: own, ..Channel::default() }
        } else {
            Channel { to: own, ..Channel::default() }
        }
    }
}

impl From<&Watch> for Rule {
    fn from(watch: &Watch) -> Self {
        Self {
            channel: watch.channel(),
            price_below: watch.price_below.as_ref().and_then(Limit::from_price),
            events: watch.back_in_stock.then_some(Event::BackInStock).into_iter().collect(),
            ..Self::default()
        }
    }
}

/// Returns whether a field, or an element of it, is the folded text `wanted`. Money is compared by its amount.
fn is_value(field: &Value, wanted: &str) -> bool {
    match field {
        Value::String(text) => fold(text) == wanted,
        Value::Number(number) => wanted.parse().ok() == number.as_f64(),
        Value::Bool(truth) => wanted.parse() == Ok(*truth),
        Value::Array(values) => values.iter().any(|value| is_value(value, wanted)),
        Value::Null | Value::Object(_) => {
            Money::of(field).is_some_and(|money| money.is_same(&Money { amount: wanted.into(), ..money.clone() }))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{change::ChangedValues, text};

    fn item(fields: Value) -> Item {
        let item =
            json!({"id": "a", "site": "s", "url": "u", "title": "Café table", "fields": fields, "scraped_at_ms": 1});
        serde_json::from_value(item).unwrap()
    }

    fn priced(price: &str) -> Value {
        price.parse::<Money>().map_or(json!({}), |price| json!({"price": price}))
    }

    fn events(rule: &Rule, kind: ChangeKind, old: Value, new: Value) -> Vec<Event> {
        let values = ChangedValues::between((kind != ChangeKind::New).then_some(&item(old)), &item(new));
        let change = Change { id: 1, kind, item_id: "a".into(), site: "s".into(), at_ms: 1, stored_at_ms: 1, values };
        rule.events(&Examined::new(&change)).collect()
    }

    #[test]
    fn the_limit_of_a_tracked_product_is_reached_at_its_amount_except_for_a_webhook() {
        let price_below = Limit::from_price(&"200 EUR".parse().unwrap());
        for scope in [Scope::Variants, Scope::Product] {
            let mut rule = Rule { price_below: price_below.clone(), scope, ..Rule::default() };
            let fires = |rule: &Rule, new| !events(rule, ChangeKind::Changed, priced("€249"), priced(new)).is_empty();
            assert!(fires(&rule, "€200") && !fires(&rule, "€200.01"));

            rule.channel.webhook = Some("https://hook.example/".into());
            assert!(!fires(&rule, "€200") && fires(&rule, "€199.99"));
        }
    }

    #[test]
    fn a_limit_fires_when_it_is_crossed_in_its_own_currency() {
        let rule = Rule { price_below: Limit::from_price(&"200 EUR".parse().unwrap()), ..Rule::default() };
        let fires = |old, new| events(&rule, ChangeKind::Changed, priced(old), priced(new)) == [Event::PriceBelow];
        assert!(fires("€249", "€199.99") && fires("€200", "€199") && fires("", "€1") && fires("$100", "€100"));
        assert!(!fires("€249", "€200") && !fires("€199", "€150") && !fires("€249", "$100") && !fires("€249", ""));
        assert_eq!(events(&rule, ChangeKind::New, json!({}), priced("€5")), [Event::PriceBelow]);
        let elsewhere = Rule { site: Some("other".into()), ..rule.clone() };
        assert_eq!(events(&elsewhere, ChangeKind::New, json!({}), priced("€5")), []);
    }

    #[test]
    fn a_fall_is_measured_exactly() {
        let fires = |least, old, new| {
            let rule = Rule { price_fell: Some(least), ..Rule::default() };
            events(&rule, ChangeKind::Changed, priced(old), priced(new)) == [Event::PriceFell]
        };
        assert!(fires(1000, "€0.70", "€0.63") && fires(0, "€1000", "€999.99"));
        assert!(!fires(1000, "€100", "€90.01") && !fires(1000, "€100", "$1") && !fires(0, "€1000", "€1000.01"));
        assert!(!fires(1, "€1000", "€999.99"));
    }

    #[test]
    fn the_stock_fires_when_it_turns() {
        let rule = Rule { events: vec![Event::BackInStock, Event::OutOfStock], ..Rule::default() };
        let of = |kind, old: u8, new: u8| events(&rule, kind, json!({"stock": old}), json!({"stock": new}));
        assert_eq!(of(ChangeKind::Changed, 0, 3), [Event::BackInStock]);
        assert_eq!(of(ChangeKind::Changed, 3, 0), [Event::OutOfStock]);
        assert_eq!(of(ChangeKind::Back, 3, 3), [Event::BackInStock]);
        for (kind, old, new) in [(ChangeKind::Changed, 3, 2), (ChangeKind::Back, 0, 0), (ChangeKind::New, 0, 0)] {
            assert_eq!(of(kind, old, new), [], "{kind:?} {old} {new}");
        }
    }

    #[test]
    fn a_stock_that_vanishes_is_a_return_only_if_the_words_of_the_page_have_told_it() {
        let rule = Rule { events: vec![Event::BackInStock], ..Rule::default() };
        for (source, expected) in [("page", &[Event::BackInStock][..]), ("json-ld", &[]), ("selector", &[])] {
            let sold_out = json!({"availability": "out_of_stock", (Item::SOURCES): {"availability": source}});
            assert_eq!(events(&rule, ChangeKind::Changed, sold_out, priced("€5")), expected, "{source}");
        }
    }

    #[test]
    fn only_the_chosen_fields_count_as_changed() {
        let rule = Rule { changed: vec!["rating".into()], ..Rule::default() };
        let of = |old, new| events(&rule, ChangeKind::Changed, old, new);
        assert_eq!(of(json!({"rating": 4}), json!({})), [Event::Changed]);
        assert_eq!(of(json!({"rating": 4, "a": 1}), json!({"rating": 4.0, "a": 2})), []);
    }

    #[test]
    fn a_nested_field_counts_as_changed_but_its_neighbours_do_not() {
        let rule = Rule { changed: vec!["payment.state".into()], ..Rule::default() };
        let of = |new| events(&rule, ChangeKind::Changed, json!({"payment": {"state": "open", "tries": 1}}), new);
        assert_eq!(of(json!({"payment": {"state": "failed", "tries": 1}})), [Event::Changed]);
        assert_eq!(of(json!({})), [Event::Changed]);
        assert_eq!(of(json!({"payment": {"state": "open", "tries": 2}})), []);
    }

    #[test]
    fn items_are_chosen_by_words_and_values_without_regard_to_accents() {
        let item = item(json!({"tags": ["Möbel", "Oak"], "seats": 4}));
        let chooses = |words: &str, field: &str, value: &str| {
            let some = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
            let words = words.split_whitespace().map(str::to_owned).collect();
            Rule { words, field: some(field), value: some(value), ..Rule::default() }
                .chooses(&item, &text::searchable(&item))
        };
        assert!(chooses("oak cafe", "", "") && chooses("", "tags", "mobel") && chooses("", "seats", "4"));
        assert!(!chooses("oak chair", "", "") && !chooses("", "tags", "mob") && !chooses("", "colour", ""));
    }
}
