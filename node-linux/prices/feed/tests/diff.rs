//! A list that is compared with the stored items gives only those that differ.

use std::ops::ControlFlow;

use symphony_feed::{CheckedList, Scope, StoredItems, check, check_changes};
use symphony_model::lists::FeedMemory;
use symphony_model::{
    feed::FeedSettings,
    item::{Fingerprint, Item},
};

fn items(list: &mut CheckedList, after: u32) -> Vec<Item> {
    let mut items = Vec::new();
    let collect = |_, item| {
        items.push(item);
        ControlFlow::Continue(())
    };
    assert!(list.items(after, collect).is_ok());
    items
}

#[test]
fn only_changed_rows_become_items_whether_they_are_held_or_read_again() {
    let settings = FeedSettings { name: "acme".into(), currency: Some("EUR".into()), ..FeedSettings::default() };
    // 600 of these wide rows are more than is held.
    let (gap, rows) = (";".repeat(200), 1_200);
    let list = |price: &dyn Fn(usize) -> &'static str, end: &str| {
        let row = |number| format!("A{number};Lamp {number};{};{number};{gap}x\n", price(number));
        format!("sku;name;price;stock;{gap}text\n{}{end}", (0..rows).map(row).collect::<String>())
    };
    let before =
        items(&mut check(crate::APPLICATION, list(&|_| "1,50", "").into(), &settings, Scope::Whole).1.unwrap(), 0);
    let stored = |also: &[&str]| {
        let mut stored = StoredItems::default();
        before.iter().for_each(|item| stored.add(&item.id, Some(Fingerprint::of(item))));
        also.iter().for_each(|id| stored.add(id, None));
        stored
    };
    for every in [2, 400] {
        // The last row contradicts the first, so neither is stored.
        let next =
            list(&|number| if number % every == 0 { "2,50" } else { "1,50" }, &format!("A0;Lamp 0;9,50;0;{gap}y\n"));
        let mut all = items(&mut check(crate::APPLICATION, next.clone().into(), &settings, Scope::Whole).1.unwrap(), 0);
        all.retain(|item| !before.contains(item));
        let mut diff =
            check_changes(crate::APPLICATION, next.into(), &settings, &FeedMemory::New, 0, || stored(&[])).1.unwrap();
        assert!(all.len() == rows / every - 1 && items(&mut diff, 0) == all, "{every}");
        assert!(items(&mut diff, every as u32 + 2) == all[1..], "{every}");
        assert_eq!(diff.count_if_all_mentioned(), Some(rows as u64));
        assert_eq!(diff.take_sample().rows.len(), all.len());
    }
    for missing in ["0a".repeat(16), "of another program".to_owned()] {
        let diff =
            check_changes(crate::APPLICATION, list(&|_| "1,50", "").into(), &settings, &FeedMemory::New, 0, || {
                stored(&[&missing])
            });
        assert_eq!(diff.1.unwrap().count_if_all_mentioned(), None);
    }
}
