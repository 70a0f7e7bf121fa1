//! Collects what only all rows of a sheet can tell: the form of the prices, the notes, and where the table ends.

use symphony_extract::locale::Sign;
use symphony_feed::{
    columns::{layout::Layout, lines::Line},
    values::money::amount_of,
};
use symphony_model::feed::{ColumnRole, FeedSettings};

use super::export_time::ExportTimes;
use crate::{
    outline::terms::Terms, price_cell::PriceStatistics, rows::skipped_rows::skip_reason,
    vocabulary::sentence::currency_of_sentence,
};

/// What the lines so far have shown.
pub(super) struct Scan {
    pub(super) terms: Terms,
    pub(super) statistics: PriceStatistics,
    pub(super) export_times: ExportTimes,
    /// The currency of the first note that gives the prices one.
    pub(super) note_sign: Option<Sign>,
    has_prices: bool,
    /// The first row that follows an empty row, below the latest price.
    after_gap: Option<u32>,
}

impl Scan {
    /// Begins with the `terms` of the titles and the heading.
    pub(super) fn new(terms: Terms, layout: &Layout, settings: &FeedSettings) -> Self {
        let export_times = ExportTimes::new(layout, settings);
        Self {
            terms,
            statistics: PriceStatistics::default(),
            export_times,
            note_sign: None,
            has_prices: false,
            after_gap: None,
        }
    }

    /// Takes the next line. Returns whether it is meant as an item.
    pub(super) fn add(&mut self, layout: &Layout, line: &Line<'_>) -> bool {
        let row = line.row;
        self.after_gap = self.after_gap.or(line.follows_gap.then_some(row.number));
        if !line.is_in_table() {
            return false;
        }
        // The footer is not known before the last line.
        if skip_reason(layout, None, row).is_some() {
            self.note_sign = self.note_sign.or_else(|| currency_of_sentence(&row.filled().next()?.1.text));
            self.terms.add_note(row);
            return false;
        }

        self.export_times.add(row, &layout.calendar);
        for written in layout.money_cells(row).filter_map(|(_, cell)| amount_of(cell)) {
            self.statistics.add(&written, layout.cell(row, ColumnRole::Currency));
            self.after_gap = None;
            self.has_prices = true;
        }
        true
    }

    /// Returns the number of the first row that follows an empty row, below the last price.
    pub(super) fn footer(&self) -> Option<u32> {
        self.after_gap.filter(|_| self.has_prices)
    }
}
