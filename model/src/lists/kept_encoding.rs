//! Keeps the encoding that a release up to 0.2.7 has chosen for a feed.
//!
//! Those releases have found more than chardetng does: the code pages of MS-DOS and Macintosh, UTF-16 without a mark, and
//! UTF-8 with stray bytes. Another encoding would change the ids of items whose key has other letters than ASCII. Those
//! releases have stored their choice only in the words of a list's report.

use crate::feed::FeedSettings;
use serde::{Deserialize, Serialize};

use super::{FeedMemory, ReceivedList};

/// The start of their warning about stray bytes.
const STRAY_BYTES: &str = "some characters cannot be read";

/// The encoding that a feed keeps from a release up to 0.2.7.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptEncoding {
    /// Such a release has stored the reading. [`KeptEncoding::from_list`] tells more.
    #[default]
    Unknown,
    /// The feed keeps none.
    None,
    /// Its name, as for the setting `encoding`.
    Name(String),
}

impl KeptEncoding {
    /// Returns what a feed keeps of a list that it has stored.
    pub fn from_list(ReceivedList { settings, report, .. }: &ReceivedList) -> Self {
        match report.reading.as_ref().map(|reading| &reading.kept_encoding) {
            Some(known @ (Self::None | Self::Name(_))) => known.clone(),
            _ if settings.encoding.is_some() => Self::None,
            _ => Self::from_words(&report.format, &report.warnings),
        }
    }

    /// Returns what a feed keeps after its next list. The setting `encoding` ends that for good.
    pub fn after(memory: &FeedMemory, settings: &FeedSettings) -> Self {
        let name = memory.kept_encoding().filter(|_| settings.encoding.is_none());
        name.map_or(Self::None, |name| Self::Name(name.to_owned()))
    }

    /// Reads a format such as `text with semicolons, cp850, in a gzip file`.
    fn from_words(format: &str, warnings: &[String]) -> Self {
        let is_packing = |part: &&str| *part == "in a gzip file" || part.starts_with("as \"");
        let name = format.split(", ").skip(1).take_while(|part| !is_packing(part)).last();
        let has_stray_bytes = warnings.iter().any(|warning| warning.starts_with(STRAY_BYTES));
        match name.filter(|name| !name.contains([' ', '"'])) {
            Some(name) if name != "UTF-8" || has_stray_bytes => Self::Name(name.to_owned()),
            _ => Self::None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_of_release_0_2_7_tell_the_encoding() {
        let stray = ["some characters cannot be read: set `encoding`, such as \"windows-1252\" (row 2)".to_owned()];
        for (format, warnings, name) in [
            ("text with semicolons, cp850", &[][..], Some("cp850")),
            ("text with tabs, UTF-16LE, in a gzip file", &[], Some("UTF-16LE")),
            ("text with commas, macintosh, as \"a, b.csv\" in a ZIP file", &[], Some("macintosh")),
            ("workbook, sheet \"a, b\", windows-1251", &[], Some("windows-1251")),
            ("text with commas, UTF-8", &stray, Some("UTF-8")),
            ("text with commas, UTF-8", &[], None),
            ("workbook, sheet \"a, cp850\"", &[], None),
            ("", &[], None),
        ] {
            let expected = name.map_or(KeptEncoding::None, |name| KeptEncoding::Name(name.to_owned()));
            assert_eq!(KeptEncoding::from_words(format, warnings), expected, "{format}");
        }
    }
}
