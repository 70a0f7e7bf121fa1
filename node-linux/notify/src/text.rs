//! Small helpers for the text of notices: plurals, URL encoding and shortening.

use symphony_model::text::with_separators;
use url::form_urlencoded::byte_serialize;

/// Returns a number with its noun, such as "1,200 changes".
pub fn many(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", with_separators(&count.to_string()), if count == 1 { "" } else { "s" })
}

/// Returns how many pages of a list were fetched, for its preview. Only the user can tell whether one page is all.
pub fn describe_pages(pages: usize) -> String {
    match pages {
        1 => "Fetched 1 page, which names no next page. If the list has more, their items are not tracked.".to_owned(),
        _ => format!("Fetched {}.", many(pages as u64, "page")),
    }
}

/// Encodes a part of a path or a query.
pub fn encoded(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Returns the start of a text, in one line.
pub(crate) fn shorten(text: &str, len_max: usize) -> String {
    let words = text.split(|char: char| char.is_whitespace() || char.is_control()).filter(|word| !word.is_empty());
    let mut chars = words.flat_map(|word| [' '].into_iter().chain(word.chars())).skip(1);
    let start: String = chars.by_ref().take(len_max).collect();
    if chars.next().is_some() { format!("{}…", start.trim_end()) } else { start }
}
