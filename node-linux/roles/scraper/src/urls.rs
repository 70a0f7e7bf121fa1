//! Normalizes and compares URLs, so that each page is fetched once.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};
use url::Url;

/// Longest URL that is followed.
pub(crate) const LENGTH_MAX: usize = 2048;

/// Returns the URL of a link in normal form (RFC 3986, 6.2.2): absolute, without fragment, credentials and needless
/// percent-encoding. Returns none for other schemes than HTTP, and for URLs longer than 2048 bytes.
pub(crate) fn normalize(base: &Url, link: &str) -> Option<Url> {
    normalize_in(UTF_8, base, link)
}

/// Normalizes a link on a page with this encoding, in which browsers encode the query.
pub(crate) fn normalize_in(encoding: &'static Encoding, base: &Url, link: &str) -> Option<Url> {
    let link = link.trim();
    if link.is_empty() || link.len() > LENGTH_MAX {
        return None;
    }
    let mut url = if encoding == UTF_8 {
        base.join(link).ok()?
    } else {
        let encode: &dyn Fn(&str) -> Cow<'_, [u8]> = &|text| encoding.encode(text).0;
        Url::options().base_url(Some(base)).encoding_override(Some(encode)).parse(link).ok()?
    };

    if !matches!(url.scheme(), "http" | "https") || url.host_str().is_none() {
        return None;
    }
    url.set_fragment(None);
    if !url.username().is_empty() || url.password().is_some() {
        url.set_username("").ok()?;
        url.set_password(None).ok()?;
    }

    if url.as_str().contains(['%', '?']) {
        let path = plain(url.path());
        url.set_path(&path);
        let query = url.query().filter(|query| !query.is_empty()).map(plain);
        url.set_query(query.as_deref());
    }
    (url.as_str().len() <= LENGTH_MAX).then_some(url)
}

/// Returns the URL of a link that is not followed because of its length.
pub(crate) fn too_long(base: &Url, link: &str) -> Option<Url> {
    // Percent-encoding at most triples the length.
    let may_be = base.as_str().len() + 3 * link.len() > LENGTH_MAX && normalize(base, link).is_none();
    let url = base.join(link.get(..link.floor_char_boundary(2 * LENGTH_MAX)).filter(|_| may_be)?).ok()?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}

/// Returns scheme, host and port as text.
pub(crate) fn origin(url: &Url) -> String {
    url.origin().ascii_serialization()
}

/// Returns whether two URLs have the same host and port, but for `www.` and the scheme.
pub(crate) fn is_same_site(one: &Url, other: &Url) -> bool {
    bare_host(one) == bare_host(other) && one.port() == other.port()
}

/// Returns whether a URL is on the site of `page`, or on a host below it, such as `api.shop.example`.
pub(crate) fn is_within(page: &Url, url: &Url) -> bool {
    is_same_site(page, url) || bare_host(url).strip_suffix(bare_host(page)).is_some_and(|rest| rest.ends_with('.'))
}

/// Returns whether the secrets for the site of `start` may be sent to `url`. Those for an encrypted site never travel
/// unencrypted.
pub fn may_get_secrets(start: &Url, url: &Url) -> bool {
    is_same_site(start, url) && (url.scheme() == "https" || start.scheme() == "http")
}

/// Returns the host without `www.`.
pub(crate) fn bare_host(url: &Url) -> &str {
    let host = url.host_str().unwrap_or_default();
    host.strip_prefix("www.").unwrap_or(host)
}

/// Returns the URL with the scheme and the host of `home`.
pub(crate) fn with_origin(home: &Url, url: &Url) -> Url {
    let mut moved = home.clone();
    moved.set_path(url.path());
    moved.set_query(url.query());
    moved
}

/// Decodes characters that need no encoding, and writes the others in capitals.
fn plain(text: &str) -> String {
    let mut output = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('%') {
        output.push_str(before);
        rest = after;
        let byte = after
            .get(..2)
            .filter(|hex| hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
            .and_then(|hex| u8::from_str_radix(hex, 16).ok());
        match byte {
            Some(byte) => {
                let c = char::from(byte);
                if c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_' | '~') {
                    output.push(c);
                } else {
                    output.push_str(&format!("%{byte:02X}"));
                }
                rest = after.get(2..).unwrap_or_default();
            }
            None => output.push('%'),
        }
    }
    output.push_str(rest);
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_page_has_one_url() {
        let base = Url::parse("http://example.org/a/b.html?x=1").unwrap();
        let cases = [
            ("c.html", "http://example.org/a/c.html"),
            ("./c.html#part", "http://example.org/a/c.html"),
            ("#top", "http://example.org/a/b.html?x=1"),
            ("../", "http://example.org/"),
            ("?page=2", "http://example.org/a/b.html?page=2"),
            ("/c?", "http://example.org/c"),
            ("HTTP://EXAMPLE.org:80/", "http://example.org/"),
            ("//other.example/x", "http://other.example/x"),
            ("https://user:secret@example.org/x", "https://example.org/x"),
            ("/%7euser/%c3%a9?q=%2f%41", "http://example.org/~user/%C3%A9?q=%2FA"),
            ("/é", "http://example.org/%C3%A9"),
            ("/100%", "http://example.org/100%"),
            ("  /c \n", "http://example.org/c"),
            ("/a/../b/./c", "http://example.org/b/c"),
        ];
        for (link, expected) in cases {
            assert_eq!(normalize(&base, link).map(String::from).as_deref(), Some(expected), "{link:?}");
        }
        for link in ["mailto:a@example.org", "javascript:void(0)", "ftp://example.org/", "", "data:,x", "http://"] {
            assert_eq!(normalize(&base, link), None, "{link:?}");
        }
        assert_eq!(normalize(&base, &format!("/{}", "a".repeat(3000))), None);
    }

    #[test]
    fn normal_form_is_its_own_normal_form() {
        let base = Url::parse("http://example.org/").unwrap();
        for link in ["/%7euser/%c3%a9?q=%2f%41", "/100%/%zz", "/a%2Fb", "/%25%34%31", "/%2e%2e/x"] {
            let once = normalize(&base, link).unwrap();
            assert_eq!(normalize(&base, once.as_str()), Some(once.clone()), "{link:?}");
        }
    }
}
