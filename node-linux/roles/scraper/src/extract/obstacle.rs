//! Detects pages that show no item because they challenge robots, or need JavaScript.
//!
//! Both tests are heuristics, and the first wins:
//!
//! 1. A *challenge* has at most 1,500 bytes of text. It also asks in words whether the visitor is a person, has a script
//!    that only challenges have, or has a captcha on a page with no other purpose.
//! 2. A *shell* is a page that its scripts have yet to fill. It has a script, and a sign such as almost no text, an empty
//!    price, or an empty *mount*: the element that a framework fills, as `<div id="app"></div>`.

use scraper::{ElementRef, Html};
use symphony_extract::{
    encoding,
    html::{self, Deadline},
};
use symphony_model::text::Phrases;
use url::Url;

use super::READ_TIME_MAX;
use crate::{extract::content::Obstacle, page::FetchedPage};

/// Most bytes of text on a page that only asks whether the visitor is a person.
const BLOCK_TEXT_MAX: usize = 1500;

/// Most bytes of text on a page that its scripts have yet to fill.
const SHELL_TEXT_MAX: usize = 200;

/// Longest text of an element that waits for its content, such as "Loading…", in bytes.
const PLACEHOLDER_MAX: usize = 50;

/// Most nodes of an element that waits for its content.
const PLACEHOLDER_NODES_MAX: usize = 100;

/// Words of the question whether the visitor is a person.
static QUESTION: Phrases = Phrases::from_meanings(&["robot check"]);

/// Parts of the ids and URLs of the elements with which a page asks that in any language.
const CHALLENGE_MARKS: &[&str] =
    &["captcha", "challenge-form", "challenge-container", "challenge-running", "cf-turnstile", "_incapsula_resource"];

/// Parts of scripts that only a challenge has. Ordinary pages load other scripts of the same services.
const CHALLENGE_SCRIPTS: &[&str] =
    &["captcha-delivery.com", "_cf_chl_opt", "gokuProps", "bm-verify", "anubis_challenge"];

/// Ids of the elements that common frameworks fill.
const MOUNTS: &[&str] = &["__next", "__nuxt", "___gatsby", "app", "app-root", "q-app", "react-root", "root", "svelte"];

/// Returns whether a page asks whether the visitor is a person. Blocks.
pub(crate) fn is_challenge(page: &FetchedPage, url: &Url) -> bool {
    let decoded = encoding::decode(&page.body, page.content_type.as_deref(), url);
    html::parse(&decoded.text, Deadline::after(READ_TIME_MAX)).is_ok_and(|html| find(&html) == Some(Obstacle::Block))
}

/// Returns the obstacle of a page that has little text, or an empty place for its content.
pub(super) fn find(html: &Html) -> Option<Obstacle> {
    let text = visible_text(html.root_element());
    let elements = || html.root_element().descendent_elements();
    let is_short = text.len() <= BLOCK_TEXT_MAX;
    let is_unfilled = elements().any(is_empty_mount);

    // Ordinary forms say "protected by reCAPTCHA". That must not count as the question whether the visitor is a person.
    let words = text.to_lowercase().replace('’', "'").replace("protected by recaptcha", "");
    // An application, a review or a contact form may keep a place for a captcha.
    let has_other_purpose = || is_unfilled || elements().any(is_part_of_shop);
    let has_challenge = || elements().any(runs_challenge) || (elements().any(holds_challenge) && !has_other_purpose());
    if is_short && (QUESTION.occur_in(&words) || has_challenge()) {
        return Some(Obstacle::Block);
    }

    let is_script =
        |it: ElementRef<'_>| has_tag(it, "script") && !it.attr("type").is_some_and(|kind| kind.contains("ld+json"));
    let asks_for_scripts =
        |it: ElementRef<'_>| has_tag(it, "noscript") && it.text().any(|text| text.contains("JavaScript"));
    let lacks_heading = || !elements().any(|it| has_tag(it, "h1"));
    let is_shell = is_unfilled
        || text.len() <= SHELL_TEXT_MAX
        || (is_short && words.contains("enable javascript"))
        || (elements().any(asks_for_scripts) && lacks_heading())
        || elements().any(is_empty_price);
    (is_shell && elements().any(is_script)).then_some(Obstacle::Script)
}

/// Returns the text of an element, until it is longer than [`BLOCK_TEXT_MAX`].
fn visible_text(element: ElementRef<'_>) -> String {
    let mut text = String::new();
    for node in element.descendants() {
        let parent = node.parent().and_then(ElementRef::wrap).map(|parent| parent.value().name());
        let part = node.value().as_text().map_or("", |part| part.trim());
        if !part.is_empty() && !matches!(parent, Some("script" | "style" | "noscript")) {
            text.extend([part, " "]);
        }
        if text.len() > BLOCK_TEXT_MAX {
            break;
        }
    }
    text
}

fn is_empty_mount(element: ElementRef<'_>) -> bool {
    let value = element.value();
    let is_mount = matches!(value.name(), "main" | "app-root") || value.id().is_some_and(|id| MOUNTS.contains(&id));
    let is_content = |it: ElementRef<'_>| matches!(it.value().name(), "h1" | "a" | "form") || holds_challenge(it);
    is_mount
        && element.descendants().nth(PLACEHOLDER_NODES_MAX).is_none()
        && !element.descendent_elements().any(is_content)
        && visible_text(element).len() <= PLACEHOLDER_MAX
}

/// Returns whether an element is like `<span id="price"></span>` or `<p class="price">{{ price }}</p>`.
fn is_empty_price(element: ElementRef<'_>) -> bool {
    let mut names = ["id", "class"].into_iter().filter_map(|name| element.attr(name));
    names.any(|name| matches!(name, "price" | "product-price"))
        && matches!(element.value().name(), "div" | "p" | "span")
        && element.child_elements().next().is_none()
        && element.text().all(|text| text.trim().is_empty() || text.contains("{{"))
}

fn holds_challenge(element: ElementRef<'_>) -> bool {
    let values = ["id", "class", "src", "action"].into_iter().filter_map(|name| element.attr(name));
    let mut values = values.map(str::to_ascii_lowercase);
    matches!(element.value().name(), "div" | "form" | "iframe" | "img")
        && values.any(|value| CHALLENGE_MARKS.iter().any(|mark| value.contains(mark)))
}

fn runs_challenge(element: ElementRef<'_>) -> bool {
    let mut texts = ["id", "src"].into_iter().filter_map(|name| element.attr(name)).chain(element.text());
    has_tag(element, "script") && texts.any(|text| CHALLENGE_SCRIPTS.iter().any(|mark| text.contains(mark)))
}

fn is_part_of_shop(element: ElementRef<'_>) -> bool {
    matches!(element.attr("type"), Some("email" | "password" | "search" | "number"))
        || element.attr("type") == Some("application/ld+json")
        || ["id", "class"].into_iter().any(|name| element.attr(name).is_some_and(|it| it.contains("price")))
}

fn has_tag(element: ElementRef<'_>, tag: &str) -> bool {
    element.value().name() == tag
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_finds(expected: Option<Obstacle>, pages: &[&str]) {
        let menu = format!("<nav>{}</nav><script src=/app.js></script>", "<a href=/c>Garden tools</a>".repeat(200));
        for page in pages {
            assert_eq!(find(&Html::parse_document(&page.replace("MENU", &menu))), expected, "{page}");
        }
    }

    #[test]
    fn a_robot_check_is_known_by_its_words_or_its_elements() {
        assert_finds(
            Some(Obstacle::Block),
            &[
                "<p>Please confirm that you’re a human.",
                "<p>Bitte bestätigen Sie, dass Sie kein Roboter sind.",
                "<form action=/errors/validateCaptcha><button>Continue shopping</button></form>",
                "<main><div class=cf-turnstile></div></main>",
                "<script src=https://ct.captcha-delivery.com/c.js></script>",
            ],
        );
    }

    #[test]
    fn a_page_with_an_empty_place_for_its_product_needs_scripts() {
        assert_finds(
            Some(Obstacle::Script),
            &[
                "MENU<div id=root><div class=spinner><p>Loading…</p></div></div>",
                "MENU<noscript>Bitte aktivieren Sie JavaScript.</noscript><div id=shop></div>",
                "MENU<h1>Rake</h1><span class=price></span>",
                "<div id=app></div><div id=recaptcha></div><script src=/recaptcha/api.js></script>",
            ],
        );
    }

    #[test]
    fn ordinary_pages_have_no_obstacle() {
        assert_finds(
            None,
            &[
                "<h1>Robot mowers</h1><p>No human has to push them.",
                "<h1>Contact</h1><form><input type=email><div class=g-recaptcha></div></form>",
                "<h1>Rake</h1><p class=price>€20</p><div class=g-recaptcha></div>",
                "MENU<noscript>Enable JavaScript</noscript><main><h1>About us</h1></main>",
            ],
        );
    }
}
