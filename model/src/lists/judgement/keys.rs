//! Finds keys that stand for other goods than in the last list, and goods that have other keys.
//!
//! | the list is held if | it is stored with a notice if |
//! |---|---|
//! | names have moved to other keys, as when the key counts the rows | the prices seem to have been sorted alone |
//! | most keys have another name and another price | some keys have |
//! | a number is only written differently, as `17` for `0017` | |
//! | a tenth of the goods, and at least five, have new numbers | |

use std::collections::HashSet;

use crate::feed::ColumnRole;

use super::Findings;
use crate::lists::{
    ItemComparison, ItemSummary, ListReading, ReceivedList,
    comparison::{Cases, plain},
};

/// Fewest items that show a change of the whole list. Suppliers give single goods a successor or another name.
const ITEMS_MIN: u64 = 5;

/// Fewest goods under each other's numbers that hold a list, unless the numbers count its rows.
const MOVED_MIN: u64 = 2;

/// The Sørensen-Dice similarity below which a name is another one. "Oak table" has 0.9 with "Oak tables", and 0.3 with
/// "Oak lamp".
const SIMILARITY_MIN: f64 = 0.6;

pub(super) fn compare(
    list: &ReceivedList,
    before: &ListReading,
    now: &ListReading,
    items: &ItemComparison,
    findings: &mut Findings,
) {
    // Without names, the title of an item is its key.
    if before.heading(ColumnRole::Name).is_some() && now.heading(ColumnRole::Name).is_some() {
        compare_names(items, findings);
    }

    if findings.grave.is_empty() && are_prices_shuffled(items) {
        let reason = "it has the same prices for other goods, as if one column was sorted alone";
        findings.tell(reason, &items.amount_moves(0).changes);
    }

    // Where rows come and go, a new row that resembles a missing one is another one, such as a pump's next alarm.
    if !list.settings.rows_come_and_go {
        find_new_numbers(list, items, findings);
    }
}

/// Finds missing items that the list has under other numbers.
fn find_new_numbers(list: &ReceivedList, items: &ItemComparison, findings: &mut Findings) {
    let ItemComparison { respelled, sample, stored, .. } = items;
    if respelled.count > 0 {
        let reason = "article numbers are written differently, as without their leading zeros, so goods would start new histories";
        findings.hold(reason, &respelled.examples);
    }

    let renumbered = items.renumbered();
    let new_rows = sample.rows.len().saturating_sub(stored.len()) as u64;
    let is_sweeping = renumbered.count >= ITEMS_MIN
        && 2 * renumbered.count > new_rows
        && 10 * list.effect.missing >= list.effect.before;
    if is_sweeping {
        findings.hold("many goods have new numbers, so they would start new histories", &renumbered.examples);
    }
}

fn compare_names(items: &ItemComparison, findings: &mut Findings) {
    let titles = NameChanges::new(items, |item| plain(&item.title));
    let full_names = NameChanges::new(items, ItemSummary::full_name);
    let mut moved = Cases::default();
    let mut replaced = Cases::default();
    let mut has_moved_position = false;
    for (row, stored) in items.pairs().filter(|(row, stored)| !row.item.has_price_of(stored)) {
        let old = plain(&stored.title);
        let new = plain(&row.item.title);
        // "Lamp" may become "Lamp, old model" when a new "Lamp" arrives.
        let is_reworded = has_words_of(&old, &new) || has_words_of(&new, &old);
        // A number that is no higher than that of its row may only count the rows.
        let is_position = row.item.sku.as_ref().and_then(|sku| sku.parse().ok()).is_some_and(|sku: u32| sku <= row.row);
        // The row's name has *arrived* if another key had it before. The stored name has *left* if another key has it
        // now. If "Saw" and "Vice" swap their numbers, both hold for both rows. Variants share their title, so their
        // details are compared too.
        let has_moved = if old == new {
            let has_arrived = full_names.lost.contains(&row.item.full_name());
            let has_left = full_names.gained.contains(&stored.full_name());
            stored.details != row.item.details
                && ((has_arrived && has_left) || (is_position && (has_arrived || has_left)))
        } else {
            let has_arrived = titles.lost.contains(&new) || items.names_of_missing.get(&new) == Some(&true);
            let has_left = titles.gained.contains(&old);
            (has_arrived && has_left) || (!is_reworded && (has_arrived || has_left))
        };

        let describe = || format!("{row}, was {stored}");
        if has_moved {
            moved.add(describe);
            has_moved_position |= is_position;
        }
        if has_moved || (!is_reworded && is_other_name(&old, &new)) {
            replaced.add(describe);
        }
    }

    let compared = items.stored.len() as u64 + items.sample.unchanged_prices.iter().sum::<u64>();
    if has_moved_position || moved.count >= MOVED_MIN {
        let reason = "goods have moved to each other's numbers, and would take each other's prices (if the numbers only \
                      count the rows, set `key` to the columns that name the goods)";
        findings.hold(reason, &moved.examples);
    } else if replaced.count >= ITEMS_MIN && 2 * replaced.count > compared {
        findings.hold("most numbers have another name and another price", &replaced.examples);
    } else if replaced.count > 0 {
        findings.tell("some numbers have another name and another price, and may be other goods", &replaced.examples);
    }
}

/// The names that a key has lost, and those that a key has got.
#[derive(Default)]
struct NameChanges {
    lost: HashSet<String>,
    gained: HashSet<String>,
}

impl NameChanges {
    fn new(items: &ItemComparison, name: impl Fn(&ItemSummary) -> String) -> Self {
        let mut changes = Self::default();
        for row in &items.sample.rows {
            let new = name(&row.item);
            let old = items.stored.get(&row.item.id).map(&name);
            if old.as_ref() != Some(&new) {
                changes.lost.extend(old);
                changes.gained.insert(new);
            }
        }
        changes
    }
}

/// Returns whether the items whose price has changed have the same set of prices as before, with at least `ITEMS_MIN`
/// different ones.
fn are_prices_shuffled(items: &ItemComparison) -> bool {
    let micros = |item: &ItemSummary| item.price.as_ref()?.micros();
    let changed = || items.pairs().filter(|(row, stored)| !row.item.has_price_of(stored));
    let old: HashSet<_> = changed().map(|(_, stored)| micros(stored)).collect();
    let new: HashSet<_> = changed().map(|(row, _)| micros(&row.item)).collect();
    old.len() as u64 >= ITEMS_MIN && old == new
}

fn has_words_of(name: &str, other: &str) -> bool {
    other.split(' ').all(|word| name.split(' ').any(|own| own == word))
}

/// Returns whether two names differ by more than spelling or a year. "Hose 10 m" and "Hose 20 m" do.
fn is_other_name(one: &str, other: &str) -> bool {
    let digits = |name: &str| -> String {
        let words = name.split(' ').filter(|word| !matches!(word.parse::<u32>(), Ok(2001..2100)));
        words.flat_map(|word| word.matches(char::is_numeric)).collect()
    };
    digits(one) != digits(other) || strsim::sorensen_dice(one, other) < SIMILARITY_MIN
}
