//! Reads XLS files of Excel 5 to 2003 (MS-XLS).

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Cursor, Read, Seek, SeekFrom},
    ops::RangeInclusive,
};

use bytes::Bytes;
use cfb::CompoundFile;
use encoding_rs::WINDOWS_1252;

use super::{
    Contents,
    biff::Records,
    grid::{CellRef, Grid, Spans},
    number::{Epoch, Style},
    number_format::Format,
    password,
    rich_text::{RichText, TextStyle, Texts},
};
use crate::{
    cell::{Step, finish},
    formats::{
        charset::Charset,
        detect::unsupported,
        memory_budget::{LimitedReader, MemoryBudget},
    },
    refusal::Refusal,
};

// The types of records (2.3).
const FORMULA: u16 = 0x06;
const EOF: u16 = 0x0a;
const DATE_1904: u16 = 0x22;
const FILE_PASS: u16 = 0x2f;
const FONT: u16 = 0x31;
const CODE_PAGE: u16 = 0x42;
const COL_INFO: u16 = 0x7d;
const BOUND_SHEET: u16 = 0x85;
const MUL_RK: u16 = 0xbd;
const R_STRING: u16 = 0xd6;
const XF: u16 = 0xe0;
const MERGE_CELLS: u16 = 0xe5;
const SST: u16 = 0xfc;
const LABEL_SST: u16 = 0xfd;
const NUMBER: u16 = 0x203;
const LABEL: u16 = 0x204;
const BOOL_ERR: u16 = 0x205;
const STRING: u16 = 0x207;
const ROW: u16 = 0x208;
const RK: u16 = 0x27e;
const FORMAT: u16 = 0x41e;
const BOF: u16 = 0x809;

/// An open XLS file.
pub(super) struct Xls {
    file: CompoundFile<Cursor<Bytes>>,
    stream: &'static str,
    shared: Globals,
    /// The sheet that was read last.
    sheet: Option<(usize, XlsSheet)>,
}

/// What the cells of all sheets refer to.
#[derive(Default)]
struct Globals {
    /// Where each sheet starts in the stream.
    starts: Vec<u32>,
    texts: Texts,
    styles: Vec<Style>,
    epoch: Epoch,
    charset: Option<Charset>,
}

/// A sheet in memory, because its cells may come in any order.
#[derive(Default)]
struct XlsSheet {
    cells: Vec<(CellHeader, CellValue)>,
    texts: Texts,
    spans: Spans,
    hidden_rows: BTreeSet<u16>,
    hidden_columns: Vec<RangeInclusive<usize>>,
}

#[derive(Clone, Copy)]
struct CellHeader {
    row: u16,
    column: u16,
    style: u16,
}

#[derive(Clone, Copy)]
enum CellValue {
    /// The bytes of a float, which need no padding.
    Number([u8; 8]),
    SharedText(u32),
    Text(u32),
    Bool(bool),
    Error(u8),
    /// A formula whose text should follow.
    Missing,
}

impl Xls {
    pub(super) fn open(content: Bytes, charset: Option<Charset>, contents: &mut Contents) -> Result<Self, Refusal> {
        CompoundFile::open(LimitedReader::to_directory(Cursor::new(&content))).map_err(Refusal::damaged)?;
        let mut file = CompoundFile::open(Cursor::new(content))?;
        let Some(stream) = ["Workbook", "Book"].into_iter().find(|name| file.is_stream(name)) else {
            return Err(match ["EncryptedPackage", "WordDocument"].map(|name| file.is_stream(name)) {
                [true, _] => password(),
                [_, true] => unsupported("a Word document"),
                _ => unsupported("a document of Microsoft Office without sheets"),
            });
        };
        let shared = Globals::read(Records::new(file.open_stream(stream)?, None), charset, contents)?;
        Ok(Self { file, stream, shared, sheet: None })
    }

    pub(super) fn visit(&mut self, number: usize, budget: MemoryBudget, grid: &mut Grid<'_>) -> Result<(), Refusal> {
        let known = self.sheet.take().filter(|(known, _)| *known == number);
        let (_, sheet) = self.sheet.insert(if let Some(known) = known {
            known
        } else {
            let mut stream = self.file.open_stream(self.stream)?;
            stream.seek(SeekFrom::Start(self.shared.starts.get(number).copied().unwrap_or_default().into()))?;
            (number, XlsSheet::read(Records::new(stream, self.shared.charset), budget)?)
        });
        finish(sheet.visit(&self.shared, grid))
    }
}

impl Globals {
    fn read(
        mut records: Records<impl Read + Seek>,
        setting: Option<Charset>,
        contents: &mut Contents,
    ) -> Result<Self, Refusal> {
        let mut shared = Self::default();
        let mut fonts = Vec::new();
        let mut formats = BTreeMap::new();
        let mut styles = Vec::new();
        loop {
            match records.advance()? {
                BOF if records.u16()? == 0x500 => records.charset = setting.or(Some(Charset::Web(WINDOWS_1252))),
                CODE_PAGE if records.charset.is_some() && setting.is_none() => {
                    let stated = codepage::to_encoding(records.u16()?).filter(|it| it.is_ascii_compatible());
                    records.charset = stated.map(Charset::Web).or(records.charset);
                }
                FILE_PASS => return Err(password()),
                DATE_1904 if records.u16()? == 1 => shared.epoch = Epoch::Year1904,
                FONT => read_font(&mut records, &mut fonts, &mut contents.budget)?,
                FORMAT => {
                    let id = records.u16()?;
                    let len = if records.charset.is_some() { records.u8()?.into() } else { records.u16()? };
                    // Article numbers get no leading zeros, which would give their items other ids.
                    formats.insert(id, Format { digits: 0, ..Format::parse(&records.string(len)?) });
                }
                XF => contents.budget.push(&mut styles, (records.u16()?, records.u16()?))?,
                BOUND_SHEET => {
                    let start = records.u32()?;
                    let [state, kind, len] = records.bytes()?;
                    if kind == 0 {
                        contents.add_sheet(&records.string(len.into())?, state & 0x03 != 0)?;
                        shared.starts.push(start);
                    }
                }
                SST => {
                    // The counts at its start are often wrong.
                    let _counts = records.bytes::<8>()?;
                    let mut text = RichText::default();
                    while records.has_more()? {
                        records.rich_text(&fonts, &mut text)?;
                        shared.texts.add(&mut text, &mut contents.budget)?;
                    }
                }
                EOF => break,
                _ => {}
            }
        }
        for (font, id) in styles {
            let format = formats.get(&id).cloned().unwrap_or_else(|| Format::built_in(id.into()));
            let is_struck = fonts.get(usize::from(font)) == Some(&TextStyle::Struck);
            contents.budget.push(&mut shared.styles, Style { format, is_struck })?;
        }
        Ok(Self { charset: records.charset, ..shared })
    }
}

impl XlsSheet {
    fn read(mut records: Records<impl Read + Seek>, mut budget: MemoryBudget) -> Result<Self, Refusal> {
        // A chart in the sheet has its own start and end.
        let mut sheet = Self::default();
        let mut levels = 0_u32;
        loop {
            match records.advance()? {
                BOF => levels = levels.saturating_add(1),
                _ if levels == 0 => return Err(Refusal::damaged("a sheet is missing")),
                EOF if levels == 1 => break,
                EOF => levels -= 1,
                kind if levels == 1 => sheet.add(kind, &mut records, &mut budget)?,
                _ => {}
            }
        }
        sheet.cells.sort_unstable_by_key(|(place, _)| (place.row, place.column));
        sheet.spans.sort();
        Ok(sheet)
    }

    fn add(
        &mut self,
        kind: u16,
        records: &mut Records<impl Read + Seek>,
        budget: &mut MemoryBudget,
    ) -> Result<(), Refusal> {
        match kind {
            NUMBER | RK | LABEL_SST | LABEL | R_STRING | BOOL_ERR | FORMULA => {
                let place = CellHeader { row: records.u16()?, column: records.u16()?, style: records.u16()? };
                let value = self.value(kind, records, budget)?;
                value.map_or(Ok(()), |value| budget.push(&mut self.cells, (place, value)))?;
            }
            STRING if matches!(self.cells.last(), Some((_, CellValue::Missing))) => {
                let text = self.text(records, budget)?;
                self.cells.last_mut().into_iter().for_each(|(_, value)| *value = text);
            }
            MUL_RK => {
                let row = records.u16()?;
                let first = records.u16()?;
                for column in (first..=u16::MAX).take(records.left() / 6) {
                    budget.push(
                        &mut self.cells,
                        (CellHeader { row, column, style: records.u16()? }, rk(records.u32()?)),
                    )?;
                }
            }
            ROW if records.left() >= 13 => {
                let row = records.u16()?;
                let [.., flags] = records.bytes::<11>()?;
                self.hidden_rows.extend((flags & 0x20 != 0).then_some(row));
            }
            COL_INFO if records.left() >= 9 => {
                let first = records.u16()?;
                let last = records.u16()?;
                let width = records.u16()?;
                let [_, _, flags] = records.bytes()?;
                if width == 0 || flags & 0x01 != 0 {
                    budget.push(&mut self.hidden_columns, first.into()..=last.into())?;
                }
            }
            MERGE_CELLS => {
                for _ in 0..usize::from(records.u16()?).min(records.left() / 8) {
                    let [top, bottom, left, right] =
                        [records.u16()?, records.u16()?, records.u16()?, records.u16()?].map(u32::from);
                    self.spans.add(
                        CellRef { row: top + 1, column: left },
                        CellRef { row: bottom + 1, column: right },
                        budget,
                    )?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn value(
        &mut self,
        kind: u16,
        records: &mut Records<impl Read + Seek>,
        budget: &mut MemoryBudget,
    ) -> Result<Option<CellValue>, Refusal> {
        Ok(Some(match kind {
            NUMBER => CellValue::Number(records.bytes()?),
            RK => rk(records.u32()?),
            LABEL_SST => CellValue::SharedText(records.u32()?),
            BOOL_ERR => match records.bytes()? {
                [value, 0] => CellValue::Bool(value != 0),
                [code, _] => CellValue::Error(code),
            },
            FORMULA => match records.bytes::<8>()? {
                [0, .., 0xff, 0xff] => CellValue::Missing,
                [1, _, value, .., 0xff, 0xff] => CellValue::Bool(value != 0),
                [2, _, code, .., 0xff, 0xff] => CellValue::Error(code),
                [.., 0xff, 0xff] => return Ok(None),
                number => CellValue::Number(number),
            },
            _ => self.text(records, budget)?,
        }))
    }

    fn text(
        &mut self,
        records: &mut Records<impl Read + Seek>,
        budget: &mut MemoryBudget,
    ) -> Result<CellValue, Refusal> {
        let len = records.u16()?;
        let mut text = RichText::default();
        text.push(&records.string(len)?, TextStyle::Inherited)?;
        self.texts.add(&mut text, budget).map(CellValue::Text)
    }

    fn visit(&self, shared: &Globals, grid: &mut Grid<'_>) -> Step {
        self.hidden_columns.iter().for_each(|columns| grid.hide(columns.clone()));
        for (CellHeader { row, column, style }, value) in &self.cells {
            let style = shared.styles.get(usize::from(*style)).cloned().unwrap_or_default();
            let cell = match *value {
                CellValue::Number(bytes) => style.number(f64::from_le_bytes(bytes), shared.epoch),
                CellValue::SharedText(place) => shared.texts.cell(place, style.is_struck)?,
                CellValue::Text(place) => self.texts.cell(place, style.is_struck)?,
                CellValue::Bool(value) => style.text(&value.to_string()),
                CellValue::Error(code) => style.text(error(code)),
                CellValue::Missing => style.no_result(),
            };
            grid.start_row(u32::from(*row) + 1, self.hidden_rows.contains(row))?;
            grid.set(usize::from(*column), cell, self.spans.at(grid.number(), u32::from(*column)))?;
        }
        grid.end_row(1)
    }
}

/// Reads a font record, and adds its style to `fonts`.
fn read_font(
    records: &mut Records<impl Read + Seek>,
    fonts: &mut Vec<TextStyle>,
    budget: &mut MemoryBudget,
) -> Result<(), Refusal> {
    let text_style = match records.bytes::<9>()? {
        [_, _, flags, ..] if flags & 0x08 != 0 => TextStyle::Struck,
        [_, _, _, _, _, _, _, _, 1] => TextStyle::Raised,
        _ => TextStyle::Plain,
    };
    // No font has the number 4.
    for _ in 0..=usize::from(fonts.len() == 4) {
        budget.push(fonts, text_style)?;
    }
    Ok(())
}

/// Returns a number from its short form (2.5.217).
fn rk(bits: u32) -> CellValue {
    let number =
        if bits & 0x02 == 0 { f64::from_bits(u64::from(bits & !0x03) << 32) } else { (bits.cast_signed() >> 2).into() };
    CellValue::Number(if bits & 0x01 == 0 { number } else { number / 100.0 }.to_le_bytes())
}

fn error(code: u8) -> &'static str {
    match code {
        0x00 => "#NULL!",
        0x07 => "#DIV/0!",
        0x0f => "#VALUE!",
        0x17 => "#REF!",
        0x1d => "#NAME?",
        0x24 => "#NUM!",
        _ => "#N/A",
    }
}
