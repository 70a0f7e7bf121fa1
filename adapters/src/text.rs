//! Reads the bytes of a file that a person has saved as text.

use std::borrow::Cow;

use thiserror::Error;

/// The bytes are neither UTF-8, nor UTF-16 with a byte order mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("it is not text in UTF-8; save the file as UTF-8")]
pub struct NotUtf8;

/// Decodes UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it. The result has no mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotUtf8> {
    let (text, _, has_errors) = encoding_rs::UTF_8.decode(bytes);
    // UTF-32, and UTF-16 without a mark, may decode without an error, but with a zero beside each letter.
    if has_errors || text.contains('\0') { Err(NotUtf8) } else { Ok(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf_16(text: &str) -> [Vec<u8>; 2] {
        [u16::to_le_bytes, u16::to_be_bytes].map(|order| text.encode_utf16().flat_map(order).collect())
    }

    fn utf_32(text: &str) -> [Vec<u8>; 2] {
        [u32::to_le_bytes, u32::to_be_bytes].map(|order| text.chars().map(u32::from).flat_map(order).collect())
    }

    #[test]
    fn utf_8_and_marked_utf_16_give_the_same_text() {
        let text = "send 1 \u{e9}\u{1f511}\r\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [utf_16(&marked), [text.into(), marked.into()]].concat() {
            assert_eq!(decode(&bytes).as_deref(), Ok(text), "{bytes:?}");
        }
    }

    #[test]
    fn other_encodings_are_refused() {
        let unicode = [utf_16("hush"), utf_32("hush"), utf_32("\u{feff}hush")].concat();
        for bytes in unicode.into_iter().chain([b"caf\xe9".to_vec()]) {
            assert_eq!(decode(&bytes), Err(NotUtf8), "{bytes:?}");
        }
    }
}
