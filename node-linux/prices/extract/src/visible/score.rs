//! The score of a candidate, with the reasons for it.

use std::fmt;

/// The distance from the heading, in pieces, that costs ln 2 points.
const DISTANCE_SCALE_PIECES: f64 = 5.0;

/// A sum of named weights.
#[derive(Clone, Default)]
pub(crate) struct Score {
    pub(crate) value: f64,
    reasons: Vec<(&'static str, f64)>,
}

impl Score {
    /// Returns the score of a candidate of which only the distance from the heading is known.
    pub(crate) fn from_distance(distance: usize) -> Self {
        let mut score = Self::default();
        score.add("distance", -(1.0 + distance as f64 / DISTANCE_SCALE_PIECES).ln(), distance > 0);
        score
    }

    /// Returns the value without the weight of one reason.
    pub(crate) fn without(&self, reason: &str) -> f64 {
        self.reasons.iter().filter(|(own, _)| *own != reason).map(|(_, weight)| weight).sum()
    }

    /// Adds a weight if its reason holds.
    pub(crate) fn add(&mut self, reason: &'static str, weight: f64, holds: bool) {
        if holds {
            self.value += weight;
            self.reasons.push((reason, weight));
        }
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reasons: Vec<_> = self.reasons.iter().map(|(reason, weight)| format!("{reason} {weight:+.1}")).collect();
        write!(f, "{:+.1} ({})", self.value, reasons.join(", "))
    }
}
