//! The rows of a file of any format, in one form.

use std::{borrow::Cow, ops::ControlFlow};

use bytes::Bytes;
use symphony_extract::locale::Sign;
use symphony_model::feed::FeedSettings;

use crate::{
    archive::{self, Source},
    charset::Charset,
    encoding::Text,
    kind::{self, Kind},
    records::Records,
    refusal::Refusal,
    separated,
    workbook::{self, Workbook, html},
};

/// Most columns of a list.
pub(crate) const COLUMNS_MAX: usize = 256;

/// The size of a row from which the texts of its cells are cut, in bytes. Such a row is too large to become an item.
const CUT_SIZE: usize = 96 * 1024;

/// The text of a formula without a result.
pub(crate) const NO_RESULT: &str = "#FORMULA";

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
    /// The number of cells in a text file, empty ones included; 0 in other formats.
    pub(crate) width: usize,
    /// Whether a workbook hides it, by hand or by a filter.
    pub(crate) is_hidden: bool,
    /// Why its cells cannot be trusted, with the remedy.
    pub(crate) fault: Option<&'static str>,
    /// The size of the texts that were set, in bytes.
    pub(crate) size: usize,
}

/// Gets each row, and says whether to go on.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&Row) -> ControlFlow<()>;

/// Why a reader ends before its file.
pub(crate) enum Stop {
    /// The visitor has seen enough.
    Enough,
    Refused(Refusal),
}

/// Whether a reader goes on.
pub(crate) type Step = Result<(), Stop>;

/// A way to read a file: one of its sheets, its text with a separator, or the only way that it has.
#[derive(Clone, Debug)]
pub(crate) enum View {
    Sheet(String),
    Separated(u8),
    Whole,
}

/// An open file.
pub(crate) enum Table {
    Text(Box<Text>),
    Html(Box<Text>),
    Xml(Box<Records>),
    /// With its packing in words.
    Workbook(Box<Workbook>, String),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// Returns the result of a reader that has ended.
pub(crate) fn finish(step: Step) -> Result<(), Refusal> {
    match step {
        Ok(()) | Err(Stop::Enough) => Ok(()),
        Err(Stop::Refused(refusal)) => Err(refusal),
    }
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
    pub(crate) fn set(&mut self, column: usize, mut cell: Cell) -> Result<(), Refusal> {
        if cell.text.is_empty() {
            return Ok(());
        }
        if column >= COLUMNS_MAX {
            let row = self.number;
            return Err(Refusal(format!("row {row} has more than the limit of {COLUMNS_MAX} columns: remove some")));
        }
        if self.cells.is_empty() {
            self.size = 0;
        }
        cell.text.truncate(cell.text.floor_char_boundary(CUT_SIZE.saturating_sub(self.size).max(100)));
        if cell.text.capacity() > cell.text.len() + 100 {
            cell.text = cell.text.as_str().to_owned();
        }
        self.size += cell.text.len();
        self.cells.resize_with(self.cells.len().max(column + 1), Cell::default);
        if let Some(place) = self.cells.get_mut(column) {
            *place = cell;
        }
        Ok(())
    }

    /// Shows the row to a visitor unless it is empty, and clears it.
    pub(crate) fn pass_to(&mut self, visit: Visitor<'_>) -> Step {
        let is_enough = !self.cells.is_empty() && visit(self).is_break();
        self.cells.clear();
        if is_enough { Err(Stop::Enough) } else { Ok(()) }
    }
}

impl Table {
    /// Opens a file. Its bytes tell the format.
    pub(crate) fn open(content: Bytes, settings: &FeedSettings, size_max: u64) -> Result<Self, Refusal> {
        let mut source = Source::open(content, settings.file.as_deref(), size_max)?;
        let head = source.head()?;
        let packing = source.describe();
        let charset = settings.encoding.as_deref().and_then(Charset::of_label);
        let workbook = |workbook| Self::Workbook(Box::new(workbook), packing);
        if head.starts_with(archive::ZIP) || head.starts_with(workbook::XLS) {
            let (content, room) = source.into_bytes()?;
            return Workbook::open(content, charset, room).map(workbook);
        }
        kind::refuse_foreign(&head)?;
        let mut text = Text::open(source, charset)?;
        let head = text.head()?;
        let controls = head.chars().filter(|char| char.is_control() && !char.is_whitespace()).count();
        match Kind::of(&head) {
            Kind::Separated if controls > 2 + head.len() / 50 => Err(kind::foreign("binary data of an unknown kind")),
            Kind::Separated => Ok(Self::Text(Box::new(text))),
            Kind::Json => Err(kind::foreign("JSON")),
            Kind::Html => Ok(Self::Html(Box::new(text))),
            Kind::ExcelXml => Workbook::of_excel_xml(text).map(workbook),
            Kind::FlatOds => Workbook::of_flat_ods(text).map(workbook),
            Kind::Xml => Ok(Self::Xml(Box::new(Records::open(text, settings.sheet.as_deref())?))),
        }
    }

    /// Returns the ways to read the file.
    pub(crate) fn views(&mut self, settings: &FeedSettings) -> Result<Vec<View>, Refusal> {
        Ok(match self {
            Self::Workbook(workbook, _) => {
                workbook.sheets(settings.sheet.as_deref())?.into_iter().map(View::Sheet).collect()
            }
            Self::Text(text) => separated::separators(&text.head()?).map(View::Separated).collect(),
            Self::Html(_) | Self::Xml(_) => vec![View::Whole],
        })
    }

    /// Returns the hidden sheets of a workbook, which are not among its views.
    pub(crate) fn hidden_views(&self) -> Vec<View> {
        match self {
            Self::Workbook(workbook, _) => workbook.hidden_sheets().map(View::Sheet).collect(),
            Self::Text(_) | Self::Html(_) | Self::Xml(_) => Vec::new(),
        }
    }

    /// Returns the format in words.
    pub(crate) fn describe(&self, view: &View) -> String {
        let name = match view {
            View::Sheet(name) => format!("sheet {name:?}"),
            View::Separated(separator) => separated::name(*separator),
            View::Whole => String::new(),
        };
        match self {
            Self::Text(text) => format!("text with {name}, {}", text.describe()),
            Self::Html(text) => format!("the tables of a web page, {}", text.describe()),
            Self::Xml(records) => records.describe(),
            Self::Workbook(_, packing) => format!("workbook, {name}{packing}"),
        }
    }

    /// Visits the rows that are not empty.
    pub(crate) fn visit(&mut self, view: &View, visit: Visitor<'_>) -> Result<(), Refusal> {
        match (self, view) {
            (Self::Workbook(workbook, _), View::Sheet(name)) => workbook.visit(name, visit),
            (Self::Text(text), View::Separated(separator)) => {
                finish(separated::visit(text.reader()?, *separator, visit))
            }
            (Self::Html(text), _) => {
                let room = text.room();
                finish(html::visit(text.reader()?, room, visit))
            }
            (Self::Xml(records), _) => records.visit(visit),
            _ => Ok(()),
        }
    }
}
