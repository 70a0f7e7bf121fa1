//! Reads URLs as people type them, and as text files and spreadsheets have them.

use std::collections::HashSet;

use csv::StringRecord;
use serde_json::json;
use symphony_adapters::text::decode;
use symphony_config::page_url;
use symphony_model::secret::without_possible_account;
use symphony_model::{definition::RuleTable, secret::without_accounts};
use url::Url;

use super::{IMPORTED_MAX, Omission, WantedSite};

/// Largest list, in bytes.
const LIST_SIZE_MAX: usize = 8 << 20;

/// Most rows of a list.
const ROWS_MAX: usize = 4 * IMPORTED_MAX;

/// Most rows that decide which column has the pages.
const COMPARED_ROWS_MAX: usize = 50;

/// Longest text of a line in a report, in characters.
const QUOTED_LEN_MAX: usize = 100;

/// The headings of the columns that are read.
const URL_HEADINGS: [&str; 6] = ["url", "urls", "address", "addresses", "link", "links"];
const TITLE_HEADINGS: [&str; 5] = ["title", "name", "product", "product name", "product title"];
const TAG_HEADINGS: [&str; 2] = ["tag", "tags"];

/// The marks of the entries in a list. The last is Word's.
const BULLETS: [char; 13] = ['-', '*', '+', '–', '—', '•', '·', '◦', '▪', '●', '○', '‣', '\u{f0b7}'];

/// The endings of files that are no pages.
const MEDIA_ENDINGS: [&str; 10] = [".jpg", ".jpeg", ".png", ".webp", ".gif", ".avif", ".svg", ".tif", ".pdf", ".mp4"];

/// Parts of the headings and hosts of pictures, whose URLs may have no ending.
const MEDIA_WORDS: [&str; 10] = ["afbeeld", "video", "imag", "img", "picture", "photo", "foto", "bild", "thumb", "cdn"];

/// Parts of the headings of the pages that sell the products.
const PAGE_WORDS: [&str; 4] = ["produ", "item", "arti", "shop"];

/// The sites in a file, and the parts of the file that are not imported.
pub(super) struct Found {
    pub(super) sites: Vec<WantedSite>,
    pub(super) left_out: Vec<Omission>,
}

/// Reads a URL. One that begins with a domain gets `https://`.
pub(crate) fn parse(text: &str) -> Result<Url, String> {
    let text = text.trim_matches(|char: char| char.is_whitespace() || "\"'<>\u{200b}\u{feff}".contains(char));
    let host = text.split(['/', '?', '#']).next().unwrap_or_default();
    let is_ending = |ending: &str| ending.len() > 1 && ending.chars().all(char::is_alphabetic);
    let is_domain = !host.contains('@') && host.rsplit_once('.').is_some_and(|(_, ending)| is_ending(ending));
    let url = page_url(&if is_domain { format!("https://{text}") } else { text.to_owned() });
    let url = url.ok().filter(|_| !text.contains(char::is_whitespace));
    url.ok_or_else(|| {
        format!("“{}” is no address such as https://shop.example/oak-table", quoted(&without_possible_account(text)))
    })
}

/// Returns the URLs in a text, such as one that a phone has shared. On a line with other words, a URL needs its scheme,
/// `www.` or a path, so that "Found on Shop.example" names no product.
pub(crate) fn find_all(text: &str) -> Result<Vec<Url>, String> {
    let mut found = Vec::new();
    for line in text.lines() {
        let words: Vec<_> = line.split_whitespace().map(without_punctuation).collect();
        let has_only_urls = words.iter().all(|word| parse(word).is_ok());
        for word in words {
            if word.contains("://") {
                found.push(parse(word)?);
            } else if has_only_urls || word.starts_with("www.") || word.contains('/') {
                found.extend(parse(word).ok());
            }
        }
    }
    match text.trim() {
        text if found.is_empty() && !text.is_empty() => parse(text).map(|url| vec![url]),
        _ => Ok(found),
    }
}

/// Removes what a sentence puts around a URL.
fn without_punctuation(word: &str) -> &str {
    // A URL may have another one in its query.
    let start = ["https://", "http://"].iter().filter_map(|scheme| word.find(scheme)).min();
    let parts = start.and_then(|start| word.split_at_checked(start)).filter(|(before, _)| !before.contains('/'));
    let word = parts.map_or(word, |(_, url)| url).trim_start_matches(['(', '[']);

    let mut word =
        word.split(['"', '>', '”', '“', '»', '。', '，', '」']).find(|part| !part.is_empty()).unwrap_or(word);
    loop {
        word = word.trim_end_matches(['.', ',', ';', ':', '!', '?', '…']);
        let closes_more = word.matches([')', ']']).count() > word.matches(['(', '[']).count();
        match word.strip_suffix([')', ']']).filter(|_| closes_more) {
            Some(shorter) => word = shorter,
            None => return word,
        }
    }
}

/// Returns a URL for a report, without its account. The query stays, because it may be what names the product.
pub(super) fn shown(address: &str) -> String {
    page_url(address).map_or_else(|_| quoted(&without_possible_account(address)), |url| without_accounts(url.as_str()))
}

/// Returns the rule for any fall of the price, and for the return to stock.
pub(super) fn usual_rule() -> RuleTable {
    RuleTable { price_fell: Some(json!(0)), back_in_stock: Some(true), ..RuleTable::default() }
}

/// Reads a table with a column of URLs, or else a URL on each line. Words after a URL are its tags.
pub(super) fn read(content: &[u8], has_alerts: bool) -> Result<Found, String> {
    if content.len() > LIST_SIZE_MAX {
        return Err(format!("a list of addresses has at most {} MiB", LIST_SIZE_MAX >> 20));
    }
    let text = decode(content).map_err(|error| format!("the file cannot be read: {error} (in Excel, “CSV UTF-8”)"))?;
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    if text.lines().filter(|line| !line.trim().is_empty()).count() > ROWS_MAX {
        return Err(format!(
            "the file has more than {ROWS_MAX} lines; import up to {IMPORTED_MAX} addresses at a time"
        ));
    }
    let mut sites = Vec::new();
    let mut left_out = Vec::new();
    let rows = if is_bulleted(&text) { None } else { table(&text, &mut left_out) };
    let rows = rows.unwrap_or_else(|| lines(&text));
    for Row { line, address, title, tags } in rows {
        match parse(&address) {
            Ok(address) => {
                let mut wanted = WantedSite { rule: has_alerts.then(usual_rule), ..WantedSite::for_product(&address) };
                let tags = tags.split([',', ';']).map(str::trim).filter(|tag| !tag.is_empty());
                wanted.site.tags = Some(tags.map(str::to_owned).collect());
                wanted.title = Some(title).filter(|title| !title.is_empty());
                sites.push(wanted);
            }
            Err(reason) => left_out.push(Omission::new(format!("line {line}"), reason)),
        }
    }
    if sites.is_empty() {
        return Err(
            "the file has no address; give a text file with one on each line, or CSV with a column `url`".into()
        );
    }
    Ok(Found { sites, left_out })
}

struct Row {
    line: u64,
    address: String,
    title: String,
    tags: String,
}

fn lines(text: &str) -> Vec<Row> {
    let filled = (1..).zip(text.lines().map(str::trim)).filter(|(_, text)| !text.is_empty() && !text.starts_with('#'));
    let row = |(line, text): (u64, &str)| {
        let text = without_bullet(text);
        let split = text.split_once(char::is_whitespace).filter(|(first, _)| parse(first).is_ok());
        // As in "Oak table: https://…" and "[Oak table](https://…)".
        if split.is_none()
            && parse(text).is_err()
            && text.contains("://")
            && let Ok([url]) = find_all(text).as_deref()
        {
            return Row { line, address: url.to_string(), title: String::new(), tags: String::new() };
        }
        let (address, tags) = split.unwrap_or((text, ""));
        Row {
            line,
            address: address.to_owned(),
            title: String::new(),
            tags: tags.trim_start().trim_start_matches(BULLETS).to_owned(),
        }
    };
    let is_heading = |text: &str| URL_HEADINGS.iter().any(|it| it.eq_ignore_ascii_case(text.trim_matches('"')));
    filled.skip_while(|(_, text)| is_heading(text)).map(row).collect()
}

/// Returns whether each URL is in an entry of a list, whose commas separate no cells. A bare number may be a cell.
fn is_bulleted(text: &str) -> bool {
    let has_mark = |line: &str| {
        let mark = line.strip_suffix(without_bullet(line)).unwrap_or_default();
        mark.ends_with(' ') && mark.trim().parse::<u32>().is_err()
    };
    text.contains("://") && text.lines().map(str::trim).filter(|line| line.contains("://")).all(has_mark)
}

/// Removes the mark of an entry in a list: `-`, `•`, `1.`, `2)` or `- [x]`.
fn without_bullet(line: &str) -> &str {
    let is_number = |word: &str| word.trim_matches(['(', ')', '.']).parse::<u32>().is_ok();
    let numbered = line.split_once(char::is_whitespace).filter(|(first, _)| is_number(first));
    let rest = numbered.map_or(line, |(_, rest)| rest).trim_start_matches(BULLETS).trim_start();
    ["[ ] ", "[x] ", "[X] "].iter().find_map(|mark| rest.strip_prefix(mark)).unwrap_or(rest)
}

/// Returns none unless the text is a table: it has a heading for its URLs, or they stand in cells of their own.
fn table(text: &str, left_out: &mut Vec<Omission>) -> Option<Vec<Row>> {
    let Table { headings, rows, address } = b"\t;,".iter().find_map(|it| Table::parse(text, *it))?;
    let width = headings.as_ref().or(rows.first())?.len();
    let tags = headings.as_ref().and_then(|headings| column(headings, &TAG_HEADINGS));
    let title = headings.as_ref().and_then(|headings| column(headings, &TITLE_HEADINGS));
    for place in (0..width).filter(|place| ![Some(address), title, tags].contains(&Some(*place))) {
        let heading = headings.as_ref().and_then(|it| it.get(place)).filter(|heading| !heading.is_empty());
        let name = heading.map_or((place + 1).to_string(), quoted);
        left_out.push(Omission::new(format!("column {name}"), "only the columns `url`, `title` and `tags` are read"));
    }
    let row = |record: StringRecord| {
        let line = record.position().map_or(0, csv::Position::line);
        let cell = |place: Option<usize>| place.and_then(|place| record.get(place)).unwrap_or_default().to_owned();
        if record.len() > width {
            let reason = "it has more cells than the first row; put its address in quotes";
            left_out.push(Omission::new(format!("line {line}"), reason));
        }
        (record.len() <= width).then(|| Row {
            line,
            address: cell(Some(address)),
            title: cell(title),
            tags: cell(tags),
        })
    };
    Some(rows.into_iter().filter_map(row).collect())
}

struct Table {
    headings: Option<StringRecord>,
    rows: Vec<StringRecord>,
    /// The column of the URLs.
    address: usize,
}

impl Table {
    /// Returns none if the text has no columns with this delimiter.
    fn parse(text: &str, delimiter: u8) -> Option<Self> {
        let mut reader = csv::ReaderBuilder::new();
        let reader = reader.delimiter(delimiter).has_headers(false).flexible(true).trim(csv::Trim::All);
        let records = reader.from_reader(text.as_bytes()).into_records().map_while(Result::ok);
        let mut rows: Vec<_> = records.filter(|row| row.iter().any(|cell| !cell.is_empty())).collect();
        let with_scheme = |row: &StringRecord| row.iter().position(|cell| cell.contains("://") && parse(cell).is_ok());
        let has_heading = |row: &StringRecord| column(row, &URL_HEADINGS).is_some();
        let first = rows.iter().position(|row| has_heading(row) || with_scheme(row).is_some())?;
        let first = if rows.get(first).is_some_and(has_heading) { first + 1 } else { first };
        let headings = rows.drain(..first).next_back().filter(|headings| headings.len() > 1);
        let named = headings.as_ref().and_then(|headings| column(headings, &URL_HEADINGS));
        let address = page_column(headings.as_ref(), &rows, named)?;
        // A URL may have commas and semicolons of its own, so what follows a URL in the first column may be a part of it.
        // Without headings, such a text is a table only if its rows all have two cells, and a second cell has several words.
        let has_words = |row: &StringRecord| row.len() == 2 && row.get(1).is_some_and(|cell| cell.contains(' '));
        let is_even = rows.iter().all(|row| Some(row.len()) == rows.first().map(StringRecord::len));
        let is_table = headings.is_some() || address > 0 || (is_even && rows.len() > 1 && rows.iter().any(has_words));
        is_table.then_some(Self { headings, rows, address })
    }
}

/// Returns the column with the pages of the products, where others have their pictures or the pages of their brands.
fn page_column(headings: Option<&StringRecord>, rows: &[StringRecord], named: Option<usize>) -> Option<usize> {
    let names_media = |text: &str| MEDIA_WORDS.iter().any(|word| text.contains(word));
    let rank = |place: usize| {
        let cells = rows.iter().take(COMPARED_ROWS_MAX).filter_map(|row| row.get(place));
        let cells = cells.filter(|cell| cell.contains("://") || (headings.is_some() && cell.contains('/')));
        let urls: HashSet<_> = cells.filter_map(|cell| parse(cell).ok()).collect();
        let is_file = |url: &&Url| MEDIA_ENDINGS.iter().any(|ending| url.path().to_lowercase().ends_with(ending));
        let heading = headings.and_then(|headings| headings.get(place)).unwrap_or_default().to_lowercase();

        let is_media = 2 * urls.iter().filter(is_file).count() > urls.len() || names_media(&heading);
        let has_media_host = urls.iter().filter_map(Url::host_str).any(names_media);
        let is_named = named == Some(place);
        let is_about_product = PAGE_WORDS.iter().any(|word| heading.contains(word));
        // The products of a brand share its page.
        let is_shared = 2 * urls.len() <= rows.len().min(COMPARED_ROWS_MAX);
        // The least tuple wins, and `false` is less than `true`. So prefer, in this order: a column without pictures, one
        // with a heading such as `url`, one with a heading about products, one without a host for pictures, one whose URLs
        // mostly differ, and the leftmost.
        (is_named || !urls.is_empty()).then_some((
            is_media,
            !is_named,
            !is_about_product,
            has_media_host,
            is_shared,
            place,
        ))
    };
    let width = headings.or(rows.first())?.len();
    (0..width).filter_map(rank).min().map(|(.., place)| place)
}

fn column(headings: &StringRecord, names: &[&str]) -> Option<usize> {
    headings.iter().position(|heading| names.iter().any(|name| name.eq_ignore_ascii_case(heading)))
}

fn quoted(text: &str) -> String {
    text.chars().take(QUOTED_LEN_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OAK: &str = "https://a.example/oak,table;2";

    /// Returns each URL with its tags, and what is left out.
    fn found(content: impl AsRef<[u8]>) -> (Vec<String>, Vec<String>) {
        let Found { sites, left_out } = read(content.as_ref(), false).unwrap();
        let sites = sites.iter().map(|it| format!("{} {}", it.url(), json!(it.site.tags))).collect();
        (sites, left_out.into_iter().map(|it| it.what).collect())
    }

    #[test]
    fn an_address_is_found_in_a_shared_text() {
        let lamp = "https://a.example/lamp_(red)";
        for text in [
            "Look at this: #",
            "Lamp, 3.5 W, on Shop.example\n#\nSent from my phone",
            "Nice (#).",
            "see:#!",
            "“#”",
            "[Lamp](#)",
        ] {
            assert_eq!(find_all(&text.replace('#', lamp)), Ok(vec![lamp.parse().unwrap()]), "{text}");
        }
        assert_eq!(find_all("a.example b.example\nor www.c.example/x").unwrap().len(), 3);
        assert!(find_all("a lamp").is_err() && find_all("a.example\nftp://b.example/").is_err());
    }

    #[test]
    fn an_address_keeps_its_commas_and_semicolons() {
        let both = [format!("{OAK} []"), "https://b.example/ []".to_owned()];
        let nothing = Vec::new();
        for text in [format!("{OAK}\r\n\r\n# a note\r\n  b.example  \r\n"), format!("URL\n\"{OAK}\"\nb.example")] {
            assert_eq!(found(&text), (both.to_vec(), nothing.clone()), "{text}");
        }
        assert_eq!(found(format!("{OAK} wood, living room")).0, [format!(r#"{OAK} ["wood","living room"]"#)]);
    }

    #[test]
    fn a_table_is_read_with_any_delimiter_in_utf_8_and_utf_16() {
        let expected = (vec![format!(r#"{OAK} ["Küche"]"#)], vec!["line 4".to_owned()]);
        for d in [",", ";", "\t"] {
            let text = format!("My list\nName{d}Link{d}Tags\nOak{d}\"{OAK}\"{d}Küche\nAsh{d}soon{d}\n{d}{d}\n");
            let utf_16: Vec<_> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
            for content in [text.as_bytes(), &utf_16] {
                assert_eq!(found(content), expected, "{d:?}");
                assert_eq!(read(content, false).unwrap().sites[0].title.as_deref(), Some("Oak"));
            }
        }
    }

    #[test]
    fn a_list_in_a_code_page_is_refused_with_advice() {
        let refused = read(b"https://a.example/k\xfcche", false).err().unwrap();
        assert!(refused.contains("save the file as UTF-8"), "{refused}");
    }

    #[test]
    fn a_report_shows_no_account() {
        assert_eq!(shown("https://me:hush hush@a.example/?id=7"), "https://[secret]@a.example/?id=7");
        assert_eq!(shown("https://me:hu/sh@a.example/"), "https://[secret]@a.example/");
        for refused in [
            "http://me:hush@a.example:99999/",
            "ftp://me:hush@a.example/",
            "me:hush@a.example/b",
            "//me:hush@a.example",
            "https://me:hush hush@a.example:99999/",
            "me:hush://hush@hush@a.example",
        ] {
            assert!(!shown(refused).contains("hush") && !page_url(refused).unwrap_err().contains("hush"), "{refused}");
            assert!(!parse(refused).unwrap_err().contains("hush"), "{refused}");
        }
    }

    #[test]
    fn a_table_needs_no_headings_where_the_end_of_an_address_is_clear() {
        for text in [
            "Oak;https://a.example/1\nAsh;https://a.example/2",
            "https://a.example/1,Oak table\nhttps://a.example/2,Ash",
        ] {
            assert_eq!(found(text).0, ["https://a.example/1 []", "https://a.example/2 []"], "{text}");
        }
    }

    #[test]
    fn the_page_is_taken_and_not_its_picture() {
        for text in [
            "Name,Image URL,Product URL\nOak,https://a.example/i/7,#",
            "Name;URL;Shop\nOak;https://a.example/7.JPG?w=9;#",
            "Oak\thttps://img.a.example/7\t#",
            "Brand page,Product page\nhttps://b.example/,#",
        ] {
            assert_eq!(found(text.replace('#', "https://a.example/1")).0, ["https://a.example/1 []"], "{text}");
        }
    }

    #[test]
    fn a_bulleted_list_is_read() {
        for entry in ["- @", "  * @", "•@", "•\t@", "12. @", "3) @", "- [x] @", "- Oak, oiled: @", "1. [Oak table](@)"]
        {
            let lines = ["https://a.example/1", "https://a.example/2"].map(|url| entry.replace('@', url));
            assert_eq!(found(lines.join("\n")).0, ["https://a.example/1 []", "https://a.example/2 []"], "{entry}");
        }
    }

    #[test]
    fn an_address_that_a_delimiter_has_cut_is_left_out() {
        let (sites, left_out) = found(format!("url,tags\n{OAK},wood\nhttps://b.example/,"));
        assert_eq!((sites.len(), left_out), (1, vec!["line 2".to_owned()]));
    }
}
