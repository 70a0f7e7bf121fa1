//! Reads the sheets of XLSX and XLS files.

use std::io::Cursor;

use bytes::Bytes;
use calamine::{Data, Reader as _, SheetType, SheetVisible, Xls, Xlsx};
use symphony_extract::locale::Sign;

use crate::{
    refusal::{Refusal, quoted},
    table::{Cell, Row, Visitor},
};

/// The first bytes of an XLS file, and of a workbook with a password.
pub(crate) const XLS: &[u8] = b"\xd0\xcf\x11\xe0";

/// Most sheets that are searched for headings.
const SHEETS_MAX: usize = 100;

/// Whole numbers from here on have lost digits: a spreadsheet keeps 15.
const EXACT_MAX: f64 = 1e15;

/// An open workbook.
pub(crate) enum Workbook {
    Xlsx(Xlsx<Cursor<Bytes>>),
    Xls(Xls<Cursor<Bytes>>),
}

/// What a number format adds to a number.
#[derive(Clone, Copy, Default)]
struct Format {
    sign: Option<Sign>,
    /// Digits to which it is filled with leading zeros.
    digits: usize,
}

impl Workbook {
    pub(crate) fn open(content: Bytes) -> Result<Self, Refusal> {
        let unknown = |cause: &dyn std::fmt::Display| {
            Refusal(format!(
                "the file is no Excel workbook that can be read ({cause}): save it as XLSX, without a password"
            ))
        };
        if content.starts_with(XLS) {
            Xls::new(Cursor::new(content)).map(Self::Xls).map_err(|error| unknown(&error))
        } else {
            Xlsx::new(Cursor::new(content)).map(Self::Xlsx).map_err(|error| unknown(&error))
        }
    }

    /// Returns the name of the `wanted` sheet, or else those of the visible ones.
    pub(crate) fn sheets(&self, wanted: Option<&str>) -> Result<impl Iterator<Item = String> + use<>, Refusal> {
        let all = match self {
            Self::Xlsx(workbook) => workbook.sheets_metadata(),
            Self::Xls(workbook) => workbook.sheets_metadata(),
        };
        let plain = |name: &str| name.trim().to_lowercase();
        let sheets = all.iter().filter(|sheet| match wanted {
            Some(wanted) => plain(&sheet.name) == plain(wanted),
            None => sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible,
        });
        let names: Vec<_> = sheets.take(SHEETS_MAX).map(|sheet| sheet.name.clone()).collect();
        if names.is_empty() {
            let names = quoted(all.iter().map(|sheet| &sheet.name));
            return Err(Refusal(format!("the workbook has no such sheet: set `sheet` to one of {names}")));
        }
        Ok(names.into_iter())
    }

    /// Visits the rows of a sheet that are not empty.
    pub(crate) fn visit(&mut self, sheet: &str, visit: Visitor<'_>) -> Result<(), Refusal> {
        let mut row = Row::default();
        // Returns whether to go on.
        let mut add = |(number, column): (u32, u32), cell| {
            let number = number.saturating_add(1);
            if number != row.number && row.pass_to(visit).is_break() {
                return Ok(false);
            }
            if number < std::mem::replace(&mut row.number, number) {
                return Err(Refusal::damaged("its rows are out of order"));
            }
            row.set(column as usize, cell).map(|()| true)
        };
        match self {
            Self::Xlsx(workbook) => {
                let mut cells = workbook.worksheet_cells_reader(sheet).map_err(Refusal::damaged)?;
                let formats = cells.styles().iter().map(|style| style.number_format.as_ref());
                let formats: Vec<_> =
                    formats.map(|it| it.map(|it| Format::of(&it.format_code)).unwrap_or_default()).collect();
                while let Some((found, style)) = cells.next_cell_with_style_id().map_err(Refusal::damaged)? {
                    let format = formats.get(style).copied().unwrap_or_default();
                    if !add(found.get_position(), cell(&found.get_value().clone().into(), format))? {
                        return Ok(());
                    }
                }
            }
            Self::Xls(workbook) => {
                let range = workbook.worksheet_range(sheet).map_err(Refusal::damaged)?;
                let (top, left) = range.start().unwrap_or_default();
                let from = |start: u32, offset: usize| start.saturating_add(u32::try_from(offset).unwrap_or(u32::MAX));
                for (down, right, value) in range.used_cells() {
                    if !add((from(top, down), from(left, right)), cell(value, Format::default()))? {
                        return Ok(());
                    }
                }
            }
        }
        let _ = row.pass_to(visit);
        Ok(())
    }
}

impl Format {
    /// Reads a code such as `00000`, `#,##0.00 "€"` or `[$€-407] 0.00`.
    fn of(code: &str) -> Self {
        let positive = code.split(';').next().unwrap_or_default();
        let digits = if positive.bytes().all(|byte| byte == b'0') { positive.len().min(30) } else { 0 };
        let (mut shown, mut chars) = (String::new(), positive.chars());
        while let Some(char) = chars.next() {
            match char {
                // These reserve the room of the next character, or fill the cell with it.
                '_' | '*' => drop(chars.next()),
                '[' => {
                    let inside: String = chars.by_ref().take_while(|char| *char != ']').collect();
                    shown.extend(inside.strip_prefix('$').and_then(|rest| rest.split('-').next()));
                }
                '0' | '#' | '?' | '.' | ',' | '\'' | '"' | '\\' | '-' => {}
                char => shown.push(char),
            }
        }
        Self { sign: Sign::whole(shown.trim()), digits }
    }
}

fn cell(value: &Data, Format { sign, digits }: Format) -> Cell {
    let number = |number: f64| {
        let text = if number.abs() >= EXACT_MAX {
            format!("{number:.5E}").replace('E', "E+")
        } else {
            // A spreadsheet shows 15 digits, which hides the errors of its arithmetic.
            format!("{:0>digits$}", format!("{number:.14e}").parse().unwrap_or(number).to_string())
        };
        Cell { text, is_number: true, sign, ..Cell::default() }
    };
    match value {
        Data::Empty => Cell::default(),
        Data::Float(value) => number(*value),
        Data::Int(value) => number(*value as f64),
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => Cell::of_text(text),
        Data::Bool(_) | Data::Error(_) => Cell::of_text(&value.to_string()),
        Data::DateTime(time) => {
            let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
            let text = format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}");
            Cell::of_text(text.trim_end_matches(" 00:00:00"))
        }
    }
}
