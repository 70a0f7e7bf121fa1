//! Detects the layout of a list: the meaning of each column, and the notation of the prices.
//!
//! The currency of a price comes from its cell, its number format or the column of currencies. Otherwise it comes from
//! the heading, the setting, the title rows, a note, or the other cells, in this order.

mod number_columns;
pub(crate) mod skipped_rows;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use symphony_extract::locale::Sign;
use symphony_model::lists::{FeedMemory, HeadingField, ListColumn, ListReading};
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    number::NumberColumns,
};

use self::number_columns::NumberSurvey;
pub(crate) use self::number_columns::SeparatorEvidence;
use super::{
    currency_choice,
    dates::DateColumns,
    export_time::ExportTimes,
    field_names,
    headings::Headings,
    inference,
    key::{self, Key, Roles},
    lines::{self, Section},
    price_choice::{self, PriceChoice},
    released_headings,
    roles::{letter, role_of},
    sample::Sample,
    stock_choice,
};
use crate::{
    cell::{COLUMNS_MAX, Cell, Row},
    formats::table::{Table, View},
    memo::Memo,
    outline::terms::Terms,
    refusal::{Refusal, excerpt},
    remarks::Remarks,
    values::{
        date::Calendar,
        number::SurveyedColumn,
        price::{PriceColumn, PriceStatistics, amount_of},
        stock::{self, ParsedStock},
    },
    vocabulary::price_heading::{PriceHeading, currency_of_sentence},
};

/// Most rows of a list. Empty ones do not count.
pub(crate) const LIST_ROWS_MAX: usize = 2_000_000;

/// The layout of a list.
#[derive(Debug)]
pub(crate) struct Layout {
    pub(crate) feed: String,
    pub(crate) headings: Headings,
    pub(crate) sample: Sample,
    /// The columns whose cells become the field of their role.
    pub(crate) roles: Roles,
    /// The names of the fields of the other columns.
    pub(crate) others: BTreeMap<usize, String>,
    /// The same in the order of the names, which is that of an item's fields.
    pub(crate) others_by_name: BTreeSet<(String, usize)>,
    /// The same with their headings, and with the columns that are left out.
    fields: Vec<HeadingField>,
    pub(crate) key: Key,
    pub(crate) price: Option<PriceChoice>,
    pub(crate) prices: PriceColumn,
    /// The notations in the other columns, by the names of their fields.
    surveyed: BTreeMap<String, SurveyedColumn>,
    /// The surveyed columns that have numbers. Empty until [`Layout::decide_numbers`] has run.
    pub(crate) numbers: NumberColumns,
    /// The columns that may name the currency of the price, but are not used for that.
    pub(crate) possible_currencies: Vec<usize>,
    pub(crate) dates: DateColumns,
    /// The names of the fields with the time of export.
    pub(crate) export_times: Vec<String>,
    /// The statements of titles and notes about the prices.
    pub(crate) terms: Terms,
    /// See [`ListReading::confirmed_currency`].
    confirmed_currency: Option<String>,
    pub(crate) calendar: Calendar,
    /// What the texts in the columns of the stock say.
    pub(crate) stocks: Memo<ParsedStock>,
    /// Whether a row has several blocks side by side.
    pub(crate) has_blocks: bool,
    /// Most cells that a row of a text file may have.
    pub(crate) width_max: usize,
    /// The number of the first row that follows an empty row, below the last price.
    pub(crate) footer: Option<u32>,
    /// The number of lines below the headings.
    pub(crate) lines: usize,
    /// The number of the last row.
    pub(crate) last_row: u32,
}

/// What the reading of a list depends on, besides its file.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) settings: &'a FeedSettings,
    pub(crate) memory: &'a FeedMemory,
    pub(crate) now_ms: i64,
}

impl Layout {
    /// Finds the layout from the headings and up to `row_limit` rows.
    pub(crate) fn detect(
        table: &mut Table,
        view: &View,
        mut headings: Headings,
        first_rows: &[Row],
        context: Context<'_>,
        row_limit: usize,
        remarks: &mut Remarks,
    ) -> Result<Self, Refusal> {
        let Context { settings, memory, now_ms } = context;
        headings.empty_key_cells = key::empty_cells(&headings, memory);
        let sample = Sample::take(table, view, &headings, row_limit)?;
        let price = price_choice::choose(&headings, &sample, settings, remarks)?;
        let mut roles = headings.candidates.best();
        roles.retain(|role, _| {
            *role == ColumnRole::Url || (*role == ColumnRole::Currency && !headings.is_without_price)
        });
        roles.extend(price.as_ref().map(|price| (ColumnRole::Price, price.column)));
        let key = Key::choose(&headings, &sample, settings, memory, &mut roles, remarks);
        stock_choice::choose(&headings, &sample, settings, memory, &key, &mut roles, remarks);
        inference::report(&headings, &roles, remarks);
        let possible_currencies =
            price.as_ref().map(|it| currency_choice::choose(&headings, &sample, settings, it, &mut roles, remarks));

        let dates = DateColumns::find(&headings, &sample, price.as_ref());
        let filled_dates = dates.sale_columns().filter(|column| sample.counts(*column).filled > 0);
        let names: Vec<_> = filled_dates.map(|column| headings.name_of(column)).collect();
        if !names.is_empty() {
            remarks.note(format!("a sale price counts only within the dates in column {}", names.join(" and ")));
        }

        let block_len = lines::blocks(&headings).get(1).copied();
        let mut layout = Self {
            feed: settings.name.clone(),
            width_max: if settings.trailing_separator && !headings.parts.is_empty() {
                headings.row.width.max(headings.row.cells.len() + 1)
            } else {
                sample.shapes.width_max(&headings)
            },
            has_blocks: block_len.is_some(),
            prices: PriceStatistics::default().decide(None, [].into_iter()),
            surveyed: BTreeMap::new(),
            numbers: NumberColumns::default(),
            others: BTreeMap::new(),
            others_by_name: BTreeSet::new(),
            fields: Vec::new(),
            possible_currencies: possible_currencies.unwrap_or_default(),
            dates,
            calendar: Calendar::new(now_ms),
            stocks: Memo::default(),
            export_times: Vec::new(),
            terms: Terms::from_titles(first_rows, &headings, view),
            confirmed_currency: None,
            last_row: 0,
            footer: None,
            lines: 0,
            headings,
            sample,
            roles,
            key,
            price,
        };
        layout.check_ignored(settings, remarks)?;
        let numbers = layout.read_columns(table, view, context, row_limit, remarks)?;
        layout.others.retain(|column, _| block_len.is_none_or(|len| *column < len));
        layout.others_by_name = layout.others.iter().map(|(column, name)| (name.clone(), *column)).collect();
        layout.surveyed = numbers.finish(&layout, context, remarks);
        Ok(layout)
    }

    /// Returns the cell of a role, unless it is empty.
    pub(crate) fn cell<'r>(&self, row: &'r Row, role: ColumnRole) -> Option<&'r Cell> {
        row.cell(*self.roles.get(&role)?)
    }

    /// Returns whether the column of the availability only says yes or no.
    pub(crate) fn has_flag(&self) -> bool {
        let is_question = |column: &usize| stock::is_question(self.headings.text(*column));
        self.roles.contains_key(&ColumnRole::Stock)
            || self.roles.get(&ColumnRole::Availability).is_some_and(is_question)
    }

    /// Returns the cells of a row that may give its price, with their columns, the best first.
    pub(crate) fn price_cells<'r>(&self, row: &'r Row) -> impl Iterator<Item = (usize, &'r Cell)> + use<'r> {
        let columns = self.price.as_ref().map(|it| [it.sale, Some(it.column), it.fallback]);
        columns.into_iter().flatten().flatten().filter_map(|column| Some((column, row.cell(column)?)))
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
    pub(crate) fn reading(&self) -> ListReading {
        let extra =
            self.price.iter().flat_map(|it| [(ColumnRole::SalePrice, it.sale), (ColumnRole::PriceUnit, it.unit)]);
        let roles = self.roles.clone().into_iter().chain(extra.filter_map(|(role, column)| Some((role, column?))));
        let heading = |column| self.headings.row.cell(column).map_or_else(|| letter(column), |it| excerpt(&it.text));
        let inferred = self.headings.inferred_in(&self.roles);
        ListReading {
            inferred: inferred.map(|it| (it.role.name().to_owned(), self.headings.setting(it.column))).collect(),
            headings: roles.map(|(role, column)| (role.name().to_owned(), heading(column))).collect(),
            fields: Some(self.fields.clone()),
            key: self.key.describe(&self.headings),
            decimal: self.prices.separator().map(|it| it.mark().to_string()),
            divisor: self.price.as_ref().map(|it| it.scale.divisor()).filter(|divisor| *divisor > 1),
            confirmed_currency: self.confirmed_currency.clone(),
            ..ListReading::default()
        }
    }

    /// Refuses to leave out a column that is needed, and reports entries of `ignore` that may miss their column.
    fn check_ignored(&self, settings: &FeedSettings, remarks: &mut Remarks) -> Result<(), Refusal> {
        for heading in &settings.ignore {
            match self.headings.column(heading) {
                None => remarks.note(format!("`ignore` names {heading:?}, but there is no such column")),
                Some(column)
                    if self.key.columns().any(|it| it == column) || self.headings.candidates.contains(column) =>
                {
                    return Err(Refusal(format!(
                        "the column {heading:?} identifies the items or is named in `columns`: remove it from `ignore`"
                    )));
                }
                // The supplier may have inserted a column at this letter.
                Some(column) if letter(column) == *heading => {
                    if let Some(own) = self.headings.ignored.get(&column).filter(|it| PriceHeading::parse(it).is_some())
                    {
                        remarks.warn(format!(
                            "the prices under {own:?} are left out: confirm that with this heading in `ignore`"
                        ));
                    }
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// Finds out what only all rows can tell: the form of the prices, the columns in use, and where the table ends.
    /// Returns the notations of the numbers.
    fn read_columns(
        &mut self,
        table: &mut Table,
        view: &View,
        Context { settings, memory, .. }: Context<'_>,
        row_limit: usize,
        remarks: &mut Remarks,
    ) -> Result<NumberSurvey, Refusal> {
        let mut terms = std::mem::take(&mut self.terms);
        if let Some(price) = &self.price {
            terms.add_heading(self.headings.text(price.column));
        }
        let mut export_times = ExportTimes::new(self, settings);
        let mut last_row = 0;
        let mut statistics = PriceStatistics::default();
        let mut numbers = NumberSurvey::new(self, settings);
        let mut lines = 0;
        let mut footer = None;
        let mut has_prices = false;
        let headings = &self.headings;
        let mut note_sign = None;
        let mut is_filled = [false; COLUMNS_MAX];
        let len = if headings.parts.is_empty() { self.width_max } else { headings.row.width };
        lines::visit(table, view, headings, |line| {
            let row = line.row;
            footer = footer.or(line.follows_gap.then_some(row.number));
            let is_in_place = line.section == Section::Table && row.fault.is_none();
            if is_in_place && self.skip_reason(row).is_some() {
                note_sign = note_sign.or_else(|| currency_of_sentence(&row.filled().next()?.1.text));
                terms.add_note(row);
            } else if is_in_place {
                export_times.add(row, &self.calendar);
                numbers.add(self, row);
                for (_, cell) in self.price_cells(row) {
                    if let Some(written) = amount_of(cell) {
                        statistics.add(&written, self.cell(row, ColumnRole::Currency));
                        footer = None;
                        has_prices = true;
                    }
                }
                let cells = row.cells.iter().take(if row.width == 0 { COLUMNS_MAX } else { len });
                for (is_filled, cell) in is_filled.iter_mut().zip(cells) {
                    *is_filled |= !cell.text.is_empty();
                }
            }
            lines += 1;
            last_row = row.number;
            if lines > LIST_ROWS_MAX.min(row_limit) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;

        terms.read_notes();

        // The setting tells which dollars "Price ($)" means, but does not make euros of them.
        let heading_sign = self.price.as_ref().and_then(|it| it.sign);
        let currency = settings.currency.as_deref().and_then(|code| code.parse().ok());
        let currency = currency
            .filter(|it| heading_sign.is_none_or(|sign| sign.only_currency().is_some() || sign.stands_for(*it)));
        let stated = terms.currency();
        let is_stated = stated.zip(currency).map(|(sign, set)| sign.stands_for(set));
        // The setting `currency` is confirmed once a title or a note has stated the same currency. If a later list states
        // another one, that overrules the setting.
        let was_confirmed = memory.reading().is_some_and(|last| last.confirmed_currency == settings.currency);
        self.confirmed_currency = settings.currency.clone().filter(|_| was_confirmed || is_stated == Some(true));
        let overruling = stated.filter(|_| was_confirmed && is_stated == Some(false));
        let set_sign = overruling.or(currency.map(Sign::from_currency));
        let signs = [heading_sign, set_sign, headings.title_sign, note_sign];
        let filled = is_filled.into_iter().enumerate().filter(|(_, is_filled)| *is_filled);
        let mut used: BTreeMap<usize, &str> = filled.map(|(column, _)| (column, "")).collect();
        used.extend(headings.row.filled().map(|(column, cell)| (column, &*cell.text)));
        let taken = self.columns_without_text(settings);
        used.retain(|column, _| !taken.contains(column));
        // The second "Note" stays `note_2` when the first is left out.
        used.extend(headings.ignored.iter().map(|(column, heading)| (*column, heading.as_str())));
        let fields = field_names::choose(&used, &self.roles, memory);
        self.others = fields.iter().map(|(column, named)| (*column, named.field.clone())).collect();
        self.fields = fields.into_values().collect();
        self.others.retain(|column, _| !headings.ignored.contains_key(column));
        self.prices = statistics.decide(settings.separator(), signs.into_iter().flatten());
        self.lines = lines;
        self.footer = footer.filter(|_| has_prices);
        self.last_row = last_row;
        self.terms = terms;

        for column in export_times.finish(self, settings) {
            self.export_times.extend(self.others.get(&column).cloned());
            remarks.note(format!(
                "column {} is the time of export, which alone changes no item: `columns.export_time = \"\"` compares it",
                self.headings.name_of(column)
            ));
        }
        Ok(numbers)
    }

    /// Returns the columns that only serve their role. The others become text fields.
    fn columns_without_text(&self, settings: &FeedSettings) -> Vec<usize> {
        let mut columns = Vec::new();
        let headings = &self.headings;
        let released = released_headings::released_columns(&headings.row, settings);
        for (role, column) in &self.roles {
            // A column that an earlier release has stored as a text keeps that field.
            let stays_text = match role {
                // The field `availability` has only the meaning of a flag, and not its cell.
                ColumnRole::Availability if headings.is_without_price && self.has_flag() => true,
                _ if settings.columns.contains_key(role) => false,
                ColumnRole::Price => {
                    released.is_some()
                        && released_headings::released_price(&headings.row).is_some_and(|it| it != *column)
                }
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
