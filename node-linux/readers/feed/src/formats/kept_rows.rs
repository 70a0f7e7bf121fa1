//! Keeps the rows of a file in memory, so that the passes over a list parse it only once.
//!
//! As [`Cell`]s, the rows would take ten times the size of their texts. So all texts share one string, and cells that
//! differ only in their content share a *style*. A row of 14 short cells then takes about 260 bytes.

use serde_json::Value;

use crate::cell::{Cell, Row, Step, Stop, Visitor};

/// Most different styles. Finding one takes a search.
const STYLES_MAX: usize = 256;

/// The rows of one view of a file.
#[derive(Default)]
pub(super) struct KeptRows {
    /// Each row without its cells, and their number.
    rows: Vec<(Row, usize)>,
    cells: Vec<KeptCell>,
    /// The text of each cell, and after it what its format shows.
    texts: String,
    /// See [`Cell::exact`].
    exact: Vec<Value>,
    /// Cells without content.
    styles: Vec<Cell>,
    /// The bytes that all of this takes.
    pub(super) size: usize,
}

struct KeptCell {
    text_len: u32,
    /// 0 if it has no [`Cell::formatted`].
    formatted_len: u16,
    style: u8,
    has_exact: bool,
}

impl KeptRows {
    /// Adds a row. Returns none if that is not possible; the rows are useless then.
    pub(super) fn add(&mut self, row: &Row) -> Option<()> {
        for cell in &row.cells {
            let formatted = cell.formatted.as_deref().unwrap_or_default();
            let exact = cell.exact.as_deref();
            let kept = KeptCell {
                text_len: cell.text.len().try_into().ok()?,
                formatted_len: formatted.len().try_into().ok()?,
                style: self.style_of(cell)?,
                has_exact: exact.is_some(),
            };
            self.cells.push(kept);
            self.texts.extend([cell.text.as_str(), formatted]);
            self.exact.extend(exact.cloned());
            self.size += size_of::<KeptCell>() + cell.text.len() + formatted.len();
            self.size += exact.map_or(0, |exact| size_of::<Value>() + exact.as_str().map_or(0, str::len));
        }
        self.rows.push((Row { cells: Vec::new(), ..*row }, row.cells.len()));
        self.size += size_of::<(Row, usize)>();
        Some(())
    }

    /// Visits the rows as they were added.
    pub(super) fn visit(&self, visit: Visitor<'_>) -> Step {
        let mut kept_cells = self.cells.iter();
        let mut exact = self.exact.iter();
        let mut rest = self.texts.as_str();
        let mut next_text = |len: usize| {
            let text;
            (text, rest) = rest.split_at_checked(len).unwrap_or_default();
            text
        };

        // The cells of one row lend their memory to those of the next.
        let mut cells = Vec::new();
        for (row, len) in &self.rows {
            cells.resize_with(*len, Cell::default);
            for (cell, kept) in cells.iter_mut().zip(&mut kept_cells) {
                let mut text = std::mem::take(&mut cell.text);
                next_text(kept.text_len as usize).clone_into(&mut text);
                *cell = Cell {
                    text,
                    formatted: (kept.formatted_len > 0).then(|| next_text(kept.formatted_len.into()).into()),
                    exact: kept.has_exact.then(|| Box::new(exact.next().cloned().unwrap_or_default())),
                    ..self.styles.get(usize::from(kept.style)).map(Cell::style).unwrap_or_default()
                };
            }

            let row = Row { cells, ..*row };
            if visit(&row).is_break() {
                return Err(Stop::Enough);
            }
            cells = row.cells;
        }
        Ok(())
    }

    /// Returns the place of a cell's style, which is added if it is new.
    fn style_of(&mut self, cell: &Cell) -> Option<u8> {
        let style = cell.style();
        let place = self.styles.iter().position(|known| *known == style).unwrap_or(self.styles.len());
        if place == self.styles.len() && place < STYLES_MAX {
            self.size += size_of::<Cell>() + style.label.as_deref().map_or(0, str::len);
            self.styles.push(style);
        }
        place.try_into().ok()
    }
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use super::*;

    #[test]
    fn rows_come_back_as_they_were_added() {
        let percent = Cell { is_percent: true, formatted: Some("15 %".into()), ..Cell::from_text("0.15") };
        let exact = Cell { exact: Some(Box::new(2.into())), label: Some("€/m".into()), ..Cell::from_text("2") };
        let rows = [
            Row { number: 1, cells: vec![percent.clone(), Cell::default(), exact.clone()], ..Row::default() },
            Row { number: 3, cells: vec![Cell::from_text("Säge")], is_hidden: true, ..Row::default() },
            Row { number: 4, cells: vec![exact, percent], fault: Some("broken"), ..Row::default() },
        ];
        let mut kept = KeptRows::default();
        rows.iter().for_each(|row| kept.add(row).unwrap());

        let mut seen = Vec::new();
        let step = kept.visit(&mut |row| {
            seen.push(row.clone());
            ControlFlow::Continue(())
        });
        assert!(step.is_ok());
        assert_eq!(seen, rows);
    }

    #[test]
    fn a_row_with_one_style_too_many_is_not_kept() {
        let mut kept = KeptRows::default();
        let cell = |number: usize| Cell { label: Some(number.to_string().into()), ..Cell::from_text("1") };
        let mut add = |number| kept.add(&Row { cells: vec![cell(number)], ..Row::default() });
        assert_eq!((0..=STYLES_MAX).position(|number| add(number).is_none()), Some(STYLES_MAX));
    }
}
