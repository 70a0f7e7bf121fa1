//! What holds for all rows of a list: the fields of its columns, and the form of its prices.

use std::{collections::BTreeMap, ops::ControlFlow};

use symphony_extract::locale::{Separator, Sign};
use symphony_model::{
    feed::{ColumnRole, FeedSettings, KeyColumn, ListColumn, ListKey, ListReading},
    text::fold,
};

use crate::{
    headings::Headings,
    price::{Evidence, PriceColumn},
    refusal::{Refusal, start_of},
    table::{Cell, Row, Table, View},
    vocabulary::{TOTALS, compact, place},
};

/// Most rows of a list. Empty ones do not count.
const LIST_ROWS_MAX: usize = 2_000_000;

/// Longest name of a field, in characters.
const FIELD_NAME_LEN_MAX: usize = 60;

/// The layout of a list.
#[derive(Debug)]
pub(crate) struct Layout {
    pub(crate) feed: String,
    pub(crate) headings: Headings,
    /// The names of the fields of the columns without a role.
    pub(crate) others: BTreeMap<usize, String>,
    pub(crate) prices: PriceColumn,
    /// Most cells that a row of a text file may have. More mean that a separator within a cell has shifted the others.
    pub(crate) width_max: usize,
}

impl Layout {
    /// Reads up to `rows_read` rows.
    pub(crate) fn survey(
        table: &mut Table,
        view: &View,
        headings: Headings,
        settings: &FeedSettings,
        rows_read: usize,
    ) -> Result<Self, Refusal> {
        let (mut evidence, mut rows) = (Evidence::default(), 0);
        let mut widths: BTreeMap<usize, usize> = BTreeMap::new();
        let mut used: BTreeMap<usize, &str> =
            headings.row.filled().map(|(column, cell)| (column, &*cell.text)).collect();
        table.visit(view, &mut |row| {
            if row.number > headings.row.number && headings.why_no_item(row).is_none() {
                *widths.entry(row.width).or_default() += 1;
                if let Some(price) = headings.cell(row, ColumnRole::Price) {
                    evidence.add(price, headings.cell(row, ColumnRole::Currency));
                }
                for (column, _) in row.filled().filter(|(column, _)| row.width == 0 || *column < headings.row.width) {
                    used.entry(column).or_default();
                }
            }
            rows += usize::from(row.number > headings.row.number);
            if rows > LIST_ROWS_MAX.min(rows_read) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        if rows > LIST_ROWS_MAX {
            return Err(Refusal(
                "the list has more than the limit of 2,000,000 rows: split it into several feeds".to_owned(),
            ));
        }
        // Some programs end each row with a separator, but not the headings.
        let width_max = headings.row.width.max(widths.first_key_value().map_or(0, |(width, _)| *width));
        let currency = settings.currency.as_deref().and_then(|code| code.parse().ok()).map(Sign::of_currency);
        let separator =
            settings.decimal.as_deref().map(|it| if it == "," { Separator::Comma } else { Separator::Point });
        let prices = evidence.decide(separator, [headings.sign, currency, headings.title_sign].into_iter().flatten());
        used.retain(|column, _| !headings.roles.values().any(|taken| taken == column));
        let others = field_names(&used, &headings);
        Ok(Self { feed: settings.name.clone(), headings, others, prices, width_max })
    }

    /// Returns the columns for the report.
    pub(crate) fn columns(&self) -> Vec<ListColumn> {
        let roles = self.headings.roles.iter().map(|(role, column)| (*column, role.name()));
        let all: BTreeMap<_, _> =
            roles.chain(self.others.iter().map(|(column, name)| (*column, name.as_str()))).collect();
        let describe = |(column, field): (usize, &str)| {
            let heading = self.headings.row.cell(column).map(|cell| start_of(&cell.text)).unwrap_or_default();
            ListColumn { letter: letter(column), heading, field: field.to_owned() }
        };
        all.into_iter().map(describe).collect()
    }

    /// Returns what the feed remembers of the list.
    pub(crate) fn reading(&self, settings: &FeedSettings) -> ListReading {
        let Headings { row, roles, key, .. } = &self.headings;
        let heading = |column: usize| row.cell(column).map_or_else(|| letter(column), |cell| cell.text.clone());
        let role = |column| roles.iter().find(|(_, own)| *own == column).map(|(role, _)| *role);
        let columns = key.iter().map(|column| KeyColumn { heading: heading(*column), role: role(column) }).collect();
        ListReading {
            headings: roles.iter().map(|(role, column)| (role.name().to_owned(), heading(*column))).collect(),
            key: ListKey { columns, spare: None, is_set: !settings.key.is_empty() },
            decimal: self.prices.separator().map(|it| if it == Separator::Comma { "," } else { "." }.to_owned()),
            ..ListReading::default()
        }
    }

    /// Names a column in a message: `D ("Price")`.
    pub(crate) fn name_of(&self, column: usize) -> String {
        let heading = self.headings.row.cell(column).map(|cell| format!(" ({:?})", start_of(&cell.text)));
        letter(column) + &heading.unwrap_or_default()
    }
}

impl Headings {
    /// Returns the cell of a role, unless it is empty.
    pub(crate) fn cell<'r>(&self, row: &'r Row, role: ColumnRole) -> Option<&'r Cell> {
        row.cell(*self.roles.get(&role)?)
    }

    /// Returns what a row below the headings is, unless it is meant as an item.
    pub(crate) fn why_no_item(&self, row: &Row) -> Option<&'static str> {
        let has_key = self.key.iter().any(|column| row.cell(*column).is_some());
        let is_total = |text: &str| text.len() < 20 && place(TOTALS, &compact(text)).is_some();
        let starts_as_total = |cell: &Cell| cell.text.split([' ', ':']).next().is_some_and(is_total);
        let has_total_as_key = self.key.iter().filter_map(|column| row.cell(*column)).any(|cell| is_total(&cell.text));
        let has = |role| self.cell(row, role).is_some();
        // "Total Quartz" is an oil if the list knows products by their names, or if the row has more than a label.
        let labels = [ColumnRole::Sku, ColumnRole::Gtin, ColumnRole::Name].map(|role| self.cell(row, role));
        let is_label = matches!(labels, [Some(label), None, None] if starts_as_total(label))
            && self.roles.contains_key(&ColumnRole::Name);
        if has_total_as_key || is_label || (!has_key && row.filled().any(|(_, cell)| starts_as_total(cell))) {
            Some("a total")
        } else if row.filled().all(|(column, cell)| self.row.cell(column).is_some_and(|own| own.text == cell.text)) {
            Some("the headings again")
        } else if row.filled().count() == 1 && (row.width < self.row.width || !has_key || self.row.filled().count() > 2)
        {
            Some("a single cell")
        } else if !has_key && (!has(ColumnRole::Price) || labels.iter().all(Option::is_none)) {
            Some("no product with a price")
        } else {
            None
        }
    }
}

/// Returns a name for each column, which is the same in any spelling of its heading.
fn field_names(columns: &BTreeMap<usize, &str>, headings: &Headings) -> BTreeMap<usize, String> {
    // These names have a meaning, also for alerts.
    let mut taken: Vec<_> = ["sku", "gtin", "name", "price", "availability"].map(str::to_owned).into();
    taken.extend(headings.roles.contains_key(&ColumnRole::Availability).then(|| "stock".to_owned()));
    let mut names = BTreeMap::new();
    for (column, heading) in columns {
        let heading = fold(heading);
        let words: Vec<_> =
            heading.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        let name: String = if words.is_empty() {
            "unnamed".into()
        } else {
            words.join("_").chars().take(FIELD_NAME_LEN_MAX).collect()
        };
        let numbered = (2..).map(|number| format!("{name}_{number}"));
        let free = [name.clone()].into_iter().chain(numbered).find(|name| !taken.contains(name)).unwrap_or_default();
        taken.push(free.clone());
        names.insert(*column, free);
    }
    names
}

/// Returns the letters of a column, which counts from 0.
fn letter(column: usize) -> String {
    let last = ('A'..='Z').nth(column % 26).unwrap_or_default();
    if column < 26 { last.into() } else { format!("{}{last}", letter(column / 26 - 1)) }
}
