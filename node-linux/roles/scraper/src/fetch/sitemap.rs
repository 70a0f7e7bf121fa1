//! Reads sitemaps and their indexes (sitemaps.org): XML or plain text, also compressed.
//!
//! This is our own code on quick-xml, because a stranger's sitemap needs limits for its size, entries and depth.

use std::io::{self, BufRead, BufReader, Read};

use encoding_rs_io::DecodeReaderBytesBuilder;
use quick_xml::{Reader, escape::resolve_predefined_entity, events::Event};
use time::{
    Date, Duration, OffsetDateTime,
    format_description::well_known::{Iso8601, Rfc3339},
};
use url::Url;

use super::compression;
use crate::{
    page::FetchedPage,
    urls::{LENGTH_MAX, normalize, too_long},
};

/// Largest sitemap that the protocol allows, in bytes.
pub(crate) const SIZE_MAX: usize = 50 * 1024 * 1024;

/// Most entries of a sitemap. The protocol allows 50,000, but some shops write more.
const ENTRIES_MAX: usize = 200_000;

/// Most bytes of the URLs in a sitemap. Relative ones are longer in memory than in the file.
const ADDRESSES_SIZE_MAX: usize = 24 * 1024 * 1024;

/// Deepest nesting of elements. The parser keeps the name of each that is open.
const LEVELS_MAX: usize = 32;

/// Most bytes that are kept of a text or a line. That is more than any URL with white space around it.
const TEXT_SIZE_MAX: usize = 64 * 1024;

/// The entries of a sitemap. URLs are in normal form, as texts, which take half the memory of a `Url`.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Sitemap {
    /// Pages, each with the latest moment that its `lastmod` can mean, in milliseconds since the Unix epoch.
    pub(crate) pages: Vec<(Box<str>, Option<i64>)>,
    pub(crate) sitemaps: Vec<Box<str>>,
    /// Why entries may be missing.
    pub(crate) damage: Option<String>,
    /// Whether the document is a sitemap at all.
    pub(crate) is_recognised: bool,
    /// Whether it came with the status 404.
    pub(crate) has_error_status: bool,
    /// Bytes of the URLs.
    pub(crate) addresses_size: usize,
    /// Bytes of the file, after decompression.
    pub(crate) file_size: u64,
}

impl Sitemap {
    /// Reads the sitemap at `url`, as a stream. Any other document gives no entries.
    pub(crate) fn parse(url: &Url, page: &FetchedPage) -> Self {
        let mut sitemap = Self { has_error_status: page.has_error_status, ..Self::default() };
        if let Err(error) = sitemap.read(url, page) {
            sitemap.damage = Some(error.to_string());
        }
        sitemap.is_recognised |= sitemap.len() > 0;
        if page.cut || sitemap.file_size > SIZE_MAX as u64 {
            sitemap.damage = Some(format!("it exceeds {SIZE_MAX} bytes"));
        }
        sitemap
    }

    pub(crate) fn len(&self) -> usize {
        self.pages.len() + self.sitemaps.len()
    }

    fn read(&mut self, url: &Url, page: &FetchedPage) -> io::Result<()> {
        let limit = SIZE_MAX as u64 + 1;
        let sent = compression::open(page.codings.as_deref().unwrap_or_default(), &page.body)?;
        let mut file = BufReader::new(sent.take(limit));
        let is_gzip = file.fill_buf()?.starts_with(b"\x1f\x8b");
        let plain: Box<dyn Read> =
            if is_gzip { Box::new(compression::GzipMembers::new(file)?) } else { Box::new(file) };
        let mut decoder = DecodeReaderBytesBuilder::new();
        let text = decoder.encoding(Some(encoding_rs::UTF_8)).bom_override(true).strip_bom(true).build(plain);
        let mut text = BufReader::new(text.take(limit));
        let result = match first_byte(&mut text) {
            Ok(Some(b'<')) => self.read_xml(url, &mut text),
            Ok(_) => self.read_lines(url, &mut text),
            Err(error) => Err(error),
        };
        self.file_size = limit - text.get_ref().limit();
        result
    }

    fn read_lines(&mut self, base: &Url, mut text: impl BufRead) -> io::Result<()> {
        let mut line = Vec::new();
        while first_byte(&mut text)?.is_some() {
            line.clear();
            text.by_ref().take(TEXT_SIZE_MAX as u64).read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                text.skip_until(b'\n')?;
            }
            if line.starts_with(b"http")
                && let Some(url) = self.admit(base, &String::from_utf8_lossy(&line))?
            {
                self.pages.push((url, None));
            }
        }
        Ok(())
    }

    fn read_xml(&mut self, base: &Url, xml: impl BufRead) -> io::Result<()> {
        let mut reader = Reader::from_reader(xml);
        reader.config_mut().allow_dangling_amp = true;
        let mut depth = 0_usize;
        let mut buffer = Vec::new();
        let mut text = String::new();
        let mut location = None;
        let mut modified = None;
        loop {
            buffer.clear();
            let event = match reader.read_event_into(&mut buffer) {
                Ok(event) => event,
                Err(quick_xml::Error::Io(error)) => return Err(io::Error::other(error)),
                Err(_) if !self.is_recognised => return Ok(()),
                // The error may quote a name of any length.
                Err(error) => return Err(io::Error::other(format!("it is not valid XML: {:.200}", error.to_string()))),
            };
            match event {
                Event::Start(tag) => {
                    self.is_recognised |= matches!(tag.local_name().as_ref(), "urlset" | "sitemapindex");
                    if !self.is_recognised {
                        return Ok(());
                    }
                    depth += 1;
                    if depth > LEVELS_MAX || tag.name().as_ref().len() > TEXT_SIZE_MAX {
                        return Err(io::Error::other(format!("it has a huge name, or more than {LEVELS_MAX} levels")));
                    }
                    text.clear();
                }
                Event::Text(part) => append(&mut text, &part),
                Event::CData(part) => append(&mut text, &part),
                Event::GeneralRef(name) => match (name.resolve_char_ref(), resolve_predefined_entity(&name)) {
                    (Ok(Some(c)), _) => append(&mut text, c.encode_utf8(&mut [0; 4])),
                    (_, Some(entity)) => append(&mut text, entity),
                    _ => ["&", &name, ";"].into_iter().for_each(|part| append(&mut text, part)),
                },
                Event::End(tag) => {
                    // Images and videos have a `loc` of their own, one level deeper.
                    match (depth, tag.local_name().as_ref()) {
                        (3, "loc") => location = self.admit(base, &text)?,
                        (3, "lastmod") => modified = latest_moment(text.trim()),
                        (2, "url") => self.pages.extend(location.take().map(|url| (url, modified))),
                        (2, "sitemap") => self.sitemaps.extend(location.take()),
                        _ => {}
                    }
                    modified = modified.filter(|_| depth > 2);
                    depth = depth.saturating_sub(1);
                }
                Event::Eof if depth > 0 => return Err(io::Error::other("it ends too early")),
                Event::Eof => return Ok(()),
                _ => {}
            }
        }
    }

    /// Returns a URL in normal form. Fails if the sitemap has too many.
    fn admit(&mut self, base: &Url, link: &str) -> io::Result<Option<Box<str>>> {
        let Some(url) = normalize(base, link) else {
            if too_long(base, link).is_some() {
                self.damage = Some(format!("an address has more than {LENGTH_MAX} bytes"));
            }
            return Ok(None);
        };
        self.addresses_size += url.as_str().len();
        if self.len() >= ENTRIES_MAX || self.addresses_size > ADDRESSES_SIZE_MAX {
            let limits = format!("it exceeds {ENTRIES_MAX} entries or {ADDRESSES_SIZE_MAX} bytes of addresses");
            return Err(io::Error::other(limits));
        }
        Ok(Some(url.as_str().into()))
    }
}

/// Skips white space, and returns the next byte without consuming it.
fn first_byte(text: &mut impl BufRead) -> io::Result<Option<u8>> {
    loop {
        let buffer = text.fill_buf()?;
        let rest = buffer.trim_ascii_start();
        let blanks = buffer.len() - rest.len();
        let first = rest.first().copied();
        text.consume(blanks);
        if first.is_some() || blanks == 0 {
            return Ok(first);
        }
    }
}

fn append(text: &mut String, part: &str) {
    let part = if text.is_empty() { part.trim_ascii_start() } else { part };
    text.push_str(part.get(..part.floor_char_boundary(TEXT_SIZE_MAX - text.len())).unwrap_or_default());
}

/// Returns the end of the second or of the day that a `lastmod` names.
///
/// A date has no time zone. Its day ends last in UTC-12, which is 36 hours after it has begun in UTC.
fn latest_moment(text: &str) -> Option<i64> {
    let moment = match OffsetDateTime::parse(text, &Rfc3339) {
        Ok(moment) => moment.checked_add(Duration::SECOND)?,
        Err(_) => {
            let day = Date::parse(text.get(..10)?, &Iso8601::DATE).ok()?;
            day.midnight().assume_utc().checked_add(Duration::hours(36))?
        }
    };
    Some(moment.unix_timestamp() * 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(body: &[u8]) -> Sitemap {
        Sitemap::parse(&"http://h.example/sitemap.xml".parse().unwrap(), &FetchedPage::new(body.to_vec(), None))
    }

    fn pages(sitemap: &Sitemap) -> Vec<(&str, Option<i64>)> {
        sitemap.pages.iter().map(|(url, at)| (url.trim_start_matches("http://h.example"), *at)).collect()
    }

    const URLS: &str = "\u{feff}\n<?xml version='1.0'?><urlset xmlns='x'>\
        <url><loc> http://h.example/a?x=1&amp;y=2&z=3 </loc><lastmod>1970-01-01T01:00:09+01:00</lastmod>\
        <image:image><image:loc>http://h.example/a.png</image:loc></image:image></url>\
        <url><lastmod>1970-01-02</lastmod><loc><![CDATA[/b]]></loc></url><url><loc>/c</loc></url></urlset>";

    #[test]
    fn pages_are_read_with_their_times_also_from_gzip() {
        let mut gzip = Vec::new();
        flate2::read::GzEncoder::new(URLS.as_bytes(), flate2::Compression::fast()).read_to_end(&mut gzip).unwrap();
        for sitemap in [parse(URLS.as_bytes()), parse(&gzip)] {
            let expected = [("/a?x=1&y=2&z=3", Some(10_000)), ("/b", Some(60 * 3_600_000)), ("/c", None)];
            assert_eq!((pages(&sitemap), &sitemap.damage), (expected.to_vec(), &None));
        }
    }

    #[test]
    fn an_index_and_a_text_file_are_sitemaps_and_a_page_is_none() {
        let index = parse(b"<sitemapindex><sitemap><loc>/s1.xml.gz</loc></sitemap></sitemapindex>");
        assert_eq!(index.sitemaps, ["http://h.example/s1.xml.gz".into()]);
        assert_eq!(pages(&parse(b"http://h.example/a\r\n\r\nhttp://h.example/b")), [("/a", None), ("/b", None)]);
        for other in ["<!doctype html><html><p>Not found<br></html>", "Not found", ""] {
            let sitemap = parse(other.as_bytes());
            assert_eq!((sitemap.len(), sitemap.damage), (0, None), "{other}");
        }
    }

    #[test]
    fn a_sitemap_that_breaks_off_gives_its_first_pages_and_the_damage() {
        let sitemap = parse(URLS.split_once("<url><loc>/c").unwrap().0.as_bytes());
        assert_eq!((sitemap.pages.len(), sitemap.damage.is_some()), (2, true));
    }

    #[test]
    fn what_exceeds_a_limit_is_named() {
        let long = format!("http://h.example/{}", "a".repeat(LENGTH_MAX));
        for (body, limit) in [
            (format!("<urlset><url><loc>{long}</loc></url><url><loc>/a</loc></url></urlset>"), LENGTH_MAX),
            (format!("{}\nhttp://h.example/a", long.repeat(40)), LENGTH_MAX),
            (format!("<urlset><url><loc>/a</loc></url>{}", "<a>".repeat(100)), LEVELS_MAX),
        ] {
            let sitemap = parse(body.as_bytes());
            assert_eq!(pages(&sitemap), [("/a", None)]);
            assert!(sitemap.damage.unwrap().contains(&limit.to_string()));
        }
    }
}
