//! The rows of a text file or a sheet, in one form.

use std::{borrow::Cow, ops::ControlFlow};

use bytes::Bytes;
use symphony_extract::locale::Sign;
use symphony_model::feed::FeedSettings;

use crate::{
    archive::{self, Source},
    charset::Charset,
    encoding,
    quotes::Lines,
    refusal::Refusal,
    workbook::{self, Workbook},
};

/// Most columns of a list.
const COLUMNS_MAX: usize = 256;

/// The text of a formula without a result.
pub(crate) const NO_RESULT: &str = "#FORMULA";

/// The separators of text files, with their names.
const SEPARATORS: [(u8, &str); 4] = [(b';', "semicolons"), (b'\t', "tabs"), (b',', "commas"), (b'|', "vertical bars")];

/// Returns whether a file has the name of a table or an archive.
pub fn has_list_name(path: &str) -> bool {
    let ending = path.rsplit_once('.').map(|(_, ending)| ending.to_ascii_lowercase());
    matches!(ending.as_deref(), Some("csv" | "tsv" | "txt" | "xlsx" | "xlsm" | "xls" | "ods" | "zip" | "gz"))
}

/// A cell, without spaces around its text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cell {
    pub(crate) text: String,
    /// Whether a workbook holds it as a number. Its text then has a decimal point, and no other separator.
    pub(crate) is_number: bool,
    /// The currency that its format shows.
    pub(crate) sign: Option<Sign>,
    /// The decimal places that its format shows. The text has all of them: see [`Self::rounded`].
    pub(crate) places: Option<u8>,
    /// Whether its format shows it as a percentage. The text of 15 % is `0.15`.
    pub(crate) is_percent: bool,
    /// Whether it is a formula whose result the file lacks. Its text is then [`NO_RESULT`].
    pub(crate) lacks_result: bool,
    /// Whether all of its text is struck out. If only a part is, the text lacks that part.
    pub(crate) is_struck: bool,
    /// Whether it is merged with the cell above, and so a copy of that.
    pub(crate) is_merged: bool,
    /// How many columns to its right are merged with it. Their cells are empty.
    pub(crate) columns_merged: u8,
    /// Whether its column is hidden.
    pub(crate) is_hidden: bool,
}

/// A row that is not empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    /// Its number in a spreadsheet, from 1.
    pub(crate) number: u32,
    /// The cells up to the last that is not empty.
    pub(crate) cells: Vec<Cell>,
    /// The number of cells in a text file, empty ones included; 0 in a workbook.
    pub(crate) width: usize,
    /// Whether a workbook hides it, by hand or by a filter.
    pub(crate) is_hidden: bool,
    /// Why its cells cannot be trusted, with the remedy.
    pub(crate) fault: Option<&'static str>,
}

/// Gets each row, and says whether to go on.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&Row) -> ControlFlow<()>;

/// A way to read a file: one of its sheets, or its text with a separator.
#[derive(Clone, Debug)]
pub(crate) enum View {
    Sheet(String),
    Separated(u8),
}

/// An open file.
pub(crate) enum Table {
    Text(Box<Source>, Charset),
    /// With its packing in words.
    Workbook(Box<Workbook>, String),
}

impl Cell {
    /// Returns a cell with this text, in one line.
    pub(crate) fn of_text(text: &str) -> Self {
        let is_gap = |char: char| char.is_whitespace() || char.is_control() || matches!(char, '\u{feff}' | '\u{200b}');
        let text = text.trim_matches(is_gap);
        // Both keep a spreadsheet from taking digits for a number.
        let formula = text.strip_prefix("=\"").and_then(|text| text.strip_suffix('"'));
        let marked = text.strip_prefix('\'').filter(|text| text.starts_with(|char: char| char.is_ascii_digit()));
        let text = formula.or(marked).unwrap_or(text);
        let mut line = String::with_capacity(text.len());
        for word in text.split(is_gap).filter(|word| !word.is_empty()) {
            line.extend([if line.is_empty() { "" } else { " " }, word]);
        }
        // East Asian keyboards type wide digits and letters. Within a text of such a script, they stay.
        if !line.is_ascii() && line.chars().map(narrow).all(|char| char.is_ascii()) {
            line = line.chars().map(narrow).collect();
        }
        Self { text: line, ..Self::default() }
    }

    /// Returns the text, rounded to the places that the format shows, unless that makes it zero.
    pub(crate) fn rounded(&self) -> Cow<'_, str> {
        let rounded = self.places.and_then(|places| {
            let (whole, fraction) = self.text.split_once('.')?;
            // Digits are rounded, because 1.005 is less than that as a float.
            let tenths: u64 = format!("{whole}{}", fraction.get(..=usize::from(places))?).parse().ok()?;
            let units = Some(tenths.checked_add(5)? / 10).filter(|units| *units > 0)?;
            let digits = format!("{units:0>len$}", len = usize::from(places) + 1);
            let (whole, fraction) = digits.split_at_checked(digits.len() - usize::from(places))?;
            Some(if places == 0 { whole.to_owned() } else { format!("{whole}.{fraction}") })
        });
        rounded.map_or(Cow::Borrowed(&self.text), Cow::Owned)
    }
}

/// Returns the ASCII character for one of full width, and any other as it is.
fn narrow(char: char) -> char {
    match char {
        '！'..='～' => char::from_u32(u32::from(char) - 0xfee0).unwrap_or(char),
        _ => char,
    }
}

impl Row {
    /// Returns the cell of a column, unless it is empty.
    pub(crate) fn cell(&self, column: usize) -> Option<&Cell> {
        self.cells.get(column).filter(|cell| !cell.text.is_empty())
    }

    /// Returns the cells that are not empty, with their columns.
    pub(crate) fn filled(&self) -> impl Iterator<Item = (usize, &Cell)> {
        self.cells.iter().enumerate().filter(|(_, cell)| !cell.text.is_empty())
    }

    /// Adds a cell, unless it is empty.
    pub(crate) fn set(&mut self, column: usize, cell: Cell) -> Result<(), Refusal> {
        if cell.text.is_empty() {
            return Ok(());
        }
        if column >= COLUMNS_MAX {
            let row = self.number;
            return Err(Refusal(format!("row {row} has more than the limit of {COLUMNS_MAX} columns: remove some")));
        }
        self.cells.resize_with(self.cells.len().max(column + 1), Cell::default);
        if let Some(place) = self.cells.get_mut(column) {
            *place = cell;
        }
        Ok(())
    }

    /// Shows the row to a visitor unless it is empty, and clears it.
    pub(crate) fn pass_to(&mut self, visit: Visitor<'_>) -> ControlFlow<()> {
        let flow = if self.cells.is_empty() { ControlFlow::Continue(()) } else { visit(self) };
        self.cells.clear();
        flow
    }
}

impl Table {
    /// Opens a file. Its bytes tell the format, because suppliers call all kinds of files `.xls`.
    pub(crate) fn open(content: Bytes, settings: &FeedSettings, size_max: u64) -> Result<Self, Refusal> {
        let mut source = Source::open(content, settings.file.as_deref(), size_max)?;
        let head = source.head()?;
        if head.starts_with(archive::ZIP) || head.starts_with(workbook::XLS) {
            let packing = source.describe();
            return Ok(Self::Workbook(Box::new(Workbook::open(source.into_workbook()?)?), packing));
        }
        let encoding = encoding::detect(&mut source, settings.encoding.as_deref())?;
        let text = encoding.decode(&head);
        let controls = text.chars().filter(|char| char.is_control() && !char.is_whitespace()).count();
        if text.trim_start().starts_with(['<', '{']) || text.starts_with("%PDF") || controls > 2 + text.len() / 50 {
            return Err(Refusal("the file is neither CSV nor an Excel workbook: save it as XLSX or CSV".to_owned()));
        }
        Ok(Self::Text(Box::new(source), encoding))
    }

    /// Returns the ways to read the file.
    pub(crate) fn views(&mut self, settings: &FeedSettings) -> Result<Vec<View>, Refusal> {
        match self {
            Self::Workbook(workbook, _) => Ok(workbook.sheets(settings.sheet.as_deref())?.map(View::Sheet).collect()),
            Self::Text(source, encoding) => {
                let head = source.head()?;
                let head = encoding.decode(&head).to_ascii_lowercase();
                let stated = head.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next());
                let stated = stated.filter(|byte| byte.is_ascii() && !b"\r\n\"".contains(byte));
                Ok(stated.into_iter().chain(SEPARATORS.map(|(byte, _)| byte)).map(View::Separated).collect())
            }
        }
    }

    /// Returns the hidden sheets of a workbook, which are not among its views.
    pub(crate) fn hidden_views(&self) -> Vec<View> {
        Vec::new()
    }

    /// Returns the format in words.
    pub(crate) fn describe(&self, view: &View) -> String {
        let name = match view {
            View::Sheet(name) => format!("sheet {name:?}"),
            View::Separated(byte) => match SEPARATORS.iter().find(|(known, _)| known == byte) {
                Some((_, name)) => (*name).to_owned(),
                None => format!("{:?}", char::from(*byte)),
            },
        };
        match self {
            Self::Text(source, encoding) => format!("text with {name}, {}{}", encoding.name(), source.describe()),
            Self::Workbook(_, packing) => format!("workbook, {name}{packing}"),
        }
    }

    /// Visits the rows that are not empty.
    pub(crate) fn visit(&mut self, view: &View, visit: Visitor<'_>) -> Result<(), Refusal> {
        match (self, view) {
            (Self::Workbook(workbook, _), View::Sheet(name)) => workbook.visit(name, visit),
            (Self::Text(source, encoding), View::Separated(separator)) => {
                visit_text(source, *encoding, *separator, visit)
            }
            _ => Ok(()),
        }
    }
}

fn visit_text(source: &mut Source, encoding: Charset, separator: u8, visit: Visitor<'_>) -> Result<(), Refusal> {
    let text = encoding.reader(source.reader()?);
    let mut parser = csv::ReaderBuilder::new();
    let mut parser =
        parser.has_headers(false).flexible(true).delimiter(separator).from_reader(Lines::new(text, separator));
    let (mut record, mut row) = (csv::StringRecord::new(), Row::default());
    while parser.read_record(&mut record).map_err(refusal)? {
        // The parser stands at the start of the next line.
        (row.number, row.width) = (u32::try_from(parser.position().line() - 1).unwrap_or(u32::MAX), record.len());
        for (column, text) in record.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
            row.set(column, Cell::of_text(text))?;
        }
        if row.pass_to(visit).is_break() {
            break;
        }
    }
    Ok(())
}

fn refusal(error: csv::Error) -> Refusal {
    match error.into_kind() {
        csv::ErrorKind::Io(error) => error.into(),
        other => Refusal::damaged(format_args!("{other:?}")),
    }
}
