//! Combines structured data with the state of scripts, OpenGraph and the visible page.

use symphony_extract::known_fields::FIELDS;

use super::{
    doubts, form_variants,
    price::{PriceCase, VariantPrices},
    stock::StockCase,
    variants,
};
use crate::{
    Source,
    entry::{Entry, is_same},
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
        // Customers know a product by the number that the page shows. Structured data often has an internal one.
        if let Some(shown) = &evidence.page.sku
            && entry.get("sku").is_some_and(|sku| sku != shown && !evidence.page.shows(sku))
            && entry.get("gtin") != Some(shown)
        {
            entry.texts.insert("sku", (shown.clone(), Source::Page));
        }
        entry.inherit(guessed, &FIELDS);
    }
    decide(entries, open_graph, evidence);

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

/// Decides on the price and the stock of each entry, and then derives its doubts.
fn decide(entries: &mut [Entry], open_graph: &Entry, evidence: &Evidence<'_>) {
    let variants = VariantPrices::new(entries, evidence);
    let open_graph = open_graph.money().filter(|_| variants.is_none());
    // The words of the page are about one of the variants, so they only contradict a stock that all have.
    let stock = entries.first().and_then(|it| it.get("availability"));
    let has_one_stock =
        variants.is_none() || (stock.is_some() && entries.iter().all(|it| it.get("availability") == stock));

    for (position, entry) in entries.iter_mut().enumerate() {
        let price_case = PriceCase::new(entry, position, variants, evidence);
        let verdict = price_case.decide(entry);
        let stock_case = StockCase::new(entry, evidence);
        let stock = if position == 0 && has_one_stock { stock_case.decide(entry) } else { None };

        if let Some((price, _)) = &mut entry.price {
            price.dispute = doubts::about_price(&price_case, verdict, price, open_graph);
        }
        entry.stock_dispute = stock.and_then(|stock| doubts::about_stock(&stock_case, stock));
    }
}

/// Returns the offer outside of any product that is about the page's product: the shown one, or else the only one.
pub(crate) fn loose_offer<'a>(offers: &'a [Entry], evidence: &Evidence<'_>) -> Option<&'a Entry> {
    let has_price = |offer: &Entry, price| offer.money().is_some_and(|money| is_same(money, price));
    if let Some(shown) = evidence.shown.best().and_then(|best| offers.iter().find(|it| has_price(it, best.money()))) {
        return Some(shown);
    }

    let first = offers.first()?;
    let is_only = offers.iter().all(|it| it.money() == first.money());
    let is_foreign = evidence.page.foreign_amounts().any(|it| has_price(first, &it.price.money));
    let is_denied = first.money().and_then(|money| evidence.shown.find(money)).is_some_and(|it| it.is_denied);
    (is_only && !is_foreign && !is_denied).then_some(first)
}
