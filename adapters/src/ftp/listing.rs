//! Parses the lines of listings.
//!
//! MLSD has a standard format (RFC 3659, section 7). LIST has none: servers imitate `ls -l` or `dir`, each in its way.
//! The parser of suppaftp refuses many of them, such as years of four digits in IIS, or `+` after the rights.

use time::{Date, Duration, Month, UtcDateTime};

const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// What an entry of a listing is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryKind {
    File,
    Folder,
    /// A link, a device or a pipe.
    Special,
    /// The listing does not say.
    Unknown,
}

/// An entry of a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ListedEntry {
    /// The name as the server has sent it, not checked.
    pub(super) name: String,
    pub(super) kind: EntryKind,
    /// Size in bytes, if the listing has it.
    pub(super) size: Option<u64>,
    /// Modification time in milliseconds since the Unix epoch, if the listing has it.
    pub(super) modified_at_ms: Option<i64>,
    /// Whether that time has seconds, and is in UTC.
    pub(super) is_exact: bool,
}

impl ListedEntry {
    /// Returns an entry of which only the name is known.
    pub(super) fn named(name: &str) -> Self {
        Self { name: name.to_owned(), kind: EntryKind::Unknown, size: None, modified_at_ms: None, is_exact: false }
    }
}

/// Parses a line of MLSD. The folder itself and its parent are called `.`.
pub(super) fn mlsd(line: &str) -> Option<ListedEntry> {
    let (facts, name) = match line.strip_prefix(' ') {
        Some(name) => ("", name),
        None => line.split_once("; ").filter(|(facts, _)| facts.contains('='))?,
    };
    let mut entry = ListedEntry { is_exact: true, ..ListedEntry::named(name) };
    for (fact, value) in facts.split(';').filter_map(|fact| fact.split_once('=')) {
        match (fact.to_ascii_lowercase().as_str(), value.to_ascii_lowercase().as_str()) {
            ("type", "file") => entry.kind = EntryKind::File,
            ("type", "dir") => entry.kind = EntryKind::Folder,
            ("type", "cdir" | "pdir") => return Some(ListedEntry::named(".")),
            ("type", _) => entry.kind = EntryKind::Special,
            ("size", size) => entry.size = size.parse().ok(),
            ("modify", time) => entry.modified_at_ms = timestamp_ms(time),
            _ => {}
        }
    }
    Some(entry)
}

/// Parses a line of LIST. `now` completes dates without a year.
pub(super) fn list(line: &str, now: UtcDateTime) -> Option<ListedEntry> {
    unix(line, now).or_else(|| dos(line))
}

/// Returns whether a line is the sum at the top of `ls -l`.
pub(super) fn is_total(line: &str) -> bool {
    matches!(words(line).as_slice(), [(total, _), _] if total.eq_ignore_ascii_case("total"))
}

/// Parses `YYYYMMDDHHMMSS` with an optional fraction, and returns milliseconds since the Unix epoch.
fn timestamp_ms(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if whole.len() != 14 || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let pair = |at: usize| whole.get(at..at + 2)?.parse::<u8>().ok();
    let minute_ms = moment_ms((whole.get(..4)?.parse().ok()?, pair(4)?, pair(6)?), (pair(8)?, pair(10)?))?;
    let fraction_ms: i64 = format!("{fraction:0<3.3}").parse().ok()?;
    Some(minute_ms + i64::from(pair(12)?) * 1000 + fraction_ms)
}

/// Parses `-rw-r--r-- 1 OWNER GROUP SIZE Nov 23 18:05 NAME`. The date is searched for, because owner and group may be
/// missing or have spaces.
fn unix(line: &str, now: UtcDateTime) -> Option<ListedEntry> {
    let words = words(line);
    let (mode, words) = words.split_first()?;
    let (kind, rights) = mode.0.as_bytes().split_first()?;
    if !rights.get(..9)?.iter().all(|right| b"-rwxsStTlL".contains(right)) {
        return None;
    }
    let (size, modified_at_ms, name) = words.windows(4).find_map(|window| {
        let [(size, _), (month, _), (day, _), (year_or_time, rest)] = window else { return None };
        Some((size.parse().ok()?, unix_date_ms(month, day, year_or_time, now)?, rest.strip_prefix(' ')?))
    })?;
    let (kind, name) = match kind {
        b'-' => (EntryKind::File, name),
        b'd' => (EntryKind::Folder, name),
        _ => (EntryKind::Special, name.split_once(" -> ").map_or(name, |(name, _)| name)),
    };
    // If the name begins with a space, the line counts as unreadable: the space may align the column, or belong to the
    // name.
    let size = Some(size);
    let modified_at_ms = Some(modified_at_ms);
    (!name.starts_with(' ')).then(|| ListedEntry { kind, size, modified_at_ms, ..ListedEntry::named(name) })
}

fn unix_date_ms(month: &str, day: &str, year_or_time: &str, now: UtcDateTime) -> Option<i64> {
    let (_, month) = MONTHS.iter().zip(1..).find(|(name, _)| name.eq_ignore_ascii_case(month))?;
    let day = day.parse().ok()?;
    let Some((hour, minute)) = year_or_time.split_once(':') else {
        return moment_ms((year_or_time.parse().ok().filter(|year| *year >= 1000)?, month, day), (0, 0));
    };
    let time = (hour.parse().ok()?, minute.parse().ok()?);
    // `ls` leaves the year out within half a year.
    let latest_ms = now.checked_add(Duration::days(180))?.unix_timestamp() * 1000;
    let years = [now.year(), now.year() - 1];
    years.into_iter().filter_map(|year| moment_ms((year, month, day), time)).find(|at_ms| *at_ms <= latest_ms)
}

/// Parses `11-23-26  06:05PM  SIZE NAME` of IIS, also with four digits in the year, 24 hours, or `<DIR>` as the size.
fn dos(line: &str) -> Option<ListedEntry> {
    let words = words(line);
    let (date, time, half, (size, name)) = match words.as_slice() {
        [(date, _), (time, _), (half @ ("AM" | "PM"), _), size, ..] => (date, *time, *half, size),
        [(date, _), (time, _), size, ..] => {
            let (time, half) = time.split_at(time.find(['A', 'P']).unwrap_or(time.len()));
            (date, time, half, size)
        }
        _ => return None,
    };
    let (hour, minute) = time.split_once(':')?;
    let hour = match (hour.parse::<u8>().ok()?, half) {
        (hour, "") => hour,
        (hour, "AM") => hour % 12,
        (hour, "PM") => hour % 12 + 12,
        _ => return None,
    };
    let mut numbers = date.splitn(3, ['-', '/']);
    let month = numbers.next()?.parse().ok()?;
    let day = numbers.next()?.parse().ok()?;
    let year = match numbers.next()?.parse().ok()? {
        year @ 0..70 => year + 2000,
        year @ 70..100 => year + 1900,
        year => year,
    };
    let modified_at_ms = Some(moment_ms((year, month, day), (hour, minute.parse().ok()?))?);
    let (kind, size) = match *size {
        "<DIR>" => (EntryKind::Folder, None),
        size => (EntryKind::File, Some(size.replace(',', "").parse().ok()?)),
    };
    Some(ListedEntry { kind, size, modified_at_ms, ..ListedEntry::named(name.trim_start()) })
}

/// Returns the first words of a line, each with the rest of the line after it.
fn words(line: &str) -> Vec<(&str, &str)> {
    /// More than any format has before the name.
    const WORDS_MAX: usize = 16;
    let mut rest = line;
    let next = || {
        rest = rest.trim_start_matches(' ');
        let word;
        (word, rest) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
        (!word.is_empty()).then_some((word, rest))
    };
    std::iter::from_fn(next).take(WORDS_MAX).collect()
}

fn moment_ms((year, month, day): (i32, u8, u8), (hour, minute): (u8, u8)) -> Option<i64> {
    let date = Date::from_calendar_date(year, Month::try_from(month).ok()?, day).ok()?;
    Some(date.with_hms(hour, minute, 0).ok()?.assume_utc().unix_timestamp() * 1000)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// 2026-11-23 18:05 UTC.
    const AT_MS: i64 = 1_795_457_100_000;

    fn parse(line: &str) -> Option<ListedEntry> {
        list(line, UtcDateTime::from_unix_timestamp(AT_MS / 1000 + 60 * 86_400).unwrap())
    }

    fn file(name: &str, modified_at_ms: i64) -> Option<ListedEntry> {
        let modified_at_ms = Some(modified_at_ms);
        Some(ListedEntry { kind: EntryKind::File, size: Some(1200), modified_at_ms, ..ListedEntry::named(name) })
    }

    #[test]
    fn mlsd_has_name_size_and_time() {
        let mlsd = |line| mlsd(line).map(|entry| ListedEntry { is_exact: false, ..entry });
        assert_eq!(mlsd("type=file;size=1200;modify=20261123180500; a; b.csv"), file("a; b.csv", AT_MS));
        assert_eq!(mlsd("Size=1200;UNIX.mode=0100644;Modify=20261123180500.25;Type=File;  a"), file(" a", AT_MS + 250));
        assert_eq!(mlsd(" a"), Some(ListedEntry::named("a")));
        assert_eq!(mlsd("type=cdir; /in"), Some(ListedEntry::named(".")));
        assert_eq!(mlsd("type=OS.unix=slink:/x; link").unwrap().kind, EntryKind::Special);
    }

    #[test]
    fn list_is_read_in_the_formats_of_unix_and_windows() {
        for line in [
            "-rw-r--r--    1 0        0            1200 Nov 23 18:05 12 Nov 23 2025 x",
            "-rw-rw-r--+   1 ftp      Domain Users 1200 Nov 23 18:05 12 Nov 23 2025 x",
            "-rw-r--r--.   1 ftp      1200 NOV 23 18:05 12 Nov 23 2025 x",
            "11-23-26  06:05PM                 1200 12 Nov 23 2025 x",
            "11-23-2026  06:05PM              1,200 12 Nov 23 2025 x",
            "11-23-2026  06:05 PM              1200 12 Nov 23 2025 x",
            "11-23-26  18:05                   1200 12 Nov 23 2025 x",
        ] {
            assert_eq!(parse(line), file("12 Nov 23 2025 x", AT_MS), "{line}");
        }
        assert_eq!(parse("-rw-r--r-- 1 0 0 1200 Nov 23  2025 x"), file("x", 1_763_856_000_000));
    }

    #[test]
    fn folders_and_links_are_told_from_files() {
        for (line, kind) in [
            ("drwxr-xr-x    2 0        0            4096 Nov 23 18:17 a b", EntryKind::Folder),
            ("11-23-2026  12:05AM       <DIR>          a b", EntryKind::Folder),
            ("lrwxrwxrwx    1 0        0               1 Nov 23 18:17 a b -> x", EntryKind::Special),
        ] {
            assert_eq!(parse(line).map(|entry| (entry.name, entry.kind)), Some(("a b".to_owned(), kind)), "{line}");
        }
    }

    #[test]
    fn other_formats_are_not_guessed() {
        for line in ["-rw-r--r-- 1 0 0 5 23. Dez 18:05 x", "-rw-r--r-- 1 0 0 5 Nov 23 2025  x", "X.CSV;1 1 23-NOV-2026"]
        {
            assert_eq!(parse(line), None, "{line}");
        }
    }

    proptest! {
        #[test]
        fn no_line_causes_a_panic(text in any::<String>(), date in "[0-9:/APM -]{0,30}") {
            for line in [&text, &format!("{date} {text}"), &format!("-rw-r--r-- 1 0 0 5 Nov {date} {text}")] {
                let _ = (parse(line), mlsd(line), mlsd(&format!("modify={line}; a")));
            }
        }
    }
}
