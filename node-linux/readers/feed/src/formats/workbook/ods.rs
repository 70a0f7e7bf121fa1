//! Reads OpenDocument spreadsheets (OpenDocument 1.3, part 3, section 9).

use symphony_extract::locale::Sign;

use super::{
    Contents,
    grid::{Grid, Span},
    number::{Epoch, Style},
    ods_styles::Styles,
    rich_text::{RichText, TextStyle},
};
use crate::{
    cell::{COLUMNS_MAX, Cell, Step, Stop},
    formats::{
        archive::Zip,
        detect::unsupported,
        encoding::Text,
        memory_budget::MemoryBudget,
        xml::{self, Skipper, Tag, Token},
    },
    refusal::Refusal,
};

/// The part with the sheets.
pub(super) const CONTENT: &str = "content.xml";

const STYLES: &str = "styles.xml";

/// An open spreadsheet.
pub(super) struct Ods {
    file: File,
    styles: Styles,
}

/// The two forms of a document.
pub(super) enum File {
    Zip(Zip),
    Flat(Text),
}

/// Reads the rows of a sheet.
struct OdsSheet<'a, 'g> {
    styles: &'a Styles,
    grid: &'a mut Grid<'g>,
    /// The styles of cells that have none.
    column_styles: Vec<Style>,
    row_style: Option<Style>,
    /// How many rows the current one stands for.
    rows: u32,
    column: usize,
    cell: Option<OdsCell>,
    text: RichText,
    /// The styles of the open paragraph, and of the spans in it.
    text_styles: Vec<TextStyle>,
}

/// The cell that is being read.
struct OdsCell {
    /// Its value, unless that is a text.
    value: Option<Cell>,
    /// What it is without a text.
    fallback: Cell,
    is_struck: bool,
    /// How many columns it stands for.
    columns: usize,
    span: Span,
}

impl Ods {
    pub(super) fn open(mut file: File, contents: &mut Contents) -> Result<Self, Refusal> {
        let mut styles = Styles::default();
        let mut is_spreadsheet = false;
        if let File::Zip(zip) = &mut file
            && zip.find(STYLES).is_some()
        {
            xml::read(zip.part(STYLES, contents.budget)?, |token| Ok(styles.add(token, &mut contents.budget)?))?;
        }
        file.read(contents.budget, |token| {
            match token {
                Token::Open("spreadsheet", _) => is_spreadsheet = true,
                Token::Open("table", tag) if is_spreadsheet => {
                    let is_hidden = styles.hides_sheet(&tag.get("style-name").unwrap_or_default());
                    contents.add_sheet(&tag.get("name").unwrap_or_default(), is_hidden)?;
                }
                token if !is_spreadsheet => styles.add(token, &mut contents.budget)?,
                _ => {}
            }
            Ok(())
        })?;
        if is_spreadsheet { Ok(Self { file, styles }) } else { Err(unsupported("an OpenDocument text or drawing")) }
    }

    pub(super) fn visit(&mut self, number: usize, budget: MemoryBudget, grid: &mut Grid<'_>) -> Result<(), Refusal> {
        let mut sheet = OdsSheet {
            styles: &self.styles,
            grid,
            column_styles: Vec::new(),
            row_style: None,
            rows: 1,
            column: 0,
            cell: None,
            text: RichText::default(),
            text_styles: Vec::new(),
        };
        let mut started = 0;
        self.file.read(budget, |token| {
            started += usize::from(matches!(token, Token::Open("table", _)));
            if started > number { sheet.add(token) } else { Ok(()) }
        })
    }
}

impl File {
    /// Visits the tokens of the content, without comments, drawings, and the copies of linked data.
    fn read(&mut self, budget: MemoryBudget, mut visit: impl FnMut(Token<'_>) -> Step) -> Result<(), Refusal> {
        let mut skipper = Skipper::default();
        let is_aside = |name: &str| {
            matches!(name, "annotation" | "frame" | "shapes" | "custom-shape" | "dde-links" | "master-styles")
        };
        let visit = |token: Token<'_>| if skipper.skips(token, is_aside) { Ok(()) } else { visit(token) };
        match self {
            Self::Zip(zip) => xml::read(zip.part(CONTENT, budget)?, visit),
            Self::Flat(text) => xml::read(text.reader()?, visit),
        }
    }
}

impl OdsSheet<'_, '_> {
    fn add(&mut self, token: Token<'_>) -> Step {
        let is_hidden = |tag: Tag<'_>| tag.get("visibility").is_some_and(|it| it != "visible");
        let style = |tag: Tag<'_>| tag.get("default-cell-style-name").map(|name| self.styles.cell_style(&name));
        match token {
            Token::Open("table-cell" | "covered-table-cell", tag) => self.cell = Some(self.start_cell(tag)),
            Token::Close(name @ ("table-cell" | "covered-table-cell")) => self.end_cell(name == "table-cell")?,
            Token::Open("p" | "h", _) => self.text_styles.push(TextStyle::Inherited),
            Token::Open("span", tag) => {
                let own = tag.get("style-name").and_then(|name| self.styles.text_style(&name));
                self.text_styles.push(own.or(self.text_styles.last().copied()).unwrap_or_default());
            }
            Token::Text(text) => self.push(text)?,
            Token::Open("s" | "tab" | "line-break", _) => self.push(" ")?,
            Token::Close(name @ ("p" | "h" | "span")) => {
                self.push(if name == "span" { "" } else { " " })?;
                self.text_styles.pop();
            }
            Token::Open("table-row", tag) => {
                self.column = 0;
                self.row_style = style(tag);
                self.rows = tag.number("number-rows-repeated").unwrap_or(1);
                self.grid.start_row(self.grid.number().saturating_add(1), is_hidden(tag))?;
            }
            Token::Close("table-row") => self.grid.end_row(self.rows)?,
            Token::Open("table-column", tag) => {
                let first = self.column_styles.len();
                let style = style(tag).unwrap_or_default();
                let end = first.saturating_add(tag.number("number-columns-repeated").unwrap_or(1)).min(COLUMNS_MAX);
                self.column_styles.resize(end, style);
                if is_hidden(tag) && end > first {
                    self.grid.hide(first..=end - 1);
                }
            }
            Token::Close("table") => return Err(Stop::Enough),
            _ => {}
        }
        Ok(())
    }

    fn push(&mut self, text: &str) -> Result<(), Refusal> {
        match (self.text_styles.last(), &self.cell) {
            (Some(text_style), Some(OdsCell { value: None, .. })) => self.text.push(text, *text_style),
            _ => Ok(()),
        }
    }

    fn start_cell(&self, tag: Tag<'_>) -> OdsCell {
        let [kind, number, own, formula, text, columns, down, right] = tag.get_all([
            "value-type",
            "value",
            "style-name",
            "formula",
            "string-value",
            "number-columns-repeated",
            "number-rows-spanned",
            "number-columns-spanned",
        ]);
        let own = own.map(|name| self.styles.cell_style(&name));
        let mut style =
            own.or_else(|| self.row_style.clone()).or(self.column_styles.get(self.column).cloned()).unwrap_or_default();
        if kind.as_deref() == Some("currency") {
            let currency = tag.get("currency").and_then(|code| code.parse().ok()).map(Sign::from_currency);
            style.format.sign = currency.or(style.format.sign);
        }
        style.format.is_fraction = kind.as_deref() == Some("percentage");
        style.format.is_percent |= style.format.is_fraction;

        let value = match kind.as_deref() {
            // LibreOffice gives these the type of a number.
            _ if matches!(formula.as_deref(), Some("of:=TRUE()")) => Some(style.text("true")),
            _ if matches!(formula.as_deref(), Some("of:=FALSE()")) => Some(style.text("false")),
            Some("float" | "currency" | "percentage") => {
                number.and_then(|text| Some(style.number(text.parse().ok()?, Epoch::default())))
            }
            Some("date") => tag.get("date-value").map(|date| style.iso_date(&date)),
            Some("boolean") => tag.get("boolean-value").map(|value| style.text(&value)),
            _ => None,
        };

        let fallback = match text {
            Some(text) => style.text(&text),
            // A formula with an empty result has no type either, but LibreOffice gives it an empty paragraph.
            None if kind.as_deref() != Some("string") && formula.is_some() => style.no_result(),
            None => Cell::default(),
        };
        let [columns, down, right] =
            [columns, down, right].map(|it| it.and_then(|it| it.parse().ok()).unwrap_or(1_u32));
        let columns = columns as usize;
        let span = Span { down: down.saturating_sub(1), right: right.saturating_sub(1) };
        OdsCell { value, fallback, is_struck: style.is_struck, columns, span }
    }

    fn end_cell(&mut self, is_shown: bool) -> Step {
        let Some(OdsCell { value, fallback, is_struck, columns, span }) = self.cell.take() else { return Ok(()) };
        let has_paragraph = self.text.len() > 0;
        let text = self.text.take_cell(is_struck);
        let cell = value.unwrap_or(if has_paragraph { text } else { fallback });
        let end = self.column.saturating_add(columns);
        if is_shown && !cell.text.is_empty() {
            (self.column..end).try_for_each(|column| self.grid.set(column, cell.clone(), span))?;
        }
        self.column = end;
        Ok(())
    }
}
