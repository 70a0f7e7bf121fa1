//! Reads CSV and similar text, with semicolons, tabs, commas or vertical bars between the cells.
//!
//! The csv crate is not used, because it cannot go back to the line after a stray quotation mark.
//!
//! A row with more cells than the headings is bad, unless all rows end with a separator.
//!
//! The setting `encoding` decides how a text is read, else its byte order mark or declaration, else the guess of
//! chardetng.

mod joined_rows;
mod quotes;

use std::io::Read;

use super::memory_budget::LINE_SIZE_MAX;
use crate::{
    cell::{Cell, Row, Step, Visitor},
    refusal::Refusal,
};

/// The separators of text files, with their names.
const SEPARATORS: [(u8, &str); 4] = [(b';', "semicolons"), (b'\t', "tabs"), (b',', "commas"), (b'|', "vertical bars")];

/// Most bytes that are read twice, because quotation marks are not closed.
const REREAD_SIZE_MAX: usize = 256 << 20;

const STRAY_MARK: &str = "it has a quotation mark that is not closed: remove it, or close it";

const JOINED_ROWS: &str =
    "a quotation mark seems to join it with the next lines: remove the mark, or the line breaks in its cell";

/// Returns the separators that a text with this start may have.
pub(crate) fn separators(head: &str) -> impl Iterator<Item = u8> + use<> {
    let head = head.to_ascii_lowercase();
    let stated = head.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next());
    let stated = stated.filter(|byte| byte.is_ascii() && !b"\r\n\"".contains(byte));
    stated.into_iter().chain(SEPARATORS.map(|(byte, _)| byte))
}

/// Returns a separator in words.
pub(crate) fn name(separator: u8) -> String {
    match SEPARATORS.iter().find(|(known, _)| *known == separator) {
        Some((_, name)) => (*name).to_owned(),
        None => format!("{:?}", char::from(separator)),
    }
}

/// Visits the rows of a text in UTF-8.
pub(crate) fn visit(mut text: impl Read, separator: u8, visit: Visitor<'_>) -> Step {
    let mut buffer = Vec::new();
    let mut start = 0;
    let mut reread = 0;
    // How the text has ended; none while more can be read. A reading error is held back until the rows before it have
    // been visited.
    let mut end: Option<Result<(), Refusal>> = None;
    let mut row = Row::default();
    loop {
        if end.is_none() && buffer.len() - start <= LINE_SIZE_MAX + 1 {
            buffer.drain(..std::mem::take(&mut start));
            end = match text.by_ref().take(LINE_SIZE_MAX as u64 / 2).read_to_end(&mut buffer) {
                Ok(0) => Some(Ok(())),
                Ok(_) => None,
                Err(error) => Some(Err(error.into())),
            };
            continue;
        }

        let rest = buffer.get(start..).unwrap_or_default();
        let split = quotes::split(rest.get(..=LINE_SIZE_MAX).unwrap_or(rest), separator, row.width);
        row.number = row.number.saturating_add(1);
        reread += split.examined_len - split.len;
        if split.len > LINE_SIZE_MAX || reread > REREAD_SIZE_MAX {
            let number = row.number;
            return Err(
                Refusal(format!("row {number} is longer than the limit of 1 MiB: check its quotation marks")).into()
            );
        }
        match &end {
            Some(Err(fault)) if split.examined_len == rest.len() => return Err(fault.clone().into()),
            Some(Ok(())) if rest.is_empty() => return Ok(()),
            _ => {}
        }

        for (column, text) in &split.cells {
            row.set(*column, Cell::from_bytes(text))?;
        }
        if !row.cells.is_empty() {
            row.width = split.width;
            row.has_line_end = Some(split.len < rest.len());
            row.fault = split.is_damaged.then_some(STRAY_MARK).or(split.seems_joined.then_some(JOINED_ROWS));
        }
        row.pass_to(visit)?;
        start += match rest.get(split.len..).unwrap_or_default() {
            [b'\r', b'\n', ..] => split.len + 2,
            [_, ..] => split.len + 1,
            [] => split.len,
        };
    }
}
