//! Decides what a person has been told already. One memory serves all rules and watches.
//!
//! An alert is left out in three cases:
//!
//! 1. It is the same event as one that was told: another rule has reported its change, or another site has seen it.
//! 2. Its number only wobbles around a limit. `excursion` decides that.
//! 3. It only repeats an amount of money, or a recent return to stock. `money_news` decides that.
//!
//! An alert about a sensor's reading meets only the first two. Webhooks get all alerts.
//!
//! For the last two cases, only the item's history can tell. So an alert takes these steps:
//!
//! 1. [`PendingNews::new`] takes all that the alert says.
//! 2. [`PendingNews::search_history`] finds that it may repeat earlier news, and returns a [`HistorySearch`].
//! 3. [`HistorySearch::add_page`] takes the item's earlier changes, until it needs no further page.
//! 4. [`share`] finds who lacks the news. The store then writes [`PendingNews::news`] to the database.

mod money_news;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::Url;

pub use self::money_news::may_repeat;
use self::money_news::{EarlierPrice, MoneyNews};
use super::{Event, NumberLimit, Recipients, excursion::Excursion};
use crate::{
    change::{Change, ChangeKind},
    page_url,
    text::{fnv, fold},
};

/// What a change tells a person. The database stores this as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct News {
    /// Id of the change.
    pub change_id: i64,
    /// The thing that has changed. See [`subject()`].
    pub subject: String,
    /// The state after the change. See [`outcome()`].
    outcome: String,
    site: String,
    /// Id of the item; none in the rows of earlier releases.
    #[serde(default)]
    item_id: Option<String>,
    /// When the state before the change was scraped. The event has happened after this time.
    after_ms: Option<i64>,
    /// When the change was seen. The event has happened by this time.
    at_ms: i64,
    /// The price and the stock; none if the item is gone or sold out, and in the rows of earlier releases.
    ///
    /// An item with neither counts as in stock, so that its `back_in_stock` can repeat an earlier one. For its other
    /// events, this has no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    offer: Option<MoneyNews>,
    /// The limits that the change has crossed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    limits: Vec<NumberLimit>,
}

/// The news of an alert that is not told yet, and what decides whether it repeats other news. Only its [`News`] is stored.
#[derive(Clone, Debug)]
pub struct PendingNews {
    news: News,
    /// Whether the item was known before, and the events of the alert [may repeat](may_repeat) other news.
    may_repeat_offer: bool,
    /// Whether crossed limits are the only events of the alert.
    is_only_about_limits: bool,
    /// The price before the change, and before each change that a [`HistorySearch`] has added.
    earlier_prices: Vec<EarlierPrice>,
    /// The excursion beyond each of the crossed limits, as far as a [`HistorySearch`] has followed it.
    excursions: Vec<Excursion>,
}

/// A search backwards through the history of an item, which needs another page of changes.
///
/// A search may be dropped early. Its [`PendingNews`] is then judged by the pages so far.
#[derive(Debug)]
#[must_use]
pub struct HistorySearch<'a> {
    pending: &'a mut PendingNews,
}

/// Some of the receivers of a bundle, and the news that they lack.
#[derive(Debug, PartialEq, Eq)]
pub struct Share {
    /// The indexes of these receivers.
    pub receivers: Vec<usize>,
    /// The indexes of the news.
    pub news: Vec<usize>,
}

impl PendingNews {
    /// Returns the news of a change that is reported for these events.
    ///
    /// `limits` are those of the alert's rules, crossed or not. `cause` is the item's own change, if the application shows
    /// another `change` in its place.
    pub fn new(change: &Change, events: &[Event], limits: &[NumberLimit], cause: Option<&Change>) -> Self {
        let Change { id, kind, item_id, site, at_ms, values, .. } = change;
        let limits: Vec<_> = limits.iter().filter(|limit| limit.is_crossed_by(values)).cloned().collect();
        let excursions = limits.iter().map(|limit| Excursion::new(limit.clone(), change)).collect();
        let news = News {
            change_id: *id,
            subject: subject(item_id, &values.url, &values.title),
            outcome: outcome(change).to_string(),
            site: site.clone(),
            item_id: Some(item_id.clone()),
            after_ms: values.old_at_ms,
            at_ms: *at_ms,
            offer: MoneyNews::new(change, events),
            limits,
        };

        let mut pending = Self {
            news,
            may_repeat_offer: *kind != ChangeKind::New && may_repeat(events),
            is_only_about_limits: events.iter().all(|event| matches!(event, Event::Above | Event::Below)),
            earlier_prices: Vec::from_iter(EarlierPrice::before(change)),
            excursions,
        };
        if let Some(cause) = cause {
            pending.add_cause(cause);
        }
        pending
    }

    /// Returns the part that is stored once a person has been told.
    pub fn news(&self) -> &News {
        &self.news
    }

    /// Begins a search if this news may repeat one of the `others`, so that only the item's history can decide.
    pub fn search_history(&mut self, others: &[News]) -> Option<HistorySearch<'_>> {
        others.iter().any(|other| self.needs_history(other)).then_some(HistorySearch { pending: self })
    }

    fn needs_history(&self, told: &News) -> bool {
        let news = &self.news;
        let shares_limit =
            news.is_later_news_of_item(told) && news.limits.iter().any(|limit| told.limits.contains(limit));
        self.repeats_offer(told) || (self.is_only_about_limits && shares_limit)
    }

    /// Returns whether a person who has had the `told` news can do without this news.
    fn is_known_from(&self, told: &[&News]) -> bool {
        let of_subject = || told.iter().filter(|told| self.news.is_about_same_thing(told));
        if of_subject().any(|told| told.is_same_event(&self.news)) || self.only_wobbles(told) {
            return true;
        }

        let last_told = of_subject().max_by_key(|told| told.change_id);
        last_told.is_some_and(|last_told| self.repeats_offer(last_told))
    }

    /// Returns whether the change has only crossed limits, and each crossing continues an excursion that was `told`.
    fn only_wobbles(&self, told: &[&News]) -> bool {
        let is_told = |excursion: &Excursion| {
            let mut of_limit = told
                .iter()
                .filter(|told| self.news.is_later_news_of_item(told) && told.limits.contains(excursion.limit()));
            of_limit.any(|told| excursion.includes(told.change_id))
        };
        self.is_only_about_limits && !self.excursions.is_empty() && self.excursions.iter().all(is_told)
    }
}

impl HistorySearch<'_> {
    /// Adds the next page of the item's earlier changes, the latest first.
    ///
    /// Returns the search if it needs the page before, because it is still open whether a crossed limit is a new event.
    /// Prices need only the first page.
    pub fn add_page(self, changes: &[Change]) -> Option<Self> {
        let PendingNews { earlier_prices, excursions, .. } = &mut *self.pending;
        earlier_prices.extend(changes.iter().filter_map(EarlierPrice::before));
        for excursion in excursions.iter_mut() {
            changes.iter().for_each(|change| excursion.add_earlier(change));
        }

        excursions.iter().any(Excursion::is_undecided).then_some(self)
    }
}

impl News {
    fn is_later_news_of_item(&self, other: &Self) -> bool {
        self.item_id == other.item_id && self.change_id > other.change_id
    }

    fn is_about_same_thing(&self, other: &Self) -> bool {
        // The sizes of a shirt may share their title and page. Only within one site do their ids tell them apart.
        let ids = self.item_id.as_ref().zip(other.item_id.as_ref());
        let is_other_item = self.site == other.site && ids.is_some_and(|(own, other)| own != other);
        self.subject == other.subject && !is_other_item
    }

    /// Returns whether two news about one subject tell the same event.
    fn is_same_event(&self, other: &Self) -> bool {
        // Two sites that read one page see an event at different times. It is one event if their periods overlap: one
        // site has seen it between 8 and 10 o'clock, and the other between 9 and 11. A new item has no `after_ms`.
        // `None` is less than any time, so its period has no beginning.
        let do_periods_overlap = self.after_ms < Some(other.at_ms) && other.after_ms < Some(self.at_ms);
        let is_seen_twice = self.site != other.site && do_periods_overlap;
        self.outcome == other.outcome && (self.change_id == other.change_id || is_seen_twice)
    }
}

impl Recipients {
    /// Returns the mail addresses of a result of [`Recipients::split`]. `usual` has the addresses of the usual recipients, if
    /// they are known.
    pub fn addresses<'a>(&'a self, usual: &'a [String]) -> &'a [String] {
        match &self.destination {
            Some(_) => &[],
            None if self.to.is_empty() => usual,
            None => &self.to,
        }
    }

    /// Returns a text that identifies each receiver: `owner@example.org` for `Owner <Owner@example.org>`.
    ///
    /// Without [addresses](Recipients::addresses), there is one receiver: the destination, or else the unknown usual recipients.
    /// The text of a destination contains its secrets.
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

/// Returns the thing that an item's news are about: its page and title, or else its id.
///
/// Two sites that read the same page may give its item different ids, but they give it the same subject.
pub fn subject(item_id: &str, url: &str, title: &str) -> String {
    let page = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    page.map_or_else(|| item_id.to_owned(), |url| page_url::key(&url) + " " + &fold(title))
}

/// Returns who gets which of the `pending` news. `told` has for each receiver the news that it has had.
///
/// Receivers who lack the same news share a mail. A receiver who lacks none is left out.
pub fn share(pending: &[PendingNews], told: &[Vec<&News>]) -> Vec<Share> {
    let mut shares: Vec<Share> = Vec::new();
    for (receiver, told) in told.iter().enumerate() {
        let mut known = told.clone();
        let mut fresh = Vec::new();
        for (place, pending) in pending.iter().enumerate() {
            if !pending.is_known_from(&known) {
                // Later news of this bundle may repeat this one.
                known.push(&pending.news);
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

/// Returns the state after a change, in a form that is equal for all sites that have seen the change.
///
/// The database has the outcomes that earlier releases have written, so their texts must not change.
fn outcome(change: &Change) -> Value {
    // For an item with a price or a stock, these two are the outcome, unless only other fields have changed.
    let values = &change.values;
    let has_price_or_stock = values.price.is_some() || values.stock.is_some() || values.old_stock.is_some();
    if has_price_or_stock && let Some(of_offer) = money_news::outcome(change) {
        return of_offer;
    }

    match change.kind {
        // A hash of the new values of the changed fields, such as `{"temperature":31.5}`.
        ChangeKind::Changed => {
            let fields: BTreeMap<_, _> = values.fields.iter().map(|(name, field)| (name, &field.new)).collect();
            json!({"fields": fnv(json!(fields).to_string().as_bytes())})
        }
        // That an item has come, returned or left is the whole event, whatever its fields are. The first two texts are
        // those of an offer without a price.
        ChangeKind::New => json!({"new": null}),
        ChangeKind::Back => json!({"offer": null, "stock": "in_stock"}),
        ChangeKind::Gone => json!("gone"),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::{
        change::{ChangedValues, FieldChange},
        stock::Stock,
    };

    /// Returns the news that a site has seen €249 on one day, and another price on a later one.
    fn fall(id: i64, site: &str, price: &str, times_ms: [i64; 2]) -> PendingNews {
        PendingNews::new(&falling_change(id, site, price, times_ms), &[Event::AnyFall], &[], None)
    }

    /// Adds news to a bundle, after a search in the item's `history` if the bundle makes that necessary.
    pub(in crate::alert) fn push_searched(bundle: &mut Vec<PendingNews>, mut pending: PendingNews, history: &[Change]) {
        let others: Vec<_> = bundle.iter().map(|other| other.news().clone()).collect();
        if let Some(search) = pending.search_history(&others) {
            search.add_page(history);
        }
        bundle.push(pending);
    }

    pub(super) fn falling_change(id: i64, site: &str, price: &str, [old_at_ms, at_ms]: [i64; 2]) -> Change {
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

    #[test]
    fn outcomes_have_the_texts_that_earlier_releases_have_stored() {
        let field = FieldChange { old: Some(json!(28)), new: Some(json!(31)) };
        let reading = ChangedValues { fields: BTreeMap::from([("t".to_owned(), field)]), ..ChangedValues::default() };
        let in_stock = ChangedValues { stock: Some(Stock::InStock), ..reading.clone() };
        let sold_out = ChangedValues { stock: Some(Stock::OutOfStock), ..reading.clone() };
        let text = |kind: ChangeKind, values: &ChangedValues| {
            let change = Change { kind, values: values.clone(), ..falling_change(1, "s", "€199", [0, 1]) };
            outcome(&change).to_string()
        };

        let fields = json!({"fields": fnv(br#"{"t":31}"#)}).to_string();
        for values in [&reading, &in_stock] {
            assert_eq!(text(ChangeKind::New, values), r#"{"new":null}"#);
            assert_eq!(text(ChangeKind::Changed, values), fields);
            assert_eq!(text(ChangeKind::Back, values), r#"{"offer":null,"stock":"in_stock"}"#);
            assert_eq!(text(ChangeKind::Gone, values), r#""gone""#);
        }
        assert_eq!(text(ChangeKind::Changed, &sold_out), r#"{"offer":null,"stock":"out_of_stock"}"#);
    }

    #[test]
    fn the_stored_form_of_news_stays_the_same() {
        let pending = fall(7, "shop", "€199", [0, 10]);
        let stored = concat!(
            r#"{"change_id":7,"subject":"shop.example/table? table","#,
            r#""outcome":"{\"offer\":[199000000,\"EUR\"],\"stock\":\"in_stock\"}","#,
            r#""site":"shop","item_id":"shop-1","after_ms":0,"at_ms":10,"#,
            r#""offer":{"price":{"amount":"199","currency":"EUR"},"stock":"in_stock","is_return":false,"is_target":false}}"#,
        );
        assert_eq!(serde_json::to_string(pending.news()).unwrap(), stored);
    }

    #[test]
    fn only_the_history_tells_a_repeated_price_from_a_new_sale() {
        let prices = ["€249", "€199", "€205", "€199", "€249", "€205", "€199"];
        let mut history = Vec::new();
        let mut bundle = Vec::new();
        for (id, (old, new)) in (1..).zip(prices.iter().zip(&prices[1..])) {
            let mut change = falling_change(id, "shop", new, [id - 1, id]);
            change.values.old_price = old.parse().ok();
            if *new == "€199" {
                push_searched(&mut bundle, PendingNews::new(&change, &[Event::Target], &[], None), &history);
            }
            history.insert(0, change);
        }

        let shares = share(&bundle, &[vec![]]);
        let told_ids: Vec<_> = shares[0].news.iter().map(|index| bundle[*index].news().change_id).collect();
        assert_eq!(told_ids, [1, 6]);
    }

    #[test]
    fn sizes_with_one_title_and_page_are_told_apart() {
        let news = [(1, "small"), (2, "medium"), (3, "small")].map(|(id, size)| {
            let mut change = falling_change(id, "list", "€249", [id - 1, id]);
            change.item_id = size.into();
            change.values.old_stock = Some(Stock::OutOfStock);
            change.values.stock = Some(Stock::InStock);
            PendingNews::new(&change, &[Event::BackInStock], &[], None)
        });
        assert_eq!(share(&news, &[vec![]])[0].news, [0, 1]);
    }

    #[test]
    fn a_fall_is_one_event_for_all_sites_and_the_next_sale_is_another() {
        let told = fall(1, "product", "€199", [0, 10]);
        let mut other_variant = told.clone();
        other_variant.news.subject = "another variant".into();
        for (news, is_same) in [
            (told.clone(), true),
            (fall(2, "shop", "€199.00", [3, 17]), true),
            (fall(2, "shop", "€189", [3, 17]), false),
            (fall(2, "shop", "€199", [12, 17]), false),
            (fall(2, "product", "€199", [3, 17]), false),
            (other_variant, false),
        ] {
            assert_eq!(share(std::slice::from_ref(&news), &[vec![told.news()]]).is_empty(), is_same, "{news:?}");
        }
    }

    #[test]
    fn each_receiver_gets_only_the_news_that_it_lacks() {
        let news =
            [fall(1, "product", "€199", [0, 10]), fall(2, "shop", "€199", [0, 11]), fall(3, "shop", "€9", [11, 12])];
        let told = [vec![], vec![news[1].news()], vec![news[0].news(), news[2].news()], vec![]];
        let expected = [Share { receivers: vec![0, 3], news: vec![0, 2] }, Share { receivers: vec![1], news: vec![2] }];
        assert_eq!(share(&news, &told), expected);
    }

    #[test]
    fn a_usual_recipient_is_the_same_receiver_under_its_own_address() {
        let own = Recipients { to: vec!["Owner <Owner@example.org>".into()], ..Recipients::default() };
        let usual = ["owner@example.org".to_owned()];
        assert_eq!(own.receivers(&usual), Recipients::default().receivers(&usual));
        assert_ne!(own.receivers(&[]), Recipients::default().receivers(&[]));
    }
}
