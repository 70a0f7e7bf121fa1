//! Turns the offers for the page's product into one entry for each variant.

use std::collections::{HashMap, HashSet};

use symphony_extract::money::StatedPrice;
use symphony_model::item::Reason;
use url::Url;

use crate::{
    Source,
    entry::{Entry, Terms, is_same},
    evidence::Evidence,
    structured::schema_org::DeclaredProduct,
};

/// Returns the variants in the descriptions of the page's product, the selected one first.
pub(crate) fn from_offers(own: &[&DeclaredProduct], evidence: &Evidence<'_>) -> Vec<Entry> {
    let offers = offers(own);
    let best = evidence.shown.best();
    let is_shown = |entry: &Entry| entry.money().zip(best).is_some_and(|(money, best)| is_same(money, best.money()));
    // An item of microdata that spans the whole page also takes in the offers of its teasers.
    let foreign: HashSet<_> = evidence.page.foreign_amounts().map(|it| &it.price.money.amount).collect();
    let is_foreign =
        |entry: &Entry| matches!(&entry.price, Some((it, Source::Microdata)) if foreign.contains(&it.money.amount));
    // Of the offers for one variant, take one with the shown price, else one that is not a teaser's, else any.
    let pick = |sellers: &[&Entry]| {
        let among = |filter: &dyn Fn(&Entry) -> bool| cheapest(sellers.iter().copied().filter(|it| filter(it)));
        let mut entry = among(&is_shown).or_else(|| among(&|it| !is_foreign(it))).or_else(|| among(&|_| true))?.clone();
        // The visible page ends this doubt if it shows the price.
        let is_rival =
            |it: &&StatedPrice| entry.money().is_some_and(|money| it.currency == money.currency && !is_same(it, money));
        if let Some(rival) =
            sellers.iter().filter(|it| !it.is_sold_out() && !is_foreign(it)).filter_map(|it| it.money()).find(is_rival)
        {
            entry.dispute_price(Reason::Rival, Some(rival.clone()));
        }
        Some(entry)
    };
    let mut entries = Vec::new();
    for sellers in group(&offers, |it| it.variant.clone()) {
        let Some(whole) = pick(&sellers) else { continue };
        // Offers with the same identifier, but each with a detail such as a GTIN, are split into a variant for each detail.
        let details: HashSet<_> = sellers.iter().map(|it| it.detail.as_ref()).collect();
        if details.len() == 1 || details.contains(&None) {
            entries.push(whole);
            continue;
        }
        let sellers: Vec<_> = sellers.into_iter().cloned().collect();
        for mut entry in group(&sellers, |it| it.detail.clone()).iter().filter_map(|it| pick(it)) {
            entry.former = (entry.detail == whole.detail).then(|| whole.variant.clone().unwrap_or_default());
            entry.variant = entry.refined().or(entry.variant);
            entries.push(entry);
        }
    }

    remove_shared_sku(&mut entries, own);

    let url = &evidence.page_urls.requested;
    let sku = evidence.page.sku.as_deref();
    // The entry with the highest tuple comes first: an earlier member outweighs all later ones. `max_by_key` takes the last
    // of equals, so `rev` makes the first on the page win.
    let selection = |entry: &Entry| {
        let is_here = entry.url.as_ref().is_some_and(|it| it.path() == url.path());
        let is_new = entry.terms < Terms::Used;
        (is_selected(entry, url), is_new, is_here, is_shown(entry), sku.is_some() && entry.get("sku") == sku)
    };
    if let Some((at, _)) = entries.iter().enumerate().rev().max_by_key(|(_, entry)| selection(entry)) {
        let selected = entries.remove(at);
        entries.insert(0, selected);
    }
    if let [entry] = entries.as_mut_slice() {
        own.iter().skip(1).filter_map(|it| it.offers.first()).for_each(|other| entry.complete(other));
    }
    entries
}

/// Returns the variants of a form or a script, each with a `variant` of its own. Those without a SKU often have that
/// of their product.
pub(crate) fn distinct(mut entries: Vec<Entry>) -> Vec<Entry> {
    let shared = shared(&entries, |it| it.variant.as_deref());
    let mut seen = HashSet::new();
    entries.retain_mut(|entry| {
        if entry.variant.as_ref().is_some_and(|it| shared.contains(it)) {
            entry.variant = entry.refined().or(entry.variant.take());
            entry.texts.remove("sku");
        }
        seen.insert(entry.variant.clone())
    });
    entries
}

/// Puts the variants first that the URL selects, and removes the barcodes that are not a variant's own.
pub(crate) fn finish(entries: &mut Vec<Entry>, url: &Url) {
    let mut seen = HashSet::new();
    entries.retain(|entry| seen.insert(entry.variant.clone()));
    let shared = shared(entries, |it| it.get("gtin"));
    let is_elsewhere = |it: &Entry| it.url.as_ref().is_some_and(|it| it.path() != url.path());
    let has_own_pages = entries.iter().any(is_elsewhere);
    for entry in entries.iter_mut() {
        entry.is_named = is_selected(entry, url) || (has_own_pages && entry.url.is_some() && !is_elsewhere(entry));
        if entry.get("gtin").is_some_and(|it| shared.contains(it)) {
            entry.texts.remove("gtin");
        }
    }
    entries.sort_by_key(|entry| !is_selected(entry, url));
}

/// Removes the SKU of the whole product from variants that only inherited it.
fn remove_shared_sku(entries: &mut [Entry], own: &[&DeclaredProduct]) {
    // The SKU of the product may be that of any variant.
    let common = own.first().and_then(|it| it.common.get("sku"));
    if entries.iter().filter(|it| it.get("sku") == common).count() > 1 {
        for entry in entries.iter_mut().filter(|it| it.get("sku") == common && it.variant.as_deref() != common) {
            entry.texts.remove("sku");
        }
    }
}

/// Returns whether the parameters of a URL select a variant.
fn is_selected(entry: &Entry, url: &Url) -> bool {
    let parameters: Vec<_> = url.query_pairs().take(50).collect();
    let is_value = |id: &str| parameters.iter().any(|(_, value)| value == id);
    let has_query = |it: &Url| {
        it.query().is_some_and(|it| !it.is_empty()) && it.query_pairs().all(|pair| parameters.contains(&pair))
    };
    entry.variant.as_deref().is_some_and(is_value) || entry.url.as_ref().is_some_and(has_query)
}

/// Returns the values that several entries have.
fn shared(entries: &[Entry], value: impl Fn(&Entry) -> Option<&str>) -> HashSet<String> {
    let mut seen = HashSet::new();
    entries.iter().filter_map(value).filter(|it| !seen.insert(*it)).map(str::to_owned).collect()
}

/// Returns the offer that counts among those of several sellers.
///
/// It prefers offers with a price, then those in the currency of the first offer, then those that are not sold out. Of
/// these, it takes the cheapest.
pub(crate) fn cheapest<'a>(offers: impl Iterator<Item = &'a Entry>) -> Option<&'a Entry> {
    let currency = |it: &Entry| it.money().map(|money| money.currency);
    let mut offers = offers.peekable();
    let first = currency(offers.peek()?);
    let rank = |it: &Entry| (it.price.is_none(), currency(it) != first, it.is_sold_out());
    let value = |it: &Entry| it.money().map_or(0.0, StatedPrice::value);
    offers.min_by(|a, b| rank(a).cmp(&rank(b)).then(value(a).total_cmp(&value(b))))
}

/// Returns the offers of the best description, or of all if they describe each variant as a product of the same name.
fn offers(own: &[&DeclaredProduct]) -> Vec<Entry> {
    let Some(first) = own.first() else { return Vec::new() };
    let siblings = || own.iter().filter(|it| it.source == first.source).filter_map(|it| Some((it.common.id()?, it)));
    if siblings().map(|(id, _)| id).collect::<HashSet<_>>().len() <= 1 {
        return first.offers.clone();
    }
    let offers = siblings().flat_map(|(id, product)| product.offers.iter().map(move |offer| (id.clone(), offer)));
    offers.map(|(id, offer)| Entry { variant: offer.variant.clone().or(Some(id)), ..offer.clone() }).collect()
}

/// Groups offers by a key, in the order of the page. Beside offers with a key, one without only sums them up.
fn group(offers: &[Entry], key: impl Fn(&Entry) -> Option<String>) -> Vec<Vec<&Entry>> {
    let has_keys = offers.iter().any(|it| key(it).is_some() && it.price.is_some());
    let mut places = HashMap::new();
    let mut groups: Vec<Vec<&Entry>> = Vec::new();
    for offer in offers.iter().filter(|it| key(it).is_some() || !has_keys) {
        let place = *places.entry(key(offer)).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(group) => group.push(offer),
            None => groups.push(vec![offer]),
        }
    }
    groups
}
