//! Applies a user's selector to the candidates for the price.
//!
//! | the selector matches | the price is |
//! |---|---|
//! | an amount of the product | that amount, even if the page's data declare another |
//! | an amount that is crossed out, or a former price | the reduced price beside it |
//! | nothing, or only amounts of other products | the automatic one, in doubt; a sold-out product may have none |

use scraper::Selector;
use serde_json::Value;
use symphony_extract::{
    html::{Deadline, Unreadable},
    money::StatedPrice,
};
use symphony_model::item::Reason;

use super::price;
use crate::{
    Source,
    entry::{Entry, is_same},
    evidence::Evidence,
    visible::{
        amounts::VisibleAmount,
        outline::{Part, only},
        price_candidates::{Candidate, likeliest},
    },
};

/// Most elements between a matched one and the text of its amount.
const DEPTH_MAX: usize = 6;

/// Least ratio of another amount to the price for it to be a price too. €2 beside €40 is rather a deposit.
const ALTERNATIVE_RATIO_MIN: f64 = 0.3;

/// The amounts that a selector matches.
pub(crate) struct Matches<'a> {
    evidence: &'a Evidence<'a>,
    /// In the order of the page.
    amounts: Vec<&'a VisibleAmount>,
}

impl<'a> Matches<'a> {
    pub(crate) fn new(selector: &Selector, evidence: &'a Evidence<'a>, deadline: Deadline) -> Result<Self, Unreadable> {
        let mut amounts = Vec::new();
        for amount in &evidence.page.amounts {
            deadline.check()?;
            let mut around = evidence.page.outline.around(amount.piece).take(DEPTH_MAX);
            amounts.extend(around.any(|part| selector.matches(&part.element)).then_some(amount));
        }
        Ok(Self { evidence, amounts })
    }

    /// Returns whether the page still shows a product: it has the hinted amount, or says that it is sold out.
    pub(crate) fn show_product(&self) -> bool {
        let page = self.evidence.page;
        self.own(false).next().is_some() || (page.is_sold_out() && page.heading().is_some() && !page.is_notice)
    }

    /// Gives an entry the hinted price. Without one, its automatic price is in doubt.
    pub(crate) fn apply(&self, entry: &mut Entry) {
        let shown = self.evidence.shown;
        let follow_sale = |it: &'a Candidate<'a>| if it.is_former { shown.reduced(it) } else { Some(it) };
        let current: Vec<_> = self.own(entry.is_sold_out()).filter_map(follow_sale).collect();
        let best = shown.best().filter(|best| current.iter().any(|it| std::ptr::eq(*it, *best)));
        let Some(chosen) = best.or_else(|| likeliest(current.iter().copied())) else {
            if entry.price.as_ref().is_some_and(|(price, _)| price.dispute.is_none()) {
                entry.dispute_price(Reason::Unclear, entry.money().and_then(|money| self.alternative(money)));
            }
            return;
        };

        let automatic = entry.money().filter(|money| !is_same(money, chosen.money())).cloned();
        let declared_old_price = entry.old_price.take().filter(|_| automatic.is_none());
        entry.old_price = declared_old_price.or_else(|| Some((shown.old_price(chosen)?, Source::Page)));
        price::take(entry, chosen, Source::Selector);
        entry.price_rule =
            if self.include(chosen) { "the hint points at it" } else { "the hinted price is reduced to it" };

        // After a change of the page, the selector may match a second price, or only the postage.
        let second = current.iter().find(|it| !is_same(it.money(), chosen.money()) && !chosen.outweighs(it));
        // A style sheet may cross out the hinted amount.
        let sale = shown.reduced(chosen).filter(|it| self.is_sale(it, chosen));
        let is_misplaced = chosen.has_other_subject || self.title_below_offer(chosen).is_some();
        let rival = second.copied().or(sale).map(|it| it.money().clone()).or(automatic.filter(|_| is_misplaced));
        if rival.is_some() {
            entry.dispute_price(Reason::Rival, rival);
        } else if chosen.has_other_subject {
            entry.dispute_price(Reason::Unclear, None);
        }
    }

    /// Returns another amount than the automatic price that a selector without a match may have meant.
    fn alternative(&self, automatic: &StatedPrice) -> Option<StatedPrice> {
        let current = self.evidence.shown.all().filter(|it| !it.is_former && !it.has_other_subject);
        let is_alternative = |money: &StatedPrice| {
            !is_same(money, automatic) && money.value() >= automatic.value() * ALTERNATIVE_RATIO_MIN
        };
        likeliest(current.filter(|it| is_alternative(it.money()))).map(|it| it.money().clone())
    }

    /// Returns whether a name such as `sale`, or a mark such as "-25%", makes a lower amount the reduced price.
    fn is_sale(&self, lower: &Candidate<'_>, hinted: &Candidate<'_>) -> bool {
        let start = lower.amount.pieces.start.min(hinted.amount.pieces.start);
        let end = lower.amount.pieces.end.max(hinted.amount.pieces.end);
        let has_mark = (start.saturating_sub(1)..=end).any(|piece| {
            let text = self.evidence.page.outline.text(&only(piece));
            text.starts_with(['-', '−', '–']) && text.ends_with('%')
        });
        (lower.is_current || (has_mark && lower.undercuts(hinted))) && !lower.is_net() && !hinted.is_current
    }

    /// Returns the heading or link that opens the box of an amount, if another price and its buy button precede that box.
    fn title_below_offer(&self, candidate: &Candidate<'_>) -> Option<&'a Part<'a>> {
        let page = self.evidence.page;
        let heading = page.heading()?.pieces.end;
        let first = self.evidence.shown.all().find(|it| it.amount.piece >= heading && !it.is_denied)?;
        let button = *page.buttons.iter().find(|it| **it >= first.amount.piece)?;
        let boxes =
            page.outline.around(candidate.amount.piece).take(DEPTH_MAX).take_while(|it| it.pieces.start > button);
        let mut openers = boxes.flat_map(|it| page.outline.around(it.pieces.start).take(2));
        openers
            .find(|it| it.is_heading() || page.layout.is_linked(it.index))
            .filter(|_| page.is_of_neighbour(candidate.amount))
    }

    /// Returns the matched prices that are only shown as former ones, or outside the product's box.
    pub(crate) fn misplaced(&self, is_sold_out: bool) -> Vec<Value> {
        let sound: Vec<_> = self.own(is_sold_out).filter(|it| !it.is_former).map(Candidate::money).collect();
        let prices = self.amounts.iter().map(|it| &it.price.money);
        prices.filter(|money| !sound.contains(money)).map(StatedPrice::to_json).collect()
    }

    /// Returns the matches in the product's own box.
    fn own(&self, is_sold_out: bool) -> impl Iterator<Item = &'a Candidate<'a>> {
        let page = self.evidence.page;
        let is_stray =
            move |it: &Candidate<'_>| is_sold_out && (it.has_other_subject || page.is_of_neighbour(it.amount));
        let is_teaser = move |it: &Candidate<'_>| {
            self.title_below_offer(it).is_some_and(|title| page.layout.is_linked(title.index))
        };
        self.evidence.shown.all().filter(move |it| {
            self.include(it) && !is_stray(it) && !is_teaser(it) && !page.is_given_away_before(it.amount)
        })
    }

    fn include(&self, candidate: &Candidate<'_>) -> bool {
        self.amounts.binary_search_by_key(&candidate.amount.piece, |it| it.piece).is_ok()
    }
}
