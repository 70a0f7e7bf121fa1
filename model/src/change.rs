//! The history of items: changes with their old and new values.
//!
//! - `state` applies a message, and `order` tells the later of two states. `late` inserts late records.
//! - `fields` finds nested values, `reading` recognises corrections, and `step` is a point of a chart.
//! - `money` and `money_notes` keep an item's amount of money and its stock beside its fields. Other items have none.

mod fields;
pub mod late;
mod money;
mod money_notes;
pub mod order;
pub mod reading;
mod state;
pub mod step;
pub mod table;

use std::{borrow::Cow, collections::BTreeMap};

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::{
    fields::ValueChange,
    money::Offer,
    money_notes::{LastKnown, MoneyNotes},
    state::{Dirty, ItemState, MessageKind, Notes},
};
use crate::{
    alert::record::ShortFields,
    item::{Doubt, Item, Money, raw::RawMembers},
    stock::Stock,
};

/// A recorded change of an item.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Change {
    /// Number of the change. A change that is stored later has a higher one.
    pub id: i64,
    /// What has happened.
    pub kind: ChangeKind,
    /// Id of the item.
    pub item_id: String,
    /// Name of its site.
    pub site: String,
    /// When the scraper saw the change.
    pub at_ms: i64,
    /// When it was stored, by the database's clock.
    pub stored_at_ms: i64,
    /// The old and new values.
    #[serde(flatten)]
    pub values: ChangedValues,
}

/// What has happened to an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// It was seen for the first time.
    New,
    /// Its title, its address or a field has another value.
    Changed,
    /// It has left its site.
    Gone,
    /// It was gone, and has returned.
    Back,
}

impl ChangeKind {
    /// All kinds.
    pub const ALL: [Self; 4] = [Self::New, Self::Changed, Self::Gone, Self::Back];

    /// Returns the name in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Changed => "changed",
            Self::Gone => "gone",
            Self::Back => "back",
        }
    }

    /// Reads a [`ChangeKind::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// An item before and after a change. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedValues {
    /// Title after the change.
    pub title: String,
    /// Address after the change.
    pub url: String,
    /// Title before, if it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_title: Option<String>,
    /// Address before, if it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_url: Option<String>,
    /// The fields that have changed, by name. A new item has all of its fields here.
    #[serde(default)]
    pub fields: BTreeMap<String, FieldChange>,
    /// The numbers in those changed cells of a table that only their column explains, such as 1250 for `"1.250"`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub numbers: BTreeMap<String, NumberChange>,
    /// The changed fields that no limit has judged, because their unit is not that of their column, or of their old value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_units: Vec<String>,
    /// Price after the change, also if it is the same. A gone item has its last price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The last price before the change, also if it is the same, or if the item showed none in between.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_price: Option<Money>,
    /// Stock after the change, if a field states it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stock: Option<Stock>,
    /// The last known stock before the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_stock: Option<Stock>,
    /// The page has a price, and has dropped the words that called the item sold out. It names no stock now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_longer_sold_out: bool,
    /// When the state before the change was scraped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_at_ms: Option<i64>,
    /// Offers of other shops for the same product that the item has become cheaper than.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undercuts: Vec<Offer>,
    /// Offers of other shops that this change has made cheaper than the item.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undercut_by: Vec<Offer>,
    /// Why values after the change may be wrong, by the names of their fields.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub doubts: BTreeMap<String, Doubt>,
    /// Another version of Symphony has read the previous state, so the source may not have changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reading_changed: bool,
    /// Only the reading has changed, with the version of Symphony. A correction raises no alert.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub correction: bool,
    /// The change was found after a newer state of its item. It has raised no alert, and does not tell the item's present values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub late: bool,
    /// With `gone`: the item is no longer tracked, and may still be on sale. With `back`: it is tracked again.
    // The database finds this at the end of the JSON.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retired: bool,
}

/// A field before and after a change. A side on which the item lacks the field is left out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FieldChange {
    /// Value before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old: Option<Value>,
    /// Value after.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new: Option<Value>,
}

/// A number before and after a change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NumberChange {
    /// Number before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old: Option<f64>,
    /// Number after.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new: Option<f64>,
}

impl ChangedValues {
    /// Compares two states of an item. `old` is none for a new item.
    pub fn between(old: Option<&Item>, new: &Item) -> Self {
        let old_values = old.into_iter().flat_map(Item::values).map(|(name, value)| (name, Cow::Borrowed(value)));
        Self { fields: changed_fields(old_values, new), ..Self::without_fields(old, new) }
    }

    /// Works like [`ChangedValues::between`], but leaves `fields` empty.
    fn without_fields(old: Option<&Item>, new: &Item) -> Self {
        Self {
            title: new.title.clone(),
            url: new.url.clone(),
            old_title: old.filter(|old| old.title != new.title).map(|old| old.title.clone()),
            old_url: old.filter(|old| old.url != new.url).map(|old| old.url.clone()),
            old_at_ms: old.map(|old| old.scraped_at_ms),
            doubts: new.doubts(),
            ..Self::price_and_stock(old, new)
        }
    }

    /// Reads from stored JSON what a chart needs: the prices, `old_at_ms`, `numbers`, and some `fields`.
    /// `is_wanted` gets the name of each field, and the JSON of its [`FieldChange`].
    pub fn parse_excerpt(json: &str, is_wanted: &dyn Fn(&str, &str) -> bool) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Excerpt<'a> {
            #[serde(default, borrow)]
            fields: RawMembers<'a>,
            #[serde(default)]
            numbers: BTreeMap<String, NumberChange>,
            price: Option<Money>,
            old_price: Option<Money>,
            old_at_ms: Option<i64>,
        }
        let Excerpt { fields, numbers, price, old_price, old_at_ms } = serde_json::from_str(json)?;
        let fields = fields.parse(is_wanted)?;
        Ok(Self { fields, numbers, price, old_price, old_at_ms, ..Self::default() })
    }

    /// Returns whether the title, the address or a field has changed.
    pub fn differ(&self) -> bool {
        self.old_title.is_some() || self.old_url.is_some() || !self.fields.is_empty()
    }
}

/// Returns the fields that differ between two states of an item, including those that only one state has.
///
/// `old_values` are the [values](Item::values) of the earlier state. Those that are owned move into the result.
fn changed_fields<'a>(
    old_values: impl Iterator<Item = (impl AsRef<str> + Into<String>, Cow<'a, Value>)>,
    new: &Item,
) -> BTreeMap<String, FieldChange> {
    let mut changed = Vec::new();
    let mut note = |name: String, old: Option<Cow<'_, Value>>, new: Option<&Value>| {
        changed.push((name, FieldChange { old: old.map(Cow::into_owned), new: new.cloned() }));
    };

    // Both states have their fields in the order of the names.
    let mut old_values = old_values.peekable();
    for (name, value) in new.values() {
        while let Some((lost, old_value)) = old_values.next_if(|(old_name, _)| old_name.as_ref() < name) {
            note(lost.into(), Some(old_value), None);
        }
        match old_values.next_if(|(old_name, _)| old_name.as_ref() == name) {
            Some((_, old_value)) if is_same(&old_value, value) => {}
            Some((name, old_value)) => note(name.into(), Some(old_value), Some(value)),
            None => note(name.to_owned(), None, Some(value)),
        }
    }
    old_values.for_each(|(lost, old_value)| note(lost.into(), Some(old_value), None));
    BTreeMap::from_iter(changed)
}

/// Returns whether two values differ at most in how a number is written. PostgreSQL rewrites the numbers that it stores.
fn is_same(old: &Value, new: &Value) -> bool {
    match (old, new) {
        _ if old == new => true,
        (Value::Number(old), Value::Number(new)) if old.is_f64() || new.is_f64() => {
            // Releases up to 0.2.2 have stored numbers with other last bits.
            old.as_f64().zip(new.as_f64()).is_some_and(|(old, new)| (old - new).abs() <= old.abs() * 4.0 * f64::EPSILON)
        }
        (Value::Array(old), Value::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_same(old, new))
        }
        (Value::Object(before), Value::Object(after)) => {
            let stays = |(name, old): (&String, &Value)| after.get(name).is_some_and(|new| is_same(old, new));
            let has_same_members = before.len() == after.len() && before.iter().all(stays);
            // An amount of money is a text, which may be `10` or `10.00`.
            has_same_members || Money::of(old).zip(Money::of(new)).is_some_and(|(old, new)| old.is_same(&new))
        }
        _ => false,
    }
}

/// A selection of changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeQuery {
    /// Name of the site, or a former one.
    pub site: Option<String>,
    /// Kind of the change.
    pub kind: Option<ChangeKind>,
    /// Id of the item.
    pub item: Option<String>,
    /// Whether the changes of late records are included. They have `late`, and are older than their item's present values.
    pub late: bool,
    /// `cursor` or `next` of the previous answer. `now` skips all changes so far, and `-100` all but the latest hundred.
    pub cursor: Option<String>,
    /// Rows in an answer, 1 to 200. The default is 50.
    #[schemars(range(min = 1, max = 200))]
    pub limit: Option<u32>,
}

/// Many changes, counted and with some of them as examples.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ChangeSummary {
    /// Number of the changes of each kind.
    pub counts: BTreeMap<ChangeKind, u64>,
    /// The first or the best changes of each kind.
    pub first: Vec<Change>,
    /// The items after some of these changes, by the ids of the changes.
    pub records: BTreeMap<i64, ShortFields>,
}

impl FromIterator<Change> for ChangeSummary {
    fn from_iter<I: IntoIterator<Item = Change>>(changes: I) -> Self {
        let mut summary = Self::default();
        for change in changes {
            *summary.counts.entry(change.kind).or_default() += 1;
            summary.first.push(change);
        }
        summary
    }
}

impl ChangeSummary {
    /// Returns the number of all changes.
    pub fn total(&self) -> u64 {
        self.counts.values().sum()
    }
}

/// Response to `GET /v1/changes`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangeFeed {
    /// The changes after the cursor, the oldest first.
    pub rows: Vec<Change>,
    /// Id of the last change so far. It also works as a cursor, but can miss a restore of the database.
    pub next: String,
    /// Whether more changes are stored already.
    pub more: bool,
}
