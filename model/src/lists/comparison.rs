//! Compares the rows of a list with the stored items, as the input of [`super::judge`].
//!
//! Only a *sample* of the rows is held in memory: the new and changed ones. A *place* of a row is its index in the
//! sample.
//!
//! A present item that the list lacks is *missing*, unless a bad row may be about it (see `keyless`), or it is a
//! *leftover*, which the last list has lacked too. For each missing item, a new row with the same number in another
//! spelling, or with the same name, is sought. Such a row suggests that the supplier has renumbered the item.

use std::{
    collections::{BTreeMap, HashMap},
    fmt,
};

use crate::{item::Money, text::fold};

use super::{KeylessRows, LastList, ListEffect, amount_moves::AmountMoves, judgement::EVIDENCE_ROWS_MAX};

/// Longest name or number that is compared, in characters.
const LABEL_LEN_MAX: usize = 120;

/// As much of an item as two lists are compared by.
#[derive(Clone, Debug, Default)]
pub struct ItemSummary {
    /// Id of the item.
    pub id: String,
    /// The start of its title.
    pub title: String,
    /// What tells it from others with that title, such as a size.
    pub details: String,
    /// The start of its article number.
    pub sku: Option<String>,
    /// Its EAN.
    pub gtin: Option<String>,
    /// Its price.
    pub price: Option<Money>,
}

/// A row that is new or has changed.
#[derive(Clone, Debug)]
pub struct SampledRow {
    /// The place of its sheet among those that are read, from 0.
    pub sheet: usize,
    /// Its number in that sheet.
    pub row: u32,
    /// Its item.
    pub item: ItemSummary,
    /// Whether another row of the list has the same title and details, as the used pieces of one model do.
    pub has_shared_name: bool,
}

/// The rows of a list that deserve a comparison.
#[derive(Debug, Default)]
pub struct ListSample {
    /// The new and changed rows; of a long list, an even part of them.
    pub rows: Vec<SampledRow>,
    /// For each sheet, the number of unchanged rows with a price, reduced to the same part.
    pub unchanged_prices: Vec<u64>,
    /// The fields that tell the variants of an article apart.
    pub detail_fields: Vec<String>,
    /// The bad rows that have lost their keys.
    pub keyless: KeylessRows,
}

/// A number of cases, with the first few in words.
#[derive(Debug, Default)]
pub(super) struct Cases {
    pub(super) count: u64,
    pub(super) examples: Vec<String>,
}

/// The missing items that have the name of a new row.
#[derive(Debug)]
enum Namesakes {
    One(ItemSummary),
    Several,
}

/// The rows of a list beside the stored items. Its size does not depend on the length of the list.
#[derive(Debug, Default)]
pub struct ItemComparison {
    pub(super) sample: ListSample,
    /// The present items of the sampled rows, by their ids.
    pub(super) stored: HashMap<String, ItemSummary>,
    /// The places of the sampled rows without a present item, by their full names. Shared names are left out.
    new_by_name: HashMap<String, usize>,
    /// The places of the sampled rows without a present item, by their plain numbers.
    new_by_number: HashMap<String, usize>,
    /// The plain name of each sampled row, with whether a missing item has it.
    pub(super) names_of_missing: HashMap<String, bool>,
    /// The items that the list lacks, and that no bad row is about.
    pub(super) missing: Cases,
    /// The missing items that a new row has under another spelling of their number, such as `17` for `0017`.
    pub(super) respelled: Cases,
    /// The missing items whose name a new row has, by the place of that row.
    namesakes: BTreeMap<usize, Namesakes>,
    /// The ids of the last list's last items, each with whether it is missing.
    pub(super) former_end: Vec<(String, bool)>,
    /// The number of items that an earlier list has lacked already.
    pub(super) leftovers: u64,
}

impl ItemSummary {
    /// Returns the summary of an item. `text` gives its fields, of which `details` are [`ListSample::detail_fields`].
    pub fn new<'t>(
        id: String,
        title: &str,
        price: Option<Money>,
        details: &[String],
        text: impl Fn(&str) -> Option<&'t str>,
    ) -> Self {
        let start = |text: &str| text.chars().take(LABEL_LEN_MAX).collect();
        let details: Vec<_> = details.iter().filter_map(|name| text(name)).collect();
        Self {
            id,
            title: start(title),
            details: start(&details.join(", ")),
            sku: text("sku").map(start),
            gtin: text("gtin").map(start),
            price,
        }
    }

    /// Returns the plain title with the details.
    pub(super) fn full_name(&self) -> String {
        format!("{} {}", plain(&self.title), plain(&self.details))
    }

    pub(super) fn has_price_of(&self, other: &Self) -> bool {
        self.price.as_ref().map(Money::micros) == other.price.as_ref().map(Money::micros)
    }

    /// Returns the article number without what spreadsheets change: `0017`, `17` and `17.0` are the same.
    fn plain_number(&self) -> Option<String> {
        let sku = self.sku.as_deref()?;
        let whole = [".0", ".00", ",00"].iter().find_map(|zeros| sku.strip_suffix(zeros));
        Some(plain(whole.unwrap_or(sku)).replace(' ', ""))
    }
}

impl fmt::Display for ItemSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{:.60}\"", self.title)?;
        if !self.details.is_empty() {
            write!(f, ", {:.40}", self.details)?;
        }
        if let Some(sku) = self.sku.as_ref().filter(|sku| **sku != self.title) {
            write!(f, " (no. {sku:.30})")?;
        }
        match &self.price {
            Some(price) => write!(f, " at {price}"),
            None => write!(f, " without a price"),
        }
    }
}

impl fmt::Display for SampledRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Row {}: {}", self.row, self.item)
    }
}

impl Cases {
    pub(super) fn add(&mut self, describe: impl FnOnce() -> String) {
        self.count += 1;
        self.examples.extend((self.examples.len() < EVIDENCE_ROWS_MAX).then(describe));
    }
}

impl ItemComparison {
    /// Begins with a sample, and the `stored` items of its rows that are not gone.
    pub fn new(sample: ListSample, stored: Vec<ItemSummary>, last: Option<&LastList>) -> Self {
        let stored: HashMap<_, _> = stored.into_iter().map(|item| (item.id.clone(), item)).collect();
        let new = || sample.rows.iter().enumerate().filter(|(_, row)| !stored.contains_key(&row.item.id));
        let end = last.and_then(|last| last.reading.outline.as_ref()).map(|outline| &outline.end.item_ids);
        let uniquely_named = new().filter(|(_, row)| !row.has_shared_name);
        Self {
            new_by_name: uniquely_named.map(|(place, row)| (row.item.full_name(), place)).collect(),
            new_by_number: new().filter_map(|(place, row)| Some((row.item.plain_number()?, place))).collect(),
            names_of_missing: sample.rows.iter().map(|row| (plain(&row.item.title), false)).collect(),
            former_end: end.into_iter().flatten().map(|id| (id.clone(), false)).collect(),
            sample,
            stored,
            ..Self::default()
        }
    }

    /// Takes a present item whose key no row has. Returns whether it is gone, which it is unless a bad row may be about it.
    ///
    /// It `is_leftover` if the last list has lacked it too.
    pub fn add_unlisted(&mut self, item: &ItemSummary, is_leftover: bool) -> bool {
        let keyless = &mut self.sample.keyless;
        if keyless.names(item) {
            return false;
        }
        if keyless.has_price_of(item) {
            keyless.nameless = keyless.nameless.saturating_sub(1);
            return false;
        }
        if is_leftover {
            self.leftovers += 1;
            return true;
        }

        self.missing.add(|| format!("Missing: {item}"));
        for (id, is_missing) in &mut self.former_end {
            *is_missing |= *id == item.id;
        }
        self.names_of_missing.entry(plain(&item.title)).and_modify(|is_missing| *is_missing = true);
        self.find_successor(item);
        true
    }

    /// Returns whether no item is gone after all, because each missing one may be in a row with neither key nor name.
    pub fn spares_missing(&self) -> bool {
        self.leftovers == 0 && self.missing.count <= self.sample.keyless.nameless
    }

    /// Returns the numbers of a list's effect that are known before it is stored. The feed has `present` items.
    pub fn effect(&self, present: u64) -> ListEffect {
        let missing = if self.spares_missing() { 0 } else { self.missing.count };
        ListEffect { before: present.saturating_sub(self.leftovers), missing, ..ListEffect::default() }
    }

    /// Returns the sampled rows that have a present item, each with that item.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&SampledRow, &ItemSummary)> {
        self.sample.rows.iter().filter_map(|row| Some((row, self.stored.get(&row.item.id)?)))
    }

    /// Returns the missing items that a new row has under another number. Only a name that is unique in both lists tells that.
    pub(super) fn renumbered(&self) -> Cases {
        let mut cases = Cases::default();
        for (place, namesakes) in &self.namesakes {
            if let (Some(row), Namesakes::One(item)) = (self.sample.rows.get(*place), namesakes) {
                cases.add(|| format!("{row}, was {item}"));
            }
        }
        cases
    }

    pub(super) fn amount_moves(&self, sheet: usize) -> AmountMoves {
        let mut moves = AmountMoves::new(self.sample.unchanged_prices.get(sheet).copied().unwrap_or_default());
        for (row, stored) in self.pairs().filter(|(row, _)| row.sheet == sheet) {
            if let Some(price) = &stored.price {
                moves.add(row, price);
            }
        }
        moves
    }

    /// Looks for a new row that has a missing item under another key.
    fn find_successor(&mut self, item: &ItemSummary) {
        // A row with the very same article number is no successor: the sizes of an article share its number and its
        // name, and come and go.
        let row_at =
            |place: usize| self.sample.rows.get(place).filter(|row| item.sku.is_none() || row.item.sku != item.sku);
        let by_number = item.plain_number().and_then(|number| self.new_by_number.get(&number).copied());
        let by_number = by_number.and_then(row_at).filter(|row| is_respelling(&row.item, item));
        if let Some(row) = by_number {
            self.respelled.add(|| format!("{row}, was {item}"));
        } else if let Some(&place) = self.new_by_name.get(&item.full_name())
            && row_at(place).is_some()
        {
            let namesakes = self.namesakes.entry(place);
            namesakes.and_modify(|it| *it = Namesakes::Several).or_insert_with(|| Namesakes::One(item.clone()));
        }
    }
}

/// Returns whether two items with the same plain number are one. `1-23` and `12-3` may be different goods.
fn is_respelling(one: &ItemSummary, other: &ItemSummary) -> bool {
    one.sku.as_deref().map(plain) == other.sku.as_deref().map(plain)
        || plain(&one.title) == plain(&other.title)
        || one.has_price_of(other)
}

/// Returns the words of a name or a number, without case, accents, punctuation and leading zeros.
pub(super) fn plain(label: &str) -> String {
    let folded = fold(&label.chars().take(LABEL_LEN_MAX).collect::<String>());
    let words: Vec<_> =
        folded.split(|char: char| !char.is_alphanumeric() && char != '+').filter(|word| !word.is_empty()).collect();
    words.join(" ").trim_start_matches('0').to_owned()
}
