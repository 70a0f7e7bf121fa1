//! The formats of an export.

use std::io::{self, Write};

use serde::{Deserialize, Serialize};
use symphony_model::table::{BYTE_ORDER_MARK, Cell};

use super::xlsx;

/// The last line of a text that broke off. A proxy with HTTP/1.0 hides the broken connection from its client.
const INCOMPLETE: &str = "ERROR: this export is incomplete";

/// The format of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum ExportFormat {
    /// Comma-separated values in UTF-8.
    Csv,
    /// A workbook for Excel and LibreOffice.
    Xlsx,
    /// JSON Lines: one object on each line.
    Jsonl,
}

impl ExportFormat {
    /// All formats.
    pub const ALL: [Self; 3] = [Self::Csv, Self::Xlsx, Self::Jsonl];

    /// Returns the end of a file's name, without the dot.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Csv => "csv",
            Self::Xlsx => "xlsx",
            Self::Jsonl => "jsonl",
        }
    }

    /// Returns the name that the pages show.
    pub fn label(self) -> &'static str {
        match self {
            Self::Csv => "CSV",
            Self::Xlsx => "XLSX",
            Self::Jsonl => "JSON Lines",
        }
    }

    pub(super) fn media_type(self) -> &'static str {
        match self {
            Self::Csv => "text/csv; charset=utf-8",
            Self::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Self::Jsonl => "application/jsonl",
        }
    }

    /// Writes a table. JSON Lines has the rows themselves, and the other formats have their `cells`.
    pub fn write<T: Serialize>(
        self,
        output: &mut dyn Write,
        headings: &[impl AsRef<str>],
        rows: impl Iterator<Item = io::Result<T>>,
        cells: impl Fn(T) -> Vec<Cell>,
    ) -> io::Result<()> {
        if self == Self::Jsonl {
            // Writing may wait long for the client. The row is turned into text first and dropped, because its text takes
            // less memory.
            write_lines(output, rows.map(|row| Ok(serde_json::to_vec(&row?)?)))
        } else {
            self.write_cells(output, headings, &mut rows.map(|row| row.map(&cells)))
        }
    }

    /// Writes a workbook in that format, and else CSV.
    pub(super) fn write_cells(
        self,
        output: &mut dyn Write,
        headings: &[impl AsRef<str>],
        rows: &mut dyn Iterator<Item = io::Result<Vec<Cell>>>,
    ) -> io::Result<()> {
        let headings: Vec<_> = headings.iter().map(AsRef::as_ref).collect();
        if self == Self::Xlsx {
            // A workbook that broke off lacks its directory, so no program opens it.
            xlsx::write(output, &headings, rows)
        } else {
            write_csv(output, &headings, rows).or_else(|error| break_off(output, error))
        }
    }
}

/// Writes JSON Lines.
pub(super) fn write_lines(
    output: &mut dyn Write,
    mut lines: impl Iterator<Item = io::Result<Vec<u8>>>,
) -> io::Result<()> {
    let written = lines.try_for_each(|line| {
        output.write_all(&line?)?;
        output.write_all(b"\n")
    });
    written.or_else(|error| break_off(output, error))
}

/// Marks a text as incomplete, and returns the error.
fn break_off(output: &mut dyn Write, error: io::Error) -> io::Result<()> {
    writeln!(output, "{INCOMPLETE}").and(Err(error))
}

fn write_csv(
    output: &mut dyn Write,
    headings: &[&str],
    rows: &mut dyn Iterator<Item = io::Result<Vec<Cell>>>,
) -> io::Result<()> {
    output.write_all(BYTE_ORDER_MARK.as_bytes())?;
    let mut writer = csv::Writer::from_writer(output);
    writer.write_record(headings.iter().map(|heading| Cell::text(*heading).into_csv()))?;
    for row in rows {
        writer.write_record(row?.into_iter().map(Cell::into_csv))?;
    }
    writer.flush()
}
