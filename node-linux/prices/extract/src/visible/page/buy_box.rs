//! Finds the *buy box*: the button that buys the page's product, and the element that holds it together with its price.
//!
//! The box may stand far from the heading, as in a column of its own.

use std::ops::Range;

use symphony_extract::html::Attributes as _;

use super::{
    NEAR_PIECES_MAX, Page,
    buttons::{asks_for_choice, declines, defers, has_other_action, is_loading, works},
};
use crate::{
    entry::is_same,
    similarity::{similarity, word_set},
    visible::{
        amounts::VisibleAmount,
        outline::{Part, only},
        vocabulary::{BUY, CART_NAME, PRICE},
    },
};

/// Most pieces between a button and its price, or the heading. A table of sizes may stand there.
const REACH_PIECES_MAX: usize = 3 * NEAR_PIECES_MAX;

/// Most pieces after the button that are still about its offer.
const TAIL_PIECES_MAX: usize = 10;

/// Most pieces of a box with another product, whose title stands outside the element with price and button.
const CARD_PIECES_MAX: usize = 15;

/// The least similarity with which the title of a box repeats the heading, as "Buy Steel kettle" does.
const TITLE_SIMILARITY_MIN: f64 = 0.7;

/// Most buttons like "Select a size" or "Sold out" that are examined.
const PROMPTS_MAX: usize = 5;

/// The offer of the page's product.
pub(crate) struct BuyBox {
    /// The piece at which its button stands.
    pub(crate) button: usize,
    pub(crate) state: ButtonState,
    pub(crate) pieces: Range<usize>,
    /// Whether it has a price of its own, in an element without the heading.
    pub(crate) is_apart: bool,
}

/// Whether a buy button can be used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ButtonState {
    Works,
    /// It is disabled until the customer chooses a variant.
    AwaitsChoice,
    /// It is disabled until a script has run.
    Loading,
    Disabled,
}

/// What ties a button to the product. Earlier ones are preferred.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tie {
    BelowHeading,
    SamePrice,
    /// The heading has no price that contradicts it.
    Unopposed,
}

impl<'a> Page<'a> {
    /// Returns whether the page offers a notice, and no way to buy.
    pub(crate) fn only_defers(&self) -> bool {
        self.deferral.is_some() && self.buy_box.as_ref().is_none_or(|it| it.state == ButtonState::Disabled)
    }

    /// Returns whether a piece is in a buy box that stands apart from the heading.
    pub(crate) fn is_in_separate_box(&self, piece: usize) -> bool {
        self.buy_box.as_ref().is_some_and(|it| it.is_apart && it.pieces.contains(&piece))
    }

    /// Returns whether an amount stands in a small box with the title of something else than the product.
    pub(crate) fn is_under_other_title(&self, amount: &VisibleAmount) -> bool {
        self.outline.around(amount.piece).next().is_some_and(|part| self.has_other_title(part))
    }

    /// Finds a button such as "Notify me" near the heading, or after a copy of its price.
    pub(super) fn find_deferral(&self) -> Option<usize> {
        let start = self.heading()?.pieces.end;
        let price = self.own_amounts(start..start + NEAR_PIECES_MAX).next();
        let follows_price = |piece: usize| {
            let mut before = self.own_amounts(piece.saturating_sub(TAIL_PIECES_MAX)..piece);
            before.any(|it| price.is_none_or(|price| is_same(&it.price.money, &price.price.money)))
        };
        let is_placed = |piece| {
            self.distance(piece) <= NEAR_PIECES_MAX
                || (piece.abs_diff(start) <= REACH_PIECES_MAX && follows_price(piece))
        };
        let near =
            self.outline.parts.iter().filter(|it| !self.layout.is_foreign(it.index) && is_placed(it.pieces.start));
        let mut buttons = near.filter(|it| defers(&self.outline, it));
        buttons.find(|it| !self.is_in_tile(it)).map(|it| it.pieces.start)
    }

    /// Chooses among the parts that buy.
    pub(super) fn find_buy_box(&self, buttons: &[usize]) -> Option<BuyBox> {
        let outline = &self.outline;
        let is_innermost = |part: &&Part<'_>| !buttons.iter().any(|it| *it != part.index && part.contains(*it));
        let prompts =
            outline.parts.iter().filter(|it| !self.layout.is_foreign(it.index) && asks_for_choice(outline, it));
        let buttons = buttons.iter().filter_map(|it| outline.parts.get(*it)).filter(is_innermost);
        let buttons = buttons.filter(|it| !has_other_action(outline, it) && !defers(outline, it));
        let tied = buttons.chain(prompts.take(PROMPTS_MAX)).filter_map(|button| Some((self.tie(button)?, button)));
        // An enabled "Select a size" often only opens the list of sizes, so it counts if there is no other button.
        let may_open_list = |button: &Part<'_>| asks_for_choice(outline, button) && works(outline, button);
        // Among the other buttons, the closest tie wins, and then a button that is no link to another page.
        let best = tied.min_by_key(|(tie, button)| (may_open_list(button), *tie, self.layout.is_linked(button.index)));
        let button = best.map(|(_, button)| button).or_else(|| self.distant_refusal())?;

        let piece = button.pieces.start;
        let holder = self.holder(button);
        let start = self.heading()?.pieces.end.min(piece);
        let pieces = holder
            .map_or(start..piece + TAIL_PIECES_MAX, |it| it.pieces.start..it.pieces.end.min(piece + TAIL_PIECES_MAX));
        Some(BuyBox { button: piece, state: self.state(button), pieces, is_apart: holder.is_some() })
    }

    /// Finds a button like "Sold out" in a box far from the heading. Near the heading, its words count by themselves.
    fn distant_refusal(&self) -> Option<&Part<'a>> {
        let start = self.heading()?.pieces.end;
        let is_distant =
            |piece: usize| self.distance(piece) > NEAR_PIECES_MAX && piece.abs_diff(start) <= REACH_PIECES_MAX;
        let distant =
            self.outline.parts.iter().filter(|it| !self.layout.is_foreign(it.index) && is_distant(it.pieces.start));
        let mut buttons = distant.filter(|it| declines(&self.outline, it) && !self.is_in_tile(it)).take(PROMPTS_MAX);
        buttons.find(|it| self.holder(it).is_some() && self.tie(it).is_some())
    }

    /// Returns the smallest element with a button and an amount, unless it also has the heading.
    fn holder(&self, button: &Part<'_>) -> Option<&Part<'a>> {
        let piece = button.pieces.start;
        let has_amount = |part: &&Part<'_>| {
            let pieces = part.pieces.start.max(piece.saturating_sub(NEAR_PIECES_MAX))
                ..part.pieces.end.min(piece + TAIL_PIECES_MAX / 2);
            self.own_amounts(pieces).any(|it| it.has_currency && !self.is_extra(it))
        };
        self.outline.ancestors(button.index).take_while(|it| !self.layout.holds_heading(it)).find(has_amount)
    }

    /// Returns none for the button of another offer.
    fn tie(&self, button: &Part<'_>) -> Option<Tie> {
        let piece = button.pieces.start;
        let start = self.heading()?.pieces.end;
        let is_below = (start..=start + NEAR_PIECES_MAX).contains(&piece);
        let leads_to_cart = || button.element.attribute("href").is_some_and(|it| CART_NAME.occur_in(it));
        let is_link = self.layout.is_linked(button.index) && !leads_to_cart();
        if is_link && self.outline.ancestors(button.index).skip(1).take(3).any(|it| self.is_other_card(it)) {
            return None;
        }

        let Some(holder) = self.holder(button) else {
            let is_in_reach = !is_link && piece.abs_diff(start) <= REACH_PIECES_MAX;
            return if is_below { Some(Tie::BelowHeading) } else { is_in_reach.then_some(Tie::Unopposed) };
        };

        let controls = self.buttons.iter().copied().chain(self.deferral).filter(|it| *it >= start);
        let end = controls.fold(start + NEAR_PIECES_MAX, |end, control| end.min(control + 1));
        let at_heading = || self.own_amounts(start..end).filter(|it| !self.is_crossed_out(it) && !self.is_extra(it));
        let is_in_box = |amount: &VisibleAmount| {
            self.own_amounts(holder.pieces.clone()).any(|it| is_same(&it.price.money, &amount.price.money))
        };
        let follows_deferral = self.deferral.is_some_and(|it| (start..holder.pieces.start).contains(&it));
        if (self.has_other_title(holder) || follows_deferral) && !at_heading().next().is_some_and(is_in_box) {
            None
        } else if is_below {
            Some(Tie::BelowHeading)
        } else if at_heading().any(is_in_box) {
            Some(Tie::SamePrice)
        } else {
            (!is_link && !at_heading().any(|it| self.is_in_price(it.piece))).then_some(Tie::Unopposed)
        }
    }

    /// Returns whether a box opens with a heading or a link that names something else than the product.
    fn has_other_title(&self, holder: &Part<'_>) -> bool {
        let outline = &self.outline;
        let name = word_set(self.heading().map_or("", |it| outline.lower(&it.pieces)));
        let is_card = |it: &&Part<'_>| {
            it.index == holder.index || (it.pieces.len() <= CARD_PIECES_MAX && !self.layout.holds_heading(it))
        };
        outline.ancestors(holder.index).take_while(is_card).map(|it| it.pieces.start).any(|first| {
            let text = outline.lower(&only(first));
            let is_title = self.is_link(first) || outline.around(first).take(2).any(Part::is_heading);
            let is_label = PRICE.occur_in(text) || BUY.occur_in(text) || self.own_amounts(only(first)).next().is_some();
            is_title
                && !is_label
                && !self.is_brand(&only(first))
                && similarity(&word_set(text), &name) < TITLE_SIMILARITY_MIN
        })
    }

    fn state(&self, button: &Part<'_>) -> ButtonState {
        if declines(&self.outline, button) {
            ButtonState::Disabled
        } else if works(&self.outline, button) {
            ButtonState::Works
        } else if self.awaits_choice(button) {
            ButtonState::AwaitsChoice
        } else if is_loading(&self.outline, button) {
            ButtonState::Loading
        } else {
            ButtonState::Disabled
        }
    }
}
