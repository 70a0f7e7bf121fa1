//! The words of the API for the health of a source.

use serde::{Deserialize, Serialize};

use super::{Coverage, Delay, SourceHealth};

/// Whether the price of a product is up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ProductHealth")]
pub enum Health {
    /// The first check has not ended.
    Waiting,
    /// The last check has read the product.
    Current,
    /// The last check has not read the product.
    Unreadable,
    /// The shop no longer has the product.
    Gone,
    /// There was no check for two intervals.
    Overdue,
    /// The user has paused the product.
    Paused,
}

/// Why a price is only the last known one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Staleness {
    /// The last run has failed, or could not read the item.
    Unreadable,
    /// There was no run for two intervals.
    Overdue,
    /// The site or feed is paused.
    Paused,
}

/// The state of the runs of a site, the worst last.
// The database stores the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SiteCondition")]
pub enum Condition {
    /// No run has ended.
    Unknown = 0,
    /// The last run has read all pages.
    Works = 1,
    /// The last run has missed some pages.
    Incomplete = 2,
    /// A run should have begun or ended by now.
    Overdue = 3,
    /// The site cannot be read as it is configured.
    Broken = 4,
}

impl SourceHealth {
    /// Returns the word for a managed site.
    pub fn word(self) -> Health {
        match self.coverage {
            _ if self.is_paused => Health::Paused,
            Coverage::Gone => Health::Gone,
            Coverage::Nothing | Coverage::Broken => Health::Unreadable,
            _ if self.delay == Delay::Overdue => Health::Overdue,
            Coverage::NoRun => Health::Waiting,
            Coverage::All | Coverage::Part => Health::Current,
        }
    }

    /// Returns why the stored values are only the last known ones; none if they count.
    pub fn staleness(self) -> Option<Staleness> {
        match self.word() {
            Health::Paused => Some(Staleness::Paused),
            Health::Unreadable => Some(Staleness::Unreadable),
            // What is gone has no values. The other items of its page were read.
            Health::Gone | Health::Overdue | Health::Waiting | Health::Current => {
                (self.delay == Delay::Overdue).then_some(Staleness::Overdue)
            }
        }
    }

    /// Returns the word of the page Sites, of `site ls`, and of the mails about sites.
    pub fn condition(self) -> Condition {
        match self.coverage {
            Coverage::Broken | Coverage::Gone => Condition::Broken,
            _ if self.delay != Delay::OnTime => Condition::Overdue,
            Coverage::Part | Coverage::Nothing => Condition::Incomplete,
            Coverage::All => Condition::Works,
            Coverage::NoRun => Condition::Unknown,
        }
    }
}

impl Staleness {
    /// Returns the name in JSON and on pages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unreadable => "unreadable",
            Self::Overdue => "overdue",
            Self::Paused => "paused",
        }
    }
}
