//! Opens a file of any supported format, and passes its rows to a visitor.

use bytes::Bytes;
use symphony_model::feed::FeedSettings;
use symphony_model::lists::FeedMemory;

use super::{
    archive::{self, Source},
    charset::Charset,
    csv,
    detect::{self, TextFormat},
    empty_document,
    encoding::Text,
    json::JsonRecords,
    kept_rows::KeptRows,
    workbook::{self, Workbook, html},
    xml_records::XmlRecords,
};
use crate::{
    cell::{Visitor, finish},
    refusal::Refusal,
};

/// A way to read a file: one of its sheets, its text with a separator, or the only way that it has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum View {
    Sheet(String),
    Separated(u8),
    Whole,
}

impl View {
    /// Returns the name of the sheet, in a workbook.
    pub(crate) fn sheet(&self) -> Option<&str> {
        if let Self::Sheet(name) = self { Some(name) } else { None }
    }
}

/// An open file.
#[derive(Default)]
pub(crate) struct Table {
    format: Format,
    /// The views that have been read to their end.
    kept: Vec<(View, KeptRows)>,
    /// The bytes that further kept rows may take.
    kept_size_left: usize,
}

/// The reader of a file.
#[derive(Default)]
enum Format {
    Text(Box<Text>),
    Html(Box<Text>),
    Xml(Box<XmlRecords>),
    Json(Box<JsonRecords>),
    /// The string tells a report how the file was encoded and packed, such as ", in a gzip file". It may be empty.
    Workbook(Box<Workbook>, String),
    /// JSON or XML without rows, in a feed whose rows come and go.
    #[default]
    Empty,
}

impl Table {
    /// Opens a file. Its bytes tell the format.
    pub(crate) fn open(
        content: Bytes,
        settings: &FeedSettings,
        memory: &FeedMemory,
        size_max: u64,
    ) -> Result<Self, Refusal> {
        let source = Source::open(content, settings.file.as_deref(), size_max)?;
        let budget = source.budget;
        let format = Format::open(source, settings, memory)?;

        let kept_size_left = match &format {
            // Separated text is split almost as fast as kept rows are copied.
            Format::Text(_) | Format::Empty => 0,
            Format::Html(_) | Format::Xml(_) | Format::Json(_) => budget.for_kept_rows(),
            Format::Workbook(workbook, _) => workbook.budget().for_kept_rows(),
        };
        Ok(Self { format, kept: Vec::new(), kept_size_left })
    }

    /// Returns whether this is a document without rows.
    pub(crate) fn is_empty(&self) -> bool {
        matches!(self.format, Format::Empty)
    }

    /// Returns the ways to read the file.
    pub(crate) fn views(&mut self, settings: &FeedSettings) -> Result<Vec<View>, Refusal> {
        Ok(match &mut self.format {
            Format::Workbook(workbook, _) => {
                workbook.sheets(settings.named_sheet())?.into_iter().map(View::Sheet).collect()
            }
            Format::Text(text) => csv::separators(&text.head()?).map(View::Separated).collect(),
            Format::Html(_) | Format::Xml(_) | Format::Json(_) => vec![View::Whole],
            Format::Empty => Vec::new(),
        })
    }

    /// Returns the visible sheets of a workbook; none if it has more than can be examined.
    pub(crate) fn visible_sheets(&self) -> Vec<String> {
        if let Format::Workbook(workbook, _) = &self.format {
            workbook.sheets(None).unwrap_or_default()
        } else {
            Vec::new()
        }
    }

    /// Returns the hidden sheets of a workbook, which are not among its views.
    pub(crate) fn hidden_views(&self) -> Vec<View> {
        match &self.format {
            Format::Workbook(workbook, _) => workbook.hidden_sheets().map(View::Sheet).collect(),
            Format::Text(_) | Format::Html(_) | Format::Xml(_) | Format::Json(_) | Format::Empty => Vec::new(),
        }
    }

    /// See [`symphony_model::lists::ListReading::has_variants`].
    pub(crate) fn has_variants(&self) -> bool {
        matches!(&self.format, Format::Json(records) if records.has_variants())
    }

    /// Returns whether a file of this format is refused if it has broken off.
    pub(crate) fn marks_its_end(&self) -> bool {
        match &self.format {
            Format::Workbook(..) | Format::Xml(_) | Format::Empty => true,
            Format::Json(records) => records.is_one_document(),
            Format::Text(_) | Format::Html(_) => false,
        }
    }

    /// Returns a note about a part of the file that is not read.
    pub(crate) fn note(&self) -> Option<String> {
        if let Format::Json(records) = &self.format { records.note() } else { None }
    }

    /// Returns the format in words.
    pub(crate) fn describe(&self, view: &View) -> String {
        let name = match view {
            View::Sheet(name) => format!("sheet {name:?}"),
            View::Separated(separator) => csv::name(*separator),
            View::Whole => String::new(),
        };
        match &self.format {
            Format::Text(text) => format!("text with {name}, {}", text.describe()),
            Format::Html(text) => format!("the tables of a web page, {}", text.describe()),
            Format::Xml(products) => products.describe(),
            Format::Json(records) => records.describe(),
            Format::Empty => "a document without rows".to_owned(),
            Format::Workbook(workbook, packing) => match workbook.charset() {
                Some(charset) => format!("workbook, {name}, {}{packing}", charset.name()),
                None => format!("workbook, {name}{packing}"),
            },
        }
    }

    /// Visits the rows that are not empty. Once a visit has reached the end, later ones get its rows from memory, if they
    /// fit.
    pub(crate) fn visit(&mut self, view: &View, visit: Visitor<'_>) -> Result<(), Refusal> {
        if let Some((_, rows)) = self.kept.iter().find(|(known, _)| known == view) {
            return finish(rows.visit(visit));
        }

        let size_max = self.kept_size_left;
        let mut kept = (size_max > 0).then(KeptRows::default);
        self.format.visit(view, &mut |row| {
            let flow = visit(row);
            if kept.take_if(|rows| rows.add(row).is_none() || rows.size > size_max).is_some() {
                // The next visit would fail in the same row.
                self.kept_size_left = 0;
            }
            kept.take_if(|_| flow.is_break());
            flow
        })?;

        if let Some(rows) = kept {
            self.kept_size_left -= rows.size;
            self.kept.push((view.clone(), rows));
        }
        Ok(())
    }
}

impl Format {
    fn open(mut source: Source, settings: &FeedSettings, memory: &FeedMemory) -> Result<Self, Refusal> {
        let head = source.head()?;
        let packing = source.describe();
        let charset = settings.encoding.as_deref().and_then(Charset::from_label);
        let kept = memory.kept_encoding().and_then(Charset::from_label);
        let workbook = |workbook, words| Self::Workbook(Box::new(workbook), words);
        if head.starts_with(archive::ZIP) || workbook::is_xls(&head) {
            let (content, budget) = source.into_bytes()?;
            let charset = charset.or(kept.filter(|kept| kept.is_code_page()));
            return Ok(workbook(Workbook::open(content, charset, budget)?, packing));
        }
        detect::refuse_unsupported(&head)?;

        let mut text = Text::open(source, charset, kept)?;
        let encoding = format!(", {}", text.describe());
        let head = text.head()?;
        let controls = head.chars().filter(|char| char.is_control() && !char.is_whitespace()).count();
        let format = TextFormat::detect(&head);
        if settings.rows_come_and_go && empty_document::is_empty(text.reader()?, format, settings) {
            return Ok(Self::Empty);
        }
        match format {
            // Whatever has no other format counts as separated text, binary data too. Text has few control characters apart from
            // white space, so the file is refused if they exceed about 2% of its start. Two more are allowed, for short files.
            TextFormat::Separated if controls > 2 + head.len() / 50 => {
                let refusal = detect::unsupported("binary data of an unknown kind");
                Err(Refusal(format!("{refusal}; if it is text, set `encoding`, such as \"utf-16le\"")))
            }
            TextFormat::Separated => Ok(Self::Text(Box::new(text))),
            TextFormat::Json => Ok(Self::Json(Box::new(JsonRecords::open(text, settings, memory)?))),
            TextFormat::Html => Ok(Self::Html(Box::new(text))),
            TextFormat::ExcelXml => Ok(workbook(Workbook::from_excel_xml(text)?, encoding)),
            TextFormat::FlatOds => Ok(workbook(Workbook::from_flat_ods(text)?, encoding)),
            TextFormat::Xml => Ok(Self::Xml(Box::new(XmlRecords::open(text, settings)?))),
        }
    }

    fn visit(&mut self, view: &View, visit: Visitor<'_>) -> Result<(), Refusal> {
        match (self, view) {
            (Self::Workbook(workbook, _), View::Sheet(name)) => workbook.visit(name, visit),
            (Self::Text(text), View::Separated(separator)) => finish(csv::visit(text.reader()?, *separator, visit)),
            (Self::Html(text), _) => {
                let budget = text.budget();
                finish(html::visit(text.reader()?, budget, visit))
            }
            (Self::Xml(products), _) => products.visit(visit),
            (Self::Json(records), _) => records.visit(visit),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use super::*;

    /// Returns JSON with a row of headings and 99 others.
    fn table(size_max: u64) -> Table {
        let content = format!("[{}]", [r#"{"sku": "A1"}"#; 99].join(","));
        Table::open(content.into(), &FeedSettings::default(), &FeedMemory::New, size_max).unwrap()
    }

    fn count_rows(table: &mut Table, limit: usize) -> usize {
        let mut rows = 0;
        let visited = table.visit(&View::Whole, &mut |_| {
            rows += 1;
            if rows < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        visited.map(|()| rows).unwrap()
    }

    #[test]
    fn only_a_visit_that_reaches_the_end_keeps_its_rows() {
        let mut table = table(1 << 20);
        let visits = [10, 1000, 10, 1000].map(|limit| (count_rows(&mut table, limit), table.kept.len()));
        assert_eq!(visits, [(10, 0), (100, 1), (10, 1), (100, 1)]);
    }

    #[test]
    fn rows_beyond_the_budget_are_read_again() {
        let mut table = table(4000);
        assert_eq!([1000, 1000].map(|limit| count_rows(&mut table, limit)), [100, 100]);
        assert!(table.kept.is_empty());
    }
}
