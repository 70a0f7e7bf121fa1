//! The history as a table: each change with the whole state of its item, within a period.

use std::ops::Range;

use serde::Deserialize;
use time::{Date, OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

use super::{Change, ChangeKind, late};
use crate::item::Item;

const DAY_MS: i64 = 24 * 3_600_000;

/// A selection of the history. It needs a `site` or an `item`.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HistorySelection {
    /// Name of the source, or a former one.
    pub site: Option<String>,
    /// Id of the item.
    pub item: Option<String>,
    /// The first day in UTC, such as `2027-01-01`, or the first moment, such as `2027-01-01T06:00:00+01:00`.
    pub since: Option<String>,
    /// The last day in UTC, or the moment before which the period ends.
    pub until: Option<String>,
}

/// A change, and the item after it. The item has the time of the change.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HistoryRow<'a> {
    /// What has happened.
    pub kind: ChangeKind,
    /// The whole state.
    pub item: &'a Item,
}

/// An item on its way back through its changes.
pub struct PastItem {
    state: Item,
    /// The change that has led to `state`.
    change: Option<Change>,
}

impl HistorySelection {
    /// Returns the times of the selected changes, or the mistake in the selection.
    pub fn period(&self) -> Result<Range<i64>, String> {
        if self.site.is_none() && self.item.is_none() {
            return Err("name a `site` or an `item`".to_owned());
        }
        let start = parse_time("since", self.since.as_deref(), 0)?.unwrap_or(i64::MIN);
        let end = parse_time("until", self.until.as_deref(), DAY_MS)?.unwrap_or(i64::MAX);
        if end <= start { Err("`until` must be after `since`".to_owned()) } else { Ok(start..end) }
    }
}

impl PastItem {
    /// Begins with the present item.
    pub fn new(state: Item) -> Self {
        Self { state, change: None }
    }

    /// Returns the name of the item's site.
    pub fn site(&self) -> &str {
        &self.state.site
    }

    /// Goes back to the state after the next earlier change.
    pub fn step_back(&mut self, change: Change) {
        if let Some(later) = &self.change {
            late::undo(&mut self.state, &later.values);
        }
        late::redo(&mut self.state, &change.values);
        self.state.scraped_at_ms = change.at_ms;
        self.change = Some(change);
    }

    /// Returns the row of the last step, if there was one.
    pub fn row(&self) -> Option<HistoryRow<'_>> {
        Some(HistoryRow { kind: self.change.as_ref()?.kind, item: &self.state })
    }
}

/// Reads a moment, or a day, which stands for the moment `into_day_ms` after its begin. Forms send an empty text for none.
fn parse_time(name: &str, text: Option<&str>, into_day_ms: i64) -> Result<Option<i64>, String> {
    let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) else { return Ok(None) };
    let to_ms = |time: OffsetDateTime| time.unix_timestamp() * 1000 + i64::from(time.millisecond());

    let day = Date::parse(text, format_description!("[year]-[month]-[day]"));
    let day = day.map(|day| to_ms(day.midnight().assume_utc()) + into_day_ms);
    // A `+` that is typed into a URL arrives as a space.
    let at_ms = day.or_else(|_| OffsetDateTime::parse(&text.replace(' ', "+"), &Rfc3339).map(to_ms));
    at_ms
        .map(Some)
        .map_err(|_| format!("{name}: expected a day such as 2027-01-31, or a time such as 2027-01-31T06:00:00Z"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_has_its_last_day_but_not_its_last_moment() {
        let period = |since: &str, until: &str| {
            let [site, since, until] = ["meters", since, until].map(|text| Some(text.to_owned()));
            HistorySelection { site, item: None, since, until }.period()
        };
        assert_eq!(period("1970-01-02", "1970-01-02"), Ok(DAY_MS..2 * DAY_MS));
        assert_eq!(period("", "1970-01-02T01:00:00.5 01:00"), Ok(i64::MIN..DAY_MS + 500));
        assert!(period("yesterday", "").is_err_and(|error| error.starts_with("since: ")));
        assert!(period("1970-01-03", "1970-01-02").is_err());
    }
}
