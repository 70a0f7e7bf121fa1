//! Finds the amounts of money in the visible text.

use std::ops::Range;

use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money::{self, StatedPrice, has_currency},
};
use symphony_model::text::Phrases;

use super::{
    outline::{Outline, Part, only},
    vocabulary::{PRICE, PRICE_NAME},
};
use crate::entry::{Price, positive};

/// Longest text around a price, in characters. An amount in a longer one is a part of a sentence.
const CHARS_MAX: usize = 64;

/// Most amounts that are read from a page.
const AMOUNTS_MAX: usize = 3000;

static CENTS_NAME: Phrases = Phrases::new("cent*|decimal*|fraction");

/// An amount that the page shows.
pub(crate) struct VisibleAmount {
    /// The piece with its first digit.
    pub(crate) piece: usize,
    /// All pieces that it is written in.
    pub(crate) pieces: Range<usize>,
    pub(crate) price: Price,
    /// A former price in the same text.
    pub(crate) old_price: Option<StatedPrice>,
    pub(crate) has_currency: bool,
}

/// Returns the amounts in the order of the page.
pub(crate) fn find(
    outline: &Outline<'_>,
    locale: &Locale<'_>,
    deadline: Deadline,
) -> Result<Vec<VisibleAmount>, Unreadable> {
    let mut amounts: Vec<VisibleAmount> = Vec::new();
    for piece in 0..outline.pieces.len() {
        let text = outline.text(&only(piece));
        if is_short(text) && digits(text) > 0 && amounts.last().is_none_or(|last| last.pieces.end <= piece) {
            deadline.check()?;
            let follows_amount = amounts.last().is_some_and(|last| last.pieces.end == piece);
            amounts.extend(read(outline, piece, follows_amount, locale));
            if amounts.len() == AMOUNTS_MAX {
                break;
            }
        }
    }
    Ok(amounts)
}

/// Reads the amount that starts in a piece. Its currency and its cents may be in other elements.
fn read(outline: &Outline<'_>, piece: usize, follows_amount: bool, locale: &Locale<'_>) -> Option<VisibleAmount> {
    let text = outline.text(&only(piece));
    let letters = |text: &str| text.chars().filter(|char| char.is_alphabetic() || matches!(char, '%' | '(')).count();
    let is_bare = letters(text) == 0;
    // Some currencies are single letters, which count only beside a number. Among words they name models: `Audi Q5`.
    let is_plain = || has_currency(&text.replace(char::is_numeric, "")) || PRICE.occur_in(outline.lower(&only(piece)));
    // A part number may end like a currency: `11G-P4-2384-KR`.
    let is_code = || !text.contains(' ') && text.matches('-').count() > 1;
    if letters(text) > 3 && (!(has_currency(text) && is_plain()) || is_code()) {
        return None;
    }

    let whole = enclosing_part(outline, piece);

    let is_sign = |piece: usize| {
        let text = outline.text(&only(piece));
        text.chars().count() <= 8 && digits(text) == 0 && has_currency(text)
    };
    let (pieces, reading) = match whole {
        // The price of a crossed-out element is reported as the old price.
        Some(part) => (part.pieces.clone(), money::from_element(part.element, locale)),
        None if has_currency(text) => (only(piece), money::from_text(text, locale)),
        None if is_bare && piece > 0 && !follows_amount && is_sign(piece - 1) => {
            (piece - 1..piece + 1, money::from_text(outline.text(&(piece - 1..piece + 1)), locale))
        }
        None if is_bare && is_sign(piece + 1) => {
            (piece..piece + 2, money::from_text(outline.text(&(piece..piece + 2)), locale))
        }
        None => {
            let is_number = |pieces: &Range<usize>| {
                is_short(outline.text(pieces))
                    && letters(outline.text(pieces)) <= 3
                    && !outline.text(pieces).contains(['%', '('])
            };
            let part = outline
                .around(piece)
                .take(2)
                .find(|part| is_number(&part.pieces) && PRICE_NAME.occur_in(&part.names))?;
            let has_cents = |outer: &&Part<'_>| {
                let last = outer.pieces.end - 1;
                let between = outline.text(&(piece..last));
                outer.pieces.start == part.pieces.start
                    && is_number(&outer.pieces)
                    && digits(between) == digits(text)
                    && digits(outline.text(&only(last))) == 2
                    && (between.ends_with(['.', ','])
                        || outline.text(&only(last)).starts_with(['.', ','])
                        || is_cents(outline, last))
            };
            let part = outline.ancestors(part.index).take(3).find(has_cents).unwrap_or(part);
            (part.pieces.clone(), money::from_element(part.element, locale))
        }
    };
    let reading = if reading.price.is_none() { money::from_text(outline.text(&pieces), locale) } else { reading };
    let old_price = reading.old_price.clone();
    let has_currency = has_currency(outline.text(&pieces));
    Some(VisibleAmount { piece, pieces, price: positive(reading)?, old_price, has_currency })
}

/// Returns the element that holds the amount in a piece together with its currency and its cents.
fn enclosing_part<'o, 'a>(outline: &'o Outline<'a>, piece: usize) -> Option<&'o Part<'a>> {
    let text = outline.text(&only(piece));
    // After `899 €`, a number is a discount or a rating unless it is raised.
    let takes_cents = |inner: &str, outer: &Part<'_>| {
        inner.ends_with(|char: char| char.is_numeric() || ".,".contains(char))
            || is_cents(outline, outer.pieces.end - 1)
    };
    let mut whole: Option<(_, &str)> = None;
    for part in outline.around(piece).take(4) {
        let outer = outline.text(&part.pieces);
        let is_first = digits_before(outline, part.pieces.start..piece) == 0;
        if !is_short(outer) || !is_first || ![0, 2].contains(&(digits(outer) - digits(text))) {
            break;
        }
        let adds_cents = whole.is_some_and(|(_, inner)| {
            digits(outer) > digits(inner) && signs(outer) == signs(inner) && takes_cents(inner, part)
        });
        if adds_cents || (whole.is_none() && has_currency(outer)) {
            whole = Some((part, outer));
        }
    }
    whole.map(|(part, _)| part)
}

/// Returns whether a piece is raised, or in an element for the cents.
fn is_cents(outline: &Outline<'_>, piece: usize) -> bool {
    outline.around(piece).next().is_some_and(|it| it.tag() == "sup" || CENTS_NAME.occur_in(&it.names))
}

fn is_short(text: &str) -> bool {
    text.chars().nth(CHARS_MAX).is_none()
}

fn digits_before(outline: &Outline<'_>, pieces: Range<usize>) -> usize {
    outline.text(&pieces).chars().take(CHARS_MAX).filter(|char| char.is_numeric()).count()
}

/// Counts the characters that are no part of a number.
fn signs(text: &str) -> usize {
    text.chars().filter(|char| !char.is_numeric() && !" .,".contains(*char)).count()
}

fn digits(text: &str) -> usize {
    text.chars().filter(|char| char.is_numeric()).count()
}
