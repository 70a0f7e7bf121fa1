//! The facts about a product's checks that its changes do not tell. With them, the changes give the same history again.

use std::collections::HashSet;

use serde::{Deserialize, Serialize};
use symphony_model::change::Change;

/// Most checks, and most renumberings, that are remembered.
const ENTRIES_MAX: usize = 1000;

/// Changes of different variants within this time come from one check, unless its result says otherwise.
const CHECK_TIME_MAX_MS: u64 = 60_000;

/// The checks that have brought changes. A product that release 0.2.2 has stored has no log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct CheckLog {
    /// The log has the checks of the changes after this id.
    pub(super) after_change_id: i64,
    /// The history up to the change with this id cannot be derived again, so `Product::rebuild` keeps those steps.
    pub(super) kept_change_id: i64,
    /// The oldest first.
    pub(super) checks: Vec<LoggedCheck>,
    /// Whether the history may have prices of several variants. After retention, no change tells that.
    pub(super) mixes_variants: bool,
    renumberings: Vec<Renumbering>,
}

/// The end of the changes of one check.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct LoggedCheck {
    pub(super) last_change_id: i64,
    pub(super) at_ms: i64,
    pub(super) effect: Effect,
}

/// What the offer after a check does to the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Effect {
    /// The offer follows the last one.
    Adds,
    /// The offer replaces a misread one.
    Corrects,
    /// The offer is not to be trusted.
    Nothing,
}

/// A variant that has continued as another item. The id of an item changes with its SKU.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Renumbering {
    pub(super) old_item_id: String,
    pub(super) item_id: String,
    /// The new item counts from this change on.
    pub(super) change_id: i64,
}

impl CheckLog {
    pub(super) fn after(change_id: i64) -> Self {
        Self { after_change_id: change_id, ..Self::default() }
    }

    /// Returns the id of the last change that has had its effect.
    pub(super) fn end(&self) -> i64 {
        self.checks.last().map_or(self.after_change_id, |check| check.last_change_id)
    }

    pub(super) fn push(&mut self, check: LoggedCheck) {
        self.checks.push(check);
        if self.checks.len() > ENTRIES_MAX {
            self.after_change_id = self.checks.remove(0).last_change_id;
        }
    }

    /// Notes that the history so far rests on more than the changes and the present variant.
    pub(super) fn keep_history(&mut self) {
        self.kept_change_id = self.end();
    }

    /// Lets the checks that have failed for the former variant count for the newly chosen `variant`. A check stays
    /// without effect if it has retired that variant's item, or has doubted its price.
    pub(super) fn reconsider(&mut self, variant: Option<&str>, changes: &[Change]) {
        let is_own = |change: &&Change| variant.is_none_or(|id| id == change.item_id);
        let is_trusted = |change: &Change| !change.values.retired && !change.values.doubts.contains_key("price");

        let (_, mut rest) = split_after(changes, self.after_change_id);
        for check in &mut self.checks {
            let (changes, later) = split_after(rest, check.last_change_id);
            rest = later;
            if check.effect == Effect::Nothing && changes.iter().filter(is_own).all(is_trusted) {
                check.effect = Effect::Adds;
            }
        }
    }

    pub(super) fn renumber(&mut self, renumbering: Renumbering) {
        self.renumberings.push(renumbering);
        if self.renumberings.len() > ENTRIES_MAX {
            self.renumberings.remove(0);
        }
    }

    /// Returns the id that the item of a variant had at a change.
    pub(super) fn item_at<'a>(&'a self, item_id: &'a str, change_id: i64) -> &'a str {
        let later = self.renumberings.iter().rev().take_while(|renumbering| renumbering.change_id > change_id);
        later.fold(item_id, |id, renumbering| if renumbering.item_id == id { &renumbering.old_item_id } else { id })
    }
}

/// Splits changes into those up to an id, and the later ones.
pub(super) fn split_after(changes: &[Change], id: i64) -> (&[Change], &[Change]) {
    changes.split_at(changes.partition_point(|change| change.id <= id))
}

/// Splits changes into those of each check, where no result tells that. A check changes each item once.
pub(super) fn split_into_checks(changes: &[Change]) -> impl Iterator<Item = &[Change]> {
    let mut changed = HashSet::new();
    changes.chunk_by(move |change, next| {
        changed.insert(change.item_id.clone());
        let is_same_check = !changed.contains(&next.item_id) && change.at_ms.abs_diff(next.at_ms) <= CHECK_TIME_MAX_MS;
        if !is_same_check {
            changed.clear();
        }
        is_same_check
    })
}
