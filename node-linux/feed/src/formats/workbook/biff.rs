//! Reads the records of an XLS file, and the texts in them (MS-XLS, 2.1.4 and 2.5.293).

use std::io::{BufReader, Read, Seek};

use super::rich_text::{RichText, TextStyle};
use crate::{formats::charset::Charset, refusal::Refusal};

/// The type of a record that continues the one before.
const CONTINUE: u16 = 0x3c;

/// A stream of records, with a place in the current one.
pub(super) struct Records<R> {
    stream: BufReader<R>,
    data: Vec<u8>,
    place: usize,
    /// The code page of the texts before Excel 97; none for Unicode.
    pub(super) charset: Option<Charset>,
}

impl<R: Read + Seek> Records<R> {
    pub(super) fn new(stream: R, charset: Option<Charset>) -> Self {
        Self { stream: BufReader::new(stream), data: Vec::new(), place: 0, charset }
    }

    /// Goes to the next record, and returns its type.
    pub(super) fn advance(&mut self) -> Result<u16, Refusal> {
        let mut header = [0; 4];
        self.stream.read_exact(&mut header)?;
        let [kind_low, kind_high, len_low, len_high] = header;
        self.data.resize(u16::from_le_bytes([len_low, len_high]).into(), 0);
        self.stream.read_exact(&mut self.data)?;
        self.place = 0;
        Ok(u16::from_le_bytes([kind_low, kind_high]))
    }

    /// Returns the number of bytes that are left in this record.
    pub(super) fn left(&self) -> usize {
        self.data.len().saturating_sub(self.place)
    }

    /// Returns the next bytes, which may be in a record that continues this one.
    pub(super) fn bytes<const N: usize>(&mut self) -> Result<[u8; N], Refusal> {
        if let Some(bytes) = self.data.get(self.place..).and_then(<[u8]>::first_chunk) {
            self.place += N;
            return Ok(*bytes);
        }
        let mut bytes = [0; N];
        for byte in &mut bytes {
            while self.left() == 0 {
                self.go_on()?;
            }
            *byte = self.data.get(self.place).copied().unwrap_or_default();
            self.place += 1;
        }
        Ok(bytes)
    }

    pub(super) fn u8(&mut self) -> Result<u8, Refusal> {
        self.bytes().map(u8::from_le_bytes)
    }

    pub(super) fn u16(&mut self) -> Result<u16, Refusal> {
        self.bytes().map(u16::from_le_bytes)
    }

    pub(super) fn u32(&mut self) -> Result<u32, Refusal> {
        self.bytes().map(u32::from_le_bytes)
    }

    /// Reads a text of `len` characters without runs.
    pub(super) fn string(&mut self, len: u16) -> Result<String, Refusal> {
        if let Some(charset) = self.charset {
            return Ok(charset.decode(&(0..len).map(|_| self.u8()).collect::<Result<Vec<_>, _>>()?));
        }
        // Some programs leave out the flags of an empty text.
        let flags = if len == 0 && self.left() == 0 { 0 } else { self.u8()? };
        Ok(String::from_utf16_lossy(&self.units(len, flags)?))
    }

    /// Reads a shared text. `fonts` has the style of each font.
    pub(super) fn rich_text(&mut self, fonts: &[TextStyle], text: &mut RichText) -> Result<(), Refusal> {
        let len = self.u16()?;
        let flags = self.u8()?;
        let runs = if flags & 0x08 == 0 { 0 } else { self.u16()? };
        let phonetic_size = if flags & 0x04 == 0 { 0 } else { self.u32()? };
        let units = self.units(len, flags)?;
        let mut start = 0;
        let mut text_style = TextStyle::Inherited;
        for _ in 0..runs {
            let end = usize::from(self.u16()?).clamp(start, units.len());
            text.push(&String::from_utf16_lossy(units.get(start..end).unwrap_or_default()), text_style)?;
            start = end;
            text_style = fonts.get(usize::from(self.u16()?)).copied().unwrap_or_default();
        }
        (0..phonetic_size).try_for_each(|_| self.u8().map(drop))?;
        text.push(&String::from_utf16_lossy(units.get(start..).unwrap_or_default()), text_style)
    }

    /// Reads characters of one or two bytes. Each record that continues them states their size anew.
    fn units(&mut self, len: u16, mut flags: u8) -> Result<Vec<u16>, Refusal> {
        let mut units = Vec::with_capacity(len.into());
        while units.len() < len.into() {
            if self.left() == 0 {
                flags = self.u8()?;
            } else {
                units.push(if flags & 0x01 == 0 { self.u8()?.into() } else { self.u16()? });
            }
        }
        Ok(units)
    }

    /// Returns whether more bytes follow, in this record or in one that continues it.
    pub(super) fn has_more(&mut self) -> Result<bool, Refusal> {
        if self.left() == 0 {
            let mut kind = [0; 2];
            self.stream.read_exact(&mut kind)?;
            self.stream.seek_relative(-2)?;
            return Ok(u16::from_le_bytes(kind) == CONTINUE);
        }
        Ok(true)
    }

    fn go_on(&mut self) -> Result<(), Refusal> {
        if self.advance()? == CONTINUE { Ok(()) } else { Err(Refusal::damaged("a record is too short")) }
    }
}
