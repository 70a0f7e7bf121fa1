//! The text of an element, as a reader sees it.

use scraper::{ElementRef, Node};

pub use crate::style::is_hidden;
use crate::{
    html::NodeRef,
    style::{has_no_text, is_code, is_hidden_inline},
};

/// Longest text, in bytes. The rest is cut off.
pub const TEXT_MAX: usize = 32 * 1024;

/// Returns the visible text with folded white space. Blocks and line breaks separate words.
///
/// Scripts, styles and the names of icons are left out. So are parts that the `hidden` or `style` attribute hides,
/// unless there is no other text.
pub fn text_of(element: ElementRef<'_>) -> String {
    let is_absent = |node| ElementRef::wrap(node).is_some_and(|it| has_no_text(it) || is_hidden_inline(it));
    let text = collect(element, is_absent);
    if text.is_empty() { collect(element, |node| ElementRef::wrap(node).is_some_and(has_no_text)) } else { text }
}

/// Returns the text as version 0.1.0 read it, with hidden parts and the names of icons. The ids of stored items are
/// made from it.
pub fn released_text_of(element: ElementRef<'_>) -> String {
    collect(element, |node| {
        let parent = node.parent().filter(|parent| node.value().is_text() && parent.id() != element.id());
        parent.and_then(ElementRef::wrap).is_some_and(is_code)
    })
}

/// Returns the text below `element`, without the nodes that are absent and their descendants.
fn collect<'a>(element: ElementRef<'a>, is_absent: impl Fn(NodeRef<'a>) -> bool) -> String {
    let mut text = String::new();
    let mut next = element.first_child();
    // The text shrinks when its white space is folded, so up to four times the limit is collected.
    while let Some(node) = next.filter(|_| text.len() <= 4 * TEXT_MAX) {
        if is_block(node) || node.prev_sibling().is_some_and(is_block) {
            text.push(' ');
        }
        let present = !is_absent(node);
        if present && let Node::Text(part) = node.value() {
            text.push_str(part);
        }
        next = node.first_child().filter(|_| present).or_else(|| {
            let upwards = std::iter::once(node).chain(node.ancestors());
            upwards.take_while(|it| it.id() != element.id()).find_map(|it| it.next_sibling())
        });
    }
    fold(&text)
}

/// Returns whether a node is an element that begins a new line.
pub fn is_block(node: NodeRef<'_>) -> bool {
    node.value().as_element().is_some_and(|it| BLOCKS.contains(&it.name()))
}

const BLOCKS: &[&str] = &[
    "address",
    "article",
    "aside",
    "blockquote",
    "br",
    "caption",
    "dd",
    "div",
    "dl",
    "dt",
    "fieldset",
    "figcaption",
    "figure",
    "footer",
    "form",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "header",
    "hr",
    "legend",
    "li",
    "main",
    "nav",
    "ol",
    "option",
    "p",
    "pre",
    "section",
    "summary",
    "table",
    "tbody",
    "td",
    "tfoot",
    "th",
    "thead",
    "tr",
    "ul",
];

/// Folds white space, and cuts the text at 32 KiB.
pub fn fold(text: &str) -> String {
    let mut folded = String::new();
    for word in text.split_whitespace() {
        if !folded.is_empty() {
            folded.push(' ');
        }
        folded.push_str(word);
        if folded.len() > TEXT_MAX {
            folded.truncate(folded.floor_char_boundary(TEXT_MAX));
            break;
        }
    }
    folded
}

/// Returns at most `bytes` of the start of a text.
pub fn prefix(text: &str, bytes: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes)).unwrap_or_default()
}
