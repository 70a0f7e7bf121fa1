//! The present offers of some sources, in memory and by product.
//!
//! The order of a comparison depends on the sources that a user chooses, so no index of the database has it. This table
//! has 64 bytes for each offer, and one pass over it ranks all products.
//!
//! Products are ranked by their *gap*: how far one source's price is above its best rival's. Own prices of €110 and €95
//! against rivals of €100 give gaps of +10 % and -5 %. The largest gap comes first, and products without a gap come last.

use std::collections::{HashMap, HashSet};

use symphony_model::{stock::Stock, text::fnv};

use super::{
    columns::Columns,
    quotes::{self, Bid, Quote},
};
use crate::{
    matching::{Marks, Matching},
    offers::Candidate,
};

/// What a comparison is sorted by: a number from the gap, and then the product. The lowest position comes first.
pub type Position = (i64, u64);

/// The id of an item if that has 32 hexadecimal digits, and else a hash of it.
type Id = [u8; 16];

/// Offers.
#[derive(Default)]
pub struct OfferTable {
    /// Sorted by product, unless `is_unsorted`.
    entries: Vec<Entry>,
    is_unsorted: bool,
    /// The number of each seller.
    sellers: HashMap<Seller, u32>,
    /// The ids that are hashed.
    long_ids: HashMap<Id, String>,
}

struct Entry {
    product: u64,
    marks: Marks,
    id: Id,
    seller: u32,
    quote: Quote,
}

/// A site, and the shop in the URLs of some of its offers.
#[derive(PartialEq, Eq, Hash)]
struct Seller {
    site: String,
    shop: String,
}

/// The column of each seller in one comparison, and the offers that could not be read.
struct Places {
    /// By the number of the seller; none if it is not compared.
    of_sellers: Vec<Option<Place>>,
    unread: HashSet<Id>,
}

#[derive(Clone, Copy)]
struct Place {
    column: usize,
    is_stale: bool,
}

/// The products of a selection.
#[derive(Debug, Default)]
pub struct Ranking {
    /// Their number.
    pub total: u64,
    /// Number of the products at which `mine` is undercut.
    pub undercut: u64,
    /// The first ones after a position, in their order.
    pub positions: Vec<Position>,
}

impl OfferTable {
    /// Returns the number of offers.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Adds an offer. An item that is added twice does no harm.
    pub fn add(&mut self, candidate: Candidate, stock: Option<Stock>) {
        let entry = self.entry(candidate, stock);
        self.entries.push(entry);
        self.is_unsorted = true;
    }

    /// Replaces the offers of the `changed` items by those of them that are `present`.
    pub fn replace(&mut self, changed: &[String], present: Vec<(Candidate, Option<Stock>)>) {
        let mut changed: Vec<_> = changed.iter().map(|id| packed(id)).collect();
        changed.sort_unstable_by_key(|id| u128::from_ne_bytes(*id));
        let present = present.into_iter().map(|(candidate, stock)| self.entry(candidate, stock));
        let mut present: HashMap<_, _> = present.map(|entry| (entry.id, entry)).collect();
        let before = self.entries.len();
        self.entries.retain_mut(|entry| {
            if changed.binary_search_by_key(&u128::from_ne_bytes(entry.id), |id| u128::from_ne_bytes(*id)).is_err() {
                return true;
            }
            // An offer that still belongs to the same product is changed in place, so a new price needs no sorting.
            let has_same_marks = present.get(&entry.id).is_some_and(|new| new.marks == entry.marks);
            if has_same_marks && let Some(new) = present.remove(&entry.id) {
                *entry = Entry { product: entry.product, ..new };
                return true;
            }
            false
        });
        self.is_unsorted |= self.entries.len() < before || !present.is_empty();
        self.entries.extend(present.into_values());
    }

    /// Counts the products of a comparison, and returns up to `limit` of them.
    pub fn rank(&mut self, columns: &Columns, after: Option<Position>, limit: usize) -> Ranking {
        self.sort();
        let places = self.places(columns);
        let selection = &columns.selection;
        let mut ranking = Ranking::default();
        let mut best = Vec::new();
        for offers in self.entries.chunk_by(|one, other| one.product == other.product) {
            fill(&mut best, offers, &places);
            let (Some(first), Some(entry)) = (best.first(), offers.first()) else { continue };
            let gap = quotes::compared(&best, columns).map(|(own, rival)| gap(own.quote.micros, rival.quote.micros));
            let is_undercut = columns.has_mine() && gap.is_some_and(|gap| gap > 0);
            let is_matched = best.iter().any(|bid| bid.source != first.source);
            if (selection.undercut && !is_undercut) || !(is_matched || selection.unmatched) {
                continue;
            }
            ranking.total += 1;
            ranking.undercut += u64::from(is_undercut);

            let rank = gap.map_or(i64::MAX, |gap| if selection.ascending { gap } else { -gap });
            let position = (rank, entry.product);
            if after.is_none_or(|after| position > after) {
                ranking.positions.push(position);
            }
        }
        if ranking.positions.len() > limit {
            ranking.positions.select_nth_unstable(limit);
            ranking.positions.truncate(limit);
        }
        ranking.positions.sort_unstable();
        ranking
    }

    /// Returns for each product the ids of the best offers of the selected sources.
    pub fn item_ids(&mut self, columns: &Columns, positions: &[Position]) -> Vec<Vec<String>> {
        self.sort();
        let places = self.places(columns);
        let mut best = Vec::new();
        let of_product = |(_, product): &Position| {
            let start = self.entries.partition_point(|entry| entry.product < *product);
            let end = self.entries.partition_point(|entry| entry.product <= *product);
            let offers = self.entries.get(start..end).unwrap_or_default();
            fill(&mut best, offers, &places);
            let ids = best.iter().filter_map(|bid| offers.get(bid.offer)).map(|entry| entry.id);
            ids.map(|id| self.long_ids.get(&id).cloned().unwrap_or_else(|| format!("{:032x}", u128::from_be_bytes(id))))
                .collect()
        };
        positions.iter().map(of_product).collect()
    }

    fn entry(&mut self, candidate: Candidate, stock: Option<Stock>) -> Entry {
        let marks = candidate.marks();
        let id = packed(&candidate.item_id);
        let count = self.sellers.len();
        let Candidate { item_id, site, shop, price, .. } = candidate;
        if !is_hexadecimal(&item_id) {
            self.long_ids.insert(id, item_id);
        }
        let seller = *self.sellers.entry(Seller { site, shop }).or_insert(count.try_into().unwrap_or(u32::MAX));
        let quote = Quote::new(price.as_ref().and_then(|price| Some((&*price.currency, price.micros()?))), stock);
        Entry { product: 0, marks, id, seller, quote }
    }

    fn sort(&mut self) {
        if std::mem::take(&mut self.is_unsorted) {
            let matching: Matching = self.entries.iter().map(|entry| entry.marks).collect();
            self.entries.iter_mut().for_each(|entry| entry.product = matching.product(entry.marks));
            self.entries.sort_unstable_by_key(|entry| entry.product);
        }
    }

    fn places(&self, columns: &Columns) -> Places {
        let mut of_sellers = vec![None; self.sellers.len()];
        for (Seller { site, shop }, number) in &self.sellers {
            let is_stale = columns.sources.site_staleness(site).is_some();
            if let Some(place) = of_sellers.get_mut(*number as usize) {
                *place = columns.place(site, shop).map(|column| Place { column, is_stale });
            }
        }
        Places { of_sellers, unread: columns.sources.unread().map(packed).collect() }
    }
}

/// Sets `best` to the best bids among the offers of one product.
fn fill(best: &mut Vec<Bid>, offers: &[Entry], places: &Places) {
    best.clear();
    let bid = |(index, entry): (usize, &Entry)| {
        let Place { column, is_stale } = (*places.of_sellers.get(entry.seller as usize)?)?;
        let quote = entry.quote.stale_if(is_stale || places.unread.contains(&entry.id));
        Some(Bid { quote, source: column, offer: index })
    };
    best.extend(offers.iter().enumerate().filter_map(bid));
    quotes::keep_best(best);
}

/// Returns by how many billionths the price `own` is above `rival`, which must be above zero.
fn gap(own: i64, rival: i64) -> i64 {
    let billionths = ((own - rival) as f64 / rival as f64 * 1e9).min(1e18) as i64;
    // A tiny difference would be rounded to 0, and count as an equal price.
    billionths.saturating_add((own - rival).signum())
}

fn is_hexadecimal(id: &str) -> bool {
    id.len() == 32 && id.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

fn packed(id: &str) -> Id {
    let number = u128::from_str_radix(id, 16).ok().filter(|_| is_hexadecimal(id));
    number.unwrap_or_else(|| u128::MAX - u128::from(fnv(id.as_bytes()))).to_be_bytes()
}
