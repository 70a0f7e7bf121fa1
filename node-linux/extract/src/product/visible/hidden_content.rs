//! Decides which hidden elements the page's scripts would show, and where.

use std::collections::{HashMap, HashSet};

use scraper::ElementRef;

use crate::{
    product::{
        metadata::Metadata,
        react::segment_number,
        similarity::{shared, similarity, word_set},
    },
    text::{is_hidden, text_of},
};

/// Most main headings that are examined.
const HEADINGS_MAX: usize = 10;

/// The hidden content of a page that is meant to be seen.
pub(crate) struct Revealed<'a> {
    /// The hidden elements around the main heading.
    hidden_wrappers: Vec<ElementRef<'a>>,
    /// React's streamed segments by their numbers.
    segments: HashMap<&'a str, ElementRef<'a>>,
    /// The numbers of the segments that have a place in the outline.
    placed: HashSet<&'a str>,
}

impl<'a> Revealed<'a> {
    pub(crate) fn new(metadata: &Metadata<'a>) -> Self {
        let segments = metadata.segments.iter().filter_map(|it| Some((segment_number(*it, "S:")?, *it))).collect();
        Self { hidden_wrappers: hidden_wrappers(metadata), segments, placed: HashSet::new() }
    }

    /// Returns the element that a visitor sees in the place of this one, if any. A segment stands for its placeholder.
    pub(crate) fn shown(&mut self, element: ElementRef<'a>) -> Option<ElementRef<'a>> {
        let marks: &[&str] = if element.value().name() == "template" { &["B:", "P:"] } else { &["S:"] };
        if !self.segments.is_empty()
            && let Some(number) = marks.iter().find_map(|mark| segment_number(element, mark))
        {
            return self.segments.get(number).copied().filter(|_| self.placed.insert(number));
        }
        match element.value().name() {
            "head" | "title" | "script" | "style" | "template" | "noscript" | "svg" | "select" | "textarea"
            | "iframe" => None,
            // Some pages hide their body until a script has run.
            "body" => Some(element),
            _ => Some(element).filter(|it| !is_hidden(*it) || self.hidden_wrappers.contains(it)),
        }
    }
}

/// A main heading inside hidden elements.
struct HiddenHeading<'a> {
    /// Whether the heading resembles the title of the page.
    is_titled: bool,
    text: String,
    /// The hidden ancestors.
    hidden: Vec<ElementRef<'a>>,
}

/// Returns the hidden elements around a main heading that fits the page, unless such a heading is shown.
fn hidden_wrappers<'a>(metadata: &Metadata<'a>) -> Vec<ElementRef<'a>> {
    let titles = metadata.titles();
    let titles = titles.each_ref().map(|title| word_set(title));
    let mut found = Vec::new();
    let mut shown = Vec::new();
    for heading in metadata.headings.iter().take(HEADINGS_MAX) {
        let text = text_of(*heading).to_lowercase();
        let words = word_set(&text);
        let is_titled = titles
            .iter()
            .any(|title| similarity(&words, title) >= 0.5 || (words.len() > 1 && shared(&words, title) == words.len()));
        let around = heading.ancestors().filter_map(ElementRef::wrap);
        let is_hidden_wrapper = |it: &ElementRef<'_>| {
            !matches!(it.value().name(), "html" | "body") && is_hidden(*it) && segment_number(*it, "S:").is_none()
        };
        let hidden: Vec<_> = around.filter(is_hidden_wrapper).collect();
        // The name of the shop is a part of the title, too.
        if hidden.is_empty() && titles.iter().any(|title| similarity(&words, title) >= 0.6) {
            return Vec::new();
        }
        if hidden.is_empty() && !words.is_empty() {
            shown.push(text.clone());
        }

        let is_content = heading.ancestors().filter_map(ElementRef::wrap).any(|it| it.value().name() == "main");
        if !hidden.is_empty() && (is_titled || is_content) {
            found.push(HiddenHeading { is_titled, text, hidden });
        }
    }
    found.sort_by_key(|heading| !heading.is_titled);
    let is_missed = |it: &HiddenHeading<'_>| shown.is_empty() || (it.is_titled && !shown.contains(&it.text));
    found.into_iter().find(is_missed).map(|heading| heading.hidden).unwrap_or_default()
}
