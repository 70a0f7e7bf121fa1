//! Tells why a page shows no item.

use scraper::{ElementRef, Html};

use crate::extract::content::Obstacle;

/// Most bytes of text on a page that only asks whether the visitor is a person.
const BLOCK_TEXT_MAX: usize = 1500;

/// Most bytes of text on a page that its scripts have yet to fill.
const SHELL_TEXT_MAX: usize = 200;

/// Words of such a question, in lower case.
const BLOCK_WORDS: &[&str] = &[
    "access denied",
    "are you a human",
    "are you a robot",
    "attention required",
    "captcha",
    "checking your browser",
    "just a moment",
    "not a robot",
    "request blocked",
    "unusual traffic",
    "you are human",
    "you have been blocked",
];

/// Returns the obstacle of a page that has little text.
pub(super) fn find(html: &Html) -> Option<Obstacle> {
    let (mut text, mut has_script) = (String::new(), false);
    for node in html.tree.root().descendants() {
        let parent = node.parent().and_then(ElementRef::wrap).map(|parent| parent.value().name());
        has_script |= node.value().as_element().is_some_and(|element| {
            element.name() == "script" && !element.attr("type").is_some_and(|kind| kind.contains("ld+json"))
        });
        match node.value().as_text() {
            Some(part) if !matches!(parent, Some("script" | "style" | "noscript")) && !part.trim().is_empty() => {
                text.extend([part.trim(), " "]);
            }
            _ => {}
        }
        if text.len() > BLOCK_TEXT_MAX {
            return None;
        }
    }
    let text = text.to_lowercase();
    if BLOCK_WORDS.iter().any(|words| text.contains(words)) {
        return Some(Obstacle::Block);
    }
    (has_script && (text.len() <= SHELL_TEXT_MAX || text.contains("enable javascript"))).then_some(Obstacle::Script)
}
