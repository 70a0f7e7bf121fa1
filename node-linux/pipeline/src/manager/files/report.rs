//! Tells the scraper's reports from other people's files.
//!
//! A report has the name `SITE-TIME-MARK[-partNNNofNNN].json` or `.csv`, lies in `ftp.folder` itself, and begins as
//! the scraper's format does. All releases agree on these. A file must have all three.

/// Bytes at the beginning of a file that tell a report.
pub(super) const HEAD_LEN: u32 = 4096;

/// Returns whether a path below `ftp.folder` could be that of a report.
pub(super) fn has_name(path: &str) -> bool {
    let Some((stem, "json" | "csv")) = path.rsplit_once('.') else { return false };
    let is_part = |part: &str| has_shape(part, "part000of000");
    let stem = stem.rsplit_once('-').filter(|(_, last)| is_part(last)).map_or(stem, |(stem, _)| stem);
    let mut parts = stem.rsplitn(3, '-');
    let (Some(mark), Some(time), Some(site)) = (parts.next(), parts.next(), parts.next()) else { return false };
    mark.len() == 8
        && mark.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
        && has_shape(time, "00000000T000000Z")
        && !site.is_empty()
        && site.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'_' | b'-'))
}

/// Returns whether a file with the name of a report begins like one.
pub(super) fn has_head(path: &str, head: &[u8]) -> bool {
    let head = String::from_utf8_lossy(head);
    if path.ends_with(".csv") {
        let headings = head.trim_start_matches('\u{feff}').lines().next().unwrap_or_default().split(',');
        return headings.map(|heading| heading.trim_matches('"')).take(4).eq(["id", "title", "url", "scraped_at"]);
    }
    // Each member of the outer object begins a line, after two spaces.
    let mut members = head.lines().filter_map(|line| Some(line.strip_prefix("  \"")?.split_once('"')?.0));
    head.starts_with('{')
        && ["site", "started_at", "finished_at", "statistics"].iter().all(|name| members.any(|member| member == *name))
}

/// Compares a text with a shape in which `0` stands for a digit.
fn has_shape(text: &str, shape: &str) -> bool {
    let fits = |(byte, wanted): (u8, u8)| if wanted == b'0' { byte.is_ascii_digit() } else { byte == wanted };
    text.len() == shape.len() && text.bytes().zip(shape.bytes()).all(fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_scrapers_names_are_those_of_reports() {
        assert!(has_name("my-shop-20260302T091407Z-5f3a9c01.json"));
        assert!(has_name("shop-20260302T091407Z-5f3a9c01-part001of012.csv"));
        for path in [
            "old/shop-20260302T091407Z-5f3a9c01.csv",
            "shop-20260302T091407Z-5f3a9c01.pdf",
            "shop-20260302T091407Z-5f3a9c01 (2).csv",
            "shop-20260302-5f3a9c01.csv",
            "20260302T091407Z-5f3a9c01.csv",
        ] {
            assert!(!has_name(path), "{path}");
        }
    }

    #[test]
    fn reports_of_all_releases_are_told_from_other_content() {
        let members = "  \"site\": \"s\",\n  \"started_at\": \"\",\n  \"finished_at\": \"\",\n  \"statistics\": {\n";
        for (path, head, is_report) in [
            ("a.csv", "id,title,url,scraped_at,price\n", true),
            ("a.csv", "\u{feff}\"id\",\"title\",\"url\",\"scraped_at\"\r\n", true),
            ("a.csv", "id,title,url,price\n", false),
            ("a.json", &format!("{{\n{members}"), true),
            ("a.json", &format!("{{\n  \"format\": 1,\n{members}"), true),
            ("a.json", "{\n  \"site\": \"s\",\n  \"items\": []\n}", false),
            ("a.json", "", false),
        ] {
            assert_eq!(has_head(path, head.as_bytes()), is_report, "{head}");
        }
    }
}
