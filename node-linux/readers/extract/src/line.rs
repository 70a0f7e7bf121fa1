//! Flattens an element into one line of text that keeps the edges and styles of its parts.
//!
//! Digits and punctuation become ASCII, and invisible characters go. Each gap is folded to `\n` between blocks, and
//! otherwise to at most one [`EDGE`] and one space.

use scraper::{ElementRef, Node};

use crate::{
    html::NodeRef,
    style::{Style, has_no_text, is_hidden},
    text::{TEXT_MAX, is_block},
};

/// Stands for the start or end of an inline element.
pub(crate) const EDGE: char = '\u{1f}';

/// Stands for the spaces that do not break, which usually separate thousands.
pub(crate) const FIXED_SPACE: char = '\u{a0}';

/// Most bytes around a number that are searched for its currency and its labels.
const CONTEXT_SIZE: usize = 96;

/// The zero of each script with decimal digits of its own that shops use.
const ZEROS: &[u32] =
    &[0x660, 0x6f0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xe50, 0xed0, 0xf20, 0x1040, 0x17e0];

const SUPERSCRIPTS: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];

/// A flattened text.
#[derive(Debug, Default)]
pub(crate) struct Line {
    pub(crate) text: String,
    /// Whether the text comes from hidden elements, because nothing else is shown.
    pub(crate) hidden: bool,
    /// Each style, and the offset at which it starts.
    styles: Vec<(usize, Style)>,
    /// The gap before the next character.
    edge: Option<char>,
    space: Option<char>,
}

impl Line {
    pub(crate) fn from_text(text: &str) -> Self {
        let mut line = Self::default();
        line.push_text(text, Style::default());
        line
    }

    /// Flattens the content of an element. The element's own style does not count.
    pub(crate) fn from_element(element: ElementRef<'_>) -> Self {
        let mut line = Self::default();
        line.push_children(*element, Style::default());
        if line.text.is_empty() {
            // Nothing is shown, so read again. With this flag, `push_children` includes the hidden elements.
            line.hidden = true;
            line.push_children(*element, Style::default());
        }
        line
    }

    pub(crate) fn style_at(&self, offset: usize) -> Style {
        let started = self.styles.partition_point(|&(start, _)| start <= offset);
        self.styles.get(started.wrapping_sub(1)).map(|&(_, style)| style).unwrap_or_default()
    }

    pub(crate) fn between(&self, start: usize, end: usize) -> &str {
        self.text.get(start..end).unwrap_or_default()
    }

    /// Returns the last few words before an offset.
    pub(crate) fn before(&self, offset: usize) -> &str {
        self.between(self.text.floor_char_boundary(offset.saturating_sub(CONTEXT_SIZE)), offset)
    }

    /// Returns the first few words from an offset.
    pub(crate) fn after(&self, offset: usize) -> &str {
        self.between(offset, self.text.floor_char_boundary(offset + CONTEXT_SIZE))
    }

    /// The parser limits the depth of this recursion.
    fn push_children(&mut self, parent: NodeRef<'_>, style: Style) {
        for node in parent.children() {
            if self.text.len() >= TEXT_MAX {
                break;
            }
            if let Node::Text(text) = node.value() {
                self.push_text(text, style);
            } else if let Some(child) = ElementRef::wrap(node).filter(|it| it.value().name() != "wbr") {
                let shown = !has_no_text(child) && (self.hidden || !is_hidden(child));
                let edge = if shown && is_block(node) { '\n' } else { EDGE };
                self.push_edge(edge);
                if shown {
                    self.push_children(node, style.for_child(child));
                    self.push_edge(edge);
                }
            }
        }
    }

    fn push_edge(&mut self, edge: char) {
        self.edge = self.edge.filter(|&it| it == '\n').or(Some(edge));
    }

    fn push_text(&mut self, text: &str, style: Style) {
        let superscript = |c: char| SUPERSCRIPTS.iter().zip('0'..).find_map(|(&it, digit)| (it == c).then_some(digit));
        let mut chars = text.chars().filter_map(plain).peekable();
        while let Some(c) = chars.next().filter(|_| self.text.len() < TEXT_MAX) {
            if c.is_whitespace() {
                let fixed = self.space.is_none() && matches!(c, FIXED_SPACE | '\u{2007}' | '\u{2009}' | '\u{202f}');
                self.space = Some(if fixed { FIXED_SPACE } else { ' ' });
            } else if let Some(tens) = superscript(c) {
                // Two raised digits may be cents. One is a footnote mark or an exponent.
                if let Some(ones) = chars.next_if(|c| SUPERSCRIPTS.contains(c)).and_then(superscript) {
                    self.push_edge(EDGE);
                    self.push(tens, Style { raised: true, ..style });
                    self.push(ones, Style { raised: true, ..style });
                    self.push_edge(EDGE);
                } else {
                    self.push('*', style);
                }
            } else {
                self.push(c, style);
            }
        }
    }

    fn push(&mut self, c: char, style: Style) {
        let edge = self.edge.take();
        let space = self.space.take();
        if !self.text.is_empty() {
            self.text.extend(edge.into_iter().chain(space.filter(|_| edge != Some('\n'))));
        }
        if self.styles.last().is_none_or(|&(_, last)| last != style) {
            self.styles.push((self.text.len(), style));
        }
        self.text.push(c);
    }
}

/// Returns whether a character of a line separates elements.
pub(crate) fn is_edge(c: char) -> bool {
    c == EDGE || c == '\n'
}

/// Returns whether a character of a line is an edge or white space.
pub(crate) fn is_gap(c: char) -> bool {
    c == EDGE || c.is_whitespace()
}

/// Returns whether a character is a letter of a script that separates words by spaces.
pub(crate) fn is_letter(c: char) -> bool {
    c.is_alphabetic() && matches!(c, ..'\u{e00}' | '\u{10a0}'..='\u{10ff}' | '\u{1e00}'..='\u{1fff}')
}

/// Returns the usual form of a character; none if it is invisible.
fn plain(c: char) -> Option<char> {
    match c {
        EDGE => Some(' '),
        '\0'..='\x7f' => Some(c),
        '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' => None,
        '\u{fe0e}' | '\u{fe0f}' | '\u{feff}' => None,
        '！'..='～' => char::from_u32(u32::from(c) - 0xfee0),
        '٫' => Some('.'),
        '،' => Some(','),
        '٬' | '’' | 'ʼ' => Some('\''),
        '٪' => Some('%'),
        '‐' | '‑' => Some('-'),
        '﹩' => Some('$'),
        '￠' => Some('¢'),
        '￡' => Some('£'),
        '￥' => Some('¥'),
        '￦' => Some('₩'),
        _ => ZEROS.iter().find_map(|zero| char::from_digit(u32::from(c).checked_sub(*zero)?, 10)).or(Some(c)),
    }
}
