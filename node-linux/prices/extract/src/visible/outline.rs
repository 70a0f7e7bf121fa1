//! Flattens the visible page into two lists: *parts* (elements) and *pieces* (text nodes).
//!
//! Both are in document order, so containment and distance are comparisons of indexes.

use std::ops::Range;

use scraper::{ElementRef, Html, Node};
use symphony_extract::{
    html::{Deadline, Unreadable},
    text::prefix,
};

use super::hidden_content::Revealed;
use crate::react;

/// Most bytes kept of a text node and of a naming attribute. Longer texts are prose.
const PIECE_SIZE_MAX: usize = 400;

/// A visible element.
pub(crate) struct Part<'a> {
    pub(crate) element: ElementRef<'a>,
    /// The position in [`Outline::parts`].
    pub(crate) index: usize,
    pub(crate) parent: Option<usize>,
    /// The position after the last descendant.
    pub(crate) end: usize,
    /// The pieces inside.
    pub(crate) pieces: Range<usize>,
    /// The words of `class`, `id` and similar attributes: `sale price` for `salePrice`.
    pub(crate) names: String,
}

/// A visible text node that is not blank.
pub(crate) struct Piece {
    /// The part that is its parent.
    pub(crate) owner: usize,
    bytes: Range<usize>,
}

/// The visible content of a page, in the order of the document.
#[derive(Default)]
pub(crate) struct Outline<'a> {
    pub(crate) parts: Vec<Part<'a>>,
    pub(crate) pieces: Vec<Piece>,
    /// The `select` elements, each with the part that is its parent. Their texts are no pieces.
    pub(crate) selects: Vec<(ElementRef<'a>, usize)>,
    /// All pieces, with a space after each.
    text: String,
    /// The text in lower case, with the same offsets.
    lower: String,
}

impl Part<'_> {
    pub(crate) fn tag(&self) -> &str {
        self.element.value().name()
    }

    pub(crate) fn contains(&self, other: usize) -> bool {
        (self.index..self.end).contains(&other)
    }

    pub(crate) fn is_heading(&self) -> bool {
        matches!(self.tag(), "h1" | "h2" | "h3" | "h4" | "h5" | "h6")
    }
}

impl<'a> Outline<'a> {
    pub(crate) fn new(html: &'a Html, mut revealed: Revealed<'a>, deadline: Deadline) -> Result<Self, Unreadable> {
        let mut outline = Self::default();
        let mut open = vec![(outline.open(html.root_element(), None), html.root_element().children())];
        while let Some((index, children)) = open.last_mut() {
            let index = *index;
            let Some(node) = children.next() else {
                outline.close(index);
                open.pop();
                continue;
            };
            if let Node::Text(text) = node.value() {
                outline.add_piece(text, index);
            } else if let Some(written) = ElementRef::wrap(node) {
                outline.selects.extend((written.value().name() == "select").then_some((written, index)));
                let Some(element) = revealed.shown(written) else { continue };
                if element != written && react::segment_number(written, "B:").is_some() {
                    react::skip_fallback(children);
                }
                if outline.parts.len().is_multiple_of(1024) {
                    deadline.check()?;
                }
                open.push((outline.open(element, Some(index)), element.children()));
            }
        }
        Ok(outline)
    }

    /// Returns the text of some pieces, separated by spaces.
    pub(crate) fn text(&self, pieces: &Range<usize>) -> &str {
        self.text.get(self.bytes(pieces)).unwrap_or_default()
    }

    /// Returns [`Self::text`] in lower case, with the same length.
    pub(crate) fn lower(&self, pieces: &Range<usize>) -> &str {
        self.lower.get(self.bytes(pieces)).unwrap_or_default()
    }

    /// Returns a part and its ancestors, from the inside.
    pub(crate) fn ancestors(&self, part: usize) -> impl Iterator<Item = &Part<'a>> {
        std::iter::successors(self.parts.get(part), |part| self.parts.get(part.parent?))
    }

    /// Returns a part and its descendants.
    pub(crate) fn inside(&self, part: &Part<'_>) -> &[Part<'a>] {
        self.parts.get(part.index..part.end).unwrap_or_default()
    }

    /// Returns the children of a part.
    pub(crate) fn children(&self, parent: usize) -> impl Iterator<Item = &Part<'a>> {
        let following = std::iter::successors(self.parts.get(parent + 1), |part| self.parts.get(part.end));
        following.take_while(move |part| part.parent == Some(parent))
    }

    /// Returns the parts around a piece, from the inside.
    pub(crate) fn around(&self, piece: usize) -> impl Iterator<Item = &Part<'a>> {
        self.ancestors(self.pieces.get(piece).map_or(usize::MAX, |piece| piece.owner))
    }

    fn bytes(&self, pieces: &Range<usize>) -> Range<usize> {
        let pieces = self.pieces.get(pieces.start..pieces.end.min(self.pieces.len())).unwrap_or_default();
        pieces.first().zip(pieces.last()).map_or(0..0, |(first, last)| first.bytes.start..last.bytes.end)
    }

    fn open(&mut self, element: ElementRef<'a>, parent: Option<usize>) -> usize {
        let index = self.parts.len();
        let first = self.pieces.len();
        self.parts.push(Part { element, index, parent, end: index, pieces: first..first, names: names(element) });
        index
    }

    fn close(&mut self, index: usize) {
        let end = self.parts.len();
        if let Some(part) = self.parts.get_mut(index) {
            part.end = end;
            part.pieces.end = self.pieces.len();
        }
    }

    fn add_piece(&mut self, text: &str, owner: usize) {
        let start = self.text.len();
        // Marks of the writing direction surround many labels and values.
        let is_gap = |char: char| char.is_whitespace() || matches!(char, '\u{200b}' | '\u{200e}' | '\u{200f}');
        for word in text.split(is_gap).filter(|word| !word.is_empty()) {
            self.text.push_str(prefix(word, PIECE_SIZE_MAX));
            self.text.push(' ');
            if self.text.len() - start > PIECE_SIZE_MAX {
                break;
            }
        }
        if let Some(added) = self.text.get(start..).filter(|added| !added.is_empty()) {
            self.lower.extend(added.chars().map(lower));
            self.pieces.push(Piece { owner, bytes: start..self.text.len() - 1 });
        }
    }
}

/// Returns the range of one piece.
pub(crate) fn only(piece: usize) -> Range<usize> {
    piece..piece + 1
}

fn lower(char: char) -> char {
    if char.is_ascii() {
        return char.to_ascii_lowercase();
    }
    char.to_lowercase().next().filter(|lower| lower.len_utf8() == char.len_utf8()).unwrap_or(char)
}

fn names(element: ElementRef<'_>) -> String {
    let mut names = String::new();
    for (attribute, value) in element.value().attrs() {
        if matches!(attribute, "class" | "id" | "itemprop" | "data-testid" | "data-test" | "data-qa") {
            push_words(&mut names, value);
        }
    }
    names
}

/// Appends the words of a name in lower case, with a space after each: `sale price ` for `salePrice`.
pub(crate) fn push_words(words: &mut String, name: &str) {
    words.reserve(name.len().min(PIECE_SIZE_MAX) + 4);
    let mut previous = b' ';
    for byte in name.bytes().take(PIECE_SIZE_MAX).chain(*b" ") {
        let byte = if byte.is_ascii_alphabetic() { byte } else { b' ' };
        if previous.is_ascii_lowercase() && byte.is_ascii_uppercase() {
            words.push(' ');
        }
        if byte != b' ' || previous != b' ' {
            words.push(byte.to_ascii_lowercase().into());
        }
        previous = byte;
    }
}
