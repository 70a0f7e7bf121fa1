//! Recognises the buttons that buy, and those that stand in their place.

use std::borrow::Cow;

use symphony_extract::{
    html::Attributes as _,
    text::prefix,
    words::{PRICE, words},
};
use symphony_model::{
    stock::Stock,
    text::{Phrases, fold},
};

use crate::visible::{
    outline::{Outline, Part},
    vocabulary::{BUY, BUY_NAME, CHOOSE, NOT_YET, NOTIFY, OTHER_ACTION, VARIANT_LABEL},
};

/// Longest text of a button, in bytes.
const CAPTION_SIZE_MAX: usize = 90;

/// Most pieces of a form that only asks for a mail address.
const FORM_PIECES_MAX: usize = 5;

static AVAILABLE: Phrases = Phrases::from_meanings(&["in stock", "available"]);

/// Returns whether a button is enabled. It may be a box around the real one.
pub(super) fn works(outline: &Outline<'_>, button: &Part<'_>) -> bool {
    let inside = outline.parts.iter().take(button.end).skip(button.index).take(10);
    let is_same_button = |it: &&Part<'_>| it.tag() == "button" && (it.pieces == button.pieces || buys(outline, it));
    let fieldsets = outline.ancestors(button.index).filter(|it| it.tag() == "fieldset");
    !outline.ancestors(button.index).take(3).chain(fieldsets).chain(inside.filter(is_same_button)).any(is_disabled)
}

/// Returns whether a button shows that it waits for a script.
pub(super) fn is_loading(outline: &Outline<'_>, button: &Part<'_>) -> bool {
    let is_busy = |it: &Part<'_>| it.element.attribute("aria-busy") == Some("true") || it.names.contains("loading");
    outline.ancestors(button.index).take(2).any(is_busy) || outline.lower(&button.pieces).starts_with("loading")
}

pub(super) fn is_disabled(part: &Part<'_>) -> bool {
    // `disabled:opacity-50` only says how a disabled button would look.
    let says_disabled = |class: &str| !class.contains(':') && class.to_ascii_lowercase().contains("disabled");
    let classes = || part.element.attribute("class").unwrap_or_default().split_ascii_whitespace();
    part.element.attribute("disabled").is_some()
        || part.element.attribute("aria-disabled") == Some("true")
        || (part.names.contains("disabled") && classes().any(says_disabled))
}

pub(super) fn buys(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let text = outline.lower(&part.pieces);
    if text.len() > 60 {
        return false;
    }

    let says_buy = BUY.find(text);
    let is_button = is_button(part);
    let is_labelled =
        |name| part.element.attribute(name).is_some_and(|it| BUY.occur_in(&prefix(it, 60).to_lowercase()));
    let is_named = || BUY_NAME.occur_in(&part.names);
    let buys = match says_buy {
        // A plain link such as "How to buy" or "Buy gift cards" leads elsewhere.
        Some((before, after)) => {
            is_button
                || is_named()
                || part.element.attribute("role") == Some("button")
                || (part.tag() == "a" && before.len() + after.len() <= 5)
                // Scripts make a button of any box: `<div>Buy now</div>`.
                || (part.tag() == "div" && part.end == part.index + 1 && before.is_empty() && after.is_empty() && text.contains(' '))
        }
        None if is_button => is_named() || ["value", "aria-label", "alt"].into_iter().any(is_labelled),
        None => part.tag() == "a" && text.is_empty() && is_named(),
    };
    buys && part.element.attribute("type") != Some("hidden") && Stock::from_statement(text) != Some(Stock::OutOfStock)
}

/// Returns whether a part is like "Notify me" or "Coming soon". An alert about the price is not.
pub(super) fn defers(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let text = caption(outline, part);
    let names_stock = || part.pieces.len() == 1 && AVAILABLE.occur_in(&fold(&text));
    let opens_form = || part.element.attribute("href").is_some_and(|it| it.starts_with('#'));
    let says_later = if is_button(part) {
        NOTIFY.occur_in(&text) || NOT_YET.occur_in(&text)
    } else {
        NOTIFY.occur_in(&text) && (names_stock() || opens_form())
    };
    says_later
        && !OTHER_ACTION.occur_in(&text)
        && !words(&text).any(|word| PRICE.has(&word))
        && !is_for_newsletter(outline, part)
}

/// Returns whether a part is a button like "Sold out" or "Notify me".
pub(super) fn declines(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    is_button(part)
        && (defers(outline, part) || Stock::from_statement(&caption(outline, part)) == Some(Stock::OutOfStock))
}

/// Returns whether a part is a button like "Select a size", which buys after that choice.
pub(super) fn asks_for_choice(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let text = outline.lower(&part.pieces);
    part.tag() == "button" && CHOOSE.occur_in(text) && VARIANT_LABEL.occur_in(text)
}

/// Returns whether a button only resembles one that buys, as "Where to buy" and "Add to my wishlist" do.
pub(super) fn has_other_action(outline: &Outline<'_>, button: &Part<'_>) -> bool {
    OTHER_ACTION.occur_in(&caption(outline, button)) || button.names.contains("wishlist")
}

fn is_for_newsletter(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let mut boxes = outline.ancestors(part.index).take(3).take_while(|it| it.pieces.len() <= FORM_PIECES_MAX);
    boxes.any(|it| {
        it.names.contains("newsletter") || (it.tag() == "form" && outline.lower(&it.pieces).contains("newsletter"))
    })
}

pub(super) fn is_button(part: &Part<'_>) -> bool {
    matches!(part.tag(), "button" | "input") || part.names.contains("btn") || part.names.contains("button")
}

/// Returns the text of a part in lower case, or nothing if that is too long for a button.
fn caption<'a>(outline: &'a Outline<'_>, part: &Part<'_>) -> Cow<'a, str> {
    if part.tag() == "input" && matches!(part.element.attribute("type"), Some("submit" | "button")) {
        return prefix(part.element.attribute("value").unwrap_or_default(), CAPTION_SIZE_MAX).to_lowercase().into();
    }
    Some(outline.lower(&part.pieces)).filter(|text| text.len() <= CAPTION_SIZE_MAX).unwrap_or_default().into()
}
