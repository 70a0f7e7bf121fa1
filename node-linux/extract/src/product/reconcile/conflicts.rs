//! Decides on price and stock where structured data and the visible page disagree, and records the doubt.

use std::ops::RangeInclusive;

use symphony_model::{item::Reason, stock::Stock};

use crate::{
    locale::Currency,
    money::{Doubt, StatedPrice},
    product::{
        Source,
        entry::{Dispute, Entry, is_same, may_share_currency},
        evidence::Evidence,
        visible::{page::NEAR, price_candidates::Candidate},
    },
};

/// The ratios of a price with tax to that without.
const TAX: RangeInclusive<f64> = 1.02..=1.28;

/// Lets a clear visible price win over a declared one that the page does not show as current.
pub(crate) fn price(entry: &mut Entry, guessed: &Entry, evidence: &Evidence<'_>) {
    let page = evidence.page;
    let shown = evidence.shown;
    let is_sold_out = entry.is_sold_out();
    let Some((declared, source)) = &mut entry.price else {
        if shown.best().is_some_and(|best| best.is_clear() || !is_sold_out) {
            entry.price.clone_from(&guessed.price);
        }
        return;
    };
    let place = shown.find(&declared.money);
    if let Some(place) = place {
        if declared.doubt.is_some() && place.amount.price.doubt.is_none() {
            *declared = place.amount.price.clone();
        }
        declared.dispute = None;
    }

    let Some(best) = shown.best().filter(|best| !is_same(best.money(), &declared.money)) else { return };
    let money = declared.money.clone();
    let is_guess = source.is_guess();
    let is_firm = best.is_clear() || best.is_at_button();
    if let Some(place) = place.filter(|it| !it.is_denied) {
        if is_firm && best.outweighs(place) {
            entry.dispute_price(Reason::Shown, Some(best.money().clone()));
        }
        return;
    }
    // The declared price may stand in a box that is mistaken for a teaser.
    if page.foreign_amounts().any(|it| page.distance(it.piece) <= best.distance && is_same(&it.price.money, &money)) {
        return;
    }

    let ratio = money.value() / best.money().value();
    let is_misscaled = is_in_cents(&money, best.money()) || (ratio - 0.001).abs() < 1e-9;
    let is_readable = best.amount.has_currency && best.amount.price.doubt.is_none_or(|it| it == Doubt::Currency);
    let is_explained = place.is_some() || shown.has_in_other_currency(&money) || TAX.contains(&ratio.recip());
    let is_outdone = (is_guess && best.is_named && best.distance <= NEAR)
        || (best.is_clear() && (0.5..=3.0).contains(&ratio))
        || (is_firm && is_explained);
    let is_replaced = is_misscaled || was_reduced(best, &money, evidence) || (is_readable && is_outdone);
    if is_replaced && may_share_currency(&money, best.money()) {
        take_shown(entry, best, evidence);
        if is_misscaled {
            entry.old_price = None;
        } else {
            entry.dispute_price(Reason::Declared, Some(money));
        }
    } else if is_firm || best.is_plain() {
        entry.dispute_price(Reason::Shown, Some(best.money().clone()));
    }
}

/// Notes that OpenGraph contradicts a price which the page does not show.
pub(crate) fn compare_with_open_graph(entry: &mut Entry, open_graph: &Entry, evidence: &Evidence<'_>) {
    let (Some((price, _)), Some(other)) = (&entry.price, open_graph.money()) else { return };
    let differs =
        may_share_currency(&price.money, other) && !is_same(&price.money, other) && !is_in_cents(other, &price.money);
    if differs && price.is_sure() && evidence.shown.find(&price.money).is_none() {
        entry.dispute_price(Reason::Rival, Some(other.clone()));
    }
}

/// Compares the variants with the visible price. That belongs to the first, if to any.
pub(crate) fn prices_of_variants(entries: &mut [Entry], evidence: &Evidence<'_>) {
    let Some(best) = evidence.shown.best() else { return };
    let is_shown = |money: &StatedPrice| evidence.shown.find(money).is_some();
    if entries.iter().filter_map(Entry::money).any(is_shown) {
        // The page bears the data out.
        return entries.iter_mut().filter_map(|it| it.price.as_mut()).for_each(|(price, _)| price.dispute = None);
    }
    if entries.iter().filter_map(Entry::money).any(|it| is_in_cents(it, best.money())) {
        for entry in entries {
            let amounts =
                entry.price.iter_mut().map(|it| &mut it.0.money).chain(entry.old_price.iter_mut().map(|it| &mut it.0));
            amounts.for_each(|money| money.amount = format!("{:.2}", money.value() / 100.0));
        }
        return;
    }

    let stale = entries.iter().position(|it| it.money().is_some_and(|money| was_reduced(best, money, evidence)));
    if stale.is_none() && !best.is_clear() && !best.is_at_button() && !best.is_plain() {
        return;
    }
    for (at, entry) in entries.iter_mut().enumerate() {
        let declared = entry.money().cloned();
        if Some(at) == stale {
            take_shown(entry, best, evidence);
            entry.dispute_price(Reason::Declared, declared);
        } else {
            entry.dispute_price(Reason::Shown, Some(best.money().clone()));
        }
    }
}

/// Compares the declared stock with the visible words. Those win only if they clearly say that nothing can be bought:
/// scripts replace many a "Sold out" on a button, and a wrong "in stock" raises an alert.
pub(crate) fn stock(entry: &mut Entry, evidence: &Evidence<'_>) {
    let page = evidence.page;
    let Some((declared, source)) = entry.texts.get("availability") else { return };
    let (Some(declared), is_guess) = (Stock::from_name(declared), *source == Source::Page) else { return };
    let Some(statement) = page.statement else {
        if declared == Stock::InStock && !is_guess && entry.price.is_none() {
            // A template may declare "in stock" for every product, also for one that is no longer sold.
            if let Some(stock) = evidence.metadata.stock().filter(|it| *it != declared) {
                entry.texts.insert("availability", (stock.name().to_owned(), Source::Page));
                entry.stock_dispute = Some(Dispute { reason: Reason::Rival, other: Some(declared) });
            } else if !page.can_buy {
                entry.stock_dispute = Some(Dispute { reason: Reason::Unconfirmed, other: None });
            }
        } else if declared == Stock::OutOfStock
            && page.can_buy
            && evidence.shown.best().is_some_and(Candidate::is_at_button)
        {
            entry.stock_dispute = Some(Dispute { reason: Reason::Shown, other: Some(Stock::InStock) });
        }
        return;
    };
    let is_close = page.distance(statement.piece) <= NEAR / 3;
    match (declared, statement.stock) {
        (Stock::OutOfStock, Stock::OutOfStock) if is_guess && page.can_buy && entry.price.is_some() => {
            entry.stock_dispute = Some(Dispute { reason: Reason::Rival, other: Some(Stock::InStock) });
        }
        (declared, shown) if declared == shown => {}
        // Shops that take orders for later still write "out of stock" or "in stock".
        (Stock::Preorder, _) if page.can_buy => {}
        (_, Stock::OutOfStock) if !page.can_buy && !statement.is_button && (statement.is_field || is_close) => {
            entry.texts.insert("availability", (Stock::OutOfStock.name().to_owned(), Source::Page));
            entry.stock_dispute = Some(Dispute { reason: Reason::Declared, other: Some(declared) });
        }
        (_, shown) if statement.is_field || statement.is_button || is_close || !page.can_buy => {
            entry.stock_dispute = Some(Dispute { reason: Reason::Shown, other: Some(shown) });
        }
        _ => {}
    }
}

/// Returns whether the page shows a declared price as the former one of `best`.
fn was_reduced(best: &Candidate<'_>, declared: &StatedPrice, evidence: &Evidence<'_>) -> bool {
    evidence.shown.old_price(best).is_some_and(|old| is_same(&old, declared))
}

fn is_in_cents(declared: &StatedPrice, shown: &StatedPrice) -> bool {
    (declared.value() / shown.value() - 100.0).abs() < 1e-6
}

fn take_shown(entry: &mut Entry, best: &Candidate<'_>, evidence: &Evidence<'_>) {
    let mut price = evidence.shown.price(best);
    let declared = entry.money().map(|it| it.currency).filter(|it| *it != Currency::UNKNOWN);
    if let Some(currency) = declared.filter(|_| price.money.currency == Currency::UNKNOWN) {
        price.money.currency = currency;
        price.doubt = price.doubt.filter(|it| *it != Doubt::Currency);
    }
    entry.price = Some((price, Source::Page));
}
