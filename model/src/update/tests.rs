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
