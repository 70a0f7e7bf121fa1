//! The comparison of sources: a row for each product, with the offer of each source.

use serde::{Deserialize, Serialize};

use super::{
    ListedItem,
    quotes::{self, Bid, Quote},
};
use crate::{gtin, item::Money, stock::Stock};

/// Most sources that are compared.
pub const SOURCES_MAX: usize = 20;

/// The products of a comparison, and their order. It is read from the pairs of a query, because `source` repeats.
#[derive(Clone, Debug, Default, PartialEq, Eq, schemars::JsonSchema)]
#[serde(default)]
pub struct ComparisonSelection {
    /// Name of a site or feed; repeat it for each. The default is all, if there are at most 20.
    #[serde(rename = "source")]
    #[schemars(length(max = SOURCES_MAX))]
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
    /// Number of those at which `mine` is undercut.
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
    /// The same in percent of that lowest price.
    pub difference_percent: Option<f64>,
}

/// The offer of a source.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ComparedOffer {
    /// Name of the site or feed.
    pub source: String,
    /// Id of the item.
    pub item_id: String,
    /// Its address.
    pub url: String,
    /// Its price.
    pub price: Option<Money>,
    /// Whether it can be bought, if a field tells it.
    pub stock: Option<Stock>,
    /// Whether it is the cheapest in its currency of those that are in stock, or tell no stock.
    pub cheapest: bool,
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
        sources.chain(self.mine.as_deref().map(|mine| ("mine", mine))).chain(flags).collect()
    }

    /// Makes `mine` the first source, and keeps each once. The error is the reason in words.
    pub fn checked(mut self) -> Result<Self, String> {
        let mut sources = Vec::new();
        for source in self.mine.iter().cloned().chain(self.sources) {
            if !sources.contains(&source) {
                sources.push(source);
            }
            if sources.len() > SOURCES_MAX {
                return Err(format!("choose at most {SOURCES_MAX} sources"));
            }
        }
        self.sources = sources;
        if self.undercut && self.mine.is_none() { Err("`undercut` needs a source as `mine`".into()) } else { Ok(self) }
    }

    pub(super) fn place_of(&self, site: &str) -> Option<usize> {
        self.sources.iter().position(|source| source == site)
    }

    pub(super) fn place_of_mine(&self) -> Option<usize> {
        self.place_of(self.mine.as_ref()?)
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
    pub fn new(items: &[ListedItem], selection: &ComparisonSelection) -> Option<Self> {
        let price = |place: usize| Some(items.get(place)?.stored.item.price()?.1);
        let bid = |(place, listed): (usize, &ListedItem)| {
            let price = price(place);
            let quote = Quote::new(price.as_ref().and_then(|it| Some((&*it.currency, it.micros()?))), listed.stock);
            Some(Bid { quote, source: selection.place_of(&listed.stored.item.site)?, offer: place })
                .filter(|_| listed.gone_at_ms.is_none())
        };
        let mut best: Vec<Bid> = items.iter().enumerate().filter_map(bid).collect();
        quotes::keep_best(&mut best);
        let compared = quotes::compared(&best, selection.place_of_mine()).and_then(|(own, rival)| {
            let high = price(own.offer)?;
            let low = price(rival.offer)?;
            Some((
                Money::of_micros(own.quote.micros - rival.quote.micros, low.currency.clone()),
                high.change_from(&low)?,
            ))
        });
        let mut by_source = best.clone();
        by_source.sort_by_key(|Bid { quote, source, .. }| (*source, quote.micros == 0));
        let shown: Vec<_> = by_source.iter().filter_map(|bid| Some((bid.quote, items.get(bid.offer)?))).collect();
        let offer = |(quote, listed): &(Quote, &ListedItem)| ComparedOffer {
            source: listed.stored.item.site.clone(),
            item_id: listed.stored.item.id.clone(),
            url: listed.stored.item.url.clone(),
            price: listed.stored.item.price().map(|(_, price)| price),
            stock: listed.stock,
            cheapest: quotes::is_cheapest(&best, *quote),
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
