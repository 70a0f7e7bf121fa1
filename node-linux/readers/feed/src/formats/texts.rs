//! Gives the cells of a file without their meaning, so that the readers can be compared with others, and fuzzed quickly.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use symphony_model::feed::FeedSettings;
use symphony_model::lists::FeedMemory;

use super::table::Table;
use crate::refusal::Refusal;

/// Largest unpacked file, in bytes.
const SIZE_MAX: u64 = 2 << 20;

/// The number of cells from which no further row is read.
const CELLS_MAX: usize = 2000;

/// The texts of the cells that are not empty, by their row from 1 and their column from 0.
pub type CellTexts = BTreeMap<(u32, usize), String>;

/// Returns the first cells of a small file for each of its sheets or separators, by the format as a report words it.
pub fn cell_texts(content: Bytes) -> Result<BTreeMap<String, Result<CellTexts, Refusal>>, Refusal> {
    let settings = FeedSettings::default();
    let mut table = Table::open(content, &settings, &FeedMemory::New, SIZE_MAX)?;
    let mut views = BTreeMap::new();
    for view in table.views(&settings)? {
        let mut texts = CellTexts::new();
        let outcome = table.visit(&view, &mut |row| {
            texts.extend(row.filled().map(|(column, cell)| ((row.number, column), cell.text.clone())));
            if texts.len() < CELLS_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        views.insert(table.describe(&view), outcome.map(|()| texts));
    }
    Ok(views)
}
