//! Completes the variants from the buy box, after all other sources have had their say.
//!
//! If neither data nor words state the stock, the buttons decide:
//!
//! | the page has | stock |
//! |---|---|
//! | "Notify me" in place of the buy button | sold out |
//! | a disabled buy button | sold out; in doubt if the page has scripts, which may enable the button |
//! | a clear "Sold out", and a working buy button | sold out, in doubt |
//! | a working buy button, and a second button that says "Sold out" | in stock, in doubt |
//! | only a buy button that works, or waits for a size | in stock |

use symphony_model::{item::Reason, stock::Stock};

use crate::{
    Source,
    entry::{Dispute, Entry, Terms, is_same},
    evidence::Evidence,
    visible::page::{ButtonState, Statement},
};

/// A stock that the buttons tell.
struct ButtonVerdict {
    stock: Stock,
    rule: &'static str,
    /// Whether something on the page says the opposite.
    is_contested: bool,
}

/// Names the conditions of the prices, and gives the shown variant a stock if it has none.
pub(crate) fn complete(entries: &mut [Entry], evidence: &Evidence<'_>) {
    for entry in entries.iter_mut() {
        if let Some(reason) = condition(entry, evidence) {
            entry.dispute_price(reason, None);
        }
    }

    let is_alone = entries.len() == 1;
    let Some(entry) = entries.first_mut().filter(|it| it.get("availability").is_none()) else { return };
    let is_shown = entry.money().zip(evidence.shown.best()).is_some_and(|(own, best)| is_same(own, best.money()));
    let Some(ButtonVerdict { stock, rule, is_contested }) = by_buttons(evidence) else { return };
    if (is_alone || is_shown) && (entry.price.is_some() || stock == Stock::OutOfStock) {
        let other = if stock == Stock::InStock { Stock::OutOfStock } else { Stock::InStock };
        entry.add("availability", Some(stock.name()), Source::Page);
        entry.stock_rule = rule;
        entry.stock_dispute = is_contested.then_some(Dispute::with(Reason::Rival, other));
    }
}

/// Returns why a price is not that of a new piece for everybody.
fn condition(entry: &Entry, Evidence { page, shown, .. }: &Evidence<'_>) -> Option<Reason> {
    let (price, source) = entry.price.as_ref()?;
    let place = shown.find(&price.money);
    let is_labelled_used = place.is_some_and(|it| it.is_used);
    let is_restricted = place.is_some_and(|it| it.is_restricted || page.is_labelled_for_members(it.amount));
    // A user who has pointed a selector at an amount with such a label wants that offer.
    if *source == Source::Selector && (is_labelled_used || is_restricted) {
        return None;
    }

    let is_declared_used = entry.terms == Terms::Used && !matches!(source, Source::Page | Source::Selector);
    if (is_declared_used || is_labelled_used || page.sells_used_at(&price.money)) && !page.is_about_used() {
        Some(Reason::Used)
    } else {
        is_restricted.then_some(Reason::Conditional)
    }
}

fn by_buttons(Evidence { page, shown, metadata, .. }: &Evidence<'_>) -> Option<ButtonVerdict> {
    let verdict = |stock, rule, is_contested| Some(ButtonVerdict { stock, rule, is_contested });
    if page.only_defers() {
        return verdict(Stock::OutOfStock, "a notice is offered in place of a buy button", false);
    }
    if page.statement().is_some_and(|it| it.stock == Stock::Preorder) {
        return None;
    }

    let has_scripts = !metadata.states.is_empty();
    let sold_out = page.overruled_statement();
    match page.buy_box.as_ref()?.state {
        ButtonState::Loading => None,
        // Many shops send a disabled button, which their scripts enable. Some of them add the price, too.
        ButtonState::Disabled if has_scripts && shown.best().is_none() => None,
        ButtonState::Disabled => {
            verdict(Stock::OutOfStock, "the buy button cannot be used", page.can_buy || has_scripts)
        }
        _ if sold_out.is_some_and(Statement::is_firm_but_for_button) => {
            verdict(Stock::OutOfStock, "clear words outweigh the buy button", true)
        }
        ButtonState::AwaitsChoice => verdict(Stock::InStock, "the buy button waits for a choice", sold_out.is_some()),
        ButtonState::Works => {
            verdict(Stock::InStock, "the buy button works", sold_out.is_some() || page.deferral.is_some())
        }
    }
}
