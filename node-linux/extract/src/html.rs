//! Parses HTML with limits, because a short page can describe a tree that fills the memory.

use std::time::{Duration, Instant};

use html5ever::{ParseOpts, driver, tendril::TendrilSink as _};
use scraper::{ElementRef, Html, HtmlTreeSink};
use thiserror::Error;

/// Most elements, attributes and texts of a page. They take about 50 MB.
const NODES_MAX: usize = 250_000;

/// Deepest nesting of elements, as in browsers. With deeper trees, `:has()` overflows the stack.
const DEPTH_MAX: usize = 512;

/// Longest text parsed between two checks of the limits.
const CHUNK_SIZE: usize = 4096;

/// A node of the tree.
pub type NodeRef<'a> = <ElementRef<'a> as std::ops::Deref>::Target;

/// A limit that a page exceeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Unreadable {
    /// Too many nodes.
    #[error("the page has more than {NODES_MAX} elements, attributes and texts")]
    Size,
    /// Too deep a tree.
    #[error("the elements of the page are nested more than {DEPTH_MAX} deep")]
    Depth,
    /// The deadline has passed.
    #[error("reading the page took too long")]
    Time,
}

/// The latest time at which a page may still be parsed.
#[derive(Clone, Copy)]
pub struct Deadline(Instant);

impl Deadline {
    /// Returns the deadline that is `time` from now.
    pub fn after(time: Duration) -> Self {
        Self(Instant::now() + time)
    }

    /// Fails if the deadline has passed.
    pub fn check(self) -> Result<(), Unreadable> {
        if Instant::now() > self.0 { Err(Unreadable::Time) } else { Ok(()) }
    }
}

/// Parses a page.
///
/// # Errors
/// [`Unreadable`] if the page exceeds a limit.
pub fn parse(text: &str, deadline: Deadline) -> Result<Html, Unreadable> {
    let mut parser = driver::parse_document(HtmlTreeSink::new(Html::new_document()), ParseOpts::default());
    let (mut nodes, mut size) = (0, 0);
    let mut rest = text;
    while !rest.is_empty() {
        // Parse one tag at a time, because each can repeat all open formatting elements.
        let tag_end = rest.bytes().take(CHUNK_SIZE).position(|byte| byte == b'>');
        let end = tag_end.map_or_else(|| rest.floor_char_boundary(CHUNK_SIZE), |at| at + 1);
        let (chunk, after) = rest.split_at(end);
        parser.process(chunk.into());
        rest = after;

        let html = parser.tokenizer.sink.sink.0.borrow();
        let all = html.tree.nodes();
        let added = all.len() - nodes;
        nodes += added;
        for node in all.rev().take(added) {
            size += 1 + node.value().as_element().map_or(0, |element| element.attrs.len());
            if is_too_deep(node) {
                return Err(Unreadable::Depth);
            }
        }
        if size > NODES_MAX {
            return Err(Unreadable::Size);
        }
        deadline.check()?;
    }
    let html = parser.finish();
    // Wrongly nested tags move existing nodes.
    if html.tree.nodes().any(is_too_deep) { Err(Unreadable::Depth) } else { Ok(html) }
}

fn is_too_deep(node: NodeRef<'_>) -> bool {
    node.ancestors().nth(DEPTH_MAX).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_in(text: &str, time: Duration) -> Result<(), Unreadable> {
        parse(text, Deadline::after(time)).map(|_| ())
    }

    #[test]
    fn a_short_page_cannot_describe_a_huge_tree() {
        let long = Duration::from_secs(3600);
        // Each paragraph repeats all open formatting elements.
        let formatting: String = (0..400).map(|id| format!("<b id={id}>")).collect();
        let attributes: String = (0..2_000).map(|id| format!(" a{id}")).collect();
        for (page, expected) in [
            ("<p>".to_owned() + &formatting + &"<p>x".repeat(10_000), Err(Unreadable::Size)),
            (format!("<p><b{attributes}>") + &"<p>x".repeat(1_000), Err(Unreadable::Size)),
            ("<p>".repeat(300_000), Err(Unreadable::Size)),
            ("<div>".repeat(3_000), Err(Unreadable::Depth)),
            ("<p>é".repeat(50_000), Ok(())),
            ("<div>".repeat(400), Ok(())),
        ] {
            assert_eq!(parse_in(&page, long), expected, "{}", &page[..40]);
        }
    }

    #[test]
    fn a_page_that_takes_too_long_is_given_up() {
        assert_eq!(parse_in("<p>", Duration::ZERO), Err(Unreadable::Time));
    }
}
