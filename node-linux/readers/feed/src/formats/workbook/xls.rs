//! Reads XLS files of Excel 5 to 2003 (MS-XLS).

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use bytes::Bytes;

use super::{
    Contents,
    biff::{
        BLANK, BOF, BOOL_ERR, BOUND_SHEET, COL_INFO, DATE_1904, EOF, FILE_PASS, FONT, FORMAT, FORMULA, LABEL,
        LABEL_SST, MERGE_CELLS, MUL_BLANK, MUL_RK, NUMBER, R_STRING, RK, ROW, Records, SST, STRING, XF,
    },
    code_page,
    compound::{CompoundFile, Stream},
    grid::{CellRef, Grid, Spans},
    number::{Epoch, Style},
    number_format::Format,
    password,
    rich_text::{RichText, TextStyle, Texts},
};
use crate::{
    cell::{Step, finish},
    formats::{charset::Charset, detect::unsupported, memory_budget::MemoryBudget},
    refusal::Refusal,
};

/// The first bytes of a compound file: an XLS file, or a workbook with a password.
const COMPOUND: &[u8] = b"\xd0\xcf\x11\xe0";

/// The last version whose texts have a code page: Excel 5 and 95.
const BIFF5: u16 = 0x500;

/// The type of a part of the stream that is a sheet with cells.
const WORKSHEET: u16 = 0x10;

/// An open XLS file.
pub(super) struct Xls {
    stream: Stream,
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
    cells: Vec<XlsCell>,
    /// The greatest row and column so far. Only a cell up to there can replace another.
    end: (u16, u16),
    texts: Texts,
    spans: Spans,
    hidden_rows: BTreeSet<u16>,
    hidden_columns: Vec<RangeInclusive<usize>>,
}

struct XlsCell {
    header: CellHeader,
    value: CellValue,
    /// Its place among the cells in the file. A stable sort would need half of their memory again.
    order: u32,
}

#[derive(Clone, Copy)]
struct CellHeader {
    row: u16,
    column: u16,
    style: u16,
}

/// A value. Numbers are kept as bytes, which need no padding.
#[derive(Clone, Copy)]
enum CellValue {
    Blank,
    Number([u8; 8]),
    SharedText([u8; 4]),
    Text([u8; 4]),
    Bool(bool),
    Error(u8),
    /// A formula whose text should follow.
    Missing,
}

/// Returns whether a file starts like XLS. Simple exporters write the records without a compound file around them.
pub(crate) fn is_xls(head: &[u8]) -> bool {
    head.starts_with(COMPOUND) || head.starts_with(&BOF.to_le_bytes())
}

impl Xls {
    pub(super) fn open(content: Bytes, charset: Option<Charset>, contents: &mut Contents) -> Result<Self, Refusal> {
        let stream = workbook_stream(content)?;
        let shared = Globals::read(&stream, charset, contents)?;
        Ok(Self { stream, shared, sheet: None })
    }

    pub(super) fn charset(&self) -> Option<Charset> {
        self.shared.charset
    }

    pub(super) fn visit(&mut self, number: usize, budget: MemoryBudget, grid: &mut Grid<'_>) -> Result<(), Refusal> {
        let known = self.sheet.take().filter(|(known, _)| *known == number);
        let (_, sheet) = self.sheet.insert(if let Some(known) = known {
            known
        } else {
            let start = self.shared.starts.get(number).copied().unwrap_or_default();
            let stream = self.stream.reader_from(start as usize);
            (number, XlsSheet::read(Records::new(stream, self.shared.charset), budget)?)
        });
        finish(sheet.visit(&self.shared, grid))
    }
}

impl Globals {
    fn read(stream: &Stream, setting: Option<Charset>, contents: &mut Contents) -> Result<Self, Refusal> {
        let mut shared = Self::default();
        let from_start = || Records::new(stream.reader_from(0), None);
        let mut records = from_start();
        if records.advance()? != BOF {
            return Err(Refusal::damaged("its first record is missing"));
        }
        if records.u16()? <= BIFF5 {
            records.charset = Some(setting.unwrap_or_else(|| code_page::detect(from_start())));
        }
        let is_single_sheet = records.u16() == Ok(WORKSHEET);

        let mut fonts = Vec::new();
        let mut formats = BTreeMap::new();
        let mut styles = Vec::new();
        loop {
            match records.advance()? {
                FILE_PASS => return Err(password()),
                DATE_1904 if records.u16()? == 1 => shared.epoch = Epoch::Year1904,
                FONT => read_font(records.data(), &mut fonts, &mut contents.budget)?,
                FORMAT => {
                    let id = records.u16()?;
                    let len = if records.charset.is_some() { records.u8()?.into() } else { records.u16()? };
                    let code = records.string(len)?;
                    contents.budget.take_entry(&[&code])?;
                    // Article numbers get no leading zeros, which would give their items other ids.
                    formats.insert(id, Format { digits: 0, ..Format::parse(&code) });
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
                SST => shared.read_texts(&mut records, &fonts, &mut contents.budget)?,
                EOF => break,
                _ => {}
            }
        }

        if is_single_sheet && shared.starts.is_empty() {
            contents.add_sheet("Sheet1", false)?;
            shared.starts.push(0);
        }
        for (font, id) in styles {
            let format = formats.get(&id).cloned().unwrap_or_else(|| Format::built_in(id.into()));
            let is_struck = fonts.get(usize::from(font)) == Some(&TextStyle::Struck);
            contents.budget.push(&mut shared.styles, Style { format, is_struck })?;
        }
        Ok(Self { charset: records.charset, ..shared })
    }

    fn read_texts(
        &mut self,
        records: &mut Records<'_>,
        fonts: &[TextStyle],
        budget: &mut MemoryBudget,
    ) -> Result<(), Refusal> {
        let _references = records.u32()?;
        // This count is often wrong, so it only tells padding from a text that is cut off.
        let mut missing = records.u32()?;
        let mut text = RichText::default();
        while records.has_more()? {
            match records.rich_text(fonts, &mut text) {
                Err(_) if missing == 0 => break,
                outcome => outcome?,
            }
            self.texts.add(&mut text, budget)?;
            missing = missing.saturating_sub(1);
        }
        Ok(())
    }
}

impl CellHeader {
    fn position(self) -> (u16, u16) {
        (self.row, self.column)
    }
}

impl XlsSheet {
    fn read(mut records: Records<'_>, mut budget: MemoryBudget) -> Result<Self, Refusal> {
        // A chart in the sheet has its own `BOF` and `EOF`. `levels` counts their nesting, so that its records are
        // skipped.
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

        // Of a cell that is written twice, the last value counts. It is sorted first, because `dedup_by_key` keeps the
        // first.
        sheet.cells.sort_unstable_by_key(|cell| (cell.header.position(), Reverse(cell.order)));
        sheet.cells.dedup_by_key(|cell| cell.header.position());
        sheet.spans.sort();
        Ok(sheet)
    }

    fn add(&mut self, kind: u16, records: &mut Records<'_>, budget: &mut MemoryBudget) -> Result<(), Refusal> {
        match kind {
            NUMBER | RK | LABEL_SST | LABEL | R_STRING | BOOL_ERR | FORMULA => {
                let header = CellHeader { row: records.u16()?, column: records.u16()?, style: records.u16()? };
                let value = self.value(kind, records, budget)?;
                self.push(header, value, budget)?;
            }
            BLANK | MUL_BLANK if records.left() >= 6 => {
                let row = records.u16()?;
                let first = records.u16()?;
                // A style for each cell follows, and then the last column.
                let count = if kind == BLANK { 1 } else { records.left() / 2 - 1 };
                for column in (first..=u16::MAX).take(count) {
                    self.push(CellHeader { row, column, style: 0 }, CellValue::Blank, budget)?;
                }
            }
            STRING if matches!(self.cells.last(), Some(XlsCell { value: CellValue::Missing, .. })) => {
                let text = self.text(records, budget)?;
                self.cells.last_mut().into_iter().for_each(|cell| cell.value = text);
            }
            MUL_RK => {
                let row = records.u16()?;
                let first = records.u16()?;
                for column in (first..=u16::MAX).take(records.left() / 6) {
                    let header = CellHeader { row, column, style: records.u16()? };
                    self.push(header, rk(records.u32()?), budget)?;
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
            MERGE_CELLS if records.left() >= 2 => {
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

    fn push(&mut self, header: CellHeader, value: CellValue, budget: &mut MemoryBudget) -> Result<(), Refusal> {
        if matches!(value, CellValue::Blank) && header.position() > self.end {
            return Ok(());
        }
        self.end = self.end.max(header.position());
        let order = u32::try_from(self.cells.len()).unwrap_or(u32::MAX);
        budget.push(&mut self.cells, XlsCell { header, value, order })
    }

    fn value(&mut self, kind: u16, records: &mut Records<'_>, budget: &mut MemoryBudget) -> Result<CellValue, Refusal> {
        Ok(match kind {
            NUMBER => CellValue::Number(records.bytes()?),
            RK => rk(records.u32()?),
            LABEL_SST => CellValue::SharedText(records.bytes()?),
            BOOL_ERR => match records.bytes()? {
                [value, 0] => CellValue::Bool(value != 0),
                [code, _] => CellValue::Error(code),
            },
            FORMULA => match records.bytes::<8>()? {
                [0, .., 0xff, 0xff] => CellValue::Missing,
                [1, _, value, .., 0xff, 0xff] => CellValue::Bool(value != 0),
                [2, _, code, .., 0xff, 0xff] => CellValue::Error(code),
                [.., 0xff, 0xff] => CellValue::Blank,
                number => CellValue::Number(number),
            },
            _ => self.text(records, budget)?,
        })
    }

    fn text(&mut self, records: &mut Records<'_>, budget: &mut MemoryBudget) -> Result<CellValue, Refusal> {
        let len = records.u16()?;
        let mut text = RichText::default();
        text.push(&records.string(len)?, TextStyle::Inherited)?;
        self.texts.add(&mut text, budget).map(u32::to_le_bytes).map(CellValue::Text)
    }

    fn visit(&self, shared: &Globals, grid: &mut Grid<'_>) -> Step {
        self.hidden_columns.iter().for_each(|columns| grid.hide(columns.clone()));
        for XlsCell { header: CellHeader { row, column, style }, value, .. } in &self.cells {
            let style = shared.styles.get(usize::from(*style)).cloned().unwrap_or_default();
            let cell = match *value {
                CellValue::Blank => continue,
                CellValue::Number(bytes) => style.number(f64::from_le_bytes(bytes), shared.epoch),
                CellValue::SharedText(place) => shared.texts.cell(u32::from_le_bytes(place), style.is_struck)?,
                CellValue::Text(place) => self.texts.cell(u32::from_le_bytes(place), style.is_struck)?,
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

/// Returns the stream with the records of a file.
fn workbook_stream(content: Bytes) -> Result<Stream, Refusal> {
    if !content.starts_with(COMPOUND) {
        return Ok(Stream::from_whole_file(content));
    }
    let file = CompoundFile::open(content)?;
    let stream = file.stream("Workbook").or_else(|| file.stream("Book"));
    stream.ok_or_else(|| match ["EncryptedPackage", "WordDocument"].map(|name| file.stream(name).is_some()) {
        [true, _] => password(),
        [_, true] => unsupported("a Word document"),
        _ => unsupported("a document of Microsoft Office without sheets"),
    })
}

/// Reads a font record, and adds its style to `fonts`.
fn read_font(record: &[u8], fonts: &mut Vec<TextStyle>, budget: &mut MemoryBudget) -> Result<(), Refusal> {
    let text_style = match record {
        [_, _, flags, ..] if flags & 0x08 != 0 => TextStyle::Struck,
        [_, _, _, _, _, _, _, _, 1, ..] => TextStyle::Raised,
        _ => TextStyle::Plain,
    };
    // XLS skips the number 4 when it counts fonts. So the fifth font is added twice, and each index is the number of its
    // font.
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
