//! Decides what a person has been told already. One memory serves all rules, watches and products.
//!
//! An alert is left out if it is the same event as one that was told, if it only repeats the last news about its item, or if
//! its number only wobbles around a limit. Webhooks are not concerned.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;
use url::Url;

use super::{CLEAR_DIFFERENCE, Channel, Event, NumberLimit, excursion::Excursion};
use crate::{
    change::{Change, ChangeKind},
    item::Money,
    page_url,
    stock::Stock,
    text::{fnv, fold},
};

/// A return to stock is told once in this time. A last piece goes into baskets and out again several times a day.
const RETURN_TOLD_FOR_MS: i64 = 24 * 3_600_000;

/// The events that say "you can buy it for this price". Only they can repeat other news about an offer.
const OFFER_EVENTS: [Event; 5] =
    [Event::Target, Event::AnyFall, Event::PriceFell, Event::PriceBelow, Event::BackInStock];

/// What a change tells a person. The database stores this as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct News {
    /// Id of the change.
    pub change_id: i64,
    /// The thing that has changed. It is the same for all sites that read its page.
    pub subject: String,
    /// The state after the change.
    outcome: String,
    site: String,
    /// None in the rows of earlier releases.
    #[serde(default)]
    item_id: Option<String>,
    /// The event has happened after the first of these times, and not after the second.
    after_ms: Option<i64>,
    at_ms: i64,
    /// None if the item cannot be bought, and in the rows of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    offer: Option<Offer>,
    /// The limits that the change has crossed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    limits: Vec<NumberLimit>,
    /// The excursion beyond each of these limits.
    #[serde(skip)]
    excursions: Vec<Excursion>,
    /// Whether crossed limits are its only events.
    #[serde(skip)]
    is_only_about_limits: bool,
    /// Whether all its events are [`OFFER_EVENTS`].
    #[serde(skip)]
    may_repeat: bool,
    /// The price before this change, and before those of [`News::add_history`].
    #[serde(skip)]
    earlier: Vec<EarlierPrice>,
}

/// How an item can be bought after a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Offer {
    price: Option<Money>,
    stock: Stock,
    /// Whether the change has brought this stock.
    is_return: bool,
    /// Whether it was reported as a reached target.
    is_target: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct EarlierPrice {
    price: Money,
    /// Id of the change that has ended it.
    until_id: i64,
}

/// Some receivers of a channel, and the news that none of them has had.
#[derive(Debug, PartialEq, Eq)]
pub struct Share {
    /// Their places among all receivers.
    pub receivers: Vec<usize>,
    /// The places of the news.
    pub news: Vec<usize>,
}

impl News {
    /// Returns the news of a change that is reported for these events.
    pub fn new(change: &Change, events: &[Event]) -> Self {
        let Change { id, kind, item_id, site, at_ms, values, .. } = change;
        let subject = subject(item_id, &values.url, &values.title);

        let price = values.price.as_ref().map(|price| (price.micros(), &price.currency));
        let stock = values.implied_stock().unwrap_or(Stock::InStock);
        let has_stock_moved = stock != values.old_stock.unwrap_or(Stock::InStock);
        let has_offer_moved = values.prices().is_some() || has_stock_moved;
        let outcome = match kind {
            ChangeKind::Gone => json!("gone"),
            ChangeKind::New => json!({"new": price}),
            ChangeKind::Changed if !has_offer_moved => {
                let fields: BTreeMap<_, _> = values.fields.iter().map(|(name, field)| (name, &field.new)).collect();
                json!({"fields": fnv(json!(fields).to_string().as_bytes())})
            }
            ChangeKind::Changed | ChangeKind::Back => json!({"offer": price, "stock": stock}),
        };

        let can_be_bought = *kind != ChangeKind::Gone && stock != Stock::OutOfStock;
        let is_return = *kind == ChangeKind::Back || has_stock_moved;
        let is_target = events.contains(&Event::Target) || events.contains(&Event::PriceBelow);
        Self {
            change_id: *id,
            subject,
            outcome: outcome.to_string(),
            site: site.clone(),
            item_id: Some(item_id.clone()),
            after_ms: values.old_at_ms,
            at_ms: *at_ms,
            offer: can_be_bought.then(|| Offer { price: values.price.clone(), stock, is_return, is_target }),
            limits: Vec::new(),
            excursions: Vec::new(),
            is_only_about_limits: events.iter().all(|event| matches!(event, Event::Above | Event::Below)),
            may_repeat: *kind != ChangeKind::New && may_repeat(events),
            earlier: Vec::from_iter(EarlierPrice::before(change)),
        }
    }

    /// Notes which of the `limits` of its rules the change has crossed.
    pub fn add_limits(&mut self, change: &Change, limits: &[NumberLimit]) {
        self.limits = limits.iter().filter(|limit| limit.is_crossed_by(&change.values)).cloned().collect();
        self.excursions = self.limits.iter().map(|limit| Excursion::new(limit.clone(), change)).collect();
    }

    /// Takes the item's own change for the news of a tracked product. If the cheapest variant has come back, the product's
    /// price falls, but the news is a return to stock.
    pub fn add_cause(&mut self, cause: &Change) {
        let is_own = self.item_id.as_ref() == Some(&cause.item_id);
        // Some shops mark a variant that is sold out, and others take it off the page.
        let was_unavailable = cause.values.old_stock == Some(Stock::OutOfStock) || cause.kind == ChangeKind::Back;
        let has_returned = is_own && was_unavailable;
        if let Some(offer) = self.offer.as_mut().filter(|offer| has_returned && !offer.is_return) {
            offer.is_return = true;
            // The price before was that of another variant.
            self.earlier.clear();
        }
    }

    /// Returns whether it only repeats `told`: the price is no lower, and has not been clearly higher since. That may turn
    /// false with [`News::add_history`].
    ///
    /// After €54.99 was told, €56 → €54.99 repeats that, but €70 → €54.99 and €56 → €54 do not.
    pub fn repeats(&self, told: &Self) -> bool {
        let Some((offer, told_offer)) = self.offer.as_ref().zip(told.offer.as_ref()) else { return false };
        let is_later_news = self.is_about_same_thing(told) && self.change_id > told.change_id;
        if !self.may_repeat || !is_later_news || offer.stock != told_offer.stock {
            return false;
        }

        // A first target must cause its alert. For a changed one, the store forgets the earlier news.
        if offer.is_target && !told_offer.is_target {
            return false;
        }

        let is_recent = (0..RETURN_TOLD_FOR_MS).contains(&self.at_ms.saturating_sub(told.at_ms));
        if offer.is_return && !(told_offer.is_return && is_recent) {
            return false;
        }

        let Some((price, told_price)) = offer.price.as_ref().zip(told_offer.price.as_ref()) else {
            return offer.price == told_offer.price;
        };
        let is_lower = price.micros() < told_price.micros();
        let is_near = |price: &Money| price.change_from(told_price).is_some_and(|rise| rise < CLEAR_DIFFERENCE);
        let mut since_told = self.earlier.iter().filter(|earlier| earlier.until_id > told.change_id);
        !is_lower && is_near(price) && since_told.all(|earlier| is_near(&earlier.price))
    }

    /// Returns whether the item's history decides if it repeats `told`.
    pub fn needs_history(&self, told: &Self) -> bool {
        let shares_limit =
            self.is_later_news_of_item(told) && self.limits.iter().any(|limit| told.limits.contains(limit));
        self.repeats(told) || (self.is_only_about_limits && shares_limit)
    }

    /// Adds the item's changes before those that it has, the latest first.
    pub fn add_history(&mut self, changes: &[Change]) {
        self.earlier.extend(changes.iter().filter_map(EarlierPrice::before));
        for excursion in &mut self.excursions {
            changes.iter().for_each(|change| excursion.add_earlier(change));
        }
    }

    /// Returns whether the history so far leaves open if a crossed limit is a new event.
    pub fn needs_more_history(&self) -> bool {
        self.excursions.iter().any(Excursion::is_undecided)
    }

    /// Returns whether a person who has had the `told` news needs no word of this one.
    fn is_known_from(&self, told: &[&Self]) -> bool {
        let of_subject = || told.iter().filter(|told| self.is_about_same_thing(told));
        let last = of_subject().max_by_key(|told| told.change_id);
        of_subject().any(|told| told.is_same_event(self))
            || last.is_some_and(|last| self.repeats(last))
            || self.only_wobbles(told)
    }

    /// Returns whether it has only crossed limits whose excursions are among the `told` news.
    fn only_wobbles(&self, told: &[&Self]) -> bool {
        let is_told = |excursion: &Excursion| {
            let mut of_limit =
                told.iter().filter(|told| self.is_later_news_of_item(told) && told.limits.contains(excursion.limit()));
            of_limit.any(|told| excursion.includes(told.change_id))
        };
        self.is_only_about_limits && !self.excursions.is_empty() && self.excursions.iter().all(is_told)
    }

    fn is_later_news_of_item(&self, other: &Self) -> bool {
        self.item_id == other.item_id && self.change_id > other.change_id
    }

    fn is_about_same_thing(&self, other: &Self) -> bool {
        // The sizes of a shirt may share their title and page. Only within one site do their ids tell them apart.
        let ids = self.item_id.as_ref().zip(other.item_id.as_ref());
        let is_other_item = self.site == other.site && ids.is_some_and(|(own, other)| own != other);
        self.subject == other.subject && !is_other_item
    }

    /// Returns whether two news of one subject are one change, or two sites have seen the same outcome come about in the same time.
    fn is_same_event(&self, other: &Self) -> bool {
        let do_times_overlap = self.after_ms < Some(other.at_ms) && other.after_ms < Some(self.at_ms);
        self.outcome == other.outcome
            && (self.change_id == other.change_id || (self.site != other.site && do_times_overlap))
    }
}

impl EarlierPrice {
    fn before(change: &Change) -> Option<Self> {
        // A page may show the list price while the product is sold out.
        if change.values.old_stock == Some(Stock::OutOfStock) {
            return None;
        }
        Some(Self { price: change.values.old_price.clone()?, until_id: change.id })
    }
}

impl Channel {
    /// Returns the mail addresses of a [split](Channel::split) channel. `usual` are those of the usual recipients, if they are
    /// known.
    pub fn addresses<'a>(&'a self, usual: &'a [String]) -> &'a [String] {
        match &self.destination {
            Some(_) => &[],
            None if self.to.is_empty() => usual,
            None => &self.to,
        }
    }

    /// Returns a text for each of its [addresses](Channel::addresses) that all spellings share. Without addresses, the channel
    /// is one receiver. The text of a destination has its secrets.
    pub fn receivers(&self, usual: &[String]) -> Vec<String> {
        let without_name = |address: &String| {
            let bare = address.rsplit('<').next().unwrap_or(address);
            bare.trim().trim_end_matches('>').to_lowercase()
        };
        match self.addresses(usual) {
            [] => vec![json!(self.destination).to_string()],
            addresses => addresses.iter().map(without_name).collect(),
        }
    }
}

/// Returns the [subject](News::subject) of an item's news.
pub fn subject(item_id: &str, url: &str, title: &str) -> String {
    let page = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    page.map_or_else(|| item_id.to_owned(), |url| page_url::key(&url) + " " + &fold(title))
}

/// Returns whether an alert with these events may be left out because it repeats other news.
pub fn may_repeat(events: &[Event]) -> bool {
    events.iter().all(|event| OFFER_EVENTS.contains(event))
}

/// Returns who gets which `news`. `told` has for each receiver the news that it has had. A receiver who has had all is left out.
pub fn share(news: &[News], told: &[Vec<&News>]) -> Vec<Share> {
    let mut shares: Vec<Share> = Vec::new();
    for (receiver, told) in told.iter().enumerate() {
        let mut known = told.clone();
        let mut fresh = Vec::new();
        for (place, news) in news.iter().enumerate() {
            if !news.is_known_from(&known) {
                known.push(news);
                fresh.push(place);
            }
        }

        match shares.iter_mut().find(|share| share.news == fresh) {
            Some(share) => share.receivers.push(receiver),
            None if fresh.is_empty() => {}
            None => shares.push(Share { receivers: vec![receiver], news: fresh }),
        }
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::ChangedValues;

    /// Returns the news that a site has seen €249 on one day, and another price on a later one.
    fn fall(id: i64, site: &str, price: &str, times_ms: [i64; 2]) -> News {
        News::new(&falling_change(id, site, price, times_ms), &[Event::AnyFall])
    }

    fn falling_change(id: i64, site: &str, price: &str, [old_at_ms, at_ms]: [i64; 2]) -> Change {
        let values = ChangedValues {
            title: "Table".into(),
            url: format!("https://shop.example/table?utm_source={site}"),
            old_price: "€249".parse().ok(),
            price: price.parse().ok(),
            old_at_ms: Some(old_at_ms),
            ..ChangedValues::default()
        };
        let kind = ChangeKind::Changed;
        let item_id = format!("{site}-1");
        Change { id, kind, item_id, site: site.into(), at_ms, stored_at_ms: 0, values }
    }

    /// Returns the places of the pages that a person hears of. The pages are some hours apart, and `!` marks one that is sold
    /// out. Each fall and each return raises `event`.
    fn heard(pages: &str, hours: i64, event: Event) -> Vec<i64> {
        let stock = |page: &str| Some(if page.starts_with('!') { Stock::OutOfStock } else { Stock::InStock });
        let price = |page: &str| format!("€{}", page.trim_start_matches('!')).parse().ok();

        let mut history = Vec::new();
        let mut all = Vec::new();
        for (id, (old, new)) in (1..).zip(pages.split(' ').zip(pages.split(' ').skip(1))) {
            let values = ChangedValues {
                old_price: price(old),
                price: price(new),
                old_stock: stock(old),
                stock: stock(new),
                ..ChangedValues::default()
            };
            let at_ms = id * hours * 3_600_000;
            let kind = ChangeKind::Changed;
            let change = Change { id, kind, item_id: "a".into(), site: "s".into(), at_ms, stored_at_ms: 0, values };
            if change.rank() < 0 {
                let mut news = News::new(&change, &[event]);
                news.add_history(&history);
                all.push(news);
            }
            history.insert(0, change);
        }
        share(&all, &[vec![]])[0].news.iter().map(|place| all[*place].change_id).collect()
    }

    #[test]
    fn a_price_is_told_again_only_after_it_was_5_percent_higher() {
        assert_eq!(heard("100 98 100 98 102.80 99 98 97 101.85 97", 1, Event::AnyFall), [1, 7, 9]);
        assert_eq!(heard("100 89 120 91 89.50", 1, Event::Target), [1, 3, 4]);
    }

    #[test]
    fn a_return_to_stock_is_told_once_a_day_unless_it_is_cheaper() {
        let flapping = "!79 79 !79 79 !79 79 !79 78";
        assert_eq!(heard(flapping, 1, Event::BackInStock), [1, 7]);
        assert_eq!(heard(flapping, 12, Event::BackInStock), [1, 3, 5, 7]);
    }

    #[test]
    fn a_cheap_variant_that_comes_and_goes_is_told_once_a_day() {
        let returns_at = |hour: i64, kind: ChangeKind| {
            let at_ms = hour * 3_600_000;
            let mut change = falling_change(hour, "product", "€199", [at_ms - 1, at_ms]);
            let mut news = News::new(&change, &[Event::AnyFall]);
            change.kind = kind;
            change.values.old_stock = (kind == ChangeKind::Changed).then_some(Stock::OutOfStock);
            news.add_cause(&change);
            news
        };
        for kind in [ChangeKind::Changed, ChangeKind::Back] {
            let news = [1, 3, 5, 26].map(|hour| returns_at(hour, kind));
            assert_eq!(share(&news, &[vec![]])[0].news, [0, 3], "{kind:?}");
        }
    }

    #[test]
    fn a_variant_that_was_only_dearer_in_between_has_not_returned() {
        let news = [1, 3].map(|id| {
            let change = falling_change(id, "product", "€199", [id - 1, id]);
            let mut news = News::new(&change, &[Event::AnyFall]);
            news.add_cause(&change);
            news
        });
        assert_eq!(share(&news, &[vec![]])[0].news, [0, 1]);
    }

    #[test]
    fn sizes_with_one_title_and_page_are_told_apart() {
        let news = [(1, "small"), (2, "medium"), (3, "small")].map(|(id, size)| {
            let mut change = falling_change(id, "list", "€249", [id - 1, id]);
            change.item_id = size.into();
            change.values.old_stock = Some(Stock::OutOfStock);
            change.values.stock = Some(Stock::InStock);
            News::new(&change, &[Event::BackInStock])
        });
        assert_eq!(share(&news, &[vec![]])[0].news, [0, 1]);
    }

    #[test]
    fn a_change_that_is_reported_for_another_reason_repeats_nothing() {
        assert_eq!(heard("100 98 100 98", 1, Event::Changed), [1, 3]);
    }

    #[test]
    fn a_fall_is_one_event_for_all_sites_and_the_next_sale_is_another() {
        let told = fall(1, "product", "€199", [0, 10]);
        for (news, is_same) in [
            (told.clone(), true),
            (fall(2, "shop", "€199.00", [3, 17]), true),
            (fall(2, "shop", "€189", [3, 17]), false),
            (fall(2, "shop", "€199", [12, 17]), false),
            (fall(2, "product", "€199", [3, 17]), false),
            (News { subject: "another variant".into(), ..told.clone() }, false),
        ] {
            assert_eq!(share(std::slice::from_ref(&news), &[vec![&told]]).is_empty(), is_same, "{news:?}");
        }
    }

    #[test]
    fn each_receiver_gets_only_the_news_that_it_lacks() {
        let news =
            [fall(1, "product", "€199", [0, 10]), fall(2, "shop", "€199", [0, 11]), fall(3, "shop", "€9", [11, 12])];
        let told = [vec![], vec![&news[1]], vec![&news[0], &news[2]], vec![]];
        let expected = [Share { receivers: vec![0, 3], news: vec![0, 2] }, Share { receivers: vec![1], news: vec![2] }];
        assert_eq!(share(&news, &told), expected);
    }

    #[test]
    fn a_usual_recipient_is_the_same_receiver_under_its_own_address() {
        let own = Channel { to: vec!["Owner <Owner@example.org>".into()], ..Channel::default() };
        let usual = ["owner@example.org".to_owned()];
        assert_eq!(own.receivers(&usual), Channel::default().receivers(&usual));
        assert_ne!(own.receivers(&[]), Channel::default().receivers(&[]));
    }
}
