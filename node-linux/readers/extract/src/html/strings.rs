//! Makes the strings of a tree without copying or hashing them more than needed.

use html5ever::{LocalName, tendril::StrTendril};

/// Slots of the cache of names.
const NAME_SLOTS: usize = 512;

/// A text that is being read. It stays a range of the page until a character reference or a line ending differs.
#[derive(Default)]
pub(super) struct PendingText {
    start: usize,
    end: usize,
    /// All of the text, once it differs from the page.
    copy: Vec<u8>,
}

impl PendingText {
    pub(super) fn is_empty(&self) -> bool {
        self.start == self.end && self.copy.is_empty()
    }

    /// Appends bytes, which may be a part of `page`.
    pub(super) fn push(&mut self, page: &str, bytes: &[u8]) {
        // If `bytes` is a slice of `page`, this is its position there. Otherwise it is not below the length of `page`.
        let offset = bytes.as_ptr().addr().wrapping_sub(page.as_ptr().addr());
        if self.is_empty() && offset < page.len() {
            self.start = offset;
            self.end = offset;
        }
        let rest = page.as_bytes().get(self.end..).unwrap_or_default();
        if self.copy.is_empty() && (offset == self.end && bytes.len() <= rest.len() || rest.starts_with(bytes)) {
            self.end += bytes.len();
            return;
        }
        self.copy.extend_from_slice(page.as_bytes().get(self.start..self.end).unwrap_or_default());
        self.copy.extend_from_slice(bytes);
        self.start = self.end;
    }

    /// Returns the text and starts anew. `page` has the same bytes as in [`Self::push`].
    pub(super) fn take(&mut self, page: &StrTendril) -> StrTendril {
        let start = self.start;
        let length = self.end - self.start;
        self.start = self.end;
        if self.copy.is_empty() {
            let range = u32::try_from(start).ok().zip(u32::try_from(length).ok());
            return range.and_then(|(start, length)| page.try_subtendril(start, length).ok()).unwrap_or_default();
        }
        let text = tendril(&self.copy);
        self.copy.clear();
        text
    }
}

/// The names that were last used. Making a name hashes it, and takes a global lock unless HTML defines it.
pub(super) struct Names(Vec<LocalName>);

impl Names {
    pub(super) fn new() -> Self {
        Self(vec![LocalName::default(); NAME_SLOTS])
    }

    pub(super) fn get(&mut self, bytes: &[u8]) -> LocalName {
        let hash = bytes.iter().fold(0_usize, |hash, &byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
        let Some(slot) = self.0.get_mut(hash % NAME_SLOTS) else { return LocalName::default() };
        if slot.as_bytes() != bytes {
            *slot = String::from_utf8_lossy(bytes).into();
        }
        slot.clone()
    }
}

/// The bytes come from a string, so nothing is ever replaced.
pub(super) fn tendril(bytes: &[u8]) -> StrTendril {
    StrTendril::from_slice(&encoding_rs::UTF_8.decode_without_bom_handling(bytes).0)
}
