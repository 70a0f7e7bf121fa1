//! Reads an array of objects, or JSON Lines. Each object is a row, and the names of all members are the headings.

mod members;
mod records;

use std::collections::HashMap;

use symphony_model::feed::{ColumnRole, FeedSettings};

use self::records::Framing;
use super::encoding::Text;
use crate::{
    cell::{COLUMNS_MAX, Cell, Row, Step, Visitor, finish},
    refusal::{Refusal, excerpt},
    vocabulary::{compact, is_in},
};

const NO_OBJECT: &str = "it is no valid object of JSON: correct it; JSON has no NaN, and each name only once";

/// Members by which the APIs of shops say that 1299 means 12.99.
const MINOR_UNITS: &str = "centamount divisor currencyminorunit minorunit minorunits fractiondigits";

/// A text of JSON, with its columns.
pub(crate) struct JsonRecords {
    text: Text,
    framing: Framing,
    /// The column of each heading, in the order of their first values.
    columns: HashMap<String, usize>,
}

impl JsonRecords {
    /// Reads the whole text for its headings, because any object may have a further member.
    pub(crate) fn open(mut text: Text, settings: &FeedSettings) -> Result<Self, Refusal> {
        let framing = Framing::detect(&text.head()?)?;
        let mut columns = HashMap::new();
        let mut count = 0;
        let mut holds_objects = false;
        finish(framing.visit(text.reader()?, &mut |record| {
            count += usize::from(!record.is_empty());
            for (heading, cell) in members::cells(record).unwrap_or_default() {
                holds_objects |= cell.text.starts_with("[{");
                let next = columns.len();
                columns.entry(heading).or_insert(next);
            }
            if columns.len() > COLUMNS_MAX {
                let limit =
                    format!("the objects have more than the limit of {COLUMNS_MAX} different members: remove some");
                return Err(Refusal(limit).into());
            }
            Ok(())
        }))?;

        let is_wrapper = matches!(framing, Framing::Lines) && count == 1 && holds_objects;
        if columns.is_empty() || is_wrapper {
            return Err(records::other_shape());
        }
        refuse_minor_units(columns.keys(), settings)?;
        Ok(Self { text, framing, columns })
    }

    pub(crate) fn describe(&self) -> String {
        let name = match self.framing {
            Framing::Array => "JSON",
            Framing::Lines => "JSON Lines",
        };
        format!("{name}, {}", self.text.describe())
    }

    /// Visits the headings as row 1, and then the objects.
    pub(crate) fn visit(&mut self, visit: Visitor<'_>) -> Result<(), Refusal> {
        finish(self.visit_rows(visit))
    }

    fn visit_rows(&mut self, visit: Visitor<'_>) -> Step {
        let mut row = Row { number: 1, ..Row::default() };
        for (heading, column) in &self.columns {
            row.set(*column, Cell::from_text(heading))?;
        }
        row.pass_to(visit)?;

        row.is_record = true;
        self.framing.visit(self.text.reader()?, &mut |record| {
            row.number = row.number.saturating_add(1);
            let cells = members::cells(record);
            row.fault = cells.is_none().then_some(NO_OBJECT);
            if cells.is_none() {
                row.set(0, Cell::from_text(&excerpt(record)))?;
            }
            for (heading, cell) in cells.into_iter().flatten() {
                row.set(self.columns.get(&heading).copied().unwrap_or(COLUMNS_MAX), cell)?;
            }
            row.pass_to(visit)
        })
    }
}

fn refuse_minor_units<'a>(headings: impl Iterator<Item = &'a String>, settings: &FeedSettings) -> Result<(), Refusal> {
    let is_settled =
        settings.price_per.is_some() || settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty);
    let tells_units = |heading: &&String| heading.split('/').any(|name| is_in(MINOR_UNITS, &compact(name)));
    let Some(heading) = headings.filter(tells_units).min().filter(|_| !is_settled) else { return Ok(()) };
    Err(Refusal(format!("{:?} suggests prices in cents: set `price_per = 100`, or `1` to keep them", excerpt(heading))))
}
