//! The visible page: its heading, its amounts and the buttons that buy.

mod details;
mod stock;

use scraper::Html;
use symphony_model::stock::Stock;

use self::stock::Statement;
use super::{
    amounts::{self, VisibleAmount},
    hidden_content::Revealed,
    layout::Layout,
    outline::{Outline, Part, only},
    vocabulary::{BUY, BUY_NAME, CART, NOTICE},
};
use crate::{
    html::{Deadline, Unreadable},
    locale::Locale,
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
    /// The nearest statement about the stock.
    pub(crate) statement: Option<Statement>,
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
        let can_buy = buttons.iter().any(|part| !outline.ancestors(part.index).take(3).any(is_disabled));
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
            statement: None,
            own: Vec::new(),
        };
        own.sort_by_key(|piece| page.distance(*piece));
        own.truncate(3000);
        page.own = own;

        let identifiers = page_urls.identifiers();
        let skus = page.find_skus().take(10).collect::<Vec<_>>();
        page.sku = skus.iter().find(|sku| identifiers.contains(sku)).or(skus.first()).cloned();
        page.statement = page.find_statement();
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
        self.statement.is_some_and(|it| it.stock == Stock::OutOfStock)
    }

    /// Returns whether the text about the subject is too short for an article.
    pub(crate) fn is_brief(&self) -> bool {
        self.own.iter().map(|piece| self.outline.text(&only(*piece)).len()).sum::<usize>() < 1500
    }

    /// Returns the amounts in teasers and navigation.
    pub(crate) fn foreign_amounts(&self) -> impl Iterator<Item = &VisibleAmount> {
        self.amounts
            .iter()
            .filter(|it| self.outline.around(it.piece).next().is_some_and(|part| self.layout.is_foreign(part.index)))
    }
}

fn is_disabled(part: &Part<'_>) -> bool {
    part.element.attr("disabled").is_some()
        || part.element.attr("aria-disabled") == Some("true")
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
    let is_labelled = |name| part.element.attr(name).is_some_and(|it| BUY.occur_in(&prefix(it, 60).to_lowercase()));
    let is_named = || BUY_NAME.occur_in(&part.names);
    let buys = match says_buy {
        // A plain link such as "How to buy" or "Buy gift cards" leads elsewhere.
        Some((before, after)) => {
            is_button
                || is_named()
                || part.element.attr("role") == Some("button")
                || (part.tag() == "a" && before.len() + after.len() <= 5)
        }
        None if is_button => is_named() || ["value", "aria-label", "alt"].into_iter().any(is_labelled),
        None => part.tag() == "a" && text.is_empty() && is_named(),
    };
    buys && part.element.attr("type") != Some("hidden") && Stock::from_statement(text) != Some(Stock::OutOfStock)
}
