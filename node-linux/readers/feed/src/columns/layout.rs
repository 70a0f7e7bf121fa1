//! The layout of a sheet: the meaning of each column, and the notation of its numbers.

mod number_columns;

use std::collections::{BTreeMap, BTreeSet};

use symphony_model::lists::{FeedMemory, HeadingField, ListColumn, ListReading};
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    number::{NumberColumns, Separator},
};

pub use self::number_columns::NumberSurvey;
pub(crate) use self::number_columns::SeparatorEvidence;
use super::{
    dates::{self, DateColumn},
    headings::Headings,
    key::{self, Key, Roles},
    lines, released_headings,
    roles::{letter, role_of},
    sample::Sample,
};
use crate::{
    cell::{Cell, Row},
    memo::Memo,
    refusal::excerpt,
    values::{
        date::Calendar,
        number::SurveyedColumn,
        stock::{self, ParsedStock},
    },
};

/// Most rows of a list. Empty ones do not count.
pub(crate) const LIST_ROWS_MAX: usize = 2_000_000;

/// The layout of a sheet. A [`super::survey::SheetSurvey`] fills it in.
#[derive(Debug)]
pub struct Layout {
    pub(crate) feed: String,
    /// The headings, with the columns that may have each role.
    pub headings: Headings,
    /// Statistics on the first rows.
    pub sample: Sample,
    /// The columns whose cells become the field of their role.
    pub roles: Roles,
    /// The names of the fields of the other columns.
    pub others: BTreeMap<usize, String>,
    /// The same in the order of the names, which is that of an item's fields.
    pub(crate) others_by_name: BTreeSet<(String, usize)>,
    /// The same with their headings, and with the columns that are left out.
    pub(super) fields: Vec<HeadingField>,
    /// The columns that identify an item.
    pub key: Key,
    /// The columns from which an application reads the amount of an item, the best first.
    pub money_columns: Vec<usize>,
    /// Whether the column with the role `price` also becomes a text field.
    pub keeps_money_as_text: bool,
    /// The fields that an application adds beside those of the roles.
    pub more_fields: Vec<&'static str>,
    /// The decimal separator of the settings, or the one that an application has found in its amounts.
    pub separator: Option<Separator>,
    /// The notations in the other columns, by the names of their fields.
    pub(super) surveyed: BTreeMap<String, SurveyedColumn>,
    /// The surveyed columns that have numbers. Empty until [`Layout::decide_numbers`] has run.
    pub(crate) numbers: NumberColumns,
    /// The columns that say from when the goods of a row are available.
    pub available_from: Vec<DateColumn>,
    /// The names of the fields with the time of export.
    pub(crate) export_times: Vec<String>,
    /// The time with which dates are compared.
    pub calendar: Calendar,
    /// What the texts in the columns of the stock say.
    pub(crate) stocks: Memo<ParsedStock>,
    /// The number of columns in a block, if a row has several side by side.
    pub block_len: Option<usize>,
    /// Most cells that a row of a text file may have.
    pub(crate) width_max: usize,
    /// The number of lines below the headings.
    pub(crate) lines: usize,
    /// The number of the last row.
    pub(crate) last_row: u32,
}

/// What the reading of a list depends on, besides its file.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The settings of the feed.
    pub settings: &'a FeedSettings,
    /// What the feed knows of its earlier lists.
    pub memory: &'a FeedMemory,
    pub(crate) now_ms: i64,
}

impl Layout {
    /// Returns a layout in which only the URL has its role.
    pub(super) fn new(headings: Headings, sample: Sample, Context { settings, now_ms, .. }: Context<'_>) -> Self {
        let width_max = if settings.trailing_separator && !headings.parts.is_empty() {
            headings.row.width.max(headings.row.cells.len() + 1)
        } else {
            sample.shapes.width_max(&headings)
        };
        let url = headings.candidates.for_role(ColumnRole::Url).first();
        Self {
            feed: settings.name.clone(),
            roles: url.map(|column| (ColumnRole::Url, *column)).into_iter().collect(),
            others: BTreeMap::new(),
            others_by_name: BTreeSet::new(),
            fields: Vec::new(),
            key: Key::default(),
            money_columns: Vec::new(),
            keeps_money_as_text: false,
            more_fields: Vec::new(),
            separator: settings.separator(),
            surveyed: BTreeMap::new(),
            numbers: NumberColumns::default(),
            available_from: dates::available_from(&headings, &sample),
            export_times: Vec::new(),
            calendar: Calendar::new(now_ms),
            stocks: Memo::default(),
            block_len: lines::blocks(&headings).get(1).copied(),
            width_max,
            lines: 0,
            last_row: 0,
            headings,
            sample,
        }
    }

    /// Returns the cell of a role, unless it is empty.
    pub fn cell<'r>(&self, row: &'r Row, role: ColumnRole) -> Option<&'r Cell> {
        row.cell(*self.roles.get(&role)?)
    }

    /// Returns the same with its column.
    pub fn cell_with_column<'r>(&self, row: &'r Row, role: ColumnRole) -> Option<(usize, &'r Cell)> {
        self.roles.get(&role).and_then(|column| Some((*column, row.cell(*column)?)))
    }

    /// Returns the filled cells that identify a row.
    pub fn key_cells<'r>(&self, row: &'r Row) -> impl Iterator<Item = &'r Cell> {
        self.key.columns_in(row).filter_map(|column| row.cell(column))
    }

    /// Returns the filled cells of the [`Self::money_columns`], with their columns.
    pub fn money_cells<'r>(&self, row: &'r Row) -> impl Iterator<Item = (usize, &'r Cell)> {
        self.money_columns.iter().filter_map(|column| Some((*column, row.cell(*column)?)))
    }

    /// Returns whether the column of the availability only says yes or no.
    pub(crate) fn has_flag(&self) -> bool {
        let is_question = |column: &usize| stock::is_question(self.headings.text(*column));
        self.roles.contains_key(&ColumnRole::Stock)
            || self.roles.get(&ColumnRole::Availability).is_some_and(is_question)
    }

    /// Returns the names of the fields that may tell the variants of an article apart, such as a size.
    pub(crate) fn detail_fields(&self) -> impl Iterator<Item = String> {
        let is_steady = |column: &usize| self.sample.counts(*column).dates + self.sample.counts(*column).cents == 0;
        let columns = self.headings.variants.iter().copied().chain(self.headings.attributes().filter(is_steady));
        columns.filter_map(|column| self.others.get(&column).cloned())
    }

    /// Returns the columns for the report.
    pub(crate) fn columns(&self) -> Vec<ListColumn> {
        let roles = self.roles.iter().map(|(role, column)| (*column, role.name()));
        let all: BTreeMap<_, _> =
            self.others.iter().map(|(column, name)| (*column, name.as_str())).chain(roles).collect();
        let describe = |(column, field): (usize, &str)| ListColumn {
            letter: letter(column),
            heading: excerpt(self.headings.text(column)),
            field: field.to_owned(),
        };
        all.into_iter().map(describe).collect()
    }

    /// Returns what the feed remembers of the columns.
    pub fn reading(&self) -> ListReading {
        let inferred = self.headings.inferred_in(&self.roles);
        ListReading {
            inferred: inferred.map(|it| (it.role.name().to_owned(), self.headings.setting(it.column))).collect(),
            headings: self
                .roles
                .iter()
                .map(|(role, column)| (role.name().to_owned(), self.headings.label(*column)))
                .collect(),
            fields: Some(self.fields.clone()),
            key: self.key.describe(&self.headings),
            decimal: self.separator.map(|it| it.mark().to_string()),
            ..ListReading::default()
        }
    }

    /// Returns the columns that only serve their role. The others become text fields.
    pub(super) fn columns_without_text(&self, settings: &FeedSettings) -> Vec<usize> {
        let mut columns = Vec::new();
        let headings = &self.headings;
        let released = released_headings::released_columns(&headings.row, settings);
        for (role, column) in &self.roles {
            // A column that an earlier release has stored as a text keeps that field.
            let stays_text = match role {
                // The field `availability` has only the meaning of a flag, and not its cell.
                ColumnRole::Availability if headings.is_plain && self.has_flag() => true,
                _ if settings.columns.contains_key(role) => false,
                ColumnRole::Price => released.is_some() && self.keeps_money_as_text,
                _ if role_of(headings.text(*column)).is_none() => true,
                _ => released.as_ref().is_some_and(|columns| !columns.contains(column)),
            };
            // A manufacturer's number that is the key also stays under its heading, by which products are matched.
            let is_mpn = *role == ColumnRole::Sku && !key::is_article_number(headings, *column);
            if !is_mpn && !stays_text {
                columns.push(*column);
            }
        }
        columns
    }
}
