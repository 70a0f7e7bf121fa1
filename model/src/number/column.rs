//! The columns of a table that hold numbers.
//!
//! An item keeps the texts of its cells. Its feed remembers how each column is read.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Decimal, NumberText};
use crate::{
    change::{FieldChange, NumberChange},
    item::nested,
};

/// The columns of a feed that hold numbers, by the names of their fields. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NumberColumns(pub BTreeMap<String, NumberColumn>);

/// How the cells of a column are read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NumberColumn {
    /// Its decimal separator, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decimal: Option<Decimal>,
    /// The units that follow its numbers, as in the stock `12,5 kg`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub units: Vec<String>,
    /// The problem and its remedy, if it has ambiguous cells and no known separator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// The columns of a list that is being stored, and those of the list before it.
#[derive(Clone, Debug, Default)]
pub struct ListNumbers {
    /// The columns of the new values.
    pub new: NumberColumns,
    /// The columns of the stored values. A supplier may change its notation between two lists.
    pub old: NumberColumns,
}

impl NumberColumns {
    /// No columns, as for the items that come from no table.
    pub const NONE: &Self = &Self(BTreeMap::new());

    /// Returns the number in the value of a field.
    pub fn number(&self, field: &str, value: &Value) -> Option<f64> {
        self.number_by_column(field, value).or_else(|| nested::number(value))
    }

    /// Returns a cell as JSON writes its number, for an export. Returns none if the cell stays a text.
    pub fn exported(&self, field: &str, cell: &str) -> Option<String> {
        let column = self.0.get(field)?;
        column.parse(cell).filter(|number| !number.is_code())?.to_json(column.decimal)
    }

    /// Returns the problems of the ambiguous columns, with the names of their fields.
    pub fn problems(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().filter_map(|(field, column)| Some((field.as_str(), column.problem.as_deref()?)))
    }

    /// Adds the columns of another sheet of the same list.
    pub fn add_sheet(&mut self, sheet: &Self) {
        for (field, other) in &sheet.0 {
            let column = self.0.entry(field.clone()).or_insert_with(|| other.clone());
            column.decimal = column.decimal.or(other.decimal);
            column.problem = column.problem.take().or_else(|| other.problem.clone());
            if column.decimal.zip(other.decimal).is_some_and(|(own, other)| own != other) {
                column.decimal = None;
            }
        }
    }

    /// Adds the columns that only an `earlier` list has had. Their problems have ended with that list.
    pub fn add_earlier(&mut self, earlier: &Self) {
        for (field, column) in &earlier.0 {
            self.0.entry(field.clone()).or_insert_with(|| NumberColumn { problem: None, ..column.clone() });
        }
    }

    /// Returns the number in a text that cannot be read without its column.
    fn number_by_column(&self, field: &str, value: &Value) -> Option<f64> {
        let column = self.0.get(field)?;
        let cell = value.as_str().filter(|cell| NumberText::parse(cell).is_none_or(|number| number.is_ambiguous()))?;
        column.parse(cell)?.to_json(column.decimal)?.parse().ok()
    }
}

impl NumberColumn {
    fn parse<'a>(&self, cell: &'a str) -> Option<NumberText<'a>> {
        let without_unit = |unit: &String| NumberText::parse(cell.strip_suffix(unit.as_str())?.trim_end());
        NumberText::parse(cell).or_else(|| self.units.iter().find_map(without_unit))
    }
}

impl ListNumbers {
    /// Returns the numbers of the changed fields whose texts cannot be read without their columns.
    pub(crate) fn of_changed(&self, fields: &BTreeMap<String, FieldChange>) -> BTreeMap<String, NumberChange> {
        let numbers = |(name, field): (&String, &FieldChange)| {
            // The list before may have left the separator open, or an earlier release may have read it.
            let is_old_known = self.old.0.get(name).is_some_and(|column| column.decimal.is_some());
            let old_columns = if is_old_known { &self.old } else { &self.new };

            let old = field.old.as_ref().and_then(|value| old_columns.number_by_column(name, value));
            let new = field.new.as_ref().and_then(|value| self.new.number_by_column(name, value));
            (old.is_some() || new.is_some()).then(|| (name.clone(), NumberChange { old, new }))
        };
        fields.iter().filter_map(numbers).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn weight(column: &Value) -> NumberColumns {
        serde_json::from_value(json!({"weight": column})).unwrap()
    }

    #[test]
    fn only_the_numbers_of_a_known_column_are_exported_as_numbers() {
        let columns = weight(&json!({"decimal": ",", "units": ["kg"]}));
        let cells = ["-10,40", "1.250", "12,5 kg", "0815", "-1+2", "3 weeks"];
        let exported = cells.map(|cell| columns.exported("weight", cell).unwrap_or_default());
        assert_eq!(exported, ["-10.40", "1250", "12.5", "", "", ""]);
        assert_eq!(columns.exported("sku", "4711"), None);
        assert_eq!(weight(&json!({})).exported("weight", "1.250"), None);
    }

    #[test]
    fn an_old_value_is_read_with_the_separator_of_its_own_list() {
        let fields = BTreeMap::from([(
            "weight".to_owned(),
            FieldChange { old: Some("1.250".into()), new: Some("1.300".into()) },
        )]);
        let read = |old: Value| {
            let list = ListNumbers { old: weight(&old), new: weight(&json!({"decimal": ","})) };
            list.of_changed(&fields)["weight"]
        };
        assert_eq!(read(json!({"decimal": "."})), NumberChange { old: Some(1.25), new: Some(1300.0) });
        assert_eq!(read(json!({})), NumberChange { old: Some(1250.0), new: Some(1300.0) });
    }
}
