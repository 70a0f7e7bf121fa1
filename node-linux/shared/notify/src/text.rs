//! Small helpers for the text of notices: plurals, money, URL encoding and shortening.

use symphony_model::{
    item::Money,
    text::{shorten, with_separators},
};
use url::form_urlencoded::byte_serialize;

/// Longest amount of money, in characters.
const MONEY_LEN_MAX: usize = 80;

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

/// Returns an amount of money, such as "€19.90". A whole amount has no decimal places: "€20".
pub fn format_money(money: &Money) -> String {
    let amount = match money.amount.split_once('.') {
        Some((whole, cents)) if cents.bytes().all(|digit| digit == b'0') => whole,
        _ => money.amount.as_str(),
    };
    let money = Money { amount: amount.to_owned(), currency: money.currency.clone() };
    short_line(&money.to_string(), MONEY_LEN_MAX)
}

/// Returns the start of a text, in one line.
pub fn short_line(text: &str, len_max: usize) -> String {
    let words = text.split(|char: char| char.is_whitespace() || char.is_control()).filter(|word| !word.is_empty());
    let chars = words.flat_map(|word| [' '].into_iter().chain(word.chars())).skip(1);
    shorten(&chars.take(len_max.saturating_add(1)).collect::<String>(), len_max)
}
