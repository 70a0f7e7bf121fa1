//! Keeps the words and addresses of shops from acting as markup in a chat program.
//!
//! No escape works in all dialects of markup, and a webhook does not tell which dialect it reads. So the few signs that
//! begin markup are replaced by signs that look alike: `<@all>` becomes `‹＠all›`.

use symphony_adapters::direction::is_mark;
use url::{Position, Url};

use crate::encoded;

/// Longest address that is passed on, in bytes. Pushover takes 512.
const URL_SIZE_MAX: usize = 500;

/// Returns a line in which no chat program finds a mention, a format, or a link with a label.
pub(crate) fn text(line: &str) -> String {
    let chars: Vec<_> = line.chars().filter(|char| !is_mark(*char)).collect();
    let twin = |(place, char): (usize, &char)| {
        let before = place.checked_sub(1).and_then(|place| chars.get(place));
        let after = chars.get(place + 1);
        let is_in_word = [before, after].iter().all(|it| it.is_some_and(|char| char.is_alphanumeric()));
        match char {
            '<' => '‹',
            '>' => '›',
            '*' => '∗',
            '`' => 'ˋ',
            '~' => '∼',
            '_' if !is_in_word => '＿',
            '@' if after.is_some_and(|char| !char.is_whitespace()) => '＠',
            '#' if place == 0 || (place == 1 && before == Some(&'-')) => '＃',
            '|' if before == Some(&'|') => '∣',
            '(' if before == Some(&']') => '（',
            ':' if before == Some(&']') => '∶',
            other => *other,
        }
    };
    chars.iter().enumerate().map(twin).collect()
}

/// Returns an `http` or `https` URL without its user and password, and with the signs of markup percent-encoded.
///
/// Returns none for another scheme, for a domain with unusual characters, and for a URL that is too long.
pub(crate) fn url(address: &str) -> Option<Url> {
    let url = Url::parse(address).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    url.domain()
        .is_none_or(|name| name.chars().all(|char| char.is_ascii_alphanumeric() || "-._".contains(char)))
        .then_some(())?;
    let encode = |char: char| match char {
        '*' => "%2A".to_owned(),
        '@' | '[' | ']' | '(' | ')' | '|' | '`' | '\\' | '{' | '}' | '~' => encoded(&char.to_string()),
        _ => char.to_string(),
    };
    let rest: String = url[Position::BeforePath..].chars().map(encode).collect();
    let address = format!("{}://{}{rest}", url.scheme(), &url[Position::BeforeHost..Position::BeforePath]);
    Url::parse(&address).ok().filter(|url| url.as_str().len() <= URL_SIZE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_loses_its_signs() {
        for (markup, escaped) in [
            ("<!channel> <https://a.example|Oak>", "‹!channel› ‹https://a.example|Oak›"),
            ("@everyone @\u{200f}here", "＠everyone ＠here"),
            ("[Oak](https://a.example)", "[Oak]（https://a.example)"),
            ("# *a* _b_ __c__ `d` ~e~ ||f||", "＃ ∗a∗ ＿b＿ ＿＿c＿＿ ˋdˋ ∼e∼ |∣f|∣"),
        ] {
            assert_eq!(text(markup), escaped);
        }
        let plain = "Salt & pepper #2 [set] (red) 2 @ €5 | in_stock: €249 → €199, −20 %";
        assert_eq!(text(plain), plain);
    }

    #[test]
    fn an_address_cannot_end_its_link_or_hide_its_host() {
        let safe = |address: &str| url(address).map(String::from);
        assert_eq!(
            safe("https://bank.example@a.example:81/)[x](y)?@all").unwrap(),
            "https://a.example:81/%29%5Bx%5D%28y%29?%40all"
        );
        for address in ["", "javascript:alert(1)", "https://a)b.example/", &format!("https://a.example/{:500}x", "")] {
            assert_eq!(safe(address), None, "{address}");
        }
    }
}
