//! Prepares text for the CSV parser, which forgives too much: a quotation mark that is never closed would join rows, and
//! give one item the price of another.

use std::io::{self, Read};

use crate::refusal::Refusal;

/// Longest row of a text file, in bytes.
const LINE_SIZE_MAX: usize = 1 << 20;

/// A reader in whose text each row is one line that ends with a line feed. Line breaks within quotes become spaces, and
/// spaces before a cell are dropped.
pub(crate) struct Lines<R> {
    inner: R,
    separator: u8,
    place: Place,
    previous: u8,
    row: u32,
    row_size: usize,
    /// Whether the quotes of this cell have held a line break.
    has_break: bool,
    /// A fault that follows the text that was returned last. The rows before it are still of use.
    fault: Option<Refusal>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    CellStart,
    Plain,
    Quoted,
    /// After a quotation mark that ends the quotes, unless another one follows.
    Closed,
}

impl<R> Lines<R> {
    pub(crate) fn new(inner: R, separator: u8) -> Self {
        Self {
            inner,
            separator,
            place: Place::CellStart,
            previous: b'\n',
            row: 1,
            row_size: 0,
            has_break: false,
            fault: None,
        }
    }

    /// Returns the byte that takes the place of this one.
    fn convert(&mut self, byte: u8) -> Result<Option<u8>, Refusal> {
        // MS-DOS ends a file with 0x1a.
        if byte == 0x1a || (std::mem::replace(&mut self.previous, byte) == b'\r' && byte == b'\n') {
            return Ok(None);
        }
        self.row_size += 1;
        if self.row_size > LINE_SIZE_MAX {
            let limit = format!("row {} is longer than the limit of 1 MiB: check its quotation marks", self.row);
            return Err(Refusal(limit));
        }
        self.place = match (self.place, byte) {
            (Place::Quoted, b'\r' | b'\n') => {
                self.has_break = true;
                return Ok(Some(b' '));
            }
            (Place::Quoted, b'"') => Place::Closed,
            (Place::Quoted, _) | (Place::CellStart | Place::Closed, b'"') => Place::Quoted,
            (_, b'\r' | b'\n') => {
                (self.place, self.row, self.row_size) = (Place::CellStart, self.row.saturating_add(1), 0);
                self.has_break = false;
                return Ok(Some(b'\n'));
            }
            _ if byte == self.separator => {
                self.has_break = false;
                Place::CellStart
            }
            (Place::CellStart, b' ') => return Ok(None),
            (Place::Closed | Place::Plain, b' ') => Place::Plain,
            _ if self.has_break => return Err(self.unclosed()),
            _ => Place::Plain,
        };
        Ok(Some(byte))
    }

    fn unclosed(&self) -> Refusal {
        Refusal(format!("row {} has a quotation mark that is not closed: remove it, or close it", self.row))
    }
}

impl<R: Read> Read for Lines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(fault) = &self.fault {
                return Err(fault.clone().into());
            }
            let mut len = self.inner.read(buffer)?;
            if len == 0 {
                match (self.place, buffer.first_mut()) {
                    (Place::Quoted, _) => return Err(self.unclosed().into()),
                    (_, Some(first)) if self.row_size > 0 => (*first, len) = (b'\n', 1),
                    _ => return Ok(0),
                }
            }
            let bytes = std::cell::Cell::from_mut(&mut *buffer).as_slice_of_cells();
            let (mut places, mut kept) = (bytes.iter(), 0);
            for byte in bytes.iter().take(len) {
                let Ok(converted) = self.convert(byte.get()).map_err(|fault| self.fault = Some(fault)) else { break };
                if let Some((byte, place)) = converted.and_then(|byte| Some((byte, places.next()?))) {
                    place.set(byte);
                    kept += 1;
                }
            }
            if kept > 0 {
                return Ok(kept);
            }
        }
    }
}
