//! Decides which hidden elements the page's scripts would show, and where.

use std::collections::{HashMap, HashSet};

use scraper::ElementRef;
use symphony_extract::text::{is_hidden, text_of};

use crate::{
    metadata::Metadata,
    react::segment_number,
    similarity::{shared, similarity, word_set},
};

/// Most main headings that are examined.
const HEADINGS_MAX: usize = 10;

/// Most nodes of a heading that are examined. An animation may give each letter an element.
const HEADING_NODES_MAX: usize = 300;

/// The hidden content of a page that is meant to be seen.
pub(crate) struct Revealed<'a> {
    /// The hidden elements around the text of the main heading.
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

/// A main heading whose text is inside hidden elements.
struct HiddenHeading<'a> {
    /// Whether the heading resembles the title of the page.
    is_titled: bool,
    text: String,
    /// Those elements.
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
        let mut hidden: Vec<_> = around.filter(is_hidden_wrapper).collect();
        let is_content = heading.ancestors().filter_map(ElementRef::wrap).any(|it| it.value().name() == "main");
        // The name of the shop is a part of the title, too.
        let repeats_title = titles.iter().any(|title| similarity(&words, title) >= 0.6);
        // A logo hides that name in the same way as a heading that fades in.
        if repeats_title || (is_titled && is_content) {
            hidden.extend(hiding_all_text(*heading));
        }
        if hidden.is_empty() && repeats_title {
            return Vec::new();
        }
        if hidden.is_empty() && !words.is_empty() {
            shown.push(text.clone());
        }

        if !hidden.is_empty() && (is_titled || is_content) {
            found.push(HiddenHeading { is_titled, text, hidden });
        }
    }
    found.sort_by_key(|heading| !heading.is_titled);
    let is_missed = |it: &HiddenHeading<'_>| shown.is_empty() || (it.is_titled && !shown.contains(&it.text));
    found.into_iter().find(is_missed).map(|heading| heading.hidden).unwrap_or_default()
}

/// Returns the hidden elements of a heading that shows no text, such as `<h1><span class=invisible>Jug</span></h1>`.
fn hiding_all_text(heading: ElementRef<'_>) -> Vec<ElementRef<'_>> {
    let mut hiding = Vec::new();
    let mut unvisited = vec![*heading];
    for _ in 0..HEADING_NODES_MAX {
        let Some(node) = unvisited.pop() else { break };
        if node.value().as_text().is_some_and(|text| !text.trim().is_empty()) {
            return Vec::new();
        }
        if ElementRef::wrap(node).is_some_and(is_hidden) {
            let inside = node.descendants().take(HEADING_NODES_MAX).filter_map(ElementRef::wrap);
            hiding.extend(inside.filter(|it| is_hidden(*it)));
        } else {
            unvisited.extend(node.children());
        }
    }
    hiding.truncate(HEADING_NODES_MAX);
    hiding
}
