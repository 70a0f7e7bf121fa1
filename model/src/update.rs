//! Decides how messages and price lists change some items, and which alerts that raises.

mod list_rows;
mod offer_alerts;
mod removal;

use std::{
    cell::LazyCell,
    collections::{BTreeMap, HashMap, btree_map::Entry},
    time::Duration,
};

pub use self::{list_rows::ListOptions, offer_alerts::OfferDetails, removal::Removal};
use crate::{
    alert::{Channel, Event, Examined, Rule, Rules, Watch},
    change::{
        Change, ChangeKind, Dirty, ItemState, MessageKind, Offers, order,
        reading::{self, Cause, ItemReading},
    },
    definition::Names,
    item::Item,
    text,
};

/// Some items, and what has happened to them. The store reads the inputs, and writes the results.
pub struct Update<'a> {
    /// The items by their ids.
    pub states: BTreeMap<String, ItemState>,
    /// The offers that changes are compared with.
    pub offers: Offers,
    /// The changes so far, in the order of their ids.
    pub changes: Vec<Change>,
    /// The alerts about them.
    pub alerts: Vec<Raised>,
    /// The messages that have had the id of another site's item.
    pub moves: Vec<ItemMove>,
    /// How the rows of a list are applied. Messages from the queue leave it at its default, which has no effect.
    pub list: ListOptions,
    rules: &'a Rules,
    /// The watches of the items, as rules.
    watches: HashMap<String, Vec<Rule>>,
    last_id: i64,
    now_ms: i64,
}

/// A state of an item, from a message or from a row of a price list.
pub struct Arrival {
    /// The state.
    pub item: Item,
    /// Whether it was received before.
    pub kind: MessageKind,
    /// How it was read.
    pub reading: ItemReading,
}

/// A message with the id of another site's item. Only the later of the two states is kept.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ItemMove {
    /// The site of the stored item.
    pub from_site: String,
    /// The site of the message.
    pub to_site: String,
    /// The id of both.
    pub item_id: String,
}

/// An alert that a change has raised.
#[derive(Debug)]
pub struct Raised {
    /// Id of the change.
    pub change_id: i64,
    /// Where it goes.
    pub channel: Channel,
    /// See [`Rule::digest`].
    pub digest: Duration,
    /// Decides which alerts a long mail lists. See [`Change::rank`].
    pub rank: i64,
    /// Why it is raised.
    pub events: Vec<Event>,
    /// The site, if the item is new. Such an alert waits while the site [has its first run](crate::run::SiteRuns).
    pub new_on: Option<String>,
    /// What an alert about an offer or a tracked product needs in addition.
    pub offer: OfferDetails,
}

impl Raised {
    /// Returns the alert of a rule about a change.
    pub(crate) fn new(rule: &Rule, change: &Change, events: Vec<Event>) -> Self {
        Self {
            change_id: change.id,
            channel: rule.alert_channel(),
            digest: rule.digest,
            rank: offer_alerts::rank(change, &events),
            new_on: (change.kind == ChangeKind::New).then(|| change.site.clone()),
            offer: OfferDetails::new(rule, change, &events),
            events,
        }
    }
}

impl<'a> Update<'a> {
    /// Begins with stored items. Their changes get the ids after `last_id`, and are checked against rules and watches.
    pub fn new(states: Vec<ItemState>, watches: &[Watch], rules: &'a Rules, last_id: i64, now_ms: i64) -> Self {
        let mut by_item: HashMap<_, Vec<_>> = HashMap::new();
        let states: BTreeMap<_, _> = states.into_iter().map(|state| (state.item.id.clone(), state)).collect();
        for watch in watches {
            let site = states.get(&watch.item_id).map_or("", |state| state.item.site.as_str());
            by_item.entry(watch.item_id.clone()).or_default().push(rules.of_watch(watch, site));
        }
        Self {
            states,
            offers: Offers::default(),
            changes: Vec::new(),
            alerts: Vec::new(),
            moves: Vec::new(),
            list: ListOptions::default(),
            rules,
            watches: by_item,
            last_id,
            now_ms,
        }
    }

    /// Applies the messages about one item in the order in which they were scraped. Returns for each of them, in the given
    /// order, the time of the newer state if the message is dropped for that.
    pub fn apply_messages(&mut self, messages: Vec<Arrival>) -> Vec<Option<i64>> {
        let mut messages: Vec<_> = messages.into_iter().enumerate().collect();
        order::sort(&mut messages, |(_, message)| message.item.scraped_at_ms, self.now_ms);

        let mut newer_times = BTreeMap::new();
        for (place, message) in messages {
            let state = self.states.get(&message.item.id);
            newer_times.insert(place, state.and_then(|state| state.outdates(&message.item, message.kind, self.now_ms)));
            self.note_move(&message.item);
            self.receive(message);
        }
        newer_times.into_values().collect()
    }

    /// Applies a state of whose reading nothing is known.
    pub fn apply(&mut self, item: Item, kind: MessageKind) {
        self.receive(Arrival { item, kind, reading: ItemReading::default() });
    }

    /// Applies one message, or one row of a price list.
    pub fn receive(&mut self, Arrival { item, kind, reading }: Arrival) {
        let change = match self.states.entry(item.id.clone()) {
            Entry::Occupied(state) => state.into_mut().apply(item, kind, self.now_ms),
            Entry::Vacant(place) => {
                let (state, change) = ItemState::new(item, self.now_ms);
                place.insert(state);
                Some(change)
            }
        };
        let Some(mut change) = change.and_then(|change| reading.judge(change)) else { return };
        self.add_list_numbers(&mut change);
        if change.corrects_price()
            && let Some(state) = self.states.get_mut(&change.item_id)
        {
            state.notes.prices.forget_old_price();
        }
        self.record(change);
    }

    /// Marks the items of a site as gone, except those that were seen after `at_ms`. Returns how many.
    pub fn leave(&mut self, site: &str, at_ms: i64) -> u64 {
        self.leave_because(site, at_ms, |_| None)
    }

    /// Works like [`Update::leave`] after another version has read the source. `cause` gets the id of each item.
    pub fn leave_because(&mut self, site: &str, at_ms: i64, cause: impl Fn(&str) -> Option<Cause>) -> u64 {
        let judge =
            |change: Change| ItemReading { cause: cause(&change.item_id), ..ItemReading::default() }.judge(change);
        let of_site = self.states.values_mut().filter(|state| state.item.site == site);
        let changes: Vec<_> = of_site.filter_map(|state| judge(state.leave(at_ms, self.now_ms)?)).collect();
        let count = changes.len() as u64;
        changes.into_iter().for_each(|change| self.record(change));
        count
    }

    /// Marks the items of a site as no longer tracked, without alerts. Returns how many. With a time, those that were
    /// seen after it stay.
    pub fn retire(&mut self, site: &str, at_ms: Option<i64>) -> u64 {
        let now_ms = self.now_ms;
        let is_unseen = |state: &&mut ItemState| at_ms.is_none_or(|at_ms| state.is_unseen_since(at_ms, now_ms));
        let of_site = self.states.values_mut().filter(|state| state.item.site == site).filter(is_unseen);
        let changes: Vec<_> = of_site.filter_map(|state| state.retire(at_ms.unwrap_or(now_ms), now_ms)).collect();
        let count = changes.len() as u64;
        changes.into_iter().for_each(|change| self.record(change));
        count
    }

    /// Tracks the retired items again, without alerts.
    pub fn resume(&mut self) {
        let alerts = self.alerts.len();
        let changes: Vec<_> = self.states.values_mut().filter_map(|state| state.resume(self.now_ms)).collect();
        changes.into_iter().for_each(|change| self.record(change));
        self.alerts.truncate(alerts);
    }

    /// Applies the messages about an item of a removed site. They only complete its history. Returns the same as
    /// [`Update::apply_messages`].
    pub fn apply_late_messages(&mut self, messages: Vec<Arrival>) -> Vec<Option<i64>> {
        let id = messages.first().map(|message| message.item.id.clone());
        let alerts = self.alerts.len();
        let newer_times = self.apply_messages(messages);
        self.alerts.truncate(alerts);
        let state = id.and_then(|id| self.states.get_mut(&id));
        let change = state.and_then(|state| state.retire(self.now_ms, self.now_ms));
        change.into_iter().for_each(|change| self.record(change));
        newer_times
    }

    /// Gives the items the names that their sites have got since they were stored.
    pub fn follow_renames(&mut self, names: &Names) {
        for ItemState { item, .. } in self.states.values_mut() {
            if let Some(name) = names.moving_to(&item.site) {
                item.site.clone_from(name);
            }
        }
    }

    /// Has all items written again, because an earlier release has written them. The notes of the `outdated` ones are
    /// renewed from their `latest` changes.
    pub fn catch_up<'i>(&mut self, outdated: impl Iterator<Item = &'i str>, latest: &[Change]) {
        let latest: HashMap<_, _> = latest.iter().map(|change| (change.item_id.as_str(), change)).collect();
        for id in outdated {
            self.states.get_mut(id).into_iter().for_each(|state| state.catch_up(latest.get(id).copied()));
        }
        self.states.values_mut().for_each(|state| state.dirty = state.dirty.max(Dirty::Notes));
    }

    /// Returns the number of the changes of these kinds so far.
    pub fn count(&self, kinds: &[ChangeKind]) -> u64 {
        self.changes.iter().filter(|change| kinds.contains(&change.kind)).count() as u64
    }

    /// Notes a message with the id of another site's item, unless the user has removed that site.
    fn note_move(&mut self, Item { id, site, .. }: &Item) {
        if let Some(stored) = self.states.get(id).filter(|it| it.item.site != *site && it.notes.retired_at_ms.is_none())
        {
            self.moves.push(ItemMove {
                from_site: stored.item.site.clone(),
                to_site: site.clone(),
                item_id: id.clone(),
            });
        }
    }

    /// Gives a change its id, and raises an alert for each rule that reports it.
    fn record(&mut self, change: Change) {
        self.last_id += 1;
        let mut change = Change { id: self.last_id, ..change };
        if let Some(ItemState { item, .. }) = self.states.get(&change.item_id) {
            self.offers.compare(item, &mut change, self.rules);
            if change.values.correction || (change.kind == ChangeKind::Gone && change.values.retired) {
                return self.changes.push(change);
            }
            let watches = self.watches.get(&change.item_id).into_iter().flatten();
            let reported = change.values.reading_changed.then(|| reading::without_recognised(&change));
            let examined = LazyCell::new(|| Examined::new(reported.as_ref().unwrap_or(&change)));
            let text = LazyCell::new(|| text::searchable(item));
            for rule in self.rules.candidates(item, || &text).chain(watches).flat_map(Rule::by_audience) {
                let events: Vec<_> = rule.events(&examined).filter(|event| !rule.decides_per_product(*event)).collect();
                if !events.is_empty() && rule.chooses(item, &text) {
                    let mut alert = Raised::new(&rule, &change, events);
                    alert.offer.join_product_alert(&rule, self.rules, &change.site);
                    self.alerts.push(alert);
                }
            }
        }
        self.changes.push(change);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NOW_MS: i64 = 1_000_000;

    fn lamp(price: Option<&str>, scraped_at_ms: i64) -> Item {
        let fields = price.map(|amount| ("price".into(), json!({"amount": amount, "currency": "EUR"})));
        let id = "a".into();
        let site = "shop".into();
        let url = "http://shop/a".into();
        let title = "Lamp".into();
        Item { id, site, url, title, fields: fields.into_iter().collect(), scraped_at_ms }
    }

    /// Returns an update of a lamp that cost 10 EUR at the time 100.
    fn stored<'a>(rules: &'a Rules, watches: &[Watch]) -> Update<'a> {
        let (state, _) = ItemState::new(lamp(Some("10"), 100), NOW_MS);
        Update::new(vec![ItemState { dirty: Dirty::Nothing, ..state }], watches, rules, 7, NOW_MS)
    }

    fn arrival(item: Item) -> Arrival {
        Arrival { item, kind: MessageKind::New, reading: ItemReading::default() }
    }

    fn apply(update: &mut Update<'_>, states: &[(Option<&str>, i64)]) {
        update.apply_messages(states.iter().map(|(price, at_ms)| arrival(lamp(*price, *at_ms))).collect());
    }

    #[test]
    fn only_a_later_and_different_state_is_a_change() {
        let rules = Rules::default();
        let mut update = stored(&rules, &[]);
        apply(&mut update, &[(Some("8"), 400), (Some("9"), 300), (Some("10.00"), 200), (Some("11"), 50)]);
        let changes: Vec<_> = update.changes.iter().map(|change| (change.id, change.at_ms)).collect();
        assert_eq!(changes, [(8, 300), (9, 400)]);
    }

    #[test]
    fn another_amount_does_not_take_the_place_of_a_missing_price() {
        let euros = |amount: &str| json!({"amount": amount, "currency": "EUR"});
        let rules = Rules::default();
        for missing in [None, Some(json!("on request")), Some(json!(null))] {
            let mut update = stored(&rules, &[]);
            let states = [(Some(euros("10")), "5"), (missing, "5"), (None, "4"), (Some(euros("9")), "4")];
            for (at_ms, (price, shipping)) in (200..).zip(states) {
                let mut item = lamp(None, at_ms);
                item.fields.insert("shipping".into(), euros(shipping));
                item.fields.extend(price.map(|price| ("price".into(), price)));
                update.apply(item, MessageKind::New);
            }

            let prices: Vec<_> =
                update.changes.iter().map(|it| (it.values.price.is_some(), it.values.price_change())).collect();
            assert_eq!(prices, [(true, None), (false, None), (false, None), (true, Some(-1000))]);
        }
    }

    #[test]
    fn an_item_follows_a_clock_that_was_ahead_on_scraper_and_database() {
        let rules = Rules::default();
        for lead_ms in [7_200_000, 100_000_000_000] {
            let ahead_ms = NOW_MS + lead_ms;
            let (mut state, _) = ItemState::new(lamp(Some("10"), ahead_ms), ahead_ms);
            state.dirty = Dirty::Nothing;
            state.notes.confirmed_at_ms = Some(ahead_ms + 1);
            state.notes.gone_at_ms = Some(ahead_ms + 2);
            let mut update = Update::new(vec![state], &[], &rules, 0, NOW_MS);

            apply(&mut update, &[(Some("11"), ahead_ms - 1), (Some("9"), NOW_MS)]);
            let changes: Vec<_> = update.changes.iter().map(|change| (change.kind, change.at_ms)).collect();
            assert_eq!(changes, [(ChangeKind::Back, NOW_MS)]);
        }
    }

    #[test]
    fn only_a_message_that_is_dropped_for_its_age_is_outdated() {
        let rules = Rules::default();
        let messages = [("7", 300), ("8", 50), ("10", 100), ("9", 200)];
        let messages = messages.map(|(price, at_ms)| arrival(lamp(Some(price), at_ms)));
        assert_eq!(stored(&rules, &[]).apply_messages(messages.into()), [None, Some(100), None, None]);
    }

    #[test]
    fn a_row_of_a_list_is_never_earlier_than_its_item() {
        let rules = Rules::default();
        let mut row = lamp(Some("9"), 50);
        assert!(stored(&rules, &[]).complete_row(&mut row, None));
        assert_eq!(row.scraped_at_ms, 101);
    }

    #[test]
    fn a_doubt_is_stored_but_is_no_change() {
        let rules = Rules::default();
        let mut update = stored(&rules, &[]);
        let mut doubted = lamp(Some("10"), 200);
        doubted.fields.insert(Item::DOUBTS.into(), json!({"price": {"reason": "of a later release", "value": 10}}));
        update.apply(doubted, MessageKind::New);
        assert_eq!((update.changes.len(), update.states["a"].item.doubts().len()), (0, 1));
    }

    #[test]
    fn an_item_is_gone_unless_it_was_seen_since_and_comes_back() {
        let rules = Rules::default();
        let mut update = stored(&rules, &[]);
        assert_eq!([update.leave("other", 200), update.leave("shop", 50), update.leave("shop", 200)], [0, 0, 1]);
        apply(&mut update, &[(Some("10"), 300)]);
        let kinds: Vec<_> = update.changes.iter().map(|change| change.kind).collect();
        assert_eq!(kinds, [ChangeKind::Gone, ChangeKind::Back]);
    }

    #[test]
    fn a_watch_fires_at_its_limit_only_for_a_tracked_product() {
        let price_below = "9 EUR".parse().ok();
        let watches = [Watch { item_id: "a".into(), recipient: String::new(), price_below, back_in_stock: false }];
        for (product, alerts) in [("shop", 1), ("other", 0)] {
            let rules = Rules::default().with_products([product.to_owned()]);
            let mut update = stored(&rules, &watches);
            apply(&mut update, &[(Some("9"), 200)]);
            assert_eq!(update.alerts.len(), alerts, "{product}");
        }
    }

    #[test]
    fn a_watch_fires_once_although_the_price_vanishes_in_between() {
        let rules = Rules::default();
        let price_below = "9 EUR".parse().ok();
        let watch = Watch { item_id: "a".into(), recipient: String::new(), price_below, back_in_stock: false };
        let mut update = stored(&rules, &[watch]);
        apply(&mut update, &[(Some("8"), 200), (None, 300), (Some("7"), 400)]);
        let alerts: Vec<_> = update.alerts.iter().map(|alert| (alert.change_id, alert.events.as_slice())).collect();
        assert_eq!(alerts, [(8, &[Event::PriceBelow][..])]);
    }

    #[test]
    fn a_row_without_a_column_keeps_its_value_only_in_a_list_of_changes() {
        let rules = Rules::default();
        let mut update = stored(&rules, &[]);
        assert!(!update.complete_row(&mut lamp(None, 200), Some(&["name".into()])));
        assert!(update.complete_row(&mut lamp(None, 200), None));
    }
}
