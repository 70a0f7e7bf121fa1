//! Reads sitemaps and their indexes (sitemaps.org): XML or plain text, also compressed.

use quick_xml::{Reader, escape::resolve_predefined_entity, events::Event};
use time::{
    Date, Duration, OffsetDateTime,
    format_description::well_known::{Iso8601, Rfc3339},
};
use url::Url;

use super::{address::normalize, client::decompress};

/// Largest sitemap that the protocol allows, in bytes.
pub(crate) const SIZE_MAX: usize = 50 * 1024 * 1024;

/// Most entries of a sitemap. The protocol allows 50,000, but some shops write more.
const ENTRIES_MAX: usize = 200_000;

/// The entries of a sitemap.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Sitemap {
    /// Pages, each with the latest moment that its `lastmod` can mean, in milliseconds since the Unix epoch.
    pub(crate) pages: Vec<(Url, Option<i64>)>,
    pub(crate) sitemaps: Vec<Url>,
    /// Why entries may be missing.
    pub(crate) damage: Option<String>,
}

impl Sitemap {
    /// Reads the sitemap at `url`. Any other document gives no entries.
    pub(crate) fn parse(url: &Url, body: Vec<u8>, cut: bool) -> Self {
        let mut sitemap = Self::default();
        let plain = if body.starts_with(b"\x1f\x8b") { decompress("gzip", body, SIZE_MAX) } else { Ok((body, false)) };
        let (body, is_longer) = match plain {
            Ok(plain) => plain,
            Err(error) => return Self { damage: Some(error.to_string()), ..sitemap },
        };
        let (text, ..) = encoding_rs::UTF_8.decode(&body);
        if text.trim_start().starts_with('<') {
            sitemap.damage = sitemap.read_xml(url, &text).err();
        } else {
            let lines = text.lines().filter(|line| line.trim_start().starts_with("http"));
            sitemap.pages = lines.filter_map(|line| Some((normalize(url, line)?, None))).take(ENTRIES_MAX).collect();
        }
        if cut || is_longer || sitemap.len() >= ENTRIES_MAX {
            sitemap.damage = Some(format!("it exceeds {SIZE_MAX} bytes or {ENTRIES_MAX} entries"));
        }
        sitemap
    }

    pub(crate) fn len(&self) -> usize {
        self.pages.len() + self.sitemaps.len()
    }

    fn read_xml(&mut self, base: &Url, xml: &str) -> Result<(), String> {
        let mut reader = Reader::from_str(xml);
        reader.config_mut().allow_dangling_amp = true;
        let (mut depth, mut is_sitemap, mut size) = (0_usize, false, 0);
        let (mut text, mut location, mut modified) = (String::new(), None, None);
        while self.len() < ENTRIES_MAX {
            let event = match reader.read_event() {
                Ok(event) => event,
                Err(_) if !is_sitemap => break,
                Err(error) => return Err(format!("it is not valid XML: {error}")),
            };
            match event {
                Event::Start(tag) => {
                    is_sitemap |= matches!(tag.local_name().as_ref(), "urlset" | "sitemapindex");
                    if !is_sitemap {
                        break;
                    }
                    depth += 1;
                    text.clear();
                }
                Event::Text(part) => text.push_str(&part),
                Event::CData(part) => text.push_str(&part),
                Event::GeneralRef(name) => match (name.resolve_char_ref(), resolve_predefined_entity(&name)) {
                    (Ok(Some(c)), _) => text.push(c),
                    (_, Some(entity)) => text.push_str(entity),
                    _ => text.extend(["&", &name, ";"]),
                },
                Event::End(tag) => {
                    // Images and videos have a `loc` of their own, one level deeper.
                    match (depth, tag.local_name().as_ref()) {
                        (3, "loc") => location = normalize(base, &text),
                        (3, "lastmod") => modified = latest_moment(text.trim()),
                        (2, "url") => self.pages.extend(location.take().map(|url| (url, modified))),
                        (2, "sitemap") => self.sitemaps.extend(location.take()),
                        _ => {}
                    }
                    modified = modified.filter(|_| depth > 2);
                    depth = depth.saturating_sub(1);
                    // Relative locations are longer in memory than in the file.
                    size += location
                        .as_ref()
                        .filter(|_| tag.local_name().as_ref() == "loc")
                        .map_or(0, |url| url.as_str().len());
                    if size > SIZE_MAX {
                        return Err(format!("its addresses exceed {SIZE_MAX} bytes"));
                    }
                }
                Event::Eof if depth > 0 => return Err("it ends too early".to_owned()),
                Event::Eof => break,
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns the end of the second or of the day that a `lastmod` names. A day ends last twelve hours west of Greenwich.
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
    use std::io::Read as _;

    use super::*;

    fn parse(body: &[u8]) -> Sitemap {
        Sitemap::parse(&"http://h.example/sitemap.xml".parse().unwrap(), body.to_vec(), false)
    }

    fn pages(sitemap: &Sitemap) -> Vec<(&str, Option<i64>)> {
        sitemap.pages.iter().map(|(url, at)| (&url[url::Position::BeforePath..], *at)).collect()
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
        assert_eq!(index.sitemaps, ["http://h.example/s1.xml.gz".parse().unwrap()]);
        assert_eq!(pages(&parse(b"http://h.example/a\r\n\r\nhttp://h.example/b")), [("/a", None), ("/b", None)]);
        for other in ["<!doctype html><html><p>Not found<br></html>", "Not found", ""] {
            assert_eq!(parse(other.as_bytes()), Sitemap::default(), "{other}");
        }
    }

    #[test]
    fn a_sitemap_that_breaks_off_gives_its_first_pages_and_the_damage() {
        let sitemap = parse(URLS.split_once("<url><loc>/c").unwrap().0.as_bytes());
        assert_eq!((sitemap.pages.len(), sitemap.damage.is_some()), (2, true));
    }
}
