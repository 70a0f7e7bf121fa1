//! Decides how messages change some items, and which alerts that raises.
//!
//! [`Update::receive`] applies one state to its item. If that is a change, `record` gives the change its id, and asks the
//! rules for alerts. Only the rows of tables need `list_rows`. An application takes part as an [`Observer`].

mod list_rows;
mod observer;
mod removal;

use std::{
    cell::LazyCell,
    collections::{BTreeMap, HashMap, btree_map::Entry},
};

pub use self::{
    list_rows::ListOptions,
    observer::{FurtherEvents, NoObserver, Observer},
    removal::Removal,
};
use crate::{
    alert::{
        Event, Examined, Rule, Rules, Watch,
        record::{ShortFields, short_fields},
    },
    change::{
        Change, ChangeKind, ItemState, MessageKind, order,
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
    /// The application's part in each change.
    pub observer: Box<dyn Observer>,
    /// The changes so far, in the order of their ids.
    pub changes: Vec<Change>,
    /// The alerts about these changes.
    pub alerts: Vec<Raised>,
    /// How the rows of a list are applied. Messages from the queue leave it at its default, which has no effect.
    pub list: ListOptions,
    /// The rules that changes are checked against.
    pub rules: &'a Rules,
    /// The watches of the items as rules, by the ids of the items.
    watches: HashMap<String, Vec<Rule>>,
    /// Id of the latest change.
    last_id: i64,
    /// The database's time.
    now_ms: i64,
}

/// A state of an item, from a message or from a row of a table.
pub struct Arrival {
    /// The state.
    pub item: Item,
    /// Whether its message was received before.
    pub kind: MessageKind,
    /// How the state was read from its source.
    pub reading: ItemReading,
}

/// What has become of a message.
#[derive(Debug, PartialEq)]
pub enum Disposition {
    /// It has replaced or confirmed the state of its item.
    Applied,
    /// The item has a newer state, and stays as it is. The message belongs into [the history](crate::change::late).
    Late {
        /// The state in the message.
        item: Item,
        /// The time of the newer state.
        newer_at_ms: i64,
    },
    /// It has changed nothing, for this reason.
    Refused(String),
}

/// An alert that a change has raised.
#[derive(Debug)]
pub struct Raised {
    /// Id of the change.
    pub change_id: i64,
    /// The rule that has raised the alert, with its [recipients as they are stored](Rule::for_alert).
    pub rule: Rule,
    /// Decides which alerts a long mail lists. See [`Change::rank`].
    pub rank: i64,
    /// Why the alert is raised.
    pub events: Vec<Event>,
    /// The site, if the item is new. Such an alert waits while the site [has its first run](crate::run::SiteRuns).
    pub new_on: Option<String>,
    /// The item after the change, as a mail shows it.
    pub record: ShortFields,
    /// The managed site for which the alert waits, until the application releases it.
    pub waits_for: Option<String>,
    /// A change that the application reports in place of the item's change.
    pub shown_change: Option<Box<Change>>,
}

impl Raised {
    /// Returns the alert of a rule about a change.
    pub fn new(rule: &Rule, change: &Change, events: Vec<Event>) -> Self {
        Self {
            change_id: change.id,
            rule: rule.for_alert(),
            rank: change.rank(),
            new_on: (change.kind == ChangeKind::New).then(|| change.site.clone()),
            record: ShortFields::new(),
            waits_for: None,
            shown_change: None,
            events,
        }
    }
}

impl<'a> Update<'a> {
    /// Begins with stored items. Their changes get the ids after `last_id`, and are checked against rules and watches.
    pub fn new(states: Vec<ItemState>, watches: &[Watch], rules: &'a Rules, last_id: i64, now_ms: i64) -> Self {
        let states: BTreeMap<_, _> = states.into_iter().map(|state| (state.item.id.clone(), state)).collect();

        let mut by_item: HashMap<_, Vec<_>> = HashMap::new();
        for watch in watches {
            let site = states.get(&watch.item_id).map_or("", |state| state.item.site.as_str());
            by_item.entry(watch.item_id.clone()).or_default().push(rules.of_watch(watch, site));
        }

        Self {
            states,
            observer: Box::new(NoObserver),
            changes: Vec::new(),
            alerts: Vec::new(),
            list: ListOptions::default(),
            rules,
            watches: by_item,
            last_id,
            now_ms,
        }
    }

    /// Applies the messages about one item, in the order in which they were scraped.
    ///
    /// Returns a disposition for each message, in the given order. `names` must know the site of the stored item too.
    pub fn apply_messages(&mut self, messages: Vec<Arrival>, names: &Names) -> Vec<Disposition> {
        let mut messages: Vec<_> = messages.into_iter().enumerate().collect();
        order::sort(&mut messages, |(_, message)| message.item.scraped_at_ms, self.now_ms);

        let mut dispositions = BTreeMap::new();
        for (index, message) in messages {
            dispositions.insert(index, self.apply_message(message, names));
        }
        dispositions.into_values().collect()
    }

    /// Returns why a state may not be stored, if its id is that of another site's item.
    pub fn refusal(&self, Item { id, site, .. }: &Item, names: &Names) -> Option<String> {
        let owner = &self.states.get(id).filter(|state| state.is_foreign_to(site, names))?.item.site;
        Some(format!(
            "the id {id:?} belongs to an item of the site {owner:?}: give the items of {site:?} their own ids, or remove \
             the other site first"
        ))
    }

    /// Returns the sites of the stored items whose ids are `coming` under another site.
    pub fn other_sites<'s>(&'s self, coming: &'s [&Item]) -> impl Iterator<Item = &'s str> {
        coming.iter().filter_map(|item| Some(&*self.states.get(&item.id)?.item.site).filter(|site| *site != item.site))
    }

    /// Works like [`Update::receive`] for a state that says nothing about how it was read.
    pub fn apply(&mut self, item: Item, kind: MessageKind) {
        self.receive(Arrival { item, kind, reading: ItemReading::default() });
    }

    /// Applies one message, or one row of a table.
    pub fn receive(&mut self, Arrival { item, kind, reading }: Arrival) {
        let change = match self.states.entry(item.id.clone()) {
            Entry::Occupied(state) => state.into_mut().apply(item, kind, self.now_ms),
            Entry::Vacant(place) => {
                let (state, change) = ItemState::new(item, self.now_ms);
                place.insert(state);
                Some(change)
            }
        };
        let Some(change) = change.filter(|change| !self.is_only_export_time(change)) else { return };

        // After an upgrade of Symphony, a difference may be due to the new version's reading, and not to the source.
        // `judge` marks such a change. It drops a change only if an item has merely moved to another page of its list.
        let Some(mut change) = reading.judge(change) else { return };

        self.add_list_numbers(&mut change);
        if change.values.correction
            && let Some(state) = self.states.get_mut(&change.item_id)
        {
            state.notes.money.forget_misread(&change);
        }

        self.record(change);
    }

    /// Marks the items of a site as gone, except those that were seen after `at_ms`. Returns how many.
    pub fn leave(&mut self, site: &str, at_ms: i64) -> u64 {
        self.leave_because(site, at_ms, |_| None)
    }

    /// Works like [`Update::leave`] after another version of Symphony has read the source. `cause` gets the id of an item,
    /// and returns whether the new reading may be why the item is missing.
    pub fn leave_because(&mut self, site: &str, at_ms: i64, cause: impl Fn(&str) -> Option<Cause>) -> u64 {
        let mut changes = Vec::new();
        for state in self.states.values_mut().filter(|state| state.item.site == site) {
            let Some(change) = state.leave(at_ms, self.now_ms) else { continue };
            let reading = ItemReading { cause: cause(&change.item_id), ..ItemReading::default() };
            changes.extend(reading.judge(change));
        }
        self.record_all(changes)
    }

    /// Marks the items of a site as no longer tracked, without alerts. Returns how many. If `at_ms` is given, the items
    /// that were seen after that time stay.
    pub fn retire(&mut self, site: &str, at_ms: Option<i64>) -> u64 {
        let now_ms = self.now_ms;
        let mut changes = Vec::new();
        for state in self.states.values_mut().filter(|state| state.item.site == site) {
            if at_ms.is_none_or(|at_ms| state.is_unseen_since(at_ms, now_ms)) {
                changes.extend(state.retire(at_ms.unwrap_or(now_ms), now_ms));
            }
        }
        self.record_all(changes)
    }

    /// Tracks the retired items again, without alerts.
    pub fn resume(&mut self) {
        let changes: Vec<_> = self.states.values_mut().filter_map(|state| state.resume(self.now_ms)).collect();

        let earlier_alerts = self.alerts.len();
        self.record_all(changes);
        self.alerts.truncate(earlier_alerts);
    }

    /// Works like [`Update::apply_messages`] for messages that were in the queue when a user removed their site. They only
    /// complete the item's history: they raise no alert, and the item ends up retired.
    pub fn apply_to_removed_site(&mut self, messages: Vec<Arrival>, names: &Names) -> Vec<Disposition> {
        let first = messages.first().map(|Arrival { item, .. }| (item.id.clone(), item.site.clone()));

        let earlier_alerts = self.alerts.len();
        let dispositions = self.apply_messages(messages, names);
        self.alerts.truncate(earlier_alerts);

        let now_ms = self.now_ms;
        let state = first.and_then(|(id, site)| self.states.get_mut(&id).filter(|state| state.item.site == site));
        if let Some(change) = state.and_then(|state| state.retire(now_ms, now_ms)) {
            self.record(change);
        }
        dispositions
    }

    /// Gives the items the names that their sites have got since they were stored.
    pub fn follow_renames(&mut self, names: &Names) {
        for ItemState { item, .. } in self.states.values_mut() {
            if let Some(name) = names.moving_to(&item.site) {
                item.site.clone_from(name);
            }
        }
    }

    /// Marks all items for writing, because an earlier release has written their rows without the derived columns. The notes
    /// of the items with the `outdated` ids are renewed from their `latest` changes.
    pub fn catch_up<'i>(&mut self, outdated: impl Iterator<Item = &'i str>, latest: &[Change]) {
        let latest: HashMap<_, _> = latest.iter().map(|change| (change.item_id.as_str(), change)).collect();
        for id in outdated {
            if let Some(state) = self.states.get_mut(id) {
                state.catch_up(latest.get(id).copied());
            }
        }
        self.states.values_mut().for_each(ItemState::mark_notes_dirty);
    }

    /// Returns the number of the changes of these kinds so far.
    pub fn count(&self, kinds: &[ChangeKind]) -> u64 {
        self.changes.iter().filter(|change| kinds.contains(&change.kind)).count() as u64
    }

    fn apply_message(&mut self, message: Arrival, names: &Names) -> Disposition {
        if let Some(reason) = self.refusal(&message.item, names) {
            return Disposition::Refused(reason);
        }
        let state = self.states.get(&message.item.id);
        if let Some(newer_at_ms) = state.and_then(|it| it.time_if_newer_than(&message.item, message.kind, self.now_ms))
        {
            return Disposition::Late { item: message.item, newer_at_ms };
        }
        self.receive(message);
        Disposition::Applied
    }

    /// Records some changes, and returns their number.
    fn record_all(&mut self, changes: Vec<Change>) -> u64 {
        let count = changes.len() as u64;
        for change in changes {
            self.record(change);
        }
        count
    }

    /// Gives a change its id, and raises an alert for each rule and watch that reports it.
    fn record(&mut self, mut change: Change) {
        self.last_id += 1;
        change.id = self.last_id;

        if let Some(ItemState { item, .. }) = self.states.get(&change.item_id) {
            self.observer.complete(&mut change, item);

            // Nothing has happened at the source if only the reading has changed, or if a user has stopped the tracking.
            let is_retirement = change.kind == ChangeKind::Gone && change.values.retired;
            if !change.values.correction && !is_retirement {
                let watches = self.watches.get(&change.item_id).map(Vec::as_slice).unwrap_or_default();
                self.alerts.extend(alerts(&change, item, self.rules, watches, &*self.observer));
            }
        }
        self.changes.push(change);
    }
}

/// Returns an alert for each of the `rules` and `watches` that reports a change. `item` is the state after the change.
fn alerts(change: &Change, item: &Item, rules: &Rules, watches: &[Rule], observer: &dyn Observer) -> Vec<Raised> {
    // A field that only a new version of Symphony recognises is no event.
    let without_recognised = change.values.reading_changed.then(|| reading::without_recognised(change));
    let reported = without_recognised.as_ref().unwrap_or(change);

    // Most items have no rule that could choose them. So the change is examined, and the item's text is prepared for
    // searching, only when a rule needs that.
    let examined = LazyCell::new(|| Examined::new(reported, observer));
    let text = LazyCell::new(|| text::searchable(item));

    let mut alerts = Vec::new();
    let candidates = rules.candidates(item, || &text).chain(watches);
    for rule in candidates.flat_map(Rule::by_audience) {
        let events: Vec<_> = rule.events(&examined).collect();
        if events.is_empty() || !rule.chooses(item, &text) {
            continue;
        }

        let mut alert = Raised::new(&rule, change, events);
        if rule.is_for_people() {
            alert.record = short_fields(item);
        }
        alerts.push(alert);
    }
    alerts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::change::Dirty;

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
        let messages = states.iter().map(|(price, at_ms)| arrival(lamp(*price, *at_ms)));
        update.apply_messages(messages.collect(), &Names::default());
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
    fn only_a_message_that_is_older_than_the_stored_state_is_late() {
        let rules = Rules::default();
        let messages = [("7", 300), ("8", 50), ("10", 100), ("9", 200)];
        let messages = messages.map(|(price, at_ms)| arrival(lamp(Some(price), at_ms)));
        let late = Disposition::Late { item: lamp(Some("8"), 50), newer_at_ms: 100 };
        let dispositions = stored(&rules, &[]).apply_messages(messages.into(), &Names::default());
        assert_eq!(dispositions, [Disposition::Applied, late, Disposition::Applied, Disposition::Applied]);
    }

    #[test]
    fn another_site_gets_an_id_only_when_its_item_is_retired() {
        let rules = Rules::default();
        let names = Names::default();
        let foreign = |at_ms| vec![arrival(Item { site: "other".into(), ..lamp(Some("9"), at_ms) })];
        let mut update = stored(&rules, &[]);
        for at_ms in [50, 200] {
            assert!(matches!(update.apply_messages(foreign(at_ms), &names)[..], [Disposition::Refused(_)]));
            assert!(matches!(update.apply_to_removed_site(foreign(at_ms), &names)[..], [Disposition::Refused(_)]));
        }
        assert_eq!((update.changes.len(), &update.states["a"].item), (0, &lamp(Some("10"), 100)));

        update.retire("shop", Some(300));
        assert_eq!(update.apply_messages(foreign(400), &names), [Disposition::Applied]);
        assert_eq!(update.states["a"].item.site, "other");
    }

    #[test]
    fn a_row_of_a_list_is_never_earlier_than_its_item() {
        let rules = Rules::default();
        let mut row = lamp(Some("9"), 50);
        assert!(stored(&rules, &[]).complete_row(&mut row, None));
        assert_eq!(row.scraped_at_ms, 101);
    }

    #[test]
    fn a_new_time_of_export_is_stored_but_alone_is_no_change() {
        let rules = Rules::default();
        let mut update = Update::new(Vec::new(), &[], &rules, 0, NOW_MS);
        update.list.export_times = vec!["exported".into()];
        for (at_ms, price, changes) in [(1, "10", 1), (2, "10", 1), (3, "9", 2)] {
            let mut row = lamp(Some(price), at_ms);
            row.fields.insert("exported".into(), json!(at_ms));
            assert!(update.complete_row(&mut row, None));
            update.apply(row.clone(), MessageKind::New);
            assert_eq!((update.changes.len(), &update.states["a"].item), (changes, &row));
        }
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
    fn a_row_without_a_column_keeps_its_value_only_in_a_list_of_changes() {
        let rules = Rules::default();
        let update = stored(&rules, &[]);
        assert!(!update.complete_row(&mut lamp(None, 200), Some(&["name".into()])));
        assert!(update.complete_row(&mut lamp(None, 200), None));
    }
}
