//! Splits JSON into its records, and holds only one of them in memory.

use std::{
    cell::Cell,
    fmt,
    io::{self, BufRead as _, BufReader, Read},
};

use serde::de::{self, Deserializer as _, SeqAccess};
use serde_json::value::RawValue;

use crate::{cell::Step, formats::memory_budget::LINE_SIZE_MAX, refusal::Refusal};

/// Gets the text of each record.
type RecordVisitor<'a> = &'a mut dyn FnMut(&str) -> Step;

/// What separates the records.
#[derive(Clone, Copy)]
pub(super) enum Framing {
    Array,
    Lines,
}

impl Framing {
    /// Tells the framing by the start of the text. Refuses one object that spans many lines.
    pub(super) fn detect(head: &str) -> Result<Self, Refusal> {
        let mut lines = head.trim_start_matches('\u{feff}').trim_start().lines().map(str::trim);
        let first = lines.next().unwrap_or_default();
        let continues = |next: &str| first.ends_with(['{', '[']) || next.starts_with('"');
        if first.starts_with('[') {
            Ok(Self::Array)
        } else if lines.next().is_some_and(continues) {
            Err(other_shape())
        } else {
            Ok(Self::Lines)
        }
    }

    /// Visits the records of a text in UTF-8. A line may be empty or invalid, but an array must be valid as a whole.
    pub(super) fn visit(self, text: impl Read, visit: RecordVisitor<'_>) -> Step {
        match self {
            Self::Array => visit_array(text, visit),
            Self::Lines => visit_lines(text, visit),
        }
    }
}

/// Returns the refusal of JSON without records.
pub(super) fn other_shape() -> Refusal {
    Refusal(
        "the JSON has no rows: save an array of objects with nothing around it, or one object on each line".to_owned(),
    )
}

fn too_long() -> Refusal {
    Refusal(
        "the JSON has an object that is longer than the limit of 1 MiB: save an array with an object for each row"
            .to_owned(),
    )
}

fn visit_lines(text: impl Read, visit: RecordVisitor<'_>) -> Step {
    let mut text = BufReader::new(text);
    let mut line = Vec::new();
    loop {
        line.clear();
        let read = text.by_ref().take(LINE_SIZE_MAX as u64 + 1).read_until(b'\n', &mut line);
        match read.map_err(Refusal::from)? {
            0 => return Ok(()),
            1..=LINE_SIZE_MAX => visit(String::from_utf8_lossy(&line).trim())?,
            _ => return Err(too_long().into()),
        }
    }
}

fn visit_array(text: impl Read, visit: RecordVisitor<'_>) -> Step {
    let size = Cell::new(0);
    let mut parser = serde_json::Deserializer::from_reader(BufReader::new(Metered { text, size: &size }));
    let mut step = Ok(());
    let parsed = parser.deserialize_seq(Elements(|element: &str| {
        size.set(0);
        step = visit(element);
        step.is_ok()
    }));

    step?;
    match parsed.and_then(|()| parser.end()) {
        Ok(()) => Ok(()),
        Err(error) if error.is_io() => Err(Refusal::from(io::Error::from(error)).into()),
        Err(error) => {
            Err(Refusal(format!("the JSON is invalid or cut off ({error}): save and upload it again")).into())
        }
    }
}

/// A reader that fails when one element has become too long.
struct Metered<'a, R> {
    text: R,
    /// Bytes since the end of the last element.
    size: &'a Cell<usize>,
}

impl<R: Read> Read for Metered<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.size.get() > LINE_SIZE_MAX {
            return Err(too_long().into());
        }
        self.text.read(buffer).inspect(|len| self.size.set(self.size.get() + len))
    }
}

/// Passes the elements of an array to a function, while that returns true.
struct Elements<F>(F);

impl<'de, F: FnMut(&str) -> bool> de::Visitor<'de> for Elements<F> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<(), A::Error> {
        while elements.next_element::<Box<RawValue>>()?.is_some_and(|element| self.0(element.get())) {}
        Ok(())
    }
}
