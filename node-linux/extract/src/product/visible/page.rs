//! The visible page: its heading, its amounts and the buttons that buy.

mod details;
mod stock;

use std::ops::Range;

use scraper::Html;
use symphony_model::stock::Stock;

pub(crate) use self::stock::Statement;
use super::{
    amounts::{self, VisibleAmount},
    hidden_content::Revealed,
    layout::Layout,
    outline::{Outline, Part, only},
    vocabulary::{BRAND, BRAND_NAME, BUY, BUY_NAME, CART, NOTICE, PRICE, PRICE_NAME, VARIANT_LABEL},
};
use crate::{
    html::{Attributes as _, Deadline, Unreadable},
    locale::Locale,
    money::is_crossed_out,
    product::{entry::clean, metadata::Metadata, page_urls::PageUrls},
    text::{prefix, text_of},
};

/// The greatest [`Page::distance`] of what stands beside the heading.
pub(crate) const NEAR: usize = 60;

/// The visible content of a page.
pub(crate) struct Page<'a> {
    pub(crate) outline: Outline<'a>,
    pub(crate) layout: Layout,
    pub(crate) amounts: Vec<VisibleAmount>,
    /// The pieces at which the buttons stand that buy the subject of the page.
    pub(crate) buttons: Vec<usize>,
    /// Whether one of the buttons is not a link to another page.
    pub(crate) has_own_button: bool,
    /// Whether one of the buttons is not disabled.
    pub(crate) can_buy: bool,
    /// The shop's identifier, as the page shows it. One that is also in the URL is preferred to a nearer one.
    pub(crate) sku: Option<String>,
    /// Whether the heading announces the cart, or an error, a login or the like where nothing can be bought.
    pub(crate) is_notice: bool,
    /// The statements about the stock, the likeliest first.
    pub(crate) statements: Vec<Statement>,
    /// The pieces that are not foreign, the nearest to the heading first.
    pub(crate) own: Vec<usize>,
}

impl<'a> Page<'a> {
    pub(crate) fn new(
        html: &'a Html,
        metadata: &Metadata<'a>,
        page_urls: &PageUrls,
        locale: &Locale<'_>,
        deadline: Deadline,
    ) -> Result<Self, Unreadable> {
        let outline = Outline::new(html, Revealed::new(metadata), deadline)?;
        let amounts = amounts::find(&outline, locale, deadline)?;
        let layout = Layout::new(&outline, &amounts, metadata, page_urls, deadline)?;
        let buttons = outline.parts.iter().filter(|part| !layout.is_foreign(part.index) && buys(&outline, part));
        let buttons: Vec<_> = buttons.take(100).collect();
        let has_own_button = buttons.iter().any(|part| !layout.is_linked(part.index));
        let can_buy = buttons.iter().any(|part| works(&outline, part));
        let buttons = buttons.iter().map(|part| part.pieces.start).collect();
        let own = outline.pieces.iter().enumerate().filter(|(_, piece)| !layout.is_foreign(piece.owner));
        let mut own: Vec<_> = own.map(|(index, _)| index).collect();
        let mut page = Self {
            outline,
            layout,
            amounts,
            buttons,
            has_own_button,
            can_buy,
            is_notice: false,
            sku: None,
            statements: Vec::new(),
            own: Vec::new(),
        };
        own.sort_by_key(|piece| page.distance(*piece));
        own.truncate(3000);
        page.own = own;

        let identifiers = page_urls.identifiers();
        let skus = page.find_skus().take(10).collect::<Vec<_>>();
        page.sku = skus.iter().find(|sku| identifiers.contains(sku)).or(skus.first()).cloned();
        page.statements = page.find_statements();
        page.is_notice = page.has_notice_heading();
        Ok(page)
    }

    pub(crate) fn heading(&self) -> Option<&Part<'a>> {
        self.outline.parts.get(self.layout.heading?)
    }

    pub(crate) fn name(&self) -> Option<String> {
        let heading = self.heading()?;
        // A heading with many texts also holds buttons or badges.
        if heading.pieces.len() > 4 {
            clean(self.outline.text(&only(heading.pieces.start)))
        } else {
            clean(&text_of(heading.element))
        }
    }

    /// Returns how many pieces of text lie between the heading and a piece. Those above the heading count threefold.
    pub(crate) fn distance(&self, piece: usize) -> usize {
        let heading = self.heading().map_or(0..0, |heading| heading.pieces.clone());
        piece.saturating_sub(heading.end) + 3 * heading.start.saturating_sub(piece)
    }

    fn has_notice_heading(&self) -> bool {
        let is_main = |part: &&Part<'_>| part.tag() == "h1" && !self.layout.is_foreign(part.index);
        let mut headings = self.heading().into_iter().chain(self.outline.parts.iter().find(is_main));
        headings.any(|heading| {
            let text = prefix(self.outline.lower(&heading.pieces), 200);
            CART.strip(text).is_some_and(|rest| !rest.contains(char::is_alphabetic))
                || (self.buttons.is_empty() && NOTICE.occur_in(text))
        })
    }

    pub(crate) fn is_sold_out(&self) -> bool {
        self.statement().is_some_and(|it| it.stock == Stock::OutOfStock)
    }

    /// Returns whether the text about the subject is too short for an article.
    pub(crate) fn is_brief(&self) -> bool {
        self.own.iter().map(|piece| self.outline.text(&only(*piece)).len()).sum::<usize>() < 1500
    }

    /// Returns whether an amount stands apart from the offer of a product that cannot be bought: far from the heading, or
    /// in a box of its own that starts with a title.
    pub(crate) fn is_of_neighbour(&self, amount: &VisibleAmount) -> bool {
        let notice = self.statement().map(|it| it.piece).or(self.heading().map(|it| it.pieces.start)).unwrap_or(0);
        let is_apart = |it: &&Part<'_>| !self.layout.holds_heading(it) && it.pieces.start > notice;
        let has_title = |part: &Part<'_>| {
            let first = self.amounts.get(self.amounts.partition_point(|it| it.piece < part.pieces.start));
            let before = part.pieces.start..first.unwrap_or(amount).pieces.start;
            let is_title = |it: &Part<'_>| it.is_heading() || self.layout.is_linked(it.index);
            let starts_with_title = self.outline.around(before.start).take(2).any(is_title);
            let is_label = PRICE.occur_in(self.outline.lower(&before)) || PRICE_NAME.occur_in(&part.names);
            let opener = VARIANT_LABEL.strip(self.outline.lower(&only(before.start)));
            let is_choice = opener.is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
            !is_label && !is_choice && !self.is_brand(&before) && before.len() >= if starts_with_title { 1 } else { 2 }
        };
        let is_far = self.distance(amount.piece) > NEAR && amount.piece.abs_diff(notice) > NEAR / 3;
        is_far || self.outline.around(amount.piece).take_while(is_apart).any(has_title)
    }

    /// Returns whether some pieces name only a brand: "Brand: Acme", a link to `/brands/acme`, or "Acme" below the
    /// heading "Acme kettle".
    fn is_brand(&self, pieces: &Range<usize>) -> bool {
        let first = self.outline.lower(&only(pieces.start));
        let says_brand = |text: &str| BRAND_NAME.occur_in(text) || BRAND.occur_in(text);
        let leads_to_brand = |url: &str| url.trim_end_matches('/').rsplit('/').take(2).any(says_brand);
        let is_marked = |it: &Part<'_>| {
            it.pieces == *pieces && (says_brand(&it.names) || it.element.attribute("href").is_some_and(leads_to_brand))
        };
        let rest_of_heading = self.heading().and_then(|it| self.outline.lower(&it.pieces).strip_prefix(first));
        let opens_heading = !first.contains(' ') && rest_of_heading.is_some_and(|it| it.starts_with(' '));
        match pieces.len() {
            1 => opens_heading || self.outline.around(pieces.start).take(3).any(is_marked),
            2 => BRAND.strip(first).is_some_and(|rest| !rest.contains(char::is_alphanumeric)),
            _ => false,
        }
    }

    pub(crate) fn is_crossed_out(&self, amount: &VisibleAmount) -> bool {
        self.outline.around(amount.piece).take(3).any(|it| is_crossed_out(it.element))
    }

    /// Returns the amounts in teasers and navigation.
    pub(crate) fn foreign_amounts(&self) -> impl Iterator<Item = &VisibleAmount> {
        self.amounts
            .iter()
            .filter(|it| self.outline.around(it.piece).next().is_some_and(|part| self.layout.is_foreign(part.index)))
    }
}

/// Returns whether a button is enabled. It may be a box around the real one.
fn works(outline: &Outline<'_>, button: &Part<'_>) -> bool {
    let inside = outline.parts.iter().take(button.end).skip(button.index).take(10);
    let is_same_button = |it: &&Part<'_>| it.pieces == button.pieces && it.tag() == "button";
    !outline.ancestors(button.index).take(3).chain(inside.filter(is_same_button)).any(is_disabled)
}

fn is_disabled(part: &Part<'_>) -> bool {
    part.element.attribute("disabled").is_some()
        || part.element.attribute("aria-disabled") == Some("true")
        || part.names.contains("disabled")
}

fn buys(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let text = outline.lower(&part.pieces);
    if text.len() > 60 {
        return false;
    }

    let says_buy = BUY.find(text);
    let is_button =
        matches!(part.tag(), "button" | "input") || part.names.contains("btn") || part.names.contains("button");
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
