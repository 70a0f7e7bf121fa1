//! Finds the encoding of a page as browsers do (HTML Standard, section 13.2.3), and decodes it.

use std::{
    borrow::Cow,
    io::{self, BufRead as _, BufReader, Read},
};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252, X_USER_DEFINED};
use html5gum::{
    Span, Tokenizer,
    emitters::callback::{CallbackEmitter, CallbackEvent},
};
use memchr::memchr;
use url::Url;

/// Bytes after which the detector has seen enough. It is too slow for all of a large file.
const GUESS_SIZE: usize = 256 * 1024;

/// Bytes that are taken or skipped together.
const PART_SIZE: usize = 4096;

/// The text of a page.
#[derive(Debug)]
pub struct Decoded<'a> {
    /// The text, without a byte order mark. Bytes that are not valid in the encoding are replaced by U+FFFD.
    pub text: Cow<'a, str>,
    /// The encoding of the page. The queries of its links use it, too.
    pub encoding: &'static Encoding,
}

/// Decodes a page. The first of these decides: a byte order mark, the charset of `content_type`, a `meta` element, an
/// XML declaration, and a guess from the bytes and the top-level domain.
pub fn decode<'a>(body: &'a [u8], content_type: Option<&str>, url: &Url) -> Decoded<'a> {
    let (encoding, mark) = Encoding::for_bom(body).unwrap_or_else(|| {
        let declared = content_type.and_then(from_header).or_else(|| from_markup(body, content_type));
        // Bytes in memory can be read.
        (declared.unwrap_or_else(|| guess(body, url.domain()).unwrap_or(UTF_8)), 0)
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

/// Returns the encoding that a `meta` element or an XML declaration names.
pub fn from_markup(body: &[u8], content_type: Option<&str>) -> Option<&'static Encoding> {
    let media_type = content_type.and_then(|it| it.split(';').next()).unwrap_or_default().trim().to_ascii_lowercase();
    // Markup in the strings of JSON says nothing about the response.
    if media_type.ends_with("json") {
        return None;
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
fn from_meta(body: &[u8]) -> Option<&'static Encoding> {
    let mut meta = None;
    // The default emitter would collect all attributes of a tag, which can take many times the size of the page.
    let mut emitter = CallbackEmitter::new(|event: CallbackEvent<'_>, _: Span<()>| {
        match event {
            CallbackEvent::OpenStartTag { name } => meta = (name == b"meta").then(Meta::default),
            CallbackEvent::AttributeName { name } => meta.as_mut()?.attribute = name.to_vec(),
            CallbackEvent::AttributeValue { value } => meta.as_mut()?.add_value(value),
            CallbackEvent::CloseStartTag { .. } => return meta.take()?.encoding(),
            _ => {}
        }
        None
    });
    // The content of elements such as `script` is text, even if it looks like a tag.
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(body, emitter).flatten().next()
}

/// The attributes of a `meta` element, as far as they are read.
#[derive(Default)]
struct Meta {
    /// The name of the attribute whose value comes next.
    attribute: Vec<u8>,
    charset: Option<&'static Encoding>,
    content: Option<&'static Encoding>,
    is_content_type: bool,
}

impl Meta {
    fn add_value(&mut self, value: &[u8]) {
        match self.attribute.as_slice() {
            b"charset" => self.charset = self.charset.or(Encoding::for_label(value)),
            b"content" => self.content = self.content.or(label_after(value, "charset")),
            b"http-equiv" => self.is_content_type |= value.eq_ignore_ascii_case(b"content-type"),
            _ => {}
        }
    }

    fn encoding(self) -> Option<&'static Encoding> {
        self.charset.or(self.content.filter(|_| self.is_content_type))
    }
}

/// Returns the encoding in `name=label` or `name="label"`.
fn label_after(text: &[u8], name: &str) -> Option<&'static Encoding> {
    let at = text.windows(name.len()).position(|window| window.eq_ignore_ascii_case(name.as_bytes()))?;
    let rest = text.get(at + name.len()..)?.trim_ascii_start().strip_prefix(b"=")?;
    let is_delimiter = |byte: &u8| byte.is_ascii_whitespace() || matches!(byte, b'"' | b'\'' | b';');
    Encoding::for_label(rest.split(is_delimiter).find(|word| !word.is_empty())?)
}

/// Lets chardetng guess the encoding of a text from its bytes, and from the domain that it came from.
pub fn guess(bytes: impl Read, domain: Option<&str>) -> io::Result<&'static Encoding> {
    let mut bytes = BufReader::with_capacity(PART_SIZE, bytes);
    let mut sample = Vec::new();
    let mut follows_ascii = true;
    while sample.len() < GUESS_SIZE {
        let part = bytes.fill_buf()?;
        if part.is_empty() {
            break;
        }
        // ASCII tells nothing, unless it may end a character that the part before has begun.
        if !(follows_ascii && part.is_ascii()) {
            sample.extend_from_slice(part);
        }
        follows_ascii = part.is_ascii();
        let part_size = part.len();
        bytes.consume(part_size);
    }

    // The detector takes any valid UTF-8 for that, but only after it has tried all other encodings.
    let is_complete = sample.len() < GUESS_SIZE;
    let fault = str::from_utf8(&sample).err();
    if fault.is_none_or(|fault| fault.error_len().is_none() && !is_complete) {
        return Ok(UTF_8);
    }

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&sample, is_complete);
    // The detector panics on a domain with a dot, a capital or a letter that is not ASCII.
    let domain = domain.and_then(|host| host.rsplit('.').find(|label| !label.is_empty()));
    let domain = domain.filter(|it| it.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-')));
    Ok(detector.guess(domain.map(str::as_bytes), Utf8Detection::Allow))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_the_sample_may_cut_a_character_of_utf_8() {
        let long = format!("a{}", "ä".repeat(GUESS_SIZE));
        assert_eq!(guess(long.as_bytes(), None).unwrap(), UTF_8);
        assert_eq!(guess(&b"un caf\xe9"[..], None).unwrap(), WINDOWS_1252);
    }
}
