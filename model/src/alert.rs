//! Which changes are worth an alert, and where it goes.
//!
//! [`Rules`] finds the few rules that may concern an item. A [`Rule`] raises an alert if it [chooses](Rule::chooses) the item,
//! and the change is one of its [events](Rule::events()).
//!
//! - `index` finds the rules, and `watch` is the rule for one item.
//! - `number_limit` and `excursion` judge numbers, and `silence` judges the time without a record.
//! - `record` chooses the fields of a mail, and `told` leaves out what a person knows.
//! - `delivery`, `destination` and `http_target` describe the recipients.
//! - `need`, `muted` and `fractions` find rules that cannot fire.
//!
//! # The life of an alert
//!
//! ```text
//! change ─ raise ─▶ alerts ─ defer ─ bundle ─ filter ─ word ─▶ mails ─ send ─▶ person or webhook
//!                                               │
//!                                           told_news
//! ```
//!
//! | function | file | what it does |
//! |---|---|---|
//! | `events` | `model/src/alert.rs` | **raise:** finds the events of a change that a rule asks for, such as "new" or "above a limit". Each receiver of the rule gets a row in `alerts` (`adapters/store/src/alerts/raised.rs`) |
//! | `release` | `adapters/store/src/deferred.rs` | **defer:** makes deferred rows due. The row of a new item waits for the end of its site's first run |
//! | `bundle_alerts` | `node-linux/roles/web/src/leader/outbox.rs` | **bundle:** takes all rows of a receiver, once a rule's `digest` and the pause after a burst are over (`adapters/store/src/alerts/bundle.rs`) |
//! | `share` | `model/src/alert/told.rs` | **filter:** leaves out what the person has been notified of already, and records the rest in `told_news` (`adapters/store/src/alerts/told.rs`) |
//! | `alerts` | `node-linux/shared/notify/src/notices.rs` | **word:** writes the text; one transaction replaces the rows by one in `mails` |
//! | `claim_mails` | `adapters/store/src/mails/claims.rs` | **send:** gives that row to one manager, which sends it and retries |
//!
//! In "raise", `model/src/alert/number_limit.rs` compares a number with its limit, and `model/src/alert/delivery.rs` splits a rule's
//! recipients into receivers. In "filter", `model/src/alert/excursion.rs` decides whether a number only wobbles around its limit.
//! A mail with very many alerts skips "filter". So does a webhook.
//!
//! A rule can also ask for events about money and stock. The [`Observer`] of the application decides those.
//!
//! A number that equals a limit has not crossed it. A limit fires again only after the number was clearly back, or has
//! stayed back for a while, at most 12 hours. A webhook gets every crossing. In a table, a limit judges the unit of the
//! last list, or else the commonest. A number without a unit counts as another unit, unless it is 0.
//!
//! The notice about a limit's missing field is repeated only after the limit has worked for a week. Among many items, a
//! bad value that is replaced within 10 minutes can go unnoticed.

mod delivery;
pub mod destination;
mod excursion;
mod fractions;
mod http_target;
mod index;
mod money_limit;
mod muted;
mod need;
mod number_limit;
pub mod record;
pub mod silence;
pub mod told;
mod watch;

use std::{borrow::Cow, collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::{
    delivery::{Message, MessageLine, Notice, UsualChannel},
    destination::Destination,
    fractions::FractionLimit,
    http_target::{HttpTarget, Webhook},
    index::{Rules, Scope},
    money_limit::{Limit, MoneyLimits},
    muted::{LimitSearch, LimitSources, MutedCause, MutedLimit, MutedLimits, MutedSearch},
    need::Need,
    number_limit::NumberLimit,
    watch::Watch,
};
use crate::{
    change::{Change, ChangeKind, ChangedValues},
    item::{Item, Money, nested},
    secret::PLACEHOLDER,
    text::fold,
    update::{FurtherEvents, Observer},
};

/// The events that a rule asks for by a setting of their own, in the order in which an alert names them.
const EVENTS_WITH_SETTING: [Event; 8] = [
    Event::PriceBelow,
    Event::PriceFell,
    Event::Changed,
    Event::Cheaper,
    Event::Target,
    Event::PriceRose,
    Event::Above,
    Event::Below,
];

/// Chooses items and events, and names the recipients.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rule {
    /// Where the rule's alerts go.
    pub recipients: Recipients,
    /// Time for which alerts are collected after the first.
    pub digest: Duration,
    /// Name of the site that the item must have; none for all sites.
    pub site: Option<String>,
    /// Words that the title or the fields must contain, [folded](fold).
    pub words: Vec<String>,
    /// [Path](nested::get) of a field that the item must have.
    pub field: Option<String>,
    /// Value that this field must have, [folded](fold).
    pub value: Option<String>,
    /// Paths of the fields for [`Event::Changed`]. `title` and `url` count as fields, and `*` stands for all.
    pub changed: Vec<String>,
    /// Limits for [`Event::Above`] and [`Event::Below`].
    pub limits: Vec<NumberLimit>,
    /// The events that need no setting, such as [`Event::New`].
    pub events: Vec<Event>,
    /// The time without a sign of life that is reported. See [`silence`].
    pub silent: Option<Duration>,
    /// The settings of the events about money, which the application decides.
    pub money: MoneyLimits,
    /// Whether the rule belongs to a site that the application manages.
    pub scope: Scope,
}

/// Who gets the alerts of a rule, or a notice. It also has those settings of the rule that a mail names.
///
/// Whatever names no receiver of its own goes to the *usual recipients*: the addresses and channels of the Settings
/// page, or `mail.to` if that page has no mail server.
///
/// The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Recipients {
    /// Name of the rule; empty for a [`Watch`] and for a rule that a managed site owns.
    pub rule: String,
    /// Mail addresses; empty for the usual recipients.
    pub to: Vec<String>,
    /// The webhook that gets the alerts instead of a mail.
    pub webhook: Option<HttpTarget>,
    /// URLs of notification services. [`Recipients::split`] turns each into a `destination`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notify: Vec<String>,
    /// The notification service that gets the alerts instead of a mail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<Destination>,
    /// For people: [`Rule::digest`] in seconds. Alerts with different digests are bundled apart, so an urgent alert does
    /// not send those that are still being collected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest_s: Option<u64>,
    /// [`MoneyLimits::compared_site`], which the alerts name.
    #[serde(rename = "rival", skip_serializing_if = "Option::is_none")]
    pub compared_site: Option<String>,
    /// [`Rule::limits`], which the alerts name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<NumberLimit>,
    /// The names of the other rules whose alerts are in the same mail. See [`Recipients::merge`].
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
    /// Another site has become cheaper than the chosen one, for the same thing.
    Cheaper,
    /// The price has come below the [target](MoneyLimits::target), or is at a new low below it.
    Target,
    /// The price has fallen, and is not flapping. The application may leave out small falls.
    AnyFall,
    /// The price has risen by at least the percentage.
    PriceRose,
    /// A number has come above its limit.
    Above,
    /// A number has come below its limit.
    Below,
}

/// A change that a rule reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Why the change is reported.
    pub events: Vec<Event>,
    /// The change.
    pub change: Change,
}

/// How a row of the outbox is sent. By default, it is a plain mail to the recipients of `mail.to`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// The mail addresses that get the mail instead.
    pub to: Vec<String>,
    /// The text as HTML.
    pub html: Option<String>,
    /// Where the text is posted. No mail is sent then.
    pub webhook: Option<HttpTarget>,
}

/// A change that is ready to be checked against many rules.
pub struct Examined<'a> {
    change: &'a Change,
    further_events: FurtherEvents<'a>,
}

impl Recipients {
    /// Returns the URL of the webhook, if there is one.
    pub fn webhook_url(&self) -> Option<&str> {
        self.webhook.as_ref()?.webhook_url()
    }

    /// Returns whether the webhook's URL or a header is the placeholder of a secret.
    pub fn has_hidden_webhook(&self) -> bool {
        let Some(HttpTarget::Webhook(Webhook { url, headers })) = &self.webhook else { return false };
        headers.values().chain([url]).any(|secret| secret == PLACEHOLDER)
    }

    /// Returns a result of [`Recipients::split`] with only the fields by which alerts are bundled.
    ///
    /// People get the alerts of all rules with the same recipients and `digest` in one mail. A webhook gets a request for
    /// each rule.
    #[must_use]
    pub fn bundled_by(&self) -> Self {
        match self.webhook {
            Some(_) => self.clone(),
            None => Self { rule: String::new(), compared_site: None, limits: Vec::new(), ..self.clone() },
        }
    }

    /// Adds the name, the limits and the compared site of the rule of another alert in the same bundle.
    pub fn merge(&mut self, other: Self) {
        self.compared_site = self.compared_site.take().or(other.compared_site);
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

impl<'a> Examined<'a> {
    /// Examines a change.
    pub fn new(change: &'a Change, observer: &dyn Observer) -> Self {
        Self { change, further_events: observer.examine(change) }
    }

    /// Returns whether the change is this event, by the settings of a rule.
    fn is(&self, event: Event, rule: &Rule) -> bool {
        let Change { kind, values, .. } = self.change;
        match event {
            Event::New => *kind == ChangeKind::New,
            Event::Gone => *kind == ChangeKind::Gone,
            Event::Changed => {
                // A new item has all its fields in its change, but none has changed.
                let was_known = matches!(kind, ChangeKind::Changed | ChangeKind::Back);
                was_known && rule.changed.iter().any(|path| has_changed(values, path))
            }
            Event::Above | Event::Below => {
                rule.limits.iter().any(|limit| limit.event() == event && limit.is_crossed_by(values))
            }

            Event::Cheaper
            | Event::PriceBelow
            | Event::PriceFell
            | Event::PriceRose
            | Event::Target
            | Event::AnyFall
            | Event::BackInStock
            | Event::OutOfStock => (self.further_events)(event, rule),
        }
    }
}

impl Rule {
    /// Returns the events of a change that this rule reports, if it [chooses](Rule::chooses) the item.
    pub fn events<'a>(&'a self, examined: &'a Examined<'_>) -> impl Iterator<Item = Event> + 'a {
        let is_of_site = self.site.as_ref().is_none_or(|site| *site == examined.change.site);
        let candidates = EVENTS_WITH_SETTING.into_iter().chain(self.events.iter().copied());
        candidates.filter(move |event| is_of_site && examined.is(*event, self))
    }

    /// Returns whether the rule asks for any event.
    pub fn has_event(&self) -> bool {
        let has_setting = !self.changed.is_empty() || !self.limits.is_empty() || self.silent.is_some();
        self.follows_prices() || has_setting || !self.events.is_empty()
    }

    /// Returns whether the rule's alerts are mails or messages, and not requests to a webhook. See [`Rule::by_audience`].
    pub fn is_for_people(&self) -> bool {
        self.recipients.webhook.is_none()
    }

    /// Returns the rule itself, unless it has both a webhook and notification services. Then returns one rule for each of the
    /// two, because people get fewer events than programs.
    pub fn by_audience(&self) -> impl Iterator<Item = Cow<'_, Self>> {
        let is_mixed = self.recipients.webhook.is_some() && !self.recipients.notify.is_empty();
        let mut parts = Vec::new();
        if is_mixed {
            let for_webhook = Recipients { notify: Vec::new(), ..self.recipients.clone() };
            let for_people = Recipients { webhook: None, ..self.recipients.clone() };
            parts.push(Cow::Owned(Self { recipients: for_webhook, ..self.clone() }));
            parts.push(Cow::Owned(Self { recipients: for_people, ..self.clone() }));
        }

        let whole = (!is_mixed).then_some(Cow::Borrowed(self));
        whole.into_iter().chain(parts)
    }

    /// Returns the rule for one of its alerts. Its recipients have the settings that wording and bundling need.
    #[must_use]
    pub fn for_alert(&self) -> Self {
        let mut rule = self.clone();
        rule.recipients.compared_site.clone_from(&self.money.compared_site);
        rule.recipients.limits.clone_from(&self.limits);
        if self.is_for_people() {
            rule.recipients.digest_s = Some(self.digest.as_secs()).filter(|seconds| *seconds > 0);
            // A mail names no rule that a managed site owns, as it names none for a watch.
            if self.is_owned_by_site() {
                rule.recipients.rule.clear();
            }
        }
        rule
    }

    /// Returns whether an item has the words and the field of this rule. `text` is the item's [`crate::text::searchable`].
    pub fn chooses(&self, item: &Item, text: &str) -> bool {
        let has_value = |field: &Value| self.value.as_ref().is_none_or(|wanted| is_value(field, wanted));
        let has_field = self.field.as_ref().is_none_or(|path| nested::get(item, path).is_some_and(has_value));
        has_field && self.words.iter().all(|word| text.contains(word.as_str()))
    }
}

/// Returns whether a change has touched one entry of [`Rule::changed`].
fn has_changed(values: &ChangedValues, path: &str) -> bool {
    match path {
        "*" => values.differ(),
        // An item may also have a field with one of these two names.
        "title" if values.old_title.is_some() => true,
        "url" if values.old_url.is_some() => true,
        _ => values.field(path).is_some(),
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
    use crate::{text, update::NoObserver};

    fn item(fields: Value) -> Item {
        let item =
            json!({"id": "a", "site": "s", "url": "u", "title": "Café table", "fields": fields, "scraped_at_ms": 1});
        serde_json::from_value(item).unwrap()
    }

    pub(super) fn events(rule: &Rule, kind: ChangeKind, old: Value, new: Value) -> Vec<Event> {
        let values = ChangedValues::between((kind != ChangeKind::New).then_some(&item(old)), &item(new));
        let change = Change { id: 1, kind, item_id: "a".into(), site: "s".into(), at_ms: 1, stored_at_ms: 1, values };
        rule.events(&Examined::new(&change, &NoObserver)).collect()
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
