//! Judges which of the visible amounts is the price of the page's subject.

use super::{
    amounts::Amount,
    entry::{Price, is_same},
    outline::{Part, only},
    page::{NEAR, Page},
    vocabulary::{
        AFTER_OTHER_AMOUNT, BEFORE_OTHER_AMOUNT, CURRENT_NAME, FORMER, FORMER_NAME, OTHER_AMOUNT_NAME, PRICE,
        PRICE_NAME,
    },
    words::Words,
};
use crate::money::{Doubt, Money, is_crossed_out};

/// The least score of a price.
const SCORE_MIN: f64 = -1.5;

/// Most pieces between a price and its former price.
const BESIDE: usize = 6;

/// An amount that is not foreign.
pub(super) struct Candidate<'a> {
    pub(super) amount: &'a Amount,
    /// Whether an element's name or a label calls it a price.
    pub(super) is_named: bool,
    pub(super) distance: usize,
    is_former: bool,
    score: f64,
}

/// The amounts that may belong to the subject of a page.
pub(super) struct Shown<'a> {
    candidates: Vec<Candidate<'a>>,
}

impl Candidate<'_> {
    pub(super) fn money(&self) -> &Money {
        &self.amount.price.money
    }

    /// Returns whether it is called a price, stands close to the heading, and nothing speaks against it.
    pub(super) fn is_clear(&self) -> bool {
        self.is_named && self.distance <= NEAR / 3 && self.score >= 0.5
    }
}

impl<'a> Shown<'a> {
    pub(super) fn of(page: &'a Page<'_>) -> Self {
        let mut candidates: Vec<_> = page.amounts.iter().filter_map(|amount| judge(page, amount)).collect();
        // A higher former price vouches for the amount that follows it.
        let mut former = None;
        for it in &mut candidates {
            if former.is_some_and(|(piece, value)| it.amount.piece - piece <= BESIDE && it.money().value() < value) {
                it.score += 1.0;
            }
            former = it.is_former.then(|| (it.amount.piece, it.money().value()));
        }
        Self { candidates }
    }

    /// Returns the likeliest price. Of two prices side by side it is the lower, because a style may cross out the other.
    pub(super) fn best(&self) -> Option<&Candidate<'a>> {
        let best = self.current().rev().max_by(|a, b| a.score.total_cmp(&b.score))?;
        let is_reduced = |it: &&Candidate<'_>| {
            let is_next =
                it.amount.pieces.start == best.amount.pieces.end || it.amount.pieces.end == best.amount.pieces.start;
            is_next && it.score > best.score - 0.5 && (0.3..1.0).contains(&(it.money().value() / best.money().value()))
        };
        Some(self.current().find(is_reduced).unwrap_or(best))
    }

    /// Returns the price of a candidate, in doubt if another amount is about as likely.
    pub(super) fn price(&self, chosen: &Candidate<'_>) -> Price {
        let has_rival = self.current().any(|it| it.score > chosen.score - 0.25 && !is_same(it.money(), chosen.money()));
        let price = chosen.amount.price.clone();
        Price { doubt: price.doubt.or(has_rival.then_some(Doubt::SeveralPrices)), ..price }
    }

    /// Returns the likeliest place where an amount is shown and not crossed out.
    pub(super) fn find(&self, money: &Money) -> Option<&Candidate<'a>> {
        let same = self.candidates.iter().filter(|it| !it.is_former && it.money().cmp_amount(money).is_eq());
        same.rev().max_by(|a, b| a.score.total_cmp(&b.score))
    }

    /// Returns the former price beside a price.
    pub(super) fn old_price(&self, price: &Candidate<'_>) -> Option<Money> {
        let gap = |it: &Candidate<'_>| it.amount.piece.abs_diff(price.amount.piece);
        let former = self
            .candidates
            .iter()
            .filter(|it| it.is_former && gap(it) <= BESIDE && it.money().cmp_amount(price.money()).is_gt());
        price.amount.old_price.clone().or_else(|| former.min_by_key(|it| gap(it)).map(|it| it.money().clone()))
    }

    fn current(&self) -> impl DoubleEndedIterator<Item = &Candidate<'a>> {
        self.candidates.iter().filter(|it| !it.is_former && it.score >= SCORE_MIN)
    }
}

fn judge<'a>(page: &Page<'_>, amount: &'a Amount) -> Option<Candidate<'a>> {
    let (outline, layout) = (&page.outline, &page.layout);
    let owner = outline.around(amount.piece).next().filter(|part| !layout.is_foreign(part.index))?;
    if page.heading().is_some_and(|heading| heading.pieces.start == amount.piece) {
        return None;
    }
    // The elements that are about this amount alone, and the small ones around them.
    let close: Vec<&Part<'_>> = outline
        .around(amount.piece)
        .take(5)
        .take_while(|it| it.pieces.len() <= 12 && !layout.holds_heading(it))
        .collect();
    let is_alone = |part: &Part<'_>| {
        let first = page.amounts.partition_point(|it| it.piece < part.pieces.start);
        page.amounts
            .iter()
            .skip(first)
            .take_while(|it| it.piece < part.pieces.end)
            .all(|it| is_same(&it.price.money, &amount.price.money))
    };
    let is_called = |words: &Words| close.iter().take(3).any(|part| is_alone(part) && words.occur_in(&part.names));

    let text = outline.lower(&amount.pieces);
    let (before, rest) = text.split_at(text.find(char::is_numeric).unwrap_or(0));
    let after = rest.trim_start_matches(|char: char| char.is_numeric() || " .,".contains(char));
    // A neighbouring text without a number is a label if a small element holds both.
    let neighbour = |piece: usize, extra: usize| {
        let is_held =
            close.iter().any(|it| it.pieces.contains(&piece) && it.pieces.len() <= amount.pieces.len() + extra);
        let text = outline.lower(&only(piece));
        if (is_held || text.ends_with(':')) && text.len() <= 60 { text } else { "" }
    };
    let label = amount.pieces.start.checked_sub(1).map_or("", |piece| neighbour(piece, 3));
    let label = if label.contains(char::is_numeric) && !label.ends_with('x') { "" } else { label };
    let is_labelled = |words: &Words| words.occur_in(before) || words.occur_in(label);
    let has_more_numbers = after.contains(char::is_numeric);
    let after = format!("{after} {}", neighbour(amount.pieces.end, 1));
    let has_unit = AFTER_OTHER_AMOUNT
        .find(&after)
        .is_some_and(|(gap, _)| gap.trim().chars().count() <= 3 && !gap.contains(['+', '&', '(']));
    let is_other = has_unit
        || before.starts_with(['+', '-', '('])
        || is_labelled(&BEFORE_OTHER_AMOUNT)
        || is_called(&OTHER_AMOUNT_NAME);

    let is_former = amount.old_price.is_none()
        && (close.iter().any(|it| is_crossed_out(it.element)) || is_called(&FORMER_NAME) || is_labelled(&FORMER));
    let is_named = is_labelled(&PRICE)
        || PRICE_NAME.occur_in(&owner.names)
        || close.iter().any(|it| PRICE_NAME.occur_in(&it.names));
    let distance = page.distance(amount.piece);
    let has_button = page.buttons.iter().any(|button| button.abs_diff(amount.piece) <= 15);
    let weights = [
        (is_named, 2.0),
        (is_called(&CURRENT_NAME), 0.5),
        (has_button, 1.0),
        (distance > NEAR && !has_button, -1.5),
        (page.heading().is_some_and(|heading| amount.piece < heading.pieces.start), -0.5),
        (text.chars().filter(|char| char.is_alphabetic()).count() > 15, -1.0),
        (!is_named && has_more_numbers, -1.0),
        (!amount.has_currency, -1.0),
        (layout.is_linked(owner.index), -1.5),
        (is_other, -5.0),
    ];
    let score = weights.iter().filter(|(holds, _)| *holds).map(|(_, weight)| weight).sum::<f64>()
        - (1.0 + distance as f64 / 5.0).ln();
    Some(Candidate { amount, is_named, distance, is_former, score })
}
