//! Finds the columns of a list that hold numbers, apart from the price.

use std::collections::BTreeMap;

use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    number::{ColumnContent, NumberColumn, NumberColumns, Separator},
};

use super::{Context, Layout};
use crate::{
    cell::{COLUMNS_MAX, Row},
    columns::roles::{self, role_of},
    formats::table::View,
    remarks::Remarks,
    rows::stock::STOCK_FIELD,
    values::number::{Hints, NumberStatistics, Separators, SurveyedColumn},
    vocabulary::{CODES, hint::NumberHeading},
};

/// The notations in the rows of a list.
pub struct NumberSurvey {
    columns: Vec<NumberStatistics>,
    /// The columns whose cells are not counted, because they become no field with numbers.
    skipped: [bool; COLUMNS_MAX],
    /// The cells that become the field of the stock, which two columns may share.
    stock: NumberStatistics,
}

/// The decimal separators that some columns show, by how far those columns can be trusted.
#[derive(Clone, Copy, Default)]
pub(crate) struct SeparatorEvidence {
    /// The separators of the prices, and of columns that hold quantities.
    certain: Separators,
    /// The separators of cells such as `28.11`, which may be a day. They can only contradict the certain ones.
    possible: Separators,
}

impl SeparatorEvidence {
    pub(crate) fn union(self, other: Self) -> Self {
        Self { certain: self.certain.union(other.certain), possible: self.possible.union(other.possible) }
    }

    fn separator(self) -> Option<Separator> {
        self.certain.only().filter(|separator| !self.possible.has(separator.other()))
    }
}

impl NumberSurvey {
    pub(crate) fn new(layout: &Layout, settings: &FeedSettings) -> Self {
        let named: Vec<_> = settings.number_columns.iter().filter_map(|it| layout.headings.column(it)).collect();
        let identifiers = layout.identifiers().filter(|column| !named.contains(column));
        let ignored = layout.headings.ignored.keys().copied();
        let skipped: Vec<_> = identifiers.chain(ignored).chain(layout.columns_without_text(settings)).collect();
        let skipped = std::array::from_fn(|column| skipped.contains(&column));
        Self { columns: Vec::new(), skipped, stock: NumberStatistics::default() }
    }

    pub(crate) fn add(&mut self, layout: &Layout, row: &Row) {
        self.columns.resize_with(self.columns.len().max(row.cells.len()), NumberStatistics::default);
        for ((statistics, cell), is_skipped) in self.columns.iter_mut().zip(&row.cells).zip(&self.skipped) {
            if !is_skipped {
                statistics.add(cell);
            }
        }

        let stock = layout.cell(row, ColumnRole::Stock).or_else(|| layout.cell(row, ColumnRole::Availability));
        if let Some(cell) = stock {
            self.stock.add_stock(cell);
        }
    }

    /// Returns the columns by the names of their fields, once the `layout` has those.
    pub(crate) fn finish(
        self,
        layout: &Layout,
        Context { settings, memory, .. }: Context<'_>,
        remarks: &mut Remarks,
    ) -> BTreeMap<String, SurveyedColumn> {
        let named = layout.named_number_columns(settings, remarks);
        let last = memory.reading().and_then(|last| last.sheet_numbers.as_ref().or(last.numbers.as_ref()));
        // Release 0.2.5 has stored only the columns that it exported as numbers.
        let lacks_texts = last.is_some() && memory.reading().is_some_and(|last| last.export_cells.is_none());

        let mut surveyed = BTreeMap::new();
        let mut add = |column: usize, field: &str, heading, statistics: NumberStatistics| {
            let name = layout.headings.name_of(column);
            let mut last = last.and_then(|last| last.0.get(field)).cloned();
            if last.is_none() && lacks_texts && statistics.has_numbers() {
                last = Some(NumberColumn { content: ColumnContent::Codes, ..NumberColumn::default() });
            }
            let is_set_to_numbers = named.contains(&column);
            surveyed.insert(field.to_owned(), SurveyedColumn { name, heading, is_set_to_numbers, statistics, last });
        };
        let may_have_numbers = |column: usize| self.skipped.get(column) != Some(&true);
        for (column, field) in layout.others.iter().filter(|(column, _)| may_have_numbers(**column)) {
            let heading = NumberHeading::from_heading(layout.headings.text(*column));
            add(*column, field, heading, self.columns.get(*column).cloned().unwrap_or_default());
        }
        if let Some(column) =
            layout.roles.get(&ColumnRole::Stock).or_else(|| layout.roles.get(&ColumnRole::Availability))
        {
            add(*column, STOCK_FIELD, NumberHeading::Stock, self.stock);
        }
        surveyed
    }
}

impl Layout {
    /// Returns the separators that the prices and the other columns show, apart from the field `except`.
    pub(crate) fn evidence(&self, except: Option<&str>) -> SeparatorEvidence {
        let mut evidence = SeparatorEvidence::default();
        evidence.certain.add(self.separator);
        for (_, column) in self.surveyed.iter().filter(|(field, _)| Some(field.as_str()) != except) {
            let kind = if column.proves_separator() { &mut evidence.certain } else { &mut evidence.possible };
            *kind = kind.union(column.evidence());
        }
        evidence
    }

    /// Decides how the columns are read.
    pub(crate) fn decide_numbers(&mut self, view: &View, other_sheets: SeparatorEvidence, settings: &FeedSettings) {
        let decide = |(field, column): (&String, &SurveyedColumn)| {
            let mut of_sheet = self.evidence(Some(field));
            // Where commas separate the cells, `20.5` is evidence enough. The stock needs more, because its number is stored.
            if matches!(view, View::Separated(b',')) && column.heading != NumberHeading::Stock {
                of_sheet.certain = of_sheet.certain.union(of_sheet.possible);
            }

            let hints = Hints {
                setting: settings.separator(),
                prices: self.separator,
                columns: of_sheet.separator().or_else(|| of_sheet.union(other_sheets).separator()),
                changes_only: settings.changes_only,
            };
            Some((field.clone(), column.decide(hints)?))
        };
        self.numbers = NumberColumns(self.surveyed.iter().filter_map(decide).collect());
    }

    /// Returns the columns that the setting `number_columns` names, and reports its entries that have no effect.
    fn named_number_columns(&self, settings: &FeedSettings, remarks: &mut Remarks) -> Vec<usize> {
        const NUMBER_ROLES: [ColumnRole; 3] = [ColumnRole::Price, ColumnRole::Stock, ColumnRole::Availability];
        let has_number_role = |column| NUMBER_ROLES.iter().any(|role| self.roles.get(role) == Some(&column));

        let mut named = Vec::new();
        for heading in &settings.number_columns {
            match self.headings.column(heading) {
                Some(column) if self.others.contains_key(&column) || has_number_role(column) => named.push(column),
                Some(_) => remarks.note(format!(
                    "`number_columns` names {heading:?}, but that column is left out, or has a purpose such as `sku`"
                )),
                None => remarks.note(format!("`number_columns` names {heading:?}, but there is no such column")),
            }
        }
        named
    }

    /// Returns the columns that name things. Their `1.10` is no 1.1.
    fn identifiers(&self) -> impl Iterator<Item = usize> {
        let is_number = |heading: &str| matches!(role_of(heading), Some(ColumnRole::Sku | ColumnRole::Gtin));
        let numbers = self.headings.row.filled().filter(move |(_, cell)| is_number(&cell.text));
        self.key.columns().chain(numbers.map(|(column, _)| column)).chain(roles::find_all(&self.headings.row, CODES))
    }
}
