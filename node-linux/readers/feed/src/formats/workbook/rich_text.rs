//! Texts whose parts have different styles: a struck-out price beside the new one, or raised cents.
//!
//! A text and its styles are kept in one string. A *mark* is one of the control characters U+0001 to U+0004, and starts a
//! part with the `TextStyle` of that number. So U+0003, `9.90`, U+0002, ` 7.90` is a struck-out 9.90 before a plain 7.90,
//! and gives the cell `7.90`.

use crate::{
    cell::Cell,
    formats::memory_budget::{MemoryBudget, append},
    refusal::Refusal,
};

/// How a part of a text looks. In a text, the control character with its number marks the start of the part.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum TextStyle {
    /// As the font of the cell.
    #[default]
    Inherited = 1,
    Plain,
    Struck,
    Raised,
}

/// A text with marks where its style changes.
#[derive(Default)]
pub(super) struct RichText {
    marked: String,
    text_style: TextStyle,
}

/// Many texts in little memory.
#[derive(Default)]
pub(super) struct Texts {
    all: String,
    ends: Vec<u32>,
}

impl TextStyle {
    fn from_mark(char: char) -> Option<Self> {
        [Self::Inherited, Self::Plain, Self::Struck, Self::Raised]
            .into_iter()
            .find(|text_style| *text_style as u32 == u32::from(char))
    }
}

impl RichText {
    pub(super) fn push(&mut self, text: &str, text_style: TextStyle) -> Result<(), Refusal> {
        if std::mem::replace(&mut self.text_style, text_style) != text_style {
            self.marked.push(char::from(text_style as u8));
        }
        if has_marks(text) {
            return append(&mut self.marked, &text.replace(|char| TextStyle::from_mark(char).is_some(), " "));
        }
        append(&mut self.marked, text)
    }

    pub(super) fn len(&self) -> usize {
        self.marked.len()
    }

    /// Returns the cell with this text, and clears it.
    pub(super) fn take_cell(&mut self, is_font_struck: bool) -> Cell {
        let cell = cell(&self.marked, is_font_struck);
        self.clear();
        cell
    }

    pub(super) fn clear(&mut self) {
        self.marked.clear();
        self.text_style = TextStyle::Inherited;
    }
}

impl Texts {
    /// Adds a text, and clears it. Returns its place.
    pub(super) fn add(&mut self, text: &mut RichText, budget: &mut MemoryBudget) -> Result<u32, Refusal> {
        budget.take(text.len())?;
        self.all.push_str(&text.marked);
        text.clear();
        let place = u32::try_from(self.ends.len()).unwrap_or(u32::MAX);
        budget.push(&mut self.ends, u32::try_from(self.all.len()).unwrap_or(u32::MAX)).map(|()| place)
    }

    pub(super) fn cell(&self, place: u32, is_font_struck: bool) -> Result<Cell, Refusal> {
        let end = |place: u32| self.ends.get(place as usize).map(|end| *end as usize);
        let start = place.checked_sub(1).and_then(end).unwrap_or_default();
        let text = end(place).and_then(|end| self.all.get(start..end));
        Ok(cell(text.ok_or_else(|| Refusal::damaged("the text of a cell is missing"))?, is_font_struck))
    }
}

fn has_marks(text: &str) -> bool {
    text.bytes().any(|byte| (TextStyle::Inherited as u8..=TextStyle::Raised as u8).contains(&byte))
}

/// Returns a cell without the parts that are struck out, unless there is nothing else.
fn cell(marked: &str, is_font_struck: bool) -> Cell {
    if !has_marks(marked) {
        return Cell { is_struck: is_font_struck, ..Cell::from_text(marked) };
    }
    let mut all = String::new();
    let mut valid = String::new();
    let mut text_style = TextStyle::Inherited;
    for mut char in marked.chars() {
        if let Some(next) = TextStyle::from_mark(char) {
            text_style = next;
            continue;
        }
        // Raised cents or the number of a footnote must not continue an amount.
        if text_style == TextStyle::Raised && valid.ends_with(char::is_numeric) {
            char = char.to_digit(10).and_then(|digit| "⁰¹²³⁴⁵⁶⁷⁸⁹".chars().nth(digit as usize)).unwrap_or(char);
        }
        all.push(char);
        if text_style != TextStyle::Struck && !(text_style == TextStyle::Inherited && is_font_struck) {
            valid.push(char);
        }
    }
    let is_struck = !valid.contains(char::is_alphanumeric) && all.contains(char::is_alphanumeric);
    Cell { is_struck, ..Cell::from_text(if is_struck { &all } else { &valid }) }
}
