//! Finds keys that stand for other goods than in the last list, and goods that have other keys.

use std::collections::HashSet;

use super::Findings;
use crate::feed::{
    ColumnRole, ItemComparison, ListReading, PriceList,
    comparison::{Cases, plain},
};

/// Fewest items that show a change of the whole list. Suppliers give single goods a successor or another name.
const ITEMS_MIN: u64 = 5;

/// The Sørensen-Dice similarity below which a name is another one. "Oak table" has 0.9 with "Oak tables", and 0.3 with
/// "Oak lamp".
const SIMILARITY_MIN: f64 = 0.6;

pub(super) fn compare(
    list: &PriceList,
    before: &ListReading,
    now: &ListReading,
    items: &ItemComparison,
    findings: &mut Findings,
) {
    // Without names, the title of an item is its key.
    if before.heading(ColumnRole::Name).is_some() && now.heading(ColumnRole::Name).is_some() {
        compare_names(items, findings);
    }

    let ItemComparison { respelled, renumbered, sample, stored, .. } = items;
    if respelled.count > 0 {
        let reason = "article numbers are written differently, as without their leading zeros, so goods would start new histories";
        findings.hold(reason, &respelled.examples);
    }

    let new_rows = sample.rows.len().saturating_sub(stored.len()) as u64;
    let is_sweeping = renumbered.count >= ITEMS_MIN
        && 2 * renumbered.count > new_rows
        && 10 * list.effect.missing >= list.effect.before;
    if is_sweeping {
        findings.hold("many goods have new numbers, so they would start new histories", &renumbered.examples);
    } else if renumbered.count > 0 {
        findings.tell("some goods seem to have new numbers, and start new histories", &renumbered.examples);
    }
}

fn compare_names(items: &ItemComparison, findings: &mut Findings) {
    // The names that a key has lost, and those that a key has got.
    let mut lost = HashSet::new();
    let mut gained = HashSet::new();
    for row in &items.sample.rows {
        let new = plain(&row.item.title);
        let old = items.stored.get(&row.item.id).map(|stored| plain(&stored.title));
        if old.as_ref() != Some(&new) {
            lost.extend(old);
            gained.insert(new);
        }
    }

    let mut moved = Cases::default();
    let mut replaced = Cases::default();
    for (row, stored) in items.pairs() {
        let old = plain(&stored.title);
        let new = plain(&row.item.title);
        if old == new {
            continue;
        }

        // "Lamp" may become "Lamp, old model" when a new "Lamp" arrives.
        let is_reworded = has_words_of(&old, &new) || has_words_of(&new, &old);
        let has_arrived = lost.contains(&new) || items.names_of_missing.get(&new) == Some(&true);
        let has_left = gained.contains(&old);
        let describe = || format!("{row}, was {stored}");
        if (has_arrived && has_left) || ((has_arrived || has_left) && !is_reworded) {
            moved.add(describe);
        } else if !is_reworded && !row.item.has_price_of(stored) && is_other_name(&old, &new) {
            replaced.add(describe);
        }
    }

    let compared = items.stored.len() as u64 + items.sample.unchanged_prices.iter().sum::<u64>();
    if moved.count > 0 {
        let reason = "goods have moved to each other's numbers, and would take each other's prices (if the numbers only \
                      count the rows, set `key` to the column of the names)";
        findings.hold(reason, &moved.examples);
    } else if replaced.count >= ITEMS_MIN && 2 * replaced.count > compared {
        findings.hold("most numbers have another name and another price", &replaced.examples);
    } else if replaced.count > 0 {
        findings.tell("some numbers have another name and another price, and may be other goods", &replaced.examples);
    }
}

fn has_words_of(name: &str, other: &str) -> bool {
    other.split(' ').all(|word| name.split(' ').any(|own| own == word))
}

/// Returns whether two names differ by more than spelling. "Hose 10 m" and "Hose 20 m" do.
fn is_other_name(one: &str, other: &str) -> bool {
    !one.matches(char::is_numeric).eq(other.matches(char::is_numeric))
        || strsim::sorensen_dice(one, other) < SIMILARITY_MIN
}
