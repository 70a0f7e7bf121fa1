//! Reads the sheets of a workbook as its user sees them.
//!
//! - `xlsx`, `xls` (with `compound`, `biff`, `code_page`), `ods` (with `ods_styles`), `excel_xml`, `html`: the formats.
//! - `number`, `number_format`, `rich_text`: from a value and its style to a cell.
//! - `grid`: from cells to rows.
//!
//! The crate calamine is not used, because it holds whole sheets and styles, so that a file of a few kilobytes can take
//! gigabytes. We also need what is hidden or struck out in every format.
//!
//! A price's number format counts: 16.5917, shown as 16.59 €, is 16.59 EUR. Struck-out amounts are left out. Other
//! cells get the unit of their format, as in CSV: `95%` with the places that it shows, or `2.5 kg`, but no currency.
//! All tables of a web page are one sheet, but `symphony preview` treats a file that ends in `.html` as a shop's page.

mod biff;
mod code_page;
mod compound;
mod excel_xml;
mod grid;
pub(crate) mod html;
mod number;
mod number_format;
mod ods;
mod ods_styles;
mod rich_text;
mod xls;
mod xlsx;

use bytes::Bytes;

use self::{excel_xml::ExcelXml, grid::Grid, ods::Ods, xls::Xls, xlsx::Xlsx};
pub(crate) use self::{number::plain as plain_number, xls::is_xls};
use super::{archive::Zip, charset::Charset, detect::unsupported, encoding::Text, memory_budget::MemoryBudget};
use crate::{
    cell::Visitor,
    refusal::{Refusal, quoted},
};

/// Most sheets that are searched for headings.
const SHEETS_MAX: usize = 100;

/// Most sheets of a workbook.
const ALL_SHEETS_MAX: usize = 2000;

/// ZIP files that are not read: a part of each, and its name.
const UNSUPPORTED: [(&str, &str); 4] = [
    ("xl/workbook.bin", "a binary workbook (XLSB)"),
    ("word/document.xml", "a Word document"),
    ("ppt/presentation.xml", "a PowerPoint presentation"),
    ("Index/Document.iwa", "a document of Apple Numbers or Pages"),
];

/// An open workbook.
pub(crate) struct Workbook {
    reader: Reader,
    sheets: Vec<Sheet>,
    budget: MemoryBudget,
}

enum Reader {
    Xlsx(Xlsx),
    Xls(Xls),
    Ods(Ods),
    ExcelXml(ExcelXml),
}

struct Sheet {
    name: String,
    is_hidden: bool,
}

/// What all formats collect when they open a workbook.
struct Contents {
    sheets: Vec<Sheet>,
    budget: MemoryBudget,
}

impl Workbook {
    /// Opens an XLS or ZIP file. `charset` is the setting, for XLS files before Excel 97.
    pub(crate) fn open(content: Bytes, charset: Option<Charset>, budget: MemoryBudget) -> Result<Self, Refusal> {
        Self::with(budget, |contents| {
            if is_xls(&content) {
                return Xls::open(content, charset, contents).map(Reader::Xls);
            }
            let zip = Zip::open(content)?;
            if let Some((_, name)) = UNSUPPORTED.iter().find(|(part, _)| zip.find(part).is_some()) {
                Err(unsupported(name))
            } else if zip.find(ods::CONTENT).is_some() {
                Ods::open(ods::File::Zip(zip), contents).map(Reader::Ods)
            } else if zip.find("[Content_Types].xml").is_some() {
                Xlsx::open(zip, contents).map(Reader::Xlsx)
            } else if zip.find("mimetype").is_some() {
                Err(password())
            } else {
                Err(unsupported("an archive within an archive"))
            }
        })
    }

    pub(crate) fn from_excel_xml(text: Text) -> Result<Self, Refusal> {
        Self::with(text.budget(), |contents| ExcelXml::open(text, contents).map(Reader::ExcelXml))
    }

    pub(crate) fn from_flat_ods(text: Text) -> Result<Self, Refusal> {
        Self::with(text.budget(), |contents| Ods::open(ods::File::Flat(text), contents).map(Reader::Ods))
    }

    fn with(
        budget: MemoryBudget,
        open: impl FnOnce(&mut Contents) -> Result<Reader, Refusal>,
    ) -> Result<Self, Refusal> {
        let mut contents = Contents { sheets: Vec::new(), budget };
        let reader = open(&mut contents)?;
        Ok(Self { reader, sheets: contents.sheets, budget: contents.budget })
    }

    /// Returns the name of the `wanted` sheet, or else those of the visible ones.
    pub(crate) fn sheets(&self, wanted: Option<&str>) -> Result<Vec<String>, Refusal> {
        let plain = |name: &str| name.trim().to_lowercase();
        let sheets =
            self.sheets.iter().filter(|sheet| wanted.map_or(!sheet.is_hidden, |it| plain(&sheet.name) == plain(it)));
        let names: Vec<_> = sheets.map(|sheet| sheet.name.clone()).collect();
        let fault = match names.len() {
            0 if self.sheets.is_empty() => return Err(Refusal::damaged("it has no sheet")),
            0 if wanted.is_none() => "only hidden sheets",
            0 => "no such sheet",
            1..=SHEETS_MAX => return Ok(names),
            _ => "more than 100 sheets",
        };
        let names = quoted(self.sheets.iter().map(|sheet| &sheet.name));
        Err(Refusal(format!("the workbook has {fault}: set `sheet` to one of {names}")))
    }

    /// Returns the memory that its texts and styles leave.
    pub(crate) fn budget(&self) -> MemoryBudget {
        self.budget
    }

    /// Returns the encoding of an XLS file before Excel 97.
    pub(crate) fn charset(&self) -> Option<Charset> {
        if let Reader::Xls(reader) = &self.reader { reader.charset() } else { None }
    }

    /// Returns the names of the hidden sheets.
    pub(crate) fn hidden_sheets(&self) -> impl Iterator<Item = String> {
        self.sheets.iter().filter(|sheet| sheet.is_hidden).take(SHEETS_MAX).map(|sheet| sheet.name.clone())
    }

    /// Visits the rows of a sheet that are not empty.
    pub(crate) fn visit(&mut self, name: &str, visit: Visitor<'_>) -> Result<(), Refusal> {
        let Some(sheet) = self.sheets.iter().position(|sheet| sheet.name == name) else { return Ok(()) };
        let mut grid = Grid::new(visit, self.budget);
        match &mut self.reader {
            Reader::Xlsx(reader) => reader.visit(sheet, self.budget, &mut grid),
            Reader::Xls(reader) => reader.visit(sheet, self.budget, &mut grid),
            Reader::Ods(reader) => reader.visit(sheet, self.budget, &mut grid),
            Reader::ExcelXml(reader) => reader.visit(sheet, &mut grid),
        }
    }
}

impl Contents {
    fn add_sheet(&mut self, name: &str, is_hidden: bool) -> Result<(), Refusal> {
        if self.sheets.len() == ALL_SHEETS_MAX {
            return Err(Refusal("the workbook has more than the limit of 2,000 sheets: remove some".to_owned()));
        }
        let mut name: String = name.chars().take(100).collect();
        // Only a name tells one sheet from another.
        if self.sheets.iter().any(|sheet| sheet.name == name) {
            name = format!("{name} ({})", self.sheets.len() + 1);
        }
        self.sheets.push(Sheet { name, is_hidden });
        Ok(())
    }
}

fn password() -> Refusal {
    Refusal("the workbook is protected by a password: save it without one".to_owned())
}
