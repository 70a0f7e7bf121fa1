//! Combines structured data with the visible page: picks the variant and the offer, and settles contradictions.

use std::collections::{HashMap, HashSet};

use super::{
    Source, VARIANTS_MAX,
    entry::{Entry, OUT_OF_STOCK, is_same, may_share_currency},
    schema::{Described, cheapest},
    subject::Evidence,
    words::{shared, word_set},
};
use crate::{locale::Currency, money::Doubt};

/// Returns one entry for each variant of the page's product, the selected one first.
pub(super) fn variants(own: &[&Described], evidence: &Evidence<'_>) -> Vec<Entry> {
    let Some(first) = own.first() else { return Vec::new() };
    let mut offers = first.offers.clone();
    // Some pages describe each variant as a product of the same name.
    let id = |it: &Described| it.common.get("sku").or(it.common.get("gtin")).map(str::to_owned);
    let source = |it: &Described| it.offers.first().and_then(|it| it.price.as_ref()).map(|(_, source)| *source);
    let siblings: Vec<_> = own.iter().filter(|it| id(it).is_some() && source(it) == source(first)).collect();
    if siblings.iter().map(|it| id(it)).collect::<HashSet<_>>().len() > 1 {
        let with_id = |product: &Described, offer: &Entry| Entry {
            variant: offer.variant.clone().or(id(product)),
            ..offer.clone()
        };
        offers = siblings.iter().flat_map(|it| it.offers.iter().map(|offer| with_id(it, offer))).collect();
    }

    let mut places = HashMap::new();
    let mut groups: Vec<Vec<&Entry>> = Vec::new();
    let has_variants = offers.iter().any(|it| it.variant.is_some() && it.price.is_some());
    for offer in offers.iter().filter(|it| it.variant.is_some() || !has_variants) {
        let place = *places.entry(&offer.variant).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(group) => group.push(offer),
            None => groups.push(vec![offer]),
        }
    }
    let best = evidence.shown.best();
    let is_shown = |entry: &Entry| entry.money().zip(best).is_some_and(|(money, best)| is_same(money, best.money()));
    // Offers in teasers belong to the page's product by mistake if its item spans the whole page.
    let in_microdata = source(first) == Some(Source::Microdata);
    let foreign = evidence.page.foreign_amounts().filter(|_| in_microdata);
    let foreign: HashSet<_> = foreign.map(|it| it.price.money.amount.as_str()).collect();
    let pick = |group: &Vec<&Entry>| {
        let shown = cheapest(group.iter().copied().filter(|it| is_shown(it)));
        let own = || {
            cheapest(
                group.iter().copied().filter(|it| it.money().is_none_or(|it| !foreign.contains(it.amount.as_str()))),
            )
        };
        shown.or_else(own).or_else(|| cheapest(group.iter().copied())).cloned()
    };
    let mut entries: Vec<Entry> = groups.iter().filter_map(pick).collect();

    let (url, sku) = (&evidence.addresses.requested, &evidence.page.sku);
    let selection = |entry: &Entry| {
        let is_value = |id: &str| url.query_pairs().take(50).any(|(_, value)| value == id);
        let has_query = |it: &url::Url| {
            it.query().is_some()
                && it.query_pairs().take(20).all(|pair| url.query_pairs().take(50).any(|it| it == pair))
        };
        let is_selected = entry.variant.as_deref().is_some_and(is_value) || entry.url.as_ref().is_some_and(has_query);
        let is_here = entry.url.as_ref().is_some_and(|it| it.path() == url.path());
        (is_selected, is_shown(entry), sku.is_some() && entry.get("sku") == sku.as_deref(), is_here)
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

/// Completes the entries of the page's product from OpenGraph and the visible page.
pub(super) fn complete(entries: &mut [Entry], open_graph: &Entry, guessed: &Entry, evidence: &Evidence<'_>) {
    if let [entry] = entries {
        // An item that spans the whole page may take its name from a breadcrumb.
        if let (Some((name, Source::Microdata)), Some(heading)) = (entry.texts.get("name"), guessed.get("name"))
            && !evidence.page.layout.has_stray_heading
            && shared(&word_set(&name.to_lowercase()), &word_set(&heading.to_lowercase())) == 0
        {
            entry.texts.remove("name");
        }
        // The title in OpenGraph often includes the name of the shop.
        entry.inherit(guessed, &["name"]);
        entry.complete(open_graph);
        settle_price(entry, guessed, evidence);
        // Customers know a product by the number that the page shows. Structured data often has an internal one.
        if let Some(shown) = &evidence.page.sku
            && entry.get("sku").is_some_and(|sku| sku != shown && !evidence.page.shows(sku))
            && entry.get("gtin") != Some(shown)
        {
            entry.texts.insert("sku", (shown.clone(), Source::Page));
        }
        entry.inherit(guessed, &super::FIELDS);
    }
    for entry in entries.iter_mut() {
        entry.inherit(guessed, &["name"]);
        entry.inherit(open_graph, &["name", "brand", "image"]);
        entry.inherit(guessed, &["brand", "image"]);
    }
    if let Some(first) = entries.first_mut() {
        if guessed.get("sku").is_some() && first.variant.as_deref() == first.get("gtin") {
            first.inherit(guessed, &["sku"]);
        }
        let shown = first.money().and_then(|money| evidence.shown.find(money));
        let old_price = shown.and_then(|it| evidence.shown.old_price(it)).map(|money| (money, Source::Page));
        first.complete(&Entry { price: first.price.clone(), old_price, ..Entry::default() });
    }
}

/// Lets a clear visible price win over a declared one that the page does not show as current.
fn settle_price(entry: &mut Entry, guessed: &Entry, evidence: &Evidence<'_>) {
    let Some(best) = evidence.shown.best() else { return };
    let is_sold_out = entry.get("availability") == Some(OUT_OF_STOCK);
    let Some((declared, _)) = &mut entry.price else {
        if best.is_clear() || !is_sold_out {
            entry.price.clone_from(&guessed.price);
        }
        return;
    };
    if let Some(shown) = evidence.shown.find(&declared.money) {
        if declared.money.currency == Currency::UNKNOWN {
            *declared = shown.amount.price.clone();
        }
        return;
    }
    // The declared price may stand in a box that is mistaken for a teaser.
    let page = evidence.page;
    let is_boxed = page
        .foreign_amounts()
        .any(|it| page.distance(it.piece) <= best.distance && is_same(&it.price.money, &declared.money));
    if is_boxed || !may_share_currency(&declared.money, best.money()) {
        return;
    }
    let was_reduced = evidence.shown.old_price(best).is_some_and(|old| is_same(&old, &declared.money));
    let ratio = declared.money.value() / best.money().value();
    let is_in_cents = (ratio - 100.0).abs() < 1e-6;
    let is_readable = best.amount.has_currency && best.amount.price.doubt.is_none_or(|it| it == Doubt::Currency);
    let is_misscaled = (ratio - 0.001).abs() < 1e-9;
    if was_reduced || is_in_cents || is_misscaled || (best.is_clear() && is_readable && (0.5..=3.0).contains(&ratio)) {
        let mut price = evidence.shown.price(best);
        if price.money.currency == Currency::UNKNOWN && declared.money.currency != Currency::UNKNOWN {
            price.money.currency = declared.money.currency;
            price.doubt = price.doubt.filter(|it| *it != Doubt::Currency);
        }
        entry.price = Some((price, Source::Page));
    } else if best.is_clear() {
        declared.doubt = declared.doubt.or(Some(Doubt::SeveralPrices));
    }
}

/// Returns the products that a page without a product of its own describes with a name, a price and an address.
pub(super) fn listed(evidence: &Evidence<'_>) -> Vec<Entry> {
    let mut seen = HashSet::new();
    let entries = evidence.structured.products.iter().filter_map(|product| {
        let url = product.common.url.clone().filter(|url| !evidence.addresses.include(url))?;
        let entry = cheapest(product.offers.iter()).filter(|it| it.price.is_some() && it.get("name").is_some())?;
        seen.insert(url.clone()).then(|| Entry { url: Some(url), ..entry.clone() })
    });
    entries.collect()
}
