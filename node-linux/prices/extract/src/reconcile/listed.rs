//! Reads the products that the structured data of a list describe, and compares their prices with the page.

use std::collections::{HashMap, HashSet};

use symphony_extract::html::{Attributes as _, Deadline, Unreadable};
use symphony_model::item::Reason;
use url::Url;

use super::{
    price::{CENTS_RATIO, divide_cents, has_ratio},
    variants::cheapest,
};
use crate::{
    entry::{Entry, Price, resolve_url},
    evidence::Evidence,
    visible::{amounts::VisibleAmount, outline::Part, page::Page},
};

/// Most pieces of text in the card of one product.
const CARD_PIECES_MAX: usize = 30;

/// Returns the products that a page without a product of its own describes with a name, a price and a URL.
pub(crate) fn read(evidence: &Evidence<'_>, deadline: Deadline) -> Result<Vec<Entry>, Unreadable> {
    let mut entries = declared(evidence);
    if entries.is_empty() {
        return Ok(entries);
    }

    let page = evidence.page;
    let cards = cards(evidence, &entries);
    let card = |entry: &Entry| cards.get(entry.url.as_ref()?).copied();
    let is_shown = |entry: &Entry, ratio| {
        let amounts = card(entry).unwrap_or(&page.amounts);
        entry.money().is_some_and(|money| amounts.iter().any(|it| has_ratio(money, &it.price.money, ratio)))
    };
    // A list shows only some of its products before it is scrolled. So those that it shows decide for the others: the data
    // are in cents if more prices match the page as cents (4995 for €49.95) than as they are.
    let count = |ratio| entries.iter().filter(|it| is_shown(it, ratio)).count();
    let are_in_cents = count(CENTS_RATIO) > count(1.0);
    for entry in &mut entries {
        deadline.check()?;
        let is_in_cents = match card(entry) {
            Some(_) => !is_shown(entry, 1.0) && (are_in_cents || is_shown(entry, CENTS_RATIO)),
            None => are_in_cents,
        };
        if is_in_cents {
            divide_cents(entry);
        }

        let mut current = card(entry).into_iter().flatten().filter(|it| !page.is_crossed_out(it));
        let is_confirmed =
            current.clone().any(|it| entry.money().is_some_and(|money| money.cmp_amount(&it.price.money).is_eq()));
        if let Some(other) = current.next().filter(|_| !is_confirmed) {
            entry.dispute_price(Reason::Shown, Some(other.price.money.clone()));
        }
    }
    Ok(entries)
}

fn declared(evidence: &Evidence<'_>) -> Vec<Entry> {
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

/// Returns the amounts in the card of each product: the smallest box with an amount and with links to no other product.
fn cards<'a>(evidence: &Evidence<'a>, entries: &[Entry]) -> HashMap<Url, &'a [VisibleAmount]> {
    let page = evidence.page;
    let wanted: HashSet<_> = entries.iter().filter_map(|it| it.url.as_ref()).collect();
    let target = |part: &Part<'_>| {
        resolve_url(part.element.attribute("href")?, &evidence.page_urls.base).filter(|url| wanted.contains(url))
    };
    let links: Vec<_> = page.outline.parts.iter().filter_map(|part| Some((part.index, target(part)?))).collect();

    let mut cards = HashMap::new();
    for (link, url) in &links {
        let is_own = |part: &&Part<'_>| {
            let inside = links.iter().skip(links.partition_point(|(index, _)| *index < part.index));
            let mut inside = inside.take(CARD_PIECES_MAX).take_while(|(index, _)| part.contains(*index));
            part.pieces.len() <= CARD_PIECES_MAX && !page.layout.holds_heading(part) && inside.all(|(_, it)| it == url)
        };
        let boxes = page.outline.ancestors(*link).take_while(is_own);
        if let Some(amounts) = boxes.map(|part| amounts_in(page, part)).find(|it| !it.is_empty()) {
            cards.entry(url.clone()).or_insert(amounts);
        }
    }
    cards
}

fn amounts_in<'a>(page: &'a Page<'_>, part: &Part<'_>) -> &'a [VisibleAmount] {
    let position = |piece| page.amounts.partition_point(|it| it.piece < piece);
    page.amounts.get(position(part.pieces.start)..position(part.pieces.end)).unwrap_or_default()
}
