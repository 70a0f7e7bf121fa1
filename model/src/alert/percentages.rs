//! The columns that a workbook shows as percentages. Their items have the fractions: 0.95 for 95 %.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A fraction is stored as this many parts of 1.
const MILLION: f64 = 1e6;

/// The fields with percentages, each with its largest amount in millionths. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Percentages(BTreeMap<String, u64>);

impl Percentages {
    /// Notes a cell that is shown as a percentage.
    pub fn add(&mut self, field: &str, fraction: f64) {
        let largest = self.0.entry(field.to_owned()).or_default();
        *largest = (*largest).max((fraction.abs() * MILLION).round() as u64);
    }

    /// Adds the percentages of another sheet or list.
    pub fn merge(&mut self, other: &Self) {
        for (field, millionths) in &other.0 {
            self.add(field, *millionths as f64 / MILLION);
        }
    }

    /// Returns the largest fraction in a field, without its sign; none if the field has no percentages.
    pub fn largest(&self, field: &str) -> Option<f64> {
        self.0.get(field).map(|millionths| *millionths as f64 / MILLION)
    }

    /// Returns whether no field has percentages.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
