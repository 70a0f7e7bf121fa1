//! Derives the doubts about a decided price and stock from the candidates that lost.

use symphony_extract::money::StatedPrice;
use symphony_model::{item::Reason, stock::Stock};

use super::{
    price::{CENTS_RATIO, PriceCase, PriceRuling, has_ratio},
    stock::StockCase,
};
use crate::{
    entry::{Dispute, Price, is_same, may_share_currency},
    visible::{
        page::{NEAR_PIECES_MAX, Statement},
        price_candidates::Candidate,
    },
};

/// The lead below which two statements are about as likely, as in `<p>In stock</p><p>Sold out</p>`.
const STATEMENT_SCORE_MARGIN: f64 = 1.0;

/// Returns the doubt about the `chosen` price. `open_graph` is the price in the meta elements.
pub(super) fn about_price(
    case: &PriceCase<'_>,
    ruling: PriceRuling<'_>,
    chosen: &Price,
    open_graph: Option<&StatedPrice>,
) -> Option<Dispute<StatedPrice>> {
    match (ruling, &case.declared) {
        (PriceRuling::Shown(_), Some(declared)) => Some(Dispute::with(Reason::Declared, declared.clone())),
        (PriceRuling::Shown(amount), None) => about_guess(case, amount),
        (PriceRuling::Rescaled(amount), Some(declared)) if may_match_by_chance(declared, amount) => {
            Some(Dispute::with(Reason::Declared, declared.clone()))
        }
        (PriceRuling::Confirmed, _) => likelier_amount(case),
        (PriceRuling::Unchallenged, _) => {
            // `chosen` may already have a doubt from the structured data: another seller's price, or an expired offer.
            let in_data = || chosen.dispute.clone().or_else(|| other_declared_price(chosen, open_graph?));
            other_shown_price(case).or_else(in_data)
        }
        (PriceRuling::Cents | PriceRuling::Rescaled(_) | PriceRuling::Original(_) | PriceRuling::NoPrice, _) => None,
    }
}

/// Returns the doubt about the `chosen` stock.
pub(super) fn about_stock(case: &StockCase<'_>, chosen: Stock) -> Option<Dispute<Stock>> {
    match (case.declared, case.best) {
        (Some(declared), Some(_)) if declared != chosen => Some(Dispute::with(Reason::Declared, declared)),
        (Some(declared), None) if declared != chosen => Some(Dispute::with(Reason::Rival, declared)),
        (Some(_), Some(best)) => other_shown_stock(case, chosen, best),
        (None, Some(best)) => about_words(case, best),
        (_, None) => against_button(case, chosen),
    }
}

/// Returns whether an amount may be something else than the declared cents: 300, and "Gift box €3".
fn may_match_by_chance(declared: &StatedPrice, amount: &Candidate<'_>) -> bool {
    let is_price = !amount.is_denied && (amount.is_named || (amount.is_plain() && amount.distance == 0));
    has_ratio(declared, amount.money(), CENTS_RATIO) && amount.money().value().fract() == 0.0 && !is_price
}

/// Doubts an amount that has a close rival or a gross price beside it, or that won only for want of a better one.
fn about_guess(case: &PriceCase<'_>, chosen: &Candidate<'_>) -> Option<Dispute<StatedPrice>> {
    let shown = case.evidence.shown;
    if let Some(rival) = shown.rival(chosen).or_else(|| shown.gross(chosen)) {
        return Some(Dispute::with(Reason::Rival, rival.money().clone()));
    }
    let page = case.evidence.page;
    let is_at_heading = chosen.is_clear() || chosen.distance <= NEAR_PIECES_MAX / 10;
    let may_be_of_neighbour =
        (case.is_unavailable || page.is_sold_out()) && (!is_at_heading || page.is_of_neighbour(chosen.amount));
    (chosen.is_denied || chosen.is_in_sentence || chosen.lacks_tax || may_be_of_neighbour)
        .then_some(Dispute::alone(Reason::Unclear))
}

/// Doubts a declared and shown price if another amount is far likelier, unless that is its net price.
fn likelier_amount(case: &PriceCase<'_>) -> Option<Dispute<StatedPrice>> {
    let place = case.place?;
    let best = case.best.filter(|best| !is_same(best.money(), place.money()) && !best.is_denied)?;
    let is_net = case.evidence.shown.gross(best).is_some_and(|gross| is_same(gross.money(), place.money()));
    let is_likelier =
        if place.is_denied { best.is_firm() || best.is_plain() } else { best.is_firm() && best.outweighs(place) };
    // A style sheet may cross out the declared price.
    let is_reduced = best.is_firm() && best.undercuts(place);
    ((is_likelier || is_reduced) && !is_net).then(|| Dispute::with(Reason::Shown, best.money().clone()))
}

/// Doubts a declared price that the page does not show, if it shows another.
fn other_shown_price(case: &PriceCase<'_>) -> Option<Dispute<StatedPrice>> {
    let is_sale = case.variants.is_some_and(|it| it.reduced.is_some());
    let best = case.best.filter(|best| best.is_firm() || best.is_plain() || is_sale)?;
    Some(Dispute::with(Reason::Shown, best.money().clone()))
}

fn other_declared_price(chosen: &Price, other: &StatedPrice) -> Option<Dispute<StatedPrice>> {
    let money = &chosen.money;
    let differs = may_share_currency(money, other) && !is_same(money, other) && !has_ratio(other, money, CENTS_RATIO);
    (differs && chosen.is_sure()).then(|| Dispute::with(Reason::Rival, other.clone()))
}

/// Doubts a declared stock that the page contradicts.
fn other_shown_stock(case: &StockCase<'_>, chosen: Stock, best: &Statement) -> Option<Dispute<Stock>> {
    let can_buy = case.evidence.page.can_buy;
    // Shops that take orders for later still write "out of stock" or "in stock".
    let agrees = best.stock == chosen || (chosen == Stock::Preorder && can_buy);
    let has_weight = best.is_firm() || best.is_field || best.is_button || !can_buy;
    (!agrees && has_weight).then_some(Dispute::with(Reason::Shown, best.stock))
}

/// Doubts a stock that only words tell: if others contradict them, or if nothing bears out "not in stock".
fn about_words(case: &StockCase<'_>, chosen: &Statement) -> Option<Dispute<Stock>> {
    let page = case.evidence.page;
    let is_close = |it: &Statement| it.counts() && it.score.value > chosen.score.value - STATEMENT_SCORE_MARGIN;
    let is_rival = |it: &&Statement| {
        it.stock != chosen.stock && (is_close(it) || (it.is_firm() && chosen.stock != Stock::InStock))
    };
    if let Some(rival) = page.statements.iter().find(is_rival) {
        return Some(Dispute::with(Reason::Rival, rival.stock));
    }

    let is_borne_out = match chosen.stock {
        Stock::InStock => true,
        Stock::Preorder => chosen.is_field || chosen.is_button,
        Stock::OutOfStock if page.can_buy && case.has_price => {
            return Some(Dispute::with(Reason::Rival, Stock::InStock));
        }
        Stock::OutOfStock => case.bears_out(chosen),
    };
    (!is_borne_out).then_some(Dispute::alone(Reason::Unclear))
}

/// Doubts a declared stock that the buy button, or its absence, contradicts.
fn against_button(case: &StockCase<'_>, chosen: Stock) -> Option<Dispute<Stock>> {
    let can_buy = case.evidence.page.can_buy;
    let is_offered = can_buy && case.evidence.shown.best().is_some_and(Candidate::is_at_button);
    match chosen {
        Stock::InStock if case.evidence.page.only_defers() => Some(Dispute::with(Reason::Shown, Stock::OutOfStock)),
        Stock::InStock => (!can_buy && !case.has_price).then_some(Dispute::alone(Reason::Unconfirmed)),
        Stock::OutOfStock => is_offered.then_some(Dispute::with(Reason::Shown, Stock::InStock)),
        Stock::Preorder => None,
    }
}
