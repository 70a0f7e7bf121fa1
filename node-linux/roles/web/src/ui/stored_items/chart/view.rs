//! What the user has chosen to see in a chart. The choice is in the query of its page.

use maud::{Markup, html};
use serde::Deserialize;

use super::Subject;
use crate::ui::widgets::{list, time::DAY_MS};

/// The query of a page with a chart.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub struct ChartView {
    /// Whether the chart has the prices of other sources too.
    pub others: bool,
    /// The period.
    pub range: TimeRange,
    /// The path of the only number that has a chart beside the price.
    pub field: Option<String>,
}

/// The time before its end that a chart shows.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TimeRange {
    Week,
    Month,
    Quarter,
    Year,
    #[default]
    #[serde(other)]
    All,
}

/// Each range with its name in a query, and its label.
const RANGES: [(TimeRange, Option<&str>, &str); 5] = [
    (TimeRange::Week, Some("week"), "7 days"),
    (TimeRange::Month, Some("month"), "30 days"),
    (TimeRange::Quarter, Some("quarter"), "90 days"),
    (TimeRange::Year, Some("year"), "1 year"),
    (TimeRange::All, None, "All"),
];

impl ChartView {
    /// Returns the URL of a page with this view.
    pub fn url(&self, page: &str) -> String {
        let range = RANGES.into_iter().find(|(range, ..)| *range == self.range).and_then(|(_, name, _)| name);
        let field = self.field.as_deref().map(|path| ("field", path));
        let parameters = [self.others.then_some(("others", "true")), range.map(|name| ("range", name)), field];
        list::url(page, parameters.into_iter().flatten())
    }

    /// Returns a link for each range of a chart.
    pub(super) fn ranges(&self, page: &str, subject: Subject<'_>) -> Markup {
        html! {
            nav.tabs aria-label={ "Range of the chart: " (subject.label()) } {
                @for (range, _, label) in RANGES {
                    a href={ (Self { range, ..self.clone() }.url(page)) "#" (subject.anchor()) } aria-current=[(range == self.range).then_some("true")] { (label) }
                }
            }
        }
    }
}

impl TimeRange {
    /// Returns the earliest time of a chart that ends at `end_ms`.
    pub(super) fn start_ms(self, end_ms: i64) -> i64 {
        let days = match self {
            Self::Week => 7,
            Self::Month => 30,
            Self::Quarter => 90,
            Self::Year => 365,
            Self::All => return i64::MIN,
        };
        end_ms.saturating_sub(days * DAY_MS)
    }
}
