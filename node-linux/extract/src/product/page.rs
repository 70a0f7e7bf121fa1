//! The visible page, and what it states about its subject besides the price.

use scraper::Html;

use super::{
    address::Addresses,
    amounts::{self, Amount},
    entry::{self, clean, gtin, web_address},
    layout::Layout,
    metadata::Metadata,
    outline::{Outline, Part, only, prefix},
    vocabulary::{BRAND, BUY, BUY_NAME, CART, CONDITION, GTIN, IN_STOCK, NOTICE, PREORDER, SKU, SOLD_OUT},
    words::Words,
};
use crate::{
    html::{Deadline, Unreadable},
    locale::Locale,
    text::text_of,
};

/// The greatest [`Page::distance`] of what stands beside the heading.
pub(super) const NEAR: usize = 60;

/// The visible content of a page.
pub(super) struct Page<'a> {
    pub(super) outline: Outline<'a>,
    pub(super) layout: Layout,
    pub(super) amounts: Vec<Amount>,
    /// The pieces at which the buttons stand that buy the subject of the page.
    pub(super) buttons: Vec<usize>,
    /// Whether one of the buttons is not a link to another page.
    pub(super) has_own_button: bool,
    /// Whether one of the buttons is not disabled.
    can_buy: bool,
    /// The shop's identifier, as the page shows it. One that is also in the address is preferred to a nearer one.
    pub(super) sku: Option<String>,
    /// The nearest statement about the stock.
    pub(super) availability: Option<&'static str>,
    /// The pieces that are not foreign, the nearest to the heading first.
    own: Vec<usize>,
}

impl<'a> Page<'a> {
    pub(super) fn of(
        html: &'a Html,
        metadata: &Metadata<'_>,
        addresses: &Addresses,
        locale: &Locale<'_>,
        deadline: Deadline,
    ) -> Result<Self, Unreadable> {
        let outline = Outline::of(html, deadline)?;
        let amounts = amounts::find(&outline, locale, deadline)?;
        let layout = Layout::of(&outline, &amounts, metadata, addresses, deadline)?;
        let buttons = outline.parts.iter().filter(|part| !layout.is_foreign(part.index) && buys(&outline, part));
        let buttons: Vec<_> = buttons.take(100).collect();
        let has_own_button = buttons.iter().any(|part| !layout.is_linked(part.index));
        let can_buy = buttons.iter().any(|part| !outline.lineage(part.index).take(3).any(is_disabled));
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
            sku: None,
            availability: None,
            own: Vec::new(),
        };
        own.sort_by_key(|piece| page.distance(*piece));
        own.truncate(3000);
        page.own = own;
        let (identifiers, skus) = (addresses.identifiers(), page.find_skus().take(10).collect::<Vec<_>>());
        page.sku = skus.iter().find(|sku| identifiers.contains(sku)).or(skus.first()).cloned();
        page.availability = page.find_availability();
        Ok(page)
    }

    pub(super) fn heading(&self) -> Option<&Part<'a>> {
        self.outline.parts.get(self.layout.heading?)
    }

    pub(super) fn name(&self) -> Option<String> {
        let heading = self.heading()?;
        // A heading with many texts also holds buttons or badges.
        if heading.pieces.len() > 4 {
            clean(self.outline.text(&only(heading.pieces.start)))
        } else {
            clean(&text_of(heading.element))
        }
    }

    /// Returns how many pieces of text lie between the heading and a piece. Those above the heading count threefold.
    pub(super) fn distance(&self, piece: usize) -> usize {
        let heading = self.heading().map_or(0..0, |heading| heading.pieces.clone());
        piece.saturating_sub(heading.end) + 3 * heading.start.saturating_sub(piece)
    }

    /// Returns whether the heading announces the cart, or an error, a login or the like where nothing can be bought.
    pub(super) fn is_notice(&self) -> bool {
        let is_main = |part: &&Part<'_>| part.tag() == "h1" && !self.layout.is_foreign(part.index);
        let mut headings = self.heading().into_iter().chain(self.outline.parts.iter().find(is_main));
        headings.any(|heading| {
            let text = prefix(self.outline.lower(&heading.pieces), 200);
            CART.strip(text).is_some_and(|rest| !rest.contains(char::is_alphabetic))
                || (self.buttons.is_empty() && NOTICE.occur_in(text))
        })
    }

    /// Returns the amounts in teasers and navigation.
    pub(super) fn foreign_amounts(&self) -> impl Iterator<Item = &Amount> {
        self.amounts
            .iter()
            .filter(|it| self.outline.around(it.piece).next().is_some_and(|part| self.layout.is_foreign(part.index)))
    }

    /// Returns the SKU that attributes state, if they all agree.
    pub(super) fn stated_sku(&self) -> Option<String> {
        let parts = self.outline.parts.iter().filter(|part| !self.layout.is_foreign(part.index));
        let mut values = parts.filter_map(|part| {
            let get = |name| part.element.attr(name);
            let is_named = get("name").or(get("itemprop")) == Some("sku");
            get("data-sku").or(get("data-product-sku")).or(get("value").or(get("content")).filter(|_| is_named))
        });
        let first = values.next()?;
        clean(first).filter(|_| first.len() <= 40 && values.all(|it| it == first))
    }

    /// Returns whether a code is a word of the text about the subject.
    pub(super) fn shows(&self, code: &str) -> bool {
        self.own.iter().any(|piece| {
            let text = self.outline.text(&only(*piece));
            text.split_once(code).is_some_and(|(before, after)| {
                !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
            })
        })
    }

    fn find_availability(&self) -> Option<&'static str> {
        let is_near =
            |piece: &&usize| self.distance(**piece) <= NEAR || self.buttons.iter().any(|it| it.abs_diff(**piece) <= 10);
        self.own.iter().filter(is_near).find_map(|piece| {
            let text = Some(self.outline.lower(&only(*piece)))
                .filter(|text| text.chars().count() <= 50 && !CONDITION.occur_in(text))?;
            // Beside a button that works, such a phrase is about another size or another store.
            if SOLD_OUT.occur_in(text) {
                return (!self.can_buy).then_some(entry::OUT_OF_STOCK);
            }

            let stock = [(&PREORDER, entry::PREORDER), (&IN_STOCK, entry::IN_STOCK)];
            stock.into_iter().find(|(words, _)| words.occur_in(text)).map(|(_, it)| it)
        })
    }

    /// Returns the identifiers that are labelled as the shop's, or in an element named `sku`, the nearest first.
    fn find_skus(&self) -> impl Iterator<Item = String> {
        self.own.iter().filter_map(|piece| {
            let is_named =
                || self.outline.around(*piece).next().is_some_and(|part| part.names.split(' ').any(|it| it == "sku"));
            let value = self
                .value_of(&SKU, *piece)
                .or_else(|| Some(self.outline.text(&only(*piece))).filter(|it| !it.contains(' ') && is_named()))?;
            let mut words = value.split(' ');
            let code = words.next()?.trim_matches(|char: char| !char.is_alphanumeric());
            // A code may have spaces, but is no sentence.
            let is_spaced = value.len() <= 24
                && value.chars().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || " -./".contains(it));
            let code = if is_spaced { value.trim_end_matches('.') } else { code };
            ((3..=40).contains(&code.len()) && code.contains(|char: char| char.is_ascii_digit()))
                .then(|| clean(code))?
        })
    }

    pub(super) fn gtin(&self) -> Option<String> {
        self.own.iter().find_map(|piece| gtin(self.value_of(&GTIN, *piece)?.split([' ', ',']).next()?))
    }

    pub(super) fn brand(&self) -> Option<String> {
        self.own.iter().find_map(|piece| {
            let label = self.outline.lower(&only(*piece));
            let rest = BRAND.strip(label)?.trim_start();
            let is_cell = self.outline.around(*piece).take(2).any(|part| matches!(part.tag(), "td" | "th" | "dt"));
            let is_label = rest.starts_with([':', '：']) || (rest.is_empty() && is_cell);
            clean(self.value_of(&BRAND, *piece).filter(|it| is_label && it.len() <= 40)?)
        })
    }

    /// Returns the first image that is described with the words of the heading.
    pub(super) fn image(&self, addresses: &Addresses) -> Option<url::Url> {
        let name = prefix(self.outline.text(&self.heading()?.pieces), 30);
        let images = self.outline.parts.iter().filter(|it| it.tag() == "img" && !self.layout.is_foreign(it.index));
        let mut images = images.filter(|it| it.element.attr("alt").is_some_and(|alt| alt.contains(name)));
        images.find_map(|it| {
            ["data-src", "src"].into_iter().find_map(|name| web_address(it.element.attr(name)?, &addresses.base))
        })
    }

    /// Returns an identifier from the address, and whether an attribute or a text of the page repeats it.
    pub(super) fn identifier(&self, html: &Html, addresses: &Addresses) -> Option<(String, bool)> {
        let identifiers = addresses.identifiers();
        let name = self.heading().map_or("", |heading| prefix(self.outline.lower(&heading.pieces), 400));
        // Words of the name, such as a model or a size, do not identify the product in the shop.
        let identifiers: Vec<_> =
            identifiers.iter().filter(|it| !name.contains(&it.to_ascii_lowercase())).take(5).collect();
        let first = identifiers.first()?;
        let forms: Vec<&str> = identifiers.iter().flat_map(|it| [it.as_str(), last_number(it)]).collect();
        let attributes = html.root_element().descendent_elements().flat_map(|element| element.value().attrs());
        let repeated = attributes.filter_map(|(_, value)| forms.iter().position(|form| *form == value)).min();
        let repeated = repeated.and_then(|at| forms.get(at));
        Some((repeated.map_or(first.as_str(), |it| it).to_owned(), repeated.is_some()))
    }

    /// Returns the text after a label that starts a piece or follows a mark. The text may be the next piece.
    fn value_of(&self, labels: &Words, piece: usize) -> Option<&str> {
        let is_filler = |char: char| char.is_whitespace() || ":：.#-–№".contains(char);
        let (before, after) = labels.find(Some(self.outline.lower(&only(piece))).filter(|it| it.len() <= 100)?)?;
        if before.trim_end().ends_with(char::is_alphabetic) {
            return None;
        }
        let text = self.outline.text(&only(piece));
        let rest = text.get(text.len() - after.len()..)?;
        let values = [rest, self.outline.text(&only(piece + 1)), self.outline.text(&only(piece + 2))];
        values.into_iter().map(|it| it.trim_start_matches(is_filler)).find(|it| !it.is_empty())
    }
}

fn is_disabled(part: &Part<'_>) -> bool {
    part.element.attr("disabled").is_some()
        || part.element.attr("aria-disabled") == Some("true")
        || part.names.contains("disabled")
}

/// Returns the number at the end of a word if it is long enough for an identifier, and else the word.
fn last_number(word: &str) -> &str {
    word.rsplit(char::is_alphabetic).next().filter(|number| number.len() >= 4).unwrap_or(word)
}

fn buys(outline: &Outline<'_>, part: &Part<'_>) -> bool {
    let is_button = matches!(part.tag(), "button" | "input")
        || part.names.contains("btn")
        || part.names.contains("button")
        || part.element.attr("role") == Some("button");
    let text = outline.lower(&part.pieces);
    let is_named = BUY_NAME.occur_in(&part.names);
    if !(is_button || part.tag() == "a" || (is_named && BUY.occur_in(text)))
        || text.len() > 60
        || part.element.attr("type") == Some("hidden")
        || SOLD_OUT.occur_in(text)
    {
        return false;
    }
    let is_labelled = |name| part.element.attr(name).is_some_and(|it| BUY.occur_in(&prefix(it, 60).to_lowercase()));
    // A plain link such as "How to buy" or "Buy gift cards" leads elsewhere.
    let is_plain_link = !is_button && BUY.find(text).is_some_and(|(before, after)| before.len() + after.len() > 5);
    (BUY.occur_in(text) && !is_plain_link)
        || (is_named && (is_button || text.is_empty() || BUY.occur_in(text)))
        || (is_button && ["value", "aria-label", "alt"].into_iter().any(is_labelled))
}
