//! Divides a page into its subject and the rest: finds the heading, the navigation and the teasers of other products.

use std::collections::HashMap;

use super::{
    address::Addresses,
    amounts::Amount,
    metadata::Metadata,
    outline::{Outline, Part},
    vocabulary::{CARD_NAME, FOREIGN_NAME},
    words::{Words, likeness, word_set},
};
use crate::html::{Deadline, Unreadable};

/// Most pieces of text in a teaser.
const TEASER_PIECES_MAX: usize = 30;

/// Longest heading, in bytes.
const HEADING_MAX: usize = 400;

static TITLE_NAME: Words = Words::new("title|name|heading");
static LOGO_NAME: Words = Words::new("logo|site title|site name");

/// The roles of the parts of a page.
pub(super) struct Layout {
    /// The part that names the subject of the page.
    pub(super) heading: Option<usize>,
    /// The pieces at which the teasers start.
    pub(super) teasers: Vec<usize>,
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
    heading: bool,
    link: bool,
    linked_image: bool,
    linked_title: bool,
}

impl Layout {
    pub(super) fn of(
        outline: &Outline<'_>,
        amounts: &[Amount],
        metadata: &Metadata<'_>,
        addresses: &Addresses,
        deadline: Deadline,
    ) -> Result<Self, Unreadable> {
        let mut linked: Vec<bool> = Vec::new();
        let mut marked = Vec::new();
        for part in &outline.parts {
            if part.index.is_multiple_of(256) {
                deadline.check()?;
            }
            let leaves = || part.tag() == "a" && part.element.attr("href").is_some_and(|it| addresses.is_left_by(it));
            linked.push(is_set(&linked, part.parent) || leaves());
            marked.push(matches!(part.tag(), "nav" | "footer" | "dialog") || FOREIGN_NAME.occur_in(&part.names));
        }
        let mut layout = Self { heading: None, teasers: Vec::new(), foreign: Vec::new(), linked };
        layout.heading = layout.find_heading(outline, metadata, &marked);
        deadline.check()?;
        let is_teaser = layout.find_teasers(outline, amounts);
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

    pub(super) fn is_foreign(&self, part: usize) -> bool {
        is_set(&self.foreign, Some(part))
    }

    pub(super) fn is_linked(&self, part: usize) -> bool {
        is_set(&self.linked, Some(part))
    }

    pub(super) fn holds_heading(&self, part: &Part<'_>) -> bool {
        self.heading.is_some_and(|heading| part.contains(heading))
    }

    /// Returns the part that is most like the title of the page, with a preference for headings.
    fn find_heading(&self, outline: &Outline<'_>, metadata: &Metadata<'_>, marked: &[bool]) -> Option<usize> {
        let lower = |text: Option<&str>| super::outline::prefix(text.unwrap_or_default(), 1000).to_lowercase();
        let titles = [lower(metadata.title.as_deref()), lower(metadata.get("og:title"))];
        let titles = titles.each_ref().map(|title| word_set(title));
        let site = lower(metadata.get("og:site_name"));
        // Some pages use `h1` for every entry of a menu.
        let h1_bonus = if outline.parts.iter().filter(|part| part.tag() == "h1").count() > 5 { 0.2 } else { 0.5 };
        let mut best = (0.0, None);
        for part in &outline.parts {
            let text = outline.lower(&part.pieces);
            let is_leaf = part.pieces.len() == 1 && part.end == part.index + 1;
            let is_titled = part.pieces.len() <= 4 && TITLE_NAME.occur_in(&part.names);
            if !(is_leaf || is_titled || part.is_heading()) || !(1..=HEADING_MAX).contains(&text.len()) || text == site
            {
                continue;
            }
            let is_link =
                |piece| outline.pieces.get(piece).is_some_and(|it: &super::outline::Piece| self.is_linked(it.owner));
            if part.pieces.clone().all(is_link) {
                continue;
            }
            let words = word_set(text);
            let likeness = titles.iter().map(|title| likeness(&words, title)).fold(0.0, f64::max);
            let score = match part.tag() {
                "h1" => likeness + h1_bonus,
                "h2" | "h3" if likeness >= 0.3 => likeness + 0.15,
                _ if is_titled && part.names.contains("product") && likeness >= 0.3 => likeness + 0.15,
                _ if is_titled && likeness >= 0.4 => likeness,
                _ if likeness >= 0.5 => likeness - 0.2,
                _ => continue,
            };
            let is_aside = |it: &Part<'_>| {
                is_set(marked, Some(it.index)) && it.tag() != "body"
                    || LOGO_NAME.occur_in(&it.names) && it.pieces.len() < 4
            };
            let score = if outline.lineage(part.index).take(4).any(is_aside) { score / 4.0 } else { score };
            if score > best.0 {
                best = (score, Some(part.index));
            }
        }
        best.1
    }

    /// Returns for each part whether it is a teaser: a small box that has an amount, and that is titled by a link or
    /// has a twin.
    fn find_teasers(&self, outline: &Outline<'_>, amounts: &[Amount]) -> Vec<bool> {
        let contents = self.contents(outline, amounts);
        let is_box = |part: &Part<'_>, content: &Content| {
            content.amount && part.pieces.len() <= TEASER_PIECES_MAX && !self.holds_heading(part)
        };
        let is_titled_by_link =
            |part: &Part<'_>| outline.around(part.pieces.start).next().is_some_and(|it| self.is_linked(it.index));
        let may_be_twin = |part: &Part<'_>, it: &Content| {
            is_box(part, it) && (it.heading || it.linked_image || is_titled_by_link(part))
        };
        let kind = |part: &Part<'_>| {
            let names = if is_element_of_list(part) { "" } else { &part.names };
            (part.parent, part.tag().to_owned(), names.to_owned())
        };
        let mut twins: HashMap<_, usize> = HashMap::new();
        for (part, _) in outline.parts.iter().zip(&contents).filter(|(part, content)| may_be_twin(part, content)) {
            *twins.entry(kind(part)).or_default() += 1;
        }
        let starts_with_image = |part: &Part<'_>| {
            let inside = contents.iter().take(part.end).skip(part.index).take(50);
            let link = (part.index..).zip(inside).find(|(index, _)| self.is_linked(*index));
            link.is_some_and(|(_, content)| content.image)
        };
        let mut is_teaser = vec![false; contents.len()];
        let mut next_teaser = usize::MAX;
        for ((part, content), is_teaser) in outline.parts.iter().zip(&contents).zip(&mut is_teaser).rev() {
            if !is_box(part, content) {
                continue;
            }
            let is_card = is_element_of_list(part) || part.names == "product " || CARD_NAME.occur_in(&part.names);
            let has_twin = may_be_twin(part, content) && twins.get(&kind(part)).is_some_and(|count| *count > 1);
            let is_titled = content.linked_title || (is_titled_by_link(part) && (is_card || starts_with_image(part)));
            // A box around a teaser may also hold the price of the page's product.
            *is_teaser =
                (has_twin || (is_titled && part.pieces.len() <= TEASER_PIECES_MAX / 2)) && !part.contains(next_teaser);
            if *is_teaser {
                next_teaser = part.index;
            }
        }
        is_teaser
    }

    fn contents(&self, outline: &Outline<'_>, amounts: &[Amount]) -> Vec<Content> {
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
            it.heading |= part.is_heading();
            it.linked_image |= link && it.image;
            it.linked_title |=
                it.link && !part.pieces.is_empty() && (part.is_heading() || (link && TITLE_NAME.occur_in(&part.names)));
            let inner = *it;
            if let Some(outer) = part.parent.and_then(|parent| contents.get_mut(parent)) {
                outer.amount |= inner.amount;
                outer.image |= inner.image;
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
