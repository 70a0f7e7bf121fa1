//! Parses HTML with limits, because a short page can describe a tree that fills the memory.

mod strings;
mod tokens;

use std::time::{Duration, Instant};

use html5ever::{
    tokenizer::{Token, TokenSink as _, TokenSinkResult},
    tree_builder::{TreeBuilder, TreeBuilderOpts, TreeSink},
};
use scraper::{ElementRef, Html, HtmlTreeSink};
use thiserror::Error;

/// Most elements, attributes and texts of a page. They take about 50 MB.
const NODES_MAX: usize = 250_000;

/// Deepest nesting of elements, as in browsers. With deeper trees, `:has()` overflows the stack.
const DEPTH_MAX: usize = 512;

/// Steps between two checks of the deadline, and elements between two checks of the depth.
const CHECK_INTERVAL: usize = 8;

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

/// Looks up attributes by comparing their names.
///
/// [`ElementRef::attr`] interns the name first, under a global lock unless HTML defines it.
pub trait Attributes<'a> {
    /// Returns the value of an attribute.
    fn attribute(&self, name: &str) -> Option<&'a str>;
}

impl<'a> Attributes<'a> for ElementRef<'a> {
    fn attribute(&self, name: &str) -> Option<&'a str> {
        self.value().attrs.iter().find(|(key, _)| &*key.local == name).map(|(_, value)| &**value)
    }
}

/// Parses a page.
///
/// # Errors
/// [`Unreadable`] if the page exceeds a limit.
pub fn parse(text: &str, deadline: Deadline) -> Result<Html, Unreadable> {
    let mut builder = Builder::new(deadline);
    tokens::feed(text, &mut builder)?;
    builder.finish()
}

/// Builds a tree from tokens. It checks the limits after each token, because one token can make the parser copy all open
/// formatting elements, such as `<b>`.
struct Builder {
    tree: TreeBuilder<<HtmlTreeSink as TreeSink>::Handle, HtmlTreeSink>,
    deadline: Deadline,
    /// The nodes that have been counted.
    nodes: usize,
    /// The elements among those nodes.
    elements: usize,
    /// The nodes plus their attributes, which `NODES_MAX` limits.
    size: usize,
    steps: usize,
}

impl Builder {
    fn new(deadline: Deadline) -> Self {
        let tree = TreeBuilder::new(HtmlTreeSink::new(Html::new_document()), TreeBuilderOpts::default());
        Self { tree, deadline, nodes: 0, elements: 0, size: 0, steps: 0 }
    }

    fn push(&mut self, token: Token) -> Result<TokenSinkResult<<HtmlTreeSink as TreeSink>::Handle>, Unreadable> {
        self.step()?;
        let result = self.tree.process_token(token, 1);
        let html = self.tree.sink.0.borrow();
        let all = html.tree.nodes();
        let added = all.len() - std::mem::replace(&mut self.nodes, all.len());
        self.size += added;
        for element in all.rev().take(added).filter_map(ElementRef::wrap) {
            self.size += element.value().attrs.len();
            self.elements += 1;
            if self.elements.is_multiple_of(CHECK_INTERVAL) && element.ancestors().nth(DEPTH_MAX).is_some() {
                return Err(Unreadable::Depth);
            }
        }
        if self.size > NODES_MAX { Err(Unreadable::Size) } else { Ok(result) }
    }

    /// Counts a token or an attribute, and fails if the deadline has passed.
    fn step(&mut self) -> Result<(), Unreadable> {
        self.steps += 1;
        if self.steps.is_multiple_of(CHECK_INTERVAL) { self.deadline.check() } else { Ok(()) }
    }

    fn finish(self) -> Result<Html, Unreadable> {
        self.deadline.check()?;
        self.tree.end();
        let html = self.tree.sink.finish();
        // Only some elements have been checked, and wrongly nested tags move existing nodes.
        let fits =
            html.tree.nodes().filter(|node| node.parent().is_none()).all(|root| has_depth_within(root, DEPTH_MAX));
        if fits { Ok(html) } else { Err(Unreadable::Depth) }
    }
}

fn has_depth_within(node: NodeRef<'_>, limit: usize) -> bool {
    node.children().all(|child| limit > 0 && has_depth_within(child, limit - 1))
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
            ("<div>".repeat(510), Ok(())),
            ("<div>".repeat(511), Err(Unreadable::Depth)),
            ("<p".to_owned() + &" a".repeat(300_000), Err(Unreadable::Size)),
        ] {
            assert_eq!(parse_in(&page, long), expected, "{}", &page[..40]);
        }
    }

    #[test]
    fn the_tree_is_that_of_html5ever() {
        for page in [
            "\u{feff}<!DOCTYPE html PUBLIC '-//W3C//DTD HTML 4.01//EN' 'a'><P B=1 a='é&amp;&copy=' b=2 c>x\r\ny\0&notin",
            "<!doctype><title>a<b>&lt;</title><style>a</b></STYLE ><textarea>\n</p></textarea><pre>\n\nx",
            "<script>a<b<!--<script></script>--></script x=1>b<noscript><p></noscript><plaintext></plaintext>",
            "<!--a--b--><!x><?xml a?></ b><svg viewbox=1><![CDATA[<a>]]><a/><title><p></title></svg><![CDATA[a]]>",
            "<table>a<b>b<tr><td>c</table>d</b><template><td>e</template><a href=",
        ] {
            let found = parse(page, Deadline::after(Duration::from_secs(3600))).unwrap();
            let expected = Html::parse_document(page);
            assert_eq!((found.html(), found.quirks_mode), (expected.html(), expected.quirks_mode));
        }
    }

    #[test]
    fn a_page_that_takes_too_long_is_given_up() {
        assert_eq!(parse_in("<p>", Duration::ZERO), Err(Unreadable::Time));
    }
}
