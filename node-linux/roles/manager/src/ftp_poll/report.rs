//! Tells the scraper's reports from other people's files.
//!
//! A report has the name `SITE-TIME-MARK[-partNNNofNNN].json` or `.csv`, lies in `ftp.folder` itself, and begins as
//! the scraper's format does. All releases agree on these. A file must have all three.

pub(super) use symphony_model::run::has_report_name as has_name;

/// Bytes at the beginning of a file that tell a report.
pub(super) const HEAD_LEN: u32 = 4096;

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
