//! Recognizes the segments that React streams into a page, and their placeholders.

use scraper::ElementRef;
use symphony_extract::html::NodeRef;

/// Returns the number in the id of a streamed segment (`S:1f`) or of its placeholder.
pub(super) fn segment_number<'a>(element: ElementRef<'a>, mark: &str) -> Option<&'a str> {
    let (_, number) = element.value().id()?.rsplit_once(mark)?;
    Some(number).filter(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Skips the siblings after the placeholder of a segment that only stand in for it. React encloses them in comments.
pub(super) fn skip_fallback<'a>(siblings: &mut impl Iterator<Item = NodeRef<'a>>) {
    let mut depth = 1;
    while depth > 0
        && let Some(node) = siblings.next()
    {
        match node.value().as_comment().map(|it| &**it) {
            Some("/$") => depth -= 1,
            Some("$" | "$?" | "$!") => depth += 1,
            _ => {}
        }
    }
}
