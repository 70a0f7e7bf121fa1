//! Detects pages that show no item because they challenge robots, or need JavaScript.

use scraper::{ElementRef, Html};
use symphony_extract::{
    encoding,
    html::{self, Deadline},
};
use url::Url;

use super::READ_TIME_MAX;
use crate::{extract::content::Obstacle, page::FetchedPage};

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
    "not a bot",
    "not a robot",
    "pardon our interruption",
    "request blocked",
    "unusual traffic",
    "you are a human",
    "you are human",
    "you have been blocked",
];

/// Ids of the elements that common frameworks fill.
const MOUNTS: &[&str] = &["__next", "__nuxt", "app", "root"];

/// Returns whether a page asks whether the visitor is a person. Blocks.
pub(crate) fn is_challenge(page: &FetchedPage, url: &Url) -> bool {
    let decoded = encoding::decode(&page.body, page.content_type.as_deref(), url);
    html::parse(&decoded.text, Deadline::after(READ_TIME_MAX)).is_ok_and(|html| find(&html) == Some(Obstacle::Block))
}

/// Returns the obstacle of a page that has little text, or an empty place for its content.
pub(super) fn find(html: &Html) -> Option<Obstacle> {
    let mut text = String::new();
    let mut has_script = false;
    let mut is_unfilled = false;
    for node in html.tree.root().descendants() {
        if let Some(element) = node.value().as_element() {
            has_script |=
                element.name() == "script" && !element.attr("type").is_some_and(|kind| kind.contains("ld+json"));
            let is_mount =
                matches!(element.name(), "main" | "app-root") || element.id().is_some_and(|id| MOUNTS.contains(&id));
            is_unfilled |=
                is_mount && node.children().all(|child| child.value().as_text().is_some_and(|it| it.len() < 50));
        }
        let parent = node.parent().and_then(ElementRef::wrap).map(|parent| parent.value().name());
        let is_wanted = text.len() <= BLOCK_TEXT_MAX && !matches!(parent, Some("script" | "style" | "noscript"));
        if let Some(part) = node.value().as_text().map(|part| part.trim()).filter(|part| is_wanted && !part.is_empty())
        {
            text.extend([part, " "]);
        }
    }

    let is_short = text.len() <= BLOCK_TEXT_MAX;
    // The notice below a form is no question.
    let words = if is_short { text.to_lowercase().replace("protected by recaptcha", "") } else { String::new() };
    if BLOCK_WORDS.iter().any(|phrase| words.contains(phrase)) {
        return Some(Obstacle::Block);
    }
    let is_shell = is_unfilled || text.len() <= SHELL_TEXT_MAX || words.contains("enable javascript");
    (has_script && is_shell).then_some(Obstacle::Script)
}
