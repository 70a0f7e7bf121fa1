//! Reads arrays of objects, or JSON Lines. Each object is a row, and the names of all members are the headings.
//!
//! - `document`, `records`: stream the text, and split it into objects.
//! - `envelope`: finds the array in an object around it.
//! - `currency`: recognises a currency there, and within a price.
//! - `members`: turns an object into cells.
//! - `survey`, `variants`: find the arrays within an object whose elements are rows, and split it into them.

mod currency;
mod document;
mod envelope;
mod members;
mod records;
mod survey;
mod variants;

use std::collections::{BTreeMap, HashMap};

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::FeedMemory;

use self::{envelope::Envelope, members::Member, records::Framing, survey::Survey, variants::Variants};
use super::{
    encoding::Text,
    outer_currency::{self, OuterCurrency},
};
use crate::{
    cell::{COLUMNS_MAX, Cell, Row, Step, Visitor, finish},
    columns::roles::role_of,
    refusal::{Refusal, excerpt, quoted},
    vocabulary::minor_units,
};

const NO_OBJECT: &str = "it is no valid object of JSON: correct it; JSON has no NaN, and each name only once";

/// A text of JSON, with its columns.
pub(crate) struct JsonRecords {
    text: Text,
    framing: Framing,
    variants: Variants,
    /// The path of variants with prices that are no rows.
    skipped_variants: Option<String>,
    /// The currencies around the arrays, by their paths. Empty if the rows have a column of currencies.
    currencies: BTreeMap<String, OuterCurrency>,
    /// The heading of the price, as far as it is known before the columns are chosen.
    price_heading: String,
    /// What an object around the rows states for all of them.
    shared: Vec<Member>,
    columns: Columns,
}

/// The headings of all rows.
#[derive(Default)]
struct Columns {
    /// The column of each heading, in the order of their first values.
    by_heading: HashMap<String, usize>,
    /// The first heading whose cell names a unit such as cents.
    minor_unit: Option<String>,
}

impl JsonRecords {
    /// Reads the whole text for its headings, because any object may have a further member.
    pub(crate) fn open(mut text: Text, settings: &FeedSettings, memory: &FeedMemory) -> Result<Self, Refusal> {
        let Envelope { framing, mut currencies, mut shared } = Envelope::find(&mut text, settings, memory)?;

        let mut survey = Survey::new(settings, memory);
        let mut columns = Columns::default();
        finish(framing.visit(text.reader()?, &mut |_, record| {
            let members = members::cells(record).unwrap_or_default();
            survey.add(&members);
            Ok(columns.add(&members)?)
        }))?;
        if columns.by_heading.is_empty() {
            return Err(records::other_shape());
        }

        let variants = survey.variants();
        if !variants.is_empty() {
            columns = Columns::default();
            finish(variants.visit(&mut text, &framing, &mut |_, row| Ok(columns.add(&row.unwrap_or_default())?)))?;
        }

        if columns.has_own(outer_currency::HEADING) {
            currencies.clear();
        } else if !currencies.is_empty() {
            columns.add(&[(outer_currency::HEADING.to_owned(), Cell::default())])?;
        }
        shared.retain(|(heading, _)| !columns.has_own(heading));
        columns.add(&shared)?;
        columns.refuse_minor_units(settings)?;

        let skipped_variants = survey.skipped_variants();
        let price_heading = settings.columns.get(&ColumnRole::Price).map_or("price", String::as_str).to_owned();
        Ok(Self { text, framing, variants, skipped_variants, currencies, price_heading, shared, columns })
    }

    /// Returns whether the variants within the objects are the rows.
    pub(crate) fn has_variants(&self) -> bool {
        !self.variants.is_empty()
    }

    /// Returns whether the text is one document, and not JSON Lines.
    pub(crate) fn is_one_document(&self) -> bool {
        matches!(self.framing, Framing::Arrays(_))
    }

    /// Returns the note about variants whose prices are not read.
    pub(crate) fn note(&self) -> Option<String> {
        let path = self.skipped_variants.as_ref()?;
        Some(format!("the prices of the variants are not read: set `sheet = {path:?}` to get an item for each variant"))
    }

    pub(crate) fn describe(&self) -> String {
        let (name, outer) = match &self.framing {
            Framing::Arrays(paths) => ("JSON", paths.as_slice()),
            Framing::Lines => ("JSON Lines", [].as_slice()),
        };
        let outer = outer.iter().map(String::as_str).filter(|path| !path.is_empty());
        let arrays = if self.has_variants() { quoted(self.variants.names()) } else { quoted(outer) };
        let rows = if arrays.is_empty() { String::new() } else { format!(" with a row for each of {arrays}") };
        format!("{name}{rows}, {}", self.text.describe())
    }

    /// Visits the headings as row 1, and then the objects.
    pub(crate) fn visit(&mut self, visit: Visitor<'_>) -> Result<(), Refusal> {
        finish(self.visit_rows(visit))
    }

    fn visit_rows(&mut self, visit: Visitor<'_>) -> Step {
        let columns = &self.columns.by_heading;
        let mut row = Row { number: 1, ..Row::default() };
        for (heading, column) in columns {
            row.set(*column, Cell::from_text(heading))?;
        }
        row.pass_to(visit)?;

        row.is_record = true;
        self.variants.visit(&mut self.text, &self.framing, &mut |array, members| {
            row.number = row.number.saturating_add(1);
            row.fault = members.is_err().then_some(NO_OBJECT);
            match members {
                Ok(members) => {
                    let is_empty = members.iter().all(|(_, cell)| cell.text.is_empty());
                    let shared = self.shared.iter().filter(|_| !is_empty).cloned();
                    let stated = self.currencies.get(array).filter(|_| !is_empty);
                    let within_price = || currency::within_price(&members, &self.price_heading);
                    let currency = stated.map(|stated| within_price().map_or_else(|| stated.cell(), Ok)).transpose()?;
                    let currency = currency.map(|cell| (outer_currency::HEADING.to_owned(), cell));
                    for (heading, cell) in members.into_iter().chain(currency).chain(shared) {
                        row.set(columns.get(&heading).copied().unwrap_or(COLUMNS_MAX), cell)?;
                    }
                }
                Err(text) => row.set(0, Cell::from_text(&excerpt(text)))?,
            }
            row.pass_to(visit)
        })
    }
}

impl Columns {
    fn add(&mut self, members: &[Member]) -> Result<(), Refusal> {
        for (heading, cell) in members {
            if !self.by_heading.contains_key(heading) {
                self.by_heading.insert(heading.clone(), self.by_heading.len());
            }
            if self.minor_unit.is_none() && minor_units::is_stated_in(heading, &cell.text) {
                self.minor_unit = Some(heading.clone());
            }
        }
        if self.by_heading.len() > COLUMNS_MAX {
            let limit = format!("the objects have more than the limit of {COLUMNS_MAX} different members: remove some");
            return Err(Refusal(limit));
        }
        Ok(())
    }

    /// Returns whether the rows have this heading, or one with its role.
    fn has_own(&self, heading: &str) -> bool {
        let role = role_of(heading);
        self.by_heading.keys().any(|own| own == heading || (role.is_some() && role_of(own) == role))
    }

    fn refuse_minor_units(&self, settings: &FeedSettings) -> Result<(), Refusal> {
        if settings.price_per.is_some() || settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty) {
            return Ok(());
        }
        let marker = self.by_heading.keys().filter(|heading| minor_units::is_marker(heading)).min();
        marker.or(self.minor_unit.as_ref()).map_or(Ok(()), |heading| Err(minor_units::question(heading)))
    }
}
