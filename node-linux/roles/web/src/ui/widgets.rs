//! Pieces of HTML that several pages show: values, times, and the filters and links of lists.

pub mod fields;
pub mod list;
pub mod money;
pub(crate) mod overview;
pub mod rule_summary;
pub mod time;
pub mod value;
