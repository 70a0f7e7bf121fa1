//! Chooses the encoding of a page as release 0.1 does, so that `released_keys` can find the ids that it has stored.

use encoding_rs::{Encoding, UTF_8};

use crate::page::FetchedPage;

/// Returns the encoding of the byte order mark, the first `charset` in the media type or in 1024 bytes, or UTF-8.
pub(super) fn released_encoding(page: &FetchedPage) -> &'static Encoding {
    let label_in = |text: &str| {
        let lower = text.to_ascii_lowercase();
        let after = lower.split_once("charset")?.1.trim_start().strip_prefix('=')?;
        let label = after.trim_start().trim_start_matches(['"', '\'']).chars();
        let label: String = label.take_while(|c| c.is_ascii_alphanumeric() || "-_:.".contains(*c)).collect();
        (!label.is_empty()).then_some(label)
    };
    let head = || String::from_utf8_lossy(page.body.get(..1024).unwrap_or(&page.body));
    let label = page.content_type.as_deref().and_then(label_in).or_else(|| label_in(&head()));
    let marked = Encoding::for_bom(&page.body).map(|(encoding, _)| encoding);
    marked.or_else(|| Encoding::for_label(label?.as_bytes())).unwrap_or(UTF_8)
}
