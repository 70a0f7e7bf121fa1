//! Streams a JSON document, and holds only one element of an array in memory.

use std::{
    cell::Cell,
    fmt,
    io::{self, BufReader, Read},
};

use serde::de::{self, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess};
use serde_json::value::RawValue;

use super::members::path_to;
use crate::{
    cell::{Step, Stop},
    formats::memory_budget::LINE_SIZE_MAX,
    refusal::Refusal,
};

/// Most objects around an array that is found, as in `data/shop/products/nodes`.
const DEPTH_MAX: usize = 8;

/// A part of a document.
pub(super) enum Entry<'a> {
    /// The JSON of an element of an array.
    Element(&'a str),
    /// A text, a number or a boolean outside all arrays.
    Value(&'a str),
}

/// Gets each entry with its path, such as `data/products`. The path of the document itself is empty.
type EntryVisitor<'a> = &'a mut dyn FnMut(&str, Entry<'_>) -> Step;

/// Visits the entries of a text in UTF-8. Returns the fault at which it has stopped being one valid document.
pub(super) fn walk(text: impl Read, visit: EntryVisitor<'_>) -> Result<Option<serde_json::Error>, Stop> {
    let size = Cell::new(0);
    let text: Box<dyn Read> = Box::new(text);
    let mut parser = serde_json::Deserializer::from_reader(BufReader::new(Metered { text, size: &size }));
    let mut walker = Walker { visit, size: &size, path: String::new(), depth: 0, step: Ok(()) };
    let parsed = (&mut walker).deserialize(&mut parser);

    walker.step?;
    match parsed.and_then(|()| parser.end()) {
        Err(error) if error.is_io() => Err(Refusal::from(io::Error::from(error)).into()),
        parsed => Ok(parsed.err()),
    }
}

/// Returns the refusal of a document with a fault.
pub(super) fn invalid(fault: &serde_json::Error) -> Refusal {
    Refusal(format!("the JSON is invalid or cut off ({fault}): save and upload it again"))
}

/// Returns the refusal of a record beyond [`LINE_SIZE_MAX`].
pub(super) fn too_long() -> Refusal {
    Refusal(
        "the JSON has an object that is longer than the limit of 1 MiB: save an array with an object for each row"
            .to_owned(),
    )
}

/// A reader that fails when one entry has become too long.
struct Metered<'a> {
    text: Box<dyn Read + 'a>,
    /// Bytes since the end of the last entry.
    size: &'a Cell<usize>,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.size.get() > LINE_SIZE_MAX {
            return Err(too_long().into());
        }
        self.text.read(buffer).inspect(|len| self.size.set(self.size.get() + len))
    }
}

struct Walker<'a> {
    visit: EntryVisitor<'a>,
    size: &'a Cell<usize>,
    path: String,
    depth: usize,
    /// The last result of `visit`.
    step: Step,
}

impl Walker<'_> {
    fn pass<E: de::Error>(&mut self, entry: Entry<'_>) -> Result<(), E> {
        self.size.set(0);
        self.step = (self.visit)(&self.path, entry);
        if self.step.is_ok() { Ok(()) } else { Err(E::custom("stopped")) }
    }
}

impl<'de> DeserializeSeed<'de> for &mut Walker<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        if self.depth > DEPTH_MAX {
            return parser.deserialize_ignored_any(IgnoredAny).map(drop);
        }
        parser.deserialize_any(self)
    }
}

impl<'de> de::Visitor<'de> for &mut Walker<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element::<Box<RawValue>>()? {
            self.pass(Entry::Element(element.get()))?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let own_path = std::mem::take(&mut self.path);
        self.depth += 1;
        while let Some(name) = members.next_key::<String>()? {
            self.path = path_to(&own_path, &name);
            members.next_value_seed(&mut *self)?;
        }
        self.depth -= 1;
        Ok(())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.pass(Entry::Value(text))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<(), E> {
        self.pass(Entry::Value(&number.to_string()))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<(), E> {
        self.pass(Entry::Value(&number.to_string()))
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<(), E> {
        self.pass(Entry::Value(&number.to_string()))
    }

    fn visit_bool<E: de::Error>(self, flag: bool) -> Result<(), E> {
        self.pass(Entry::Value(&flag.to_string()))
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }
}
