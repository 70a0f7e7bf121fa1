//! Reads the tables of a web page as one sheet, as a spreadsheet opens them.

use std::{
    cell::Cell as Counter,
    collections::BTreeMap,
    io::{self, Read},
};

use html5gum::{
    IoReader, Tokenizer,
    emitters::callback::{CallbackEmitter, CallbackEvent},
};

use super::{
    grid::{Grid, Span},
    rich_text::{RichText, TextStyle},
};
use crate::{
    cell::{COLUMNS_MAX, Step, Visitor},
    formats::memory_budget::{LINE_SIZE_MAX, MemoryBudget, long_text},
    refusal::Refusal,
};

/// Most open elements within a cell, and most classes, whose style is remembered.
const STYLES_MAX: usize = 1000;

/// The size from which no more text joins the title above the first table, in bytes.
const TITLE_SIZE: usize = 500;

/// The attributes that matter.
const ATTRIBUTES: [&str; 6] = ["class", "style", "hidden", "colspan", "rowspan", "span"];

/// Elements that do not part the words around them.
const INLINE: [&str; 14] =
    ["a", "b", "i", "u", "s", "em", "strong", "span", "font", "small", "sup", "sub", "del", "strike"];

/// What CSS says about an element.
#[derive(Clone, Copy, Default)]
struct Css {
    is_struck: bool,
    is_hidden: bool,
}

/// The start tag that is being read.
#[derive(Default)]
struct StartTag {
    name: String,
    attributes: BTreeMap<&'static str, String>,
    /// The attribute whose value follows.
    last: Option<&'static str>,
}

/// An open element within a cell.
struct Inner {
    name: String,
    text_style: TextStyle,
    is_hidden: bool,
}

struct Page<'a> {
    grid: Grid<'a>,
    classes: BTreeMap<String, Css>,
    /// The element whose text is not shown, such as a script.
    raw: Option<&'static str>,
    has_table: bool,
    /// Whether the current table has had a row of several cells. A table within it is then only the text of a cell.
    has_data: bool,
    /// The number of such tables that are open.
    inner_tables: usize,
    /// The number of `col` elements so far.
    columns: usize,
    /// For each column, the last row that a cell above covers.
    covered: [u32; COLUMNS_MAX],
    row: Option<Css>,
    column: usize,
    filled: usize,
    cell: Option<(Css, Span)>,
    text: RichText,
    inner: Vec<Inner>,
}

/// A reader that fails if a single token is too long.
struct Metered<'a, R> {
    text: R,
    token_size: &'a Counter<usize>,
}

/// Visits the rows of a page in UTF-8.
pub(crate) fn visit(text: impl Read, budget: MemoryBudget, visit: Visitor<'_>) -> Step {
    let mut page = Page {
        grid: Grid::new(visit, budget),
        classes: BTreeMap::new(),
        raw: None,
        has_table: false,
        has_data: false,
        inner_tables: 0,
        columns: 0,
        covered: [0; COLUMNS_MAX],
        row: None,
        column: 0,
        filled: 0,
        cell: None,
        text: RichText::default(),
        inner: Vec::new(),
    };

    let token_size = Counter::new(0);
    let mut tag = StartTag::default();
    let mut has_stopped = false;
    let mut emitter = CallbackEmitter::new(|event: CallbackEvent<'_>, _: html5gum::Span<()>| {
        if has_stopped || matches!(event, CallbackEvent::Error(_)) {
            return None;
        }
        token_size.set(0);
        page.add(&event, &mut tag).err().inspect(|_| has_stopped = true)
    });
    emitter.naively_switch_states(true);

    let reader = IoReader::new(Metered { text, token_size: &token_size });
    let stop = Tokenizer::new_with_emitter(reader, emitter).next().transpose().map_err(Refusal::from)?;
    stop.map_or(Ok(()), Err)?;
    if !page.has_table {
        let advice = "it may be a page for logging in, or an error; ask for the list as CSV, XLSX or XML";
        return Err(Refusal(format!("the file is a web page without a table: {advice}")).into());
    }
    if page.row.is_some() {
        return Err(Refusal::damaged("its table ends within a row").into());
    }
    page.grid.end_row(1)
}

impl Page<'_> {
    fn add(&mut self, event: &CallbackEvent<'_>, tag: &mut StartTag) -> Step {
        let text = String::from_utf8_lossy;
        match *event {
            CallbackEvent::OpenStartTag { name } => {
                *tag = StartTag { name: text(name).chars().take(20).collect(), ..StartTag::default() };
            }
            CallbackEvent::AttributeName { name } => {
                tag.last = ATTRIBUTES.into_iter().find(|known| known.as_bytes() == name);
                tag.attributes.extend(tag.last.map(|name| (name, String::new())));
            }
            CallbackEvent::AttributeValue { value } => {
                tag.attributes.extend(tag.last.map(|name| (name, text(value).into_owned())));
            }
            CallbackEvent::CloseStartTag { .. } => self.open(tag)?,
            CallbackEvent::EndTag { name } => self.close(&text(name))?,
            CallbackEvent::String { value } => match self.raw {
                Some("style") => self.add_classes(&text(value)),
                Some(_) => {}
                None => self.push(&text(value))?,
            },
            _ => {}
        }
        Ok(())
    }

    fn open(&mut self, tag: &StartTag) -> Step {
        let css = self.css(tag);
        let further = |name| tag.attributes.get(name).and_then(|it| it.trim().parse::<u32>().ok()?.checked_sub(1));
        match tag.name.as_str() {
            "table" if self.has_data && self.cell.is_some() => self.inner_tables += 1,
            "tr" | "td" | "th" | "col" if self.inner_tables > 0 => self.push(" ")?,
            "table" => {
                self.end_row()?;
                if !self.has_table && self.text.len() > 0 {
                    self.grid.start_row(1, false)?;
                    self.grid.set(0, self.text.take_cell(false), Span::default())?;
                }
                self.has_table = true;
                self.has_data = false;
                self.columns = 0;
            }
            "col" => {
                let last = self.columns.saturating_add(further("span").unwrap_or_default() as usize);
                if css.is_hidden {
                    self.grid.hide(self.columns..=last);
                }
                self.columns = last.saturating_add(1);
            }
            "tr" => self.start_row(css)?,
            "td" | "th" => {
                self.end_cell()?;
                if self.row.is_none() {
                    self.start_row(Css::default())?;
                }
                let [down, right] = ["rowspan", "colspan"].map(|name| further(name).unwrap_or_default());
                self.cell = Some((css, Span { down, right }));
                self.text.clear();
            }
            "br" | "hr" | "img" | "input" | "meta" | "link" | "wbr" => self.push(" ")?,
            name => {
                self.raw =
                    ["script", "style", "title", "xml", "comment"].into_iter().find(|raw| *raw == name).or(self.raw);
                self.push(if INLINE.contains(&name) { "" } else { " " })?;
                let (outer, is_hidden) = self.inner.last().map(|it| (it.text_style, it.is_hidden)).unwrap_or_default();
                let text_style = match name {
                    _ if css.is_struck || matches!(name, "s" | "del" | "strike") => TextStyle::Struck,
                    "sup" if outer != TextStyle::Struck => TextStyle::Raised,
                    _ => outer,
                };
                if self.cell.is_some() && self.inner.len() < STYLES_MAX {
                    self.inner.push(Inner { name: name.to_owned(), text_style, is_hidden: is_hidden || css.is_hidden });
                }
            }
        }
        Ok(())
    }

    fn close(&mut self, name: &str) -> Step {
        match name {
            "table" if self.inner_tables > 0 => self.inner_tables -= 1,
            "tr" | "td" | "th" if self.inner_tables > 0 => self.push(" ")?,
            "td" | "th" => self.end_cell()?,
            "tr" => self.end_row()?,
            "table" | "thead" | "tbody" | "body" | "html" if self.inner_tables == 0 => {
                self.end_row()?;
                self.has_data &= name != "table";
            }
            name => {
                self.raw = self.raw.filter(|raw| *raw != name);
                self.inner.truncate(self.inner.iter().rposition(|it| it.name == name).unwrap_or(STYLES_MAX));
                self.push(if INLINE.contains(&name) { "" } else { " " })?;
            }
        }
        Ok(())
    }

    fn push(&mut self, text: &str) -> Result<(), Refusal> {
        let is_title = !self.has_table && self.text.len() < TITLE_SIZE && !text.trim().is_empty();
        match self.inner.last() {
            Some(Inner { is_hidden: true, .. }) => Ok(()),
            inner if self.cell.is_some() => self.text.push(text, inner.map(|it| it.text_style).unwrap_or_default()),
            _ if is_title => [text, " "].iter().try_for_each(|text| self.text.push(text, TextStyle::Plain)),
            _ => Ok(()),
        }
    }

    fn start_row(&mut self, css: Css) -> Step {
        self.end_row()?;
        self.has_table = true;
        self.row = Some(css);
        self.column = 0;
        self.filled = 0;
        self.grid.start_row(self.grid.number().saturating_add(1), css.is_hidden)
    }

    fn end_row(&mut self) -> Step {
        self.end_cell()?;
        self.has_data |= self.row.take().is_some() && self.filled > 1;
        Ok(())
    }

    fn end_cell(&mut self) -> Step {
        let Some((css, span)) = self.cell.take() else { return Ok(()) };
        let number = self.grid.number();
        self.column += self.covered.iter().skip(self.column).take_while(|last| **last >= number).count();
        let width = (span.right as usize).min(COLUMNS_MAX) + 1;
        self.covered.iter_mut().skip(self.column).take(width).for_each(|last| *last = number.saturating_add(span.down));
        let mut cell = self.text.take_cell(css.is_struck || self.row.is_some_and(|row| row.is_struck));
        cell.is_hidden = css.is_hidden;
        self.filled += usize::from(!cell.text.is_empty());
        self.inner.clear();
        self.grid.set(self.column, cell, span)?;
        self.column = self.column.saturating_add(width);
        Ok(())
    }

    fn css(&self, tag: &StartTag) -> Css {
        let classes = tag.attributes.get("class").into_iter().flat_map(|names| names.split_whitespace());
        let own = tag.attributes.get("style").map(|style| Css::parse(style));
        let start = Css { is_struck: false, is_hidden: tag.attributes.contains_key("hidden") };
        classes.filter_map(|name| self.classes.get(name).copied()).chain(own).fold(start, |all, css| Css {
            is_struck: all.is_struck || css.is_struck,
            is_hidden: all.is_hidden || css.is_hidden,
        })
    }

    /// Notes the rules of a style sheet for single classes, such as `td.old`.
    fn add_classes(&mut self, sheet: &str) {
        for (selectors, rules) in sheet.split('}').filter_map(|rule| rule.split_once('{')) {
            let css = Css::parse(rules);
            let names = selectors.split(',').filter_map(|selector| Some(selector.rsplit_once('.')?.1.trim()));
            for name in names.filter(|name| (css.is_struck || css.is_hidden) && name.len() < 100) {
                if self.classes.len() < STYLES_MAX && !selectors.contains('@') {
                    self.classes.insert(name.to_owned(), css);
                }
            }
        }
    }
}

impl Css {
    fn parse(rules: &str) -> Self {
        let rules = rules.to_ascii_lowercase().replace(char::is_whitespace, "");
        let is_struck = rules.replace("line-through:none", "").contains("line-through");
        Self { is_struck, is_hidden: rules.split(';').any(|rule| rule.starts_with("display:none")) }
    }
}

impl<R: Read> Read for Metered<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.text.read(buffer)?;
        self.token_size.set(self.token_size.get() + len);
        if self.token_size.get() > LINE_SIZE_MAX { Err(long_text().into()) } else { Ok(len) }
    }
}
