//! The text of an element, as a reader sees it.

use scraper::{ElementRef, Node};

use crate::html::NodeRef;

/// Longest text, in bytes. The rest is cut off.
const TEXT_MAX: usize = 32 * 1024;

/// Returns the visible text with folded white space. Blocks and line breaks separate words. Scripts and styles are left
/// out.
pub fn text_of(element: ElementRef<'_>) -> String {
    let mut text = String::new();
    for node in element.descendants() {
        if is_block(node) || node.prev_sibling().is_some_and(is_block) {
            text.push(' ');
        }
        if let Node::Text(part) = node.value()
            && !node.parent().is_some_and(|parent| parent.id() != element.id() && is_code(parent))
        {
            text.push_str(part);
        }
        // White space that is not folded yet may need as much again.
        if text.len() > 4 * TEXT_MAX {
            break;
        }
    }
    fold(&text)
}

/// Returns the text as version 0.1.0 read it. The ids of stored items are made from it.
pub fn released_text_of(element: ElementRef<'_>) -> String {
    text_of(element)
}

/// Returns whether the element itself is hidden.
pub fn is_hidden(element: ElementRef<'_>) -> bool {
    element.attr("hidden").is_some()
}

fn is_code(node: NodeRef<'_>) -> bool {
    node.value().as_element().is_some_and(|it| matches!(it.name(), "script" | "style" | "template" | "noscript"))
}

fn is_block(node: NodeRef<'_>) -> bool {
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
