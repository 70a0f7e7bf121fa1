//! `symphony preview FILE` for a supplier's price list.

use std::{
    fs::File,
    io::{self, BufWriter, Read as _, Write as _},
    ops::ControlFlow,
    path::Path,
    process::ExitCode,
};

use bytes::Bytes;
use symphony_adapters::direction::escape_marks;
use symphony_config::{Config, PathPattern};
use symphony_feed::{CheckedList, Scope};
use symphony_model::{feed::FeedSettings, lists::ListReport, text::fold};
use symphony_notify::many;
use symphony_prices_feed::PriceLists;

use super::PreviewOptions;
use crate::{
    commands::table::{self, Cell, WARNING},
    output::{self, one_line},
};

/// Largest file that the manager fetches, in bytes.
const FILE_SIZE_MAX: u64 = 64 << 20;

/// Most bad rows that are named.
const PROBLEMS_MAX: usize = 20;

/// Longest text of a row, in characters.
const ROW_CHARS_MAX: usize = 70;

/// Returns whether a file is meant as a price list, and not as a saved page or answer.
pub(super) fn is_price_list(path: &str) -> bool {
    let mut head = Vec::new();
    let is_read = File::open(path).and_then(|file| file.take(4096).read_to_end(&mut head)).is_ok();
    if is_read { symphony_feed::is_list(path, &head) } else { symphony_feed::has_list_name(path) }
}

/// Returns whether a file is JSON that is meant as a list: it belongs to a feed, or no site could read it.
pub(super) fn is_json_list(path: &str, options: &PreviewOptions, config: &Config) -> bool {
    let is_json = Path::new(path).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json"));
    match &options.site {
        Some(name) => is_json && config.feeds.iter().any(|feed| feed.name == *name),
        None => {
            is_json
                && config.scraper.sites.is_empty()
                && read(path).is_ok_and(|it| it.trim_ascii_start().starts_with(b"["))
        }
    }
}

pub(super) fn run(path: &str, options: &PreviewOptions, feeds: &[FeedSettings]) -> ExitCode {
    match settings(path, options.site.as_deref(), feeds).and_then(|it| Ok((it, read(path)?))) {
        Ok((settings, content)) => show(content.into(), &settings, options, feeds),
        Err(error) => output::fail(one_line(&error)),
    }
}

/// Prints how a list is read.
pub(super) fn show(
    content: Bytes,
    settings: &FeedSettings,
    options: &PreviewOptions,
    feeds: &[FeedSettings],
) -> ExitCode {
    let (report, list) = symphony_feed::check(&PriceLists, content, settings, Scope::Whole);
    let printed = match list {
        Some(list) if options.json => print_items(list),
        None if options.json => ExitCode::SUCCESS,
        _ => output::print(&describe(&report, settings, feeds.contains(settings))),
    };
    report.notes.iter().for_each(|note| output::complain(format_args!("note: {}", one_line(note))));
    report.warnings.iter().for_each(|warning| output::warn(one_line(warning)));
    for problem in report.problems.iter().take(PROBLEMS_MAX).filter(|_| report.refusal.is_none()) {
        output::complain(format_args!("error: {}", one_line(&problem.to_string())));
    }
    match (&report.refusal, report.bad_rows, report.items) {
        (Some(refusal), ..) => output::fail(one_line(refusal)),
        (None, 1.., _) => output::fail(format_args!("{} would be left out", many(report.bad_rows, "row"))),
        (None, 0, 0) => output::fail("the list has no item"),
        (None, 0, _) => printed,
    }
}

/// Returns the feed with this name, or else the one whose pattern fits, or else a new one.
fn settings(path: &str, name: Option<&str>, feeds: &[FeedSettings]) -> Result<FeedSettings, String> {
    let file = Path::new(path).file_name().unwrap_or_default().to_string_lossy();
    let fits = |feed: &&FeedSettings| match name {
        Some(name) => feed.name == name,
        None => PathPattern::try_from(feed.path.rsplit('/').next().unwrap_or_default().to_owned())
            .is_ok_and(|it| it.matches(&file)),
    };
    if let Some(feed) = feeds.iter().find(fits) {
        return Ok(feed.clone());
    }
    if let Some(name) = name.filter(|_| !feeds.is_empty()) {
        let names: Vec<_> = feeds.iter().map(|feed| feed.name.as_str()).collect();
        return Err(format!("the configuration has no feed {name:?}; it has {}", names.join(", ")));
    }
    // The next list probably has another date or number in its name. So `acme-2025-03.xlsx` gets the name `acme` and the
    // pattern `acme*.xlsx`.
    let start = file.split(|char: char| char.is_ascii_digit() || char == '.').next().unwrap_or_default();
    let start = start.trim_end_matches(|char: char| !char.is_alphabetic());
    let ending = file.rsplit('.').next().unwrap_or_default();
    let own = if start.is_empty() {
        "supplier".to_owned()
    } else {
        fold(start).replace(|char: char| !char.is_alphanumeric(), "-")
    };
    Ok(FeedSettings {
        name: name.map_or(own, str::to_owned),
        path: format!("{start}*.{ending}"),
        ..FeedSettings::default()
    })
}

fn read(path: &str) -> Result<Vec<u8>, String> {
    let mut content = Vec::new();
    let file = File::open(path).and_then(|file| file.take(FILE_SIZE_MAX + 1).read_to_end(&mut content));
    match file.map_err(|error| format!("cannot read {path}: {error}"))? as u64 {
        ..=FILE_SIZE_MAX => Ok(content),
        _ => Err(format!("{path} is larger than 64 MiB, the limit for a file: pack it with gzip or as a ZIP file")),
    }
}

fn print_items(mut list: CheckedList) -> ExitCode {
    let mut out = BufWriter::new(io::stdout().lock());
    let mut written = Ok(());
    let read = list.items(0, |_, item| {
        written = serde_json::to_string(&item)
            .map_err(io::Error::from)
            .and_then(|line| writeln!(out, "{}", escape_marks(&line)));
        if written.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    match (read, written.and_then(|()| out.flush())) {
        (Err(refusal), _) => output::fail(refusal),
        (_, Err(error)) if error.kind() != io::ErrorKind::BrokenPipe => output::fail(error),
        _ => ExitCode::SUCCESS,
    }
}

/// Returns the columns, the first rows, and the settings to paste.
fn describe(report: &ListReport, settings: &FeedSettings, is_configured: bool) -> String {
    let mut parts = Vec::new();
    parts.extend((!report.format.is_empty()).then(|| format!("Read as {}.\n", one_line(&report.format))));
    if !report.columns.is_empty() {
        let columns = report.columns.iter().map(|it| [&it.letter, &it.heading, &it.field].map(Cell::plain));
        parts.push(table::format(["COLUMN", "HEADING", "FIELD"], columns));
    }
    if !report.first_rows.is_empty() {
        let rows = report.first_rows.iter().map(|row| {
            let mut cells = row.cells.join(" | ");
            if let Some((end, _)) = cells.char_indices().nth(ROW_CHARS_MAX) {
                cells.replace_range(end.., "…");
            }
            let outcome = if row.is_bad { Cell::styled("cannot be read", WARNING) } else { Cell::plain(&row.outcome) };
            [Cell::plain(row.row.to_string()), Cell::plain(cells), outcome]
        });
        parts.push(table::format(["ROW", "CELLS", "READ AS"], rows));
    }
    if report.refusal.is_none() {
        let bad = many(report.bad_rows, "bad row");
        let other = many(report.skipped_rows, "other row");
        parts.push(format!("{}, {bad}, {other}.\n", many(report.items, "item")));
    }
    if is_configured {
        parts.push(format!("These are the settings of the feed {:?}.\n", settings.name));
    } else if !report.first_rows.is_empty() {
        let block = as_toml(settings);
        parts.push(format!("To track it, add this to symphony.toml:\n\n[[feeds]]\n{block}"));
    }
    parts.join("\n")
}

/// Returns the keys of a feed as TOML. The URL is the one that the user has typed.
fn as_toml(settings: &FeedSettings) -> String {
    let Some(url) = &settings.url else { return toml::to_string(settings).unwrap_or_default() };
    let keys = toml::to_string(&settings.without_link()).unwrap_or_default();
    let line = |line: &str| match line.starts_with("path = ") {
        true => format!("url = {}\n", toml::Value::from(url.expose())),
        false => format!("{line}\n"),
    };
    keys.lines().map(line).collect()
}
