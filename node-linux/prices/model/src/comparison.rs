//! The comparison of sources: a row for each product, with the offer of each source.
//!
//! An offer without a stock status counts as in stock, and a price of 0 as no price. An overdue offer is stale after
//! five more minutes. An uploaded list is current until the next one comes, and shows its age after a week. The first
//! comparison after a start or a long list takes longer.

pub mod columns;
pub mod offer_table;
mod quotes;

use serde::{Deserialize, Serialize};
use symphony_model::{gtin, health::Staleness, item::Money, listing::ListedItem, stock::Stock};

use self::{
    columns::Columns,
    quotes::{Bid, Quote},
};
use crate::shop;

/// Most sources that are compared by site.
pub const SOURCES_MAX: usize = 20;

/// What a source of a comparison is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Grouping {
    /// A site or a feed. Each can undercut `mine`.
    #[default]
    Site,
    /// All sites of one host, or a feed. The remembered roles count, and only competitors undercut.
    Shop,
}

/// The products of a comparison, and their order. It is read from the pairs of a query, because `source` repeats.
#[derive(Clone, Debug, Default, PartialEq, Eq, schemars::JsonSchema)]
#[serde(default)]
pub struct ComparisonSelection {
    /// What a source is: `site` or `shop`.
    pub by: Grouping,
    /// Name of a source; repeat it for each. The default is all. By site, there may be at most 20.
    #[serde(rename = "source")]
    pub sources: Vec<String>,
    /// The source whose prices are compared with the cheapest of the others.
    pub mine: Option<String>,
    /// Only the products that another source has cheaper and in stock. It needs `mine`.
    pub undercut: bool,
    /// Also the products that only one of the sources has.
    pub unmatched: bool,
    /// Puts the lowest difference first, instead of the highest.
    pub ascending: bool,
}

/// A page of a comparison.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Comparison {
    /// The sources that were compared.
    pub sources: Vec<String>,
    /// Number of the products on all pages.
    pub total: u64,
    /// Number of the products at which `mine` is undercut.
    pub undercut: u64,
    /// The products, by their `difference_percent`. Those without one come last.
    pub rows: Vec<ComparedProduct>,
    /// Cursor of the next page, if there is one.
    pub next: Option<String>,
}

/// A product and its offers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ComparedProduct {
    /// The title of its first offer.
    pub title: String,
    /// Its GTIN, with 14 digits.
    pub gtin: Option<String>,
    /// The best offer of each source in each currency, in the order of the sources.
    pub offers: Vec<ComparedOffer>,
    /// The price of `mine` minus the lowest of the others in stock. Without `mine`, the highest in stock minus the lowest.
    pub difference: Option<Money>,
    /// `difference` in percent of the lowest price.
    pub difference_percent: Option<f64>,
}

/// The offer of a source.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ComparedOffer {
    /// Name of the site, shop or feed.
    pub source: String,
    /// Id of the item.
    pub item_id: String,
    /// Its address.
    pub url: String,
    /// Its price.
    pub price: Option<Money>,
    /// Whether it can be bought, if a field states it.
    pub stock: Option<Stock>,
    /// Whether it is the cheapest current offer in its currency. Only offers in stock, or with an unknown stock, count.
    pub cheapest: bool,
    /// Why price and stock are only the last known ones. A current offer lacks this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<Staleness>,
}

impl ComparisonSelection {
    /// Reads the parameters of a query. An empty value is none. The error is the reason in words.
    pub fn from_parameters<'a>(parameters: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Self, String> {
        let mut selection = Self::default();
        for (name, value) in parameters {
            let truth = || value.parse::<bool>().map_err(|_| format!("{name} must be true or false"));
            match name {
                "source" | "mine" if value.trim().is_empty() => {}
                "source" => selection.sources.push(value.to_owned()),
                "mine" => selection.mine = Some(value.to_owned()),
                "by" if value == "site" => selection.by = Grouping::Site,
                "by" if value == "shop" => selection.by = Grouping::Shop,
                "by" => return Err("by must be site or shop".into()),
                "undercut" => selection.undercut = truth()?,
                "unmatched" => selection.unmatched = truth()?,
                "ascending" => selection.ascending = truth()?,
                _ => return Err(format!("there is no parameter {name:?}")),
            }
        }
        Ok(selection)
    }

    /// Returns the parameters of a URL that differ from their defaults.
    pub fn parameters(&self) -> Vec<(&'static str, &str)> {
        let flags = [("undercut", self.undercut), ("unmatched", self.unmatched), ("ascending", self.ascending)];
        let flags = flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| (name, "true"));
        let sources = self.sources.iter().map(|source| ("source", source.as_str()));
        let by = (self.by == Grouping::Shop).then_some(("by", "shop"));
        by.into_iter().chain(sources).chain(self.mine.as_deref().map(|mine| ("mine", mine))).chain(flags).collect()
    }
}

impl<'de> Deserialize<'de> for ComparisonSelection {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let pairs = Vec::<(String, String)>::deserialize(deserializer)?;
        Self::from_parameters(pairs.iter().map(|(name, value)| (&**name, &**value))).map_err(serde::de::Error::custom)
    }
}

impl ComparedProduct {
    /// Compares the items of one product; none if no source of the selection has it any more.
    pub fn new(items: &[ListedItem], columns: &Columns) -> Option<Self> {
        let staleness =
            |listed: &ListedItem| columns.sources.staleness(&listed.stored.item.site, &listed.stored.item.id);
        let price = |place: usize| Some(items.get(place)?.stored.item.price()?.1);
        let bid = |(place, listed): (usize, &ListedItem)| {
            let price = price(place);
            let quote = Quote::new(price.as_ref().and_then(|it| Some((&*it.currency, it.micros()?))), listed.stock);
            let quote = quote.stale_if(staleness(listed).is_some());
            let source = columns.place(&listed.stored.item.site, &shop::name(&listed.stored.item.url))?;
            listed.gone_at_ms.is_none().then_some(Bid { quote, source, offer: place })
        };
        let mut best: Vec<Bid> = items.iter().enumerate().filter_map(bid).collect();
        quotes::keep_best(&mut best);
        let compared = quotes::compared(&best, columns).and_then(|(own, rival)| {
            let high = price(own.offer)?;
            let low = price(rival.offer)?;
            Some((
                Money::of_micros(own.quote.micros - rival.quote.micros, low.currency.clone()),
                high.change_from(&low)?,
            ))
        });
        let mut by_source = best.clone();
        // Within a source, an offer without a price comes last.
        by_source.sort_by_key(|Bid { quote, source, .. }| (*source, quote.micros == 0));
        let shown: Vec<_> = by_source.iter().filter_map(|bid| Some((*bid, items.get(bid.offer)?))).collect();
        let offer = |(bid, listed): &(Bid, &ListedItem)| ComparedOffer {
            source: columns.list.get(bid.source).map(|column| column.name.clone()).unwrap_or_default(),
            item_id: listed.stored.item.id.clone(),
            url: listed.stored.item.url.clone(),
            price: listed.stored.item.price().map(|(_, price)| price),
            stock: listed.stock,
            cheapest: quotes::is_cheapest(&best, bid.quote),
            stale: staleness(listed),
        };
        Some(Self {
            title: shown.first()?.1.stored.item.title.clone(),
            gtin: shown
                .iter()
                .find_map(|(_, listed)| gtin::from_item(&listed.stored.item).filter(|it| gtin::is_global(it))),
            offers: shown.iter().map(offer).collect(),
            difference_percent: compared.as_ref().map(|(_, hundredths)| *hundredths as f64 / 100.0),
            difference: compared.map(|(difference, _)| difference),
        })
    }
}
