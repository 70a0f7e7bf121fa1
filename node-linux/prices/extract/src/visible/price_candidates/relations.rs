//! Corrects the scores of amounts by their relations to the buy box, to the selected variant and to each other.

use super::{Candidate, OTHER_OFFER_PENALTY, PriceCandidates, REDUCTION_RATIOS, likeliest, score_amount};
use crate::{
    entry::{is_same, may_share_currency},
    visible::page::{NEAR_PIECES_MAX, Page},
};

/// Most amounts with a condition whose copies are looked for.
const CONDITIONS_MAX: usize = 10;

pub(super) fn apply<'a>(page: &'a Page<'_>, candidates: &mut [Candidate<'a>]) {
    demote_unselected(page, candidates);
    demote_conversions(candidates);
    imply_condition(candidates);
    copy_conditions(page, candidates);
    promote_price_of_box(page, candidates);
}

impl<'a> PriceCandidates<'a> {
    /// Returns the seller's price, if an amount is its approximate conversion.
    pub(crate) fn original(&self, conversion: &Candidate<'_>) -> Option<&Candidate<'a>> {
        original(&self.candidates, conversion)
    }

    /// Returns the price of a new piece for everybody, if an amount is for members or for a used piece.
    pub(crate) fn ordinary(&self, special: &Candidate<'_>) -> Option<&Candidate<'a>> {
        let best = self.best().filter(|_| special.is_restricted || special.is_used)?;
        (is_dearer(best, special) && (best.is_firm() || best.is_beside(special))).then_some(best)
    }
}

impl Candidate<'_> {
    fn deny(&mut self, reason: &'static str) {
        self.score.add(reason, -OTHER_OFFER_PENALTY, !self.is_denied);
        self.is_denied = true;
    }

    fn may_be_price(&self) -> bool {
        !self.is_denied && !self.is_former
    }
}

fn demote_unselected(page: &Page<'_>, candidates: &mut [Candidate<'_>]) {
    let tiles = page.unselected_tiles();
    for candidate in candidates.iter_mut().filter(|it| tiles.iter().any(|tile| tile.contains(&it.amount.piece))) {
        candidate.deny("not the selected variant");
    }
}

fn demote_conversions(candidates: &mut [Candidate<'_>]) {
    let are_conversions: Vec<_> = candidates.iter().map(|it| original(candidates, it).is_some()).collect();
    for (candidate, _) in candidates.iter_mut().zip(are_conversions).filter(|(_, is_conversion)| *is_conversion) {
        candidate.deny("a conversion");
    }
}

/// "€24" beside "Non-members: €30" is for members.
fn imply_condition(candidates: &mut [Candidate<'_>]) {
    let Some(ordinary) = candidates.iter().find(|it| it.implies_restricted && it.may_be_price()) else { return };
    let lower = candidates.iter().position(|it| it.may_be_price() && it.is_beside(ordinary) && is_dearer(ordinary, it));
    if let Some(lower) = lower.and_then(|position| candidates.get_mut(position)) {
        lower.deny("below the price for everybody");
        lower.is_restricted = true;
    }
}

/// "€24" at the heading has a condition if "Members: €24" and "Regular price: €30" follow.
fn copy_conditions(page: &Page<'_>, candidates: &mut [Candidate<'_>]) {
    let is_near = |it: &Candidate<'_>| it.distance <= NEAR_PIECES_MAX || page.is_in_separate_box(it.amount.piece);
    let has_ordinary =
        |special: &&Candidate<'_>| candidates.iter().any(|it| it.is_ordinary && is_near(it) && is_dearer(it, special));
    let specials = candidates.iter().filter(|it| (it.is_restricted || it.is_used) && is_near(it)).take(CONDITIONS_MAX);
    let specials: Vec<_> = specials.filter(has_ordinary).map(|it| (it.money().clone(), it.is_used)).collect();
    for (money, is_used) in specials {
        for copy in candidates.iter_mut().filter(|it| it.words == 0 && is_same(it.money(), &money)) {
            copy.deny("a condition at its copy");
            copy.is_used |= is_used;
            copy.is_restricted |= !is_used;
        }
    }
}

/// Lets the price in a distant buy box count like one at the heading.
fn promote_price_of_box<'a>(page: &'a Page<'_>, candidates: &mut [Candidate<'a>]) {
    let is_in_box = |it: &Candidate<'_>| it.may_be_price() && page.is_in_separate_box(it.amount.piece);
    let clear = || candidates.iter().filter(|it| it.may_be_price() && it.is_clear());
    // The price of the box is its first amount, with a preference for one that is called a price, and not a regular one.
    let first = candidates
        .iter()
        .enumerate()
        .filter(|(_, it)| is_in_box(it))
        .min_by_key(|(_, it)| (!it.is_named, it.is_regular));
    let Some((position, price)) = first.filter(|(_, it)| it.distance > NEAR_PIECES_MAX / 3) else { return };

    let is_opposed = clear().next().is_some() && !clear().any(|it| is_same(it.money(), price.money()));
    let has_sale = candidates.iter().any(|it| it.undercuts(price));
    let promoted = score_amount(page, price.amount, true).filter(|_| !is_opposed && !has_sale);
    if let Some((place, promoted)) = candidates.get_mut(position).zip(promoted) {
        *place = promoted;
    }
}

fn original<'c, 'a>(candidates: &'c [Candidate<'a>], conversion: &Candidate<'_>) -> Option<&'c Candidate<'a>> {
    if !conversion.is_estimate {
        return None;
    }
    let beside = candidates.iter().filter(|it| it.is_beside(conversion) && it.may_be_price() && !it.is_estimate);
    likeliest(beside.filter(|it| it.amount.has_currency && !may_share_currency(it.money(), conversion.money())))
}

fn is_dearer(ordinary: &Candidate<'_>, special: &Candidate<'_>) -> bool {
    !ordinary.is_denied && REDUCTION_RATIOS.contains(&(special.money().value() / ordinary.money().value()))
}
