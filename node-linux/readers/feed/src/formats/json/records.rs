//! Splits JSON into its records, and holds only one of them in memory.

use std::io::{BufRead as _, BufReader, Read};

use super::document::{self, Entry};
use crate::{cell::Step, formats::memory_budget::LINE_SIZE_MAX, refusal::Refusal};

/// Gets the path of each record's array, and the text of the record.
type RecordVisitor<'a> = &'a mut dyn FnMut(&str, &str) -> Step;

/// What separates the records.
pub(super) enum Framing {
    /// They are the elements of the arrays at these paths of one document.
    Arrays(Vec<String>),
    Lines,
}

impl Framing {
    /// Visits the records of a text in UTF-8. A line may be empty or invalid, but a document must be valid as a whole.
    pub(super) fn visit(&self, text: impl Read, visit: RecordVisitor<'_>) -> Step {
        match self {
            Self::Arrays(paths) => visit_arrays(text, paths, visit),
            Self::Lines => visit_lines(text, visit),
        }
    }
}

/// Returns the refusal of JSON without records.
pub(super) fn other_shape() -> Refusal {
    Refusal("the JSON has no rows: save an array of objects, or one object on each line".to_owned())
}

fn visit_lines(text: impl Read, visit: RecordVisitor<'_>) -> Step {
    let mut text = BufReader::new(text);
    let mut line = Vec::new();
    loop {
        line.clear();
        let read = text.by_ref().take(LINE_SIZE_MAX as u64 + 1).read_until(b'\n', &mut line);
        match read.map_err(Refusal::from)? {
            0 => return Ok(()),
            1..=LINE_SIZE_MAX => visit("", String::from_utf8_lossy(&line).trim())?,
            _ => return Err(document::too_long().into()),
        }
    }
}

fn visit_arrays(text: impl Read, paths: &[String], visit: RecordVisitor<'_>) -> Step {
    let fault = document::walk(text, &mut |path, entry| match entry {
        Entry::Element(record) if paths.iter().any(|wanted| wanted == path) => visit(path, record),
        Entry::Element(_) | Entry::Value(_) => Ok(()),
    })?;
    fault.map_or(Ok(()), |fault| Err(document::invalid(&fault).into()))
}
