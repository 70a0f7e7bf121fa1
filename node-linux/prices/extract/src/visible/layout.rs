//! Divides a page into its subject and the rest: finds the heading, the navigation and the teasers of other products.
//!
//! The *heading* is the element that is most like the title of the page. Its score is that similarity, from 0 to 1. An
//! `h1` gains 0.5, and any element gains 0.15 if an amount follows within 10 pieces. In the navigation or the logo, the
//! score is divided by 4. So an `h1` with a similarity of 0.6 above a price has 1.25, and wins over a breadcrumb that
//! repeats the title exactly.
//!
//! A *teaser* is a small box that presents another product with its price. Teasers, the navigation and boxes such as
//! "Related products" are *foreign*: they are not about the subject. `outline` defines parts and pieces.

use std::collections::HashMap;

use symphony_extract::html::{Attributes as _, Deadline, Unreadable};
use symphony_model::text::Phrases;

use super::{
    amounts::VisibleAmount,
    outline::{Outline, Part, Piece, only},
    vocabulary::{BUY, CARD_NAME, FOREIGN_NAME, OTHER_OFFERS, UPSELL_NAME},
};
use crate::{
    metadata::Metadata,
    page_urls::PageUrls,
    similarity::{similarity, word_set},
};

/// Most pieces of text in a teaser.
const TEASER_PIECES_MAX: usize = 80;

/// Longest heading, in bytes.
const HEADING_SIZE_MAX: usize = 400;

static TITLE_NAME: Phrases = Phrases::new("title|name|heading");
static LOGO_NAME: Phrases = Phrases::new("logo|site title|site name");

/// The roles of the parts of a page.
pub(crate) struct Layout {
    /// The part that names the subject of the page.
    pub(crate) heading: Option<usize>,
    /// Whether the heading has nothing in common with the titles of the page.
    pub(crate) has_stray_heading: bool,
    /// The pieces at which the teasers start.
    pub(crate) teasers: Vec<usize>,
    /// For each part, whether it is navigation or belongs to another product.
    foreign: Vec<bool>,
    /// For each part, whether it is in a link to another page.
    linked: Vec<bool>,
}

/// What a part has inside.
#[derive(Clone, Copy, Default)]
struct Content {
    amount: bool,
    image: bool,
    button: bool,
    linked_text: bool,
    heading: bool,
    link: bool,
    linked_image: bool,
    linked_title: bool,
}

impl Layout {
    pub(crate) fn new(
        outline: &Outline<'_>,
        amounts: &[VisibleAmount],
        metadata: &Metadata<'_>,
        page_urls: &PageUrls,
        deadline: Deadline,
    ) -> Result<Self, Unreadable> {
        let mut linked: Vec<bool> = Vec::new();
        let mut marked = Vec::new();
        for part in &outline.parts {
            if part.index.is_multiple_of(256) {
                deadline.check()?;
            }
            let leaves =
                || part.tag() == "a" && part.element.attribute("href").is_some_and(|it| page_urls.leads_elsewhere(it));
            linked.push(is_set(&linked, part.parent) || leaves());
            marked.push(matches!(part.tag(), "nav" | "footer" | "dialog") || FOREIGN_NAME.occur_in(&part.names));
        }

        let mut layout =
            Self { heading: None, has_stray_heading: false, teasers: Vec::new(), foreign: Vec::new(), linked };
        if let Some((heading, similarity)) = layout.find_heading(outline, amounts, metadata, &marked) {
            layout.heading = Some(heading);
            layout.has_stray_heading = similarity < 0.15 && metadata.title.is_some();
        }
        deadline.check()?;

        let contents = layout.contents(outline, amounts);
        let is_teaser = layout.find_teasers(outline, &contents);
        layout.mark_other_offers(outline, amounts, &contents, &mut marked);
        for ((part, marked), is_teaser) in outline.parts.iter().zip(marked).zip(is_teaser) {
            // The names of the outermost elements describe the state of the page, as in `modal-open`.
            let is_frame = matches!(part.tag(), "html" | "body") || layout.holds_heading(part);
            let is_masthead = part.tag() == "header" && layout.heading.is_some_and(|heading| part.index < heading);
            layout
                .foreign
                .push(!is_frame && (marked || is_teaser || is_masthead || is_set(&layout.foreign, part.parent)));
            if is_teaser {
                layout.teasers.push(part.pieces.start);
            }
        }
        Ok(layout)
    }

    pub(crate) fn is_foreign(&self, part: usize) -> bool {
        is_set(&self.foreign, Some(part))
    }

    pub(crate) fn is_linked(&self, part: usize) -> bool {
        is_set(&self.linked, Some(part))
    }

    pub(crate) fn holds_heading(&self, part: &Part<'_>) -> bool {
        self.heading.is_some_and(|heading| part.contains(heading))
    }

    /// Returns the part that is most like the title of the page, with a preference for headings, and its similarity.
    fn find_heading(
        &self,
        outline: &Outline<'_>,
        amounts: &[VisibleAmount],
        metadata: &Metadata<'_>,
        marked: &[bool],
    ) -> Option<(usize, f64)> {
        let titles = metadata.titles();
        let titles = titles.each_ref().map(|title| word_set(title));
        let site = metadata.get("og:site_name").unwrap_or_default().to_lowercase();
        // Some pages use `h1` for every entry of a menu.
        let h1_bonus = if outline.parts.iter().filter(|part| part.tag() == "h1").count() > 5 { 0.2 } else { 0.5 };
        let mut best = None;
        let mut best_score = 0.0;
        let mut priced = Vec::new();
        for part in &outline.parts {
            let text = outline.lower(&part.pieces);
            let is_leaf = part.pieces.len() == 1 && part.end == part.index + 1;
            let is_titled = part.pieces.len() <= 4 && TITLE_NAME.occur_in(&part.names);
            if !(is_leaf || is_titled || part.is_heading())
                || !(1..=HEADING_SIZE_MAX).contains(&text.len())
                || text == site
            {
                continue;
            }
            let is_link = |piece| outline.pieces.get(piece).is_some_and(|it: &Piece| self.is_linked(it.owner));
            if part.pieces.clone().all(is_link) {
                continue;
            }

            let words = word_set(text);
            let similarity = titles.iter().map(|title| similarity(&words, title)).fold(0.0, f64::max);
            let next = amounts.get(amounts.partition_point(|it| it.piece < part.pieces.end));
            let is_priced = next.is_some_and(|it| it.piece < part.pieces.end + 10);
            if is_priced && (part.tag() == "h2" || (is_titled && part.names.contains("product"))) {
                priced.push((part.index, similarity));
            }

            let score = match part.tag() {
                "h1" => similarity + h1_bonus,
                "h2" | "h3" if similarity >= 0.3 => similarity + 0.15,
                _ if is_titled && part.names.contains("product") && similarity >= 0.3 => similarity + 0.15,
                _ if is_titled && similarity >= 0.4 => similarity,
                _ if similarity >= 0.5 => similarity - 0.2,
                _ => continue,
            } + if is_priced { 0.15 } else { 0.0 };
            let is_aside = |it: &Part<'_>| {
                is_set(marked, Some(it.index)) && it.tag() != "body"
                    || LOGO_NAME.occur_in(&it.names) && it.pieces.len() < 4
            };
            let score = if outline.ancestors(part.index).take(4).any(is_aside) { score / 4.0 } else { score };
            if score > best_score {
                best = Some((part.index, similarity));
                best_score = score;
            }
        }
        // Where every page has the title of the shop, the only heading before an amount stands in.
        best.or(priced.first().copied().filter(|_| priced.len() == 1))
    }

    /// Marks the boxes whose name or title announces other offers.
    fn mark_other_offers(
        &self,
        outline: &Outline<'_>,
        amounts: &[VisibleAmount],
        contents: &[Content],
        marked: &mut [bool],
    ) {
        let heading = self.heading.and_then(|it| outline.parts.get(it)).map_or(0..0, |it| it.pieces.clone());
        // The product's own price may stand in a box that also advertises a membership.
        let first = amounts.iter().map(|it| it.piece).find(|it| (heading.end..heading.end + 20).contains(it));
        for ((part, content), mark) in outline.parts.iter().zip(contents).zip(marked.iter_mut()) {
            let may_be_own =
                || first.is_some_and(|it| part.pieces.contains(&it)) && !content.linked_image && !content.linked_title;
            *mark |= part.names.contains("sell") && UPSELL_NAME.occur_in(&part.names) && !may_be_own();
        }
        if OTHER_OFFERS.occur_in(outline.lower(&heading)) {
            return;
        }

        let has_amount = |part: &Part<'_>| contents.get(part.index).is_some_and(|it| it.amount);
        for piece in 0..outline.pieces.len() {
            let text = outline.lower(&only(piece));
            let is_control = || outline.around(piece).take(2).any(|it| matches!(it.tag(), "a" | "button"));
            if text.len() > 90 || !OTHER_OFFERS.occur_in(text) || is_control() {
                continue;
            }
            let titled = outline.around(piece).take_while(|it| it.pieces.start == piece).find(|it| has_amount(it));
            // A badge may precede the product's own price.
            let is_title = || first != Some(piece + 1) || outline.around(piece).take(2).any(Part::is_heading);
            if let Some(mark) = titled.filter(|_| is_title()).and_then(|it| marked.get_mut(it.index)) {
                *mark = true;
            }

            let title = outline.around(piece).take(2).find(|it| it.is_heading());
            if let Some(title) = title.filter(|_| titled.is_none() && piece >= heading.end) {
                self.mark_unboxed_section(outline, title, marked);
            }
        }
    }

    /// Marks the links and amounts that follow a title such as `<h2>Alternatives</h2>` without a box around them. A box
    /// that opens with no link ends them, because it may be that of the product.
    fn mark_unboxed_section(&self, outline: &Outline<'_>, title: &Part<'_>, marked: &mut [bool]) {
        let parts = std::iter::successors(outline.parts.get(title.end), |part| outline.parts.get(part.end));
        let siblings =
            parts.take(TEASER_PIECES_MAX).take_while(|it| it.parent == title.parent && it.tag() != title.tag());
        let mut follows_link = false;
        for part in siblings.filter(|part| !part.pieces.is_empty()) {
            let is_link = self.starts_with_link(outline, part);
            let is_one_text = part.pieces.len() == 1;
            if !(is_link || (follows_link && is_one_text)) {
                return;
            }
            follows_link = is_one_text;
            marked.get_mut(part.index).into_iter().for_each(|mark| *mark = true);
        }
    }

    /// Returns for each part whether it is a teaser: a box with an amount that has a linked title or similar siblings.
    fn find_teasers(&self, outline: &Outline<'_>, contents: &[Content]) -> Vec<bool> {
        let boxes = outline.parts.iter().zip(contents);
        let boxes: Vec<_> = boxes
            .filter(|(part, it)| it.amount && part.pieces.len() <= TEASER_PIECES_MAX && !self.holds_heading(part))
            .collect();
        let starts_with_link = |part: &Part<'_>| self.starts_with_link(outline, part);
        let starts_with_image = |part: &Part<'_>| {
            let inside = contents.iter().take(part.end).skip(part.index).take(50);
            let link = (part.index..).zip(inside).find(|(index, _)| self.is_linked(*index));
            link.is_some_and(|(_, content)| content.image)
        };
        let is_titled = |part: &Part<'_>, it: &Content| it.heading || it.linked_image || starts_with_link(part);
        let kind = |part: &Part<'_>| {
            let names = if is_element_of_list(part) { "" } else { &part.names };
            (part.parent, part.tag().to_owned(), names.to_owned())
        };
        // For each kind of box: how many have a title, and how many a title, an image or a button.
        let mut siblings: HashMap<_, (usize, usize)> = HashMap::new();
        for (part, content) in &boxes {
            let (titled, pictured) = siblings.entry(kind(part)).or_default();
            *titled += usize::from(is_titled(part, content));
            *pictured += usize::from(is_titled(part, content) || content.image || content.button);
        }

        let mut is_teaser = vec![false; contents.len()];
        // The boxes are visited backwards, so inner ones come first. This is the latest teaser found; at first, no part.
        let mut next_teaser = usize::MAX;
        for (part, content) in boxes.into_iter().rev() {
            let (titled, pictured) = siblings.get(&kind(part)).copied().unwrap_or_default();
            let is_card = is_element_of_list(part) || part.names == "product " || CARD_NAME.occur_in(&part.names);
            let is_in_grid = pictured >= 3
                && (content.image || content.button || is_titled(part, content))
                && (is_card || !part.contains(next_teaser) || part.pieces.len() <= 15);
            let is_in_pair = titled >= 2 && is_titled(part, content) && part.pieces.len() <= 30;
            let is_link = content.linked_title
                || (starts_with_link(part) && (is_card || starts_with_image(part)))
                || (is_card && content.linked_text && starts_with_image(part));
            // A box around a teaser may also hold the price of the page's product.
            let is_innermost = !part.contains(next_teaser);
            if let Some(flag) = is_teaser.get_mut(part.index)
                && (is_in_grid || (is_innermost && (is_in_pair || (is_link && part.pieces.len() <= 15))))
            {
                *flag = true;
                next_teaser = part.index;
            }
        }

        self.mark_unboxed_lists(outline, contents, &mut is_teaser);
        is_teaser
    }

    /// Marks the entries of a list that has no boxes as teasers.
    fn mark_unboxed_lists(&self, outline: &Outline<'_>, contents: &[Content], is_teaser: &mut [bool]) {
        // A list without boxes is a row of linked headings. All that follows the first belongs to the list.
        let is_entry =
            |part: &Part<'_>| part.is_heading() && self.starts_with_link(outline, part) && !part.pieces.is_empty();
        let mut rows: HashMap<_, (usize, usize)> = HashMap::new();
        for part in outline.parts.iter().filter(|part| is_entry(part)) {
            rows.entry(part.parent).or_insert((part.index, 0)).1 += 1;
        }
        for ((part, content), flag) in outline.parts.iter().zip(contents).zip(is_teaser) {
            let is_in_row = || rows.get(&part.parent).is_some_and(|(first, count)| *count >= 3 && part.index >= *first);
            *flag |= (content.amount || content.button) && is_in_row() && !self.holds_heading(part);
        }
    }

    fn starts_with_link(&self, outline: &Outline<'_>, part: &Part<'_>) -> bool {
        outline.around(part.pieces.start).next().is_some_and(|it| self.is_linked(it.index))
    }

    fn contents(&self, outline: &Outline<'_>, amounts: &[VisibleAmount]) -> Vec<Content> {
        let mut contents = vec![Content::default(); outline.parts.len()];
        for piece in amounts.iter().filter_map(|amount| outline.pieces.get(amount.piece)) {
            if let Some(content) = contents.get_mut(piece.owner) {
                content.amount = true;
            }
        }

        for part in outline.parts.iter().rev() {
            let Some(it) = contents.get_mut(part.index) else { continue };
            let link = self.is_linked(part.index);
            it.link |= link;
            it.image |= part.tag() == "img";
            it.button |= part.pieces.len() == 1
                && matches!(part.tag(), "button" | "a")
                && BUY.occur_in(outline.lower(&part.pieces));
            it.linked_text |= link && !part.pieces.is_empty();
            it.heading |= part.is_heading();
            it.linked_image |= link && it.image;
            // In `<h3>From €30 <a>Buy</a></h3>`, the link is no title.
            let is_title = part.is_heading() && (!it.amount || self.starts_with_link(outline, part));
            it.linked_title |=
                it.link && !part.pieces.is_empty() && (is_title || (link && TITLE_NAME.occur_in(&part.names)));

            let inner = *it;
            if let Some(outer) = part.parent.and_then(|parent| contents.get_mut(parent)) {
                outer.amount |= inner.amount;
                outer.image |= inner.image;
                outer.button |= inner.button;
                outer.linked_text |= inner.linked_text;
                outer.heading |= inner.heading;
                outer.link |= inner.link;
                outer.linked_image |= inner.linked_image;
                outer.linked_title |= inner.linked_title;
            }
        }
        contents
    }
}

fn is_element_of_list(part: &Part<'_>) -> bool {
    matches!(part.tag(), "li" | "article" | "tr")
}

fn is_set(flags: &[bool], index: Option<usize>) -> bool {
    index.and_then(|index| flags.get(index)) == Some(&true)
}
