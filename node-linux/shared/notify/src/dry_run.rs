//! Tells which past changes a rule would have reported.

use std::collections::HashMap;

use symphony_model::{
    alert::{Alert, Examined, Rule},
    change::Change,
    item::Item,
    text,
    update::Observer,
};

/// Returns the ids of the items that [`alerts`] needs, each once.
pub fn needed_items(rule: &Rule, changes: &[Change], observer: &dyn Observer) -> Vec<String> {
    let has_event =
        |change: &&Change| filters_items(rule) && rule.events(&Examined::new(change, observer)).next().is_some();
    let mut ids: Vec<_> = changes.iter().filter(has_event).map(|change| change.item_id.clone()).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Returns the alerts about the latest `changes`, which are sorted the oldest first. `items` have their present values.
pub fn alerts(rule: &Rule, changes: &[Change], items: &HashMap<String, Item>, observer: &dyn Observer) -> Vec<Alert> {
    let is_chosen = |change: &Change| {
        let item = items.get(&change.item_id).map(|item| after(change, item, changes));
        item.is_some_and(|item| rule.chooses(&item, &text::searchable(&item)))
    };
    let alert = |change| {
        let mut events: Vec<_> = rule.events(&Examined::new(change, observer)).collect();
        let mut history = changes.iter().rev().filter(|other| other.id < change.id && other.item_id == change.item_id);
        observer.drop_repeats(&mut events, rule, change, &mut history);
        let is_reported = !events.is_empty() && (!filters_items(rule) || is_chosen(change));
        is_reported.then(|| Alert { events, change: change.clone() })
    };
    changes.iter().filter_map(alert).collect()
}

fn filters_items(rule: &Rule) -> bool {
    rule.field.is_some() || !rule.words.is_empty()
}

/// Returns an item as it was after one of the `changes`, by undoing the later ones.
fn after(change: &Change, item: &Item, changes: &[Change]) -> Item {
    let mut item = Item { title: change.values.title.clone(), ..item.clone() };
    let later = changes.iter().rev().take_while(|later| later.id > change.id);
    for (name, field) in later.filter(|later| later.item_id == change.item_id).flat_map(|later| &later.values.fields) {
        match &field.old {
            Some(old) => item.fields.insert(name.clone(), old.clone()),
            None => item.fields.remove(name),
        };
    }
    item
}
