//! Former names of hidden items, which the tests of release 0.2.1 use. Nothing else may use them.

pub use crate::update::Update;

/// The former parent of these modules.
pub mod steering {
    pub use crate::{definition, schedule};
}
