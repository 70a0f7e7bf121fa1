//! Scores each visible amount by how likely it is the price of the page's product.
//!
//! A *piece* is one visible text of the page, and an amount's *distance* from the product's heading is counted in
//! pieces. Those above the heading count threefold.
//!
//! 1. An amount starts with `-ln(1 + distance / 5)` points: 0 at the heading, -0.7 at a distance of 5, and -2.6 at 60.
//! 2. `score_amount` adds a weight for each sign, such as +2 if it is called a price, +1 near a buy button, -2.5 if it
//!    has a condition, and -5 if it is about something else. `relations` then compares the amounts with each other.
//! 3. The highest score wins, unless that amount is a former price, or has less than -1.5 points. `find_best` says when
//!    a neighbour wins instead.
//! 4. Another amount that is less than 0.25 points behind is a *rival*, and causes a doubt.
//!
//! For example, `<p class=price>€30</p>` at a distance of 5 and near the buy button has -0.7 + 2 + 1 = 2.3 points.
//! "Shipping €4.90" below it is about something else, and so stays below -1.5.

mod relations;

use std::ops::{Range, RangeInclusive};

use scraper::ElementRef;
use symphony_extract::money::{StatedPrice, is_crossed_out};
use symphony_model::text::Phrases;

use super::{
    amounts::VisibleAmount,
    labels::{Labels, Tax},
    outline::Part,
    page::{NEAR_PIECES_MAX, Page},
    score::Score,
    vocabulary::{
        APPROXIMATE, CART_NAME, CONDITIONAL, CONDITIONAL_NAME, CURRENT_NAME, FORMER, FORMER_NAME, OTHER_AMOUNT_NAME,
        PRICE, PRICE_NAME, REGULAR, RESTRICTED, UNCONDITIONAL, UPSELL_NAME, USED,
    },
};
use crate::entry::is_same;

/// The ratios of a price with tax to that without: 1.19 in Germany, 1.27 in Hungary.
pub(crate) const TAX: RangeInclusive<f64> = 1.02..=1.28;

/// The lead below which two amounts are about as likely, as in `<p>€30</p><p>€40</p>`.
const RIVAL_SCORE_MARGIN: f64 = 0.25;

/// The ratios of the exact price of one item to the rounded one: €4.49 for 100 is "€0.04 each".
const SHARE_ROUNDING_RATIOS: Range<f64> = 0.85..1.15;

/// Most rivals that are examined.
const RIVALS_MAX: usize = 20;

/// Most letters and words beside an amount that are a label, such as "Our price", and no sentence.
const LABEL_LETTERS_MAX: usize = 15;
const LABEL_WORDS_MAX: usize = 2;

/// The least score of a price.
const SCORE_MIN: f64 = -1.5;

/// The least score of a clear price: `<p class=price>€30</p>` has it up to 17 pieces below the heading.
const SCORE_CLEAR: f64 = 0.5;

/// Most pieces between a price and its former price.
const BESIDE_PIECES_MAX: usize = 6;

/// What an amount loses beside words such as "Fast delivery".
const EXTRA_PENALTY: f64 = 2.5;

/// What an amount loses that is the price of another offer, such as that for members.
const OTHER_OFFER_PENALTY: f64 = 2.5;

/// The distance at which the price of the buy box counts, wherever that stands.
const BOX_DISTANCE_PIECES: usize = 10;

/// The usual ratios of a reduced price to the former one. €3 beside €40 is rather something else.
const REDUCTION_RATIOS: Range<f64> = 0.3..1.0;

/// An amount that is not foreign.
pub(crate) struct Candidate<'a> {
    pub(crate) amount: &'a VisibleAmount,
    /// Whether an element's name or a label calls it a price.
    pub(crate) is_named: bool,
    pub(crate) distance: usize,
    /// Whether words or names call it something else than the price for everybody.
    pub(crate) is_denied: bool,
    /// Whether words or names call it something else than a price of the product, such as postage.
    pub(crate) has_other_subject: bool,
    /// Whether words say that only some customers pay it.
    pub(crate) is_restricted: bool,
    /// Whether words say that it is for a used piece.
    pub(crate) is_used: bool,
    /// Whether words say the opposite, as "Regular price", "Non-members" and "Buy new" do.
    is_ordinary: bool,
    /// Whether words such as "Non-members" imply a lower price for others.
    implies_restricted: bool,
    /// Whether words or names call it approximate.
    is_estimate: bool,
    /// Whether the words against it may be only a badge, or the size of the pack.
    is_suspected: bool,
    /// Whether its own text goes on with the price with tax.
    pub(crate) lacks_tax: bool,
    /// Whether only a label makes it a former price, and that label also fits a price without a reduction.
    may_be_current: bool,
    /// Whether it stands among words that do not call it a price.
    pub(crate) is_in_sentence: bool,
    pub(crate) tax: Option<Tax>,
    /// Whether a button that buys is next to it.
    is_beside_button: bool,
    /// Whether it is crossed out, or called a former price.
    pub(crate) is_former: bool,
    /// Whether it is called the regular price, which is a former one only if a lower price follows.
    is_regular: bool,
    /// Whether its name calls it the price to pay, as in `sale`.
    pub(crate) is_current: bool,
    /// Whether it has no words besides its currency.
    is_bare: bool,
    /// The number of words before it in its line.
    words: usize,
    pub(crate) score: Score,
}

/// The amounts that may belong to the subject of a page.
pub(crate) struct PriceCandidates<'a> {
    candidates: Vec<Candidate<'a>>,
    /// The position of the likeliest price.
    best: Option<usize>,
}

impl Candidate<'_> {
    pub(crate) fn money(&self) -> &StatedPrice {
        &self.amount.price.money
    }

    /// Returns whether it is called a price, stands close to the heading, and nothing speaks against it.
    pub(crate) fn is_clear(&self) -> bool {
        self.is_named && self.distance <= NEAR_PIECES_MAX / 3 && self.score.value >= SCORE_CLEAR
    }

    /// Returns whether it is called a price, and stands in or next to the nearest button that buys.
    pub(crate) fn is_at_button(&self) -> bool {
        self.is_named && self.is_beside_button && self.score.value >= 0.0
    }

    /// Returns whether it stands where the price belongs.
    pub(crate) fn is_firm(&self) -> bool {
        self.is_clear() || self.is_at_button()
    }

    /// Returns whether it stands alone right below the heading, near a buy button. This finds the price on pages whose
    /// class names are generated, so that none calls it a price.
    pub(crate) fn follows_heading(&self) -> bool {
        self.is_plain() && self.distance <= BESIDE_PIECES_MAX / 2 && self.score.value >= SCORE_CLEAR
    }

    pub(crate) fn is_net(&self) -> bool {
        self.tax == Some(Tax::Net)
    }

    /// Returns whether it is an amount with a currency and no other words.
    pub(crate) fn is_plain(&self) -> bool {
        self.amount.has_currency && self.is_bare && !self.is_denied
    }

    /// Returns whether it is far likelier the price than another amount.
    pub(crate) fn outweighs(&self, other: &Self) -> bool {
        self.score.value > other.score.value + 1.0
    }

    /// Returns whether it is a lower amount without words, right before or after another.
    pub(crate) fn undercuts(&self, other: &Self) -> bool {
        let own = &self.amount.pieces;
        let is_next = own.start == other.amount.pieces.end || own.end == other.amount.pieces.start;
        is_next
            && self.is_bare
            && !self.is_denied
            && !self.is_net()
            && REDUCTION_RATIOS.contains(&(self.money().value() / other.money().value()))
    }

    /// Returns whether it stands in one group of prices with another amount.
    pub(crate) fn is_beside(&self, other: &Self) -> bool {
        self.amount.piece.abs_diff(other.amount.piece) <= BESIDE_PIECES_MAX
    }
}

impl<'a> PriceCandidates<'a> {
    pub(crate) fn new(page: &'a Page<'_>) -> Self {
        let mut candidates: Vec<_> =
            page.amounts.iter().filter_map(|amount| score_amount(page, amount, false)).collect();
        relations::apply(page, &mut candidates);
        // The ordinary price holds if the only other one is for members.
        if candidates.iter().all(|it| it.is_former || (it.is_denied && !it.is_suspected)) {
            candidates.iter_mut().for_each(|it| it.is_former &= !it.may_be_current);
        }
        // A former price vouches for the lower amount that follows it.
        for at in 1..candidates.len() {
            if let Some([higher, lower]) = candidates.get_mut(at - 1..=at)
                && lower.amount.piece - higher.amount.piece <= BESIDE_PIECES_MAX
                && !lower.is_denied
                && lower.money().value() < higher.money().value()
            {
                higher.is_former |= higher.is_regular
                    && !lower.is_regular
                    && (lower.is_named || lower.is_current)
                    && lower.score.value > higher.score.value - 0.5;
                lower.score.add("after a former price", 1.0, higher.is_former);
            }
        }

        let mut all = Self { candidates, best: None };
        all.best = all.find_best().and_then(|best| all.all().position(|it| std::ptr::eq(it, best)));
        all
    }

    /// Returns the likeliest price.
    pub(crate) fn best(&self) -> Option<&Candidate<'a>> {
        self.candidates.get(self.best?)
    }

    /// Finds the likeliest price. One with a condition gives way to its neighbour. Of two side by side it is the lower,
    /// because a style may cross out the other.
    fn find_best(&self) -> Option<&Candidate<'a>> {
        let best = likeliest(self.current())?;
        let best = likeliest(self.current().filter(|it| !it.is_denied && it.is_beside(best))).unwrap_or(best);
        let is_reduced = |it: &&Candidate<'_>| it.undercuts(best) && it.score.value > best.score.value - 0.5;
        Some(self.current().find(is_reduced).unwrap_or(best))
    }

    /// Returns another amount that is about as likely as the chosen one.
    pub(crate) fn rival(&self, chosen: &Candidate<'_>) -> Option<&Candidate<'a>> {
        let is_net = |it: &Candidate<'_>| self.gross(it).is_some_and(|gross| is_same(gross.money(), chosen.money()));
        // Words that are not understood may set a condition, which the amount beside them lacks.
        let is_plainer = |it: &Candidate<'_>| {
            chosen.words > LABEL_WORDS_MAX && it.words == 0 && it.is_plain() && it.is_beside(chosen)
        };
        let is_suspected_price = |it: &Candidate<'_>| {
            it.is_suspected
                && it.money().value() > chosen.money().value()
                && it.score.value + EXTRA_PENALTY > chosen.score.value
        };
        let former = self.all().find(|it| it.is_former && it.is_beside(chosen)).filter(|it| !chosen.undercuts(it));
        let is_sale =
            |it: &Candidate<'_>| it.distance < chosen.distance && former.is_some_and(|former| it.undercuts(former));
        let close = self.current().filter(|it| {
            it.score.value > chosen.score.value - RIVAL_SCORE_MARGIN
                || is_plainer(it)
                || is_suspected_price(it)
                || is_sale(it)
        });
        likeliest(close.filter(|it| !is_same(it.money(), chosen.money())).take(RIVALS_MAX).filter(|it| !is_net(it)))
    }

    /// Returns the price with tax that stands beside a net price.
    pub(crate) fn gross(&self, net: &Candidate<'_>) -> Option<&Candidate<'a>> {
        self.all().filter(|it| it.is_beside(net) && !it.is_former && !it.is_denied).find(|it| {
            let is_labelled =
                matches!((net.tax, it.tax), (Some(Tax::Net), None | Some(Tax::Gross)) | (None, Some(Tax::Gross)));
            is_labelled && TAX.contains(&(it.money().value() / net.money().value()))
        })
    }

    /// Returns the lower price that has replaced a former one.
    pub(crate) fn reduced(&self, former: &Candidate<'_>) -> Option<&Candidate<'a>> {
        let beside = self.all().filter(|it| it.is_beside(former) && !it.is_former && !it.is_denied);
        let best = likeliest(beside.filter(|it| it.money().cmp_amount(former.money()).is_lt()))?;
        let next = self.current().filter(|it| it.undercuts(former) && best.words > 0 && !best.is_current);
        likeliest(next.filter(|it| it.money().value() > best.money().value())).or(Some(best))
    }

    /// Returns all candidates in the order of the page.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Candidate<'a>> {
        self.candidates.iter()
    }

    /// Returns the likeliest place where an amount is shown and not crossed out.
    pub(crate) fn find(&self, money: &StatedPrice) -> Option<&Candidate<'a>> {
        let is_equal = |it: &Candidate<'_>| {
            is_same(it.money(), money) || (it.amount.price.doubt.is_some() && it.money().cmp_amount(money).is_eq())
        };
        likeliest(self.all().filter(|it| !it.is_former && is_equal(it)))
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
            .filter(|it| it.is_former && gap(it) <= BESIDE_PIECES_MAX && it.money().cmp_amount(price.money()).is_gt());
        price.amount.old_price.clone().or_else(|| former.min_by_key(|it| gap(it)).map(|it| it.money().clone()))
    }

    fn current(&self) -> impl Iterator<Item = &Candidate<'a>> {
        self.candidates.iter().filter(|it| !it.is_former && it.score.value >= SCORE_MIN)
    }
}

/// Returns the first of the candidates with the highest score.
pub(crate) fn likeliest<'c, 'a>(candidates: impl Iterator<Item = &'c Candidate<'a>>) -> Option<&'c Candidate<'a>> {
    candidates.min_by(|a, b| b.score.value.total_cmp(&a.score.value))
}

/// Returns whether a part is the label of a checkbox, by which a customer adds something to the product.
fn labels_checkbox(part: &Part<'_>) -> bool {
    let before = part.element.prev_siblings().take(2).filter_map(ElementRef::wrap);
    part.tag() == "label"
        && before.chain(part.element.child_elements().take(2)).any(|it| it.attr("type") == Some("checkbox"))
}

/// Returns whether the amount at a position is followed by its share for one item: "€30 / 12 cans", "€2.50 each".
fn is_whole_pack(page: &Page<'_>, position: usize) -> bool {
    let Some([pack, share]) = page.amounts.get(position..position + 2) else { return false };
    let ratio = pack.price.money.value() / share.price.money.value();
    let is_ratio = |size| SHARE_ROUNDING_RATIOS.contains(&(ratio / f64::from(size)));
    share.piece - pack.piece <= BESIDE_PIECES_MAX
        && ratio > 1.0
        && Labels::new(page, pack, &[]).pack_size().is_some_and(is_ratio)
}

/// Returns whether an amount is emphasised within a sentence: `Members collect <b>€3</b> with this order`.
fn interrupts_sentence(page: &Page<'_>, amount: &VisibleAmount) -> bool {
    let outline = &page.outline;
    let line = amount.pieces.start.saturating_sub(1)..amount.pieces.end + 1;
    let owner = |piece: usize| outline.pieces.get(piece).map(|it| it.owner);
    let letters = || outline.text(&line).chars().filter(|it| it.is_alphabetic()).count();
    owner(line.start) == owner(amount.pieces.end)
        && owner(line.start) != owner(amount.piece)
        && letters() > 2 * LABEL_LETTERS_MAX
}

/// Scores an amount: names and a button count for it, other words and the distance from the heading against it.
fn score_amount<'a>(page: &Page<'_>, amount: &'a VisibleAmount, is_price_of_box: bool) -> Option<Candidate<'a>> {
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
    let labels = Labels::new(page, amount, &close);

    let is_crossed = close.iter().any(|it| is_crossed_out(it.element));
    let is_former = amount.old_price.is_none() && (is_crossed || is_called(&FORMER_NAME) || labels.have(&FORMER));
    let is_named = labels.have(&PRICE) || close.iter().chain([&owner]).any(|it| PRICE_NAME.occur_in(&it.names));
    let is_above = !is_price_of_box && heading.is_some_and(|heading| amount.piece < heading);
    let has_button = is_price_of_box || page.buttons.iter().any(|button| button.abs_diff(amount.piece) <= 15);
    let letters = outline.text(&amount.pieces).chars().filter(|char| char.is_alphabetic()).count();
    let distance = page.distance(amount.piece).min(if is_price_of_box { BOX_DISTANCE_PIECES } else { usize::MAX });
    let has_other_subject =
        labels.name_other_subject() || is_called(&OTHER_AMOUNT_NAME) || (is_above && is_called(&CART_NAME));
    // The product itself may be used, or a bundle.
    let has_condition = (labels.set_condition(&CONDITIONAL)
        || close.iter().any(|it| CONDITIONAL_NAME.occur_in(&it.names) && !UNCONDITIONAL.occur_in(&it.names)))
        && !page.heading().is_some_and(|it| CONDITIONAL.occur_in(outline.lower(&it.pieces)));
    let is_current = is_called(&CURRENT_NAME);
    let position = page.amounts.partition_point(|it| it.piece < amount.piece);
    let is_share = position.checked_sub(1).is_some_and(|previous| is_whole_pack(page, previous));
    let has_unit = is_share || (labels.name_unit() && !is_whole_pack(page, position));
    let has_badge = labels.suggest_other_subject();
    let has_weak_denial = if has_unit { labels.may_name_pack() } else { has_badge };
    let may_be_extra = has_badge || close.iter().any(|it| labels_checkbox(it));

    let mut score = Score::from_distance(distance);
    score.add("called a price", 2.0, is_named);
    score.add("called current", 0.5, is_current);
    score.add("near a buy button", 1.0, has_button);
    score.add("far away", -1.5, distance > NEAR_PIECES_MAX && !has_button);
    score.add("above the heading", -0.5, is_above);
    score.add("in a sentence", -1.0, letters > LABEL_LETTERS_MAX || (!is_named && interrupts_sentence(page, amount)));
    score.add("with other numbers", -1.0, !is_named && labels.after().contains(char::is_numeric));
    score.add("no currency", -1.0, !amount.has_currency);
    score.add("in a link", -1.5, layout.is_linked(owner.index));
    score.add("another subject", -5.0, has_other_subject);
    score.add("a condition", -OTHER_OFFER_PENALTY, has_condition);
    score.add("a unit price", -2.5, has_unit);
    score.add("may be an extra", -EXTRA_PENALTY, may_be_extra);
    score.add("an upsell", -1.0, close.iter().any(|it| UPSELL_NAME.occur_in(&it.names)));

    let is_regular = is_called(&REGULAR) || labels.have(&REGULAR);
    let button = page.buttons.iter().min_by_key(|it| page.distance(**it));
    let is_beside_button = button.is_some_and(|it| it.abs_diff(amount.piece) <= 4);
    Some(Candidate {
        amount,
        is_named,
        distance,
        is_denied: has_other_subject || has_condition || has_unit || may_be_extra,
        has_other_subject,
        is_restricted: has_condition && (labels.set_condition(&RESTRICTED) || is_called(&RESTRICTED)),
        is_used: has_condition && labels.set_condition(&USED),
        is_ordinary: !is_crossed && (labels.have(&REGULAR) || labels.have(&UNCONDITIONAL)),
        implies_restricted: !is_crossed && labels.have(&UNCONDITIONAL) && labels.have(&RESTRICTED),
        is_estimate: labels.announce_estimate() || is_called(&APPROXIMATE),
        is_suspected: has_weak_denial && !has_other_subject && !has_condition,
        lacks_tax: labels.add_gross(),
        may_be_current: is_former && labels.have(&REGULAR) && !is_crossed && !is_called(&FORMER_NAME),
        is_in_sentence: !is_named && letters > LABEL_LETTERS_MAX,
        tax: labels.tax(),
        is_beside_button,
        is_former,
        is_regular,
        words: labels.count_words(),
        is_current,
        is_bare: letters <= 3,
        score,
    })
}
