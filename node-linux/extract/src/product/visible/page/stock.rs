//! Reads the stock from the visible words about the page's subject.

use symphony_model::{stock::Stock, text::Phrases};

use super::{NEAR, Page};
use crate::product::visible::{
    outline::{Part, only},
    vocabulary::{CARD_NAME, ELSEWHERE, NOTIFY, STOCK_LABEL},
};

/// Longest text that states the stock, in characters.
const CHARS_MAX: usize = 70;

/// The greatest distance of a statement from the button that buys.
const BESIDE: usize = 10;

static STOCK_NAME: Phrases = Phrases::new("stock|instock|outofstock|availability|inventory|sold out|soldout");

/// The name of an element that stands for one of several variants.
static CHOICE_NAME: Phrases = Phrases::new("swatch*|size|sizes|option|badge");

/// What the page says about the stock of its subject.
#[derive(Clone, Copy)]
pub(crate) struct Statement {
    pub(crate) stock: Stock,
    pub(crate) piece: usize,
    /// Whether it stands in an element for the stock, or after such a label.
    pub(crate) is_field: bool,
    /// Whether it is the text of a button.
    pub(crate) is_button: bool,
}

impl Page<'_> {
    /// Returns the nearest statement about the stock.
    pub(crate) fn find_statement(&self) -> Option<Statement> {
        let button = self.buttons.iter().min_by_key(|it| self.distance(**it));
        let is_near =
            |piece: &usize| self.distance(*piece) <= NEAR || button.is_some_and(|it| it.abs_diff(*piece) <= BESIDE);
        let mut statements = self.own.iter().copied().filter(is_near).filter_map(|piece| self.statement_at(piece));
        statements.find(|it| {
            let distance = self.distance(it.piece);
            let lead = button.map_or(usize::MAX, |button| self.distance(*button).saturating_sub(distance));
            let is_link = self.outline.around(it.piece).next().is_some_and(|part| self.layout.is_linked(part.index));
            match it.stock {
                // Beside a button that works, "sold out" is mostly about another size or another store.
                Stock::OutOfStock if self.can_buy => {
                    (it.is_field && self.is_plain(it.piece))
                        || (lead > 2 * BESIDE && (it.is_button || self.is_plain(it.piece)))
                }
                // A link may announce another model.
                Stock::Preorder if is_link => {
                    distance <= NEAR && button.is_none_or(|button| self.distance(*button) >= distance)
                }
                _ => true,
            }
        })
    }

    fn statement_at(&self, piece: usize) -> Option<Statement> {
        let outline = &self.outline;
        let text = outline.text(&only(piece));
        let lower = outline.lower(&only(piece));
        if text.chars().nth(CHARS_MAX).is_some()
            || text.ends_with('?')
            || (ELSEWHERE.occur_in(lower) && !lower.contains("online"))
        {
            return None;
        }

        let close =
            || outline.around(piece).take(3).filter(|it| it.pieces.len() <= 4 && !self.layout.holds_heading(it));
        let is_label = |text: &str| STOCK_LABEL.strip(text).is_some_and(|rest| !rest.contains(char::is_alphanumeric));
        let is_labelled = piece.checked_sub(1).is_some_and(|it| is_label(outline.lower(&only(it))));
        let has_label = STOCK_LABEL.strip(lower).is_some_and(|rest| rest.trim_start().starts_with(':'));
        let is_field = is_labelled || has_label || close().any(|it| STOCK_NAME.occur_in(&it.names));
        let is_button = close().any(|it| it.tag() == "button");
        // A lone number in an element for the stock may count stores or days.
        let as_field = || Stock::from_value(&text.into()).filter(|_| is_labelled || text.contains(char::is_alphabetic));
        let stock = match Stock::from_statement(text) {
            Some(stock) => stock,
            None if is_label(lower) => return None,
            None if is_field => as_field()?,
            None if !self.can_buy && !text.contains(' ') && text.len() > 5 && self.stands_for_offer(piece) => {
                as_field().filter(|it| *it == Stock::OutOfStock)?
            }
            None => return None,
        };
        let stock = if stock == Stock::InStock { self.confirm_in_stock(piece)? } else { stock };
        (!outline.around(piece).take(6).any(|it| self.is_other_card(it))).then_some(Statement {
            stock,
            piece,
            is_field,
            is_button,
        })
    }

    /// Reads "in stock" together with the rest of its line, because a denial or a count may be in another element.
    fn confirm_in_stock(&self, piece: usize) -> Option<Stock> {
        let outline = &self.outline;
        let is_inline =
            |it: &Part<'_>| matches!(it.tag(), "span" | "b" | "strong" | "em" | "i" | "a" | "font" | "small");
        let line = outline.around(piece).find(|it| !is_inline(it)).map(|it| it.pieces.clone());
        let has_amount = |line: &std::ops::Range<usize>| self.amounts.iter().any(|it| line.contains(&it.piece));
        let Some(line) = line.filter(|it| (2..=3).contains(&it.len()) && !has_amount(it)) else {
            return Some(Stock::InStock);
        };
        let read = |pieces| Stock::from_value(&outline.text(&pieces).into());
        read(line.clone()).filter(|it| *it == Stock::OutOfStock).or_else(|| read(line.start..piece + 1))
    }

    /// Returns whether a piece stands where the offer would: right after the heading, or beside a button that is
    /// disabled or asks for a notice.
    fn stands_for_offer(&self, piece: usize) -> bool {
        let follows_heading = self.heading().is_some_and(|it| it.pieces.end == piece);
        let has_notice = || (piece..piece + 6).any(|it| NOTIFY.occur_in(self.outline.lower(&only(it))));
        follows_heading || self.buttons.iter().any(|it| it.abs_diff(piece) <= 3) || has_notice()
    }

    /// Returns whether a piece is close to the heading or a button, and no part of a choice between variants.
    fn is_plain(&self, piece: usize) -> bool {
        let is_choice =
            |it: &Part<'_>| matches!(it.tag(), "label" | "li" | "button" | "a") || CHOICE_NAME.occur_in(&it.names);
        (self.distance(piece) <= NEAR / 3 || self.buttons.iter().any(|it| it.abs_diff(piece) <= BESIDE / 2))
            && !self.outline.around(piece).take(3).any(|it| !self.layout.holds_heading(it) && is_choice(it))
    }

    /// Returns whether a part presents another product: it is a small box with a title and a link to another page.
    fn is_other_card(&self, part: &Part<'_>) -> bool {
        let mut inside = self.outline.parts.iter().take(part.end).skip(part.index).take(60);
        let is_card = matches!(part.tag(), "li" | "article" | "a") || CARD_NAME.occur_in(&part.names);
        is_card
            && (2..=12).contains(&part.pieces.len())
            && !self.layout.holds_heading(part)
            && inside.clone().any(|it| self.layout.is_linked(it.index))
            && inside.any(|it| it.is_heading() || (it.tag() == "img" && self.layout.is_linked(it.index)))
    }
}
