//! Combines structured data with OpenGraph and the visible page, and settles contradictions.

use std::collections::HashSet;

use super::{
    Source,
    entry::{Entry, is_same, may_share_currency},
    subject::Evidence,
    variants::cheapest,
    words::{shared, word_set},
};
use crate::{locale::Currency, money::Doubt};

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
    // Which variant a contradicting price belongs to is unknown, so all are in doubt.
    let is_contradicted = entries.len() > 1
        && evidence.shown.best().is_some_and(|best| {
            let mut prices = entries.iter().filter_map(Entry::money);
            best.is_clear()
                && prices.all(|it| may_share_currency(it, best.money()) && evidence.shown.find(it).is_none())
        });
    for entry in entries.iter_mut() {
        if let Some((price, _)) = entry.price.as_mut().filter(|_| is_contradicted) {
            price.doubt = price.doubt.or(Some(Doubt::SeveralPrices));
        }
        entry.inherit(guessed, &["name"]);
        entry.inherit(open_graph, &["name", "brand", "image"]);
        entry.inherit(guessed, &["brand", "image"]);
    }
    if let Some(first) = entries.first_mut() {
        // Variants that only have a barcode share the number of the product.
        if first.variant.as_deref() == first.get("gtin") {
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
    let is_sold_out = entry.is_sold_out();
    let Some((declared, _)) = &mut entry.price else {
        if best.is_clear() || !is_sold_out {
            entry.price.clone_from(&guessed.price);
        }
        return;
    };
    if let Some(shown) = evidence.shown.find(&declared.money) {
        if declared.doubt.is_some() && shown.amount.price.doubt.is_none() {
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
