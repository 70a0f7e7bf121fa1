//! Chooses the sheet or the separator with which a file is read, and names the sheets that are left out.
//!
//! A *view* is one way to read a file: a sheet of a workbook, or a text with one separator. The first 50 rows of each
//! view are searched for known headings, and the view with the best score wins. If that gives no usable headings, the
//! search is repeated by single words and by the cells.
//!
//! Of several sheets with headings and prices, these give way, in this order, as long as another is left:
//!
//! 1. A sheet that the feed's last list has left out.
//! 2. A sheet whose name says that it is about freight.
//! 3. A sheet without article numbers, and with at most 10 rows that have a price.
//!
//! So of "Products", "Shipping" and a sheet "Extras" with 4 such rows, "Products" is read, with a warning about the
//! others. If several sheets are left, the list is refused until the setting `sheet` chooses.

use std::ops::ControlFlow;

use symphony_model::lists::FeedMemory;
use symphony_model::{feed::FeedSettings, text::fold};

use super::{
    headings::{self, Evidence, Headings, Score},
    inference,
    roles::{KEYS, first_choice},
};
use crate::{
    cell::Row,
    formats::table::{Table, View},
    refusal::{Refusal, quoted},
    remarks::Remarks,
    values::money::{amount_of, has_amount},
    vocabulary::FREIGHT,
};

/// Most rows that are searched for the headings. Empty ones do not count.
const TITLE_ROWS_MAX: usize = 50;

/// Most rows of a sheet without article numbers that gives way to one with them.
const SMALL_SHEET_ROWS: usize = 10;

/// The best guess for the headings in one view of a file.
pub(crate) struct ExaminedView {
    pub(crate) view: View,
    /// The first rows.
    pub(crate) rows: Vec<Row>,
    pub(crate) headings: Result<Headings, Refusal>,
    /// The other sheets that seem to have prices.
    pub(crate) left_out: Vec<String>,
    score: Score,
    is_unreadable: bool,
}

/// What is kept of each sheet that seems to have prices.
struct FilledSheet {
    name: String,
    has_headings: bool,
    has_numbers: bool,
    /// Whether it has a key for a feed that remembers none.
    has_first_key: bool,
    /// How many of its first rows have an amount beside a text.
    priced_rows: usize,
}

/// Returns the first rows of a sheet that have amounts; none if it seems to have no prices, as a cover.
pub(crate) fn rows_with_amounts(table: &mut Table, name: &str) -> Option<Vec<Row>> {
    let found = read(table, View::Sheet(name.to_owned()), &FeedSettings::default(), Evidence::KnownHeadings);
    FilledSheet::from_view(&found)?;
    // Next month's sheet may be prepared with prices of 0.
    let has_price = |row: &Row| {
        let Ok(headings) = &found.headings else { return has_amount(row) };
        let mut amounts = headings.candidates.money.iter().filter_map(|it| amount_of(row.cell(it.column)?));
        row.number > headings.row.number && amounts.any(|it| it.amount.approximate() > 0.0)
    };
    let rows: Vec<_> = found.rows.into_iter().filter(has_price).collect();
    (!rows.is_empty()).then_some(rows)
}

/// Examines a sheet of a feed that reads all. Returns none for one without goods, such as a cover.
pub(crate) fn examine(
    table: &mut Table,
    view: View,
    settings: &FeedSettings,
    memory: &FeedMemory,
    remarks: &mut Remarks,
) -> Result<Option<ExaminedView>, Refusal> {
    if FilledSheet::from_view(&read(table, view.clone(), settings, Evidence::KnownHeadings)).is_none() {
        return Ok(None);
    }
    let found = choose(table, vec![view], settings, memory, remarks)?;
    match &found.headings {
        Err(fault) if found.is_unreadable => Err(fault.clone()),
        Ok(headings) if !found.is_unreadable && found.rows.iter().all(|row| row.number <= headings.row.number) => {
            Ok(None)
        }
        _ => Ok(Some(found)),
    }
}

/// Returns the view in which the headings are understood best.
pub(crate) fn choose(
    table: &mut Table,
    views: Vec<View>,
    settings: &FeedSettings,
    memory: &FeedMemory,
    remarks: &mut Remarks,
) -> Result<ExaminedView, Refusal> {
    let mut known = best_view(table, views.clone(), settings, memory, Evidence::KnownHeadings, remarks)?;
    if let Ok(headings) = &mut known.headings {
        inference::add_roles(headings, &known.rows, settings, memory);
    }
    if known.headings.is_ok() || known.is_unreadable || known.rows.is_empty() {
        return Ok(known);
    }

    let views = without_decimal_comma(table, views, settings);
    let inferred = best_view(table, views, settings, memory, Evidence::WordsAndCells(memory), remarks)?;
    Ok(if inferred.headings.is_ok() { inferred } else { known })
}

/// Drops the comma as a separator if another one gives a table. Otherwise, `Rake;14,50 €` could cost 50 euros.
fn without_decimal_comma(table: &mut Table, mut views: Vec<View>, settings: &FeedSettings) -> Vec<View> {
    let is_comma = |view: &View| matches!(view, View::Separated(b','));
    let gives_table = |view: &View| {
        let rows = read(table, view.clone(), settings, Evidence::KnownHeadings).rows;
        let items = rows.iter().filter(|row| row.filled().count() > 1 && has_amount(row));
        3 * items.count() > rows.len()
    };
    if views.iter().any(is_comma) && views.iter().filter(|view| !is_comma(view)).any(gives_table) {
        views.retain(|view| !is_comma(view));
    }
    views
}

fn best_view(
    table: &mut Table,
    views: Vec<View>,
    settings: &FeedSettings,
    memory: &FeedMemory,
    evidence: Evidence<'_>,
    remarks: &mut Remarks,
) -> Result<ExaminedView, Refusal> {
    let mut best = None::<ExaminedView>;
    let mut sheets = Vec::new();
    for view in views {
        let found = read(table, view, settings, evidence);
        sheets.extend(FilledSheet::from_view(&found));
        if best.as_ref().is_none_or(|best| found.score > best.score) {
            best = Some(found);
        }
    }

    let mut best = best.ok_or_else(Refusal::empty)?;
    let Some(name) = main_sheet(&sheets, memory)? else { return Ok(best) };
    if !matches!(&best.view, View::Sheet(own) if own == name) {
        best = read(table, View::Sheet(name.to_owned()), settings, evidence);
    }
    best.left_out = sheets.iter().map(|sheet| sheet.name.clone()).filter(|other| other != name).collect();
    if !best.left_out.is_empty() {
        let others = quoted(&best.left_out);
        remarks.warn(format!("only the sheet {name:?} is read, but not {others}: confirm or change that with `sheet`"));
    }

    let hidden = if settings.sheet.is_none() { table.hidden_views() } else { Vec::new() };
    let hidden = hidden.into_iter().filter_map(|view| FilledSheet::from_view(&read(table, view, settings, evidence)));
    let hidden: Vec<_> = hidden.filter(|sheet| sheet.has_headings).map(|sheet| sheet.name).collect();
    if !hidden.is_empty() {
        remarks.note(format!("hidden sheets with prices are not read unless `sheet` names one: {}", quoted(hidden)));
    }
    Ok(best)
}

fn read(table: &mut Table, view: View, settings: &FeedSettings, evidence: Evidence<'_>) -> ExaminedView {
    let mut rows = Vec::new();
    let wanted = settings.heading_rows.as_deref().unwrap_or_default();
    let read = table.visit(&view, &mut |row| {
        let is_early = wanted.first().is_some_and(|first| row.number < *first);
        if !is_early || rows.len() < TITLE_ROWS_MAX / 2 {
            rows.push(row.clone());
        }
        if rows.len() < TITLE_ROWS_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    let (mut score, mut headings) = headings::find(&rows, settings, evidence);
    let is_unreadable = read.is_err();
    // A reading error counts here only if no heading is known. With good headings, the next pass over the file meets the
    // error again. And the error may only come from trying the wrong separator.
    if let Err(fault) = read
        && !score.is_plausible
        && score.known == 0
    {
        headings = Err(fault);
        // An error in the first row says more than the single cell that another separator finds there. So this view gets
        // the score of two known headings, which beats that cell.
        if rows.is_empty() {
            score = Score { known: 2, ..Score::default() };
        }
    }
    ExaminedView { view, rows, headings, left_out: Vec::new(), score, is_unreadable }
}

impl FilledSheet {
    /// Returns none for a text, and for a sheet without prices, such as a cover.
    fn from_view(found: &ExaminedView) -> Option<Self> {
        let View::Sheet(name) = &found.view else { return None };
        let amounts = |row: &Row| row.filled().filter(|(_, cell)| amount_of(cell).is_some()).count();
        let priced: Vec<_> = found.rows.iter().filter(|row| amounts(row) > 0 && row.filled().count() > 1).collect();
        let mut cells = priced.iter().flat_map(|row| row.filled()).filter(|(_, cell)| amount_of(cell).is_some());
        let has_money = cells.any(|(_, cell)| cell.sign.is_some() || cell.text.parse::<u64>().is_err());
        // A cover has a few numbers beside their labels.
        let has_headings = |first: &&Row| {
            found.rows.iter().any(|row| row.number.saturating_add(1) == first.number && row.filled().count() > 1)
        };
        let is_table = priced.first().is_some_and(has_headings)
            || priced.len() > 3
            || priced.iter().any(|row| row.filled().count() > 2)
            || is_freight(name);
        let headings = found.headings.as_ref().ok();
        let has_first_key = |row: &Row| KEYS.iter().any(|role| first_choice(row, *role, |_| true).is_some());
        (headings.is_some() || found.is_unreadable || has_money || (is_table && !priced.is_empty())).then(|| Self {
            name: name.clone(),
            has_headings: headings.is_some(),
            has_numbers: headings.is_some_and(|it| it.candidates.has_number()),
            has_first_key: headings.is_some_and(|it| it.parts.iter().any(has_first_key)),
            priced_rows: priced.len(),
        })
    }
}

/// Returns the sheet with the goods; none if no sheet has headings.
fn main_sheet<'s>(sheets: &'s [FilledSheet], memory: &FeedMemory) -> Result<Option<&'s str>, Refusal> {
    let is_known_as_other = |sheet: &FilledSheet| match memory {
        FeedMemory::New => false,
        FeedMemory::Items => !sheet.has_first_key,
        FeedMemory::Reading(last) => last.other_sheets.contains(&sheet.name),
    };
    let is_small = |sheet: &FilledSheet| !sheet.has_numbers && sheet.priced_rows <= SMALL_SHEET_ROWS;
    let reasons: [&dyn Fn(&FilledSheet) -> bool; 3] = [&is_known_as_other, &|sheet| is_freight(&sheet.name), &is_small];
    let mut left: Vec<_> = sheets.iter().filter(|sheet| sheet.has_headings).collect();
    for gives_way in reasons {
        if !left.iter().all(|sheet| gives_way(sheet)) {
            left.retain(|sheet| !gives_way(sheet));
        }
    }

    // The goods may be on a sheet whose headings are not known.
    let is_outdone = |sheet: &FilledSheet| {
        let mut unknown = sheets.iter().filter(|other| !other.has_headings);
        *memory == FeedMemory::New
            && unknown
                .any(|other| is_freight(&sheet.name) || (is_small(sheet) && other.priced_rows > sheet.priced_rows))
    };
    match left.as_slice() {
        [] => Ok(None),
        [only] if !is_outdone(only) => Ok(Some(&only.name)),
        _ => Err(Refusal(format!(
            "several sheets have prices: set `sheet` to one of {}, or to \"*\" for all of them",
            quoted(sheets.iter().map(|sheet| &sheet.name))
        ))),
    }
}

pub(crate) fn is_freight(name: &str) -> bool {
    FREIGHT.occur_in(&fold(name))
}
