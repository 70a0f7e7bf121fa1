//! Reads the records of an XLS file, and the texts in them (MS-XLS, 2.1.4 and 2.5.293).

use std::io::Read as _;

use super::{
    compound::StreamReader,
    rich_text::{RichText, TextStyle},
};
use crate::{formats::charset::Charset, refusal::Refusal};

// The types of records (2.3).
pub(super) const FORMULA: u16 = 0x06;
pub(super) const EOF: u16 = 0x0a;
pub(super) const DATE_1904: u16 = 0x22;
pub(super) const FILE_PASS: u16 = 0x2f;
pub(super) const FONT: u16 = 0x31;
pub(super) const CODE_PAGE: u16 = 0x42;
pub(super) const COL_INFO: u16 = 0x7d;
pub(super) const BOUND_SHEET: u16 = 0x85;
pub(super) const MUL_RK: u16 = 0xbd;
pub(super) const MUL_BLANK: u16 = 0xbe;
pub(super) const R_STRING: u16 = 0xd6;
pub(super) const XF: u16 = 0xe0;
pub(super) const MERGE_CELLS: u16 = 0xe5;
pub(super) const SST: u16 = 0xfc;
pub(super) const LABEL_SST: u16 = 0xfd;
pub(super) const BLANK: u16 = 0x201;
pub(super) const NUMBER: u16 = 0x203;
pub(super) const LABEL: u16 = 0x204;
pub(super) const BOOL_ERR: u16 = 0x205;
pub(super) const STRING: u16 = 0x207;
pub(super) const ROW: u16 = 0x208;
pub(super) const RK: u16 = 0x27e;
pub(super) const FORMAT: u16 = 0x41e;
pub(super) const BOF: u16 = 0x809;

/// The type of a record that continues the one before.
const CONTINUE: u16 = 0x3c;

/// A stream of records, with a place in the current one.
pub(super) struct Records<'a> {
    stream: StreamReader<'a>,
    data: Vec<u8>,
    place: usize,
    /// The code page of the texts before Excel 97; none for Unicode.
    pub(super) charset: Option<Charset>,
}

impl<'a> Records<'a> {
    pub(super) fn new(stream: StreamReader<'a>, charset: Option<Charset>) -> Self {
        Self { stream, data: Vec::new(), place: 0, charset }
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

    /// Returns all bytes of this record.
    pub(super) fn data(&self) -> &[u8] {
        &self.data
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
        Ok(self.left() > 0 || self.stream.peek()? == CONTINUE.to_le_bytes())
    }

    fn go_on(&mut self) -> Result<(), Refusal> {
        if self.has_more()? { self.advance().map(drop) } else { Err(Refusal::damaged("a record is too short")) }
    }
}
