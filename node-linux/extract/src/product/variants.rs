//! Turns the offers for the page's product into one entry for each variant.

use std::collections::{HashMap, HashSet};

use url::Url;

use super::{
    Source, VARIANTS_MAX,
    entry::{Entry, is_same},
    schema::Described,
    subject::Evidence,
};
use crate::money::StatedPrice;

/// Returns the variants in the descriptions of the page's product, the selected one first.
pub(super) fn of(own: &[&Described], evidence: &Evidence<'_>) -> Vec<Entry> {
    let offers = offers(own);
    let best = evidence.shown.best();
    let is_shown = |entry: &Entry| entry.money().zip(best).is_some_and(|(money, best)| is_same(money, best.money()));
    // An item of microdata that spans the whole page also takes in the offers of its teasers.
    let foreign: HashSet<_> = evidence.page.foreign_amounts().map(|it| &it.price.money.amount).collect();
    let is_foreign =
        |entry: &Entry| matches!(&entry.price, Some((it, Source::Microdata)) if foreign.contains(&it.money.amount));
    let pick = |sellers: Vec<&Entry>| {
        let among = |filter: &dyn Fn(&Entry) -> bool| cheapest(sellers.iter().copied().filter(|it| filter(it)));
        among(&is_shown).or_else(|| among(&|it| !is_foreign(it))).or_else(|| among(&|_| true)).cloned()
    };
    let mut entries: Vec<Entry> = group(&offers).into_iter().filter_map(pick).collect();

    let (url, sku) = (&evidence.addresses.requested, evidence.page.sku.as_deref());
    let parameters: Vec<_> = url.query_pairs().take(50).collect();
    let selection = |entry: &Entry| {
        let is_value = |id: &str| parameters.iter().any(|(_, value)| value == id);
        let has_query = |it: &Url| it.query().is_some() && it.query_pairs().all(|pair| parameters.contains(&pair));
        let is_selected = entry.variant.as_deref().is_some_and(is_value) || entry.url.as_ref().is_some_and(has_query);
        let is_here = entry.url.as_ref().is_some_and(|it| it.path() == url.path());
        (is_selected, is_here, is_shown(entry), sku.is_some() && entry.get("sku") == sku)
    };
    if let Some((at, _)) = entries.iter().enumerate().rev().max_by_key(|(_, entry)| selection(entry)) {
        let selected = entries.remove(at);
        entries.insert(0, selected);
    }
    entries.truncate(VARIANTS_MAX);
    if let [entry] = entries.as_mut_slice() {
        own.iter().skip(1).filter_map(|it| it.offers.first()).for_each(|other| entry.complete(other));
    }
    entries
}

/// Returns the offer that counts among those of several sellers: the cheapest in the first currency that can be bought.
pub(super) fn cheapest<'a>(offers: impl Iterator<Item = &'a Entry>) -> Option<&'a Entry> {
    let currency = |it: &Entry| it.money().map(|money| money.currency);
    let mut offers = offers.peekable();
    let first = currency(offers.peek()?);
    let rank = |it: &Entry| (it.price.is_none(), currency(it) != first, it.is_sold_out());
    let value = |it: &Entry| it.money().map_or(0.0, StatedPrice::value);
    offers.min_by(|a, b| rank(a).cmp(&rank(b)).then(value(a).total_cmp(&value(b))))
}

/// Returns the offers of the best description, or of all if they describe each variant as a product of the same name.
fn offers(own: &[&Described]) -> Vec<Entry> {
    let Some(first) = own.first() else { return Vec::new() };
    let siblings = || own.iter().filter(|it| it.source == first.source).filter_map(|it| Some((it.common.id()?, it)));
    if siblings().map(|(id, _)| id).collect::<HashSet<_>>().len() <= 1 {
        return first.offers.clone();
    }
    let offers = siblings().flat_map(|(id, product)| product.offers.iter().map(move |offer| (id.clone(), offer)));
    offers.map(|(id, offer)| Entry { variant: offer.variant.clone().or(Some(id)), ..offer.clone() }).collect()
}

/// Groups offers by variant, in the order of the page. Beside variants, an offer without one only sums them up.
fn group(offers: &[Entry]) -> Vec<Vec<&Entry>> {
    let has_variants = offers.iter().any(|it| it.variant.is_some() && it.price.is_some());
    let mut places = HashMap::new();
    let mut groups: Vec<Vec<&Entry>> = Vec::new();
    for offer in offers.iter().filter(|it| it.variant.is_some() || !has_variants) {
        let place = *places.entry(&offer.variant).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(group) => group.push(offer),
            None => groups.push(vec![offer]),
        }
    }
    groups
}
