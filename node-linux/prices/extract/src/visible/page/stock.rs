//! Scores each visible statement about the stock by how likely it is about the page's product.
//!
//! A *statement* is a text of at most 70 characters, such as "In stock", near the heading or the buy button. Distances
//! are counted in *pieces*, the visible texts of the page.
//!
//! 1. A statement starts with `-ln(1 + distance / 5)` points, as an amount does. `Page::score` adds a weight for each
//!    sign.
//! 2. From -2 points on, it *counts*. The best statement that counts tells the stock.
//! 3. From 0.3 points on, it is *firm*, and may contradict the page's structured data.
//!
//! For example, "Sold out" at a distance of 5 starts with -0.7 points. It gains 1 for having few words, and 1 for being
//! at the heading, so with 1.3 it is firm. If a buy button works beside it, it loses 4.6, and with -3.3 it does not
//! count.

use symphony_extract::words::{has_role, words};
use symphony_model::{
    stock::Stock,
    text::{Phrases, fold, is_unspaced},
};

use super::{ButtonState, NEAR_PIECES_MAX, Page, buttons};
use crate::visible::{
    outline::{Part, only},
    score::Score,
    vocabulary::{CARD_NAME, ELSEWHERE, MEDIA, NONE_LEFT, NOTIFY, ONLINE, OTHER_SUBJECT, STOCK_LABEL},
};

/// The least score of a statement that tells the stock: "In stock" anywhere near the heading has it.
const SCORE_MIN: f64 = -2.0;

/// The least score of a statement that may contradict declared data: "Sold out" below the heading has it.
const SCORE_FIRM: f64 = 0.3;

/// The reason against a statement that the product cannot be bought now.
const CONTRADICTED: &str = "a buy button works";

/// Most words of a plain statement, such as "Currently not in stock".
const WORDS_MAX: usize = 4;

/// Longest text that states the stock, in characters.
const STATEMENT_CHARS_MAX: usize = 70;

/// The greatest distance of a statement from the button that buys.
const BESIDE_PIECES_MAX: usize = 10;

/// The greatest distance of a sentence that explains the button, such as "This item is for pre-order only".
const CAPTION_DISTANCE_PIECES: usize = 2;

static STOCK_NAME: Phrases = Phrases::new("stock|instock|outofstock|availability|inventory|sold out|soldout");

/// The name of an element that can only say "sold out", so that a style sheet must hide it at other times.
static SOLD_OUT_NAME: Phrases = Phrases::new("sold out|soldout");

/// The name of an element that stands for one of several variants.
static CHOICE_NAME: Phrases = Phrases::new("swatch*|sizes|option|size item|size selector|size list");

/// The name of a mark that themes always write, and hide by a style sheet.
static BADGE_NAME: Phrases = Phrases::new("badge");

/// Most elements between a statement and the link that selects its variant.
const CHOICE_DEPTH_MAX: usize = 8;

/// What the page says about the stock of its subject.
pub(crate) struct Statement {
    pub(crate) stock: Stock,
    pub(crate) piece: usize,
    /// Whether it stands in an element for the stock, or after such a label.
    pub(crate) is_field: bool,
    /// Whether it is the text of a button.
    pub(crate) is_button: bool,
    /// Whether it is "Sold out" on a second button, beside a buy button that works. Themes send both, and hide one.
    is_spare: bool,
    pub(crate) score: Score,
}

impl Statement {
    /// Returns whether it is likely about the product.
    pub(crate) fn counts(&self) -> bool {
        !self.is_spare && self.score.value >= SCORE_MIN
    }

    /// Returns whether it is clearly about the product.
    pub(crate) fn is_firm(&self) -> bool {
        !self.is_spare && self.score.value >= SCORE_FIRM
    }

    /// Returns whether only a working buy button keeps it from being firm.
    pub(crate) fn is_firm_but_for_button(&self) -> bool {
        !self.is_spare && self.score.without(CONTRADICTED) >= SCORE_FIRM
    }
}

impl Page<'_> {
    /// Returns the likeliest statement about the stock of the product.
    pub(crate) fn statement(&self) -> Option<&Statement> {
        self.statements.first().filter(|it| it.counts())
    }

    /// Returns the "sold out" that would count if no buy button worked.
    pub(crate) fn overruled_statement(&self) -> Option<&Statement> {
        self.statements.iter().find(|it| it.stock == Stock::OutOfStock && it.score.without(CONTRADICTED) >= SCORE_MIN)
    }

    /// Returns whether more than words say "sold out": a field for the stock, a button, or the offer of a notice.
    /// A missing buy button does not, because scripts add many.
    pub(crate) fn bears_out(&self, sold_out: &Statement) -> bool {
        let is_fixed = self.outline.around(sold_out.piece).take(1).any(|it| SOLD_OUT_NAME.occur_in(&it.names));
        let has_disabled_button = !self.buttons.is_empty() && !self.can_buy;
        (sold_out.is_field && !is_fixed)
            || sold_out.is_button
            || has_disabled_button
            || self.offers_notice(sold_out.piece)
    }

    /// Returns whether the page offers a notice for when the product is back, right after a piece.
    fn offers_notice(&self, piece: usize) -> bool {
        (piece..=piece + BESIDE_PIECES_MAX / 2).any(|it| NOTIFY.occur_in(self.outline.lower(&only(it))))
    }

    /// Returns the statements near the heading or the buy button, the likeliest first.
    pub(super) fn find_statements(&self) -> Vec<Statement> {
        let nearest = || self.buttons.iter().copied().min_by_key(|it| self.distance(*it));
        let button = self.buy_box.as_ref().map(|it| it.button).or_else(nearest);
        let is_near = |piece: &usize| {
            self.distance(*piece) <= NEAR_PIECES_MAX
                || self.is_in_separate_box(*piece)
                || self.replaces_box(*piece)
                || button.is_some_and(|it| it.abs_diff(*piece) <= BESIDE_PIECES_MAX)
        };
        let found = self.own.iter().copied().filter(is_near).filter_map(|piece| self.statement_at(piece));
        let mut statements: Vec<_> = found.map(|it| Statement { score: self.score(&it, button), ..it }).collect();
        statements.sort_by(|a, b| a.is_spare.cmp(&b.is_spare).then(b.score.value.total_cmp(&a.score.value)));
        statements
    }

    /// Scores a statement by its place, by its subject, and by the nearest buy button.
    fn score(&self, statement: &Statement, button: Option<usize>) -> Score {
        let Statement { stock, piece, is_field, is_button, .. } = *statement;
        let text = self.outline.lower(&only(piece));
        let distance = self.distance(piece);
        let is_at_button =
            self.is_in_separate_box(piece) || button.is_some_and(|it| it.abs_diff(piece) <= BESIDE_PIECES_MAX);
        let is_choice = self.is_choice(piece, stock);
        let is_link = self.outline.around(piece).next().is_some_and(|part| self.layout.is_linked(part.index));
        let is_brief = count_words(text) <= WORDS_MAX;
        let is_negative = stock != Stock::InStock;

        let is_caption = button.is_some_and(|it| it.abs_diff(piece) <= CAPTION_DISTANCE_PIECES);
        let opens_text = || text.split(' ').next().and_then(Stock::from_statement).is_some();

        // A button far below "sold out" buys a substitute.
        let is_placed = is_field || self.heading().is_none_or(|it| it.pieces.start <= piece);
        let buys_substitute = is_placed && button.is_some_and(|it| it > piece + 2 * BESIDE_PIECES_MAX);
        let has_button = self.can_buy && !buys_substitute;
        let is_contradicted = match stock {
            Stock::OutOfStock => has_button,
            Stock::Preorder => {
                has_button && button != Some(piece) && (is_link || !(is_brief || is_caption || opens_text()))
            }
            Stock::InStock => false,
        };

        let mut score = Score::from_distance(distance.min(NEAR_PIECES_MAX));
        score.add("in a field for the stock", 2.5, is_field);
        score.add("on a button", 0.5, is_button && !is_choice);
        score.add("few other words", 1.0, is_brief);
        score.add("at the heading or the buy button", 1.0, distance <= NEAR_PIECES_MAX / 3 || is_at_button);
        score.add(CONTRADICTED, -4.6, is_contradicted);
        score.add("a buy button agrees", 1.0, stock == Stock::InStock && self.can_buy);
        score.add("one of several choices", -4.6, is_negative && is_choice);
        score.add("a badge that is always written", -8.0, is_negative && self.is_dormant_badge(piece));
        score.add("another seller", -4.6, self.is_of_other_seller(piece));
        score.add("in a link", -1.0, is_link);
        score.add("another subject", -8.0, has_other_subject(text, stock));
        score.add("another product", -8.0, self.outline.around(piece).take(6).any(|it| self.is_other_card(it)));
        score
    }

    /// Returns whether a piece is in the page's one field for the stock, in a column before the heading that has no button.
    fn replaces_box(&self, piece: usize) -> bool {
        let is_before =
            self.heading().is_some_and(|it| (piece..piece + 2 * NEAR_PIECES_MAX).contains(&it.pieces.start));
        let is_field = |it: &Part<'_>| it.element.attr("id").is_some_and(|id| STOCK_LABEL.strip(id) == Some(""));
        self.buy_box.is_none() && is_before && self.outline.around(piece).take(3).any(is_field)
    }

    /// Returns whether a piece stands at a further buy button, between the buy box and the heading.
    fn is_of_other_seller(&self, piece: usize) -> bool {
        let Some((offer, heading)) = self.buy_box.as_ref().zip(self.heading()) else { return false };
        let between = offer.pieces.end..heading.pieces.start;
        between.contains(&piece)
            && self.buttons.iter().any(|it| between.contains(it) && it.abs_diff(piece) <= BESIDE_PIECES_MAX)
    }

    fn statement_at(&self, piece: usize) -> Option<Statement> {
        let outline = &self.outline;
        let text = outline.text(&only(piece));
        let lower = outline.lower(&only(piece));
        if text.chars().nth(STATEMENT_CHARS_MAX).is_some() || text.ends_with('?') {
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
            None if is_button && self.buttons.contains(&piece) => as_field().filter(|it| *it == Stock::OutOfStock)?,
            None if !self.can_buy && !text.contains(' ') && text.len() > 5 && self.stands_for_offer(piece) => {
                as_field().filter(|it| *it == Stock::OutOfStock)?
            }
            None => return None,
        };
        let stock = if stock == Stock::InStock { self.confirm_in_stock(piece)? } else { stock };
        let is_spare = stock == Stock::OutOfStock && self.is_on_spare_button(piece);
        Some(Statement { stock, piece, is_field, is_button, is_spare, score: Score::default() })
    }

    /// Returns whether a piece is the text of another button, beside the working one of the buy box.
    fn is_on_spare_button(&self, piece: usize) -> bool {
        let Some(buy_box) = self.buy_box.as_ref().filter(|it| it.state == ButtonState::Works) else { return false };
        let is_control = |it: &Part<'_>| {
            it.element.attr("role") == Some("button") || (matches!(it.tag(), "button" | "a") && buttons::is_button(it))
        };
        let is_other_button = |it: &Part<'_>| is_control(it) && !it.pieces.contains(&buy_box.button);
        buy_box.button.abs_diff(piece) <= BESIDE_PIECES_MAX && self.outline.around(piece).take(3).any(is_other_button)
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
        follows_heading || self.buttons.iter().any(|it| it.abs_diff(piece) <= 3) || self.offers_notice(piece)
    }

    /// Returns whether a piece belongs to one of several variants, as in `<a><b>XL</b> Sold out</a>`.
    fn is_choice(&self, piece: usize, stock: Stock) -> bool {
        let small = |it: &&Part<'_>| it.pieces.len() <= BESIDE_PIECES_MAX && !self.layout.holds_heading(it);
        self.outline.around(piece).take(CHOICE_DEPTH_MAX).take_while(small).enumerate().any(|(depth, part)| {
            let is_control =
                matches!(part.tag(), "a" | "button") && (part.pieces.start..piece).any(|it| self.may_name_variant(it));
            let is_likely = (part.tag() == "li" && STOCK_LABEL.strip(self.outline.lower(&part.pieces)).is_none())
                || (stock == Stock::OutOfStock && BADGE_NAME.occur_in(&part.names));
            let is_named = CHOICE_NAME.occur_in(&part.names) || (is_likely && self.can_buy);
            is_control || part.tag() == "label" || (is_named && depth < 3)
        })
    }

    /// Returns whether a piece of a button is neither its price nor the name of an icon.
    fn may_name_variant(&self, piece: usize) -> bool {
        let is_icon = self.outline.around(piece).take(1).any(|it| it.names.contains("icon"));
        self.can_buy || !(is_icon || self.amounts.iter().any(|it| it.pieces.contains(&piece)))
    }

    /// Returns whether a piece is in a row of badges, such as "Sale" and "Sold out", of which a style sheet shows the
    /// one that the name of their box selects.
    fn is_dormant_badge(&self, piece: usize) -> bool {
        let badge = |piece| self.outline.around(piece).next().filter(|it| BADGE_NAME.occur_in(&it.names));
        let Some(own) = badge(piece) else { return false };
        let mut neighbours = [piece.wrapping_sub(1), piece + 1].into_iter().filter_map(badge);
        let is_selected = self.outline.around(piece).skip(1).take(3).any(|it| SOLD_OUT_NAME.occur_in(&it.names));
        // "New" and "Sold out" with equal names are both shown.
        let is_alternative = |it: &Part<'_>| {
            let is_sale = words(self.outline.lower(&it.pieces)).any(|word| has_role(&word));
            self.can_buy || it.names != own.names || is_sale
        };
        !is_selected && neighbours.any(|it| it.parent == own.parent && it.index != own.index && is_alternative(it))
    }

    /// Returns whether a part presents another product: it is a small box with a title and a link to another page.
    pub(super) fn is_other_card(&self, part: &Part<'_>) -> bool {
        let mut inside = self.outline.parts.iter().take(part.end).skip(part.index).take(60);
        let is_card = matches!(part.tag(), "li" | "article" | "a") || CARD_NAME.occur_in(&part.names);
        is_card
            && (2..=12).contains(&part.pieces.len())
            && !self.layout.holds_heading(part)
            && inside.clone().any(|it| self.layout.is_linked(it.index))
            && inside.any(|it| it.is_heading() || (it.tag() == "img" && self.layout.is_linked(it.index)))
    }
}

/// Returns whether a statement is about a store, a picture or a service. "Sold out, delivery in May" is not.
fn has_other_subject(text: &str, stock: Stock) -> bool {
    let mut clauses = text.split([',', '.', ';', '!', '–', '|', '(']).flat_map(|it| it.split(" - "));
    let clause = clauses.find(|it| Stock::from_statement(it).is_some()).unwrap_or(text);
    // "Out of stock for delivery" is about the product.
    let is_subject = |(before, _): (&str, &str)| Stock::from_statement(before).is_none() && !clause.contains(':');
    // "Sold out. See similar items" is about the product too, so only its first sentence counts.
    let sentence = text.split(". ").next().filter(|it| Stock::from_statement(it) == Some(stock)).unwrap_or(text);
    // "Video not available" is about a part of the page. "This video game is sold out" is not, because only goods sell out.
    let fits_media = || !NONE_LEFT.occur_in(&fold(clause));
    let is_about = |subject: &Phrases| stock == Stock::OutOfStock && subject.find(clause).is_some_and(is_subject);
    (ELSEWHERE.occur_in(sentence) && !ONLINE.occur_in(text))
        || is_about(&OTHER_SUBJECT)
        || (is_about(&MEDIA) && fits_media())
}

/// Counts the words of a text. In scripts without spaces, three signs count as one.
fn count_words(text: &str) -> usize {
    let spaced = text.split(' ').filter(|it| it.contains(char::is_alphabetic)).count();
    spaced.max(text.chars().filter(|it| is_unspaced(*it)).count() / 3)
}
