//! Finds the encoding of a page as browsers do (HTML Standard, section 13.2.3), and decodes it.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252, X_USER_DEFINED};
use memchr::{memchr, memchr_iter, memmem};
use url::Url;

/// Most bytes, from the first that is not ASCII, that are used to guess an encoding.
const GUESS_SIZE: usize = 256 * 1024;

/// Elements whose content is text, even if it looks like a tag.
const RAW_TEXT: &[&str] = &["script", "style", "title", "textarea", "xmp", "iframe", "noembed", "noframes"];

/// The text of a page.
#[derive(Debug)]
pub struct Decoded<'a> {
    /// The text, without a byte order mark. Bytes that are not valid in the encoding are replaced by U+FFFD.
    pub text: Cow<'a, str>,
    /// The encoding of the page. The queries of its links use it, too.
    pub encoding: &'static Encoding,
}

/// Decodes a page. The first of these decides: a byte order mark, the charset of `content_type`, a `meta` element, an
/// XML declaration, valid UTF-8, and a guess from the bytes and the top-level domain.
pub fn decode<'a>(body: &'a [u8], content_type: Option<&str>, url: &Url) -> Decoded<'a> {
    let (encoding, mark) = Encoding::for_bom(body).unwrap_or_else(|| {
        let declared = content_type.and_then(from_header).or_else(|| from_markup(body, content_type));
        (declared.unwrap_or_else(|| guess(body, url.domain())), 0)
    });
    let (text, _) = encoding.decode_without_bom_handling(body.get(mark..).unwrap_or_default());
    Decoded { text, encoding }
}

fn from_header(content_type: &str) -> Option<&'static Encoding> {
    content_type.split([';', ',']).find_map(|parameter| {
        let (_, label) = parameter.split_once('=').filter(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
        Encoding::for_label(label.trim().trim_matches(['"', '\'']).as_bytes())
    })
}

fn from_markup(body: &[u8], content_type: Option<&str>) -> Option<&'static Encoding> {
    let media_type = content_type.and_then(|it| it.split(';').next()).unwrap_or_default().trim().to_ascii_lowercase();
    // Markup in the strings of JSON says nothing about the response.
    if media_type.ends_with("json") {
        return None;
    }
    if body.starts_with(b"<\0?\0x\0") {
        return Some(UTF_16LE);
    }
    if body.starts_with(b"\0<\0?\0x") {
        return Some(UTF_16BE);
    }

    let declared = if media_type.ends_with("xml") {
        from_xml_declaration(body).or_else(|| from_meta(body))
    } else {
        from_meta(body).or_else(|| from_xml_declaration(body))
    }?;
    // The declaration was readable as ASCII, so the page is not UTF-16.
    Some(if declared == UTF_16LE || declared == UTF_16BE {
        UTF_8
    } else if declared == X_USER_DEFINED {
        WINDOWS_1252
    } else {
        declared
    })
}

fn from_xml_declaration(body: &[u8]) -> Option<&'static Encoding> {
    let declaration = body.trim_ascii_start().strip_prefix(b"<?xml")?;
    label_after(declaration.get(..memchr(b'>', declaration)?)?, "encoding")
}

/// Returns the encoding of the first `meta` element that names one, anywhere in the page.
fn from_meta(mut rest: &[u8]) -> Option<&'static Encoding> {
    loop {
        rest = rest.get(memchr(b'<', rest)? + 1..)?;
        if rest.starts_with(b"!--") {
            rest = rest.get(memmem::find(rest, b"-->")?..)?;
            continue;
        }
        if !rest.first()?.is_ascii_alphabetic() {
            continue;
        }

        let tag = take_until(&mut rest, |byte| byte.is_ascii_whitespace() || matches!(byte, b'/' | b'>'));
        let mut charset = None;
        let mut content = None;
        let mut is_content_type = false;
        while let Some((name, value)) = take_attribute(&mut rest) {
            if name.eq_ignore_ascii_case(b"charset") {
                charset = charset.or(Some(value));
            } else if name.eq_ignore_ascii_case(b"content") {
                content = content.or(Some(value));
            } else if name.eq_ignore_ascii_case(b"http-equiv") {
                is_content_type |= value.eq_ignore_ascii_case(b"content-type");
            }
        }
        if tag.eq_ignore_ascii_case(b"meta") {
            let from_content = || label_after(content.filter(|_| is_content_type)?, "charset");
            if let Some(encoding) = charset.and_then(Encoding::for_label).or_else(from_content) {
                return Some(encoding);
            }
        } else if RAW_TEXT.iter().any(|name| tag.eq_ignore_ascii_case(name.as_bytes())) {
            let is_end = |&at: &usize| {
                let name = rest.get(at + 1..).and_then(|it| it.strip_prefix(b"/")?.get(..tag.len()));
                name.is_some_and(|name| name.eq_ignore_ascii_case(tag))
            };
            rest = rest.get(memchr_iter(b'<', rest).find(is_end)?..)?;
        }
    }
}

/// Takes the name and value of the next attribute; none at the end of the tag.
fn take_attribute<'a>(rest: &mut &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
    take_until(rest, |byte| !byte.is_ascii_whitespace() && byte != b'/');
    if *rest.first()? == b'>' {
        return None;
    }
    let name = take_until(rest, |byte| byte.is_ascii_whitespace() || matches!(byte, b'=' | b'/' | b'>'));
    let Some(value) = rest.trim_ascii_start().strip_prefix(b"=") else { return Some((name, b"")) };
    *rest = value.trim_ascii_start();
    if let Some((&quote @ (b'"' | b'\''), quoted)) = rest.split_first() {
        let end = memchr(quote, quoted).unwrap_or(quoted.len());
        *rest = quoted.get(end + 1..).unwrap_or_default();
        return Some((name, quoted.get(..end)?));
    }
    Some((name, take_until(rest, |byte| byte.is_ascii_whitespace() || byte == b'>')))
}

fn take_until<'a>(rest: &mut &'a [u8], is_end: impl Fn(u8) -> bool) -> &'a [u8] {
    let (taken, after) = rest.split_at(rest.iter().position(|&byte| is_end(byte)).unwrap_or(rest.len()));
    *rest = after;
    taken
}

/// Returns the encoding in `name=label` or `name="label"`.
fn label_after(text: &[u8], name: &str) -> Option<&'static Encoding> {
    let at = text.windows(name.len()).position(|window| window.eq_ignore_ascii_case(name.as_bytes()))?;
    let mut rest = text.get(at + name.len()..)?.trim_ascii_start().strip_prefix(b"=")?;
    let is_delimiter = |byte: u8| byte.is_ascii_whitespace() || matches!(byte, b'"' | b'\'' | b';');
    take_until(&mut rest, |byte| !is_delimiter(byte));
    Encoding::for_label(take_until(&mut rest, is_delimiter))
}

/// Guesses the encoding of a text from its bytes, and from the domain that it came from.
pub fn guess(body: &[u8], domain: Option<&str>) -> &'static Encoding {
    if is_mostly_utf8(body) {
        return UTF_8;
    }
    let end = Encoding::ascii_valid_up_to(body) + GUESS_SIZE;
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(body.get(..end).unwrap_or(body), end >= body.len());
    // The detector panics on a domain with a dot, a capital or a letter that is not ASCII.
    let domain = domain.and_then(|host| host.rsplit('.').find(|label| !label.is_empty()));
    let domain = domain.filter(|it| it.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-')));
    detector.guess(domain.map(str::as_bytes), Utf8Detection::Deny)
}

/// Returns whether the body is UTF-8, apart from a few stray bytes or a last character that was cut off.
fn is_mostly_utf8(body: &[u8]) -> bool {
    if Encoding::ascii_valid_up_to(body) == body.len() || str::from_utf8(body).is_ok() {
        return true;
    }
    let mut valid = 0;
    let mut invalid = 0;
    for chunk in body.utf8_chunks() {
        valid += chunk.valid().chars().filter(|c| !c.is_ascii()).count();
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    // In the encodings of East Asia, up to a third of all characters are valid UTF-8 by chance.
    valid >= 3 * invalid
}
