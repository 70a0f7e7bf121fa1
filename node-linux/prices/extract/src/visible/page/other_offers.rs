//! Tells whether an amount is that of another offer than the new product: a used piece, or a pack below a giveaway.

use symphony_extract::money::{StatedPrice, has_currency};
use symphony_model::text::Phrases;

use super::{NEAR_PIECES_MAX, Page};
use crate::{
    entry::is_same,
    visible::{
        amounts::VisibleAmount,
        labels::Labels,
        outline::{Part, only},
        vocabulary::{
            BEFORE_OTHER_AMOUNT, BUY, CONDITION_LABEL, GIVEAWAY, PRICE, PROMISE, RESTRICTED, UNCONDITIONAL, USED,
        },
    },
};

/// Longest text that states a condition, in bytes.
const CONDITION_SIZE_MAX: usize = 50;

/// Most words of a label that stands by itself.
const LABEL_WORDS_MAX: usize = 3;

/// Most pieces between an amount and a mark that belongs to it.
const BESIDE_PIECES_MAX: usize = 3;

/// Alone, this is rather the English label for clothes than the French for "used".
static AMBIGUOUS: Phrases = Phrases::new("occasion");

impl Page<'_> {
    /// Returns whether the heading says that the product is used.
    pub(crate) fn is_about_used(&self) -> bool {
        self.heading().is_some_and(|it| USED.occur_in(self.outline.lower(&it.pieces)))
    }

    /// Returns whether the page sells a used piece at this price. A copy of the price at the heading does not say so.
    pub(crate) fn sells_used_at(&self, money: &StatedPrice) -> bool {
        let has_price = |it: &&VisibleAmount| is_same(&it.price.money, money);
        // Search all amounts, and not only the product's own, because a box with the title "Buy used" counts as foreign.
        let is_labelled =
            |it: &VisibleAmount| (it.piece.saturating_sub(BESIDE_PIECES_MAX)..=it.piece).any(|it| self.says_used(it));
        let is_used_elsewhere = || self.amounts.iter().filter(has_price).any(is_labelled);
        let Some(offer) = &self.buy_box else { return is_used_elsewhere() };
        if !self.own_amounts(offer.pieces.clone()).any(|it| has_price(&it)) && is_used_elsewhere() {
            return true;
        }

        let start = self.heading().map_or(0, |it| it.pieces.end);
        let is_about_price = |piece: &usize| {
            let around = piece.saturating_sub(NEAR_PIECES_MAX / 2)..piece + NEAR_PIECES_MAX / 2;
            let amounts = self.own_amounts(around).filter(|it| !self.is_crossed_out(it) && !self.is_extra(it));
            amounts.min_by_key(|it| (it.piece.abs_diff(*piece), it.piece < *piece)).is_some_and(|it| has_price(&it))
        };
        let pieces = (start..start + BESIDE_PIECES_MAX).chain(offer.pieces.start..=offer.button);
        pieces.filter(|it| self.is_own(*it) && self.says_used(*it)).take(NEAR_PIECES_MAX).any(|it| is_about_price(&it))
    }

    /// Returns whether a label such as "Member price" stands beside an amount, and belongs to no other.
    pub(crate) fn is_labelled_for_members(&self, amount: &VisibleAmount) -> bool {
        let has_price = |pieces| self.own_amounts(pieces).any(|it| !self.is_crossed_out(it));
        let above =
            (amount.pieces.start.saturating_sub(2)..amount.pieces.start).rfind(|it| self.says_members_price(*it));
        let below = amount.pieces.end;
        above.is_some_and(|label| !has_price(label.saturating_sub(1)..amount.pieces.start))
            || (self.says_members_price(below) && !has_price(below..below + BESIDE_PIECES_MAX))
    }

    /// Returns whether the product is shown as free, before an amount that belongs to something else.
    pub(crate) fn is_given_away_before(&self, amount: &VisibleAmount) -> bool {
        let outline = &self.outline;
        let start = self.heading().map_or(0, |it| it.pieces.end);
        let Some(free) = (start..amount.pieces.start).take(5 * NEAR_PIECES_MAX).find(|it| self.says_free(*it)) else {
            return false;
        };
        if self.own_amounts(start..free.saturating_sub(1)).any(|it| !self.is_crossed_out(it) && !self.is_extra(it)) {
            return false;
        }

        // "Free" or a zero may be a placeholder. It counts only beside "-100%", or if it stands where the price belongs and
        // a heading, a button or a link separates it from the amount.
        let is_reduced = (free.saturating_sub(BESIDE_PIECES_MAX)..free + BESIDE_PIECES_MAX)
            .any(|it| outline.text(&only(it)).replace(' ', "").trim_start_matches(['-', '−']) == "100%");
        let is_boundary = |it: &Part<'_>| it.is_heading() || it.tag() == "button" || self.layout.is_linked(it.index);
        let is_apart = (free + 1..amount.pieces.start).any(|piece| outline.around(piece).take(2).any(is_boundary));
        is_reduced || (is_apart && (self.is_in_price(free) || free <= start + BESIDE_PIECES_MAX))
    }

    /// Returns whether the words of an amount make it postage, a saving or the like.
    pub(super) fn is_extra(&self, amount: &VisibleAmount) -> bool {
        let close: Vec<_> =
            self.outline.around(amount.piece).take(2).take_while(|it| !self.layout.holds_heading(it)).collect();
        Labels::new(self, amount, &close).name_other_subject()
    }

    /// Returns whether a piece is like "Buy used", "Condition: Used" or "Used – very good", and not a mere choice.
    fn says_used(&self, piece: usize) -> bool {
        let lower = |piece| self.outline.lower(&only(piece));
        let Some((before, after)) =
            Some(lower(piece)).filter(|it| it.len() <= CONDITION_SIZE_MAX).and_then(|it| USED.find(it))
        else {
            return false;
        };
        let previous = lower(piece.saturating_sub(1));
        let is_labelled =
            CONDITION_LABEL.occur_in(before) || CONDITION_LABEL.strip(previous).is_some() || BUY.occur_in(lower(piece));
        let stands_alone = before.is_empty()
            && !after.trim_start().starts_with(char::is_alphabetic)
            && !AMBIGUOUS.occur_in(lower(piece));
        let is_beside_new = UNCONDITIONAL.occur_in(before) || UNCONDITIONAL.strip(previous) == Some("");
        (is_labelled || stands_alone) && !is_beside_new && !self.is_link(piece)
    }

    /// Returns whether a piece is like "Members only price". An invitation such as "Sign in for the member price" is not.
    fn says_members_price(&self, piece: usize) -> bool {
        let text = self.outline.lower(&only(piece));
        let is_label = text.split_whitespace().count() <= LABEL_WORDS_MAX && !text.contains(char::is_numeric);
        is_label
            && RESTRICTED.occur_in(text)
            && PRICE.occur_in(text)
            && !UNCONDITIONAL.occur_in(text)
            && self.is_own(piece)
            && !self.is_link(piece)
    }

    /// Returns whether a piece is "Free" or an amount of zero, and not about the postage or the cart.
    fn says_free(&self, piece: usize) -> bool {
        let lower = |piece| self.outline.lower(&only(piece));
        let text = lower(piece);
        let is_zero = || {
            text.contains('0')
                && !text.contains(|it: char| matches!(it, '1'..='9' | '+'))
                && text.chars().filter(|it| it.is_alphabetic()).count() <= 3
                && has_currency(self.outline.text(&only(piece)))
        };
        let is_word = GIVEAWAY.strip(text).is_some_and(|rest| matches!(rest, "" | "!"));
        ((is_word && !self.begins_phrase(piece)) || is_zero())
            && self.is_own(piece)
            && !BEFORE_OTHER_AMOUNT.occur_in(lower(piece.saturating_sub(1)))
            && PROMISE.strip(lower(piece + 1)).is_none()
    }

    /// Returns whether words follow a piece in its line, as in "**Free** next day delivery".
    fn begins_phrase(&self, piece: usize) -> bool {
        let outline = &self.outline;
        let is_inline = |it: &Part<'_>| matches!(it.tag(), "a" | "b" | "em" | "i" | "span" | "strong");
        let line = |piece| outline.around(piece).find(|it| !is_inline(it)).map(|it| it.index);
        line(piece) == line(piece + 1) && outline.lower(&only(piece + 1)).starts_with(char::is_alphabetic)
    }
}
