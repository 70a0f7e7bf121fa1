//! Reads XLSX files (ECMA-376, part 1, section 18).

use std::{borrow::Cow, collections::BTreeMap, io::Read};

use encoding_rs_io::DecodeReaderBytesBuilder;

use super::{
    Contents,
    grid::{CellRef, Grid, Spans},
    number::{Epoch, Style},
    number_format::Format,
    rich_text::{RichText, TextStyle, Texts},
};
use crate::{
    cell::{Cell, Step},
    formats::{
        archive::Zip,
        memory_budget::{MemoryBudget, append},
        xml::{self, Tag, Token},
    },
    refusal::Refusal,
};

/// An open XLSX file.
pub(super) struct Xlsx {
    zip: Zip,
    /// The part of each sheet.
    parts: Vec<String>,
    shared: Shared,
    /// The merged cells of the sheet that was read last.
    spans: Option<(usize, Spans)>,
}

/// What the cells of all sheets refer to.
#[derive(Default)]
struct Shared {
    texts: Texts,
    styles: Vec<Style>,
    epoch: Epoch,
    /// Whether the writer has left all formulas to the spreadsheet. It then stores 0 as their results.
    is_uncomputed: bool,
}

/// The parts that a part refers to, by their ids.
type Links = BTreeMap<String, Link>;

/// A relationship to another part of the package.
struct Link {
    /// The end of the type, such as `worksheet`.
    kind: String,
    part: String,
}

/// Reads a text with its runs.
#[derive(Default)]
struct Runs {
    text: RichText,
    text_style: TextStyle,
    is_in_text: bool,
    /// Whether this is the pronunciation of a Japanese text.
    is_phonetic: bool,
}

/// The cell that is being read.
#[derive(Default)]
struct OpenCell {
    column: u32,
    kind: String,
    style: Style,
    value: String,
    has_value: bool,
    is_in_value: bool,
    has_formula: bool,
    runs: Runs,
}

impl Xlsx {
    pub(super) fn open(mut zip: Zip, contents: &mut Contents) -> Result<Self, Refusal> {
        let find = |links: &Links, kind: &str| links.values().find(|it| it.kind == kind).map(|it| it.part.clone());
        let main = find(&links(&mut zip, "", &mut contents.budget)?, "officeDocument");
        let main = main.unwrap_or_else(|| "xl/workbook.xml".to_owned());
        let links = links(&mut zip, &main, &mut contents.budget)?;
        let mut parts = Vec::new();
        let mut shared = Shared::default();
        read(&mut zip, &main, contents.budget, |token| {
            match token {
                Token::Open("workbookPr", tag) if tag.is("date1904") => shared.epoch = Epoch::Year1904,
                Token::Open("calcPr", tag) => shared.is_uncomputed = tag.is("fullCalcOnLoad"),
                Token::Open("sheet", tag) => {
                    let link = tag.get("id").and_then(|id| links.get(&*id)).filter(|link| link.kind == "worksheet");
                    let Some(Link { part, .. }) = link else { return Ok(()) };
                    let is_hidden = tag.get("state").is_some_and(|state| state != "visible");
                    contents.add_sheet(&tag.get("name").unwrap_or_default(), is_hidden)?;
                    contents.budget.take_entry(&[part])?;
                    parts.push(part.clone());
                }
                _ => {}
            }
            Ok(())
        })?;
        if parts.iter().map(|part| zip.size(part)).fold(0, u64::saturating_add) > contents.budget.size_max {
            return Err(contents.budget.too_large());
        }

        let [styles, texts] = ["styles", "sharedStrings"].map(|kind| {
            find(&links, kind).into_iter().chain([format!("xl/{kind}.xml")]).find(|part| zip.find(part).is_some())
        });
        if let Some(part) = styles {
            shared.styles = read_styles(&mut zip, &part, &mut contents.budget)?;
        }
        if let Some(part) = texts {
            let mut runs = Runs::default();
            read(&mut zip, &part, contents.budget, |token| match token {
                Token::Close("si") => Ok(shared.texts.add(&mut runs.text, &mut contents.budget).map(drop)?),
                token => runs.add(token),
            })?;
        }
        Ok(Self { zip, parts, shared, spans: None })
    }

    pub(super) fn visit(&mut self, sheet: usize, budget: MemoryBudget, grid: &mut Grid<'_>) -> Result<(), Refusal> {
        let Self { zip, parts, shared, spans } = self;
        let Some(part) = parts.get(sheet) else { return Ok(()) };
        let known = spans.take().filter(|(known, _)| *known == sheet);
        let (_, spans) = spans.insert(known.map_or_else(|| read_spans(zip, part, budget).map(|it| (sheet, it)), Ok)?);
        let mut cell = OpenCell::default();
        let mut next_column = 0;
        read(zip, part, budget, |token| {
            match token {
                Token::Open("c", tag) => {
                    if let Some(row) = cell.start(tag, next_column, shared).filter(|row| *row != grid.number()) {
                        grid.start_row(row, false)?;
                    }
                    next_column = cell.column.saturating_add(1);
                }
                Token::Open("v", _) => {
                    cell.has_value = true;
                    cell.is_in_value = true;
                }
                Token::Text(text) if cell.is_in_value => append(&mut cell.value, text)?,
                Token::Close("v") => cell.is_in_value = false,
                Token::Close("c") => {
                    grid.set(cell.column as usize, cell.end(shared)?, spans.at(grid.number(), cell.column))?;
                }
                Token::Open("f", _) => cell.has_formula = true,
                Token::Open("row", tag) => {
                    grid.start_row(tag.number("r").unwrap_or(grid.number().saturating_add(1)), tag.is("hidden"))?;
                    next_column = 0;
                }
                Token::Open("col", tag) if tag.is("hidden") || tag.number("width") == Some(0.0) => {
                    let column = |name| tag.number::<usize>(name).and_then(|number| number.checked_sub(1));
                    column("min").zip(column("max")).into_iter().for_each(|(first, last)| grid.hide(first..=last));
                }
                Token::Close("sheetData") => grid.end_row(1)?,
                token => cell.runs.add(token)?,
            }
            Ok(())
        })
    }
}

impl OpenCell {
    /// Begins a cell. Returns its row if it states one.
    fn start(&mut self, tag: Tag<'_>, column: u32, shared: &Shared) -> Option<u32> {
        let mut row = None;
        let mut style = 0;
        self.column = column;
        self.has_value = false;
        self.has_formula = false;
        self.kind.clear();
        self.value.clear();
        self.runs.text.clear();

        for (name, value) in tag.attributes() {
            match name {
                "r" => {
                    let stated = position(&value);
                    row = stated.map(|it| it.row);
                    self.column = stated.map_or(column, |it| it.column);
                }
                "s" => style = value.parse().unwrap_or_default(),
                "t" => value.as_ref().clone_into(&mut self.kind),
                _ => {}
            }
        }
        self.style = shared.styles.get(style).cloned().unwrap_or_default();
        row
    }

    fn end(&mut self, shared: &Shared) -> Result<Cell, Refusal> {
        let style = &self.style;
        let value = self.value.trim();
        Ok(match self.kind.as_str() {
            _ if self.runs.text.len() > 0 => self.runs.text.take_cell(style.is_struck),
            "str" if self.has_value => style.text(&unescaped(value)),
            _ if self.has_formula && (value.is_empty() || (value == "0" && shared.is_uncomputed)) => style.no_result(),
            _ if value.is_empty() => Cell::default(),
            "s" => shared.texts.cell(value.parse().unwrap_or(u32::MAX), style.is_struck)?,
            "b" => style.text(if matches!(value, "0" | "false") { "false" } else { "true" }),
            "d" => style.iso_date(value),
            "" | "n" => value.parse().map_or_else(|_| style.text(value), |number| style.number(number, shared.epoch)),
            _ => style.text(value),
        })
    }
}

impl Runs {
    fn add(&mut self, token: Token<'_>) -> Step {
        match token {
            Token::Open("t", _) => self.is_in_text = !self.is_phonetic,
            Token::Text(text) if self.is_in_text => self.text.push(&unescaped(text), self.text_style)?,
            Token::Close("t") => self.is_in_text = false,
            Token::Open("rPr", _) => self.text_style = TextStyle::Plain,
            Token::Open("strike", tag) if is_on(tag) => self.text_style = TextStyle::Struck,
            Token::Open("vertAlign", tag) if self.text_style == TextStyle::Plain => {
                self.text_style =
                    if tag.get("val").as_deref() == Some("superscript") { TextStyle::Raised } else { TextStyle::Plain };
            }
            Token::Close("r") => self.text_style = TextStyle::Inherited,
            Token::Open("rPh", _) => self.is_phonetic = true,
            Token::Close("rPh") => self.is_phonetic = false,
            _ => {}
        }
        Ok(())
    }
}

fn read(zip: &mut Zip, part: &str, budget: MemoryBudget, visit: impl FnMut(Token<'_>) -> Step) -> Result<(), Refusal> {
    xml::read(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(zip.part(part, budget)?), visit)
}

/// Returns the parts that a part refers to. The package itself has an empty name.
fn links(zip: &mut Zip, part: &str, budget: &mut MemoryBudget) -> Result<Links, Refusal> {
    let (folder, file) = part.split_at(part.rfind('/').map_or(0, |slash| slash + 1));
    let part = format!("{folder}_rels/{file}.rels");
    let mut links = Links::new();
    if zip.find(&part).is_none() {
        return Ok(links);
    }
    read(zip, &part, *budget, |token| {
        let Token::Open("Relationship", tag) = token else { return Ok(()) };
        let [id, kind, target] = ["Id", "Type", "Target"].map(|name| tag.get(name).unwrap_or_default());
        let target = target.trim_start_matches("./");
        let name = match target.strip_prefix('/').or(target.strip_prefix("../")) {
            Some(name) => name.to_owned(),
            None if target.starts_with(folder) => target.to_owned(),
            None => format!("{folder}{target}"),
        };
        budget.take_entry(&[&id, &kind, &name])?;
        let kind = kind.rsplit('/').next().unwrap_or_default().to_owned();
        links.insert(id.into_owned(), Link { kind, part: name });
        Ok(())
    })?;
    Ok(links)
}

fn read_styles(zip: &mut Zip, part: &str, budget: &mut MemoryBudget) -> Result<Vec<Style>, Refusal> {
    let mut formats = BTreeMap::new();
    let mut struck_fonts = Vec::new();
    let mut styles = Vec::new();
    let mut section = "";
    read(zip, part, *budget, |token| {
        match (section, token) {
            ("", Token::Open(name, _)) => {
                section = ["numFmts", "fonts", "cellXfs"].into_iter().find(|it| *it == name).unwrap_or_default();
            }
            (_, Token::Close(name)) if name == section => section = "",
            ("numFmts", Token::Open("numFmt", tag)) => {
                let code = tag.get("formatCode").unwrap_or_default();
                budget.take_entry(&[&code])?;
                formats.insert(tag.number("numFmtId"), Format::parse(&code));
            }
            ("fonts", Token::Open("font", _)) => budget.push(&mut struck_fonts, false)?,
            ("fonts", Token::Open("strike", tag)) => {
                struck_fonts.last_mut().into_iter().for_each(|it| *it = is_on(tag));
            }
            ("cellXfs", Token::Open("xf", tag)) => {
                let id = tag.number("numFmtId");
                let format = formats.get(&id).cloned().or_else(|| id.map(Format::built_in)).unwrap_or_default();
                let is_struck = tag.number::<usize>("fontId").and_then(|font| struck_fonts.get(font)) == Some(&true);
                budget.push(&mut styles, Style { format, is_struck })?;
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(styles)
}

fn read_spans(zip: &mut Zip, part: &str, mut budget: MemoryBudget) -> Result<Spans, Refusal> {
    let mut spans = Spans::default();
    // A search takes a fraction of the time of parsing.
    if contains(zip.part(part, budget)?, b"mergeCell")? {
        read(zip, part, budget, |token| {
            let Token::Open("mergeCell", tag) = token else { return Ok(()) };
            let corners = tag.get("ref").and_then(|it| it.split_once(':').map(|it| (position(it.0), position(it.1))));
            if let Some((Some(first), Some(last))) = corners {
                spans.add(first, last, &mut budget)?;
            }
            Ok(())
        })?;
    }
    spans.sort();
    Ok(spans)
}

fn contains(mut bytes: impl Read, word: &[u8]) -> Result<bool, Refusal> {
    let mut buffer = Vec::new();
    while bytes.by_ref().take(64 << 10).read_to_end(&mut buffer)? > 0 {
        if memchr::memmem::find(&buffer, word).is_some() {
            return Ok(true);
        }
        buffer.drain(..buffer.len().saturating_sub(word.len()));
    }
    Ok(false)
}

/// Returns whether a property of a font is set.
fn is_on(tag: Tag<'_>) -> bool {
    !matches!(tag.get("val").as_deref(), Some("0" | "false"))
}

/// Returns the row and the column of a name such as `AB12`.
fn position(name: &str) -> Option<CellRef> {
    let (letters, digits) = name.split_at(name.bytes().position(|byte| !byte.is_ascii_alphabetic())?);
    let add = |sum: u32, letter: u8| sum.checked_mul(26)?.checked_add(u32::from(letter & 0x1f));
    Some(CellRef { row: digits.parse().ok()?, column: letters.bytes().try_fold(0, add)?.checked_sub(1)? })
}

/// Replaces the form in which Excel writes control characters, such as `_x000D_`.
fn unescaped(text: &str) -> Cow<'_, str> {
    if !text.contains("_x00") {
        return text.into();
    }
    let mut plain = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("_x00") {
        let code = after.get(..3).and_then(|it| u8::from_str_radix(it.strip_suffix('_')?, 16).ok());
        plain.push_str(before);
        match code {
            Some(code) => plain.push(code.into()),
            None => plain.push_str("_x00"),
        }
        rest = code.and(after.get(3..)).unwrap_or(after);
    }
    (plain + rest).into()
}
