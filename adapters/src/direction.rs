//! Unicode's direction marks. In a name from outside, they can reverse the text around it.

use std::{borrow::Cow, fmt::Write as _};

/// Returns whether a character has the property `Bidi_Control` (Unicode Standard Annex 9, section 2).
#[must_use]
pub fn is_mark(char: char) -> bool {
    matches!(char, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Writes each mark as an escape such as `\u202e`. JSON keeps its meaning.
#[must_use]
pub fn escape_marks(text: &str) -> Cow<'_, str> {
    if !text.contains(is_mark) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len());
    for char in text.chars() {
        // Writing to a string never fails.
        let _ = if is_mark(char) { write!(escaped, "\\u{:04x}", u32::from(char)) } else { escaped.write_char(char) };
    }
    Cow::Owned(escaped)
}
