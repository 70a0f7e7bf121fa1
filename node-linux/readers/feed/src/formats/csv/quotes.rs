//! Splits the start of a text into the cells of a row (RFC 4180), and finds stray quotation marks.
//!
//! A CSV parser forgives too much: a mark that is never closed joins rows, and gives one item the price of another.
//! A row that is valid by the RFC, which includes its number of cells, is never split in another way.
//!
//! A row that spans several lines is *damaged*, and is cut to its first line, in three cases:
//!
//! - A mark is never closed, or text follows the closing mark of a cell that holds a separator or a line break.
//! - The row has another number of cells than the row before, while its first and its last line each have that number.
//! - A mark stands where the RFC allows none, and `joined_rows` finds prices in several of its lines.

use std::borrow::Cow;

use memchr::{memchr, memchr2, memchr3, memmem};

use super::joined_rows::seem_joined;
use crate::cell::COLUMNS_MAX;

/// The cells of a row.
#[derive(Default)]
pub(crate) struct Split<'a> {
    /// The cells that are not empty, with their columns.
    pub(crate) cells: Vec<(usize, Cow<'a, [u8]>)>,
    /// The number of all cells.
    pub(crate) width: usize,
    /// Its bytes, without the end of the line.
    pub(crate) len: usize,
    /// The bytes that were examined for it.
    pub(crate) examined_len: usize,
    /// Whether a quotation mark may have moved its cells.
    pub(crate) is_damaged: bool,
    /// Whether it is valid, but one of its cells seems to hold other rows.
    pub(crate) seems_joined: bool,
    /// Whether a quotation mark stands where the RFC allows none.
    is_irregular: bool,
}

/// How a quotation mark is written within quotes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Escape {
    Doubled,
    /// As PHP and MySQL do.
    Backslash,
}

/// Returns the first row of a text. `usual_width` is the number of cells in the row before.
pub(crate) fn split(text: &[u8], separator: u8, usual_width: usize) -> Split<'_> {
    let row = split_escaped(text, separator);
    let all = text.get(..row.len).unwrap_or_default();
    let Some(first) = memchr2(b'\r', b'\n', all).and_then(|end| all.get(..end)) else { return row };
    let first = split_escaped(first, separator);
    let last = all.rsplit(|byte| b"\r\n".contains(byte)).next().unwrap_or_default();
    let last = split_escaped(last, separator);

    let have_width = |width| width > 1 && first.width == width && last.width == width;
    let seems_joined = have_width(row.width) && seem_joined(all, &last, separator);
    // The RFC gives all rows the same number of cells.
    let fits_only_as_lines = row.width != usual_width && have_width(usual_width);
    if row.is_damaged || fits_only_as_lines || (row.is_irregular && seems_joined) {
        return Split { examined_len: row.examined_len, is_damaged: true, ..first };
    }
    Split { seems_joined, ..row }
}

/// Returns the first row of a text, with the kind of escapes that fits it.
pub(super) fn split_escaped(text: &[u8], separator: u8) -> Split<'_> {
    let row = split_with(text, separator, Escape::Doubled);
    if row.is_irregular && memmem::find(text.get(..row.len).unwrap_or_default(), b"\\\"").is_some() {
        let other = split_with(text, separator, Escape::Backslash);
        let examined_len = row.examined_len.max(other.examined_len);
        return Split { examined_len, ..if other.is_irregular { row } else { other } };
    }
    row
}

fn split_with(text: &[u8], separator: u8, escape: Escape) -> Split<'_> {
    let mut row = Split::default();
    let mut rest = text;
    let up_to_end = |text| <[u8]>::split_at(text, memchr3(separator, b'\r', b'\n', text).unwrap_or(text.len()));
    loop {
        while let Some(after) = rest.strip_prefix(b" ").filter(|_| separator != b' ') {
            rest = after;
        }
        // A mark that is not closed counts as text. The search for its end has examined all of the text, so later marks
        // of the row count as text too, without another search.
        let is_open = row.examined_len == text.len();
        let opened = rest.strip_prefix(b"\"").filter(|_| !is_open);
        let cell;
        if let Some((mut inside, after)) = opened.and_then(|rest| unquote(rest, escape)) {
            let tail;
            (tail, rest) = up_to_end(after);
            if !tail.trim_ascii().is_empty() {
                row.is_irregular = true;
                row.is_damaged |= memchr3(separator, b'\r', b'\n', &inside).is_some();
                // "Monitor 24" black" has an inch mark, and "Giant" hose has a name in quotes.
                let closed = tail.trim_ascii_end().strip_suffix(b"\"");
                inside.to_mut().extend(closed.map(|_| b'"').iter().chain(closed.unwrap_or(tail)));
            }
            cell = inside;
        } else {
            if opened.is_some() {
                row.is_damaged = true;
                row.examined_len = text.len();
            }
            let plain;
            (plain, rest) = up_to_end(rest);
            row.is_irregular |= memchr(b'"', plain).is_some();
            cell = plain.into();
        }

        // One cell beyond the limit is enough to refuse the row.
        if !cell.trim_ascii().is_empty() && row.cells.len() <= COLUMNS_MAX {
            row.cells.push((row.width, cell));
        }
        row.width += 1;
        let Some(after) = rest.strip_prefix(&[separator]) else { break };
        rest = after;
    }
    row.len = text.len() - rest.len();
    row.examined_len = row.examined_len.max(row.len);
    row
}

/// Returns the text up to the closing mark, and what follows that.
fn unquote(mut rest: &[u8], escape: Escape) -> Option<(Cow<'_, [u8]>, &[u8])> {
    let lead = if escape == Escape::Backslash { b'\\' } else { b'"' };
    let mut text = Vec::new();
    loop {
        let (before, from) = rest.split_at(memchr2(b'"', lead, rest)?);
        let kept;
        (kept, rest) = match from {
            [b'"' | b'\\', b'"', after @ ..] => (b'"', after),
            [b'\\', b'\\', after @ ..] | [b'\\', after @ ..] => (b'\\', after),
            [_, after @ ..] if text.is_empty() => return Some((before.into(), after)),
            [_, after @ ..] => return Some(([&text, before].concat().into(), after)),
            [] => return None,
        };
        text.extend_from_slice(before);
        text.push(kept);
    }
}
