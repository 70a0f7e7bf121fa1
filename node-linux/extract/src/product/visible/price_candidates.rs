//! Scores each visible amount by how likely it is the price of the page's product.

use symphony_model::{item::Reason, text::Phrases};

use super::{
    amounts::VisibleAmount,
    outline::{Part, only},
    page::{NEAR, Page},
    vocabulary::{
        AFTER_OTHER_AMOUNT, BADGE, BEFORE_OTHER_AMOUNT, CART, CART_NAME, CONDITIONAL, CONDITIONAL_NAME, CURRENT_NAME,
        FORMER, FORMER_NAME, OTHER_AMOUNT_NAME, PRICE, PRICE_NAME, REGULAR, UNCONDITIONAL, UPSELL_NAME,
    },
};
use crate::{
    money::{StatedPrice, is_crossed_out},
    product::entry::{Dispute, Price, is_same},
};

/// The least score of a price.
const SCORE_MIN: f64 = -1.5;

/// Most pieces between a price and its former price.
const BESIDE: usize = 6;

/// An amount that is not foreign.
pub(crate) struct Candidate<'a> {
    pub(crate) amount: &'a VisibleAmount,
    /// Whether an element's name or a label calls it a price.
    pub(crate) is_named: bool,
    pub(crate) distance: usize,
    /// Whether words or names call it something else than the price for everybody.
    pub(crate) is_denied: bool,
    /// Whether they set a condition, such as a membership.
    is_conditional: bool,
    /// Whether a button that buys is next to it.
    is_beside_button: bool,
    is_former: bool,
    /// Whether it is called the regular price, which is a former one only if a lower price follows.
    is_regular: bool,
    /// Whether it has no words besides its currency.
    is_bare: bool,
    score: f64,
}

/// The amounts that may belong to the subject of a page.
pub(crate) struct PriceCandidates<'a> {
    candidates: Vec<Candidate<'a>>,
}

impl Candidate<'_> {
    pub(crate) fn money(&self) -> &StatedPrice {
        &self.amount.price.money
    }

    /// Returns whether it is called a price, stands close to the heading, and nothing speaks against it.
    pub(crate) fn is_clear(&self) -> bool {
        self.is_named && self.distance <= NEAR / 3 && self.score >= 0.5
    }

    /// Returns whether it is called a price, and stands in or next to the nearest button that buys.
    pub(crate) fn is_at_button(&self) -> bool {
        self.is_named && self.is_beside_button && self.score >= 0.0
    }

    /// Returns whether it is an amount with a currency and no other words.
    pub(crate) fn is_plain(&self) -> bool {
        self.amount.has_currency && self.is_bare && !self.is_denied
    }

    /// Returns whether it is far likelier the price than another amount.
    pub(crate) fn outweighs(&self, other: &Self) -> bool {
        self.score > other.score + 1.0
    }

    /// Returns whether it may be the price of a subject that is sold out, and not that of a substitute further down.
    pub(crate) fn may_be_sold_out(&self, page: &Page<'_>) -> bool {
        let follows_notice = page.statement.is_some_and(|it| self.amount.piece > it.piece + 3);
        !follows_notice && (self.is_clear() || self.distance <= 5)
    }
}

impl<'a> PriceCandidates<'a> {
    pub(crate) fn new(page: &'a Page<'_>) -> Self {
        let mut candidates: Vec<_> = page.amounts.iter().filter_map(|amount| score_amount(page, amount)).collect();
        // A former price vouches for the lower amount that follows it.
        for at in 1..candidates.len() {
            if let Some([higher, lower]) = candidates.get_mut(at - 1..=at)
                && lower.amount.piece - higher.amount.piece <= BESIDE
                && lower.money().value() < higher.money().value()
            {
                higher.is_former |=
                    higher.is_regular && !lower.is_regular && lower.is_named && lower.score > higher.score - 0.5;
                lower.score += f64::from(u8::from(higher.is_former));
            }
        }
        Self { candidates }
    }

    /// Returns the likeliest price. Of two side by side it is the lower, because a style may cross out the other.
    pub(crate) fn best(&self) -> Option<&Candidate<'a>> {
        let best = self.current().rev().max_by(|a, b| a.score.total_cmp(&b.score))?;
        let is_reduced = |it: &&Candidate<'_>| {
            let is_next =
                it.amount.pieces.start == best.amount.pieces.end || it.amount.pieces.end == best.amount.pieces.start;
            is_next
                && it.is_bare
                && it.score > best.score - 0.5
                && (0.3..1.0).contains(&(it.money().value() / best.money().value()))
        };
        Some(self.current().find(is_reduced).unwrap_or(best))
    }

    /// Returns the price of a candidate, in doubt if another amount is about as likely.
    pub(crate) fn price(&self, chosen: &Candidate<'_>) -> Price {
        let rivals = self.current().filter(|it| it.score > chosen.score - 0.25 && !is_same(it.money(), chosen.money()));
        let rival = rivals.max_by(|a, b| a.score.total_cmp(&b.score));
        let dispute = rival.map(|it| Dispute { reason: Reason::Rival, other: Some(it.money().clone()) });
        Price {
            dispute: dispute.or(chosen.is_conditional.then_some(Dispute { reason: Reason::Unclear, other: None })),
            ..chosen.amount.price.clone()
        }
    }

    /// Returns the likeliest place where an amount is shown and not crossed out.
    pub(crate) fn find(&self, money: &StatedPrice) -> Option<&Candidate<'a>> {
        let is_equal = |it: &Candidate<'_>| {
            is_same(it.money(), money) || (it.amount.price.doubt.is_some() && it.money().cmp_amount(money).is_eq())
        };
        self.candidates
            .iter()
            .filter(|it| !it.is_former && is_equal(it))
            .rev()
            .max_by(|a, b| a.score.total_cmp(&b.score))
    }

    /// Returns whether the page shows this amount with another currency.
    pub(crate) fn has_in_other_currency(&self, money: &StatedPrice) -> bool {
        self.candidates.iter().any(|it| it.money().cmp_amount(money).is_eq() && !is_same(it.money(), money))
    }

    /// Returns the former price beside a price.
    pub(crate) fn old_price(&self, price: &Candidate<'_>) -> Option<StatedPrice> {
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

/// The words around an amount.
struct Context<'a> {
    /// The text before it that belongs to it.
    label: &'a str,
    /// Its own text, before and from its first digit.
    before: &'a str,
    rest: &'a str,
    /// The text after it that belongs to it.
    next: &'a str,
}

impl<'a> Context<'a> {
    /// Takes neighbouring texts as labels if a small element holds them together with the amount.
    fn new(page: &'a Page<'_>, amount: &VisibleAmount, close: &[&Part<'_>]) -> Self {
        let outline = &page.outline;
        let pieces = &amount.pieces;
        let holder = |extra| close.iter().rev().find(|it| it.pieces.len() <= pieces.len() + extra).map(|it| &it.pieces);
        let earlier = page.amounts.get(..page.amounts.partition_point(|it| it.piece < amount.piece));
        let free = earlier.and_then(<[_]>::last).map_or(0, |it| it.pieces.end);
        let previous = pieces.start.saturating_sub(1);
        let start = if outline.lower(&only(previous)).ends_with(':') {
            previous
        } else {
            holder(3).map_or(pieces.start, |it| it.start)
        };
        let label = outline.lower(&(start.max(free)..pieces.start));
        let is_badge = label.ends_with('%') || BADGE.find(label).is_some_and(|(_, rest)| rest.len() <= 1);
        let text = outline.lower(pieces);
        let (before, rest) = text.split_at(text.find(char::is_numeric).unwrap_or(0));
        let has_next =
            holder(1).is_some_and(|it| it.end > pieces.end) || outline.lower(&only(pieces.end)).starts_with('/');
        let next = if has_next { outline.lower(&only(pieces.end)) } else { "" };
        Self { label: if is_badge || label.len() > 80 { "" } else { label }, before, rest, next }
    }

    fn is_labelled(&self, words: &Phrases) -> bool {
        words.occur_in(self.before) || words.occur_in(self.label)
    }

    /// Returns the text after the first number.
    fn after(&self) -> &str {
        self.rest.trim_start_matches(|char: char| char.is_numeric() || " .,".contains(char))
    }

    /// Returns whether the words set a condition, as in "Member price" and "€24 for members".
    fn sets_condition(&self) -> bool {
        let is_trailer = ["for ", "with ", "für ", "mit ", "pour ", "avec "].iter().any(|it| self.next.starts_with(it));
        [self.label, self.before, self.rest, if is_trailer { self.next } else { "" }]
            .iter()
            .any(|text| text.len() <= 40 && CONDITIONAL.occur_in(text) && !UNCONDITIONAL.occur_in(text))
    }

    /// Returns whether the words call the amount something else than a price.
    fn denies_price(&self) -> bool {
        let after = format!("{} {}", self.after(), self.next);
        let has_unit = AFTER_OTHER_AMOUNT
            .find(&after)
            .is_some_and(|(gap, _)| gap.trim().chars().count() <= 3 && !gap.contains(['+', '&', '(']));
        let is_instalment = [self.label, self.rest].iter().any(|text| {
            text.split_once(['x', '×']).is_some_and(|(count, rest)| {
                count.trim_end().ends_with(char::is_numeric) && !rest.trim_start().starts_with(char::is_numeric)
            })
        });
        has_unit
            || is_instalment
            || self.before.starts_with(['+', '-', '('])
            || CART.strip(self.label).is_some()
            || self.is_labelled(&BEFORE_OTHER_AMOUNT)
    }
}

/// Scores an amount: names and a button count for it, other words and the distance from the heading against it.
fn score_amount<'a>(page: &Page<'_>, amount: &'a VisibleAmount) -> Option<Candidate<'a>> {
    let outline = &page.outline;
    let layout = &page.layout;
    let owner = outline.around(amount.piece).next().filter(|part| !layout.is_foreign(part.index))?;
    let heading = page.heading().map(|heading| heading.pieces.start);
    if heading == Some(amount.piece) {
        return None;
    }

    let is_close = |it: &&Part<'_>| it.pieces.len() <= 12 && !layout.holds_heading(it);
    let close: Vec<_> = outline.around(amount.piece).take(5).take_while(is_close).collect();
    // The name of an element with several amounts does not say which of them it means.
    let is_alone = |part: &Part<'_>| {
        let first = page.amounts.partition_point(|it| it.piece < part.pieces.start);
        let mut inside = page.amounts.iter().skip(first).take_while(|it| it.piece < part.pieces.end);
        inside.all(|it| is_same(&it.price.money, &amount.price.money))
    };
    let is_called = |words: &Phrases| close.iter().take(3).any(|part| is_alone(part) && words.occur_in(&part.names));
    let context = Context::new(page, amount, &close);

    let is_crossed = close.iter().any(|it| is_crossed_out(it.element));
    let is_former =
        amount.old_price.is_none() && (is_crossed || is_called(&FORMER_NAME) || context.is_labelled(&FORMER));
    let is_named = context.is_labelled(&PRICE) || close.iter().chain([&owner]).any(|it| PRICE_NAME.occur_in(&it.names));
    let is_above = heading.is_some_and(|heading| amount.piece < heading);
    let has_button = page.buttons.iter().any(|button| button.abs_diff(amount.piece) <= 15);
    let letters = outline.text(&amount.pieces).chars().filter(|char| char.is_alphabetic()).count();
    let distance = page.distance(amount.piece);
    let is_denied = context.denies_price() || is_called(&OTHER_AMOUNT_NAME) || (is_above && is_called(&CART_NAME));
    // The product itself may be used, or a bundle.
    let is_conditional = (context.sets_condition()
        || close.iter().any(|it| CONDITIONAL_NAME.occur_in(&it.names) && !UNCONDITIONAL.occur_in(&it.names)))
        && !page.heading().is_some_and(|it| CONDITIONAL.occur_in(outline.lower(&it.pieces)));
    let weights = [
        (is_named, 2.0),
        (is_called(&CURRENT_NAME), 0.5),
        (has_button, 1.0),
        (distance > NEAR && !has_button, -1.5),
        (is_above, -0.5),
        (letters > 15, -1.0),
        (!is_named && context.after().contains(char::is_numeric), -1.0),
        (!amount.has_currency, -1.0),
        (layout.is_linked(owner.index), -1.5),
        (is_denied, -5.0),
        (is_conditional, -2.5),
        (close.iter().any(|it| UPSELL_NAME.occur_in(&it.names)), -1.0),
    ];
    let sum: f64 = weights.iter().filter(|(holds, _)| *holds).map(|(_, weight)| weight).sum();
    let score = sum - (1.0 + distance as f64 / 5.0).ln();

    let is_regular = is_called(&REGULAR) || context.is_labelled(&REGULAR);
    let button = page.buttons.iter().min_by_key(|it| page.distance(**it));
    let is_beside_button = button.is_some_and(|it| it.abs_diff(amount.piece) <= 4);
    Some(Candidate {
        amount,
        is_named,
        distance,
        is_denied: is_denied || is_conditional,
        is_conditional,
        is_beside_button,
        is_former,
        is_regular,
        is_bare: letters <= 3,
        score,
    })
}
