//! Combines structured data with the state of scripts, OpenGraph and the visible page.

use std::collections::HashSet;

use super::{
    conflicts, form_variants,
    variants::{self, cheapest},
};
use crate::product::{
    Source,
    entry::{Entry, Price},
    evidence::Evidence,
    similarity::{shared, word_set},
};

/// Adds what the state of the scripts says about a product for which nothing else declares a price.
pub(crate) fn add_script_data(own: &mut Vec<Entry>, state: Vec<Entry>, guessed: &Entry, evidence: &Evidence<'_>) {
    let mut state = variants::distinct(state);
    let is_shown = |it: &&Entry| it.money().is_some_and(|money| evidence.shown.find(money).is_some());
    let Some(first) = state.iter().find(is_shown).or(state.first()).cloned() else { return };
    match own.as_mut_slice() {
        [] => *own = state,
        [entry] => {
            entry.inherit(guessed, &["name", "sku"]);
            entry.complete(&first);
            form_variants::expand(own, state);
        }
        entries => {
            state.retain(|it| it.id().is_some());
            for entry in entries {
                if let Some(same) = state.iter().find(|it| it.id() == entry.id()) {
                    entry.complete(same);
                }
            }
        }
    }
}

/// Completes the entries of the page's product from OpenGraph and the visible page.
pub(crate) fn complete(entries: &mut [Entry], open_graph: &Entry, guessed: &Entry, evidence: &Evidence<'_>) {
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
        conflicts::price(entry, guessed, evidence);
        conflicts::compare_with_open_graph(entry, open_graph, evidence);
        // Customers know a product by the number that the page shows. Structured data often has an internal one.
        if let Some(shown) = &evidence.page.sku
            && entry.get("sku").is_some_and(|sku| sku != shown && !evidence.page.shows(sku))
            && entry.get("gtin") != Some(shown)
        {
            entry.texts.insert("sku", (shown.clone(), Source::Page));
        }
        entry.inherit(guessed, &crate::product::FIELDS);
        conflicts::stock(entry, evidence);
    } else {
        conflicts::prices_of_variants(entries, evidence);
        // The words are about one of the variants, so they only contradict a stock that all have.
        let stock = entries.first().and_then(|it| it.get("availability"));
        if entries.iter().all(|it| it.get("availability") == stock)
            && let Some(first) = entries.first_mut()
        {
            conflicts::stock(first, evidence);
        }
    }

    // Variants that only have a barcode share the number of their product, which is that in its URL.
    let is_in_url = guessed.get("sku").is_some_and(|sku| evidence.page_urls.identifiers().iter().any(|it| it == sku));
    let shares_number = is_in_url && entries.iter().all(|it| it.get("sku").is_none());
    for entry in entries.iter_mut() {
        if shares_number && entry.variant.as_deref() == entry.get("gtin") {
            entry.inherit(guessed, &["sku"]);
        }
        entry.inherit(guessed, &["name"]);
        entry.inherit(open_graph, &["name", "brand", "image"]);
        entry.inherit(guessed, &["brand", "image"]);
    }

    if let Some(first) = entries.first_mut() {
        let shown = first.money().and_then(|money| evidence.shown.find(money));
        let old_price = shown.and_then(|it| evidence.shown.old_price(it)).map(|money| (money, Source::Page));
        first.complete(&Entry { price: first.price.clone(), old_price, ..Entry::default() });
    }
}

/// Returns the products that a page without a product of its own describes with a name, a price and a URL.
pub(crate) fn listed(evidence: &Evidence<'_>) -> Vec<Entry> {
    let mut seen = HashSet::new();
    let entries = evidence.structured.products.iter().filter_map(|product| {
        let url = product.common.url.clone().filter(|url| !evidence.page_urls.include(url))?;
        let entry = cheapest(product.offers.iter()).filter(|it| it.price.is_some() && it.get("name").is_some())?;
        // The product's own page tells whether a date has merely not been renewed.
        let price = entry.price.clone().map(|(price, source)| (Price { dispute: None, ..price }, source));
        seen.insert(url.clone()).then(|| Entry { url: Some(url), price, ..entry.clone() })
    });
    entries.collect()
}
