//! The visible page: its heading, its amounts and the buttons that buy.
//!
//! `outline` defines *parts* and *pieces*, and `layout` the *heading* and what is *foreign*. A *deferral* is a button such
//! as "Notify me" or "Coming soon", which puts the purchase off.

mod buttons;
mod buy_box;
mod choices;
mod details;
mod other_offers;
mod stock;

use std::ops::Range;

use scraper::Html;
use symphony_extract::{
    html::{Attributes as _, Deadline, Unreadable},
    locale::Locale,
    money::is_crossed_out,
    text::{prefix, text_of},
};
use symphony_model::stock::Stock;

use self::buttons::{buys, defers, works};
pub(crate) use self::{
    buy_box::{ButtonState, BuyBox},
    stock::Statement,
};
use super::{
    amounts::{self, VisibleAmount},
    hidden_content::Revealed,
    layout::Layout,
    outline::{Outline, Part, only},
    vocabulary::{BRAND, BRAND_NAME, CART, NOTICE, PRICE, PRICE_NAME, VARIANT_LABEL},
};
use crate::{entry::clean, metadata::Metadata, page_urls::PageUrls};

/// The greatest [`Page::distance`] of what stands beside the heading.
pub(crate) const NEAR_PIECES_MAX: usize = 60;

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
    /// The piece of a button such as "Notify me".
    pub(crate) deferral: Option<usize>,
    pub(crate) buy_box: Option<BuyBox>,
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
        let can_buy = buttons.iter().any(|part| works(&outline, part) && !defers(&outline, part));
        let button_parts: Vec<_> = buttons.iter().map(|part| part.index).collect();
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
            deferral: None,
            buy_box: None,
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
        page.deferral = page.find_deferral();
        page.buy_box = page.find_buy_box(&button_parts);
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
        let is_far = self.distance(amount.piece) > NEAR_PIECES_MAX
            && amount.piece.abs_diff(notice) > NEAR_PIECES_MAX / 3
            && self.deferral.is_none_or(|it| !(amount.piece..amount.piece + NEAR_PIECES_MAX / 3).contains(&it));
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

    /// Returns the amounts in some pieces, without those in teasers and navigation.
    fn own_amounts(&self, pieces: Range<usize>) -> impl Iterator<Item = &VisibleAmount> {
        let following = self.amounts.iter().skip(self.amounts.partition_point(|it| it.piece < pieces.start));
        following.take_while(move |it| it.piece < pieces.end).filter(|it| self.is_own(it.piece))
    }

    fn is_own(&self, piece: usize) -> bool {
        self.outline.pieces.get(piece).is_some_and(|it| !self.layout.is_foreign(it.owner))
    }

    fn is_link(&self, piece: usize) -> bool {
        self.outline.pieces.get(piece).is_some_and(|it| self.layout.is_linked(it.owner))
    }

    /// Returns whether the name of an element around a piece calls it a price.
    fn is_in_price(&self, piece: usize) -> bool {
        self.outline.around(piece).take(3).any(|it| PRICE_NAME.occur_in(&it.names))
    }

    /// Returns the amounts in teasers and navigation.
    pub(crate) fn foreign_amounts(&self) -> impl Iterator<Item = &VisibleAmount> {
        self.amounts
            .iter()
            .filter(|it| self.outline.around(it.piece).next().is_some_and(|part| self.layout.is_foreign(part.index)))
    }
}
