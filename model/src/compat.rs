//! Former names of hidden items, which the tests of release 0.2.1 use. Nothing else may use them.

pub use crate::update::Update;
use crate::{alert::Limit, item::Money, listing::comparison::ComparisonSelection};

/// The former parent of these modules.
pub mod steering {
    pub use crate::definition;

    /// The former name of a site's schedule.
    pub mod schedule {
        pub use crate::schedule::SiteSchedule as Turn;
    }
}

#[doc(hidden)]
impl Limit {
    pub fn of(price: &Money) -> Option<Self> {
        Self::from_price(price)
    }
}

#[doc(hidden)]
impl ComparisonSelection {
    pub fn of_parameters<'a>(parameters: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Self, String> {
        Self::from_parameters(parameters)
    }
}
