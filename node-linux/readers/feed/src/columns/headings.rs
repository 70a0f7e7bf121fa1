//! Finds the headings among the first rows of a sheet or a text.
//!
//! `find` takes the first of these ways that applies:
//!
//! 1. In JSON, the first row has the headings.
//! 2. The setting `heading_rows` names their rows.
//! 3. In a plain table, they are the first row that is as wide as the table.
//! 4. If `columns.price` is a letter, they are a row above the first amount in that column.
//! 5. If single words and cells count as evidence, `heading_row` finds them by the shape of the table.
//! 6. Otherwise, they are the row with the most known headings.
//!
//! The last three ways may join two rows: "Price" above "net" and "gross" gives "Price net" and "Price gross".

use std::collections::BTreeMap;

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::{EmptyKeyCells, FeedMemory};

use super::{
    inference::{
        self, InferredColumn,
        heading_row::{self, TableStart},
    },
    key::Roles,
    roles::{self, Candidates, column_at, column_with, letter, role_of},
};
use crate::{
    cell::{Cell, Row},
    refusal::{Refusal, excerpt, quoted},
    values::money::{amount_of, has_amount, has_digit, is_withheld},
    vocabulary::{
        PRODUCT_GROUP, VARIANT, compact,
        money_heading::{MoneyHeading, kind::MoneyKind},
        words::{currency_of_word, split_words},
    },
};

/// Most columns without a role that are tried as parts of a key.
const ATTRIBUTES_MAX: usize = 4;

/// The advice wherever the price is missing or doubtful.
pub const WITHOUT_PRICE: &str = r#"if the table has no prices, set `columns.price = ""`"#;

/// The headings of a list.
#[derive(Clone, Debug, Default)]
pub struct Headings {
    /// The whole heading of each column, with the number of the last row of headings.
    pub row: Row,
    /// The rows of headings as they are in the file; none if it has no headings.
    pub parts: Vec<Row>,
    /// The number of columns that have a cell in the first rows.
    pub width: usize,
    /// The columns that may have each role.
    pub candidates: Candidates,
    /// The candidates that no known heading names.
    pub(crate) inferred: Vec<InferredColumn>,
    /// The columns of the setting `ignore`, with their headings. In `row`, they have none.
    pub(crate) ignored: BTreeMap<usize, String>,
    /// The columns of the setting `key`.
    pub(crate) key: Vec<usize>,
    pub(crate) empty_key_cells: EmptyKeyCells,
    /// The columns that tell the variants of a product apart.
    pub(crate) variants: Vec<usize>,
    /// The column that all variants of a product share.
    pub group: Option<usize>,
    /// Whether it is a plain table, which no application claims.
    pub(crate) is_plain: bool,
}

/// How well a row serves as headings. A greater score is better; the fields are compared from first to last.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Score {
    /// Whether the row has all needed headings, or at least two known ones.
    pub(crate) is_plausible: bool,
    /// The number of known headings.
    pub(crate) known: usize,
    /// Decides between otherwise equal rows, by a number of cells or prices.
    pub(crate) tiebreak: usize,
}

/// What may give a column its role.
#[derive(Clone, Copy)]
pub(crate) enum Evidence<'m> {
    KnownHeadings,
    /// Also single words of the headings, and the cells. The memory of the feed limits which roles they may give.
    WordsAndCells(&'m FeedMemory),
}

/// Returns the best guess for the headings among the first rows.
pub(crate) fn find(
    rows: &[Row],
    settings: &FeedSettings,
    evidence: Evidence<'_>,
) -> (Score, Result<Headings, Refusal>) {
    let width = rows.iter().map(|row| row.cells.len().max(row.width)).max().unwrap_or_default();
    let lettered = settings.columns.get(&ColumnRole::Price).filter(|it| !it.is_empty()).and_then(|heading| {
        let is_heading = rows.iter().any(|row| !has_amount(row) && column_with(row, heading).is_some());
        column_at(heading, width).filter(|_| !is_heading)
    });
    let (score, parts) = match (&settings.heading_rows, lettered) {
        _ if rows.is_empty() => return (Score::default(), Err(Refusal::empty())),
        _ if rows.iter().any(|row| row.is_record) => (None, rows.iter().take(1).cloned().collect()),
        (Some(numbers), _) => {
            let parts: Vec<_> = rows.iter().filter(|row| numbers.contains(&row.number)).cloned().collect();
            if parts.len() < numbers.len() {
                return (Score::default(), Err(Refusal("`heading_rows` names an empty row: correct it".to_owned())));
            }
            (None, parts)
        }
        (None, _) if has_no_prices(rows, settings) => {
            (None, Vec::from_iter(above_values(rows, settings, width).cloned()))
        }
        (None, Some(price)) => (None, above_prices(rows, price).map_or_else(Vec::new, |it| with_neighbour(rows, it))),
        (None, None) if matches!(evidence, Evidence::WordsAndCells(_)) => match heading_row::find(rows) {
            Some(TableStart::Headings(row)) => (None, with_neighbour(rows, row)),
            Some(TableStart::Items) => (None, Vec::new()),
            None => return (Score::default(), Err(Refusal::empty())),
        },
        (None, None) => {
            let (score, row) = by_words(rows, settings, width);
            (Some(score), row.map_or_else(Vec::new, |row| with_neighbour(rows, row)))
        }
    };
    let mut headings = Headings::from_rows(parts, settings, width);
    if let (Ok(headings), Evidence::WordsAndCells(memory)) = (&mut headings, evidence) {
        inference::add_roles(headings, rows, settings, memory);
    }
    let headings = headings.and_then(|headings| headings.check(settings).map(|()| headings));

    let score = match (score, &headings) {
        (Some(score), Ok(_)) => Score { is_plausible: true, ..score },
        (Some(score), Err(_)) => score,
        // The right separator gives the most prices.
        (None, Ok(it)) => Score {
            is_plausible: true,
            known: it.candidates.best().len(),
            tiebreak: rows.iter().filter(|row| it.has_price(row) || it.is_plain && row.cells.len() > 1).count(),
        },
        (None, Err(_)) => Score { tiebreak: width.min(2), ..Score::default() },
    };
    (score, headings.map_err(|refusal| with_guess(refusal, rows, score)))
}

impl Headings {
    /// Reads these rows as headings. Refuses them if they lack a column that the settings name.
    fn from_rows(parts: Vec<Row>, settings: &FeedSettings, width: usize) -> Result<Self, Refusal> {
        let row = parts.iter().cloned().reduce(|upper, lower| join(&upper, lower)).unwrap_or_default();
        let mut headings = Self { row, parts, width, ..Self::default() };
        headings.ignore(settings);
        let named = |heading: &String, key: &str| {
            headings.column(heading).ok_or_else(|| headings.missing_column(&format!("is called {heading:?}"), key))
        };
        let mut set = BTreeMap::new();
        for (role, heading) in settings.columns.iter().filter(|(_, heading)| !heading.is_empty()) {
            set.insert(*role, named(heading, &format!("columns.{}", role.name()))?);
        }

        let candidates = Candidates::from_row(&headings.row, settings, &set);
        headings.key = settings.key.iter().map(|heading| named(heading, "key")).collect::<Result<_, _>>()?;
        headings.group = roles::find(&headings.row, PRODUCT_GROUP);

        let variants = roles::find_all(&headings.row, VARIANT).chain(headings.key.iter().skip(1).copied());
        headings.variants = variants.filter(|column| !candidates.labels().any(|it| it == *column)).collect();
        headings.candidates = candidates;

        headings.is_plain = is_price_off(settings);
        Ok(headings)
    }

    /// Takes the headings from the columns that the settings leave out, so that no word gives them a role.
    fn ignore(&mut self, settings: &FeedSettings) {
        let columns: Vec<_> = settings.ignore.iter().filter_map(|heading| self.column(heading)).collect();
        for column in columns {
            let heading = self.row.cells.get_mut(column).map(std::mem::take).unwrap_or_default();
            self.ignored.entry(column).or_insert(heading.text);
        }
    }

    /// Returns the columns that the settings do not leave out.
    pub fn columns(&self) -> impl Iterator<Item = usize> {
        (0..self.width).filter(|column| !self.ignored.contains_key(column))
    }

    /// Refuses the headings unless they have all columns that are needed.
    fn check(&self, settings: &FeedSettings) -> Result<(), Refusal> {
        let needs_price = !self.is_plain && !self.changes_stock(settings);
        if needs_price && self.candidates.for_role(ColumnRole::Price).is_empty() {
            let refusal = self.missing_column("is known as that of the price", "columns.price");
            return Err(Refusal(format!("{refusal}; {WITHOUT_PRICE}")));
        }
        if self.key.is_empty() && self.candidates.labels().next().is_none() && self.group.is_none() {
            return Err(
                self.missing_column("is known as that of the article number, the EAN or the name", "columns.sku")
            );
        }
        Ok(())
    }

    fn changes_stock(&self, settings: &FeedSettings) -> bool {
        settings.changes_only && !self.candidates.for_role(ColumnRole::Availability).is_empty()
    }

    /// Returns the inferred columns that have got their role.
    pub(crate) fn inferred_in(&self, roles: &Roles) -> impl Iterator<Item = InferredColumn> {
        self.inferred.iter().copied().filter(|it| roles.get(&it.role) == Some(&it.column))
    }

    /// Returns whether a column is a candidate that no known heading names.
    pub fn is_inferred(&self, column: usize) -> bool {
        self.inferred.iter().any(|it| it.column == column)
    }

    /// Returns the first columns without a role that stand left of the prices. They often describe a variant.
    pub(crate) fn attributes(&self) -> impl Iterator<Item = usize> {
        let price = self.candidates.for_role(ColumnRole::Price).iter().min().copied().unwrap_or_default();
        self.columns().filter(move |column| *column < price && !self.candidates.contains(*column)).take(ATTRIBUTES_MAX)
    }

    /// Returns the column with a heading, or else with these letters.
    pub(crate) fn column(&self, heading: &str) -> Option<usize> {
        let mut rows = [&self.row].into_iter().chain(self.parts.iter().rev());
        let ignored =
            || self.ignored.iter().find(|(_, own)| own.eq_ignore_ascii_case(heading)).map(|(column, _)| *column);
        rows.find_map(|row| column_with(row, heading)).or_else(ignored).or_else(|| column_at(heading, self.width))
    }

    /// Returns the number of the first row of headings; 0 without any.
    pub fn first_row(&self) -> u32 {
        self.parts.first().map_or(0, |row| row.number)
    }

    /// Returns the heading of a column; an empty text without one.
    pub fn text(&self, column: usize) -> &str {
        self.row.cell(column).map_or("", |cell| &cell.text)
    }

    /// Returns what a feed remembers of a column: the start of its heading, or else its letter.
    pub fn label(&self, column: usize) -> String {
        self.row.cell(column).map_or_else(|| letter(column), |cell| excerpt(&cell.text))
    }

    /// Returns what names a column in the settings: its heading if no column before has it, or else its letter.
    pub fn setting(&self, column: usize) -> String {
        let text = self.text(column);
        if excerpt(text) == text && column_with(&self.row, text) == Some(column) {
            text.to_owned()
        } else {
            letter(column)
        }
    }

    /// Names a column in a message: `D ("Price")`.
    pub fn name_of(&self, column: usize) -> String {
        self.name_in_block(column, 0)
    }

    /// Names a column of the block that is `offset` columns right of the first.
    pub(crate) fn name_in_block(&self, column: usize, offset: usize) -> String {
        let heading = self.row.cell(column).map(|cell| format!(" ({:?})", excerpt(&cell.text)));
        letter(column + offset) + &heading.unwrap_or_default()
    }

    /// Returns whether a row has an amount in a column that may be the price.
    pub(crate) fn has_price(&self, row: &Row) -> bool {
        let columns =
            self.candidates.for_role(ColumnRole::Price).iter().chain(self.candidates.for_role(ColumnRole::SalePrice));
        columns.filter_map(|column| row.cell(*column)).any(|cell| amount_of(cell).is_some())
    }

    fn missing_column(&self, what: &str, key: &str) -> Refusal {
        let all = quoted(self.row.filled().map(|(_, cell)| &cell.text));
        Refusal(match self.row.number {
            0 => format!("no column {what}: set `{key}` to a letter from \"A\" to {:?}", letter(self.width.max(1) - 1)),
            row => format!("no column {what}: set `{key}` to a letter or one of the headings; row {row} has {all}"),
        })
    }
}

/// A row that is tried as the headings.
struct Guess<'r> {
    row: &'r Row,
    score: Score,
    /// Whether the row has all needed headings.
    is_complete: bool,
    /// The compact heading of the price.
    price: Option<String>,
}

/// Returns the row with the most known headings.
fn by_words<'r>(rows: &'r [Row], settings: &FeedSettings, width: usize) -> (Score, Option<&'r Row>) {
    let guesses = rows.iter().map(|row| {
        let named = settings.columns.iter().filter_map(|(role, heading)| Some((*role, column_with(row, heading)?)));
        let known = Candidates::from_row(row, settings, &named.collect()).best();
        let is_complete = !known.is_empty()
            && Headings::from_rows(vec![row.clone()], settings, width).is_ok_and(|it| it.check(settings).is_ok());
        // A row of items has "EUR" in its column of currencies. With the wrong separator, all headings are one cell.
        let is_unlike_headings = has_amount(row) || row.filled().count() == 1;
        let count = if !is_complete && is_unlike_headings && known.len() == 1 { 0 } else { known.len() };
        // Without a known heading, the first row of several cells is the best guess.
        let width = if count == 0 { row.filled().count().min(2) } else { 0 };
        let price = known.get(&ColumnRole::Price).and_then(|column| row.cell(*column)).map(|cell| compact(&cell.text));
        let score = Score { is_plausible: count > 1 || is_complete, known: count, tiebreak: width };
        Guess { row, score, is_complete, price }
    });
    let guesses: Vec<_> = guesses.collect();
    // Of equal guesses, `max_by_key` returns the last. They are reversed, so that the topmost row wins.
    let Some(best) = guesses.iter().rev().max_by_key(|guess| (guess.score, guess.is_complete)) else {
        return (Score::default(), None);
    };
    // A second table may have more known headings than the first. So an earlier row wins if it is complete, has the same
    // heading for the price, and amounts stand between it and the best row.
    let first = guesses.iter().find(|guess| {
        let mut between = rows.iter().filter(|other| (guess.row.number + 1..best.row.number).contains(&other.number));
        guess.is_complete && guess.price == best.price && between.any(has_amount)
    });
    (best.score, Some(first.unwrap_or(best).row))
}

fn is_price_off(settings: &FeedSettings) -> bool {
    settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty)
}

/// Returns whether the headings are sought by the shape of the table. Known words find those of a list of changes of stock.
fn has_no_prices(rows: &[Row], settings: &FeedSettings) -> bool {
    let names_stock = |row: &Row| !Candidates::from_headings(row).for_role(ColumnRole::Availability).is_empty();
    let has_stock = || settings.columns.contains_key(&ColumnRole::Availability) || rows.iter().any(names_stock);
    is_price_off(settings) && !(settings.changes_only && has_stock())
}

/// Returns the row of headings of a plain table, if it has one: the first that is as wide as the table. Known
/// words cannot decide, because an item such as `Product A,In stock` may have more of them.
fn above_values<'r>(rows: &'r [Row], settings: &FeedSettings, width: usize) -> Option<&'r Row> {
    let mut counts: Vec<_> = rows.iter().map(|row| row.filled().count()).filter(|count| *count > 1).collect();
    counts.sort_unstable();
    let usual = counts.get(counts.len() / 2).copied().unwrap_or(1);

    let names_key = |row: &Row| match settings.key.first() {
        Some(heading) => column_with(row, heading).is_some(),
        None => Headings::from_rows(vec![row.clone()], settings, width).is_ok_and(|it| it.check(settings).is_ok()),
    };
    // A column may lack its heading.
    let is_wide = |row: &&Row| row.filled().count() >= usual || (row.filled().count() > 1 && names_key(row));
    let first = rows.iter().find(is_wide)?;
    let has_known_heading = !Candidates::from_headings(first).best().is_empty();
    (!has_amount(first) || has_known_heading || !settings.key.is_empty() && names_key(first)).then_some(first)
}

/// Returns the row of headings for a column of prices that is given by its letter, if the list has one.
fn above_prices(rows: &[Row], price: usize) -> Option<&Row> {
    let is_item = |row: &Row| row.filled().count() > 1 && row.cell(price).and_then(amount_of).is_some();
    let known = |row: &Row| Candidates::from_headings(row).best().len();
    // Headings may be numbers, such as years or quantities.
    let above = rows.iter().take_while(|row| !is_item(row) || known(row) > 1);
    let has_heading = |row: &&Row| row.filled().count() > 1 && row.cell(price).is_some_and(|cell| !is_withheld(cell));
    let by_words = above.clone().filter(|row| known(row) > 1).min_by_key(|row| usize::MAX - known(row));
    by_words.or_else(|| above.filter(has_heading).last())
}

/// Returns a row of headings, with the row above or below if that is a part of them.
fn with_neighbour(rows: &[Row], row: &Row) -> Vec<Row> {
    let at = |number: u32| rows.iter().find(|other| other.number == number);
    if let Some(lower) = at(row.number.saturating_add(1)).filter(|lower| continues(row, lower)) {
        return vec![row.clone(), lower.clone()];
    }

    let upper = at(row.number.saturating_sub(1)).map(|upper| {
        let mut kept = upper.clone();
        let left = row.filled().next().map_or(0, |(column, _)| column);
        // The row above may be a title, which starts at the left. So only its short texts further right are kept, and
        // only above a heading that says too little alone, such as "net".
        for (column, cell) in kept.cells.iter_mut().enumerate() {
            let is_needed = column > left && row.cell(column).is_some_and(|lower| is_qualifier(&lower.text));
            if !is_needed || split_words(&cell.text).count() > 4 || amount_of(cell).is_some() {
                *cell = Cell::default();
            }
        }
        kept
    });
    upper.filter(|upper| upper.filled().next().is_some()).into_iter().chain([row.clone()]).collect()
}

/// Returns whether the `lower` row goes on with the headings of the `upper` one.
fn continues(upper: &Row, lower: &Row) -> bool {
    let own = Candidates::from_headings(upper);
    let is_new = |column: usize| lower.cell(column).filter(|cell| !cell.is_merged);
    let mut below_prices = own.for_role(ColumnRole::Price).iter().filter_map(|column| is_new(*column));
    let has_label = own.labels().any(|column| is_new(column).is_some());
    let is_item = own.labels().filter_map(is_new).any(has_digit);
    let is_price_heading = |cell: &Cell| {
        MoneyHeading::parse(&cell.text).is_some_and(|it| !matches!(it.kind, MoneyKind::Other | MoneyKind::Sale))
    };
    if has_amount(lower) {
        // Quantities or years stand side by side below one heading.
        let spans = |column: &usize| upper.cell(column + 1).is_none() && is_new(column + 1).is_some();
        let is_whole = |(_, cell): (usize, &Cell)| cell.is_merged || !cell.text.contains(['.', ',']);
        return !has_label && own.for_role(ColumnRole::Price).iter().any(spans) && lower.filled().all(is_whole);
    }
    let is_split =
        own.money.is_empty() && Candidates::from_headings(&join(upper, lower.clone())).best().len() > own.best().len();
    !is_item && (is_split || below_prices.any(|cell| is_price_heading(cell) || (!has_label && !is_withheld(cell))))
}

/// Returns whether a heading says too little without the one above it, as "net", "EUR" or "2027".
fn is_qualifier(text: &str) -> bool {
    let is_number =
        text.contains(|char: char| char.is_ascii_digit()) && split_words(text).count() <= 2 && text.len() <= 10;
    let price = MoneyHeading::parse(text);
    price.map_or(is_number && role_of(text).is_none(), |it| it.is_vague || currency_of_word(text).is_some())
}

/// Puts the headings of the `upper` row before those of the `lower` one. A heading also covers the columns to its right
/// that have none.
fn join(upper: &Row, mut lower: Row) -> Row {
    lower.cells.resize_with(lower.cells.len().max(upper.cells.len()), Cell::default);
    let mut covering: Option<(&Cell, usize)> = None;
    for (column, cell) in lower.cells.iter_mut().enumerate() {
        let is_own = !cell.text.is_empty() && !cell.is_merged;
        let role = role_of(&cell.text);
        let above = match upper.cell(column) {
            Some(above) => {
                let end =
                    if above.columns_merged > 0 { column + usize::from(above.columns_merged) } else { usize::MAX };
                covering = is_own.then_some((above, end));
                Some(above)
            }
            None => {
                covering = covering.filter(|(_, end)| is_own && role.is_none() && column <= *end);
                covering.map(|(above, _)| above)
            }
        };
        match above {
            Some(above) if !is_own || above.text == cell.text => cell.clone_from(above),
            Some(above) => {
                let whole = format!("{} {}", above.text, cell.text);
                if role_of(&whole).is_some() || role.or(role_of(&above.text)).is_none() {
                    cell.text = whole;
                } else if role.is_none() {
                    cell.text.clone_from(&above.text);
                }
            }
            None => {}
        }
    }
    lower
}

/// Adds the settings for a list that seems to have no headings.
fn with_guess(refusal: Refusal, rows: &[Row], score: Score) -> Refusal {
    let first = rows.iter().find(|row| row.filled().count() > 1).filter(|_| score.known == 0);
    let amounts = first.into_iter().flat_map(Row::filled).skip(1).filter(|(_, cell)| amount_of(cell).is_some());
    // The first amount that is more than digits, such as `12.50`, is the likeliest price.
    match amounts.min_by_key(|(_, cell)| cell.text.bytes().all(|byte| byte.is_ascii_digit())) {
        Some((price, _)) => Refusal(format!(
            "{refusal}. A list without headings needs letters, such as `columns = {{ sku = \"A\", price = {:?} }}`",
            letter(price)
        )),
        None => refusal,
    }
}
