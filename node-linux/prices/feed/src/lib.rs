//! Reads suppliers' price lists as offers. It does no I/O, and accepts any input.
//!
//! [`symphony_feed`] reads any table. [`PriceLists`] is the [`TableReader`] that adds what only a price list needs.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `columns`: for each sheet, chooses the columns of the price, its currency and its dates.
//! - `rows`: for each row, tells offers from totals, notes and shifted cells. `price_cell` reads a single price.
//! - `outline`: describes the terms and the rival prices of a list, which `judgement` compares with those of the last one.
//! - `vocabulary`, `doubts`: the words that are read, and the warnings that are written.

mod columns;
mod doubts;
mod judgement;
mod outline;
mod price_cell;
mod rows;
mod vocabulary;

use symphony_feed::{Refusal, SheetPlan, TableReader, columns::survey::SheetSurvey};
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    lists::{Findings, SheetPair},
};

/// Takes every table for a price list, unless its feed has `columns.price = ""`.
pub struct PriceLists;

impl TableReader for PriceLists {
    fn claims(&self, settings: &FeedSettings) -> bool {
        !settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty)
    }

    fn plan(&self, sheet: SheetSurvey<'_>) -> Result<SheetPlan, Refusal> {
        columns::plan(sheet)
    }

    fn compare(&self, pair: &SheetPair<'_>, findings: &mut Findings) {
        judgement::compare(pair, findings);
    }
}
